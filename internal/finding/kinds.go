package finding

// Kind is a problem for which Luna has advice. Its texts have the names of subjects in braces.
type Kind struct {
	Code     string
	Heading  string // names the cause in a few words
	Cause    string
	Remedies []Advice

	isOfHead bool // the subject head is the head that reports the problem
}

// InstallerMissing is the code of a head that lacks the installer for the architecture in the subject arch.
const InstallerMissing = "installer-missing"

var kinds = map[string]*Kind{}

func define(k Kind) *Kind {
	kinds[k.Code] = &k
	return &k
}

// KindOf returns the kind with a code. A later release may have further kinds.
func KindOf(code string) (*Kind, bool) {
	k, known := kinds[code]
	return k, known
}

// New returns a warning of the kind.
func (k *Kind) New(text string, subjects Subjects) Warning {
	return Warning{Code: k.Code, Subjects: subjects, Text: text, Remedies: subjects.Remedies(k.Remedies)}
}

// Error returns err with the kind, for [OfError].
func (k *Kind) Error(err error, subjects Subjects) error { return kindError{err, k, subjects} }

// The commands that do not help in each case.
const (
	PowerOff  = "ssh {node} poweroff"
	IgnoreARP = "sysctl net.ipv4.conf.all.arp_ignore=1"
	Doctor    = "luna doctor"
	Status    = "luna status"
)

const findPort = "find the switch ports of the machines, and switch the other machine off or change its address"

var ownCards = Try(IgnoreARP, "on that machine, only if the answers come from two of its own cards")

// The problems of the heads.
var (
	NoQuorum = define(Kind{
		Code:    "no-quorum",
		Heading: "the heads have lost their quorum",
		Cause:   "the majority of the heads does not answer. Known nodes still boot, and changes are refused",
		Remedies: []Advice{
			Try("luna head list", "find the heads that do not answer, and start them"),
			Try("luna head connect --help", "if the heads run with new addresses: read how to tell this head where they are"),
			Try("luna cluster recover --help", "only if the heads are lost for ever: read how to continue with this head alone"),
		},
	})
	HeadFailed = define(Kind{
		Code: "head-failed", isOfHead: true,
		Heading: "head {head} is down",
		Cause:   "head {head} is off, or its agent does not run",
		Remedies: []Advice{
			Try("systemctl start luna", "start the agent, on {head}"),
			Try("luna head connect --help", "if {head} runs with a new address: read how to tell this head where it is"),
			Try("luna head replace --help", "if the machine is lost: read how to replace the head"),
		},
	})
	HeadCutOff = define(Kind{
		Code: "head-cut-off", isOfHead: true,
		Heading:  "head {head} cannot reach the other heads",
		Cause:    "head {head} has no contact to the other heads. If these heads run, check the network: the ports 7051, 7946 and 8300 must be open",
		Remedies: []Advice{Try("luna head show {head}", "show the state of the head")},
	})
	HeadAddress = define(Kind{
		Code: "head-address", isOfHead: true,
		Heading: "head {head} has lost its address",
		Cause:   "head {head} has lost its address {address}, or the interface is down. The states of nodes can be outdated",
		Remedies: []Advice{
			Try("ip address", "find the interface, on {head}, and restore the address"),
			Try("luna head connect --address ADDRESS", "on {head}, if the head has a new address"),
		},
	})
	HeadMoved = define(Kind{
		Code: "head-moved", isOfHead: true,
		Heading: "the address of head {head} has changed",
		Cause:   "head {head} has moved from {old} to {address}, and does not find the other heads from there",
		Remedies: []Advice{
			Try("luna head connect --address ADDRESS", "on {head}, if {address} is the wrong address"),
			Try("luna head connect ADDRESS", "on {head}, if the other heads have new addresses too"),
		},
	})
	HeadClock = define(Kind{
		Code: "head-clock", isOfHead: true,
		Heading: "the clock of head {head} is wrong",
		Cause:   "the clock of head {head} is wrong",
		Remedies: []Advice{
			Try("chronyc makestep", "correct the clock, on {head}"),
			Try("systemctl enable --now chronyd", "synchronize the clock with NTP, on {head}"),
		},
	})
	HeadDisk = define(Kind{
		Code: "head-disk", isOfHead: true,
		Heading: "a disk of head {head} is full",
		Cause:   "a disk of head {head} is full",
		Remedies: []Advice{
			Try("luna osimage versions IMAGE", "find old versions of the osimages", OfImage, OfSettings),
			Try("du -xsh /var/lib/luna/* /var/log", "find large files, on {head}"),
		},
	})
	ImageLost = define(Kind{
		Code:    "image-lost",
		Heading: "no head has a copy of osimage {image}",
		Cause:   "all copies of osimage {image} are lost, so nodes cannot boot the osimage",
		Remedies: []Advice{
			Try("luna osimage build {image}", "make a new version, on the head with the image directory", OfImage),
			Try("luna osimage grab {image} --host NODE", "if the image directory is lost too: copy the files of a running node to a new one", OfImage),
		},
	})
)

