#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage a node"""

DOCUMENTATION = r"""
---
module: luna_node
short_description: Manage a node
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a node. An interface without a given address gets the lowest free address.
  - Each task takes half a second or more. For many nodes, use C(luna_document).
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.node
  - clustervision.luna.head.state
options:
  name:
    description: Name of the node.
    type: str
    required: true
  interfaces:
    description: Addresses of the node. Omitted interfaces keep their addresses.
    type: list
    elements: dict
    suboptions:
      name:
        description: Name of the interface in the group.
        type: str
        required: true
      ip:
        description: At most one IPv4 address and one IPv6 address.
        type: list
        elements: str
        default: []
"""

EXAMPLES = r"""
- name: Add a node with a fixed address
  clustervision.luna.luna_node:
    name: node001
    group: compute
    mac: "52:54:00:00:00:01"
    interfaces:
      - name: BOOTIF
        ip: [10.30.0.1]

- name: Open a shell on the node instead of the next installation
  clustervision.luna.luna_node:
    name: node001
    service: true
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "node node001 changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: node001
object:
  description: The object as in the API, without passwords.
  returned: if the state is present, and not in check mode
  type: dict
  contains:
    name:
      description: Name of the object.
      type: str
      sample: node001
    group:
      description: Group of the node.
      type: str
      sample: compute
    hostname:
      description: Host name of the node.
      type: str
      sample: node001.cluster
    mac:
      description: MAC address. Empty if there is none.
      type: str
      sample: "52:54:00:00:00:01"
    interfaces:
      description: Addresses by interface and IP version, as in C(result.object.interfaces.BOOTIF['4']).
      type: dict
      sample: {BOOTIF: {"4": 10.30.0.1}, BMC: {"4": 10.31.0.1}}
    switch:
      description: Switch that the node is connected to.
      type: str
      sample: switch01
    port:
      description: Port of the switch.
      type: str
      sample: "1"
    tags:
      description: Tags.
      type: list
      sample: [gpu]
    osimage:
      description: Osimage of the node.
      type: str
      sample: compute
    status:
      description: Last report of the node, with C(stage), C(percent), C(time) and C(failed). Null if the node has sent no report.
      type: dict
      sample: {stage: installed, failed: false}
    comment:
      description: Comment. Null if there is none.
      type: str
kind:
  description: Kind of the error in the API (not-found, invalid, in-use, refused, denied, unavailable, unknown, internal).
  returned: failure
  type: str
  sample: in-use
users:
  description: Objects that use the object. A used object is not deleted.
  returned: failure
  type: list
  elements: str
  sample: ["[group/compute]"]
"""

from ansible_collections.clustervision.luna.plugins.module_utils.node import INTERFACES, node_document
from ansible_collections.clustervision.luna.plugins.module_utils.task import Task


def main():
    """Run the module."""
    task = Task("node", dict(interfaces=INTERFACES))
    task.run(lambda: task.apply(node_document(task, task.params)))


if __name__ == "__main__":
    main()
