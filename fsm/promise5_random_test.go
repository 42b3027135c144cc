package fsm_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestPromise5NoAddressIsOfferedTwice verifies that two machines are never offered the same address. Administrators
// change the state at random, heads apply the log late or not at all, and machines send requests to random heads.
//
// The test contains short models of package dhcp and of the leader's clock. The state machine is real.
func TestPromise5NoAddressIsOfferedTwice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMesh(t)
		for range rapid.IntRange(20, 80).Draw(t, "steps") {
			m.step()
			m.check()
		}
		if err := consistent(m.View()); err != nil {
			t.Fatal(err)
		}
	})
}

const (
	meshLease = 10 * time.Minute // the duration of a lease
	meshHeads = 3
)

var meshMachines = []inventory.MAC{"52:54:00:00:00:01", "52:54:00:00:00:02", "52:54:00:00:00:03", "52:54:00:00:00:04"}

// mesh contains the state and the log of a leader, and the other heads.
type mesh struct {
	*site
	t     *rapid.T
	heads [meshHeads]*follower

	now     time.Duration // real time
	counted time.Duration // time since the last Advance, counted by the leader; never more than the real time

	grants  []grant
	entries []uint64
	old     []inventory.Document
}

// follower is a head that may not have applied the whole log.
type follower struct {
	*fsm.Machine
	next     uint64 // index of the last entry that it has applied
	reported uint64 // index that the leader knows
	away     bool   // disconnected from the leader
}

// grant is an address from the pool that a machine may use until the given time.
type grant struct {
	addr  netip.Addr
	mac   inventory.MAC
	until time.Duration
}

func newMesh(t *rapid.T) *mesh {
	m := &mesh{site: newSite(t), t: t}
	for i := range m.heads {
		m.heads[i] = &follower{Machine: fsm.New()}
	}
	own := []netip.Prefix{prefix("10.1.0.13/28"), prefix("10.1.0.29/28"), prefix("10.2.0.13/28")}
	for _, c := range []inventory.Command{
		inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Addresses: own},
		kit.AddNetwork{Name: "a", Prefix: prefix("10.1.0.0/28")},
		kit.AddNetwork{Name: "b", Prefix: prefix("10.2.0.0/28")},
		kit.AddOSImage{Name: "i", Path: "/i"},
		kit.AddGroup{Name: "g", OSImage: "i", Network: "a"},
		kit.AddGroup{Name: "h", OSImage: "i", Network: "b"},
		kit.AddNodes{Group: "g", Names: []string{"n1"}, MAC: meshMachines[0]},
		kit.AddNodes{Group: "g", Names: []string{"n2"}, MAC: meshMachines[1]},
		kit.SetRange{Network: "a", Range: addrRange("10.1.0.8", "10.1.0.9")},
	} {
		if r := m.do(c); r.Error != nil {
			t.Fatalf("%s: %v", describe(c), r.Error)
		}
	}
	return m
}

func (m *mesh) g() generator { return generator{m.t, m.View()} }

func (m *mesh) step() {
	g := m.g()
	head := m.heads[g.between(0, meshHeads-1)]
	switch g.between(0, 11) {
	case 0, 1, 2, 3:
		m.switchOn()
		c := m.change()
		if r := m.do(c); r.Entry != 0 {
			m.entries = append(m.entries, r.Entry)
			m.old = append(m.old, inventory.DocumentOf(m.View()))
		}
	case 4, 5:
		if !head.away {
			head.catchUp(m.log, uint64(g.between(1, 6)))
			if g.yes() {
				head.reported = head.next
			}
		}
	case 6:
		head.away = !head.away
	case 7:
		for range pick(g, []int{0, 0, 9, 10}) { // close to the end of a lease
			m.now += inventory.MaxAdvance
			m.counted += inventory.MaxAdvance
			m.advance()
		}
		m.pass(time.Duration(g.between(1, 90)) * time.Second)
	case 8, 9:
		m.advance()
	default:
		m.request(pick(g, meshMachines), head)
	}
}

// catchUp applies up to n more entries.
func (f *follower) catchUp(log [][]byte, n uint64) {
	for ; n > 0 && f.next < uint64(len(log)); n-- {
		f.next++
		f.Apply(&raft.Log{Index: f.next, Data: log[f.next-1]})
	}
}

// pass advances the real time. The leader counts only a part of the time if the leader is new or was suspended.
func (m *mesh) pass(d time.Duration) {
	g := m.g()
	m.now += d
	switch g.between(0, 3) {
	case 0:
		m.counted = 0
	case 1:
		m.counted += d / 2
	default:
		m.counted += d
	}
}

// advance sends the Advance command of the leader, with the counted time (at most inventory.MaxAdvance) and the log
// index that every head has applied.
func (m *mesh) advance() {
	applied := m.index
	held := false
	for _, h := range m.heads {
		applied = min(applied, h.reported)
		held = held || h.away
	}
	if r := m.do(inventory.Advance{Elapsed: min(m.counted, inventory.MaxAdvance), Applied: applied, Held: held && m.g().yes()}); r.Error != nil {
		m.t.Fatal(r.Error)
	}
	m.counted = 0
}

