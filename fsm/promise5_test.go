package fsm_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// The machine and the address of node001, and a second machine.
const (
	machine1 = inventory.MAC("52:54:00:00:00:01")
	machine2 = inventory.MAC("52:54:00:00:00:02")
)

var address1 = addr("10.30.0.1")

// reportApplied reports that every head has applied the log up to the index.
func (s *site) reportApplied(t *testing.T, index uint64, held bool) {
	t.Helper()
	s.must(t, inventory.Advance{Applied: index, Held: held})
}

// switchOn gives the heads a sign of life from each machine, because the promise leaves out machines that have never booted. A refused
// boot reserves no address, so only the retirement protects the machine.
func (s *site) switchOn() {
	var c inventory.RecordStatus
	for n := range s.View().Nodes() {
		if s.View().StoredStatus(n.ID).Stage == "" {
			refused := inventory.Status{Stage: inventory.StageRequest, Failed: true, Time: epoch}
			c.Statuses = append(c.Statuses, inventory.NodeStatus{Name: n.Name, Status: refused})
		}
	}
	if c.Statuses != nil {
		s.do(c)
	}
}

func bootif(name, a string) inventory.Command { return address(name, "BOOTIF", a) }

// bootAddress returns the address that DHCP offers to the node in the network "cluster".
func bootAddress(inv *inventory.Inventory, node string) string {
	n, ok := inv.Node(node)
	network, ok2 := inv.Network("cluster")
	if !ok || !ok2 {
		return "nothing"
	}
	a, _ := inv.BootAddress(n, network.ID)
	return a.String()
}

