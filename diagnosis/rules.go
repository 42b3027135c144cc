package diagnosis

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// rules has all rules. For each node, the first rule that applies has the cause. So a rule with strong evidence comes before a
// rule with weak evidence.
var rules = slices.Concat(waitRules, netbootRules, settingRules, outageRules, installerRules, secureBootRules, diskRules, startRules, messageRules, wiringRules, requestRules, systemRules, bootRules, furtherRules, machineRules, warningRules)

const setBootOrder = "check the boot order in the firmware settings"

// messageRules recognize a cause by the message of a failed stage, or by the console.
var messageRules = []rule{
	{
		name: "no-init", fields: softwareFields, node: says(released.NoInit.Pattern() + `(?P<reason>.*?)(` + regexp.QuoteMeta(released.Waits) + `.*)?$`),
		heading: "the image has no working init",
		cause:   "the system of osimage {image} cannot start: {reason}",
		remedies: remedies{
			try("lchroot {image}", "repair init in the image directory, unless the postscript damages init", ofImage, ofSettings),
			try("luna osimage build {image}", "make a new version; the nodes continue automatically", ofImage),
			try("luna log group/{group} --diff", "show the changes of the postscript", ofImage, ofSettings),
		},
	},
	{
		name: "memory", fields: scriptFields + " kernopts", node: lacksMemory,
		heading: "the image does not fit into memory",
		cause:   "the machine has too little memory for osimage {image}: {free} MiB are free, and {need} MiB are needed",
		remedies: remedies{
			try("luna group show {group}", "check whether the nodes can use {alternative}", ofSettings),
			try("luna osimage versions {image}", "compare the sizes of the versions", ofImage, ofSettings),
		},
	},
	{
		name: "disk-missing", fields: scriptFields, node: says(`(?P<disk>/dev/[\w/.-]+)[^\n]*(No such file or directory|does not exist|No such device|not found)`),
		heading: "a disk is missing",
		cause:   "the machine has no disk {disk}",
		remedies: remedies{
			try("luna node set {nodes} service=yes", "start a shell at the next boot, to list the disks with lsblk", startsService),
			try("luna log group/{group} --diff", "show the changes of the partscript", ofImage, ofSettings),
		},
	},
	{
		name: "disk-full", fields: scriptFields, node: says(`No space left on device|` + released.NoSpace.Pattern()),
		heading: "the target file system is too small",
		cause:   "the file system for the installation is too small",
		remedies: remedies{
			try("luna log group/{group} --diff", "show the changes of the partscript, which sets the sizes", ofImage, ofSettings),
			try("luna osimage versions {image}", "show the size of the osimage", ofImage, ofSettings),
		},
	},
	{
		name: "disk-busy", fields: scriptFields, node: says(`(?i)device or resource busy|/dev/\S+ is (already )?mounted|contains a mounted|is in use by the system|Cannot get exclusive access`),
		heading: "the disk is in use",
		cause:   "the disk is in use, for example by a RAID or LVM volume of an earlier installation",
		remedies: remedies{
			try("luna log group/{group} --diff", "show the changes of the partscript: it must stop old volumes first (vgchange -an, mdadm --stop --scan)", ofImage, ofSettings),
		},
	},
	{
		name: "disk-has-data", fields: scriptFields, node: says(`appears to contain an existing filesystem|[Uu]se the -f option|contains a \w+ file system|Proceed anyway`),
		heading: "an existing file system stops the partscript",
		cause:   "the partscript does not overwrite the existing file system",
		remedies: remedies{
			try("luna log group/{group} --diff", "show the changes of the partscript: if nobody needs the data, add wipefs -a, or the option -f or -F of mkfs", ofImage, ofSettings),
		},
	},
	{
		name: "disk-error", system: true, node: says(`(?i)input/output error|I/O error|medium error|read-only file system`, released.LostData),
		heading:  "the disk is faulty",
		cause:    "the disk of the machine has errors",
		remedies: remedies{try("luna node set {nodes} service=yes", "start a shell at the next boot, to check the disk with smartctl", startsService)},
	},
	{
		name: "nothing-mounted", fields: scriptFields, node: says(released.NothingMounted.Pattern()),
		heading:  "the partscript mounts no root file system",
		cause:    "the partscript of group {group} does not mount a file system at {path}",
		remedies: remedies{try("luna log group/{group} --diff", "show the changes of the partscript", ofImage, ofSettings)},
	},
	{
		name: "command-missing", fields: scriptFields + " files", node: says(`(?P<command>[\w./+-]+): (command )?not found`),
		heading: "a command is missing from the image",
		cause:   "the command {command} is missing in osimage {image}, or in its initrd",
		remedies: remedies{
			try("lchroot {image}", "install the package with the command in the image directory", ofImage, ofSettings),
			try("luna osimage build {image}", "make a new version for the nodes", ofImage),
		},
	},
	{
		name: "script-syntax", fields: scriptFields, node: says(`(?P<line>line \d+): syntax error|unexpected end of file|unexpected EOF`),
		heading:  "a script has a syntax error",
		cause:    "a script of group {group} has a syntax error",
		remedies: remedies{try("luna log group/{group} --diff", "show the changes of the scripts", ofImage, ofSettings)},
	},
	{
		name: "clock", fields: "frontend_https", node: says(`certificate (has expired or )?is not yet valid`),
		heading:  "the clock of the machine is wrong",
		cause:    "the clock of the machine is wrong, so the machine refuses a valid HTTPS certificate",
		remedies: remedies{try("luna node set {nodes} service=yes", "start a shell at the next boot, to set the clock with date and hwclock -w", startsService)},
	},
	{
		name: "name-resolution", fields: scriptFields + " files vars dns dns_forwarders nameservers", node: says(`Could not resolve host|Name or service not known|Temporary failure in name resolution`),
		heading: "a script cannot resolve a host name",
		cause:   "a script of group {group} uses a name that the node cannot resolve",
		remedies: remedies{
			try("luna cluster set dns_forwarders=ADDRESS", "let the heads resolve names outside of the cluster"),
			try("luna network set {network} nameservers=ADDRESS", "use different name servers"),
		},
	},
	{
		name: "server-unreachable", fields: scriptFields + " files vars gateway", node: says(`(?i)no route to host|network is unreachable|connection refused|connection timed out`),
		heading: "a server is unreachable",
		cause:   "the node cannot reach a server at {stage}",
		remedies: remedies{
			try("luna network show {network} --all", "check the gateway of the network", ofSettings),
			try("luna node show {node} --script install", "show the addresses that the scripts use"),
		},
	},
	{
		name: "download-damaged", node: says(`checksum error|invalid checksum`, released.WrongHash, released.WrongSum),
		heading: "the download is corrupt",
		cause:   "the node receives damaged data: the copy of a head, the memory of the machine or a network card is faulty",
		remedies: remedies{
			try("luna osimage build {image}", "make a new version of the osimage", ofImage),
			try("luna node set {nodes} service=yes", "start a shell at the next boot, to test the memory of the machine", startsService),
		},
	},
	{
		name: "download-stalled", node: says(released.Stalled.Pattern()),
		heading: "the image download has stalled",
		cause:   "the node receives no data of the osimage: the ports 7050 and 7052-7200 must be open between nodes and heads",
		remedies: remedies{
			try("luna status", "check whether the heads have the version"),
			try("luna cluster listmacs", "find the switch port of the machine"),
		},
	},
	{
		name: "kernel-panic", system: true, fields: softwareFields, node: says(`Kernel panic - not syncing: (?P<panic>.*?)( \]---)?$`),
		heading: "the kernel panics",
		cause:   "the kernel has stopped: {panic}",
		remedies: remedies{
			try("luna osimage show {image}", "check the kernel version and the kernel options", ofImage, ofSettings),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: "boot-order", manual: setBootOrder, node: says(`(?i)no bootable device|no boot device|insert boot media|select proper boot device|operating system not found|grub rescue>`),
		heading: "the boot order is wrong",
		cause:   "the firmware boots from a disk without an operating system: the network must be first in the boot order",
		remedies: remedies{
			try("luna node nextboot {nodes} pxe --persistent", "boot from the network", restarts, needsBMC),
			try("lpower {nodes} reset", "restart the machine", restarts, needsBMC),
		},
	},
	{
		name: "emergency-mode", system: true, fields: softwareFields, node: saysEmergency,
		heading: "the system is in emergency mode",
		cause:   "the operating system has stopped in emergency mode: a file system in /etc/fstab is missing, or a service failed",
		remedies: remedies{
			try("luna log group/{group} --diff", "show the changes of the postscript, which writes /etc/fstab", ofImage, ofSettings),
			try("lchroot {image}", "check /etc/fstab and the services of the osimage", ofImage, ofSettings),
		},
	},
	{
		name: "no-link", fields: softwareFields, node: says(`PXE-E61|Media test failure`, released.NoLinkAtAll, released.NoLink),
		heading: "the network card has no link",
		cause:   "the network card has no link: check the cable, the port of the switch, and the driver in the osimage",
		remedies: remedies{
			try("luna cluster listmacs", "find the switch port of the machine"),
			try("luna osimage show {image}", "check the kernel modules of the osimage", ofImage, ofSettings),
		},
	},
	{
		name: "killed", system: true, fields: softwareFields, node: says(`Out of memory: Killed process \d+ \((?P<process>[^)]*)\)`),
		heading:  "the system has run out of memory",
		cause:    "the machine has too little memory: the kernel has killed {process}",
		remedies: remedies{try("luna osimage versions {image}", "show the size of the osimage", ofImage, ofSettings)},
	},
	{
		name: "hardware", system: true, node: says(`(?i)\[Hardware Error\]|machine check exception|uncorrected error`),
		heading:  "the hardware reports an error",
		cause:    "the hardware of the machine reports an error",
		remedies: remedies{try("luna node bmc {nodes} --log", "show the log of the BMC", needsBMC)},
	},
	{
		name: "script-failed", fields: scriptFields + " " + setupFields, node: says(released.ScriptFailed.Pattern() + `(exit status |signal: )(?P<status>\S+)`),
		heading: "the {script} fails",
		cause:   "the {script} of group {group} has failed with status {status}",
		remedies: remedies{
			try("luna node show {node} --script install", "show the script of the node"),
			try("luna log group/{group} --diff", "show the changes of the scripts", ofImage, ofSettings),
		},
	},
	{
		name: "stage-failed", fields: softwareFields, node: failure,
		heading: "stage {stage} fails",
		cause:   "{message}",
		remedies: remedies{
			try("luna node show {node}", "show the last lines of the failed stage"),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
}

var saysNoMemory = says(released.NoMemory.Pattern())

func lacksMemory(n *node) *match {
	m := saysNoMemory(n)
	switch {
	case m == nil:
		return nil
	case n.group != nil && method.Root(n.group.GroupSettings) == plan.RootCompressed:
		return m.with("alternative", "a disk for the root")
	}
	return m.with("alternative", "root=compressed, or a disk for the root")
}

// failure matches each failed stage.
func failure(n *node) *match {
	if !n.status.Failed {
		return nil
	}
	m := because()
	m.output = lines(n.status.Message, outputLines)
	return n.withGroup(m).with("message", cmp.Or(inventory.LastLine(n.status.Message), "the node gave no reason"))
}
