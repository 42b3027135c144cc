#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage other devices with addresses"""

DOCUMENTATION = r"""
---
module: luna_otherdev
short_description: Manage other devices with addresses
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a device that is neither a node nor a switch, such as a PDU or a file server.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.otherdev
  - clustervision.luna.head.state
options:
  name:
    description: Name of the device.
    type: str
    required: true
  connected:
    description:
      - All networks of the device, with one address in each network. Networks that are not in the list are removed from the device.
      - A new device needs at least one network.
    type: list
    elements: dict
    suboptions:
      network:
        description: Name of the network.
        type: str
        required: true
      ip:
        description: Address of the device in the network.
        type: str
        required: true
"""

EXAMPLES = r"""
- name: Add a PDU with addresses in two networks
  clustervision.luna.luna_otherdev:
    name: pdu01
    connected:
      - {network: cluster, ip: 10.30.1.1}
      - {network: ipmi, ip: 10.31.1.1}
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "otherdev pdu01 changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: pdu01
object:
  description: The object as in the API, without passwords.
  returned: if the state is present, and not in check mode
  type: dict
  contains:
    name:
      description: Name of the object.
      type: str
      sample: pdu01
    connected:
      description: Address in each network.
      type: dict
      sample: {cluster: 10.30.1.1, ipmi: 10.31.1.1}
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
    task = Task("otherdev", dict(
        connected=dict(type="list", elements="dict", options=dict(
            network=dict(required=True),
            ip=dict(required=True),
        )),
    ))

    def present():
        fields = task.fields()
        connected = task.params["connected"]
        if connected is not None:
            for c in connected:
                if not c["network"] or not c["ip"]:
                    task.refuse("otherdev '%s': each entry of connected needs a network and an ip" % task.name)
                task.address(c["ip"])
            fields["connected"] = {c["network"]: c["ip"] for c in connected}
            if len(fields["connected"]) < len(connected):
                task.refuse("otherdev '%s' has two addresses in one network: give each network once" % task.name)
        if not connected and (connected is not None or task.get() is None):
            task.refuse("otherdev '%s' must be connected: give a network and its ip" % task.name)
        task.apply(fields)

    task.run(present)


if __name__ == "__main__":
    main()
