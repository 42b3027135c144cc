package failover

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/site"
)

// TestPartition verifies that addresses stay unique while a head is isolated and clients exist on
// both sides. During the partition, the administrator deletes, moves and adds nodes on the majority
// side, and the affected machines send requests on both sides. The isolated head must continue to
// answer known nodes, but must not give leases to unknown machines.
func TestPartition(t *testing.T) {
	t.Parallel() // in parallel with TestHangingHolder
	for _, holds := range []bool{true, false} {
		name := "the holder is isolated"
		if !holds {
			name = "a different head is isolated"
		}
		t.Run(name, func(t *testing.T) {
			if !holds {
				soak.Only(t, "the isolated holder is the harder case")
			}
			m := newMesh(t, "parted", true)
			isolated, err := m.holder(t.Context(), nil)
			must(t, err)
			if !holds {
				isolated = m.Other(isolated)
			}
			p := newPartitionTest(t, m, isolated)
			p.before(t)
			p.cut(t)
			p.edit(t, soak.Duration(20*time.Second, 2*time.Minute))
			p.checkOffers(t)
			p.heal(t)
			t.Log("\n" + strings.Join(p.results, "\n"))
		})
	}
}

// partitionNodes is the number of nodes available for edits.
const partitionNodes = 200

// partitionTest is a cluster with one isolated head.
type partitionTest struct {
	*mesh
	isolated           *site.Head // the isolated head
	admin              *site.Head // the head used by the administrator, on the majority side
	majority, minority *wire      // wires on the majority side and on the isolated side
	stopMinority       []func()
	unchanged          [2]*client // an unchanged node, on each side
	lessee             *client    // an unknown machine with a lease from before the partition
	unknown            *client    // a new unknown machine on the isolated side

	interval time.Duration // time between the exchanges of a machine
	next     int           // index of the next node to edit
	edits    []edit        // completed and refused edits
	results  []string
}

// edit is a change of the inventory. Most edits give an address to a new machine.
type edit struct {
	what     string
	run      func() error
	address  netip.Addr // the new address of the machine, zero for any address
	newOwner *client    // the machine with the new address, on the majority side
	refused  error      // error of the first attempt
}

func newPartitionTest(t *testing.T, m *mesh, isolated *site.Head) *partitionTest {
	t.Helper()
	p := &partitionTest{mesh: m, isolated: isolated, admin: m.Other(isolated), next: 1}
	p.interval = soak.Size(500*time.Millisecond, 2*time.Second) // the soak has several hundred machines on both sides
	p.majority = m.newWire(t, "lan", "here")
	p.minority = m.newWire(t, "rack"+isolated.Name[1:], "there")
	var csv strings.Builder
	fmt.Fprintf(&csv, "name,mac,ip\nstays,%s,10.30.0.250\n", macFor("stays"))
	for i := range partitionNodes {
		fmt.Fprintf(&csv, "%s,%s,%s\n", partitionName(i), macFor(partitionName(i)), partitionAddress(i))
	}
	importNodes(t, m, csv.String())
	return p
}

func partitionName(i int) string { return fmt.Sprintf("node%03d", i) }

// partitionAddress returns the address of a node. The address of node 0 is directly below the DHCP
// range.
func partitionAddress(i int) netip.Addr {
	if i == 0 {
		return netip.MustParseAddr("10.30.127.255")
	}
	return netip.AddrFrom4([4]byte{10, 30, 0, byte(i)})
}

// addMachine starts the same machine on both sides. A real machine cannot be on both sides at the
// same time, but can be moved.
func (p *partitionTest) addMachine(t *testing.T, name string) (majority, minority *client) {
	t.Helper()
	majority, minority = p.majority.machine(name), p.minority.machine(name)
	majority.requestInterval, minority.requestInterval = p.interval, p.interval
	startRequests(t, majority)
	p.stopMinority = append(p.stopMinority, startRequests(t, minority))
	return majority, minority
}