// TestPromise5RetiredAddress verifies every kind of command that takes an address from a machine. The address is
// offered to a new machine only after every head has applied the command.
func TestPromise5RetiredAddress(t *testing.T) {
	document := func(change func(d *inventory.Document)) func(*site) inventory.Command {
		return func(s *site) inventory.Command {
			d := inventory.DocumentOf(s.View())
			change(&d)
			return inventory.Apply{Document: d, Mode: inventory.ModePrune}
		}
	}
	undo := func(c inventory.Command) func(*site) inventory.Command {
		return func(s *site) inventory.Command { return inventory.UndoChange{Entry: s.do(c).Entry} }
	}
	is := func(c inventory.Command) func(*site) inventory.Command {
		return func(*site) inventory.Command { return c }
	}
	for name, tc := range map[string]struct {
		before []inventory.Command
		do     func(*site) inventory.Command
	}{
		"delete the node":                  {nil, is(kit.Delete("node", "node001", "node002"))},
		"delete the MAC address":           {nil, is(mac("node001", ""))},
		"change the MAC address":           {nil, is(mac("node001", "52:54:00:00:00:09"))},
		"MAC address to an existing node":  {nil, is(mac("node002", string(machine1)))},
		"MAC address to a new node":        {nil, is(kit.AddNodes{Group: "compute", Names: []string{"x"}, MAC: machine1})},
		"change the address":               {nil, is(bootif("node001", "10.30.0.9"))},
		"swap the addresses of two nodes":  {nil, is(kit.ChangeNodes{Names: []string{"node002", "node001"}, Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: address1, Increment: true}}})},
		"release the address by force":     {nil, is(kit.ChangeNetwork{Name: "cluster", Release: []netip.Addr{address1}, Force: true})},
		"change the group":                 {[]inventory.Command{kit.AddGroup{Name: "g", OSImage: "compute", Network: "away"}}, is(kit.ChangeNodes{Names: []string{"node001"}, Group: new("g")})},
		"change the prefix of the network": {nil, is(kit.ChangeNetwork{Name: "cluster", Prefix: new(prefix("10.60.0.0/16"))})},
		"delete the interface":             {nil, is(kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{{Interface: "BOOTIF", Action: inventory.InterfaceDelete}}})},
		"delete the interface's network":   {nil, is(kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{{Interface: "BOOTIF", Action: inventory.InterfaceDelNet, Network: "cluster"}}})},
		"change the interface's network": {nil, is(kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{
			{Interface: "BOOTIF", Action: inventory.InterfaceDelNet, Network: "cluster"}, {Interface: "BOOTIF", Action: inventory.InterfaceSetNet, Network: "away"},
		}})},
		"delete the cluster": {nil, is(inventory.DeleteCluster{Force: true})},

		"document without the node": {nil, document(func(d *inventory.Document) { delete(d.Nodes, "node001") })},
		"document with a new MAC address": {nil, document(func(d *inventory.Document) {
			kit.Set(d.Nodes, "node001", "mac", "52:54:00:00:00:09")
		})},
		"document with a new address": {nil, document(func(d *inventory.Document) {
			i := d.Nodes["node001"].Value.Interfaces
			i["BOOTIF"] = inventory.Addresses{V4: addr("10.30.0.9"), V6: i["BOOTIF"].V6}
		})},
		"document with a new prefix of the network": {nil, document(func(d *inventory.Document) {
			delete(d.Networks, "cluster")
			kit.Set(d.Networks, "cluster", "network", "10.60.0.0/16")
			for _, n := range d.Nodes {
				clear(n.Value.Interfaces)
			}
		})},

		"undo of a new node with the MAC address": {[]inventory.Command{kit.Delete("node", "node001")}, undo(kit.AddNodes{Group: "compute", Names: []string{"x"}, MAC: machine1})},
		"undo of a new MAC address":               {[]inventory.Command{mac("node001", "")}, undo(mac("node001", string(machine1)))},
		"undo of a new address":                   {[]inventory.Command{bootif("node001", "10.30.0.9")}, undo(bootif("node001", "10.30.0.1"))},
		"undo of a new prefix":                    {[]inventory.Command{kit.ChangeNetwork{Name: "cluster", Prefix: new(prefix("10.60.0.0/16"))}}, undo(kit.ChangeNetwork{Name: "cluster", Prefix: new(prefix("10.30.0.0/16"))})},
		"undo of the undo of a deletion": {nil, func(s *site) inventory.Command {
			r := s.do(kit.Delete("node", "node001"))
			return inventory.UndoChange{Entry: s.do(inventory.UndoChange{Entry: r.Entry}).Entry}
		}},
		"change the group and delete the MAC address": {[]inventory.Command{kit.CloneGroup{Name: "compute", To: "g"}}, is(kit.ChangeNodes{Names: []string{"node001"}, Group: new("g"), MAC: new(inventory.MAC(""))})},
		"change both addresses":                       {nil, is(kit.ChangeNodes{Names: []string{"node001"}, MAC: new(machine2), Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.0.9")}}})},
		"document that swaps two addresses":           {nil, document(swapAddresses)},
		"document that swaps two MAC addresses":       {[]inventory.Command{mac("node002", string(machine2))}, document(swapMACs)},
		"document without nodes":                      {nil, document(func(d *inventory.Document) { clear(d.Nodes) })},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.must(t, tc.before...)
			c := tc.do(s)
			s.switchOn()
			s.reportApplied(t, s.index, false)
			if r, retired := s.View().RetiredFrom(address1, "52:54:00:00:00:77"); retired {
				t.Fatalf("beforehand, it is retired: %+v", r)
			}
			s.must(t, c)
			s.checkState(t)
			s.checkRetirement(t, address1, machine1)
		})
	}
}

// checkRetirement verifies that the last command has retired the address, and that the retirement ends when every head
// has applied the command.
func (s *site) checkRetirement(t *testing.T, a netip.Addr, from inventory.MAC) {
	t.Helper()
	index := s.index
	inv := s.View()
	if r, ok := inv.RetiredFrom(a, machine2); !ok || r.MAC != from || r.Index != index || !r.At.Equal(inv.Clock()) || r.Node == "" {
		t.Fatalf("it is retired as %+v, %t", r, ok)
	}
	if r, ok := inv.RetiredFrom(a, from); ok {
		t.Errorf("it is retired from the machine itself: %+v", r)
	}
	s.reportApplied(t, index-1, false)
	if _, ok := s.View().RetiredFrom(a, machine2); !ok {
		t.Error("a head has not heard of it, and it is anybody's")
	}
	s.checkState(t)
	s.reportApplied(t, index, false)
	if r, ok := s.View().RetiredFrom(a, machine2); ok {
		t.Errorf("all heads have heard of it, and it is retired: %+v", r)
	}
}

