# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""The options that are fields of objects. "make generate" writes this file."""


class ModuleDocFragment:
    """The options that are fields of objects."""

    CLUSTER = r"""
options:
  nodeprefix:
    description: "Beginning of automatic node names."
    type: str
  nodedigits:
    description: "Number of digits in automatic node names."
    type: int
  user:
    description: "Owner of the cluster's directory."
    type: str
  path:
    description: "Directory of the cluster on every head."
    type: str
  frontend_address:
    description: "Address by which administrators reach the site."
    type: str
  frontend_port:
    description: "No effect, kept for compatibility with Luna 1.2: see http-port in agent.yaml."
    type: int
  frontend_https:
    description: "Nodes use HTTPS to fetch scripts and images."
    type: bool
  replicas:
    description: "Number of heads that must have an image version before nodes boot it."
    type: int
  server_port:
    description: "No effect, kept for compatibility with Luna 1.2: see api-port in agent.yaml."
    type: int
  tracker_interval:
    description: "Seconds between two requests of a node to the tracker."
    type: int
  tracker_min_interval:
    description: "No effect, kept for compatibility with Luna 1.2."
    type: int
  tracker_maxpeers:
    description: "Largest number of peers in an answer of the tracker."
    type: int
  torrent_listen_port_min:
    description: "No effect, kept for compatibility with Luna 1.2: see swarm-port-min in agent.yaml."
    type: int
  torrent_listen_port_max:
    description: "No effect, kept for compatibility with Luna 1.2: see swarm-port-max in agent.yaml."
    type: int
  torrent_pidfile:
    description: "No effect, kept for compatibility with Luna 1.2. An empty text unsets it."
    type: str
  lweb_pidfile:
    description: "No effect, kept for compatibility with Luna 1.2. An empty text unsets it."
    type: str
  lweb_num_proc:
    description: "No effect, kept for compatibility with Luna 1.2."
    type: int
  cluster_ips:
    description: "Addresses of two heads, comma separated, for makedhcp --export --native-dhcp-ha. An empty text unsets it."
    type: str
  named_include_file:
    description: "File that makedns writes for the include statement of named.conf. An empty text unsets it."
    type: str
  named_zone_dir:
    description: "Directory in which makedns writes the zone files. An empty text unsets it."
    type: str
  replace_mac:
    description: "A new machine on the switch port of a node replaces the MAC address of the node; otherwise the heads only report the machine."
    type: bool
  dns:
    description: "The heads answer DNS queries."
    type: bool
  dns_forwarders:
    description: "Addresses of the name servers for names outside of the cluster."
    type: list
    elements: str
  dns_secondaries:
    description: "Addresses of secondary name servers, which may transfer the zones and get NOTIFY after a change."
    type: list
    elements: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
  vars:
    description: "Variables for the templates of files."
    type: dict
"""

    NETWORK = r"""
options:
  network:
    description: "Address and prefix length, such as 10.30.0.0/16."
    type: str
  ns_hostname:
    description: "Name of the name server."
    type: str
  ns_ip:
    description: "Address of the name server; the last address of the network by default."
    type: str
  gateway:
    description: "Router for the default route of the nodes. An empty text unsets it."
    type: str
  nameservers:
    description: "Name servers of the nodes, at most 3; by default the heads, or ns_ip if the heads do not serve DNS."
    type: list
    elements: str
  search:
    description: "DNS search domains of the nodes; the name of the network by default."
    type: str
  ntp_servers:
    description: "Addresses of the time servers of the nodes."
    type: list
    elements: str
  mtu:
    description: "Largest packet in bytes."
    type: int
  dhcp:
    description: "Answer DHCP requests; by default in networks with a dhcp_range. Without a range, only nodes get an answer. An empty text unsets it."
    type: bool
  dhcp_range:
    description: "Addresses for unknown machines, such as 10.30.128.1-10.30.140.255; commas separate several ranges. An empty text unsets it."
    type: str
  relays:
    description: "Trusted DHCP relays that serve the network from an address outside it, such as a loopback address."
    type: list
    elements: str
  reservedips:
    description: "Addresses that no object gets automatically."
    type: list
    elements: str
  zone:
    description: "The network has DNS zones, as by default. With no, the heads forward all names of the domain that are not in the inventory. An empty text unsets it."
    type: bool
  include:
    description: "Custom DNS records for the forward zone. An empty text unsets it."
    type: str
  rev_include:
    description: "Custom DNS records for the reverse zone. An empty text unsets it."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
"""

    OSIMAGE = r"""
options:
  path:
    description: "Image directory (chroot), on the heads that have one."
    type: str
  kernver:
    description: "Version of the kernel that builds take; if it is empty, each build takes the newest kernel of the image directory."
    type: str
  kernopts:
    description: "Kernel options."
    type: str
  kernmodules:
    description: "Kernel modules of the initrd, comma separated; -NAME excludes a module."
    type: str
  dracutmodules:
    description: "Dracut modules of the initrd, comma separated; -NAME excludes a module."
    type: str
  grab_exclude_list:
    description: "Files that grab does not copy, as patterns of rsync."
    type: str
  grab_filesystems:
    description: "File systems that grab copies, comma separated."
    type: str
  keep_identity:
    description: "Nodes keep the machine-id, the SSH host keys and the storage names of the image."
    type: bool
  comment:
    description: "Comment. An empty text unsets it."
    type: str
  source:
    description: "Origin of the image, recorded by luna osimage import. An empty text unsets it."
    type: str
  digest:
    description: "Digest of the source, recorded by luna osimage import. An empty text unsets it."
    type: str
  kernver_confirmed:
    description: "Set by Luna together with kernver; without it, kernver is from an earlier release, and the next build empties kernver or asks for a choice."
    type: bool
"""

    BMCSETUP = r"""
options:
  user:
    description: "User that Luna creates in the BMC."
    type: str
  password:
    description: "One password for the BMCs of all nodes; empty: a different password for each node."
    type: str
  userid:
    description: "Number of the user in the BMC."
    type: int
  netchannel:
    description: "Channel of the BMC's address."
    type: int
  mgmtchannel:
    description: "Channel on which the user can log in."
    type: int
  comment:
    description: "Comment. An empty text unsets it."
    type: str
  initial_user:
    description: "User of a BMC that Luna has not configured yet, such as the user of the vendor."
    type: str
  initial_password:
    description: "Password of the initial_user."
    type: str
  keep_ipmi:
    description: "Nodes do not enable IPMI over LAN and serial over LAN in their BMCs."
    type: bool
  console_command:
    description: "Command in the SSH shell of a BMC without IPMI that opens the serial console; {system} is the ID of the Redfish system; by default as the BMC announces."
    type: str
  console_port:
    description: "SSH port of the serial console; 0: 22 with a console_command, and else as the BMC announces."
    type: int
"""

    NETBOOT = r"""
options:
  efi:
    description: "EFI program for machines with UEFI."
    type: str
  kernel:
    description: "Kernel, or another program in the format of Linux; together with efi, only for machines with a BIOS."
    type: str
  initrd:
    description: "Initrds of the kernel in their order, comma separated."
    type: str
  kernopts:
    description: "Options of the kernel or the EFI program; ${luna-files} is the URL of the files, ${luna-node} the name of the node, and BOOTIF=01-${netX/mac:hexhyp} names the boot card."
    type: str
  script:
    description: "IPXE script, instead of efi and kernel; it loads the files by their names."
    type: str
  files:
    description: "Further files, which the script or the program downloads, comma separated."
    type: str
  after:
    description: "What a node boots afterwards: osimage if the program leaves the disks alone, disk if it installs a system; by default the osimage, but a partscript waits for luna node reinstall. An empty text unsets it."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
"""

    GROUP = r"""
options:
  osimage:
    description: "Osimage that the nodes boot."
    type: str
  bmcsetup:
    description: "Bmcsetup for the BMCs of the nodes. An empty text unsets it."
    type: str
  domain:
    description: "Network whose name is the domain of the nodes; the network of BOOTIF by default. An empty text unsets it."
    type: str
  torrent_if:
    description: "Interface for the exchange of the image between nodes; the boot interface by default. An empty text unsets it."
    type: str
  prescript:
    description: "Bash script that runs before the partitioning. An empty text unsets it."
    type: str
  partscript:
    description: "Bash script that partitions the disk and mounts the root at /sysroot. An empty text unsets it."
    type: str
  postscript:
    description: "Bash script that runs after the installation. An empty text unsets it."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
  console:
    description: "The heads keep a connection to the serial console of each node over the BMC, and the last 500 lines."
    type: bool
  root:
    description: "Place of the root file system: tmpfs (in memory), compressed (in memory, and not unpacked), disk (installed once on the disks of the layout) or script (the partscript mounts it); by default script if the group has its own partscript, else tmpfs. An empty text unsets it."
    type: str
  version:
    description: "ID of the version of the osimage that the nodes boot; by default the version that is promoted for the group. An empty text unsets it."
    type: str
  kernopts:
    description: "Kernel options, after those of the osimage."
    type: str
  secureboot:
    description: "Signed boot loaders for nodes with Secure Boot: grub (the shim and the GRUB of the osimage) or ipxe (a signed iPXE in ipxe-dir); by default an unsigned iPXE. An empty text unsets it."
    type: str
  disks:
    description: "Disk layout in YAML: the selection of disks, partitions, file systems, swap and RAID, such as [{match: {transport: nvme}, partitions: [{mount: /scratch, filesystem: xfs}]}]. An empty text unsets it."
    type: str
  check:
    description: "Shell command that must succeed on a node after each sync and each redeployment. An empty text unsets it."
    type: str
  vars:
    description: "Variables for the templates of files, with priority over those of the cluster."
    type: dict
  netboot:
    description: "Netboot entry that the nodes start at each boot, instead of the osimage. An empty text unsets it."
    type: str
"""

    SWITCH = r"""
options:
  network:
    description: "Network of the address."
    type: str
  ip:
    description: "Address; the lowest free address of the network by default."
    type: str
  read:
    description: "SNMP community for reading."
    type: str
  rw:
    description: "No effect, kept for compatibility with Luna 1.2: Luna never writes to a switch."
    type: str
  oid:
    description: "OID of the bridge table."
    type: str
  snmp_user:
    description: "User for SNMP version 3, instead of a community."
    type: str
  snmp_auth:
    description: "Authentication password of the SNMP user."
    type: str
  snmp_priv:
    description: "Encryption password of the SNMP user."
    type: str
  snmp_auth_type:
    description: "Algorithm for snmp_auth; sha (SHA-1) by default. An empty text unsets it."
    type: str
  snmp_priv_type:
    description: "Algorithm for snmp_priv; aes (AES-128) by default. The keys of aes192c and aes256c are those of Cisco. An empty text unsets it."
    type: str
  snmp_context:
    description: "Context for SNMP version 3; by default none, and on Cisco switches the contexts of all VLANs."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
"""

    OTHERDEV = r"""
options:
  mac:
    description: "Hardware address; a device that uses DHCP gets its address in the network. An empty text unsets it."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
"""

    NODE = r"""
options:
  group:
    description: "Group of the node."
    type: str
  mac:
    description: "Hardware address; if a different node has the address, the address is removed there. An empty text unsets it."
    type: str
  other_macs:
    description: "Hardware addresses of further cards from which the same machine can boot, as in a bond; a new mac removes them."
    type: list
    elements: str
  switch:
    description: "Switch that the node is connected to. An empty text unsets it."
    type: str
  bmc_of:
    description: "Node whose BMC also controls this node; both nodes need a bmc_system. An empty text unsets it."
    type: str
  port:
    description: "Name or number of the switch port. An empty text unsets it."
    type: str
  localboot:
    description: "Boot from the local disk."
    type: bool
  setupbmc:
    description: "Configure the BMC during the installation."
    type: bool
  service:
    description: "Open a shell instead of installing."
    type: bool
  tags:
    description: "Tags, by which commands select nodes: @TAG."
    type: list
    elements: str
  bmc_mac:
    description: "Hardware address of the BMC; a BMC that uses DHCP gets the address of the interface BMC. An empty text unsets it."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
  version:
    description: "ID of the version of the osimage that the node boots; the version of the group by default. An empty text unsets it."
    type: str
  kernopts:
    description: "Kernel options, after those of the osimage and the group."
    type: str
  vars:
    description: "Variables for the templates of files, with priority over those of the group."
    type: dict
  bmc_system:
    description: "ID of the Redfish system of the node, if the BMC has several systems."
    type: str
  bmc_user:
    description: "Factory user of the BMC; the initial_user of the bmcsetup by default."
    type: str
  bmc_password:
    description: "Factory password of the BMC; the initial_password of the bmcsetup by default."
    type: str
  bmc_vlan:
    description: "ID of the tagged VLAN of the BMC, also written BMC.vlan; 0: untagged; the BMC.vlan of the group by default."
    type: int
  maintenance:
    description: "Reason why the node is out of service, such as a ticket; such a node is never reported as a problem, and commands for several nodes neither start nor sync it."
    type: str
  netboot:
    description: "Netboot entry that the node starts at each boot, instead of the osimage; the entry of the group by default. An empty text unsets it."
    type: str
"""

    ACCOUNT = r"""
options:
  uid:
    description: "ID of the user; unset for a group, or for a user of the osimage."
    type: int
  gid:
    description: "ID of the group with this name; by default the uid of a new user without another primary group."
    type: int
  group:
    description: "Name of the primary group of the user; the name of the account by default. An empty text unsets it."
    type: str
  members:
    description: "Users in the group."
    type: list
    elements: str
  fullname:
    description: "Full name of the user. An empty text unsets it."
    type: str
  home:
    description: "Home directory; /home/NAME by default. An empty text unsets it."
    type: str
  shell:
    description: "Login shell; /bin/bash by default. An empty text unsets it."
    type: str
  password:
    description: "Hash of the password, as in /etc/shadow; no login with a password by default."
    type: str
  ssh_keys:
    description: "Public keys that may log in, as lines of authorized_keys. An empty text unsets it."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
  expires:
    description: "First day without a login, such as 2030-01-31; never by default. An empty text unsets it."
    type: str
  aging:
    description: "Aging of the password, as the fields LAST:MIN:MAX:WARN:INACTIVE of /etc/shadow; none by default. An empty text unsets it."
    type: str
"""

    FILE = r"""
options:
  content:
    description: "Text of the file, or any bytes as base64:DATA."
    type: str
  link:
    description: "Target of a symbolic link, instead of a content. An empty text unsets it."
    type: str
  owner:
    description: "USER or USER:GROUP on the node, as names or numbers; root by default. An empty text unsets it."
    type: str
  mode:
    description: "Permissions as an octal number; 0644 by default, and 0600 for a secret file. An empty text unsets it."
    type: str
  template:
    description: "The content is a Go template, which the heads render for each node."
    type: bool
  secret:
    description: "The content is masked like a password."
    type: bool
  reload:
    description: "Shell command that luna node sync runs on a node after a change of the file. An empty text unsets it."
    type: str
  comment:
    description: "Comment. An empty text unsets it."
    type: str
"""
