package power

import (
	"bytes"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/outdated"
	"github.com/clustervision/luna/test/kit"
)

// TestMachinesKeepTheirAddresses changes nodes, networks and heads at random. The machines are models that keep their addresses
// until they boot. The checks read only these models: no two machines have one address, and each power command reaches the machine
// of its node.
func TestMachinesKeepTheirAddresses(t *testing.T) {
	seeded.Halve(t)
	rapid.Check(t, func(t *rapid.T) {
		r := newRoom(t)
		for range 150 {
			r.step()
			r.ping()
			r.checkAddresses()
		}
		if err := fsm.Check(r.View()); err != nil {
			t.Fatal(err)
		}
	})
}

// machine is a server, a switch, or the machine of a head.
type machine struct {
	name   string
	mac    inventory.MAC
	memory []netip.Addr // of the firmware, the installer or the running system
	disk   []netip.Addr
	bmc    netip.Addr
	runs   bool // an operating system
	// installer has the plan of an unfinished installation.
	installer *installer
}

type installer struct {
	node      inventory.ID
	token     inventory.Status
	addresses []netip.Addr
	bmc       netip.Addr
	toDisk    bool
	order     uint64
}

// room has the real state machine, and the machines.
type room struct {
	*fsm.Machine
	t       *rapid.T
	now     time.Time
	index   uint64
	servers []*machine
	heads   map[string]*machine
	entries []uint64
	exports []inventory.Document
}

const roomDocument = `{
	"networks": {"a": {"network": "10.1.0.16/28"}, "b": {"network": "10.2.0.0/28"}, "ipmi": {"network": "10.3.0.0/28"}},
	"osimages": {"i": {"path": "/i"}}, "bmcsetups": {"s": {}},
	"groups": {
		"ram":  {"osimage": "i", "bmcsetup": "s", "interfaces": {"BOOTIF": {"network": "a"}, "BMC": {"network": "ipmi"}, "ib0": {"network": "b"}}},
		"disk": {"osimage": "i", "bmcsetup": "s", "root": "disk", "interfaces": {"BOOTIF": {"network": "a"}, "BMC": {"network": "ipmi"}}}
	}
}`

var roomPrefixes = map[string][]string{
	"a":    {"10.1.0.16/28", "10.1.0.0/27", "10.1.0.0/28", "10.1.1.0/28"},
	"b":    {"10.2.0.0/28", "10.1.1.0/28", "10.1.0.16/28"},
	"ipmi": {"10.3.0.0/28", "10.3.0.16/28", "10.3.0.0/27", "10.2.0.0/28"},
}

func newRoom(t *rapid.T) *room {
	r := &room{Machine: fsm.New(), t: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), heads: map[string]*machine{}}
	for i := range 5 {
		mac := inventory.MAC(fmt.Sprint("52:54:00:00:00:0", i))
		r.servers = append(r.servers, &machine{name: string(mac), mac: mac})
	}
	first := inventory.Head{Name: "h1", Key: "h1", Address: netip.MustParseAddr("192.168.0.1")}
	cluster := inventory.Cluster{UUID: "u", ClusterSettings: inventory.DefaultClusterSettings()}
	for _, c := range []inventory.Command{inventory.InitCluster{Cluster: cluster, Head: first}, document(roomDocument)} {
		if err := r.do(c); err != nil {
			t.Fatal(err)
		}
	}
	r.entries = nil
	for i, m := range r.servers[:3] {
		r.change(document(`{"nodes": {"n%d": {"group": %q, "mac": %q}}}`, i, r.group(), m.mac))
		r.boot(m)
		r.finish(m)
	}
	return r
}

func document(format string, args ...any) inventory.Command {
	return inventory.Apply{Document: kit.Document(fmt.Sprintf(format, args...))}
}

func (r *room) do(c inventory.Command) error {
	r.now = r.now.Add(time.Minute)
	r.index++
	data, err := inventory.Envelope{At: r.now, Command: c}.Encode()
	if err != nil {
		r.t.Fatal(err)
	}
	result := r.Apply(&raft.Log{Index: r.index, Data: data}).(inventory.Result)
	if result.Entry != 0 {
		r.entries = append(r.entries, result.Entry)
	}
	return result.Into(nil)
}

func pick[T any](r *room, of ...T) T {
	number := 0
	for range 8 { // the integers of package rapid are mostly small
		number *= 2
		if rapid.Bool().Draw(r.t, "bit") {
			number++
		}
	}
	return of[number%len(of)]
}

func (r *room) group() string   { return pick(r, "ram", "disk") }
func (r *room) name() string    { return pick(r, "n0", "n1", "n2", "n3", "n4") }
func (r *room) network() string { return pick(r, "a", "b", "ipmi") }