func swapAddresses(d *inventory.Document) {
	one, two := d.Nodes["node001"], d.Nodes["node002"]
	one.Value.Interfaces, two.Value.Interfaces = two.Value.Interfaces, one.Value.Interfaces
	d.Nodes["node001"], d.Nodes["node002"] = one, two
}

func swapMACs(d *inventory.Document) {
	one, two := d.Nodes["node001"], d.Nodes["node002"]
	one.Value.MAC, two.Value.MAC = two.Value.MAC, one.Value.MAC
	d.Nodes["node001"], d.Nodes["node002"] = one, two
}

// TestPromise5KeptAddress verifies that an address is not retired if the machine keeps the address.
func TestPromise5KeptAddress(t *testing.T) {
	for name, commands := range map[string][]inventory.Command{
		"rename the node":                   {inventory.Rename{Object: "node", Name: "node001", NewName: "x"}},
		"group with the same interfaces":    {kit.CloneGroup{Name: "compute", To: "g"}, kit.ChangeNodes{Names: []string{"node001"}, Group: new("g")}},
		"MAC address for a second node":     {mac("node002", string(machine2))},
		"delete a node without MAC address": {kit.Delete("node", "node002")},
		"change the range":                  {makedhcp("cluster", "10.30.129.0", "10.30.130.254")},
		"change fields without addresses":   {kit.ChangeNodes{Names: []string{"node001"}, Comment: new("x"), Service: new(true), Tag: []string{"y"}}},
		"set the same MAC address":          {mac("node001", string(machine1))},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.must(t, commands...)
			for r := range s.View().RetiredAddresses() {
				t.Errorf("%+v", r)
			}
		})
	}
	s := fullSite(t)
	d := inventory.DocumentOf(s.View())
	renameNetwork(&d, "ipmi", "bmc") // another network with the same addresses
	s.apply(t, d, true)
	for r := range s.View().RetiredAddresses() {
		t.Errorf("the network has another name: %+v", r)
	}
}

// TestPromise5SameMachine verifies that a machine can get a retired address back immediately, while a head is away.
func TestPromise5SameMachine(t *testing.T) {
	for name, back := range map[string]func(s *site, entry uint64) inventory.Command{
		"undo": func(_ *site, entry uint64) inventory.Command { return inventory.UndoChange{Entry: entry} },
		"added again, with the address": func(s *site, _ uint64) inventory.Command {
			d := kit.Document(`{"nodes": {"y": {"group": "compute"}}}`)
			kit.Set(d.Nodes, "y", "mac", machine1, "interfaces", map[string]any{"BOOTIF": map[string]any{"4": address1}})
			return inventory.Apply{Document: d}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := fullSite(t)
			s.reportApplied(t, s.index, true)
			r := s.do(kit.Delete("node", "node001"))
			s.must(t, back(s, r.Entry))
			s.checkState(t)
			if n, ok := s.View().NodeByMAC(machine1); !ok || bootAddress(s.View(), n.Name) != address1.String() {
				t.Fatalf("the machine is %+v", n)
			}
			if r, ok := s.View().RetiredFrom(address1, machine1); ok {
				t.Errorf("it is refused its own address: %+v", r)
			}
			if r, ok := s.View().RetiredFrom(address1, machine2); ok {
				t.Errorf("an address that is somebody's is retired: %+v", r)
			}
		})
	}
}

// TestPromise5SeveralMachines verifies the retirement of an address after several machines have used the address in
// turn.
func TestPromise5SeveralMachines(t *testing.T) {
	s := fullSite(t)
	var last [4]uint64
	for i := range 4 {
		s.switchOn()
		s.must(t, mac("node001", fmt.Sprintf("52:54:00:00:00:0%d", i+2)))
		last[i] = s.index
	}
	for i, index := range last {
		var of []string
		for r := range s.View().RetiredAddresses() {
			if r.Addr == address1 {
				of = append(of, string(r.MAC))
			}
		}
		want := []string{"52:54:00:00:00:01", "52:54:00:00:00:02", "52:54:00:00:00:03", "52:54:00:00:00:04"}[i:]
		if !slices.Equal(of, want) {
			t.Errorf("it is retired from %v, want %v", of, want)
		}
		if _, refused := s.View().RetiredFrom(address1, "52:54:00:00:00:05"); !refused {
			t.Error("who has it now is offered it, and so may be others")
		}
		s.reportApplied(t, index, false)
	}
	if r, refused := s.View().RetiredFrom(address1, "52:54:00:00:00:05"); refused {
		t.Errorf("it is refused still: %+v", r)
	}
	s.checkState(t)
}

