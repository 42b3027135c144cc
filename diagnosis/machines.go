package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// machineTimeout is the time after the last request for which an unknown machine is a problem.
const machineTimeout = time.Hour

// machineRules explain unknown machines that do not belong to the finding of a node.
var machineRules = []rule{
	{
		name:    "unknown-machine",
		heading: "{count} unknown machines request addresses",
		cause:   "a machine gets an osimage only if a node has its MAC address",
		remedies: remedies{
			try("luna node list --unknown", "list the unknown machines with their switch ports"),
			try("luna node assign NODE {mac}", erasure.After("assign the machine to a node", erasure.MayErase), restarts),
		},
	},
}

// booting returns the unknown machines with requests of a boot firmware. Operating systems and BMCs have no boot firmware.
func booting(f Facts) []api.Machine {
	return slices.DeleteFunc(slices.Clone(f.Machines), func(m api.Machine) bool {
		return m.Firmware == "" || f.Now.Sub(m.Last) > machineTimeout
	})
}

// machineFindings returns a finding for the unknown machines of each network, because any machine can invent MAC addresses.
func (s *site) machineFindings() []api.Finding {
	networks := map[string][]api.Machine{}
	for _, m := range s.booting {
		if !s.explained[m.MAC] {
			networks[m.Network] = append(networks[m.Network], m)
		}
	}
	var list []api.Finding
	r := &machineRules[0]
	for _, network := range slices.Sorted(maps.Keys(networks)) {
		all := networks[network]
		f := api.Finding{
			Rule: r.name, Code: r.name, Nodes: []string{}, Others: []string{}, State: stateMachine, Since: all[0].First, Cause: r.cause,
			Problem: because().with("count", fmt.Sprint(len(all))).fill(r.heading), Evidence: describeMachines(s, all),
		}
		mac := "MAC"
		if len(all) == 1 {
			mac, f.Problem = string(all[0].MAC), fmt.Sprintf("an unknown machine (%s) requests an address", all[0].MAC)
		}
		if network != "" {
			f.Problem += " in network " + network
		}
		f.Remedies = published(because().with("mac", mac).remedies(r))
		for _, m := range all {
			f.Machines = append(f.Machines, m.MAC)
			if m.First.Before(f.Since) {
				f.Since = m.First
			}
		}
		list = append(list, f)
	}
	return list
}

// describeMachine returns the properties of an unknown machine as evidence.
func describeMachine(s *site, m api.Machine) string {
	text := fmt.Sprintf("%s: %s", m.MAC, m.Firmware)
	if m.Vendor != "" {
		text += ", " + m.Vendor
	}
	if m.Address.IsValid() {
		text += ", address " + m.Address.String()
	}
	if m.Switch != "" {
		text += fmt.Sprintf(", switch %s port %s", m.Switch, m.Port)
	}
	return text + ", last request " + s.ago(m.Last)
}

// describeMachines returns the properties of the first machines.
func describeMachines(s *site, all []api.Machine) []string {
	var list []string
	for _, m := range all[:min(len(all), shownLines)] {
		list = append(list, describeMachine(s, m))
	}
	return list
}

// strangers returns the unknown machines that boot from the network of the node.
func (n *node) strangers() []api.Machine {
	if n.network == nil {
		return n.site.booting
	}
	return n.site.bootingIn[n.network.Name]
}

// similarMAC is the largest number of different digits in two similar MAC addresses. A typing error changes a digit, or
// exchanges two digits.
const similarMAC = 2

// unlike returns the number of different digits in two MAC addresses.
func unlike(a, b inventory.MAC) int {
	if len(a) != len(b) {
		return len(a) + len(b)
	}
	d := 0
	for i := range len(a) {
		if a[i] != b[i] {
			d++
		}
	}
	return d
}

// samePort reports whether two texts describe the same port. An administrator may write only the number of the port.
func samePort(configured, seen string) bool {
	return strings.EqualFold(configured, seen) || configured == seen[strings.LastIndexAny(seen, "/abcdefghijklmnopqrstuvwxyz ")+1:]
}

// hasOtherMAC returns a match if an unknown machine is probably the machine of the node: a machine on the switch port of the
// node, or a machine with a similar MAC address.
func hasOtherMAC(n *node) *match {
	if n.isSeen() {
		return nil
	}
	w, hasPort := n.site.Inventory.SwitchByID(n.Switch)
	hasPort = hasPort && n.Port != nil
	// The machines of a delivery have similar addresses. So a similar address is only a reason for a node that has never booted.
	isNew, best := n.state.State == state.New, similarMAC+1
	var machine *api.Machine
	strangers := n.strangers()
	for i := range strangers { // without copies, because a large site has 10,000 nodes and 1,000 unknown machines
		m, d := &strangers[i], best
		if hasPort && w.Name == m.Switch && samePort(*n.Port, m.Port) {
			d = 0
		} else if isNew {
			d = unlike(n.MAC, m.MAC)
		}
		if d < best && (isNew || !m.First.Before(n.state.Since)) && !n.site.explained[m.MAC] {
			machine, best = m, d
		}
	}
	if machine == nil {
		return nil
	}
	found := because(describeMachine(n.site, *machine)).with("mac", string(machine.MAC)).with("wrong", string(n.MAC))
	found.machines = []inventory.MAC{machine.MAC}
	return n.withGroup(found)
}

// mayHaveOtherMAC returns a match if unknown machines boot from the network of a node that no head has seen.
func mayHaveOtherMAC(n *node) *match {
	strangers := n.strangers()
	if len(strangers) == 0 || n.hasFallenSilent() || n.isSeen() {
		return nil
	}
	found := because(describeMachines(n.site, strangers)...)
	return n.withGroup(found).with("mac", string(strangers[0].MAC)).with("wrong", string(n.MAC))
}
