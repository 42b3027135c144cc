# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""The nodes and osimages of a Luna cluster as an inventory."""

DOCUMENTATION = r"""
---
name: luna
short_description: Nodes and osimages of a Luna cluster
version_added: "2.0.0"
author: ClusterVision (@clustervision)
description:
  - Nodes are in the groups C(groups.luna) and C(GROUP.groups.luna). The variable C(bmc_ip) of a node is the address of the BMC, or C(false).
  - Osimages are in the group C(osimages.luna), with the names C(IMAGE.osimages.luna). Tasks run in the tree by the connection plugin C(lchroot).
  - The C(ansible_connection) of osimages is C(lchroot) if Ansible finds the plugin with this name, as with the packages of Luna and in
    Luna 1.2. Otherwise, it is C(clustervision.luna.lchroot).
  - The groups have the same names as in Luna 1.2. Ansible prints a warning about the dots in the names. To disable the warning, set
    C(force_valid_group_names = ignore) in ansible.cfg.
  - The name of the inventory file must end in C(luna.yml) or C(luna.yaml).
extends_documentation_fragment:
  - constructed
options:
  plugin:
    description: Name of the plugin.
    type: str
    required: true
    choices: [clustervision.luna.luna]
  server:
    description:
      - Addresses of heads, each as C(unix:///PATH) or C(https://HOST[:7051]). If a head does not answer, the request goes to the next head.
      - The default is the head on the local machine.
    type: list
    elements: str
    env:
      - name: LUNA_SERVER
  credential:
    description:
      - File with a credential, for https. The role reader is sufficient. C(luna credential add NAME --role reader) creates a credential.
      - The default is all files C(~/.luna/*.pem) and C(/etc/luna/admin.pem).
    type: path
    env:
      - name: LUNA_CREDENTIAL
  timeout:
    description: Timeout for each response, in seconds.
    type: int
    default: 30
  addresses:
    description:
      - Set C(ansible_host) of each node to the address on the boot interface C(BOOTIF). Then no name server is necessary.
      - If the node has an IPv4 and an IPv6 address, the IPv4 address is used.
    type: bool
    default: true
  tags:
    description: Add a group C(TAG.tags.luna) for each tag of nodes.
    type: bool
    default: true
"""

EXAMPLES = r"""
# site.luna.yml, on a head
plugin: clustervision.luna.luna

# On other machines, with groups by the status of the nodes
---
plugin: clustervision.luna.luna
server: [https://10.30.255.254, https://10.30.255.253, https://10.30.255.252]
credential: ~/.luna/site.pem
keyed_groups:
  - prefix: status
    key: luna.status.stage
"""

from ansible.errors import AnsibleParserError
from ansible.plugins.inventory import BaseInventoryPlugin, Constructable
from ansible.plugins.loader import connection_loader
from ansible.utils.display import Display

from ansible_collections.clustervision.luna.plugins.module_utils.head import Client, Refused

try:
    from ansible.template import trust_as_template

    def untrusted(text):
        """Return a text that is no template. From ansible-core 2.19 on, texts are no templates by default."""
        return text
except ImportError:
    from ansible.utils.unsafe_proxy import wrap_var as untrusted

    def trust_as_template(text):
        """Return a text that can be a template. Before ansible-core 2.19, all texts can be templates."""
        return text

IMAGES = "osimages.luna"
GROUPS = "groups.luna"
TAGS = "tags.luna"


class InventoryModule(BaseInventoryPlugin, Constructable):
    """Reads nodes, groups and osimages from a head."""

    NAME = "clustervision.luna.luna"

    def verify_file(self, path):
        """Return whether the name of the file is valid for this plugin."""
        return super().verify_file(path) and path.endswith(("luna.yml", "luna.yaml"))

    def parse(self, inventory, loader, path, cache=True):
        """Add the nodes and the osimages to the inventory."""
        super().parse(inventory, loader, path, cache)
        self._read_config_data(path)
        try:
            client = Client(self.get_option("server"), self.get_option("credential"), self.get_option("timeout"), Display().warning)
            groups, nodes, images = (as_data(client.get("/v1/" + what)) for what in ("groups?secrets=false", "nodes", "osimages"))
        except Refused as e:
            raise AnsibleParserError("luna: %s" % e)
        self._add_nodes([g["name"] for g in groups], nodes)
        self.inventory.add_group(IMAGES)
        self.inventory.set_variable(IMAGES, "ansible_connection", trust_as_template(lchroot_name()))
        for image in images:
            host = image["name"] + "." + IMAGES
            self.inventory.add_host(host, IMAGES)
            self.inventory.set_variable(host, "ansible_host", image["name"])

    def _add_nodes(self, groups, nodes):
        self.inventory.add_group(GROUPS)
        for group in sorted(set(groups) | {n["group"] for n in nodes}):
            self.inventory.add_group(group + "." + GROUPS)
            self.inventory.add_child(GROUPS, group + "." + GROUPS)
        for node in nodes:
            name, interfaces = node["name"], node["interfaces"]
            self.inventory.add_host(name, GROUPS)
            self.inventory.add_child(node["group"] + "." + GROUPS, name)
            own = interfaces.get("BOOTIF") or {}
            address = own.get("4") or own.get("6")
            if address and self.get_option("addresses"):
                self.inventory.set_variable(name, "ansible_host", address)
            bmc = interfaces.get("BMC") or {}
            self.inventory.set_variable(name, "bmc_ip", bmc.get("4") or bmc.get("6") or False)
            self.inventory.set_variable(name, "luna", node)
            for tag in node["tags"] if self.get_option("tags") else []:
                self.inventory.add_group(tag + "." + TAGS)
                self.inventory.add_child(tag + "." + TAGS, name)
            self._construct(name)

    def _construct(self, host):
        strict = self.get_option("strict")
        variables = self.inventory.get_host(host).get_vars()
        self._set_composite_vars(self.get_option("compose"), variables, host, strict=strict)
        self._add_host_to_composed_groups(self.get_option("groups"), variables, host, strict=strict)
        self._add_host_to_keyed_groups(self.get_option("keyed_groups"), variables, host, strict=strict)


def lchroot_name():
    """Return the name of the connection plugin.

    The packages of Luna also install the plugin with the name lchroot, and playbooks for Luna 1.2 compare with this name.
    """
    return "lchroot" if connection_loader.has_plugin("lchroot") else "clustervision.luna.lchroot"


def as_data(value):
    """Return a response of a head in a form that Ansible never uses as a template.

    From ansible-core 2.19 on, only trusted texts are templates. But ansible-inventory --list prints other texts as
    {"__ansible_unsafe": TEXT}, which scripts do not expect. Therefore as_data trusts texts without template characters.
    """
    if isinstance(value, dict):
        return {k: as_data(v) for k, v in value.items()}
    if isinstance(value, list):
        return [as_data(v) for v in value]
    if isinstance(value, str):
        return untrusted(value) if "{" in value or value.startswith("#") else trust_as_template(value)
    return value