// TestPromise5LowestFreeAddress verifies that new nodes get no retired address while a head is away. A head restored
// from a snapshot must assign the same addresses.
func TestPromise5LowestFreeAddress(t *testing.T) {
	s := fullSite(t)
	add := func(want string) {
		t.Helper()
		restored := restoreSite(t, dump(t, s.View()))
		name := fmt.Sprintf("x%d", s.index)
		for who, on := range map[string]*site{"the head": s, "one that restored": restored} {
			on.must(t, kit.AddNodes{Group: "compute", Names: []string{name}})
			if got := bootAddress(on.View(), name); got != want {
				t.Errorf("%s gives %s, want %s", who, got, want)
			}
		}
		if diff := cmp.Diff(dump(t, s.View()), dump(t, restored.View())); diff != "" {
			t.Errorf("the states differ:\n%s", diff)
		}
		s.checkState(t)
	}
	s.must(t, mac("node002", string(machine2)))
	s.reportApplied(t, s.index, true)
	add("10.30.0.3")
	s.must(t, kit.Delete("node", "node001", "node002"))
	deleted := s.index
	add("10.30.0.4") // a head can still offer .1 and .2 to the old machines
	s.reportApplied(t, deleted-1, true)
	add("10.30.0.5")
	s.reportApplied(t, deleted, true)
	add("10.30.0.1") // every head has applied the deletion
	add("10.30.0.2")
	add("10.30.0.6")

	s.must(t, kit.ChangeNodes{Names: []string{"x" + fmt.Sprint(s.index-2)}, Comment: new("")}, mac("x"+fmt.Sprint(s.index-1), string(machine2)))
	n, _ := s.View().NodeByMAC(machine2)
	was := bootAddress(s.View(), n.Name)
	s.must(t, kit.Delete("node", n.Name))
	add("10.30.0.7")
	s.reportApplied(t, 0, false) // the head is back, but the leader does not know its index yet
	add(was)                     // the head applies the deletion before the new node boots
	if _, refused := s.View().RetiredFrom(addr(was), machine1); !refused {
		t.Error("and if it has not, the node is offered it all the same")
	}
}

// TestPromise5RetirementExpires verifies that a retirement ends after inventory.RetiredFor if a head stays away. The
// leader's clock can be late by inventory.MaxAdvance.
func TestPromise5RetirementExpires(t *testing.T) {
	s := fullSite(t)
	s.advanceClock(t, time.Minute)
	s.must(t, kit.Delete("node", "node001"))
	s.advanceClock(t, inventory.RetiredFor+inventory.MaxAdvance)
	if _, refused := s.View().RetiredFrom(address1, machine2); !refused {
		t.Error("it was given up just before the end of what the leader counted: it is anybody's a minute too soon")
	}
	s.advanceClock(t, time.Second)
	if r, refused := s.View().RetiredFrom(address1, machine2); refused {
		t.Errorf("its time is over: %+v", r)
	}
	s.checkState(t)
}

