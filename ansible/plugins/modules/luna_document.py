#!/usr/bin/python
# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""Change many objects in one task"""

DOCUMENTATION = r"""
---
module: luna_document
short_description: Change many objects in one task
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Adds, changes and deletes any number of nodes and other objects in one task. 500 nodes take about two seconds.
  - The task makes one change, completely or not at all. C(luna undo) reverts the change.
extends_documentation_fragment:
  - clustervision.luna.head
options:
  state:
    description:
      - C(present) adds the objects, or changes the given fields. Omitted fields stay unchanged, or get their defaults in new
        objects.
      - C(absent) deletes all objects in I(nodes) and I(document). If other objects use these objects, the task fails.
    type: str
    choices: [absent, present]
    default: present
  nodes:
    description:
      - Nodes, with the parameters of C(luna_node) as fields.
      - The name can be a hostlist such as C(node[001-500]) or C(node[001-003],login1). With a C(+) at the end of an address, as in
        C(10.30.1.1+), the first node of a hostlist gets this address, and each further node gets the next address.
    type: list
    elements: dict
  document:
    description:
      - Objects of any type, in the format of C(luna export) and C(luna apply). C(null) unsets a field.
      - The names of nodes can be hostlists, and addresses can end in C(+), as in I(nodes).
    type: dict
  prune:
    description:
      - Delete all objects that are missing in I(nodes) and I(document), as C(luna apply --prune). This applies to all types of
        objects, so the task needs a document of the whole cluster.
    type: bool
    default: false
  promote:
    description:
      - Promote the drafts of the files in I(document) without a canary, as C(luna file promote) does. With I(prune), promote all drafts.
    type: bool
    default: false
    version_added: "3.0.0"
attributes:
  check_mode:
    description: Shows the changes without making them.
    support: full
  diff_mode:
    description: Shows the objects before and after the change.
    support: full
"""

EXAMPLES = r"""
- name: Add 500 nodes with the next free addresses
  clustervision.luna.luna_document:
    nodes:
      - name: node[001-500]
        group: compute

- name: Add the nodes of a list with MAC addresses and switch ports
  clustervision.luna.luna_document:
    nodes: "{{ nodes | map('combine', {'group': 'compute', 'switch': 'switch01'}) }}"
  vars:
    nodes:
      - {name: node001, mac: "52:54:00:00:00:01", port: 1}
      - {name: node002, mac: "52:54:00:00:00:02", port: 2}

- name: Add the nodes of a rack with fixed addresses
  clustervision.luna.luna_document:
    nodes:
      - name: rack2n[01-40]
        group: compute
        interfaces:
          - {name: BOOTIF, ip: 10.30.2.1+}
          - {name: BMC, ip: 10.31.2.1+}

- name: Apply a file from luna export, and delete all other objects
  clustervision.luna.luna_document:
    document: "{{ lookup('file', 'inventory.yaml') | from_yaml }}"
    prune: true

- name: Delete the nodes of a rack
  clustervision.luna.luna_document:
    nodes: [{name: "rack2n[01-40]"}]
    state: absent
"""

RETURN = r"""
msg:
  description: The changes. If the task failed, the reason.
  returned: always
  type: str
  sample: "created 500 nodes: node[001-500]; `luna undo 17` reverts it"
meta:
  description: Always C(document). If the task failed, the reason.
  returned: always
  type: str
  sample: document
entry:
  description: Number of the change in C(luna log), for C(luna undo). 0 if nothing changed.
  returned: success
  type: int
  sample: 17
kind:
  description: Kind of the error in the API (not-found, invalid, in-use, refused, denied, unavailable, unknown, internal).
  returned: failure
  type: str
  sample: invalid
users:
  description: Objects that use an object of the document. A used object is not deleted.
  returned: failure
  type: list
  elements: str
  sample: ["[node/node001]"]
"""

import ipaddress
import re

from ansible_collections.clustervision.luna.plugins.module_utils.access import check_numeric_mode
from ansible_collections.clustervision.luna.plugins.module_utils.fields import FIELDS
from ansible_collections.clustervision.luna.plugins.module_utils.head import Refused
from ansible_collections.clustervision.luna.plugins.module_utils.node import INTERFACES, node_document
from ansible_collections.clustervision.luna.plugins.module_utils.task import PLURALS, Task, options_of

