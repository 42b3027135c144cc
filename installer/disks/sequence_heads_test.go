package disks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// layouts are values of the fields root and disks. The disks of a machine have the paths 0 and 1.
var layouts = [][2]string{
	{"disk", mirror},
	{"tmpfs", "{count: all, raid: 0, partitions: {mount: /scratch}}"},
	{"disk", "{match: {path: '0'}}"},
	{"disk", "[{match: {path: '0'}}, {match: {path: '1'}, partitions: [{mount: /home, size: 5G}, {mount: /data, keep: true}]}]"},
	{"disk", "{raid: 1, partitions: [{mount: /, size: 10G}, {mount: /cache, size: 5G, raid: 0, keep: true}, {mount: /data, keep: true}]}"},
	{"disk", "{match: {path: '1'}, partitions: [{mount: /, size: 10G}, {mount: /data}]}"},
	{"tmpfs", "{match: {path: '1'}, partitions: [{mount: /scratch, size: 5G}, {mount: /data, keep: true}]}"},
	{"tmpfs", mirror}, // the nodes do not use the layout
}

// world has two heads with a tree each, the groups a and b, and three machines, of which one is a spare.
type world struct {
	*fsm.Machine
	t        *rapid.T
	seen     map[string]int
	now      time.Time
	serial   int
	judge    *judge
	machines []*modelMachine
	packs
	wire
	late           []report // may arrive at any time
	backup, export []byte
	saved          int // the serial at the time of the backup
}

func newWorld(t *rapid.T, seen map[string]int) *world {
	w := &world{Machine: fsm.New(), t: t, seen: seen, now: time.Unix(1.8e9, 0).UTC()}
	w.judge = &judge{w: w, orders: map[inventory.ID]*request{}}
	settings := kit.Settings("10.0.0.1")
	settings.Replicas = 1
	secrets := inventory.Secrets{BootKey: make([]byte, 32)}
	w.must(w.commit(inventory.InitCluster{Cluster: inventory.Cluster{UUID: "c", ClusterSettings: settings, Secrets: secrets}, Head: w.head(1)}))
	w.startHandler()
	w.must(w.commit(inventory.Apply{Document: kit.Document(`{"networks": {"cluster": {"network": "10.0.0.0/16", "dhcp_range": "10.0.9.1-10.0.9.250"}}}`)}))
	w.join()
	w.must(w.apply(`{"osimages": {"o": {"path": "/o"}}, "groups": {"a": %s, "b": %s}}`, groupWith(pick(w, layouts...)), groupWith(layouts[1])))
	w.firstPack()
	for i := range 2 {
		m := w.addMachine(&modelDisk{})
		w.must(w.apply(`{"nodes": {"n%d": {"group": "a", "mac": %q}}}`, i, m.mac))
	}
	w.addMachine(foreignDisk())
	w.save()
	return w
}

func (w *world) addMachine(first *modelDisk) *modelMachine {
	m := &modelMachine{w: w, mac: w.newMAC(), disks: []*modelDisk{first, {}}}
	w.machines = append(w.machines, m)
	return m
}

func groupWith(layout [2]string) string {
	return fmt.Sprintf(`{"osimage": "o", "interfaces": {"BOOTIF": {"network": "cluster"}}, "root": %q, "disks": %q}`, layout[0], layout[1])
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) next() int {
	w.serial++
	return w.serial
}

func (w *world) newMAC() inventory.MAC {
	n := w.next()
	return inventory.MAC(fmt.Sprintf("52:54:00:00:%02x:%02x", n>>8, n&0xff))
}

func (w *world) head(number byte) inventory.Head {
	return inventory.Head{Name: fmt.Sprint("h", number), Key: fmt.Sprint("key", w.next()), Address: netip.AddrFrom4([4]byte{10, 0, 0, number})}
}

func (w *world) join() {
	secret := strings.Repeat("ab", 32)
	w.must(w.commit(inventory.CreateInvite{Invite: inventory.Invite{ID: "i", Hash: secret, Created: w.now, Expires: w.now.Add(time.Hour)}}))
	w.must(w.commit(inventory.AdmitHead{Invite: "i", Secret: secret, Head: w.head(2)}))
}

// commit gives a command to the state machine.
func (w *world) commit(c inventory.Command) error {
	w.now = w.now.Add(time.Second)
	data, err := inventory.Envelope{At: w.now, Command: c}.Encode()
	if err != nil {
		return err
	}
	return w.Apply(&raft.Log{Index: w.View().Index + 1, Data: data}).(inventory.Result).Into(nil)
}

// do runs a command of the administrator.
func (w *world) do(c inventory.Command) error {
	before := w.View()
	err := before.CheckRequest(c)
	if err == nil {
		err = w.commit(c)
	}
	if err != nil {
		w.t.Logf("refused: %v", err)
		return err
	}
	said := strings.Join(erasure.Announce(before, w.View()), "\n")
	if request, ok := c.(inventory.ReinstallNodes); ok {
		said = erasure.Describe(request)
	}
	w.judge.afterCommand(c, before, said)
	w.releaseAddresses()
	return nil
}

// releaseAddresses does what the leader does when all heads know a change.
func (w *world) releaseAddresses() {
	for range w.View().RetiredAddresses() {
		w.must(w.commit(inventory.Advance{Applied: w.View().Index}))
		return
	}
}

