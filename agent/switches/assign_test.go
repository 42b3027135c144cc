package switches

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/switches/discovery"
	"github.com/clustervision/luna/inventory"
)

// TestDecide verifies which machine becomes which node. The machine new is on port 1 (eth1) of switch leaf.
func TestDecide(t *testing.T) {
	const new, old = inventory.MAC("52:54:00:00:00:01"), inventory.MAC("52:54:00:00:00:02")
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for name, test := range map[string]struct {
		ports   []string // configured ports of the nodes n1, n2, ...
		mac     inventory.MAC
		replace bool
		running bool          // the switch shows the MAC address of node n1
		report  time.Duration // age of the last report of node n1; 0: none
		table   time.Duration // age of the table
		uplink  bool          // the port leads to another switch
		claimed string        // port of switch spine that shows the new machine
		own     bool          // the switch spine lists the address of the new machine as its own
		node    string
		refusal string
	}{
		"port by name":               {ports: []string{"ETH1"}, node: "n1"},
		"port by number":             {ports: []string{"2", "1"}, node: "n2"},
		"no node on this port":       {ports: []string{"eth2"}},
		"uplink":                     {ports: []string{"eth1"}, uplink: true, refusal: "the LLDP neighbour is switch 'spine'"},
		"also at the port of a node": {ports: []string{"eth1", "spine"}, claimed: "spine", refusal: "show its address: n1 (switch leaf, port eth1), n2 (switch spine, port spine)"},
		"also at another port":       {ports: []string{"eth1"}, claimed: "spine", node: "n1"},
		"address of a switch":        {ports: []string{"eth1"}, own: true, refusal: "the port shows the address " + string(new) + " of switch 'spine'"},
		"both are claimed":           {ports: []string{"eth1", "spine"}, claimed: "spine", own: true, refusal: "the ports of several nodes"},
		"old table":                  {ports: []string{"eth1"}, table: time.Minute},
		"two nodes on this port":     {ports: []string{"eth1", "1"}, refusal: "show its address: n1 (switch leaf, port eth1), n2 (switch leaf, port eth1)"},
		"new mainboard":              {ports: []string{"eth1"}, mac: old, replace: true, node: "n1"},
		"new mainboard, not allowed": {ports: []string{"eth1"}, mac: old, refusal: "luna node set n1 mac=" + string(new)},
		"the old machine is visible": {ports: []string{"eth1"}, mac: old, replace: true, running: true, refusal: "still running"},
		"the old machine installs":   {ports: []string{"eth1"}, mac: old, replace: true, report: time.Minute, refusal: "still running"},
		"the old machine was off":    {ports: []string{"eth1"}, mac: old, replace: true, report: time.Hour, node: "n1"},
	} {
		t.Run(name, func(t *testing.T) {
			tx := inventory.Empty().Begin()
			tx.Put(&inventory.Cluster{ReplaceMAC: test.replace})
			tx.Put(&inventory.Switch{ID: 1, Name: "leaf"})
			tx.Put(&inventory.Switch{ID: 2, Name: "spine"})
			for i, port := range test.ports {
				n := &inventory.Node{ID: inventory.ID(10 + i), Name: "n" + string(rune('1'+i)), Switch: 1, Port: &port}
				if port == "spine" {
					n.Switch = 2
				}
				if i == 0 {
					n.MAC = test.mac
				}
				tx.Put(n)
			}
			if test.report > 0 {
				tx.Put(&inventory.Status{Node: 10, Stage: "install.download", Time: now.Add(-test.report)})
			}
			inv := tx.Commit(1)
			leaf := discovery.Table{Ports: []discovery.Port{{Number: 1, Name: "eth1", Count: 1, MACs: []inventory.MAC{new}}}}
			if test.running {
				leaf.Ports[0].MACs, leaf.Ports[0].Count = append(leaf.Ports[0].MACs, old), 2
			}
			if test.uplink {
				leaf.Ports[0].Neighbor = "spine"
			}
			spine := discovery.Table{}
			if test.claimed != "" {
				spine.Ports = []discovery.Port{{Number: 7, Name: test.claimed, Count: 1, MACs: []inventory.MAC{new}}}
			}
			if test.own {
				spine.Own = []inventory.MAC{new}
			}
			d := newSnapshot(inv, []reading{{Switch: 1, Age: time.Hour}, {1, test.table, leaf}, {2, 0, spine}}, now).decide(inv, new, now)
			if d.Node != test.node || d.Node != "" && (d.MAC != new || d.Replaces != test.mac) {
				t.Errorf("got %+v, want node %q", d.ClaimNode, test.node)
			}
			if test.refusal == "" && d.refusal != "" || !strings.Contains(d.refusal, test.refusal) {
				t.Errorf("refusal %q, want %q", d.refusal, test.refusal)
			}
		})
	}
}

// TestReports: the status contains a refused machine until the machine is a node.
func TestReports(t *testing.T) {
	const mac = inventory.MAC("52:54:00:00:00:01")
	var r reports
	if !r.add(mac, "refused") || r.add(mac, "refused") {
		t.Error("only the first report is new")
	}
	if got := r.warnings(inventory.Empty()); len(got) != 1 || got[0] != "refused" {
		t.Errorf("warnings: %q", got)
	}
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Node{ID: 1, Name: "n1", MAC: mac})
	if got := r.warnings(tx.Commit(1)); len(got) != 0 {
		t.Errorf("warnings about a node: %q", got)
	}
}