func (r *room) addressIn(network string) netip.Addr {
	n, _ := r.View().Network(network)
	return inventory.After(n.Prefix.Addr(), pick(r, 1, 2, 3, 4, 5, 6, 7, 8))
}

func (r *room) step() {
	m := pick(r, r.servers...)
	pick(r, r.changeNode, r.changeNode, r.changeNode, r.changeSite, r.changeHead,
		func() { r.boot(m) }, func() { r.boot(m); r.finish(m) }, func() { r.finish(m) },
		func() { r.power(pick(r, bmc.Status, bmc.Off)) },
	)()
}

func (r *room) changeNode() {
	name, other, mac := r.name(), r.name(), pick(r, r.servers...).mac
	iface := pick(r, [2]string{"BOOTIF", "a"}, [2]string{"BMC", "ipmi"}, [2]string{"ib0", "b"})
	address := func(node string) string {
		n, _ := r.View().Node(node)
		if n != nil {
			for i, a := range r.View().AddressesOf(n) {
				if i == iface[0] {
					return a.String()
				}
			}
		}
		return r.addressIn(iface[1]).String()
	}
	const withAddress = `%q: {"interfaces": {%q: {"4": %q}}}`
	readdress := document(`{"nodes": {`+withAddress+`}}`, name, iface[0], r.addressIn(iface[1]))
	commands := []inventory.Command{
		readdress, readdress,
		document(`{"nodes": {%q: {"group": %q}}}`, name, r.group()),
		document(`{"nodes": {%q: {"group": %q, "mac": %q}}}`, name, r.group(), mac),
		document(`{"nodes": {%q: {"mac": %q}}}`, name, mac),
		kit.Delete("node", name),
		inventory.Rename{Object: "node", Name: name, NewName: other},
		inventory.ReinstallNodes{Nodes: []string{name}},
	}
	if name != other {
		commands = append(commands, document(`{"nodes": {`+withAddress+`, `+withAddress+`}}`, name, iface[0], address(other), other, iface[0], address(name)))
	}
	r.change(pick(r, commands...))
}

func (r *room) changeSite() {
	network := r.network()
	var unused []netip.Addr
	for u := range r.View().ReservedAddresses() {
		if !slices.ContainsFunc(r.machines(), func(m *machine) bool { return slices.Contains(m.addresses(), u.Addr) }) {
			unused = append(unused, u.Addr)
		}
	}
	commands := []inventory.Command{
		document(`{"networks": {%q: {"network": %q}}}`, network, pick(r, roomPrefixes[network]...)),
		document(`{"switches": {"sw": {"network": %q}}}`, network),
		document(`{"switches": {"sw": {"network": %q, "ip": %q}}}`, network, r.addressIn(network)),
		kit.Delete("switch", "sw"),
		inventory.ReleaseAddresses{Addresses: unused},
	}
	if len(r.entries) > 0 {
		commands = append(commands,
			inventory.UndoChange{Entry: r.entries[len(r.entries)-1]},
			inventory.UndoChange{Entry: pick(r, r.entries...)},
			inventory.Apply{Document: pick(r, r.exports...), Mode: inventory.ModePrune})
	}
	r.change(pick(r, commands...))
	if pick(r, true, false, false, false) {
		var snapshot bytes.Buffer
		_, _ = r.View().WriteTo(&snapshot)
		if err := r.Restore(io.NopCloser(&snapshot)); err != nil {
			r.t.Fatal(err)
		}
	}
}

// changeHead adds, moves or removes a head. The machine of a removed head keeps running. An administrator gives a head only an
// address that nothing has.
func (r *room) changeHead() {
	name, a := pick(r, "h2", "h3"), r.addressIn("a")
	_, isMember := r.View().Head(name)
	if isMember && pick(r, true, false) {
		r.change(inventory.RemoveHead{Name: name})
		return
	}
	_, isOwned := r.View().Owner(a)
	if isOwned || slices.ContainsFunc(r.machines(), func(m *machine) bool { return slices.Contains(m.addresses(), a) }) {
		return
	}
	r.t.Logf("head %s gets %s", name, a)
	r.heads[name] = &machine{name: name, memory: []netip.Addr{a}}
	key := fmt.Sprint("key", r.index)
	var c inventory.Command = inventory.UpdateHead{Name: name, Address: a}
	if !isMember {
		_ = r.do(inventory.CreateInvite{Invite: inventory.Invite{ID: key, Hash: key, Created: r.now, Expires: r.now.Add(time.Hour)}})
		c = inventory.AdmitHead{Invite: key, Secret: key, Head: inventory.Head{Name: name, Key: key, Address: a}}
	}
	if err := r.do(c); err != nil {
		r.t.Fatal(err)
	}
}

