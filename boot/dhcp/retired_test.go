package dhcp

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/clustervision/luna/inventory"
)

const macNew = "52:54:00:00:00:02"

// after returns the fixture after changes. Each change is a command.
func after(changes ...func(tx *inventory.Tx)) *inventory.Inventory {
	inv := fixture()
	for _, change := range changes {
		tx := inv.Begin()
		change(tx)
		tx.Retire(inv.Index + 1)
		inv = tx.Commit(inv.Index + 1)
	}
	return inv
}

func passed(d time.Duration) func(*inventory.Tx) {
	return func(tx *inventory.Tx) { tx.Pass(d, false) }
}

// newBoard changes the MAC address of node001.
func newBoard(mac inventory.MAC) func(*inventory.Tx) {
	return func(tx *inventory.Tx) {
		old, _ := tx.Node("node001")
		n := *old
		n.MAC = mac
		tx.Put(&n)
	}
}

// TestRetiredAddress checks promise 5 of the design: the former address of a machine is offered to a new machine only
// after every head has received the change. fsm.TestPromise5NoAddressIsOfferedTwice relies on this rule.
func TestRetiredAddress(t *testing.T) {
	const (
		discover = dhcpv4.MessageTypeDiscover
		request  = dhcpv4.MessageTypeRequest
		away     = "silent: 10.30.0.1 was the address of 52:54:00:00:00:01 until lately, and a head that is away may still give it to that machine: "
		lately   = "silent: 10.30.0.1 was the address of 52:54:00:00:00:01 until lately: node 'node001' gets it as soon as all heads know this"
	)
	before := fixture()
	retired := after(newBoard(macNew))
	held := after(newBoard(macNew), func(tx *inventory.Tx) { tx.Pass(0, true) })
	released := after(newBoard(macNew), func(tx *inventory.Tx) { tx.Release(retired.Index) })
	leasedTo := after(func(tx *inventory.Tx) { // the range has become smaller, and a node gets an address that was leased
		l, _ := tx.LeaseAt(ip("10.30.128.7"))
		tx.Delete(l)
		old, _ := tx.Node("node001")
		n := *old
		n.Interfaces = map[inventory.ID]inventory.Addresses{1: {V4: l.Addr}, 2: old.Interfaces[2]}
		tx.Put(&n)
	})
	for name, test := range map[string]struct {
		inv     *inventory.Inventory
		mac     string
		duty    Duty
		mods    []with
		unicast bool
		want    string
	}{
		"the new machine discovers":          {retired, macNew, Everyone, []with{ask(discover)}, false, lately},
		"the new machine accepts an offer":   {retired, macNew, Everyone, []with{ask(request), server("10.30.0.252"), wants("10.30.0.1")}, false, lately},
		"the new machine renews":             {retired, macNew, Everyone, []with{ask(request), has("10.30.0.1")}, true, lately},
		"the new machine, not the holder":    {retired, macNew, Silent, []with{ask(discover)}, false, "silent"},
		"the new machine, through a relay":   {retired, macNew, Everyone, []with{ask(discover), relay("10.40.0.254")}, false, "silent: 10.40.0.1 was the address of 52:54:00:00:00:01 until lately: node 'node001' gets it as soon as all heads know this"},
		"a head is away":                     {held, macNew, Everyone, []with{ask(discover)}, false, away + "start that head, or unplug that machine and run `luna address release --unplugged node001`"},
		"the old machine discovers":          {retired, macKnown, Everyone, []with{ask(discover)}, false, "lease in cluster"},
		"the old machine renews":             {retired, macKnown, Everyone, []with{ask(request), has("10.30.0.1")}, true, "NAK 0.0.0.0 frame 255.255.255.255:68"},
		"a new state, this head is cut off":  {retired, macNew, KnownNodes, []with{ask(discover)}, false, lately},
		"and the old machine discovers":      {retired, macKnown, KnownNodes, []with{ask(discover)}, false, "silent"},
		"an old state, this head is cut off": {before, macKnown, KnownNodes, []with{ask(discover)}, false, "OFFER 10.30.0.1 frame 10.30.0.1:68"},
		"and the new machine discovers":      {before, macNew, KnownNodes, []with{ask(discover)}, false, "silent"},
		"all heads have the change":          {released, macNew, Everyone, []with{ask(discover)}, false, "OFFER 10.30.0.1 frame 10.30.0.1:68"},
		"likewise, this head is cut off":     {released, macNew, KnownNodes, []with{ask(discover)}, false, "OFFER 10.30.0.1 frame 10.30.0.1:68"},
		"the old board is back":              {after(newBoard(macNew), newBoard(macKnown)), macKnown, Everyone, []with{ask(discover)}, false, "silent: 10.30.0.1 was the address of 52:54:00:00:00:02 until lately: node 'node001' gets it as soon as all heads know this"},
		"another machine is not affected":    {retired, macLeased, Everyone, []with{ask(discover)}, false, "OFFER 10.30.128.7 frame 10.30.128.7:68"},
		"a node with a leased address":       {leasedTo, macKnown, Everyone, []with{ask(discover)}, false, "silent: 10.30.128.7 is leased to 52:54:00:00:00:98 for up to 11m0s more: node 'node001' gets it then"},
		"and its other address":              {leasedTo, macKnown, Everyone, []with{ask(discover), relay("10.40.0.254")}, false, "OFFER 10.40.0.1 udp 10.40.0.254:67"},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := classify(testPacket(test.mac, test.mods...), test.unicast)
			if err != nil {
				t.Fatal(err)
			}
			if got := outcome(newState(test.inv, test.duty).respond(r, lease{})); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

// TestLeaseClock checks that the remaining time of a lease follows the clock of the cluster, and not the clock of the
// head.
func TestLeaseClock(t *testing.T) {
	for name, test := range map[string]struct {
		inv    *inventory.Inventory
		wall   time.Duration // error of this head's clock
		left   time.Duration // in the reply
		commit bool          // the lease is committed again
	}{
		"same time":           {fixture(), 0, 10 * time.Minute, false},
		"head is ahead":       {fixture(), 5 * time.Hour, 10 * time.Minute, false},
		"head is behind":      {fixture(), -5 * time.Hour, 10 * time.Minute, false},
		"2 minutes later":     {after(passed(2 * time.Minute)), -5 * time.Hour, 8 * time.Minute, false},
		"shortly before half": {after(passed(4 * time.Minute)), -5 * time.Hour, 10 * time.Minute, true},
	} {
		t.Run(name, func(t *testing.T) {
			w, c := newSegment(), testConfig(test.inv)
			committed := make(chan struct{}, 10)
			c.Lease = func(context.Context, string, inventory.MAC, netip.Addr) (netip.Addr, time.Duration, error) {
				committed <- struct{}{}
				return ip("10.30.128.7"), 10 * time.Minute, nil
			}
			s := newServer(c, w.server(), hardware)
			s.now = func() time.Time { return now.Add(test.wall) }
			run(t, s)
			heard := w.hear(macLeased)
			w.broadcast(testPacket(macLeased, ask(dhcpv4.MessageTypeDiscover)).ToBytes())
			p := receive(t, heard)
			got := fmt.Sprint(p.YourIPAddr, " for ", p.IPAddressLeaseTime(0), ", committed ", len(committed) > 0)
			if want := fmt.Sprint("10.30.128.7 for ", test.left, ", committed ", test.commit); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}