// before prepares the state before the partition: a known node, and an unknown machine with the
// first address of the DHCP range.
func (p *partitionTest) before(t *testing.T) {
	p.unchanged[0] = p.majority.machine("stays")
	p.unchanged[1] = p.minority.machineOf(p.unchanged[0].mac)
	p.lessee = p.majority.machine("lessee")
	a, err := p.lessee.lease(t.Context())
	must(t, err)
	if want := netip.MustParseAddr("10.30.128.1"); a.address != want {
		t.Fatalf("the first lease is %s, want %s", a.address, want)
	}
}

// cut isolates the head, and waits until the majority has a DHCP holder.
func (p *partitionTest) cut(t *testing.T) {
	must(t, p.trunks[p.isolated].Cut(t.Context()))
	p.offerLog.clear()
	for _, c := range p.unchanged {
		c.requestInterval = p.interval
	}
	startRequests(t, p.unchanged[0])
	p.stopMinority = append(p.stopMinority, startRequests(t, p.unchanged[1]))
	p.addMachine(t, "lessee")
	p.unknown = p.minority.machine("stranger")
	startRequests(t, p.unknown)
	if _, err := p.holder(t.Context(), p.isolated); err != nil {
		t.Fatal(err)
	}
	for i, c := range p.unchanged {
		must(t, site.Until(t.Context(), 30*time.Second, "the unchanged node gets answers on both sides", func() error {
			if c.latest().address != netip.MustParseAddr("10.30.0.250") {
				return fmt.Errorf("side %d: %s", i, c.latest())
			}
			return nil
		}))
	}
}

// edit runs changes of each kind for the given time, at least two changes of each kind. The changes
// of the DHCP range follow at the end.
func (p *partitionTest) edit(t *testing.T, lasting time.Duration) {
	began := time.Now()
	until := func(moment time.Duration) {
		t.Helper()
		must(t, site.Until(t.Context(), lasting+time.Minute, "the next edit is due", func() error {
			if time.Since(began) < moment {
				return errors.New("not yet")
			}
			return nil
		}))
	}
	kinds := []func(*testing.T) []edit{p.readdNode, p.replaceNode, p.replaceMAC, p.swapAddresses, p.reuseAddress}
	rounds := len(kinds) * max(2, int(lasting/(50*time.Second)))
	for i := range rounds {
		until(lasting * 2 / 3 * time.Duration(i) / time.Duration(rounds))
		p.run(t, kinds[i%len(kinds)](t))
	}
	p.run(t, p.extendRange(t))
	p.run(t, p.shrinkRange(t))
	until(lasting) // the machines continue to send requests on both sides
}

// run runs edits and records the refused edits. The cluster may refuse an edit during the partition
// to keep addresses unique, but must accept the edit afterwards.
func (p *partitionTest) run(t *testing.T, edits []edit) {
	t.Helper()
	for _, e := range edits {
		e.refused = e.run()
		var failure *site.Failure
		if e.refused != nil && !errors.As(e.refused, &failure) {
			t.Fatal(e.refused)
		}
		p.edits = append(p.edits, e)
	}
}

// nextNode returns an unchanged node. The machine of the node sends requests on both sides and has
// an answer from the isolated head.
func (p *partitionTest) nextNode(t *testing.T) (name string, address netip.Addr) {
	t.Helper()
	name, address = partitionName(p.next), partitionAddress(p.next)
	p.next++
	p.startNode(t, name, address)
	return name, address
}

func (p *partitionTest) startNode(t *testing.T, name string, address netip.Addr) {
	t.Helper()
	_, minority := p.addMachine(t, name)
	must(t, site.Until(t.Context(), 30*time.Second, p.isolated.Name+" answers "+name, func() error {
		if got := minority.latest(); got.address != address {
			return fmt.Errorf("no correct answer, the last answer is %s", got)
		}
		return nil
	}))
}

func (p *partitionTest) luna(t *testing.T, args ...string) func() error {
	t.Helper()
	return func() error {
		_, err := p.admin.Luna(t.Context(), args...)
		return err
	}
}

// newOwner starts the machine for a reassigned address.
func (p *partitionTest) newOwner(t *testing.T, name string) *client {
	t.Helper()
	majority, _ := p.addMachine(t, name)
	return majority
}

