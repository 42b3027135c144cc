package addresses

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// Wait is a node that gets no address by DHCP, because another machine runs with one of its addresses.
type Wait struct {
	Node *inventory.Node
	At   *inventory.UsedAddress // of the other machine
	// Other is the node that has the other machine now, for example after an exchange of MAC addresses. It is nil if the machine
	// was replaced.
	Other *inventory.Node
}

// WaitOf reports whether a node waits for its address. A node without a MAC address has no machine that could wait.
func WaitOf(inv *inventory.Inventory, n *inventory.Node) (Wait, bool) {
	u, answers := inv.EarlierMachine(n)
	if !answers || n.MAC == "" {
		return Wait{}, false
	}
	other, _ := inv.NodeByMAC(u.MAC)
	return Wait{n, u, other}, true
}

// String names the machine that causes the wait.
func (w Wait) String() string {
	machine := "the machine " + string(w.At.MAC)
	if w.Other != nil {
		machine += " of node '" + w.Other.Name + "'"
	}
	return fmt.Sprintf("%s still has %s, an address of node '%s'", machine, w.At.Addr, w.Node.Name)
}

func (w Wait) subjects() finding.Subjects {
	return finding.Subjects{"node": w.Node.Name, "address": w.At.Addr.String()}
}

// Waits returns a warning each about the nodes that wait for replaced machines, for other nodes, and for a head.
func Waits(inv *inventory.Inventory) (warnings []finding.Warning) {
	var replaced, exchanged []Wait
	var retired []string
	for n := range inv.Nodes() {
		if n.InMaintenance() {
			continue
		}
		if inv.Held() && hasRetiredAddress(inv, n) {
			retired = append(retired, n.Name)
		}
		switch w, waits := WaitOf(inv, n); {
		case waits && w.Other == nil:
			replaced = append(replaced, w)
		case waits:
			exchanged = append(exchanged, w)
		}
	}
	if replaced != nil {
		text := fmt.Sprintf("DHCP gives no address to %s while an earlier machine runs (%s): switch that machine off. "+
			"If it is the same machine with another network card, run `luna address release %s`", waiting(replaced), replaced[0], replaced[0].At.Addr)
		warnings = append(warnings, finding.EarlierMachine.New(text, replaced[0].subjects()))
	}
	if exchanged != nil {
		others := lists.Map(exchanged, func(w Wait) string { return w.Other.Name })
		hostlist.Sort(others)
		text := fmt.Sprintf("DHCP gives no address to %s while the machine of another node has it (%s): switch off %s, and wait a minute before the next start. "+
			"If these machines already have their new addresses, run `luna address release %[3]s`",
			waiting(exchanged), exchanged[0], hostlist.Compress(others))
		warnings = append(warnings, finding.ExchangedMachines.New(text, exchanged[0].subjects()))
	}
	if retired != nil {
		warnings = append(warnings, finding.New("address-retired", describeWait(inv, retired, "away"), nil))
	}
	return warnings
}

func waiting(all []Wait) string {
	nodes := lists.Map(all, func(w Wait) string { return w.Node.Name })
	hostlist.Sort(nodes)
	return hostlist.Compress(nodes)
}

// isEntangled reports whether a node waits for its new address, or another node for the old one. A redeployment then reaches the
// wrong machine or none.
func isEntangled(inv *inventory.Inventory, n *inventory.Node, old *inventory.UsedAddress) bool {
	_, waits := WaitOf(inv, n)
	o, isOwned := inv.Owner(old.Addr)
	return waits || isOwned && o.Type == inventory.OwnerNode
}

// OfNodes is [Status] for the present machines of some nodes, without their BMCs.
func OfNodes(inv *inventory.Inventory, nodes []*inventory.Node) []string {
	var all []*inventory.UsedAddress
	for _, n := range nodes {
		isOther := func(u *inventory.UsedAddress) bool { return !u.Reserved || !u.IsOf(n) || u.IsBMC() }
		all = append(all, slices.DeleteFunc(slices.Collect(inv.UsedBy(n.ID)), isOther)...)
	}
	return describe(inv, all)
}
