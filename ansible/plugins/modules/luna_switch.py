#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage switches"""

DOCUMENTATION = r"""
---
module: luna_switch
short_description: Manage switches
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a switch. The heads read the MAC addresses on the ports of the switch by SNMP.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.switch
  - clustervision.luna.head.state
options:
  name:
    description: Name of the switch.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Add a switch
  clustervision.luna.luna_switch:
    name: switch01
    network: ipmi
    ip: 10.31.253.21
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "switch switch01 changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: switch01
object:
  description: The object as in the API, without passwords.
  returned: if the state is present, and not in check mode
  type: dict
  contains:
    name:
      description: Name of the object.
      type: str
      sample: switch01
    network:
      description: Network of the switch.
      type: str
      sample: ipmi
    ip:
      description: Address of the switch.
      type: str
      sample: 10.31.253.21
    read:
      description: SNMP community for reading.
      type: str
      sample: ""
    rw:
      description: SNMP community for writing.
      type: str
      sample: ""
    oid:
      description: OID of the bridge table.
      type: str
      sample: .1.3.6.1.2.1.17.7.1.2.2.1.2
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

from ansible_collections.clustervision.luna.plugins.module_utils.task import Task


def main():
    """Run the module."""
    task = Task("switch", {})
    task.run(lambda: task.apply(task.fields()))


if __name__ == "__main__":
    main()