# The fields of a document with numbers, and with yes or no. A template can return texts for these fields, and numbers for texts.
NUMBERS = frozenset(["luna"] + [name for fields in FIELDS.values() for name, (kind, _, _) in fields.items() if kind == "int"])
FLAGS = frozenset(["implicit"] + [name for fields in FIELDS.values() for name, (kind, _, _) in fields.items() if kind == "bool"])
WORDS = {"true": True, "yes": True, "y": True, "false": False, "no": False, "n": False}

MOST_NODES = 100000  # in a hostlist, as in the command luna


def leaves(value):
    """Return all values in a field of a document."""
    inner = value.values() if isinstance(value, dict) else value if isinstance(value, list) else None
    return [value] if inner is None else [leaf for v in inner for leaf in leaves(v)]


def typed(field, value):
    """Return a value of a document with the type of the field. The head refuses values that have no such type."""
    if isinstance(value, dict):
        return {str(k): typed(str(k), v) for k, v in value.items()}
    if isinstance(value, (list, tuple)):
        return [typed("", v) for v in value]
    if value is None:
        return None
    text = str(value)
    if field in NUMBERS:
        return int(text) if re.match(r"^-?[0-9]+$", text) else value
    if field in FLAGS:
        return WORDS.get(text.lower(), value)
    return text


