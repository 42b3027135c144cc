package power

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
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
			at := targetOf(r.View(), n, inventory.BMC).Addr.Addr()
			_ = r.do(inventory.RecordStatus{Sightings: []inventory.Sighting{{Node: n.ID, MAC: n.MAC, Interface: inventory.BMC, Addr: at, At: r.now}}})
			r.report(n.ID, state.Ping(true, r.now))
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
			warnings, _ := addresses.Announce(nil, before, r.View())
			return strings.Join(warnings, "\n")
		}
		answer("n3")
		answer("n4")

		if got := change(document(nodes, second, first)); !strings.Contains(got, "10.3.0.5 of node 'n4', 10.3.0.4 of node 'n3'") {
			t.Errorf("the warnings do not name the BMCs:\n%s", got)
		}
		for _, name := range []string{"n3", "n4"} {
			n, _ := r.View().Node(name)
			r.report(n.ID, state.Ping(false, r.now))
		}
		answer("n3") // lpower n3 on
		if _, err := off("n3"); err == nil {
			t.Error("lpower may stop the machine of n4")
		}
		if _, err := off("n3", "n4"); err != nil {
			t.Errorf("lpower does not stop both machines: %v", err)
		}

		if pick(r, true, false) {
			change(inventory.ReleaseAddresses{Addresses: []netip.Addr{netip.MustParseAddr("10.3.0.4")}})
			if a, err := off("n3"); err != nil || a.String() != "10.3.0.4" {
				t.Errorf("after the confirmation, lpower n3 uses %s (%v)", a, err)
			}
			return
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

// TestReleaseAfterExchange: the machines of two running nodes have got their new addresses by hand, which are then protected.
func TestReleaseAfterExchange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newRoom(t)
		r.ping()
		if err := r.do(document(`{"nodes": {"n0": {"mac": %q}, "n1": {"mac": %q}}}`, r.servers[1].mac, r.servers[0].mac)); err != nil {
			t.Fatal(err)
		}
		for _, u := range rapid.Permutation(slices.Collect(r.View().ReservedAddresses())).Draw(t, "order") {
			_ = r.do(inventory.ReleaseAddresses{Addresses: []netip.Addr{u.Addr}})
		}
		for _, name := range []string{"n0", "n1"} {
			n, _ := r.View().Node(name)
			a, _ := r.bootAddress(n)
			if u, isUsed := r.View().Used(a); !isUsed || !u.IsOf(n) {
				t.Errorf("the record of %s, the address of %s, is %+v", a, name, u)
			}
		}
	})
}
