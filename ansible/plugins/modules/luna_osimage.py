#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Manage and build osimages"""

DOCUMENTATION = r"""
---
module: luna_osimage
short_description: Manage and build osimages
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, imports, changes, builds, unpacks and deletes an osimage. The tree of the osimage is on the head that receives the request.
  - Deleting the osimage does not delete the tree.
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
      - Build a version from the tree on the head that receives the request. The task reports a change if the result was not the newest version.
      - The task waits until enough heads have a copy and nodes can boot the version. It fails after ten minutes of waiting.
      - Once a node has come up with the osimage, the version is a draft, which nodes boot only after a rollout or O(promote).
      - A build of an unchanged tree also takes time. The third example builds only after a change.
      - In check mode, the task reports a change only if the osimage was never built.
    type: bool
    default: false
  test:
    description:
      - With O(pack), boot the new version in a virtual machine on the head, as C(luna osimage test) does.
      - If the test fails, the task fails, and nodes keep the previous version. Changed settings, such as O(kernopts), stay.
    type: bool
    default: false
  test_options:
    description: Options of the test.
    type: dict
    suboptions:
      group:
        description: Test only the settings of this group.
        type: str
      node:
        description: Test the settings of this node.
        type: str
      checks:
        description: Shell commands that must succeed on the machine.
        type: list
        elements: str
      allow_failed:
        description: Patterns of units whose failure is only a warning.
        type: list
        elements: str
      firmware:
        description: Firmware of the machine. The default is what the group needs.
        type: str
        choices: [bios, uefi, uefi-insecure]
      memory:
        description: Memory of the machine in MiB.
        type: int
      port:
        description: Port of sshd in the image.
        type: int
      timeout:
        description: Timeout for each step, in seconds.
        type: int
  copy_boot:
    description: Copy the initrd from the tree instead of building an initrd.
    type: bool
    default: false
  rebuild:
    description: With O(pack), build the initrds even if nothing that goes into them has changed.
    type: bool
    default: false
  build_comment:
    description:
      - With O(pack), store a note with the version, as one line of at most 200 characters.
      - If the result is an existing version, the note replaces its note, and the task reports a change if they differ.
    type: str
  promote:
    description:
      - Promote a version for all groups, without a canary. Nodes get it at their next installation.
      - The value is the ID of a version, or its first digits, or C(newest).
      - With O(pack), C(newest) is the result of that build, and the task fails if this result is rolled back, or if a canary has got it and has not passed.
        Otherwise it is the newest version that is not rolled back, with the same condition.
      - Check mode cannot predict the result of a build, so it shows the promotion of the newest existing version.
    type: str
    version_added: "2.2.0"
  rollback_to:
    description:
      - Roll back all versions after the one with this ID. The first digits of the ID are enough.
      - C(previous) takes back the last promotion, as C(luna osimage rollback) does. So each run of such a task goes back one more version.
    type: str
  source:
    description:
      - Import the tree, unless the osimage has the digest of this source already. With O(pack), a build follows.
      - The source is C(docker://REGISTRY/IMAGE:TAG), or the absolute path of an OCI layout, an OCI archive, a Docker archive or a tar file on the head.
      - The variables E(HTTPS_PROXY), E(HTTP_PROXY), E(NO_PROXY) and E(SSL_CERT_FILE) of the task apply.
      - With O(digest), the task only records both values. An empty text unsets the recorded source.
      - In check mode, the task reports a change only if the osimage has another source.
    type: str
  platform:
    description: Platform of the imported image, such as C(linux/amd64/v2). The default is the platform of the head.
    type: str
  registry_username:
    description: User of the registry.
    type: str
  registry_password:
    description: Password of the user.
    type: str
  insecure:
    description: Allow plain HTTP, and any certificate of the registry.
    type: bool
    default: false
  unpack:
    description:
      - Recreate the tree from a version, unless the tree has the files of this version already.
      - The value is the ID of a version, or C(newest) for the newest version that is not rolled back.
      - In check mode, the task reports a change only if the head has no tree.
    type: str
  force:
    description:
      - Let O(source) and O(unpack) replace a directory with files that no version has.
      - Let O(pack) build from a tree that lacks the changes of another head.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Add and build an osimage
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

- name: Build the osimage if its tree has changed
  clustervision.luna.luna_osimage:
    name: compute
    pack: "{{ packages is changed }}"

- name: Build a draft, and promote it if it boots in a virtual machine
  clustervision.luna.luna_osimage:
    name: compute
    pack: true
    build_comment: update of OpenSSL
    test: true
    promote: newest

- name: Return to a good version
  clustervision.luna.luna_osimage:
    name: compute
    rollback_to: 5f0c2a9be1d37a64

- name: Import and build a container image
  clustervision.luna.luna_osimage:
    name: compute
    source: docker://registry.example.com/hpc/compute:2
    registry_username: ann
    registry_password: "{{ vault_registry_password }}"
    pack: true

- name: Recreate the tree on this head
  clustervision.luna.luna_osimage:
    name: compute
    unpack: newest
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
      description: Version of the kernel that somebody has chosen. Empty if each build takes the newest kernel.
      type: str
      sample: 5.14.0-362.el9.x86_64
    kernopts:
      description: Kernel options.
      type: str
      sample: "console=ttyS0,115200"
    versions:
      description:
        - Built versions, newest first, each with C(id), C(created), C(kernver), C(author), C(state), C(ready) and C(heads).
        - The state is C(draft), C(promoted), C(pinned), C(failed) or C(rolled-back). C(ready) is true once enough heads have a copy.
        - C(comment) is the note of the build, and C(promoted_groups) is the hostlist of the groups that boot the version. Empty keys are missing.
      type: list
      sample: [{id: 5f0c2a9be1d37a64, state: promoted, ready: true, heads: [head1, head2], promoted_groups: compute}]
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

import os
import time
from typing import Optional

from ansible_collections.clustervision.luna.plugins.module_utils.head import Refused, url
from ansible_collections.clustervision.luna.plugins.module_utils.task import Task

# The limits of `luna osimage pack` for the copies on the other heads, in seconds.
REPLICATE_DEADLINE = 600
REPLICATE_POLL = 0.5


def note_test(task: Task, report: dict) -> None:
    """Turn the problems of a test into warnings of the task."""
    for machine in report["machines"]:
        for check in machine["checks"]:
            if check["result"] != "ok":
                task.module.warn("test: %s: %s (console log: %s)" % (check["name"], check["detail"], machine["log"]))
    if report["passed"]:
        task.messages.append("version %s has passed its test" % report["version"])


def run_job(task, name, body, packs=False):
    """Run a job of the osimage, and return its last event."""
    if packs and task.params["test"]:
        name = "tested-" + name
        options = {k: v for k, v in (task.params["test_options"] or {}).items() if v}
        body["test"] = dict(options, timeout=options.get("timeout", 0) * 10**9)
    for event in task.client.job(url("/v1/osimages/%s/" + name, task.name), {k: v for k, v in body.items() if v}):
        if event.get("test"):
            note_test(task, event["test"])
        if event.get("message"):
            task.messages.append(event["message"])
            if event.get("phase") == "warning":
                task.module.warn(event["message"])
    return event


def wait_replicated(task, version):
    """Return when enough heads hold the version, so that nodes can boot it."""
    deadline = time.monotonic() + REPLICATE_DEADLINE
    path = url("/v1/osimages/%s", task.name)
    while any(v["id"] == version and not v.get("ready", True) for v in task.client.get(path)["versions"]):
        if time.monotonic() > deadline:
            text = "version %s of '%s' is built, but too few heads hold it: see `luna head list`" % (version, task.name)
            raise Refused("unavailable", text, task.noun, task.name)
        time.sleep(REPLICATE_POLL)


def check_comment(task, version, before):
    """Note a change of the comment of a version."""
    old, new = [{v["id"]: v.get("comment") for v in image["versions"]}.get(version) for image in (before, task.get())]
    if new != old:
        task.changed = True


def pack(task: Task) -> Optional[str]:
    """Build a version, and return its ID, except in check mode."""
    before = task.get()
    if task.check:
        if not (before and before["versions"]):
            task.changed = True
        task.messages.append("osimage %s would be packed" % task.name)
        return None
    request = {option: task.params[option] for option in ("copy_boot", "force", "rebuild")}
    request["comment"] = task.params["build_comment"]
    made = run_job(task, "pack", request, packs=True).get("version")
    if request["comment"]:
        check_comment(task, made, before)
    after = task.get()
    old, new = [[v["id"] for v in image["versions"]] for image in (before, after)]
    # A tree with earlier content makes that version the newest again, and an osimage that no node has booted promotes each build.
    if made not in old or old[0] != new[0] or before["torrent"] != after["torrent"]:
        task.changed = True
    task.messages.append("osimage %s is packed: version %s" % (task.name, made))
    wait_replicated(task, made)
    return made


def promote(task: Task, built: Optional[str]) -> None:
    """Promote a version for all groups. The request names it, so that another build cannot change the meaning of a repetition."""
    p = task.params
    image = task.get() or dict(versions=[])  # check mode has not added it
    version = p["promote"]
    if version == "newest":
        version = built or next((v["id"] for v in image["versions"] if v["state"] != "rolled-back"), None)
        if any(v["id"] == built and v["state"] == "rolled-back" for v in image["versions"]):
            text = "version %s of '%s' has the state rolled-back: correct the tree, or name the version in promote" % (built, task.name)
            raise Refused("refused", text, task.noun, task.name)
    if not version:
        if task.check and p["pack"]:
            return  # the first build is promoted anyway
        raise Refused("refused", "osimage '%s' has no version to promote: build one with pack: true" % task.name, task.noun, task.name)
    matches = [v for v in image["versions"] if v["id"].startswith(version.lower())]
    if task.check and len(matches) == 1 and not matches[0]["ready"]:
        task.changed = True  # the head would refuse the dry run, because check mode has not waited
        task.messages.append("version %s would be promoted" % matches[0]["id"])
        return
    if task.check and not matches:
        raise Refused("not-found", "osimage '%s' has no version '%s'" % (task.name, version), "version", version)
    if len(matches) == 1 and not task.check:
        wait_replicated(task, matches[0]["id"])
    if p["promote"] == "newest" and not (task.check and p["pack"]):  # the build can correct the version
        task.client.preview("POST", url("/v1/osimages/%s/promote", task.name))  # refuses a failed or abandoned draft
    task.write("POST", url("/v1/osimages/%s/promote?version=%s", task.name, version))


def rollback(task: Task) -> None:
    """Roll the osimage back."""
    to = task.params["rollback_to"]
    path = url("/v1/osimages/%s/rollback", task.name)
    if to != "previous":
        task.write("POST", path + url("?to=%s", to))
        return
    # A second request would go back one more version, so the repetition names the target. The first request does not, because
    # that would also roll back the drafts.
    after = task.client.preview("POST", path, None)["changes"][0]["after"]
    target = after.get("promoted") or task.get()["torrent"]
    task.write("POST", path, repeat=("POST", path + url("?to=%s", target), None))


def environment(task):
    """Return the proxies and the certificates of the task, because the head has its own environment."""
    found = {name: os.environ.get(name.upper()) or os.environ.get(name) for name in ("https_proxy", "http_proxy", "no_proxy")}
    if os.environ.get("SSL_CERT_FILE"):
        try:
            with open(os.environ["SSL_CERT_FILE"], encoding="utf-8-sig", errors="replace") as file:
                found["ca"] = file.read()
        except OSError as e:
            task.refuse("cannot read SSL_CERT_FILE: %s" % e)
    return found


def import_tree(task: Task, before: Optional[dict], packs: bool) -> Optional[str]:
    """Import the source, and return the ID of the version if the import has built one."""
    p = task.params
    if task.check:
        if not before or before.get("source") != p["source"]:
            task.changed = True
            task.messages.append("%s would be imported" % p["source"])
        return None
    last = run_job(task, "import", dict(
        environment(task), source=p["source"], path=p["path"], platform=p["platform"], insecure=p["insecure"], force=p["force"],
        username=p["registry_username"], password=p["registry_password"], if_changed=True, no_pack=not packs), packs)
    if last.get("written") or last.get("version"):
        task.changed = True
    if last.get("version"):
        wait_replicated(task, last["version"])
    return last.get("version")


def unpack(task):
    """Recreate the tree from a version."""
    p = task.params
    if task.check:
        try:
            task.client.get(url("/v1/osimages/%s/kernels", task.name))
        except Refused as e:
            if e.kind != "invalid":
                raise
            task.changed = True
            task.messages.append("osimage %s would be unpacked" % task.name)
        return
    version = None if p["unpack"] == "newest" else p["unpack"]
    if run_job(task, "unpack", dict(version=version, path=p["path"], force=p["force"], if_changed=True)).get("version"):
        task.changed = True


def main():
    """Run the module."""
    task = Task("osimage", dict(
        pack=dict(type="bool", default=False),
        test=dict(type="bool", default=False),
        test_options=dict(type="dict", options=dict(
            group=dict(type="str"),
            node=dict(type="str"),
            checks=dict(type="list", elements="str"),
            allow_failed=dict(type="list", elements="str"),
            firmware=dict(type="str", choices=["bios", "uefi", "uefi-insecure"]),
            memory=dict(type="int"),
            port=dict(type="int"),
            timeout=dict(type="int"),
        )),
        copy_boot=dict(type="bool", default=False),
        rebuild=dict(type="bool", default=False),
        build_comment=dict(type="str"),
        promote=dict(type="str"),
        rollback_to=dict(type="str"),
        platform=dict(type="str"),
        registry_username=dict(type="str"),
        registry_password=dict(type="str", no_log=True),
        insecure=dict(type="bool", default=False),
        unpack=dict(type="str"),
        force=dict(type="bool", default=False),
    ), required_together=[("registry_username", "registry_password")])

    def present():
        if task.params["rollback_to"] and task.params["pack"]:
            task.refuse("pack and rollback_to exclude each other")
        if task.params["rollback_to"] and task.params["promote"]:
            task.refuse("promote and rollback_to exclude each other")
        if task.params["test_options"] and not task.params["test"]:
            task.refuse("test_options need test: true")
        p, fields, built = task.params, task.fields(), None
        imports = p["source"] and not p["digest"]
        if imports and p["unpack"]:
            task.refuse("source and unpack both replace the tree: give one of them")
        if imports:
            # The import records the source and the path, if it succeeds.
            fields = {name: value for name, value in fields.items() if name not in ("source", "path")}
            before = task.get()
            if before:
                task.apply(fields)
            # The settings of a new osimage must be stored before its first pack.
            plain_pack = p["pack"] and not p["copy_boot"] and not p["rebuild"] and not p["build_comment"]
            built = import_tree(task, before, plain_pack and bool(before or not fields))
            if not before and not task.check:
                task.apply(fields)
        else:
            if p["unpack"]:
                unpack(task)
            task.apply(fields)
        if p["pack"] and not built:
            built = pack(task)
        if p["promote"]:
            promote(task, built)
        if p["rollback_to"]:
            rollback(task)

    task.run(present)


if __name__ == "__main__":
    main()
