#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage the settings of the cluster"""

DOCUMENTATION = r"""
---
module: luna_cluster
short_description: Manage the settings of the cluster
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Creates the cluster, changes the settings of the cluster, starts DHCP, and deletes the cluster.
  - Only root on a head can create a cluster. The module stores the first admin credential in C(~/.luna).
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.cluster
options:
  state:
    description:
      - C(present) creates the cluster, or changes the given settings. Omitted settings stay unchanged, or get their defaults in a
        new cluster.
      - C(absent) deletes all objects and settings of the cluster. The heads stay connected, and can create a new cluster. The trees of osimages stay.
    type: str
    choices: [absent, present]
    default: present
  force:
    description: With state C(absent), also delete a cluster that has objects or several heads.
    type: bool
    default: false
  makedhcp:
    description:
      - Answer DHCP requests on the network I(dhcp_net), with a range for unknown machines.
      - Without I(dhcp_net), the task only checks that a network has DHCP.
    type: bool
    default: false
  dhcp_net:
    description: Name of the network for I(makedhcp).
    type: str
  dhcp_range_start:
    description: First address of the range.
    type: str
  dhcp_range_end:
    description: Last address of the range.
    type: str
  native_dhcp_ha:
    description: No effect, kept for compatibility with Luna 1.2. If a head fails, a different head answers DHCP.
    type: bool
    default: false
  makedns:
    description:
      - Write the DNS zones as files for BIND, to the directory I(named_zone_dir) of the head that receives the request.
      - The task reports a change if the content of a file has changed, apart from the serial number.
    type: bool
    default: false
attributes:
"""

EXAMPLES = r"""
- name: Create a cluster
  clustervision.luna.luna_cluster:
    frontend_address: 10.30.255.254

- name: Answer DHCP requests
  clustervision.luna.luna_cluster:
    makedhcp: true
    dhcp_net: cluster
    dhcp_range_start: 10.30.128.1
    dhcp_range_end: 10.30.140.255

- name: Delete the cluster with all objects
  clustervision.luna.luna_cluster:
    state: absent
    force: true
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "cluster changed"
meta:
  description: Always C(general). If the task failed, the reason.
  returned: always
  type: str
  sample: general
object:
  description: The cluster as in the API.
  returned: if the state is present, and not in check mode
  type: dict
  contains:
    frontend_address:
      description: Address for administrators.
      type: str
      sample: 10.30.255.254
    path:
      description: Directory of the cluster on every head.
      type: str
      sample: /opt/luna
    nodeprefix:
      description: Beginning of automatic node names.
      type: str
      sample: node
    nodedigits:
      description: Number of digits in automatic node names.
      type: int
      sample: 3
    dhcp:
      description: Networks with DHCP, and their ranges for unknown machines.
      type: list
      sample: [{dhcp_net: cluster, dhcp_range_start: 10.30.128.1, dhcp_range_end: 10.30.140.255}]
    comment:
      description: Comment. Null if there is none.
      type: str
kind:
  description: Kind of the error in the API (not-found, invalid, in-use, refused, denied, unavailable, unknown, internal).
  returned: failure
  type: str
  sample: in-use
users:
  description: Objects of the cluster. Without I(force), a cluster with objects is not deleted.
  returned: failure
  type: list
  elements: str
  sample: ["[network/cluster]"]
"""

from ansible_collections.clustervision.luna.plugins.module_utils.head import Refused, keep_credential, url
from ansible_collections.clustervision.luna.plugins.module_utils.task import Task

RANGE = ("dhcp_net", "dhcp_range_start", "dhcp_range_end")


class Cluster(Task):
    """The task for the cluster."""

    def __init__(self):
        options = dict(
            force=dict(type="bool", default=False),
            makedhcp=dict(type="bool", default=False),
            native_dhcp_ha=dict(type="bool", default=False),
            makedns=dict(type="bool", default=False),
        )
        options.update((name, dict()) for name in RANGE)
        super().__init__("cluster", options)

    def present(self):
        """Create or change the cluster, and handle makedhcp and makedns."""
        fields = self.fields()
        there = self.get() is not None
        if not there:
            self.init(fields)
        elif fields:
            self.write("PATCH", "/v1/cluster", fields)
        if there or not self.check:  # check mode needs an existing cluster
            self.makedhcp()
            if self.params["makedns"]:
                self.makedns()

    def init(self, fields):
        """Create a cluster on the local head."""
        if not fields.get("frontend_address"):
            self.refuse("no cluster exists: set frontend_address to create a cluster")
        if self.check:
            self.changed = True
            self.messages.append("a cluster would be created")
            return
        made = self.client.change("POST", "/v1/cluster", fields)
        self.changed = True
        if "credential" in made:
            path = keep_credential(made["uuid"], made["credential"])
            self.messages.append("cluster %s created on head %s; the admin credential is in %s" % (made["uuid"], made["head"], path))

    def makedhcp(self):
        """Set the DHCP range of a network."""
        given = self.given(*RANGE)
        for name in RANGE[1:]:
            if name in given:
                self.address(given[name])
        if not self.params["makedhcp"]:
            if given:
                self.module.warn("%s: no effect without makedhcp" % ", ".join(sorted(given)))
            return
        if not given:
            if not (self.get() or {}).get("dhcp"):
                self.refuse("Network range should be specified: no network has DHCP: set dhcp_net, dhcp_range_start and dhcp_range_end")
            return
        if len(given) < len(RANGE):
            self.refuse("Network range should be specified: set dhcp_net, dhcp_range_start and dhcp_range_end together")
        self.write("PATCH", url("/v1/networks/%s", given["dhcp_net"]), {"dhcp_range": "%s-%s" % (given["dhcp_range_start"], given["dhcp_range_end"])})

    def makedns(self):
        """Write the zones for BIND."""
        zones = self.client.get("/v1/zones")
        changes = [f for f in zones["files"] if f.get("changed")]
        self.messages += zones.get("notices") or []
        if not changes:
            return
        if not self.check:
            zones = self.client.change("POST", "/v1/zones")
            self.messages += zones["notices"]
        self.messages += [f["path"] for f in zones["files"]]
        self.changed = self.changed or bool(zones["files"])

    def absent(self):
        """Delete the cluster."""
        if self.get() is None:
            self.messages.append("there is no cluster")
            return
        heads = [h["name"] for h in self.client.get("/v1/heads")]
        force = self.params["force"]
        if len(heads) > 1 and not force:
            self.refuse("the cluster has %d heads (%s), and the task would delete the data of all heads: set force: true to continue"
                        % (len(heads), ", ".join(heads)))
        try:
            self.write("DELETE", "/v1/cluster?force=%s" % ("true" if force else "false"))
        except Refused as e:
            if e.kind != "in-use":
                raise
            raise Refused(e.kind, "the cluster has objects: set force: true to delete the cluster with all objects. The objects are:",
                          e.object_type, e.name, e.users)


def main():
    """Run the module."""
    task = Cluster()
    task.run(task.present, task.absent)


if __name__ == "__main__":
    main()
