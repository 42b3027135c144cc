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
  - Adds, changes and deletes a file. Nodes get the file at their next boot, or from a sync.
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
    description: File with the content, on the machine that runs the module. Use this option for a template of Luna, because Ansible would render its braces.
    type: path
  secret_content:
    description: Content of a secret file. Unlike O(content), the value stays out of the logs of Ansible.
    type: str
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
import re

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


def main() -> None:
    """Run the module."""
    task = Task("file", dict(src=dict(type="path"), secret_content=dict(no_log=True), secret=dict(type="bool", no_log=False)),
                mutually_exclusive=[("content", "src", "secret_content")])

    def present() -> None:
        fields = task.fields()
        if task.params["src"]:
            fields["content"] = content_of(task, task.params["src"])
        if task.params["secret_content"] is not None:
            fields.update(content=task.params["secret_content"], secret=True)
        task.apply(fields)

    task.run(present)


if __name__ == "__main__":
    main()
