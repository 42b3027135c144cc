package migrate

import "strings"

// Reasons that several keys share. A reason has the effect on the node, and the counterpart in Luna.
const (
	noAddress       = "the value has no effect, because the interface gets no such address"
	noSecondAddress = "an interface has one IPv4 and one IPv6 address, so the node does not get this alias"
	noField         = "Luna has no such setting, so the value has no effect on nodes"
	noFit           = "the value has no effect on nodes, because it does not fit the other values of the object"
	replaced        = "the value has no effect on nodes, because other values replace it"
	noNeed          = "the node works in the same way without this value"
	noOverlay       = "overlays are not in this file, so the node lacks their files: see docs/reference/warewulf-overlays.md"
	noAccounts      = "the node lacks the users or the SSH keys of the old server: see docs/accounts.md"
	noKernel        = "the node boots the kernel in the field kernver of the osimage"
	noLayout        = "the field disks of the group does not get this value, so it has no effect on the disks"
	noAlias         = "these host names do not resolve: add aliases to the field include of the network"
	noBuild         = "Luna does not build images, so the node has only what the imported image has"
	noServer        = "the heads serve the node in place of this server"
	noBMCVLAN       = "the BMC has no address in the file: set BMC.vlan for the node or its group"
	noState         = "this is a state of xCAT, which has no effect on the node"
)

// harmless are the reasons for values whose loss changes nothing on the nodes.
var harmless = []string{noField, noFit, replaced, noNeed, noAddress, noServer, noState, noBuild}

// stockValues are the values of each installation of Warewulf, by key.
var stockValues = map[string]string{"init": "/sbin/init", "root": "initramfs", "ipxe template": "default", "ipmi.template": "ipmitool.tmpl"}

// needlessOverlays are the overlays of Warewulf whose work the installer or the import does.
var needlessOverlays = strings.Fields(`wwinit wwclient host hostname hosts debug resolv fstab chrony localtime NetworkManager ifcfg ifupdown
	debian.interfaces netplan wicked systemd.networkd udev.netname systemd.netname ignition sfdisk mkfs mkswap systemd.mount systemd.swap`)

// overlayReasons are for the other overlays of Warewulf.
var overlayReasons = map[string]string{
	"generic": noAccounts, "syncuser": noAccounts, "ssh.authorized_keys": noAccounts, "issue": noOverlay, "mig": noOverlay,
	"ssh.host_keys": "Luna gives the node new host keys, so SSH clients that know the old ones warn",
}

// warewulfReasons are for the fields that the import cannot fill.
var warewulfReasons = map[string]string{
	"disks":           noLayout,
	"filesystems":     noLayout,
	"kernel.version":  noKernel,
	"kernel.override": noKernel,
	"resources":       "the node lacks the files that overlays make of the resource: see docs/files.md",
	"discoverable":    "the node does not get the next unknown machine: see docs/discovery.md",
	"root":            "the root file system is a tmpfs, unless you set the field root of the group",
	"init":            "the node starts the init of its osimage",
	"ipxe template":   "the node gets the boot script of Luna",
	"asset key":       "the node boots without a check of its asset tag",
	"cluster name":    "templates lack this name: set a variable. The domain of the nodes is the name of their boot network",
	"ipmi":            "Luna reaches and configures the BMC without this value",
	"ipmi.tags.vlan":  noBMCVLAN,
}

// deviceReasons are for the fields of a network device of Warewulf.
var deviceReasons = map[string]string{
	"tags": "the interface is configured without this tag: use its options or params in the group",
}

// xcatReasons are for the attributes that the import cannot fill.
var xcatReasons = map[string]string{
	"postscripts":         "the scripts do not run: use the postscript of the group, see docs/scripts.md",
	"postbootscripts":     "the scripts do not run: use a service in the osimage",
	"synclists":           "the node lacks these files: see docs/files.md",
	"partitionfile":       "the node does not get these partitions: add them to the field disks of the group",
	"template":            "Luna runs no installer of a distribution, so the node lacks these settings and partitions: see the field disks of the group",
	"kcmdline":            noNeed,
	"kernelver":           noKernel,
	"nicextraparams":      "the interface is configured without this value: use its options or params in the group",
	"niccustomscripts":    "the script does not run: use the settings of the interface in the group",
	"hostnames":           noAlias,
	"nicaliases":          noAlias,
	"nichostnamesuffixes": noAlias,
	"nichostnameprefixes": noAlias,
	"otherinterfaces":     "these names do not resolve: add the devices as otherdevs",
	"vlanid":              "the nodes send without a tag, unless their interface is a VLAN",
	"bmcvlantag":          noBMCVLAN,
	"mgt":                 "Luna controls the power only through IPMI or Redfish",
	"chain":               "the node does not run these steps",
	"netboot":             noNeed,
	"pkglist":             noBuild,
	"pkgdir":              noBuild,
	"otherpkglist":        noBuild,
	"otherpkgdir":         noBuild,
	"exlist":              noBuild,
	"postinstall":         noBuild,
	"servicenode":         noServer,
	"xcatmaster":          noServer,
	"tftpserver":          noServer,
	"dhcpserver":          noServer,
	"nfsserver":           noServer,
	"status":              noState,
	"statustime":          noState,
	"currstate":           noState,
	"currchain":           noState,
}
