package settings

import (
	"fmt"

	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

// This file has the rules about the next steps of a setup.

func ofNotBuilt(inv *inventory.Inventory, o *inventory.OSImage) []fault {
	if inv.HasReadyVersion(o.ID) {
		return nil
	}
	text := fmt.Sprintf("osimage '%[1]s' has no version that nodes can boot: luna osimage build %[1]s", o.Name)
	return step(warning, text, as(finding.ImageNotBuilt, finding.Subjects{"image": o.Name}))
}

// ofLag returns a group that has not yet had a canary for the version that other groups boot.
func ofLag(inv *inventory.Inventory, g *inventory.Group) []fault {
	latest, exists := inv.BootVersion(g.OSImage)
	needsVersion := g.Version == nil && inv.CountNodes(g.ID) > 0
	awaitsCanary := exists && inv.IsDraft(latest, g) && !canary.HasFailed(inv.Proof(latest.ID), g.ID)
	if !needsVersion || !awaitsCanary {
		return nil
	}
	return plain(advice, fmt.Sprintf("version %[1]s is promoted for other groups, but not yet for group '%[2]s': luna node redeploy %%%[2]s --version %[1]s", latest.ID, g.Name))
}

// ofUnreachable returns a boot network without a way to the heads. Commands get the same text from inventory.Losses.
func ofUnreachable(inv *inventory.Inventory, g *inventory.Group) []fault {
	text := inventory.Unreachable(inv, g)
	if text == "" || inv.CountNodes(g.ID) == 0 {
		return plain(advice, text)
	}
	i, _ := g.Interface(inventory.BootIF)
	n, _ := inv.NetworkByID(i.MainNetwork()) // exists, because it is unreachable
	return step(warning, text, as(finding.UnreachableNetwork, finding.Subjects{"group": g.Name, "network": n.Name}))
}

// ofNoDHCP returns a boot network without a DHCP server. If a node has started the installer, the site has its own server.
func ofNoDHCP(inv *inventory.Inventory, g *inventory.Group) []fault {
	i, _ := g.Interface(inventory.BootIF)
	n, ok := inv.NetworkByID(i.MainNetwork())
	if !ok || hasDHCP(inv, i) || !awaitsFirstBoot(inv, g) || inventory.Unreachable(inv, g) != "" {
		return nil
	}
	text := fmt.Sprintf("the nodes of group '%s' boot from network '%s', on which no head answers DHCP: luna network set %[2]s dhcp=yes dhcp_range=START-END", g.Name, n.Name)
	return step(warning, text, as(finding.NoDHCP, finding.Subjects{"group": g.Name, "network": n.Name}))
}

// hasDHCP reports whether the heads answer the firmware on a boot interface. Without an IPv4 network, it can use any IPv4 range.
func hasDHCP(inv *inventory.Inventory, card inventory.Interface) bool {
	for n := range inv.Networks() {
		usesRange := card.Network4 == 0 && n.Prefix.Addr().Is4() && !n.Range.IsZero()
		if n.ServesDHCP() && (card.IsIn(n.ID) || usesRange) {
			return true
		}
	}
	return false
}

// awaitsFirstBoot reports whether a group has nodes, and none of them has started the installer.
func awaitsFirstBoot(inv *inventory.Inventory, g *inventory.Group) bool {
	for range inv.NodesWith(inventory.TraitInstalls, g.ID) {
		return false
	}
	return inv.CountNodes(g.ID) > 0
}

func ofForwarders(inv *inventory.Inventory, _ scope) []fault {
	c, ok := inv.Cluster()
	if !ok || !c.DNS || len(dns.Forwarders(inv)) > 0 || inv.Count("network") == 0 {
		return nil
	}
	return plain(advice, "the heads resolve only names of the cluster. For other names, set name servers: luna cluster set dns_forwarders=ADDRESS")
}

// ofSwitches returns the switches without an SNMP login. luna switch add prints the same text.
func ofSwitches(inv *inventory.Inventory, s scope) []fault {
	const text = "Luna cannot read the MAC addresses on the ports of " + names + " without an SNMP community: luna switch set " + names + " read=COMMUNITY"
	return each(s.zones, inv.Switches(), func(w *inventory.Switch) []fault {
		if w.HasLogin() {
			return nil
		}
		return []fault{{"switch", w.Name, text, fmt.Sprint(w.ID, " login"), advice, nil}}
	})
}
