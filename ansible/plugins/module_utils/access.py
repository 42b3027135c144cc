# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""The owner and the mode with which a local file gives no user more access on the nodes. cli/local has the rules for `luna`."""

import grp
import os
import pwd
import re
import struct
from pathlib import Path
from typing import Any, Callable, List, Optional

from ansible_collections.clustervision.luna.plugins.module_utils.head import Refused

ACCOUNT = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.@-]{0,30}[A-Za-z0-9_.$-]?")

# The bits of the mode that an entry of an ACL restricts, by tag: a named user, the own group, a named group.
ACL_CLASSES = {2: 0o011, 4: 0o010, 8: 0o001}


class Access:
    """The owner and the mode of a path. The mode gives nobody more than the ACL does."""

    def __init__(self, path: Path) -> None:
        info = path.stat()
        self.uid = info.st_uid
        self.gid = info.st_gid
        self.mode = info.st_mode & 0o777
        try:
            acl = os.getxattr(path, "system.posix_acl_access")
        except (OSError, AttributeError):  # no ACL, or not Linux
            return
        mask = self.mode >> 3 & 7
        for tag, permitted, _ in struct.iter_unpack("<HHI", acl[4:]):
            denied = 7 & ~(permitted & mask)
            self.mode &= ~(denied * ACL_CLASSES.get(tag, 0))

    def restrict(self, directory: "Access") -> None:
        """Keep the access of the users who can enter a directory. Nodes have open directories."""
        if directory.mode & 0o011 == 0o011:
            return
        if not directory.mode & 0o010:
            if self.uid != directory.uid:
                self.uid = directory.uid if self.mode & 0o004 else 0
            self.mode &= 0o700
        elif self.gid == directory.gid:
            self.mode &= 0o770
        else:  # the group of the directory gets what all users had
            common = self.mode & self.mode >> 3 & 7
            self.mode = self.mode & 0o700 | common << 3
            self.gid = directory.gid

    def owner(self) -> str:
        """Return USER:GROUP as names, because the IDs of services differ between machines."""
        return name_of(pwd.getpwuid, self.uid) + ":" + name_of(grp.getgrgid, self.gid)


def name_of(lookup: Callable[[int], Any], number: int) -> str:
    """Return the name of an ID, or the ID if no account can have the name."""
    try:
        name = str(lookup(number)[0])
    except KeyError:
        return str(number)
    return name if ACCOUNT.fullmatch(name) else str(number)


def counterparts(source: Path, target: Path) -> List[Path]:
    """Return the directories above a source that the nodes have too."""
    if source == target:
        return list(source.parents) + list(source.resolve().parents)
    found = []
    for here, there in zip(source.parents, target.parents):
        if here.name != there.name:
            break
        found.append(here)
    return found


def closed_parent(source: Path) -> Optional[Path]:
    """Return a closed directory above a source, unless the administrator works in this directory."""
    own = [Path.cwd(), *Path.cwd().parents, Path(os.environ.get("HOME", "/"))]
    for directory in source.parents:
        if directory in own:
            break
        if not Access(directory).mode & 0o001:
            return directory
    return None


def access_on_nodes(source: Path, target: Path) -> Access:
    """Return the access for the copy of a source. Both paths are absolute. The working copy of a person belongs to root."""
    own = Access(source)
    result = Access(source)
    for directory in counterparts(source, target):
        result.restrict(Access(directory))
    is_person = 1000 <= own.uid < 60000 or own.uid > 65535 or own.uid == os.geteuid() != 0
    if is_person and source != target and result.uid == own.uid:
        result.uid = 0
        if result.gid == own.gid:
            result.gid = 0
            result.mode &= 0o770 | result.mode >> 3  # the members of the former group are now other users
    return result


def is_usual(digits: str) -> bool:
    """Return whether the owner can read with a mode, and each further class has no more rights than the class before."""
    user, group, others = (int(digit) for digit in digits[-3:])
    return bool(user & 4) and not group & ~user and not others & ~group


def check_numeric_mode(name: str, mode: Any) -> None:
    """Refuse a mode that makes sense only as a decimal value. YAML converts 0640 to 416, and the mode 416 lets all users write."""
    text = str(mode)
    if re.fullmatch(r"[1-5][0-9]{2,3}", text) and not is_usual(text) and is_usual("%o" % int(text)):
        raise Refused("invalid", "file '%s' has the mode %s, which YAML makes of 0%o: write the mode in quotes, with a leading zero" % (name, text, int(text)))