// change returns a random command of an administrator.
func (m *mesh) change() inventory.Command {
	g := m.g()
	if c, _ := m.View().Cluster(); c.Deleted {
		if g.yes() || len(m.entries) == 0 {
			return generator{}.setUpAgain()
		}
		return inventory.UndoChange{Entry: m.entries[len(m.entries)-1]}
	}
	name, mac := g.one("n1", "n2", "n3"), pick(g, meshMachines)
	a := netip.AddrFrom4([4]byte{10, 1, 0, byte(g.between(1, 10))})
	switch g.between(0, 14) {
	case 0, 1:
		return kit.Delete("node", name)
	case 2, 3, 4:
		return kit.AddNodes{Group: g.one("g", "g", "h"), Names: []string{name}, MAC: mac}
	case 5, 6:
		return kit.ChangeNodes{Names: []string{name}, MAC: new(pick(g, append(meshMachines, "")))}
	case 7, 8:
		return kit.ChangeNodes{Names: []string{name}, Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: a}}}
	case 9:
		return kit.ChangeNodes{Names: []string{name}, Group: new(g.one("g", "h"))}
	case 10:
		return kit.ChangeNetwork{Name: g.one("a", "a", "b"), Prefix: new(prefix(g.one("10.1.0.0/28", "10.1.0.16/28", "10.2.0.0/28")))}
	case 11:
		pools := []inventory.AddrRange{{}, addrRange("10.1.0.8", "10.1.0.9"), addrRange("10.1.0.1", "10.1.0.3"), addrRange("10.1.0.9", "10.1.0.10")}
		return kit.SetRange{Network: "a", Range: pick(g, pools)}
	case 12:
		if len(m.entries) > 0 {
			return inventory.UndoChange{Entry: m.entries[g.between(max(0, len(m.entries)-4), len(m.entries)-1)]}
		}
		return kit.ChangeNetwork{Name: "a", Release: []netip.Addr{a}, Force: true}
	case 13:
		if len(m.old) > 0 {
			return inventory.Apply{Document: pick(g, m.old), Mode: inventory.ModePrune}
		}
		return kit.ChangeNetwork{Name: "a", Release: []netip.Addr{a}, Force: true}
	}
	if g.between(0, 4) == 0 {
		return inventory.DeleteCluster{Force: true}
	}
	return kit.ChangeNetwork{Name: "a", Release: []netip.Addr{a}, Force: true}
}

// request simulates a DHCP request on network a, to the leader or to the given head.
func (m *mesh) request(mac inventory.MAC, head *follower) {
	inv, upToDate := m.View(), true
	if m.g().yes() {
		inv, upToDate = head.View(), head.next == m.index
	}
	network, ok := inv.Network("a")
	if !ok || network.Range.IsZero() || !upToDate {
		return // a head with an old state only answers known nodes: see check
	}
	if n, ok := inv.NodeByMAC(mac); ok {
		if _, ok := inv.BootAddress(n, network.ID); ok {
			return
		}
	}
	if l, ok := inv.Lease(network.ID, mac); ok {
		if left := l.Expires.Sub(inv.Clock()) - inventory.MaxAdvance; left >= meshLease*3/4 {
			m.addGrant(grant{l.Addr, mac, m.now + min(left, meshLease)})
			return
		}
	}
	var l inventory.Lease
	if err := m.do(inventory.LeaseAddress{Network: "a", MAC: mac, TTL: meshLease}).Into(&l); err == nil {
		m.addGrant(grant{l.Addr, mac, m.now + meshLease})
	}
}

func (m *mesh) addGrant(h grant) { m.grants = append(m.grants, h) }

// check verifies that no address is offered or leased to two machines, over the states of every head.
func (m *mesh) check() {
	of := map[netip.Addr]string{}
	owner := map[netip.Addr]inventory.MAC{}
	claim := func(a netip.Addr, mac inventory.MAC, how string) {
		if has, taken := owner[a]; taken && has != mac {
			m.t.Fatalf("after %s, %s is for %s (%s) and for %s (%s)", m.log[len(m.log)-1], a, has, of[a], mac, how)
		}
		owner[a], of[a] = mac, how
	}
	for _, h := range m.grants {
		if h.until > m.now {
			claim(h.addr, h.mac, fmt.Sprintf("by lease for %s", h.until-m.now))
		}
	}
	m.offers(m.View(), func(a netip.Addr, mac inventory.MAC) { claim(a, mac, "the leader") })
	for i, h := range m.heads {
		m.offers(h.View(), func(a netip.Addr, mac inventory.MAC) {
			claim(a, mac, fmt.Sprintf("head %d, which has applied %d of %d", i, h.next, m.index))
		})
	}
}

// offers calls offer for each address that a head with the given state offers to known nodes. The rule is the same as in
// boot.Withheld.
func (m *mesh) offers(inv *inventory.Inventory, offer func(netip.Addr, inventory.MAC)) {
	for _, mac := range meshMachines {
		n, ok := inv.NodeByMAC(mac)
		if !ok {
			continue
		}
		for network := range inv.Networks() {
			a, ok := inv.BootAddress(n, network.ID)
			if _, refused := inv.RetiredFrom(a, mac); ok && !refused {
				offer(a, mac)
			}
		}
	}
}
