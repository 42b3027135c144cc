#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage groups of nodes"""

DOCUMENTATION = r"""
---
module: luna_group
short_description: Manage groups of nodes
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a group. The nodes of a group share the osimage, the interfaces and the installation scripts.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.group
  - clustervision.luna.head.state
options:
  name:
    description: Name of the group.
    type: str
    required: true
  interfaces:
    description:
      - All interfaces of the group. Interfaces that are not in the list are removed. If the list is omitted, the interfaces stay unchanged.
      - C(BOOTIF) is the boot interface of the nodes, and C(BMC) is the management controller. Each node gets an address in each network.
      - An existing interface keeps the settings that are omitted.
    type: list
    elements: dict
    suboptions:
      name:
        description: Name of the interface.
        type: str
        required: true
      networks:
        description: At most one IPv4 network and one IPv6 network. If omitted, an existing interface keeps its networks.
        type: list
        elements: str
      type:
        description: C(ethernet), C(infiniband), C(bond), C(bridge) or C(vlan). By default, the name determines the type, as in C(bond0) and C(eno1.100).
        type: str
      members:
        description: Interfaces of the bond or bridge, such as C(BOOTIF).
        type: list
        elements: str
      parent:
        description: Interface that carries the VLAN.
        type: str
      vlan:
        description: ID of the VLAN.
        type: int
      options:
        description: Options of the bond or bridge, such as C(mode=802.3ad miimon=100).
        type: str
      mtu:
        description: Largest packet in bytes. 0 is the MTU of the network.
        type: int
      routes:
        description: Static routes with their routers, such as C(10.50.0.0/16=10.30.0.1).
        type: list
        elements: str
      params:
        description: Additional lines of the interface's configuration file.
        type: str
"""

EXAMPLES = r"""
- name: Add a group
  clustervision.luna.luna_group:
    name: compute
    osimage: compute
    bmcsetup: base
    domain: cluster
    interfaces:
      - name: BOOTIF
        networks: [cluster]
      - name: BMC
        networks: [ipmi]

- name: Add a group with a bond, and a VLAN on the bond
  clustervision.luna.luna_group:
    name: storage
    osimage: compute
    interfaces:
      - name: BOOTIF
        networks: [cluster]
      - name: eno2
      - name: bond0
        members: [BOOTIF, eno2]
        options: mode=802.3ad miimon=100
      - name: bond0.100
        networks: [storage]
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "group compute changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: compute
object:
  description: The object as in the API, without passwords.
  returned: if the state is present, and not in check mode
  type: dict
  contains:
    name:
      description: Name of the object.
      type: str
      sample: compute
    osimage:
      description: Osimage of the nodes.
      type: str
      sample: compute
    bmcsetup:
      description: Bmcsetup of the nodes.
      type: str
      sample: base
    domain:
      description: Network whose name is the domain of the nodes.
      type: str
      sample: cluster
    interfaces:
      description: Interfaces by name, with the networks by IP version (C(4) and C(6)) and the settings.
      type: dict
      sample: {BOOTIF: {"4": cluster, prefix4: 10.30.0.0/16}, BMC: {"4": ipmi, prefix4: 10.31.0.0/16}}
    nodes:
      description: Number of nodes.
      type: int
      sample: 500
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

from ansible_collections.clustervision.luna.plugins.module_utils.task import Task, options_of


def main():
    """Run the module."""
    task = Task("group", dict(
        interfaces=dict(type="list", elements="dict", options=dict(
            options_of("interface"),
            name=dict(required=True),
            networks=dict(type="list", elements="str"),
        )),
    ))

    def interfaces(given):
        """Return the interfaces for a document, with the networks by IP version."""
        families = {n["name"]: str(n["version"]) for n in task.client.get("/v1/networks")}
        have = (task.get() or {}).get("interfaces") or {}
        result = {}
        for one in given:
            name, entry = one["name"], {}
            if name in result:
                task.refuse("interface '%s' of group '%s' is there twice" % (name, task.name))
            for network in one["networks"] or []:
                if network not in families:
                    task.refuse("Object '%s' of type 'network' does not exist: interface '%s' of group '%s' needs the network" % (network, name, task.name))
                family = families[network]
                if family in entry:
                    task.refuse("interface '%s' of group '%s' has two IPv%s networks, '%s' and '%s': only one is possible"
                                % (name, task.name, family, entry[family], network))
                entry[family] = network
            if one["networks"] is None:
                entry = {f: have[name][f] for f in ("4", "6") if have.get(name, {}).get(f)}
            for field in options_of("interface"):
                value = have.get(name, {}).get(field) if one[field] is None else one[field]
                if value:
                    entry[field] = value
            result[name] = entry
        return result

    def present():
        fields = task.fields()
        if task.params["interfaces"] is not None:
            fields["interfaces"] = interfaces(task.params["interfaces"])
        task.apply(fields)

    task.run(present)


if __name__ == "__main__":
    main()
