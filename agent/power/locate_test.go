package power

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/internal/node/reserved"
	"github.com/clustervision/luna/inventory"
)

// TestExchangedMachines exchanges the MAC addresses of two running nodes, whose BMCs Luna knows only from lpower.
func TestExchangedMachines(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newRoom(t)
		const nodes = `{"nodes": {"n3": {"group": "ram", "mac": %q}, "n4": {"group": "ram", "mac": %q}}}`
		first, second := r.servers[3].mac, r.servers[4].mac
		r.change(document(nodes, first, second))
		answer := func(name string) {
			n, _ := r.View().Node(name)
			r.report(n.ID, nodestate.Ping(true, r.now))
			at := targetOf(r.View(), n, inventory.BMC).Addr.Addr()
			_ = r.do(inventory.RecordStatus{Sightings: []inventory.Sighting{{Node: n.ID, MAC: n.MAC, Interface: inventory.BMC, Addr: at, At: r.now}}})
		}
		off := func(selected ...string) (netip.Addr, error) {
			n, _ := r.View().Node("n3")
			target := targetOf(r.View(), n, inventory.BMC)
			return target.Addr.Addr(), checkMachine(r.View(), target, bmc.Off, selected)
		}
		change := func(c inventory.Command) string {
			before := r.View()
			if err := r.do(c); err != nil {
				t.Fatal(err)
			}
			return strings.Join(reserved.Announce(before, r.View()), "\n")
		}
		answer("n3")
		answer("n4")

		if got := change(document(nodes, second, first)); !strings.Contains(got, "10.3.0.5 of node 'n4', 10.3.0.4 of node 'n3'") {
			t.Errorf("the warnings do not name the BMCs:\n%s", got)
		}
		answer("n3") // lpower n3 status
		if _, err := off("n3"); err == nil {
			t.Error("lpower may stop the machine of n4")
		}
		if _, err := off("n3", "n4"); err != nil {
			t.Errorf("lpower does not stop both machines: %v", err)
		}

		got := change(document(`{"nodes": {"n3": {"interfaces": {"BMC": {"4": "10.3.0.5"}}}, "n4": {"interfaces": {"BMC": {"4": "10.3.0.4"}}}}}`))
		if a, err := off("n3"); err != nil || a.String() != "10.3.0.5" || got != "" {
			t.Errorf("after the exchange of the BMCs, lpower n3 uses %s (%v), with the warnings %q", a, err, got)
		}
		if slices.ContainsFunc(slices.Collect(r.View().ReservedAddresses()), (*inventory.UsedAddress).IsBMC) {
			t.Error("the address of a BMC stays reserved")
		}
	})
}
