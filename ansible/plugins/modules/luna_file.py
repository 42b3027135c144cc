#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage files that nodes get in addition to their osimage"""

DOCUMENTATION = r"""
---
module: luna_file
short_description: Manage files that nodes get in addition to their osimage
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a file. Once a node of its groups has come up, the change is a draft, which booting nodes get only after
    M(clustervision.luna.luna_sync) or with O(promote).
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.file
  - clustervision.luna.head.state
options:
  name:
    description: Path on the nodes. C(%GROUP:PATH), C(@TAG:PATH) and C(NODE:PATH) name a file for some nodes.
    type: str
    required: true
  src:
    description:
      - File with the content, on the machine that runs the module. Use this option for a template of Luna, because Ansible would render its braces.
      - If not all users can read the source, a file without a mode gets the mode and the owner of the source, and is secret.
        O(mode), O(owner) and O(secret) have priority.
    type: path
  secret_content:
    description: Content of a secret file. Unlike O(content), the value stays out of the logs of Ansible.
    type: str
  promote:
    description: Promote the draft of the file without a canary, as C(luna file promote) does. A draft that has failed on a node is refused.
    type: bool
    default: false
    version_added: "3.0.0"
"""

EXAMPLES = r"""
- name: Give all nodes the munge key of the head
  clustervision.luna.luna_file:
    name: /etc/munge/munge.key
    src: /etc/munge/munge.key
    owner: munge
    mode: "0400"
    secret: true

- name: Give a group its own message
  clustervision.luna.luna_file:
    name: "%compute:/etc/motd"
    content: "This is a compute node\n"
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "file /etc/motd changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: /etc/motd
object:
  description: The object as in the API. A secret content is masked.
  returned: if the state is present, and not in check mode
  type: dict
kind:
  description: Kind of the error in the API (not-found, invalid, in-use, refused, denied, unavailable, unknown, internal).
  returned: failure
  type: str
  sample: invalid
"""

import base64
import os
import re
from pathlib import Path
from typing import Any, Dict

from ansible_collections.clustervision.luna.plugins.module_utils.access import access_on_nodes, check_numeric_mode, closed_parent
from ansible_collections.clustervision.luna.plugins.module_utils.task import Task

MAX_SIZE = 1 << 20  # bytes, as on the heads

# Contents that a document cannot have as plain text.
NOT_PLAIN = re.compile(r"\Abase64:|\A\*{8}( \(another\))?\Z|[\x00-\x08\x0b-\x1f\x7f-\x9f\ufffd]")


def content_of(task: Task, path: str) -> str:
    """Return the field content for a local file."""
    data = b""
    try:
        with open(path, "rb") as source:
            data = source.read(MAX_SIZE + 1)
    except OSError as e:
        task.refuse("cannot read src: %s" % e)
    if len(data) > MAX_SIZE:
        task.refuse("%s has more than 1 MiB: put larger files into the osimage" % path)
    text = data.decode("utf-8", "replace")
    return "base64:" + base64.b64encode(data).decode() if NOT_PLAIN.search(text) else text


def access_fields(task: Task, given: Dict[str, Any]) -> Dict[str, Any]:
    """Return the defaults for the fields owner, mode and secret, so that nodes permit no more than src does."""
    source = Path(os.path.abspath(task.params["src"]))
    target = Path("/" + task.name.partition("/")[2])
    access = access_on_nodes(source, target)
    old = task.get() or {}
    if "mode" in given:
        is_closed = (given["mode"] or "").endswith(("0", "1"))
        return {"secret": True} if not old and is_closed and not access.mode & 0o004 else {}
    if old.get("mode"):
        if int(old["mode"], 8) & ~access.mode & 0o066:
            task.module.warn("file '%s' keeps the mode %s, which permits more than %s: set the option mode" % (task.name, old["mode"], source))
        return {}

    default = 0o600 if given.get("secret", old.get("secret")) else 0o644
    is_too_open = default & ~access.mode & 0o044
    if old and not is_too_open:
        return {}
    closed = closed_parent(source)
    if closed and default & access.mode & 0o004:
        task.module.warn("not all users can enter %s, but this directory does not protect file '%s' on the nodes: set `secret: true`" % (closed, task.name))
    mode = access.mode & (default | (default & 0o444) >> 2)  # the default, and execution by its readers
    fields: Dict[str, Any] = {}
    if mode != default:
        fields["mode"] = "%04o" % mode
    if not mode & 0o004:
        fields["secret"] = True
    if (is_too_open or source == target) and (access.uid or access.gid) and not old.get("owner"):
        fields["owner"] = access.owner()
    if is_too_open:
        task.module.warn("file '%s' gets the mode %04o, because not all users can read %s: the option mode sets another mode" % (task.name, mode, source))
    return fields


def main() -> None:
    """Run the module."""
    options = dict(src=dict(type="path"), secret_content=dict(no_log=True), secret=dict(type="bool", no_log=False), promote=dict(type="bool", default=False))
    task = Task("file", options, mutually_exclusive=[("content", "src", "secret_content")])

    def promote() -> None:
        if task.params["promote"]:
            task.promote_files([task.name])

    def absent() -> None:
        task.delete()
        promote()

    def present() -> None:
        fields = task.fields()
        check_numeric_mode(task.name, fields.get("mode"))
        if task.params["src"]:
            fields["content"] = content_of(task, task.params["src"])
            fields = {**access_fields(task, fields), **fields}
        if task.params["secret_content"] is not None:
            fields.update(content=task.params["secret_content"], secret=True)
        task.apply(fields)
        promote()

    task.run(present, absent)


if __name__ == "__main__":
    main()