// try runs a command that the heads may refuse.
func (w *world) try(c inventory.Command) {
	w.t.Logf("%T%+[1]v", c)
	_ = w.do(c)
}

func (w *world) apply(format string, args ...any) error {
	w.t.Logf("apply "+format, args...)
	return w.do(inventory.Apply{Document: kit.Document(fmt.Sprintf(format, args...))})
}

// machine prefers the first machine, so that many steps concern the same disks.
func (w *world) machine() *modelMachine { return w.machines[pick(w, 0, 0, 0, 1, 2)] }

func (w *world) anyName() string { return pick(w, "n0", "n1", "n2") }

func (w *world) nameOf(m *modelMachine) string {
	if n, ok := w.View().NodeByMAC(m.mac); ok {
		return n.Name
	}
	return w.anyName()
}

func (w *world) selection() []string { return []string{w.nameOf(w.machine())} }

func (w *world) reinstall() {
	c := pick(w, []inventory.ReinstallNodes{{}, {Wipe: true, ErasePreserved: true}, {Wipe: true}, {ErasePreserved: true}, {Erase: "/cache"}, {Adopt: true}, {Wipe: true, EraseOthers: true}}...)
	c.Nodes = w.selection()
	w.try(c)
}

func (w *world) adopt() {
	w.try(inventory.ReinstallNodes{Nodes: w.selection(), Adopt: true, KeepSystem: true})
}

func (w *world) cancel() { w.try(inventory.ReinstallNodes{Nodes: w.selection(), Cancel: true}) }

func (w *world) lastEntry() uint64 {
	for e := range w.View().Entries() {
		return e.ID
	}
	return 0
}

func (w *world) undo() {
	w.try(inventory.UndoChange{Entry: pick(w, slices.Collect(w.View().Entries())...).ID})
}

func (w *world) delete(object, name string) {
	c, err := kit.Translate(w.View(), kit.Delete(object, name))
	w.must(err)
	w.t.Logf("delete %s %s", object, name)
	_ = w.do(c)
}

func (w *world) deleteNode() { w.delete("node", w.selection()[0]) }

// addNode adds a node for a machine, or gives the machine to an existing node.
func (w *world) addNode() {
	_ = w.apply(`{"nodes": {%q: {"group": "a", "mac": %q}}}`, w.anyName(), w.machine().mac)
}

// replaceMachine gives a node the spare machine, or exchanges the machines of two nodes. The earlier machine stays switched on.
func (w *world) replaceMachine() {
	earlier := w.machine()
	next := pick(w, w.machines[2], w.machines[1], w.machines[0])
	name := w.nameOf(earlier)
	if other, ok := w.View().NodeByMAC(next.mac); ok && other.Name != name {
		_ = w.apply(`{"nodes": {%q: {"mac": %q}, %q: {"mac": %q}}}`, name, next.mac, other.Name, earlier.mac)
	} else {
		_ = w.apply(`{"nodes": {%q: {"group": "a", "mac": %q}}}`, name, next.mac)
	}
	if pick(w, true, false) {
		w.try(inventory.ReinstallNodes{Nodes: []string{name}, Wipe: true, ErasePreserved: pick(w, false, true)})
	}
	if pick(w, false, false, true) {
		earlier.kexec()
	}
}

func (w *world) setNode() {
	field := pick(w, `"group": "b"`, `"group": "a"`, `"localboot": false, "service": false`, `"localboot": true`, `"service": true`, `"mac": null`)
	_ = w.apply(`{"nodes": {%q: {%s}}}`, w.selection()[0], field)
}

func (w *world) setGroup() {
	_ = w.apply(`{"groups": {%q: %s}}`, pick(w, "a", "b"), groupWith(pick(w, layouts...)))
}

func (w *world) otherCommand() {
	switch w.below(4) {
	case 0:
		w.try(inventory.Rename{Object: "node", Name: w.anyName(), NewName: w.anyName()})
	case 1:
		w.try(inventory.Rename{Object: "group", Name: pick(w, "a", "b", "c"), NewName: pick(w, "c", "b", "a")})
	case 2:
		w.delete("group", pick(w, "b", "a"))
	default:
		w.try(inventory.ClaimNode{Node: w.anyName(), MAC: w.machine().mac})
	}
}

func (w *world) save() {
	var b bytes.Buffer
	_, err := w.View().WriteTo(&b)
	w.must(err)
	w.backup = b.Bytes()
	w.export, err = json.Marshal(inventory.DocumentOf(w.View()))
	w.must(err)
	w.saved = w.next()
}

func (w *world) applyExport() {
	d, err := inventory.ReadExport(w.export)
	w.must(err)
	_ = w.do(inventory.Apply{Document: d, Mode: pick(w, inventory.ModeApply, inventory.ModePrune)})
}

// restore loads the backup on h1, which still has the images. h2 joins again.
func (w *world) restore() {
	w.must(w.Restore(io.NopCloser(bytes.NewReader(w.backup))))
	w.must(w.commit(inventory.AdoptCluster{Head: w.head(1), Forget: true}))
	w.join()
	for v := range w.View().Versions() {
		if _, preserved := w.View().Version(v.ID); preserved { // a version that becomes ready can displace older ones
			w.must(w.commit(inventory.RecordHolder{Version: v.ID, Head: "h1", Held: true}))
		}
	}
	w.unpublished = nil
	w.releaseAddresses()
	w.judge.afterRestore()
}
