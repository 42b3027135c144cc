package peer

// Reasons that several keys share. A reason has the effect on the node, and the counterpart in Luna.
const (
	noAddress       = "the value has no effect, because the interface gets no such address"
	noSecondAddress = "an interface has one IPv4 and one IPv6 address, so the node does not get this alias"
	noOverlay       = "overlays are not in this file, so the node lacks their files: luna file add"
	noKernel        = "the node boots the kernel in the field kernver of the osimage"
	noLayout        = "the field disks of the group does not get this value, so it has no effect on the disks"
	noAlias         = "these host names do not resolve: add aliases to the field include of the network"
	noBuild         = "Luna does not build images, so the node has only what the imported image has"
	noServer        = "the heads serve the node in place of this server"
	noBMCVLAN       = "the BMC has no address in the file: set BMC.vlan for the node or its group"
	noState         = "this is a state of xCAT, which has no effect on the node"
)

// warewulfReasons are for the fields that the import cannot fill.
var warewulfReasons = map[string]string{
	"system overlay":  noOverlay,
	"runtime overlay": noOverlay,
	"disks":           noLayout,
	"filesystems":     noLayout,
	"kernel.version":  noKernel,
	"kernel.override": noKernel,
	"resources":       "the node lacks the files that overlays make of the resource: luna file add",
	"resources.fstab": "the node does not mount these file systems: luna file add /etc/fstab",
	"discoverable":    "the node does not get the next unknown machine: luna node assign",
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
	"postscripts":         "the scripts do not run: use the postscript of the group, or luna file add",
	"postbootscripts":     "the scripts do not run: use a service in the osimage, or luna file add",
	"synclists":           "the node lacks these files: luna file add",
	"partitionfile":       "the node does not get these partitions: add them to the field disks of the group",
	"template":            "Luna runs no installer of a distribution, so the node lacks these settings and partitions: see the field disks of the group",
	"kcmdline":            "xCAT generates this line. addkcmdline and the serial console become kernel options",
	"kernelver":           noKernel,
	"nicextraparams":      "the interface is configured without this value: use its options or params in the group",
	"niccustomscripts":    "the script does not run: use the settings of the interface in the group",
	"hostnames":           noAlias,
	"nicaliases":          noAlias,
	"nichostnamesuffixes": noAlias,
	"nichostnameprefixes": noAlias,
	"otherinterfaces":     "these names do not resolve: add the devices with luna otherdev add",
	"routenames":          "the node lacks these routes: set the routes of its interface in the group",
	"vlanid":              "the nodes send without a tag, unless their interface is a VLAN",
	"bmcvlantag":          noBMCVLAN,
	"mgt":                 "Luna controls the power only through IPMI or Redfish",
	"chain":               "the node does not run these steps",
	"netboot":             "Luna selects the boot loader by the firmware of the node",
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
