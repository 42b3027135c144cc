#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage other programs that nodes can boot"""

DOCUMENTATION = r"""
---
module: luna_netboot
short_description: Manage other programs that nodes can boot
version_added: "2.1.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes a netboot entry. The option C(netboot) of a node or a group selects the entry.
  - O(efi), O(kernel), O(initrd) and O(files) take paths on the machine that runs the module, and O(files) also takes directories.
    The module uploads the files that the heads lack.
extends_documentation_fragment:
  - clustervision.luna.head
  - clustervision.luna.fields.netboot
  - clustervision.luna.head.state
options:
  name:
    description: Name of the entry.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Store memtest for UEFI and BIOS
  clustervision.luna.luna_netboot:
    name: memtest
    efi: /boot/memtest86+x64.efi
    kernel: /boot/memtest86+x64.bin
    kernopts: console=ttyS0,115200
    after: osimage
"""

RETURN = r"""
msg:
  description: The changes and the messages of the head. If the task failed, the reason.
  returned: always
  type: str
  sample: "netboot memtest changed"
meta:
  description: Name of the object. If the task failed, the reason.
  returned: always
  type: str
  sample: memtest
object:
  description: The object as in the API.
  returned: if the state is present, and not in check mode
  type: dict
kind:
  description: Kind of the error in the API (not-found, invalid, in-use, refused, denied, unavailable, unknown, internal).
  returned: failure
  type: str
  sample: invalid
"""

import hashlib
from itertools import islice
from pathlib import Path
from typing import Dict, List, Optional

from ansible_collections.clustervision.luna.plugins.module_utils.task import Task

FILE_FIELDS = ("efi", "kernel", "initrd", "files")
HASH_MARK = "@sha256:"
MAX_FILES = 256  # as on the heads


def hash_of(path: Path) -> str:
    """Return the SHA-256 of a file."""
    if not path.is_file():
        raise OSError("%s is not a regular file. Write several paths as one text, with commas between them" % path)
    digest = hashlib.sha256()
    with path.open("rb") as source:
        for block in iter(lambda: source.read(1 << 20), b""):
            digest.update(block)
    return digest.hexdigest()


def files_below(directory: Path) -> List[Path]:
    """Return the files of a directory without the hidden ones, in the order of the command luna."""
    visible = (p for p in directory.rglob("*") if not any(part.startswith(".") for part in p.relative_to(directory).parts))
    files = (p for p in visible if p.is_symlink() or not p.is_dir())
    found = sorted(islice(files, MAX_FILES + 1))
    if not 0 < len(found) <= MAX_FILES:
        raise OSError("the directory %s must have 1 to %d files" % (directory, MAX_FILES))
    return found


def resolve(paths: str, takes_directories: bool) -> Dict[str, Optional[Path]]:
    """Return the local file for each word NAME@sha256:HASH of a field."""
    words: Dict[str, Optional[Path]] = {}
    for text in filter(None, map(str.strip, paths.split(","))):
        path = Path(text).expanduser()
        if HASH_MARK in text:
            words[text] = None
        elif takes_directories and path.is_dir():
            words.update({str(p.relative_to(path)) + HASH_MARK + hash_of(p): p for p in files_below(path)})
        else:
            words[path.name + HASH_MARK + hash_of(path)] = path
    return words


def source_warnings(paths: str, uploads: List[Path]) -> List[str]:
    """Name the hidden files that the directories of a field leave out, and the uploads that not all users can read."""
    sources = [Path(text).expanduser() for text in filter(None, map(str.strip, paths.split(",")))]
    below = [p for source in sources if source.is_dir() for p in sorted(source.rglob("*"))]
    hidden = [p for p in below if p.name.startswith(".") and p not in uploads]
    private = [p for p in uploads if not p.stat().st_mode & 0o004]
    private += [p for p in below if any(p in upload.parents for upload in uploads) and not p.stat().st_mode & 0o001]
    texts = [("hidden files are left out: %s", hidden), ("not all users can read %s, but the heads serve the files of an entry to anyone", private)]
    return [text % ", ".join(map(str, found[:10])) for text, found in texts if found]


def main() -> None:
    """Run the module."""
    task = Task("netboot", {})

    def present() -> None:
        fields = task.fields()
        local: Dict[str, Optional[Path]] = {}
        for field in filter(fields.get, FILE_FIELDS):
            try:
                words = resolve(fields[field], field == "files")
            except OSError as e:
                task.refuse("%s: %s" % (field, e))
            for warning in source_warnings(fields[field], list(filter(None, words.values()))):
                task.module.warn(warning)
            fields[field] = ",".join(words)
            local.update(words)
        old = task.get() or {}
        stored = ",".join(old.get(field, "") for field in FILE_FIELDS).split(",")
        for word, path in local.items():
            name, sha256 = word.split(HASH_MARK, 1)
            is_held = word in stored and name not in old["missing"]
            if path is None or is_held:
                continue
            if not task.check:
                task.client.upload(sha256, path)
            task.changed = True
        task.apply(fields)

    task.run(present)


if __name__ == "__main__":
    main()
