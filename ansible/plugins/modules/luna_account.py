#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage users, groups of users and root's SSH keys on the nodes"""

DOCUMENTATION = r"""
---
module: luna_account
short_description: Manage users, groups of users and root's SSH keys on the nodes
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes an account. Nodes get the account at their next boot, or from a sync.
  - The module copies nothing from a head. The result of the module C(ansible.builtin.user) has the IDs of a local user.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.account
  - clustervision.luna.head.state
options:
  name:
    description: Name of the user or the group.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Let the administrators log in as root
  clustervision.luna.luna_account:
    name: root
    ssh_keys: "{{ lookup('file', 'admins.pub') }}"

- name: Add a user with an own group
  clustervision.luna.luna_account:
    name: alice
    uid: 2001
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "account alice changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: alice
object:
  description: The object as in the API, without the hash of the password.
  returned: if the state is present, and not in check mode
  type: dict
kind:
  description: Kind of the error in the API (not-found, invalid, in-use, refused, denied, unavailable, unknown, internal).
  returned: failure
  type: str
  sample: refused
"""

from ansible_collections.clustervision.luna.plugins.module_utils.task import Task


def main() -> None:
    """Run the module."""
    task = Task("account", dict(ssh_keys=dict(no_log=False)))
    task.run(lambda: task.apply(task.fields()))


if __name__ == "__main__":
    main()