// readdNode deletes a node and adds the node again with a new MAC address.
func (p *partitionTest) readdNode(t *testing.T) []edit {
	name, address := p.nextNode(t)
	newOwner := p.newOwner(t, "again-"+name)
	return []edit{
		{what: "delete", run: p.luna(t, "node", "delete", name)},
		{what: "add again", run: p.luna(t, "node", "add", "-g", "compute", "-n", name, "--mac", newOwner.mac.String())},
		{what: "restore the address", run: p.luna(t, "node", "change", name, "-i", "BOOTIF", address.String()), address: address, newOwner: newOwner},
	}
}

// replaceNode deletes a node and adds a new node with the same address.
func (p *partitionTest) replaceNode(t *testing.T) []edit {
	name, address := p.nextNode(t)
	newOwner := p.newOwner(t, "instead-"+name)
	csv := fmt.Sprintf("name,mac,ip\nx%s,%s,%s\n", name, newOwner.mac, address)
	return []edit{
		{what: "delete", run: p.luna(t, "node", "delete", name)},
		{what: "add a new node", address: address, newOwner: newOwner, run: func() error {
			_, err := p.admin.LunaIn(t.Context(), csv, "import", "-", "-g", "compute")
			return err
		}},
	}
}

// boot lets the firmware of a node ask for its address, and waits until the heads have recorded the boot.
func (p *partitionTest) boot(t *testing.T, name string) {
	t.Helper()
	firmware := p.majority.machine(name)
	firmware.isFirmware = true
	_, err := firmware.lease(t.Context())
	must(t, err)
	must(t, site.Until(t.Context(), 30*time.Second, name+" has begun a boot", func() error {
		stage, _, err := p.admin.Stage(t.Context(), name)
		if err == nil && stage == "" {
			err = errors.New("no stage")
		}
		return err
	}))
}

// replaceMAC changes the MAC address of a node. The address of a machine that has never booted would be free at once.
func (p *partitionTest) replaceMAC(t *testing.T) []edit {
	p.boot(t, partitionName(p.next))
	name, address := p.nextNode(t)
	newOwner := p.newOwner(t, "card-"+name)
	return []edit{{
		what: "change the MAC address", run: p.luna(t, "node", "change", name, "--mac", newOwner.mac.String()),
		address: address, newOwner: newOwner,
	}}
}

// swapAddresses swaps the addresses of two nodes.
func (p *partitionTest) swapAddresses(t *testing.T) []edit {
	one, oneAddress := p.nextNode(t)
	other, otherAddress := p.nextNode(t)
	csv := fmt.Sprintf("name,mac,ip\n%s,,%s\n%s,,%s\n", one, otherAddress, other, oneAddress)
	return []edit{
		{what: "swap", address: otherAddress, newOwner: p.majority.get(one), run: func() error {
			_, err := p.admin.LunaIn(t.Context(), csv, "import", "-")
			return err
		}},
		{what: "swapped", address: oneAddress, newOwner: p.majority.get(other), run: func() error { return nil }},
	}
}

// reuseAddress changes the address of a node and gives the old address to a second node.
func (p *partitionTest) reuseAddress(t *testing.T) []edit {
	from, address := p.nextNode(t)
	to, _ := p.nextNode(t)
	away := netip.AddrFrom4([4]byte{10, 30, 2, byte(p.next)})
	return []edit{
		{what: "move", run: p.luna(t, "node", "change", from, "-i", "BOOTIF", away.String()), address: away, newOwner: p.majority.get(from)},
		{what: "inherit", run: p.luna(t, "node", "change", to, "-i", "BOOTIF", address.String()), address: address, newOwner: p.majority.get(to)},
	}
}

// extendRange deletes a node and extends the DHCP range to the address of the node. A new unknown
// machine starts.
func (p *partitionTest) extendRange(t *testing.T) []edit {
	p.startNode(t, partitionName(0), partitionAddress(0))
	return []edit{
		{what: "delete", run: p.luna(t, "node", "delete", partitionName(0))},
		{
			what: "extend the range", newOwner: p.newOwner(t, "newcomer"),
			run: p.luna(t, "cluster", "makedhcp", "-N", "cluster", "-s", partitionAddress(0).String(), "-e", "10.30.140.255"),
		},
	}
}

