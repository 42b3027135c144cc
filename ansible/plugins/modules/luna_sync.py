#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Give running nodes their files and accounts"""

DOCUMENTATION = r"""
---
module: luna_sync
short_description: Give running nodes their files and accounts
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Does the work of C(luna node sync). The head that receives the request logs in on the nodes with the SSH keys of its user root.
  - One node tries the drafts of files first, and promotes them if it passes. With the role operator, the task tries no draft.
  - Check mode is a dry run. Diff mode shows the differences of files, but never the content of a secret file.
  - The task fails if a node was missed or has a problem. The remaining nodes are synced nevertheless.
extends_documentation_fragment:
  - clustervision.luna.head
options:
  nodes:
    description: Selection of nodes, such as C(node[001-100]), C(%GROUP), C(@TAG) or C(*). The elements of a list are joined with commas.
    type: list
    elements: str
    required: true
  port:
    description: Port of sshd on the nodes.
    type: int
    default: 22
  parallel:
    description: Maximum number of concurrent connections to nodes.
    type: int
    default: 128
  node_timeout:
    description: Timeout for each node in seconds.
    type: int
    default: 120
  allow_lockout:
    description: Also make the changes after which the SSH key of the head cannot log in. Otherwise such a change is a problem of the node.
    type: bool
    default: false
  promoted:
    description: Try no draft of a file.
    type: bool
    default: false
    version_added: "3.0.0"
"""

EXAMPLES = r"""
- name: Give the compute nodes their files and accounts
  clustervision.luna.luna_sync:
    nodes: "%compute"
"""

RETURN = r"""
msg:
  description: The number of nodes in each state. If the task failed, the reasons.
  returned: always
  type: str
  sample: "48 changed, 2 unchanged"
nodes:
  description: The result of each node as in the API, with C(node), C(state), C(changes), C(problems), C(notes), C(promoted) and C(error).
  returned: if the head has accepted the request
  type: list
  elements: dict
  sample: [{node: node001, state: changed, changes: [{action: change, type: file, name: /etc/motd, detail: content}]}]
missed:
  description: Names of the nodes that were not reached, or whose sync has stopped.
  returned: if the head has accepted the request
  type: list
  elements: str
  sample: [node007]
kind:
  description: Kind of the error in the API (not-found, invalid, refused, denied, unavailable, unknown, internal).
  returned: if the request has failed
  type: str
  sample: not-found
"""

from collections import Counter
from typing import Any, Callable, Dict, List

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.clustervision.luna.plugins.module_utils.head import Client, Refused, url
from ansible_collections.clustervision.luna.plugins.module_utils.task import head_options

Result = Dict[str, Any]


def sync(module: AnsibleModule, client: Client, dry_run: bool) -> List[Result]:
    """Return the results of the nodes, sorted by name."""
    params = module.params
    request = dict(dry_run=dry_run, port=params["port"], parallel=params["parallel"], timeout=params["node_timeout"] * 10**9)
    request.update(allow_lockout=params["allow_lockout"], promoted=params["promoted"])
    events = list(client.job(url("/v1/nodes/%s/sync", ",".join(params["nodes"])), request))
    for text in (e["message"] for e in events if "message" in e):
        module.warn(text)
    return sorted((e["sync"] for e in events if "sync" in e), key=lambda r: r["node"])


def folded(results: List[Result], describe: Callable[[Result], List[str]]) -> List[str]:
    """Return each text that the function describe returns for a result, with the nodes that have the text."""
    nodes: Dict[str, List[str]] = {}
    for r in results:
        for text in describe(r):
            nodes.setdefault(text, []).append(r["node"])
    return ["%s: %s" % (",".join(names), text) for text, names in nodes.items()]


def changes(result: Result) -> List[str]:
    """Return the changes of a node as texts."""
    return ["%s %s %s %s\n%s" % (c["action"], c["type"], c["name"], c.get("detail", ""), c.get("diff", "")) for c in result.get("changes", [])]


def main() -> None:
    """Run the module."""
    module = AnsibleModule(supports_check_mode=True, argument_spec=dict(
        head_options(),
        nodes=dict(type="list", elements="str", required=True),
        port=dict(type="int", default=22),
        parallel=dict(type="int", default=128),
        node_timeout=dict(type="int", default=120),
        allow_lockout=dict(type="bool", default=False),
        promoted=dict(type="bool", default=False),
    ))
    params = module.params
    if not "".join(params["nodes"]):
        module.fail_json(msg="nodes is empty: write '*' for all nodes", kind="invalid")
    try:
        client = Client(params["server"], params["credential"], params["timeout"], module.warn)
        preview = sync(module, client, True) if module.check_mode or module._diff else []
        results = preview if module.check_mode else sync(module, client, False)
    except Refused as e:
        module.fail_json(msg=str(e), kind=e.kind)
    missed = [r["node"] for r in results if r["state"] == "missed"]
    result: Result = dict(changed=any("changes" in r or "promoted" in r for r in results), nodes=results, missed=missed)
    if module._diff:
        result["diff"] = dict(prepared="".join(folded(preview, changes)))
    for note in folded(results, lambda r: r.get("notes", [])):
        module.warn(note)
    failures = folded(results, lambda r: r.get("problems", []) + ([r["error"]] if "error" in r else []))
    if failures:
        module.fail_json(msg="\n".join(failures), **result)
    module.exit_json(msg=", ".join("%d %s" % (n, state) for state, n in sorted(Counter(r["state"] for r in results).items())), **result)


if __name__ == "__main__":
    main()
