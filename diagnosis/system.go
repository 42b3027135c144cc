package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

const (
	ruleBooting   = "booting"
	ruleNoSSH     = "no-ssh"
	lookAtConsole = "look at the console of the machine"
)

// diskRemedies are the commands for a disk that does not boot.
var diskRemedies = remedies{
	try("luna node console {node}", "show where the boot stops", needsBMC),
	try("luna node show {node}", "show the installed version and the last boots"),
	try("luna node set {node} service=yes", "start a shell at the next boot, to examine the disk", startsService),
	try("luna node set {nodes} localboot=no", "install the node again at the next boot", endsLocalBoot),
}

// systemRules explain nodes whose operating system does not start, after an installation or from the disk. The heads see only pings
// and the port of SSH, so most of these rules name several causes.
var systemRules = []rule{
	{
		name: "disk-not-bootable", manual: lookAtConsole, system: true, node: saysNotBootable,
		heading:  "the disk has no working boot loader",
		cause:    "the disk does not boot: the boot loader is missing or damaged, or was installed for a different firmware (BIOS or UEFI)",
		remedies: diskRemedies,
	},
	{
		name: "disk-skipped", manual: lookAtConsole, system: true, node: returnsToNetwork,
		heading:  "the boot from disk falls back to the network",
		cause:    "the machine returns to the network again and again. Possible causes: the disk has no boot loader, the disk is not in the boot order, or the system on the disk crashes before its network starts",
		remedies: diskRemedies,
	},
	{
		name: "disk-silent", manual: lookAtConsole, system: true, fields: addressFields, node: isSilentOnDisk,
		heading:  "the system on the disk does not come up",
		cause:    "the system on the disk does not answer. Possible causes: the disk does not boot, the system hangs before its network starts, or the system has a different address or blocks pings",
		remedies: diskRemedies,
	},
	{
		name: "restarts-from-disk", system: true, node: restartsFromDisk,
		heading: "the system on the disk keeps rebooting",
		cause:   "the system on the disk starts, and the machine restarts soon after. Possible causes: the system crashes, or a service, the BMC or a person restarts the machine",
		remedies: remedies{
			try("ssh {node} journalctl -b -1 -e", "while the node is up: show the end of the previous boot"),
			try("luna node console {node}", "show the last messages before a restart", needsBMC),
		},
	},
	{
		name: "never-up", manual: lookAtConsole, fields: softwareFields, node: neverAnswered,
		heading: "the installed system does not come up",
		cause:   "osimage {image} is installed, and its system does not answer. Possible causes: the system hangs before its network starts, or does not configure the network{others}",
		remedies: remedies{
			try("luna node console {node}", "show where the system stops", needsBMC),
			try("lchroot {image}", "check the services and the network configuration of the osimage", ofImage, ofSettings),
			try("luna node show {node}", "show failed commands of the scripts in the row problems"),
		},
	},
	{
		name: ruleNoSSH, manual: lookAtConsole, system: true, fields: softwareFields, node: refusesSSH,
		heading: "SSH does not answer",
		cause:   "{system} answers pings, but not on port 22. Possible causes: the start hangs after the network, for example at a mount or a service, or the system has no SSH server on this port",
		remedies: remedies{
			try("luna node console {node}", "show the job for which the system waits", needsBMC),
			try("ssh {node} true", "check port 22 again"),
			try("lchroot {image}", "check /etc/fstab and the SSH server of the osimage", ofImage, ofSettings),
		},
	},
}

var saysNoBootLoader = says(`(?i)no bootable|no boot device|insert boot media|select proper boot device|operating system not found|missing operating system|grub( rescue)?>|boot from san device 0x80 failed`)

func saysNotBootable(n *node) *match {
	if !n.isLocal || n.status.Up {
		return nil
	}
	m := saysNoBootLoader(n)
	if m != nil {
		m.evidence = n.diskEvidence()
	}
	return m
}

