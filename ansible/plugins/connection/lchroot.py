# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Run tasks in the tree of an osimage with the program lchroot."""

DOCUMENTATION = r"""
---
name: lchroot
short_description: Run tasks in the tree of an osimage
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Runs tasks in the tree of an osimage with the program C(lchroot). The address of the host is the name of the osimage.
  - Run the playbook as root on the head with the tree.
  - Each command starts C(lchroot), which locks the tree. At the end of the command, C(lchroot) stops all remaining processes.
    Therefore tasks cannot run in the background (C(async)), and services cannot be started.
  - Tasks can use only programs in the tree. Most modules need Python in the tree.
options:
  osimage:
    description: Name of the osimage.
    type: str
    default: inventory_hostname
    vars:
      - name: inventory_hostname
      - name: ansible_host
      - name: lchroot_osimage
  executable:
    description: The program lchroot.
    type: str
    default: lchroot
    env:
      - name: LUNA_LCHROOT
    vars:
      - name: lchroot_executable
  pipelining:
    description: Send modules to Python through a pipe, without files in the tree. This is faster, because fewer commands are necessary.
    type: bool
    default: true
    vars:
      - name: ansible_lchroot_pipelining
  server:
    description:
      - Address of the local head, as C(unix:///PATH).
      - The default is the environment variable C(LUNA_SERVER), or else the default socket.
    type: str
    vars:
      - name: lchroot_server
"""

import os
import shutil
import subprocess
import uuid

from ansible.errors import AnsibleConnectionFailure, AnsibleError, AnsibleFileNotFound
from ansible.module_utils.common.text.converters import to_bytes, to_text
from ansible.plugins.connection import ConnectionBase
from ansible.utils.display import Display

display = Display()

# The shell in the tree prints a marker first. The output before the marker comes from lchroot.
ENTER = 'echo %s; exec /bin/sh -c "$1"'


class Connection(ConnectionBase):
    """A connection that starts lchroot for each command."""

    transport = "clustervision.luna.lchroot"
    has_pipelining = True

    def _connect(self):
        """Check the user and the program. There is no permanent connection."""
        if not self._connected:
            if os.geteuid() != 0:
                raise AnsibleConnectionFailure("only root can use the tree of an osimage: run ansible as root on the head with the tree")
            self.program = shutil.which(self.get_option("executable"))
            if not self.program:
                raise AnsibleConnectionFailure("there is no program %s: run ansible on a head" % self.get_option("executable"))
            display.vvv("ESTABLISH LCHROOT CONNECTION", host=self._image())
            self._connected = True
        return self

    def _image(self):
        """Return the name of the osimage. In an inventory of Luna 1.2, the host IMAGE.osimages.luna has the address IMAGE."""
        return self.get_option("osimage")

    def exec_command(self, cmd, in_data=None, sudoable=True):
        """Run a command in the tree, and return the exit status, the output and the errors."""
        super().exec_command(cmd, in_data=in_data, sudoable=sudoable)
        display.vvv("EXEC %s" % to_text(cmd), host=self._image())
        with self._start(cmd, stdin=subprocess.PIPE) as process:
            out, err = process.communicate(in_data)
        entered, out = self._behind_marker(out)
        if not entered:
            raise self._failure(process.returncode, err)
        return process.returncode, out, err

    def put_file(self, in_path, out_path):
        """Copy a local file into the tree."""
        super().put_file(in_path, out_path)
        display.vvv("PUT %s TO %s" % (in_path, out_path), host=self._image())
        if not os.path.exists(to_bytes(in_path)):
            raise AnsibleFileNotFound("there is no file %s on this machine" % in_path)
        with open(to_bytes(in_path), "rb") as f, self._start("cat > " + self._shell.quote(out_path), stdin=f) as process:
            out, err = process.communicate()
        entered, unused = self._behind_marker(out)
        self._check(entered, process.returncode, err, "write %s" % out_path)

    def fetch_file(self, in_path, out_path):
        """Copy a file from the tree to the local machine."""
        super().fetch_file(in_path, out_path)
        display.vvv("FETCH %s TO %s" % (in_path, out_path), host=self._image())
        read = "test -r %s && echo yes && exec cat < %s" % ((self._shell.quote(in_path),) * 2)
        with self._start(read, stdin=subprocess.DEVNULL) as process:
            entered = self._skip_to_marker(process.stdout)
            if entered and process.stdout.readline() == b"yes\n":
                with open(to_bytes(out_path), "wb") as f:
                    shutil.copyfileobj(process.stdout, f)
            unused, err = process.communicate()
        self._check(entered, process.returncode, err, "read %s" % in_path)

    def close(self):
        """Close the connection."""
        self._connected = False

    def _start(self, cmd, stdin):
        """Start a command in the tree. The output begins with the marker."""
        self._connect()
        self.marker = "luna-%s" % uuid.uuid4().hex
        argv = [self.program]
        if self.get_option("server"):
            argv += ["--server", self.get_option("server")]
        argv += [self._image(), "/bin/sh", "-c", ENTER % self.marker, "sh", to_text(cmd)]
        try:
            return subprocess.Popen([to_bytes(a) for a in argv], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        except OSError as e:
            raise AnsibleConnectionFailure("cannot run %s: %s" % (self.program, e))

    def _behind_marker(self, out):
        """Return whether the command has started, and the output after the marker."""
        before, marker, behind = out.partition(to_bytes(self.marker) + b"\n")
        return bool(marker), behind

    def _skip_to_marker(self, stream):
        """Read until the marker, and return whether the marker was found."""
        wanted = to_bytes(self.marker) + b"\n"
        for line in stream:
            if line == wanted:
                return True
        return False

    def _check(self, entered, code, err, what):
        if not entered:
            raise self._failure(code, err)
        if code != 0:
            raise AnsibleError("cannot %s in osimage '%s': %s" % (what, self._image(), to_text(err).strip() or "exit status %d" % code))

    def _failure(self, code, err):
        """Return the exception for an lchroot that has not started the command, with the messages of lchroot."""
        words = [line.split(":", 2)[-1] for line in to_text(err).splitlines() if line]
        return AnsibleConnectionFailure("cannot enter osimage '%s': %s" % (self._image(), " ".join(words) or "lchroot failed with status %d" % code))