// TestPromise5DroppedLease verifies every kind of command that deletes leases. Until the end of the lease, no other
// machine gets the address.
func TestPromise5DroppedLease(t *testing.T) {
	leased := addr("10.30.128.0")
	none := kit.SetRange{Network: "cluster"}
	for name, tc := range map[string]struct {
		drop func(s *site) inventory.Command
		back []inventory.Command // commands needed before a range can contain the address again
	}{
		"no range":      {func(*site) inventory.Command { return none }, nil},
		"another range": {func(*site) inventory.Command { return makedhcp("cluster", "10.30.129.0", "10.30.130.254") }, nil},
		"the network moves": {
			func(*site) inventory.Command {
				return kit.ChangeNetwork{Name: "cluster", Prefix: new(prefix("10.60.0.0/16"))}
			},
			[]inventory.Command{kit.ChangeNetwork{Name: "cluster", Prefix: new(prefix("10.30.0.0/16"))}},
		},
		"a document": {func(s *site) inventory.Command {
			return inventory.Apply{Document: kit.Document(`{"networks": {"cluster": {"dhcp_range": null}}}`)}
		}, nil},
		"undo of the range": {func(s *site) inventory.Command {
			for e := range s.View().Entries() {
				if e.Verb == "change network" {
					return inventory.UndoChange{Entry: e.ID}
				}
			}
			return nil
		}, nil},
		"the cluster is deleted": {
			func(*site) inventory.Command { return inventory.DeleteCluster{Force: true} },
			[]inventory.Command{
				generator{}.setUpAgain(),
				kit.AddNetwork{Name: "cluster", Prefix: prefix("10.30.0.0/16")},
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := basicSite(t)
			s.must(t, kit.SetRange{Network: "cluster", Range: addrRange("10.30.128.0", "10.30.128.1")})
			l, err := s.lease(machine1, 10*time.Minute)
			if err != nil || l.Addr != leased {
				t.Fatal(l, err)
			}
			s.advanceClock(t, time.Minute)
			s.must(t, tc.drop(s))
			if r, ok := s.View().RetiredFrom(leased, machine2); !ok || !r.Until.Equal(l.Expires) || r.MAC != machine1 {
				t.Fatalf("the lease %+v is retired as %+v", l, r)
			}
			s.must(t, tc.back...)
			s.must(t, none, kit.SetRange{Network: "cluster", Range: addrRange("10.30.128.0", "10.30.128.0")})
			s.reportApplied(t, s.index, false) // every head has applied the command, but the machine still uses the address
			if got, err := s.lease(machine2, 10*time.Minute); err == nil {
				t.Errorf("another machine is given %s", got.Addr)
			}
			s.advanceClock(t, 9*time.Minute) // 10 of 11 minutes have passed
			if got, err := s.lease(machine2, 10*time.Minute); err == nil {
				t.Errorf("another machine is given %s in the last minute", got.Addr)
			}
			replica := restoreSite(t, dump(t, s.View()))
			if got, err := replica.lease(machine1, 10*time.Minute); err != nil || got.Addr != leased {
				t.Errorf("the same machine is given %v: %v", got, err)
			}
			replica.checkState(t)
			s.advanceClock(t, time.Minute)
			if got, err := s.lease(machine2, 10*time.Minute); err != nil || got.Addr != leased {
				t.Errorf("afterwards, another machine is given %v: %v", got, err)
			}
			s.checkState(t)
		})
	}
}

// setUpAgain returns the command that sets up a deleted cluster.
func (generator) setUpAgain() inventory.Command {
	return inventory.SetUpCluster{Cluster: inventory.Cluster{ClusterSettings: kit.Settings("10.30.255.254")}}
}

// TestPromise5ExpiredLease verifies that deleting an expired lease does not retire the address.
func TestPromise5ExpiredLease(t *testing.T) {
	s := fullSite(t)
	if _, err := s.lease(machine2, time.Minute); err != nil {
		t.Fatal(err)
	}
	s.advanceClock(t, 2*time.Minute)
	s.must(t, kit.SetRange{Network: "cluster"})
	for r := range s.View().RetiredAddresses() {
		t.Errorf("%+v", r)
	}
}

// TestPromise5LeasedAddressOfNode verifies that a node with a leased address is offered the address only after the end
// of the lease.
func TestPromise5LeasedAddressOfNode(t *testing.T) {
	s := fullSite(t)
	l, err := s.lease(machine2, 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	s.must(t, kit.SetRange{Network: "cluster"}, bootif("node001", l.Addr.String()))
	s.reportApplied(t, s.index, false)
	if _, refused := s.View().RetiredFrom(l.Addr, machine1); !refused {
		t.Error("the node is offered it")
	}
	s.advanceClock(t, 11*time.Minute)
	if r, refused := s.View().RetiredFrom(l.Addr, machine1); refused {
		t.Errorf("the lease has ended: %+v", r)
	}
	s.must(t, kit.Delete("node", "node001"))
	if text := dump(t, s.View()); strings.Count(text, `"t":"retired"`) != 3 { // BOOTIF with both families, and BMC
		t.Error("what the node had is not retired")
	}
}