// The problems of the networks.
var (
	PoolFull = define(Kind{
		Code:     "pool-full",
		Heading:  "the DHCP range of network {network} is exhausted",
		Cause:    "the DHCP range {range} of network {network} has no free address for unknown machines",
		Remedies: []Advice{Try("luna network set {network} dhcp_range=START-END", "set a larger range")},
	})
	NoRoute = define(Kind{
		Code: "no-route", isOfHead: true,
		Heading:  "head {head} has no route to network {network}",
		Cause:    "head {head} has no route to network {network} ({prefix}). DHCP works through the relay, but no file reaches the machines",
		Remedies: []Advice{Try("ip route add {prefix} via ROUTER", "on head {head}, and add the route to its permanent network settings")},
	})
	HeadHasNodeAddress = define(Kind{
		Code:    "head-has-node-address",
		Heading: "head {head} uses the address of a node",
		Cause:   "address conflict: head {head} has the address {address} of node {name}",
		Remedies: []Advice{
			Try("ip address", "find the address on head {head}, and give the head another one"),
			Try("luna node show {name}", "if the head is to keep the address: find the interface of the node, and give it a free address"),
		},
	})
	NodeAddressConflict = define(Kind{
		Code:    "node-address-conflict",
		Heading: "another machine uses the address of node {name}",
		Cause:   "address conflict: another machine uses the address {address} of node {name}. The answers come from {macs}",
		Remedies: []Advice{
			Try("luna cluster listmacs", findPort),
			ownCards,
		},
	})
	HeadAddressConflict = define(Kind{
		Code:     "head-address-conflict",
		Heading:  "another machine uses the address of head {head}",
		Cause:    "address conflict: another machine uses the address {address} of head {head}. The answers come from {macs}",
		Remedies: []Advice{Try("luna cluster listmacs", findPort)},
	})
	AddressConflict = define(Kind{
		Code:     "address-conflict",
		Heading:  "another machine uses the address of {holder}",
		Cause:    "address conflict: another machine uses the address {address} of {holder}, so packets reach the wrong machine",
		Remedies: []Advice{Try("luna cluster listmacs", findPort), ownCards},
	})
	HeadHasDeviceAddress = define(Kind{
		Code:     "head-has-device-address",
		Heading:  "head {head} uses the address of {device}",
		Cause:    "address conflict: head {head} has the address {address} of {device}",
		Remedies: []Advice{Try("ip address", "find the address on head {head}, and give the head or the device another one")},
	})
	HeadNetmask = define(Kind{
		Code:    "head-netmask",
		Heading: "the netmask of head {head} is wrong",
		Cause:   "the netmask of head {head} is wrong: the head has {address}, but network {network} is {prefix}",
		Remedies: []Advice{
			Try("ip address", "find the address on head {head}, and give it the prefix length of the network"),
			Try("luna network set {network} network=ADDRESS/LENGTH --dry-run", "if the head is right: show what a correction of the network changes"),
		},
	})
	KernelLimit = define(Kind{
		Code: "kernel-limit", isOfHead: true,
		Heading: "head {head} has no room for all its neighbours",
		Cause:   "{setting} is {value} on head {head}, but the inventory needs {needed}. While the table of neighbours is full, the kernel drops the packets to further machines",
		Remedies: []Advice{
			Try("sysctl -w {setting}={advised}", "on head {head}: raise the limit, with room to grow"),
			Try("grep -rs gc_thresh /etc/sysctl.conf /etc/sysctl.d /etc/tuned", "on head {head}: find a lower value of the site, and keep the new one in /etc/sysctl.d"),
		},
	})
	RouterNotManaged = define(Kind{
		Code:    "router-not-managed",
		Heading: "the IPv6 router does not set the managed flag",
		Cause:   "the advertisements of the IPv6 router {router} lack the managed flag, so iPXE does not ask the heads for an address",
		Remedies: []Advice{
			Try("ipv6 nd managed-config-flag", "on the router, for the interface of the nodes. In radvd.conf, the setting is AdvManagedFlag on"),
			Try(Doctor, "show the MAC address of the router"),
			Try("luna cluster listmacs", "if the machine is not a router: find its switch port, and stop its advertisements"),
		},
	})
	DNSForwarder = define(Kind{
		Code:    "dns-forwarder",
		Heading: "the DNS forwarder {server} does not answer",
		Cause:   "the DNS forwarder {server} does not answer, so names outside the cluster resolve slowly or not at all",
		Remedies: []Advice{
			Try("dig @{server} . NS", "on a head: test the server, the route and the firewall"),
			Try("luna cluster set dns_forwarders=ADDRESS", "use other name servers"),
		},
	})
	ForeignDHCP = define(Kind{
		Code:    "foreign-dhcp",
		Heading: "a foreign DHCP server answers",
		Cause:   "a foreign DHCP server at {server} answers on network {network}, so machines do not boot from the heads",
		Remedies: []Advice{
			Try(Status, "show the MAC address and the switch port of the server, and stop the server"),
			Try("luna cluster listmacs", "find the switch port of the server by its MAC address"),
			Try("luna network set {network} dhcp=yes dhcp_range=", "only if the server must run: answer only nodes, and configure the server to ignore the nodes"),
		},
	})
	EarlierMachine = define(Kind{
		Code:    "earlier-machine",
		Heading: "the replaced machine is still running",
		Cause:   "the node has a new MAC address, but its earlier machine still runs, or has only just stopped. DHCP gives the node no address until a minute after the last answer of that machine",
		Remedies: []Advice{
			Try(PowerOff, "when no job runs: switch off the earlier machine, which answers under this name. Or disconnect it"),
			Try("luna address release {address}", "only if it is the same machine with another network card: end the wait"),
		},
	})
	ExchangedMachines = define(Kind{
		Code:    "exchanged-machines",
		Heading: "a swapped machine still uses its old address",
		Cause: "a MAC address has moved to another node, but its machine still runs with the old address, so DHCP cannot give out this address. " +
			"Switch that machine off, or both machines after an exchange, and wait a minute before the next start",
		Remedies: []Advice{
			Try(PowerOff, "when no job runs: switch off the machine that answers under this name"),
			Try("luna address list", "show the old addresses, and release them if the machines already have their new ones"),
		},
	})
)