// change applies the command of an administrator, who reads the warnings.
func (r *room) change(c inventory.Command) {
	before := r.View()
	c, err := kit.Translate(before, c)
	if err != nil {
		r.t.Fatal(err)
	}
	if err = before.CheckRequest(c); err == nil {
		err = r.do(c)
	}
	after := r.View()
	warnings, _ := addresses.Announce(nil, before, after)
	if err != nil {
		return
	}
	r.t.Logf("%s %.150s: %q", inventory.Verb(c), after.Marshal(c), warnings)
	for n := range after.Nodes() {
		r.t.Log("   ", n.Name, n.ID, n.MAC, n.Interfaces)
	}
	r.exports = append(r.exports, inventory.DocumentOf(after))
	_ = r.do(inventory.Advance{Applied: r.index})
	if slices.ContainsFunc(warnings, func(text string) bool { return strings.Contains(text, "disconnect") }) {
		r.disconnect()
	}
}

// disconnect removes the machines that have an address of a node with another machine. The administrator may overlook a running
// machine that is still a node.
func (r *room) disconnect() {
	inv := r.View()
	overlooks := pick(r, true, false)
	for n := range inv.Nodes() {
		for _, a := range inv.AddressesOf(n) {
			for _, m := range r.servers {
				if m.mac == n.MAC || n.MAC == "" || !slices.Contains(m.addresses(), a) {
					continue
				}
				if overlooks && r.isOnlyAt(m, n) {
					r.t.Logf("%s keeps running", m.name)
					continue
				}
				r.t.Logf("%s is disconnected and reset", m.name)
				*m = machine{name: m.name, mac: m.mac}
			}
		}
	}
}

// isOnlyAt reports whether a machine is another node now, and runs from its memory with the boot address of a node.
func (r *room) isOnlyAt(m *machine, n *inventory.Node) bool {
	_, isNode := r.View().NodeByMAC(m.mac)
	a, _ := r.bootAddress(n)
	return isNode && m.runs && m.disk == nil && slices.Contains(m.memory, a)
}

func (r *room) bootAddress(n *inventory.Node) (netip.Addr, bool) {
	network, _ := r.View().Network("a")
	return r.View().BootAddress(n, network.ID)
}

func (r *room) report(node inventory.ID, s inventory.Status) {
	n, ok := r.View().NodeByID(node)
	if !ok {
		return
	}
	if s.Stage != "" {
		s.Time = r.now
	}
	_ = r.do(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: n.Name, Status: s}}})
}

// boot restarts a machine, which then runs from its disk, gets a plan, or waits.
func (r *room) boot(m *machine) {
	m.memory, m.runs, m.installer = nil, false, nil
	inv := r.View()
	network, _ := inv.Network("a")
	a, n := boot.OwnAddress(inv, m.mac, network.ID)
	if n == nil || boot.Withheld(inv, n, a) != "" {
		r.t.Logf("%s restarts, and gets no address", m.name)
		return
	}
	m.memory = []netip.Addr{a}
	r.checkAddresses()
	token := inventory.Status{Node: n.ID, Machine: inv.StoredStatus(n.ID).Machine, Stage: inventory.StageAddress}
	r.report(n.ID, token)
	token.Stage = inventory.StageRequest
	if inv.BootsLocally(n) {
		token.Message = inventory.MessageLocalBoot
		r.report(n.ID, token)
		m.memory, m.runs = m.disk, true
		r.t.Logf("%s boots from its disk with %v", m.name, m.disk)
		return
	}
	r.report(n.ID, token)
	g, _ := inv.GroupByID(n.Group)
	token.Run, token.FinishedBoots = fmt.Sprint(r.index), inv.FinishedBoots(n.ID)+1
	m.installer = &installer{node: n.ID, token: token, toDisk: g.Name == "disk", order: inv.PendingReinstallation(n).Request}
	p := boot.OutlineOf(inv, n).Plan
	m.installer.bmc = p.BMC.Address.Addr()
	for iface, a := range inv.AddressesOf(n) {
		if iface != inventory.BMC {
			m.installer.addresses = append(m.installer.addresses, a)
		}
	}
	r.t.Logf("%s gets the plan of %s: %v, BMC %v", m.name, n.Name, m.installer.addresses, m.installer.bmc)
	_ = r.do(inventory.RecordStatus{Sent: []inventory.SentRecord{outdated.Record(inv, n, inventory.SentPlan, r.now)}})
}