// shrinkRange removes a leased address from the DHCP range and gives the address to a node. The
// node gets the address only after the end of the lease, later than the end of the test.
func (p *partitionTest) shrinkRange(t *testing.T) []edit {
	address, newOwner := p.lessee.latest().address, p.newOwner(t, "settler")
	csv := fmt.Sprintf("name,mac,ip\nsettler,%s,%s\n", newOwner.mac, address)
	return []edit{
		{what: "shrink the range", run: p.luna(t, "cluster", "makedhcp", "-N", "cluster", "-s", "10.30.130.1", "-e", "10.30.140.255")},
		{what: "add a node with a leased address", run: func() error {
			_, err := p.admin.LunaIn(t.Context(), csv, "import", "-", "-g", "compute")
			return err
		}},
	}
}

// checkOffers verifies the recorded offers at the end of the partition.
func (p *partitionTest) checkOffers(t *testing.T) {
	found := p.offerLog.duplicates()
	for i, duplicate := range found {
		if i < 10 {
			t.Error(duplicate)
		}
	}
	if got := p.unknown.latest(); got.address.IsValid() {
		t.Errorf("the isolated head gave a lease to an unknown machine: %s", got)
	}
	kinds, refused, silent := map[string]int{}, 0, 0
	for _, e := range p.edits {
		kinds[e.what]++
		if e.refused != nil {
			refused++
			t.Logf("refused while %s is isolated: %v", p.isolated.Name, e.refused)
		}
		if e.newOwner != nil && e.address.IsValid() && e.newOwner.latest().address != e.address {
			silent++
		}
	}
	offers, addresses := p.offerLog.count()
	p.results = append(p.results,
		fmt.Sprintf("edits: %d, refused: %d; %v", len(p.edits), refused, kinds),
		fmt.Sprintf("machines without the new address: %d", silent),
		fmt.Sprintf("offers: %d; addresses: %d; addresses offered to more than one machine: %d", offers, addresses, len(found)))
	for i, side := range []string{"majority", "isolated"} {
		longest := p.unchanged[i].longest()
		p.results = append(p.results, fmt.Sprintf("%s side: a known node got no answer for at most %.2f s", side, longest.Seconds()))
		if longest > maxGap {
			t.Errorf("%s side: a known node got no answer for %s", side, longest)
		}
	}
}

// heal ends the partition, repeats the refused edits, and verifies that every machine gets the new
// address.
func (p *partitionTest) heal(t *testing.T) {
	for _, stop := range p.stopMinority { // a machine has one cable now
		stop()
	}
	must(t, p.trunks[p.isolated].Heal(t.Context()))
	healed := time.Now()
	must(t, p.Settle(t.Context()))
	for _, e := range p.edits {
		if e.refused != nil {
			must(t, site.Until(t.Context(), time.Minute, "the refused edit succeeds: "+e.what, e.run))
		}
	}
	last := map[*client]edit{}
	for _, e := range p.edits {
		if e.newOwner != nil {
			last[e.newOwner] = e
		}
	}
	var took sample
	for c, e := range last {
		must(t, site.Until(t.Context(), time.Minute, fmt.Sprintf("%s: %s has %s", e.what, c.mac, e.address), func() error {
			a := c.latest()
			if !a.address.IsValid() || e.address.IsValid() && a.address != e.address {
				return fmt.Errorf("the last answer is %s", a)
			}
			took.add(c.addressSince().Sub(healed))
			return nil
		}))
	}
	must(t, site.Until(t.Context(), time.Minute, "the unknown machine has a lease", func() error {
		if !p.unknown.latest().address.IsValid() {
			return errors.New("the machine has no lease")
		}
		return nil
	}))
	// After the partition, every address must belong to a single machine.
	p.offerLog.clear()
	clients := slices.Clone(p.unchanged[:1])
	for c := range last {
		clients = append(clients, c)
	}
	for _, c := range clients {
		c.begin()
		must(t, site.Until(t.Context(), time.Minute, "each machine is answered", func() error { return c.checkOtherServer(netip.Addr{}) }))
	}
	for _, duplicate := range p.offerLog.duplicates() {
		t.Errorf("after the partition: %s", duplicate)
	}
	p.results = append(p.results, fmt.Sprintf("after healing a machine has its new address within %.2f s (median), %.2f s (worst)", took.at(0.5).Seconds(), took.at(1).Seconds()))
}
