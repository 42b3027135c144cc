package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// bootRules explain nodes by the history of their boots, and by the switches. The last rule applies to each node.
var bootRules = []rule{
	{
		name: "restarts-after-installation", system: true, fields: softwareFields, node: restartsInstalled,
		heading: "the system reboots soon after the installation",
		cause:   "the installation succeeds, and the machine restarts soon after. Possible causes: the operating system crashes or hangs, or a service, the BMC or a person restarts the machine",
		remedies: remedies{
			try("luna log group/{group} --diff", "show the changes of the postscript", ofImage, ofSettings),
			try("luna osimage versions {image}", "check whether the problem began with a new version", ofImage, ofSettings),
			try("luna node set {node} service=yes", "stop the loop: start a shell at the next boot", startsService),
		},
	},
	{
		name: "restarts-during-installation", system: true, fields: softwareFields, node: restartsEarly,
		heading: "the machine reboots during the installation",
		cause:   "the machine restarts before the installation is complete, last at {stage}",
		remedies: remedies{
			try("luna node set {node} service=yes", "stop the loop: start a shell at the next boot", startsService),
			try("luna osimage show {image}", "check the kernel modules and the kernel options of the osimage", ofImage, ofSettings),
		},
	},
	{
		name: "slow-download", node: isSlow,
		heading: "a slow link delays the download",
		cause:   "the download is {factor} times slower than on other nodes: the link of the node is slow, or the uplink of the switch is overloaded",
		remedies: remedies{
			try("luna cluster listmacs", "find the switch port of the machine, and check the speed and the errors of the port"),
		},
	},
	{
		name: "boots-from-disk", manual: setBootOrder, node: bootsFromDisk,
		heading: "the machine runs a system without a network boot",
		cause:   "an operating system on the machine requests an address, but the firmware does not: the machine has not restarted, or the network is not first in the boot order",
		remedies: remedies{
			try("luna node nextboot {nodes} pxe --persistent", "boot from the network", restarts, needsBMC),
			try("lpower {nodes} cycle", "restart the machine", restarts, needsBMC),
		},
	},
	{
		name: "wrong-mac", fields: "mac", apart: true, node: hasOtherMAC,
		heading: "the machine appears with another MAC address",
		cause:   "the node has the MAC address {wrong}, but its machine probably has {mac}",
		remedies: remedies{
			try("luna node assign {node} {mac}", "correct the MAC address. Compare it with the label of the machine first: the machine gets the secrets of the node", restarts),
		},
	},
	{
		name: "unknown-mac", fields: "mac", node: mayHaveOtherMAC,
		heading: "the MAC address is probably wrong",
		cause:   "no machine has the MAC address {wrong} of the node, but unknown machines request addresses in network {network}: the MAC address is probably wrong",
		remedies: remedies{
			try("luna node list --unknown", "list the unknown machines"),
			try("luna node assign {node} MAC", "assign the right machine to the node", restarts),
		},
	},
	{
		name: "no-request", manual: setBootOrder, node: hasLinkOnly,
		heading: "the machine has a link, but sends no DHCP request",
		cause:   "the machine is connected to switch {switch}, port {port}, and has sent no DHCP request: the network is not in the boot order of the firmware, the machine does not restart, or the port drops packets without a VLAN tag or without LACP",
		remedies: remedies{
			try("luna node nextboot {nodes} pxe --persistent", "boot from the network", restarts, needsBMC),
			try("lpower {nodes} cycle", "restart the machine", restarts, needsBMC),
			try("luna cluster listmacs", "find the switch port. "+portSettings),
		},
	},
	{
		name: "no-connection", fields: "mac", node: isMissing,
		heading: "no request from the machine reaches the heads",
		cause:   "no head has seen a request of the machine: the machine is off, the cable or the VLAN of the switch port is wrong, the network is not in the boot order of the firmware, or the MAC address {wrong} is wrong",
		remedies: remedies{
			try("lpower {nodes} status", "check whether the machine is on", needsBMC),
			try("luna cluster listmacs", "check whether a switch has the MAC address. "+portSettings),
			try("luna node list --unknown", "check whether the machine has a different MAC address"),
		},
	},
	{
		name: "boot-not-begun", node: hasOnlyRequested,
		heading: "the boot has not got past the first request",
		cause:   "a head has seen a request of the machine, but the boot has not begun yet: the machine has only just started, or has stopped after the request",
		remedies: remedies{
			try("luna node show {node}", "wait a moment, and show the progress"),
			try("lpower {nodes} status", "check whether the machine is on", needsBMC),
		},
	},
	{
		name: "network-silent", system: true, fields: networkFields, node: networkIsSilent,
		heading: "network {network} is unreachable",
		cause:   "no node in network {network} answers any longer: the head that answers DHCP has lost its link to the network, or the network or the power has failed",
		remedies: remedies{
			try("luna status", "find the head that answers DHCP, and check its link"),
			try("lpower {nodes} status", "check whether the machines are on", needsBMC),
		},
	},
	{
		name: "stopped-answering", system: true, fields: networkFields, node: stoppedAnswering,
		heading: "the system has crashed or lost its network",
		cause:   "the operating system was up, and has stopped answering: the system has crashed, is overloaded, or has lost its network",
		remedies: remedies{
			try("lpower {nodes} status", "check whether the machine is on", needsBMC),
			try("lpower {nodes} cycle", "restart the machine, if nobody can log in", restarts, needsBMC),
		},
	},
	{
		name: "script-hangs", fields: scriptFields, node: runsScript,
		heading: "the {script} hangs",
		cause:   "the {script} of group {group} does not end: a command waits for input, for a device or for a server. Or the machine was switched off",
		remedies: remedies{
			try("luna node show {node} --script install", "show the script of the node"),
			try("luna node console {node}", "show the last output, if the group has console=yes", needsBMC),
			try("luna node set {node} service=yes", "start a shell at the next boot, to try the commands", startsService),
		},
	},
	{
		name: "installer-stopped", fields: softwareFields, node: installerStopped,
		heading: "the installer has stopped reporting",
		cause:   "the installer has sent no report since {stage}: the machine was switched off, has crashed, or has lost its network",
		remedies: remedies{
			try("lpower {nodes} status", "check whether the machine is on", needsBMC),
			try("luna node show {node} --script install", "check whether a script waits for input"),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: ruleBooting, system: true, node: isBootingNormally,
		heading:  "the boot is still in progress",
		cause:    "the node is booting, and no problem is known yet",
		remedies: remedies{try("luna node show {node}", "show the progress")},
	},
	{
		name: "unexplained", system: true, fields: softwareFields, node: unexplained,
		heading: "the cause is unknown",
		cause:   "no known cause fits the observations",
		remedies: remedies{
			try("luna node show {node}", "show the state of the node"),
			try("lpower {nodes} status", "check whether the machine is on", needsBMC),
			try("luna status", "check the heads"),
		},
	},
}

// recentBoots returns the last three boots as evidence.
func (n *node) recentBoots() []string {
	var list []string
	for _, b := range slices.Backward(n.boots) {
		if len(list) == shownLines {
			break
		}
		text := fmt.Sprintf("boot %s: last stage %s", n.site.ago(b.Start), b.Last())
		if len(b.Stages) > 0 {
			text += " after " + spoken(time.Duration(b.Stages[len(b.Stages)-1].After*float64(time.Second)))
		}
		list = append(list, text)
	}
	return list
}

// loop returns the boots since the start of the state looping.
func (n *node) loop() []inventory.Boot {
	if n.state.State != state.Looping {
		return nil
	}
	return n.boots[max(0, len(n.boots)-n.state.Boots):]
}

// restartsInstalled decides by the previous boot, because the present boot may not be complete.
func restartsInstalled(n *node) *match {
	loop := n.loop()
	if len(loop) < 2 || !history.Reached(loop[len(loop)-2], plan.StageSuccess) {
		return nil
	}
	return n.withGroup(because(n.recentBoots()...))
}

func restartsEarly(n *node) *match {
	if n.state.State != state.Looping {
		return nil
	}
	m := n.withGroup(because(n.recentBoots()...))
	if loop := n.loop(); len(loop) >= 2 {
		m = m.with("stage", state.LastStage(loop[len(loop)-2]))
	}
	return m
}

func isSlow(n *node) *match {
	if n.state.Slower == 0 {
		return nil
	}
	m := because(fmt.Sprintf("%.0f %% in %s", n.state.Percent, spoken(n.site.Now.Sub(n.status.Time))))
	return n.withGroup(m).with("factor", fmt.Sprintf("%.0f", n.state.Slower))
}

func bootsFromDisk(n *node) *match {
	hasSystem := n.systemRequest.Time.After(n.status.SwitchedOn)
	if !n.owesBoot() || !hasSystem || n.isSeen() {
		return nil
	}
	return n.request(n.systemRequest)
}

// runsWithoutBoot applies only to selected nodes, because all nodes are in this state after a migration from Luna 1.2.
func runsWithoutBoot(n *node) *match {
	if !n.site.selected[n.Name] || !n.status.Up || n.status.Stage != "" || n.staysLocal {
		return nil
	}
	return because()
}

func hasLinkOnly(n *node) *match {
	p, ok := n.site.ports[n.Name]
	if !ok || n.isSeen() || n.hasFallenSilent() {
		return nil
	}
	return n.withGroup(because("the switch has the MAC address "+string(p.MAC))).with("switch", p.Switch).with("port", p.PortName)
}

// isMissing leaves the nodes of a silent network to networkIsSilent.
func isMissing(n *node) *match {
	if !n.owesBoot() || n.isSeen() || networkIsSilent(n) != nil {
		return nil
	}
	m := because()
	if n.power() == "on" {
		m = because("the BMC reports that the machine is on")
	}
	return n.withGroup(m).with("wrong", string(n.MAC))
}

// hasOnlyRequested finds a request that is too young for the rules about requests, or from the time when the machine was unknown.
func hasOnlyRequested(n *node) *match {
	if !n.owesBoot() || !n.isSeen() {
		return nil
	}
	return n.withGroup(because(n.lastSteps()...))
}

// networkIsSilent returns a match if several nodes of a network no longer answer, and no node answers.
func networkIsSilent(n *node) *match {
	if n.state.State != state.Down || n.network == nil || n.site.answers[n.network.ID] || n.site.silent[n.network.ID] < 2 {
		return nil
	}
	return n.withGroup(because())
}

func stoppedAnswering(n *node) *match {
	if !n.hasFallenSilent() {
		return nil
	}
	m := because("the state has been down for " + spoken(n.site.Now.Sub(n.state.Since)))
	if n.stoppedAtStart() {
		m.fields = softwareFields
		m.evidence = append(m.evidence, "the answers ended soon after the boot: the system may hang during its start, or may replace its network settings")
	}
	if n.power() == "on" {
		m.evidence = append(m.evidence, "the BMC reports that the machine is on")
	}
	return n.withGroup(m)
}

// stoppedAtStart reports whether a node that is down has answered pings only during the start of its system.
func (n *node) stoppedAtStart() bool {
	if len(n.boots) == 0 || n.status.Stage == "" {
		return false
	}
	b := n.boots[len(n.boots)-1]
	return history.Reached(b, inventory.StageUp) && n.state.Since.Sub(n.status.Time) < state.StartTime()
}

func installerStopped(n *node) *match {
	if !strings.HasPrefix(n.status.Stage, "install.") || n.state.State != state.Stalled {
		return nil
	}
	m := because("last report " + n.site.ago(n.status.Time) + ", head " + n.status.Head)
	if n.power() == "on" {
		m.evidence = append(m.evidence, "the BMC reports that the machine is on")
	}
	return n.withGroup(m)
}

func runsScript(n *node) *match {
	script := strings.TrimPrefix(n.status.Stage, "install.")
	if !strings.HasSuffix(script, "script") {
		return nil
	}
	m := installerStopped(n)
	if m == nil {
		return nil
	}
	return m.with("script", script)
}

// isBootingNormally only applies to selected nodes, because a normal boot is no problem of the cluster.
func isBootingNormally(n *node) *match {
	if n.state.State != state.Booting && n.state.State != state.Booted || !n.site.selected[n.Name] {
		return nil
	}
	return n.withGroup(because(n.lastSteps()...))
}

func unexplained(n *node) *match {
	if n.state.State == state.Booting {
		return nil
	}
	return n.withGroup(because(n.lastSteps()...))
}

// lastSteps returns the last report and the last requests of the machine as evidence.
func (n *node) lastSteps() []string {
	var list []string
	if n.status.Stage != "" {
		list = append(list, fmt.Sprintf("last report %s, %s, head %s", n.status.Stage, n.site.ago(n.status.Time), n.status.Head))
	}
	for _, e := range n.events[max(0, len(n.events)-shownLines):] {
		list = append(list, n.site.describe(e))
	}
	return list
}

// furtherRules find problems that do not stop a boot.
var furtherRules = []rule{
	{
		name: "critical-health", further: true, apart: true, node: hasCriticalHealth,
		heading: "the BMC reports a critical fault",
		cause:   "the BMC reports a critical health. Newest critical event: {event}",
		remedies: remedies{
			try("luna node bmc {nodes} --log", "show the newest events", needsBMC),
			try("luna node bmc {nodes}", "after the repair: read the health again", needsBMC),
		},
	},
	{
		name: "bmc-certificate", further: true, node: hasNewCertificate,
		heading:  "the BMC certificate has changed",
		cause:    "the BMC has another certificate than at the first contact, so Luna sends no password",
		remedies: remedies{try("luna node bmc {nodes} --accept-certificate", "after a new mainboard or a firmware update: compare and accept the certificate", needsBMC)},
	},
	{
		name: "bmc-system", further: true, node: lacksSystem,
		heading:  "bmc_system does not select a system of the BMC",
		cause:    "{reason}",
		remedies: remedies{try("luna node set {node} bmc_system=ID", "name the computer system of the node")},
	},
	{
		name: "bmc-silent", further: true, node: func(n *node) *match { return n.bmcError(true) },
		heading: "the BMC is unreachable",
		cause:   "{reason}",
		remedies: remedies{
			try("luna node show {nodes} --bmc", "show the address and the user of the BMC"),
			try("lpower {nodes} status", "try again", needsBMC),
		},
	},
	{
		name: "bmc-error", further: true, node: func(n *node) *match { return n.bmcError(false) },
		heading: "the BMC refuses requests",
		cause:   "the BMC refuses the request: {reason}",
		remedies: remedies{
			try("luna node show {nodes} --bmc", "show the user of the BMC"),
			try("ssh {node} reboot", "when no job runs: the installer sets user and password of the BMC", restarts),
		},
	},
	{
		name: "failed-redeployment", further: true, node: failedRedeployment,
		heading: "the last redeployment failed",
		cause:   "the last redeployment of the node has failed: {reason}",
		remedies: remedies{
			try("luna node show {node}", "show the last boots and their problems"),
			try("luna node redeploy {nodes} --force", "after the correction, and when no job runs: try again with the same options", restarts),
		},
	},
	{
		name: "failed-change", further: true, node: runsFailedChange,
		heading: "the running change failed on a canary",
		cause:   "the node has booted with a version or with settings that have failed on the canary {canaries}",
		remedies: remedies{
			try("luna why {canaries}", "show what is wrong, and how to take the change back"),
			try("luna node redeploy {nodes} --settings", "after the correction, and when no job runs: restart the nodes", restarts),
		},
	},
	{
		name: "failed-setup", further: true, node: lacksSetup,
		heading: "a file or an account is missing",
		cause:   "the node did not get a file or an account at its boot: {problem}",
		remedies: remedies{
			try("luna node sync {nodes} --dry-run", "show what the node still lacks, with the reason"),
			try("luna node sync {nodes}", "after the correction: give the node its files and accounts"),
			try("luna node redeploy {nodes} --force", "when no job runs: only the next boot ends this finding", restarts),
		},
	},
	{
		name: "missing-interface", further: true, node: lacksCard, fields: "group interfaces osimage version kernopts",
		heading: "a configured interface is missing",
		cause:   "{problem}. The card has another name, has failed, or has no driver in the osimage",
		remedies: remedies{
			try("luna node show {node}", "compare the configured interfaces with the cards of the machine"),
			try("luna group set {group} -i OLD --rename NEW", "if the card has another name on all nodes: rename the interface, which keeps its addresses"),
			try("luna node sync {nodes}", "after a repair: look at the interfaces again"),
		},
	},
	{
		name: "failed-command", further: true, node: hasProblems,
		heading: "a step of the boot reported an error",
		cause:   "an error did not stop the boot: {problem}",
		remedies: remedies{
			try("luna node show {node}", "show all errors of the boot in the row problems"),
			try(showGroupLog, "show the changes of the scripts", ofImage, ofSettings),
		},
	},
	{
		name: "shared-port", further: true, node: sharesPort,
		heading:  "several nodes have the same switch port",
		cause:    "the nodes {shared} have the same switch port: {switch}, port {port}",
		remedies: remedies{try("luna node set {node} port=PORT", "correct the port of a node")},
	},
	{
		name: "wrong-port", further: true, apart: true, node: hasWrongPort,
		heading: "the machine is cabled to another switch port",
		cause:   "the machine is connected to switch {switch}, port {port}, and not to the port in the inventory. Two machines may be exchanged",
		remedies: remedies{
			try("luna node set {node} switch={switch} port={port}", "correct the port in the inventory"),
			try("luna cluster listmacs", "compare all ports"),
		},
	},
	{
		name: "never-installed", further: true, node: runsWithoutBoot,
		heading: "a system that Luna did not install has the address",
		cause:   "the address of the node answers pings, but the node has never booted from these heads: the machine runs an earlier installation, the network is not first in the boot order, or a different machine has the address",
		remedies: remedies{
			try("ssh {node} uptime", "check which machine answers, and when the machine has started"),
			try("luna node nextboot {nodes} pxe --persistent", "boot from the network at the next start", restarts, needsBMC),
		},
	},
	{
		name: "old-version", further: true, node: isOutdated,
		heading:  "the image version is outdated",
		cause:    "the node runs version {version} of osimage {image}, and its target version is {wanted}",
		remedies: remedies{try("luna node redeploy {nodes}", "when no job runs: restart the nodes with the target version", restarts)},
	},
}

func (n *node) bmcError(silent bool) *match {
	answer, asked := n.site.Power[n.Name]
	if !asked || answer.Error == "" || answer.Silent != silent || answer.Power != "" {
		return nil
	}
	if answer.Slow || hasNewCertificate(n) != nil || lacksSystem(n) != nil || lacksPower(n) != nil {
		return nil
	}
	m := because()
	if answer.Head != "" {
		m = because("the request came from head " + answer.Head)
	}
	return n.withGroup(m).with("reason", answer.Error)
}

func sharesPort(n *node) *match {
	w, ok := n.site.Inventory.SwitchByID(n.Switch)
	if !ok || n.Port == nil {
		return nil
	}
	names := n.site.atPort[place{n.Switch, *n.Port}]
	if len(names) < 2 {
		return nil
	}
	return because().with("shared", hostlist.Compress(names)).with("switch", w.Name).with("port", *n.Port)
}

func hasWrongPort(n *node) *match {
	p, ok := n.site.ports[n.Name]
	hasPort := n.Switch != 0 && n.Port != nil
	isOtherCard := p.MAC != n.MAC // its cable goes to another port
	if !ok || !hasPort || p.ConfPort || isOtherCard {
		return nil
	}
	w, _ := n.site.Inventory.SwitchByID(n.Switch)
	return because(fmt.Sprintf("the inventory has switch %s, port %s", w.Name, *n.Port)).with("switch", p.Switch).with("port", p.PortName)
}

// isOutdated leaves out nodes with localboot: these nodes are meant to keep their version.
func isOutdated(n *node) *match {
	if n.state.State != state.Up || !n.state.Outdated || n.staysLocal || n.isLocal {
		return nil
	}
	return n.withGroup(because()).with("version", n.state.Version).with("wanted", n.state.Target)
}