func returnsToNetwork(n *node) *match {
	if !n.isLocal || n.state.State != state.Stalled || len(n.boots) == 0 {
		return nil
	}
	b := n.boots[len(n.boots)-1]
	if !state.ReturnsToNetwork(b) {
		return nil
	}
	m := because("the first request of this boot came " + n.site.ago(b.Start))
	m.evidence = append(m.evidence, n.diskEvidence()...)
	return n.withGroup(m)
}

func isSilentOnDisk(n *node) *match {
	if !n.isLocal || !n.isSilent() {
		return nil
	}
	return n.withGroup(because(n.diskEvidence()...))
}

// isSilent reports whether the operating system has had the time to start, and has not answered a ping.
func (n *node) isSilent() bool {
	return (n.state.State == state.Stalled || n.state.State == state.Booted) && n.site.Now.Sub(n.status.Time) >= state.StartTime()
}

// diskEvidence describes what the heads know about the disk of a node with a local boot.
func (n *node) diskEvidence() []string {
	reason := "has localboot"
	if !n.LocalBoot && n.status.Disks.Bootable {
		reason = "is installed"
	}
	list := []string{"the node " + reason + ", and was sent to its disk " + n.site.ago(n.status.Time)}
	switch version := history.Installed(&n.status); {
	case version == "":
		list = append(list, "the heads know no complete installation of the node")
	case !n.installsOnDisk():
		list = append(list, fmt.Sprintf("the last installation had version %s, but the group installs into memory and not on a disk", version))
	default:
		list = append(list, "the last installation had version "+version)
	}
	return append(list, n.pingEvidence()...)
}

func (n *node) installsOnDisk() bool {
	if n.group == nil {
		return false
	}
	root := method.Root(n.group.GroupSettings)
	return root == plan.RootScript || root == plan.RootDisk
}

// pingEvidence names the last boot in which the node has answered pings.
func (n *node) pingEvidence() []string {
	for _, b := range slices.Backward(n.boots) {
		if history.Reached(b, inventory.StageUp) {
			return []string{"the node has answered pings after an earlier boot, " + n.site.ago(b.Start)}
		}
	}
	return nil
}

func restartsFromDisk(n *node) *match {
	loop := n.loop()
	if len(loop) < 2 || !history.IsLocal(loop[len(loop)-2]) {
		return nil
	}
	return n.withGroup(because(n.recentBoots()...))
}

func neverAnswered(n *node) *match {
	if n.status.Stage != plan.StageSuccess || !n.isSilent() {
		return nil
	}
	others := ""
	if names := namedInterfaces(n); len(names) > 0 {
		others += ", or has no interface " + strings.Join(names, " or ")
	}
	if n.pingEvidence() == nil {
		others += ", or blocks pings"
	}
	m := because("installed " + n.site.ago(n.status.Time))
	if n.status.Version != "" {
		m.evidence[0] += ", version " + n.status.Version
	}
	m.evidence = append(m.evidence, n.pingEvidence()...)
	return n.withGroup(m).with("others", others)
}

// namedInterfaces returns the interfaces that the system finds by name. The system finds BOOTIF by the MAC address.
func namedInterfaces(n *node) (names []string) {
	if n.group == nil {
		return nil
	}
	for _, i := range n.group.Interfaces {
		if i.Name != inventory.BootIF && i.Name != inventory.BMC {
			names = append(names, i.Name)
		}
	}
	return names
}

// lacksSSH also has the finding of the status, because a request for the whole cluster probes only some nodes.
func (n *node) lacksSSH() bool { return n.state.NoSSH || n.site.RefusesSSH[n.Name] }

func refusesSSH(n *node) *match {
	if !n.lacksSSH() || n.state.State != state.Up {
		return nil
	}
	system := "the system on the disk"
	if !n.isLocal && n.image != nil {
		system = "the system of osimage " + n.image.Name
	}
	m := because("the node has answered pings for "+spoken(n.site.Now.Sub(n.state.Since)), "the node refuses connections to port 22")
	return n.withGroup(m).with("system", system)
}
