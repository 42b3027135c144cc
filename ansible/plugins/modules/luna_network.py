#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage networks"""

DOCUMENTATION = r"""
---
module: luna_network
short_description: Manage networks
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a network. If the address of the network changes, all addresses in the network change too.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.network
  - clustervision.luna.head.state
options:
  name:
    description: Name of the network.
    type: str
    required: true
  network:
    description: Any address of the network, or the network with its prefix, as in C(10.30.0.0/16). Required for a new network.
    type: str
  prefix:
    description: Length of the prefix, 1 to 30, or to 126 for IPv6. A new network needs the prefix here or in I(network).
    type: int
"""

EXAMPLES = r"""
- name: Add the boot network of the nodes
  clustervision.luna.luna_network:
    name: cluster
    network: 10.30.0.0/16
    ns_hostname: master
    dhcp_range: 10.30.128.1-10.30.140.255
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "network cluster changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: cluster
object:
  description: The object as in the API, without passwords.
  returned: if the state is present, and not in check mode
  type: dict
  contains:
    name:
      description: Name of the object.
      type: str
      sample: cluster
    NETWORK:
      description: Base address.
      type: str
      sample: 10.30.0.0
    PREFIX:
      description: Length of the prefix.
      type: int
      sample: 16
    version:
      description: IP version, 4 or 6.
      type: int
      sample: 4
    ns_hostname:
      description: Name of the name server.
      type: str
      sample: head1
    ns_ip:
      description: Address of the name server.
      type: str
      sample: 10.30.255.254
    dhcp_range:
      description: DHCP ranges for unknown machines. Null if there is none.
      type: str
      sample: 10.30.128.1-10.30.140.255
    reservedips:
      description: Reserved addresses.
      type: list
      sample: []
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
    task = Task("network", dict(prefix=dict(type="int")))

    def present():
        fields = task.fields()
        base, slash, length = (fields.get("network") or "").partition("/")
        prefix = task.params["prefix"]
        if slash and prefix is not None and length != str(prefix):
            task.refuse("network '%s': the prefixes %s and %d differ" % (task.name, length, prefix))
        if prefix is not None:
            fields["network"] = "%s/%d" % (base or (task.get() or {}).get("NETWORK"), prefix)
        elif base and not slash:
            fields["network"] = "%s/%s" % (base, (task.get() or {}).get("PREFIX"))
        task.apply(fields)

    task.run(present)


if __name__ == "__main__":
    main()