// The problems that stop each boot.
var (
	UnreachableNetwork = define(Kind{
		Code:    "unreachable-network",
		Heading: "network {network} has neither a head nor a gateway",
		Cause:   "the nodes of group {group} boot from network {network}, in which no head has an address, and which has no gateway. Witnesses do not count",
		Remedies: []Advice{
			Try("luna group set {group} BOOTIF=NETWORK", "use a network of the heads"),
			Try("ip address", "on the heads: check whether an interface has lost its address"),
			Try("luna network set {network} gateway=ADDRESS", "set the router to the heads"),
		},
	})
	NoDHCP = define(Kind{
		Code:    "no-dhcp",
		Heading: "DHCP is off in network {network}",
		Cause:   "no head answers DHCP on network {network}, because the network has no DHCP range",
		Remedies: []Advice{
			Try("luna network set {network} dhcp=yes dhcp_range=START-END", "answer nodes and unknown machines"),
			Try("luna network set {network} dhcp=yes", "answer only nodes"),
		},
	})
	NoDHCPHead = define(Kind{
		Code:    "no-dhcp-head",
		Heading: "network {network} has no active DHCP server",
		Cause:   "no live head answers DHCP on network {network}: the heads with an address in the network are off or drained",
		Remedies: []Advice{
			Try("luna head list", "show the state of the heads"),
			Try("luna head undrain HEAD", "let a drained head work again"),
		},
	})
	WrongNodePin  = wrongPin("node")
	WrongGroupPin = wrongPin("group")
	NotPromoted   = define(Kind{
		Code:    "not-promoted",
		Heading: "osimage {image} has no promoted version",
		Cause:   "the heads have no promoted version of osimage {image} that the nodes can boot",
		Remedies: []Advice{
			Try("luna osimage versions {image}", "list the versions", OfImage, OfSettings),
			Try("luna osimage promote {image}", "let the nodes boot the newest version", OfImage),
		},
	})
	ImageNotBuilt = define(Kind{
		Code:     "image-not-packed",
		Heading:  "osimage {image} has not been built",
		Cause:    "osimage {image} has no version that nodes can boot: the osimage is not built",
		Remedies: []Advice{Try("luna osimage build {image}", "make a version for the nodes, on the head with the image directory", OfImage)},
	})
	NoLoader = define(Kind{
		Code:     "no-loader",
		Heading:  "the heads lack a boot loader for the firmware",
		Cause:    "the heads have no boot loader for the firmware of the machine ({firmware})",
		Remedies: []Advice{Try(Status, "show the package with the boot loader, and install it on each head")},
	})
)

// wrongPin returns the kind for a group or a node whose pin names no version of its osimage.
func wrongPin(object string) *Kind {
	return define(Kind{
		Code:    "wrong-" + object + "-pin",
		Heading: "the " + object + " is pinned to a missing version",
		Cause:   object + " {name} is pinned to version {version}, which osimage {image} does not have",
		Remedies: []Advice{
			Try("luna osimage versions {image}", "list the versions", OfImage, OfSettings),
			Try("luna "+object+" set {name} version=", "remove the pin"),
		},
	})
}