// finish ends an installation. The BMC may refuse its address.
func (r *room) finish(m *machine) {
	in := m.installer
	if in == nil {
		return
	}
	s := in.token
	r.report(in.node, inventory.Status{Node: s.Node, Machine: s.Machine, Run: s.Run, Number: 1, Stage: plan.StageSetupBMC})
	if pick(r, true, false, false, false) {
		s.Problems = []string{"cannot configure the BMC"}
	} else if in.bmc.IsValid() {
		m.bmc = in.bmc
	}
	m.memory, m.runs, m.installer, m.disk = in.addresses, true, nil, nil
	if in.toDisk {
		m.disk = in.addresses
		s.Disks = inventory.DiskStatus{MAC: m.mac, Bootable: true, Request: in.order}
	}
	r.t.Logf("%s runs with %v, BMC %v", m.name, m.memory, m.bmc)
	s.Stage, s.Number = plan.StageSuccess, 2
	r.report(in.node, s)
}

// ping records the answers that a head would get.
func (r *room) ping() {
	inv := r.View()
	for n := range inv.Nodes() {
		wanted, _ := r.bootAddress(n)
		a := inv.PresentAddress(n, inventory.BootIF, wanted)
		isUp := slices.ContainsFunc(r.servers, func(m *machine) bool { return slices.Contains(m.memory, a) })
		if s := inv.StoredStatus(n.ID); s.MayRun() && s.Up != isUp {
			r.report(n.ID, state.Ping(isUp, r.now))
		}
	}
}

func (r *room) serverWithBMC(a netip.Addr) *machine {
	if at := slices.IndexFunc(r.servers, func(m *machine) bool { return m.bmc == a }); at >= 0 {
		return r.servers[at]
	}
	return nil
}

// power runs lpower. All BMCs accept the same password.
func (r *room) power(op bmc.Op) {
	inv := r.View()
	n, ok := inv.Node(r.name())
	if !ok || n.MAC == "" {
		return
	}
	own := r.servers[slices.IndexFunc(r.servers, func(m *machine) bool { return m.mac == n.MAC })]
	t := targetOf(inv, n, inventory.BMC)
	a, err := t.Addr.Addr(), t.refusal
	if err == nil {
		err = checkMachine(inv, t, op, []string{n.Name})
	}
	if err == nil && len(t.possible) > 1 {
		results := make([]error, len(t.possible))
		for i, a := range t.possible {
			if r.serverWithBMC(a) == nil {
				results[i] = bmc.ErrNoAnswer
			}
		}
		a, err = choose(t.possible, results)
	}
	reached := r.serverWithBMC(a)
	r.t.Logf("lpower %s %s tries %v, and takes %v: %v", n.Name, op, t.possible, a, err)
	if err != nil || reached == nil {
		if u, isReserved := inv.Used(own.bmc); isReserved && u.IsOf(n) && err == nil {
			r.t.Fatalf("lpower misses the BMC of %s at %s", n.Name, own.bmc)
		}
		return
	}
	if reached != own {
		r.t.Fatalf("lpower %s %s reaches the BMC of %s, but the node is %s", n.Name, op, reached.name, own.name)
	}
	c := inventory.RecordStatus{Sightings: []inventory.Sighting{{Node: n.ID, MAC: n.MAC, Interface: inventory.BMC, Addr: a, At: r.now}}}
	if op == bmc.Off {
		own.memory, own.runs, own.installer = nil, false, nil
		c.Statuses = state.SwitchOff(n, r.now)
	}
	_ = r.do(c)
}

// addresses returns the addresses that a machine has, or will have without a further request.
func (m *machine) addresses() []netip.Addr {
	all := slices.Concat(m.memory, m.disk, []netip.Addr{m.bmc})
	if m.installer != nil {
		all = slices.Concat(all, m.installer.addresses, []netip.Addr{m.installer.bmc})
	}
	return slices.DeleteFunc(all, func(a netip.Addr) bool { return !a.IsValid() })
}

// machines returns all machines. A switch follows the inventory at once.
func (r *room) machines() []*machine {
	all := slices.Clone(r.servers)
	for _, name := range []string{"h2", "h3"} {
		if h := r.heads[name]; h != nil {
			all = append(all, h)
		}
	}
	for s := range r.View().Switches() {
		all = append(all, &machine{name: s.Name, memory: []netip.Addr{s.Addr}})
	}
	return all
}

func (r *room) checkAddresses() {
	users := map[netip.Addr]*machine{}
	for _, m := range r.machines() {
		for _, a := range m.addresses() {
			if other := users[a]; other != nil && other != m {
				r.t.Fatalf("%s and %s both have %s", other.name, m.name, a)
			}
			users[a] = m
		}
	}
}
