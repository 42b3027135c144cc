# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""The parameters of a node, for luna_node and luna_document."""

from ansible_collections.clustervision.luna.plugins.module_utils.task import fields_of

INTERFACES = dict(type="list", elements="dict", options=dict(
    name=dict(required=True),
    ip=dict(type="list", elements="str", default=[]),
))


def node_document(task, node):
    """Return the entry of a node in a document, from its parameters."""
    fields = fields_of("node", node)
    if node["interfaces"]:
        fields["interfaces"] = addresses(task, node)
    return fields


def addresses(task, node):
    """Return the addresses of a node for a document, by interface and IP version."""
    result = {}
    for one in node["interfaces"]:
        entry = result.setdefault(one["name"], {})
        for ip in one["ip"] or []:
            family = task.address(ip.rstrip("+"))
            if family in entry:
                task.refuse("interface '%s' of node '%s' has two IPv%s addresses, %s and %s: only one is possible"
                            % (one["name"], node["name"], family, entry[family], ip))
            entry[family] = ip
    return result