class Document(Task):
    """The task for many objects."""

    shows_object = False

    def __init__(self):
        super().__init__("document", dict(
            nodes=dict(type="list", elements="dict", options=dict(options_of("node"), name=dict(required=True), interfaces=INTERFACES)),
            document=dict(type="dict"),
            prune=dict(type="bool", default=False),
            promote=dict(type="bool", default=False),
        ), required_one_of=[("nodes", "document")], no_log=True)  # without no_log, the system log would contain the passwords of the document
        for section in ("bmcsetups", "nodes"):
            objects = (self.module.params["document"] or {}).get(section)
            for fields in objects.values() if isinstance(objects, dict) else ():
                for field in ("password", "initial_password", "bmc_password"):
                    if isinstance(fields, dict) and fields.get(field):
                        self.module.no_log_values.add(str(fields[field]))
        self.name = "document"
        self.entry = 0
        self.sent = {}

    def hostlist(self, text):
        """Return the names in a hostlist."""
        names = []
        for element in re.findall(r"(?:\[[^\]]*\]|[^,\[])+|.", text):
            if element == ",":
                continue
            some = [""]
            for part in re.split(r"(\[[^\]]*\])", element):
                ends = self.numbers(text, part[1:-1]) if part.startswith("[") else [part]
                if len(some) * len(ends) > MOST_NODES:
                    self.refuse("'%s' stands for more than %d nodes" % (text, MOST_NODES))
                some = [s + e for s in some for e in ends]
            names += some
        return list(dict.fromkeys(names))

    def numbers(self, text, ranges):
        """Return the numbers in a range such as 001-010,012, with leading zeros."""
        result = []
        for one in ranges.split(","):
            first, dash, last = one.partition("-")
            last = last if dash else first
            if not (re.match("^[0-9]+$", first) and re.match("^[0-9]+$", last) and int(first) <= int(last)):
                self.refuse("'%s' is not a hostlist: '%s' is neither a number nor a range of numbers such as 001-010" % (text, one))
            if int(last) - int(first) >= MOST_NODES:
                self.refuse("'%s' stands for more than %d nodes" % (text, MOST_NODES))
            result += [str(n).zfill(len(first)) for n in range(int(first), int(last) + 1)]
        return result

    def numbered(self, name, interfaces, index):
        """Return the addresses of the node with the index in a hostlist. The index is added to addresses with a +."""
        result = {}
        for interface, entry in interfaces.items():
            result[interface] = dict(entry)
            for family, ip in entry.items():
                if str(ip).endswith("+"):
                    self.address(ip[:-1])
                    try:
                        result[interface][family] = str(ipaddress.ip_address(ip[:-1]) + index)
                    except ipaddress.AddressValueError:
                        self.refuse("node '%s': %s + %d is not an address" % (name, ip[:-1], index))
        return result

    def expand(self, entries):
        """Return the nodes by name, from pairs of a hostlist and the fields of the nodes."""
        nodes = {}
        for hostlist, fields in entries:
            names = self.hostlist(hostlist)
            if not names:
                self.refuse("the list contains a node without a name: %s" % fields)
            for index, name in enumerate(names):
                if name in nodes:
                    self.refuse("node '%s' is there twice" % name)
                nodes[name] = fields
                if isinstance(fields, dict) and isinstance(fields.get("interfaces"), dict):
                    nodes[name] = dict(fields, interfaces=self.numbered(name, fields["interfaces"], index))
        return nodes

    def body(self):
        """Return the document for the head."""
        files = (self.module.params["document"] or {}).get("files")
        for name, fields in files.items() if isinstance(files, dict) else ():
            if isinstance(fields, dict):
                check_numeric_mode(name, fields.get("mode"))
        document = typed("", self.module.params["document"] or {})  # module.params, because an empty text has an effect in a document
        document.setdefault("luna", 1)
        entries = [(node["name"], node_document(self, node)) for node in self.params["nodes"] or []]
        if isinstance(document.get("nodes") or {}, dict):
            document["nodes"] = self.expand(list((document.get("nodes") or {}).items()) + entries)
        return document

    def write_document(self, query):
        """Send the document to the head."""
        self.sent = self.body()
        written = self.write("POST", "/v1/document" + query, self.sent)
        self.entry = max(written.get("entry", 0), 0)
        if not self.changed:
            self.messages.append("no object has changed" if self.params["promote"] else "nothing has changed")
        elif self.check:
            self.messages.append("%d objects would be %s" % (len(self.diffs), "changed" if self.params["state"] == "present" else "deleted"))
        else:
            self.messages.append("%s; `luna undo %d` reverts it" % (written.get("summary") or "changed", self.entry))
        if self.params["promote"] and (self.params["prune"] or self.sent.get("files")):
            self.promote_files(None if self.params["prune"] else list(self.sent["files"]))

    def present(self):
        """Add and change the objects of the document."""
        if not self.params["prune"]:
            return self.write_document("")
        if not any(self.params["nodes"] or []) and not any((self.module.params["document"] or {}).get(p) for p in PLURALS.values()):
            self.refuse("prune without objects would delete everything: to delete the cluster, use luna_cluster with state: absent and force: true")
        return self.write_document("?mode=prune")

    def absent(self):
        """Delete the objects of the document."""
        if self.params["prune"]:
            self.refuse("state: absent and prune: true exclude each other")
        self.write_document("?mode=absent")

    def fail(self, e):
        """End the module with an error that names the object, and the field if known."""
        place = ""
        if e.kind == "not-found":
            place = self.place(e.name)
        else:  # the first address of the document that the message names anywhere
            words = (word.strip("'(),.;") for word in str(e).split())
            places = (self.place(word) for word in words if re.fullmatch(r"[0-9a-f]+[.:][0-9a-f.:]+", word))
            place = next(filter(None, places), "")
        if not place and e.name and e.name not in str(e):
            place = "%s '%s'" % (e.object_type, e.name)
        if place:
            e = Refused(e.kind, "%s: %s" % (place, e), e.object_type, e.name)
        super().fail(e)

    def place(self, value):
        """Return the first object and field with the value, such as a missing group or a used address."""
        for noun, section in PLURALS.items():
            objects = self.sent.get(section)
            for name, fields in objects.items() if isinstance(objects, dict) else ():
                for field, has in fields.items() if isinstance(fields, dict) else ():
                    if value in leaves(has):
                        return "field '%s' of %s '%s'" % (field, noun, name)
        return ""

    def result(self):
        """Return the result of the module."""
        return dict(super().result(), entry=self.entry)


def main():
    """Run the module."""
    task = Document()
    task.run(task.present, task.absent)


if __name__ == "__main__":
    main()
