#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage and pack osimages"""

DOCUMENTATION = r"""
---
module: luna_osimage
short_description: Manage and pack osimages
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes, packs and deletes an osimage. The tree of the osimage must be on the head that receives the request. The module never deletes the tree.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.osimage
  - clustervision.luna.head.state
options:
  name:
    description: Name of the osimage.
    type: str
    required: true
  pack:
    description:
      - Pack the tree on the head that receives the request. The task reports a change if the result is a new version.
      - Packing an unchanged tree takes the same time. The third example packs only after a change.
      - In check mode, the task reports a change only if the osimage was never packed.
    type: bool
    default: false
  copy_boot:
    description: Pack the initrd in the tree instead of building an initrd.
    type: bool
    default: false
  rollback_to:
    description:
      - Let the nodes boot the version with this ID, and withdraw all newer versions. The first digits of the ID are enough.
      - C(previous) selects the version before the version that nodes boot. So each run of such a task goes back one more version.
    type: str
"""

EXAMPLES = r"""
- name: Add and pack an osimage
  clustervision.luna.luna_osimage:
    name: compute
    path: /opt/luna/os/compute
    kernopts: console=ttyS0,115200
    pack: true

- name: Install packages in the tree
  ansible.builtin.dnf:
    name: [htop, tmux]
  delegate_to: compute.osimages.luna
  register: packages

- name: Pack the osimage if its tree has changed
  clustervision.luna.luna_osimage:
    name: compute
    pack: "{{ packages is changed }}"

- name: Return to a good version
  clustervision.luna.luna_osimage:
    name: compute
    rollback_to: 5f0c2a9be1d37a64
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "osimage compute changed"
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
    path:
      description: Directory of the tree.
      type: str
      sample: /opt/luna/os/compute
    kernver:
      description: Version of the kernel.
      type: str
      sample: 5.14.0-362.el9.x86_64
    kernopts:
      description: Kernel options.
      type: str
      sample: "console=ttyS0,115200"
    versions:
      description: Packed versions, newest first, each with C(id), C(created), C(kernver), C(state) and C(heads).
      type: list
      sample: [{id: 5f0c2a9be1d37a64, state: boots, heads: [head1, head2]}]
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

from ansible_collections.clustervision.luna.plugins.module_utils.head import url
from ansible_collections.clustervision.luna.plugins.module_utils.task import Task


def main():
    """Run the module."""
    task = Task("osimage", dict(
        pack=dict(type="bool", default=False),
        copy_boot=dict(type="bool", default=False),
        rollback_to=dict(type="str"),
    ))

    def pack():
        before = task.get()
        if task.check:
            if not (before and before["versions"]):
                task.changed = True
            task.messages.append("osimage %s would be packed" % task.name)
            return
        for event in task.client.job(url("/v1/osimages/%s/pack", task.name), dict(copy_boot=task.params["copy_boot"])):
            if event.get("message"):
                task.messages.append(event["message"])
            made = event.get("version")
        if made not in [v["id"] for v in before["versions"]]:
            task.changed = True
        task.messages.append("osimage %s is packed: version %s" % (task.name, made))

    def rollback(to):
        path = url("/v1/osimages/%s/rollback", task.name)
        repeat = None
        if to != "previous":
            path += url("?to=%s", to)
        else:  # a second request would go back one more version
            withdrawn = task.client.preview("POST", path, None)["changes"][0]["after"]["withdrawn"]
            repeat = ("PATCH", url("/v1/osimages/%s", task.name), dict(withdrawn=withdrawn))
        task.write("POST", path, repeat=repeat)

    def present():
        if task.params["rollback_to"] and task.params["pack"]:
            task.refuse("pack and rollback_to exclude each other")
        task.apply(task.fields())
        if task.params["pack"]:
            pack()
        if task.params["rollback_to"]:
            rollback(task.params["rollback_to"])

    task.run(present)


if __name__ == "__main__":
    main()
