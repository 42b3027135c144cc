package diagnosis

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// settingRules find wrong settings in the inventory that stop each boot.
var settingRules = []rule{
	{
		name: "service-mode", fields: "service", node: inService,
		heading: "service mode is on",
		cause:   "the node is in service mode: it starts a shell instead of an installation",
		remedies: remedies{
			try("luna node set {nodes} service=no", "install the node at the next boot", restarts),
			try("lpower {nodes} reset", "restart the machine", restarts, needsBMC),
		},
	},
	{
		name: "no-mac", fields: "mac", node: beforeInstaller(lacksMAC),
		heading: "no MAC address is set",
		cause:   "the node has no MAC address, so the heads do not recognize the machine",
		remedies: remedies{
			try("luna node list --unknown", "list the unknown machines"),
			try("luna node assign {node} MAC", "assign a machine to the node", restarts),
		},
	},
	{
		name: "no-boot-network", fields: "group interfaces", node: beforeInstaller(lacksNetwork),
		heading:  "group {group} has no boot network",
		cause:    "group {group} has no network for the interface BOOTIF",
		remedies: remedies{try("luna group set {group} BOOTIF=NETWORK", "set the network from which the nodes boot. It must be untagged on their switch ports")},
	},
	about(finding.UnreachableNetwork, rule{fields: networkFields, node: beforeInstaller(cannotReachHeads)}),
	about(finding.NoDHCP, rule{fields: "group interfaces dhcp dhcp_range", node: beforeInstaller(lacksDHCP)}),
	about(finding.NoDHCPHead, rule{node: beforeInstaller(lacksHolder)}),
	wrongPin(finding.WrongNodePin, "node"),
	wrongPin(finding.WrongGroupPin, "group"),
	about(finding.NotPromoted, rule{fields: "group osimage version", node: beforeInstaller(lacksPromotion)}),
	about(finding.ImageNotBuilt, rule{fields: "group osimage", node: beforeInstaller(func(n *node) *match { return n.lacksVersion(false) })}),
	{
		name: "image-not-replicated", fields: "group osimage replicas", node: beforeInstaller(func(n *node) *match { return n.lacksVersion(true) }),
		heading: "osimage {image} is still replicating",
		cause:   "nodes cannot boot osimage {image} yet: only {held} of {replicas} heads have a copy",
		remedies: remedies{
			try("luna status", "show why heads do not fetch the osimage"),
			try("luna cluster set replicas={held}", "let nodes boot with fewer copies. The setting applies to all osimages, until you change it back"),
		},
	},
	{
		name: "address-retired", fields: "interfaces", node: waitsForAddress, // after the undo of a new MAC address, the old machine would wait
		heading: "the address is not free yet",
		cause:   "the node must wait for its address: {reason}",
		remedies: remedies{
			try("luna head list", "show whether all heads are running"),
			try("luna node set {node} BOOTIF=ADDRESS", "if you cannot wait: give the node another address"),
		},
	},
}

// beforeInstaller limits a function to nodes whose installer has not started.
func beforeInstaller(find func(*node) *match) func(*node) *match {
	return func(n *node) *match {
		if n.group == nil || n.status.Stage != "" && !strings.HasPrefix(n.status.Stage, "boot.") || n.state.State == state.Down {
			return nil
		}
		m := find(n)
		if m == nil {
			return nil
		}
		return n.withGroup(m)
	}
}

func inService(n *node) *match {
	if n.state.State != state.Service && !state.InService(&n.status) {
		return nil
	}
	return because("the node received its boot script " + n.site.ago(n.status.Time))
}

func lacksMAC(n *node) *match {
	if n.MAC != "" {
		return nil
	}
	return because(describeMachines(n.site, n.strangers())...)
}

func lacksNetwork(n *node) *match {
	if n.network != nil {
		return nil
	}
	return because()
}

func cannotReachHeads(n *node) *match {
	reason := inventory.Unreachable(n.site.Inventory, n.group)
	if reason == "" {
		return nil
	}
	return because()
}

// lacksDHCP ignores groups that have booted before: their site has its own DHCP server.
func lacksDHCP(n *node) *match {
	if n.network == nil || n.network.ServesDHCP() || n.site.works[n.Group] || n.hasPassedDHCP() {
		return nil
	}
	return because()
}

// hasPassedDHCP reports whether the node boots in time with an address, which can be from the DHCP server of the site.
func (n *node) hasPassedDHCP() bool { return n.state.State == state.Booting && n.state.Stage != "" }

func lacksHolder(n *node) *match {
	if n.network == nil || !n.network.ServesDHCP() || n.hasPassedDHCP() {
		return nil
	}
	holder, ok := n.site.Inventory.HeadByID(n.network.Duty.Holder)
	if !ok {
		return because("no head is the active DHCP server")
	}
	for _, h := range n.site.Cluster.Heads {
		if h.Name == holder.Name && h.State != "alive" {
			return because(fmt.Sprintf("head %s is the active DHCP server, and does not answer", h.Name))
		}
	}
	return nil
}

// lacksVersion returns a match if the nodes cannot boot any version of the osimage. built selects an osimage with a version.
func (n *node) lacksVersion(built bool) *match {
	if n.image == nil || n.staysLocal || lacksPromotion(n) != nil {
		return nil
	}
	if _, err := n.site.Inventory.TargetVersion(n.group, n.Node); err == nil {
		return nil
	}
	held := 0
	pin, hasPin := inventory.PinOf(n.group, n.Node)
	for v := range n.site.Inventory.VersionsOf(n.image.ID) {
		if v.ID == pin.Version || !hasPin && !n.image.IsRolledBack(v.ID) {
			held = max(held, len(v.Holders))
		}
	}
	if built != (held > 0) {
		return nil
	}
	return because().with("held", fmt.Sprint(held)).with("replicas", fmt.Sprint(n.site.Inventory.Replicas()))
}

// waitsForAddress also finds a node that is down, as a node is after the replacement of its machine.
func waitsForAddress(n *node) *match {
	isInstalling := strings.HasPrefix(n.status.Stage, "install.") && !n.status.MayRun()
	if n.network == nil || n.status.Up || isInstalling {
		return nil
	}
	address, ok := n.site.Inventory.BootAddress(n.Node, n.network.ID)
	if !ok {
		return nil
	}
	reason := boot.Withheld(n.site.Inventory, n.Node, address)
	if reason == "" {
		return nil
	}
	var absent []string
	for _, h := range n.site.Cluster.Heads {
		if h.State != "alive" && !h.Witness {
			absent = append(absent, "head "+h.Name+" does not answer")
		}
	}
	return because(absent...).with("reason", reason)
}
