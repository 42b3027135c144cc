#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage the settings for the BMCs of nodes"""

DOCUMENTATION = r"""
---
module: luna_bmcsetup
short_description: Manage the settings for the BMCs of nodes
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a bmcsetup. A bmcsetup has the user, the password and the channels for the BMCs of a group.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.bmcsetup
  - clustervision.luna.head.state
options:
  name:
    description: Name of the bmcsetup.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Add a bmcsetup with a different password for each BMC
  clustervision.luna.luna_bmcsetup:
    name: base

- name: Add a bmcsetup with one password for all BMCs
  clustervision.luna.luna_bmcsetup:
    name: fixed
    user: admin
    password: "{{ vault_bmc_password }}"
    userid: 3
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "bmcsetup base changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: base
object:
  description: The object as in the API, without passwords.
  returned: if the state is present, and not in check mode
  type: dict
  contains:
    name:
      description: Name of the object.
      type: str
      sample: base
    user:
      description: Name of the user.
      type: str
      sample: ladmin
    userid:
      description: Number of the user.
      type: int
      sample: 3
    mgmtchannel:
      description: Channel that the user may use.
      type: int
      sample: 1
    netchannel:
      description: Channel of the network interface.
      type: int
      sample: 1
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
    task = Task("bmcsetup", {})
    task.run(lambda: task.apply(task.fields()))


if __name__ == "__main__":
    main()
