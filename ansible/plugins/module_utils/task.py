# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""The common part of all modules.

A module converts its parameters to a document with one object, in the form of `luna export`, and sends the document to a head. The
head validates the document, and computes the differences. Check mode and diff mode are a dry run of the head.
"""

import ipaddress
import json
import re

from ansible.module_utils.basic import AnsibleModule, _load_params, env_fallback

from ansible_collections.clustervision.luna.plugins.module_utils.fields import FIELDS
from ansible_collections.clustervision.luna.plugins.module_utils.head import Client, Refused, url

# The names of the paths in the API, and of the sections in a document.
PLURALS = {
    "network": "networks", "osimage": "osimages", "bmcsetup": "bmcsetups", "group": "groups",
    "switch": "switches", "otherdev": "otherdevs", "node": "nodes", "account": "accounts", "file": "files",
    "netboot": "netboots",
}

NAME = re.compile(r"^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$")

# Types that Luna 1.2 does not have. An empty text is a value, and the head checks the name.
EXACT = ("account", "file", "netboot")

# Parameters that an empty text unsets. For all other parameters, an empty text has no effect, as in Luna 1.2.
CLEARABLE = frozenset(name for noun, fields in FIELDS.items() if noun not in EXACT
                      for name, (_, unset, _) in fields.items() if unset and name != "switch") | {"kernopts"} | set(FIELDS["interface"])

SECRETS = frozenset(name for fields in FIELDS.values() for name, (_, _, secret) in fields.items() if secret) | {
    "registry_password", "secret_content"}


def converted_secrets(params):
    """Yield the secrets that are no texts, with their names. YAML has made 83 of 0123, and True of yes, before a module gets them."""
    if isinstance(params, list):
        for item in params:
            yield from converted_secrets(item)
    elif isinstance(params, dict):
        for name, value in params.items():
            if name in SECRETS and isinstance(value, (bool, int, float)):
                yield name, value
            elif name != "vars":
                yield from converted_secrets(value)


def options_of(noun):
    """Return the options of a module that are fields of the objects."""
    options = {}
    for name, (kind, _, secret) in FIELDS[noun].items():
        options[name] = dict(type=kind)
        if kind == "list":
            options[name]["elements"] = "str"
        if secret:
            options[name]["no_log"] = True
    return options


def fields_of(noun, params):
    """Return the fields of an object that the parameters give. An empty text unsets a field."""
    return {name: params[name] if params[name] != "" else None if unset else ""
            for name, (_, unset, _) in FIELDS[noun].items() if params.get(name) is not None}


def stated(params):
    """Return the parameters. An empty text becomes None, unless the empty text unsets the parameter.

    A template such as "{{ item.ns_ip | default(None) }}" returns an empty text if the variable is missing. As in Luna 1.2, the
    parameter is then omitted.
    """
    return {name: value if name in CLEARABLE or name == "name" else stated_value(value) for name, value in params.items()}


def stated_value(value):
    """Return a value for stated. An empty text becomes None, and a list loses its empty texts."""
    if isinstance(value, dict):
        return stated(value)
    if isinstance(value, list):
        return None if value == [""] else [stated_value(v) for v in value if v != ""]
    return None if value == "" else value


def head_options():
    """Return the options for the connection to a head: see the doc fragment clustervision.luna.head."""
    return dict(
        server=dict(type="list", elements="str", fallback=(env_fallback, ["LUNA_SERVER"])),
        credential=dict(type="path", fallback=(env_fallback, ["LUNA_CREDENTIAL"])),
        timeout=dict(type="int", default=30),
    )


class Task:
    """A run of a module for one object.

    noun is the type of the object. options are further options besides the fields of the object. rules are arguments of AnsibleModule.
    """

    shows_object = True  # the result contains the object after the task

    def __init__(self, noun, options, **rules):
        spec = dict(state=dict(choices=["absent", "present"], default="present"))
        spec.update(head_options())
        if noun in FIELDS:
            spec.update(options_of(noun))
        if noun in PLURALS:
            spec["name"] = dict(required=True)
        spec.update(options)
        self.module = AnsibleModule(argument_spec=spec, supports_check_mode=True, **rules)
        for name, value in converted_secrets(_load_params()):  # AnsibleModule has converted its own parameters to texts
            if isinstance(value, bool):
                self.module.fail_json(msg="YAML has read %s as a truth value, which changes the secret: put it into quotes" % name)
            # Most numbers are unchanged, and playbooks with them must keep working.
            self.module.warn("YAML has read %s as a number, which changes a secret such as 0123 or 1.10: put it into quotes" % name)
        self.params = stated(self.module.params)
        if noun in EXACT:
            self.params.update({name: self.module.params[name] for name in FIELDS[noun]})
        self.check = self.module.check_mode
        self.noun = noun
        self.name = self.params.get("name", "general")
        self.changed = False
        self.diffs = []
        self.messages = []
        self.client = None

    def run(self, present, absent=None):
        """Call the function for the state, and end the module."""
        try:
            self.client = Client(self.params["server"], self.params["credential"], self.params["timeout"], self.module.warn)
            if self.noun not in EXACT and not NAME.match(self.name):
                many = "; for many nodes in one task use luna_document" if self.noun == "node" and re.search(r"[\[,]", self.name) else ""
                self.refuse("'%s' cannot name a %s: use up to 63 letters, digits, '.', '_' and '-', and begin with a letter or "
                            "digit%s" % (self.name, self.noun, many))
            if self.params["state"] == "present":
                present()
            else:
                (absent or self.delete)()
            self.module.exit_json(**self.result())
        except Refused as e:
            self.fail(e)

    def result(self):
        """Return the result of the module."""
        about = "%s %s" % (self.noun, self.name) if "name" in self.params else self.noun
        verb = ("would be " if self.check else "") + ("changed" if self.params["state"] == "present" else "deleted")
        said = self.messages or ["%s %s" % (about, verb if self.changed else "is unchanged")]
        r = dict(changed=self.changed, msg="\n".join(said), meta=self.name)
        if self.diffs and self.module._diff:
            r["diff"] = self.diffs
        if self.shows_object and self.params["state"] == "present" and not self.check:
            try:
                r["object"] = self.get()
            except Refused as e:  # the change itself has succeeded
                self.module.warn("the object cannot be shown: %s" % e)
        return r

    def fail(self, e):
        """End the module with an error."""
        reason = str(e)
        if e.kind == "not-found" and e.object_type == "cluster":
            reason += ": no cluster exists: create the cluster with luna_cluster"
            if self.check:
                reason += " (in check mode, earlier tasks create no cluster)"
        self.module.fail_json(msg=reason, meta=reason, changed=self.changed, kind=e.kind, users=e.users)

    def refuse(self, text):
        """Raise the error for invalid parameters."""
        raise Refused("invalid", text, self.noun, self.name)

    def given(self, *names):
        """Return the parameters with these names that the playbook sets."""
        return {n: self.params[n] for n in names if self.params[n] is not None}

    def get(self):
        """Return the object from the API, or None if the object does not exist."""
        path = "/v1/cluster" if self.noun == "cluster" else url("/v1/" + PLURALS[self.noun] + "/%s", self.name)
        try:
            return self.client.get(path)
        except Refused as e:
            if e.kind == "not-found":
                return None
            raise

    def address(self, text):
        """Return the version of an IP address, "4" or "6"."""
        try:
            return str(ipaddress.ip_address(text).version)
        except ValueError:
            self.refuse("'%s' is not an IP address" % text)

    def fields(self):
        """Return the fields of the object that the playbook sets."""
        fields = fields_of(self.noun, self.params)
        if "vars" in fields:  # YAML has numbers and booleans, and the variables of Luna are texts
            fields["vars"] = {name: v if isinstance(v, str) else json.dumps(v) for name, v in fields["vars"].items() if v is not None}
        return fields

    def apply(self, fields):
        """Add the object, or replace the given fields.

        Interfaces of a group and connections of an otherdev are deleted if the fields do not contain them.
        """
        document = ("POST", "/v1/document?mode=replace", {"luna": 1, PLURALS[self.noun]: {self.name: fields}})
        if self.get() is None:  # the head checks a new object, for example that the tree has a kernel
            self.write("POST", url("/v1/" + PLURALS[self.noun] + "/%s", self.name), fields, repeat=document)
        else:
            self.write(*document)

    def delete(self):
        """Delete the object, if the object exists."""
        try:
            self.write("DELETE", url("/v1/" + PLURALS[self.noun] + "/%s", self.name))
        except Refused as e:
            if e.kind != "not-found" or e.object_type not in ("", self.noun):
                raise
            self.messages.append("there is no %s %s" % (self.noun, self.name))

    def promote_files(self, names):
        """Promote the drafts of some files, or all drafts for None."""
        self.write("POST", "/v1/drafts/promote", {"names": names} if names else {})

    def write(self, method, path, body=None, repeat=None):
        """Make a change, or a dry run in check mode, and return the response of the API.

        The head decides whether the request changes an object. repeat: see Client.change.
        """
        written = {}
        if self.check or self.module._diff:
            written = self.client.preview(method, path, body)
            changes = written.get("changes") or []
            self.diffs += [diff_of(c) for c in changes]
            self.changed = self.changed or self.check and bool(changes)
        if not self.check:
            written = self.client.change(method, path, body, repeat)
            self.changed = self.changed or written["entry"] != 0
        for text in (written.get("warnings") or []) + (written.get("notice") or "").splitlines():
            self.module.warn(text)
        return written


def diff_of(change):
    """Return a change from the API in the form of diff mode."""
    title = "%s/%s" % (change["object"], change["name"])
    before, after = change["before"], change["after"]
    if isinstance(before, dict) and isinstance(after, dict):  # without the unchanged fields
        same = [k for k in before if k in after and before[k] == after[k]]
        before = {k: v for k, v in before.items() if k not in same}
        after = {k: v for k, v in after.items() if k not in same}
    return dict(
        before="" if before is None else before, after="" if after is None else after,
        before_header="%s/%s" % (change["object"], change.get("was") or change["name"]), after_header=title,
    )
