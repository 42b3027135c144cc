package fsm_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestRandomCommands verifies the state after random sequences of commands: see run.step. At the end, the log and the
// snapshot must lead to the same state, and the exported document must restore a deleted cluster.
func TestRandomCommands(t *testing.T) {
	seeded.Halve(t)
	rapid.Check(t, func(t *rapid.T) {
		r := &run{site: newSite(t), t: t}
		r.was, r.state = r.read(r.View(), nil)
		if g := (generator{t, r.View()}); g.between(0, 9) > 0 {
			r.addObjects()
		}
		var replica *site
		for range rapid.IntRange(10, 30).Draw(t, "steps") {
			r.changeClock()
			if replica == nil || pick(generator{t: t}, []int{0, 1, 2, 3}) == 0 {
				replica = restoreSite(t, r.was)
				replica.index = r.index
			}
			r.step(r.draw())
			for ; replica.index < r.index; replica.index++ {
				replica.Apply(&raft.Log{Index: replica.index + 1, Data: r.log[replica.index]})
			}
			if got, _ := text(replica.View()); got != r.was {
				t.Fatalf("a head that began with a snapshot has another state:\n%s", cmp.Diff(r.was, got))
			}
			want := r.View().Checksum()
			for _, s := range []*site{r.site, replica} {
				if sum, _ := s.ChecksumAt(r.index); sum != want {
					t.Fatalf("the commands lead to checksum %x, the records to %x", sum, want)
				}
			}
		}
		again := &site{Machine: fsm.New()}
		for i, b := range r.log {
			again.Apply(&raft.Log{Index: uint64(i + 1), Data: b})
		}
		want := r.was
		if got, _ := text(again.View()); got != want {
			t.Fatalf("the same log gives another state:\n%s", cmp.Diff(want, got))
		}
		restored := restoreSite(t, want)
		if got, _ := text(restored.View()); got != want {
			t.Fatalf("a snapshot gives another state:\n%s", cmp.Diff(want, got))
		}
		checkExport(t, restored)
	})
}

// TestRandomVersions makes the checks of run.step for sequences about versions, which are too rare among all commands.
func TestRandomVersions(t *testing.T) {
	seeded.Halve(t)
	rapid.Check(t, func(t *rapid.T) {
		r := &run{site: newSite(t), t: t}
		r.addObjects()
		for range 25 {
			g := generator{t, r.View()}
			r.step(pick(g, []func() inventory.Command{
				g.version, g.version, g.version, g.version, g.version, g.group, r.undo, r.undo, r.undoLast,
				func() inventory.Command { return kit.ChangeGroup{Name: g.groupName(), OSImage: new(g.imageName())} },
				func() inventory.Command { return kit.Delete("group", g.groupName()) },
			})())
		}
	})
}

// TestRareCommands makes the checks of run.step for commands that random sequences seldom get accepted.
func TestRareCommands(t *testing.T) {
	once := rapid.MakeFuzz(func(t *rapid.T) {
		r := &run{site: newSite(t), t: t}
		r.addObjects()
		cluster, _ := r.View().Cluster()
		for _, c := range []inventory.Command{
			inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Addresses: []netip.Prefix{prefix("10.1.0.60/26")}},
			inventory.Apply{Document: kit.Document(`{"groups": {"g": {"root": "disk"}}, "nodes": {"n1": {"mac": "52:54:00:00:00:01"}}}`)},
			inventory.ReinstallNodes{Nodes: []string{"n1"}, Wipe: true},
			inventory.ReinstallNodes{Nodes: []string{"n1"}, Cancel: true},
			inventory.DeleteCluster{Force: true},
			inventory.SetUpCluster{Cluster: *cluster},
		} {
			before := r.View()
			r.step(c)
			if r.View() == before {
				t.Fatalf("%s is refused", describe(c))
			}
		}
	})
	once(t, nil)
}

// checkExport deletes the cluster, sets up a new cluster and applies the exported document.
func checkExport(t *rapid.T, s *site) {
	was := inventory.DocumentOf(s.View())
	c, _ := s.View().Cluster()
	if c.Deleted {
		return
	}
	for _, command := range []inventory.Command{
		inventory.DeleteCluster{Force: true}, inventory.SetUpCluster{Cluster: *c}, inventory.Apply{Document: was},
	} {
		if r := s.do(command); r.Error != nil && !causedByHead(r.Error) {
			t.Fatalf("%s: %v", inventory.Verb(command), r.Error)
		} else if r.Error != nil {
			return
		}
	}
	if err := consistent(s.View()); err != nil {
		t.Fatal(err)
	}
	if diff := documentDiff(was, inventory.DocumentOf(s.View())); diff != "" {
		t.Fatalf("exported, deleted and applied, it is another cluster:\n%s", diff)
	}
}

// causedByHead reports whether a command was refused because of a head. Heads report their addresses independently of
// earlier commands.
func causedByHead(err error) bool { return strings.Contains(err.Error(), "head ") }

// changeClock sets the clock of the heads to a wrong time in some steps.
func (r *run) changeClock() {
	if g := (generator{r.t, r.View()}); g.between(0, 9) == 0 {
		r.wall = epoch.Add(time.Duration(g.between(-100, 100)) * time.Hour)
	}
}

// run is a random sequence of commands.
type run struct {
	*site
	t       *rapid.T
	was     string               // snapshot of the present state
	state   *state               // parsed snapshot
	old     []inventory.Document // exported documents of earlier states
	entries []uint64
	parser  parser
}

// addObjects adds objects of most types, because many commands need existing objects.
func (r *run) addObjects() {
	for _, c := range []inventory.Command{
		inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Addresses: []netip.Prefix{prefix("10.1.0.61/26")}},
		kit.AddNetwork{Name: "a", Prefix: prefix("10.1.0.0/26")},
		kit.AddNetwork{Name: "b", Prefix: prefix("10.2.0.0/27")},
		kit.AddNetwork{Name: "six", Prefix: prefix("fd00:1::/122")},
		kit.AddOSImage{Name: "i", Path: "/i"},
		kit.AddOSImage{Name: "j", Path: "/j"},
		kit.AddBMCSetup{Name: "x"},
		kit.AddGroup{Name: "g", OSImage: "i", Network: "a", BMCSetup: "x", BMCNetwork: "b"},
		kit.AddGroup{Name: "h", OSImage: "i", Network: "six"},
		kit.AddSwitches{Names: []string{"s1", "s2"}, Network: "b"},
		kit.AddOtherDevs{Names: []string{"d1"}, Network: "b", Addr: addr("10.2.0.9")},
		kit.AddNodes{Group: "g", Names: []string{"n1", "n2", "node001"}},
		inventory.Apply{Document: kit.Document(`{"netboots": {"tool": {"script": "#!ipxe"}}}`)},
		generator{}.invite(),
		generator{}.publish("0000000000000001", "i", epoch),
	} {
		if result := r.do(c); result.Error != nil {
			r.t.Fatalf("%s: %v", describe(c), result.Error)
		}
	}
	r.was, r.state = r.read(r.View(), nil)
	r.old = append(r.old, inventory.DocumentOf(r.View()))
}

// read returns the snapshot of a state, also in parsed form, and fails the test if the state is inconsistent.
func (r *run) read(inv *inventory.Inventory, c inventory.Command) (string, *state) {
	snapshot, err := text(inv)
	if err != nil {
		r.t.Fatal(err)
	}
	s, err := r.parser.parse(snapshot)
	if err != nil {
		r.t.Fatal(err)
	}
	if err := s.consistent(); err != nil {
		r.t.Fatalf("%s: %v", describe(c), err)
	}
	return snapshot, s
}

func (r *run) preview(c inventory.Command) (inventory.Result, []inventory.Change, *inventory.Inventory) {
	c, err := kit.Translate(r.View(), c)
	if err != nil {
		return inventory.Result{Error: inventory.AsError(err)}, nil, nil
	}
	return r.Preview(inventory.Envelope{At: r.clock(), Command: c})
}

// step applies a command and verifies the result. A preview returns the same result and changes nothing. A refused
// command changes nothing. The state is consistent, and the log contains exactly the changes. New objects get the
// lowest free address. The exported document changes nothing, and an undo restores the former state.
func (r *run) step(c inventory.Command) {
	t, old := r.t, r.View()
	c, err := kit.Translate(old, c)
	if err != nil {
		return
	}
	document := inventory.DocumentOf(old)
	previewed, changes, then := r.preview(c)
	if r.View() != old {
		t.Fatalf("%s: the preview published something", describe(c))
	}
	result := r.do(c)
	if diff := cmp.Diff(previewed.Error, result.Error); diff != "" || string(previewed.Value) != string(result.Value) {
		t.Fatalf("%s: the preview said %v %s, and it is %v %s", describe(c), previewed.Error, previewed.Value, result.Error, result.Value)
	}
	if was, _ := text(old); was != r.was {
		t.Fatalf("%s: a state that is past was changed", describe(c))
	}
	if result.Error != nil {
		if r.View() != old || result.Error.Kind == inventory.KindInternal {
			t.Fatalf("%s: refused, it changed something: %v", describe(c), result.Error)
		}
		return
	}
	if err := fsm.Check(r.View()); err != nil {
		t.Fatalf("%s: Check: %v", describe(c), err)
	}
	before := r.state
	r.was, r.state = r.read(r.View(), c)
	_, seen := r.read(then, c)
	if !maps.Equal(seen.objects(), r.state.objects()) {
		t.Fatalf("%s: the preview differs from what became:\n%s", describe(c), cmp.Diff(seen.objects(), r.state.objects()))
	}
	r.checkLog(c, result, changes, before)
	r.checkFree()
	r.checkDocument(c)
	r.checkUndo(c, result, before, document)
	r.old = append(r.old, inventory.DocumentOf(r.View()))
	if result.Entry != 0 {
		r.entries = append(r.entries, result.Entry)
	}
}

// checkLog verifies that the log entry contains exactly the difference of the two states.
func (r *run) checkLog(c inventory.Command, result inventory.Result, previewed []inventory.Change, before *state) {
	var changes []inventory.Change
	if result.Entry != 0 {
		e, ok := r.View().Entry(result.Entry)
		if !ok {
			r.t.Fatalf("%s: there is no entry %d", describe(c), result.Entry)
		}
		changes = e.Changes
	}
	if !reflect.DeepEqual(previewed, changes) {
		r.t.Fatalf("%s: the preview told other changes:\n%s", describe(c), cmp.Diff(previewed, changes))
	}
	got := map[string][2]string{}
	for _, change := range changes {
		if change.Object != "head" && change.Object != "version" {
			got[fmt.Sprintf("%s %d", change.Object, change.ID)] = [2]string{string(change.Before), string(change.After)}
		}
	}
	want := map[string][2]string{}
	was, is := before.objects(), r.state.objects()
	for key := range maps.Keys(was) {
		if was[key] != is[key] {
			want[key] = [2]string{was[key], is[key]}
		}
	}
	for key := range maps.Keys(is) {
		if was[key] != is[key] {
			want[key] = [2]string{was[key], is[key]}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Fatalf("%s: the log tells another change:\n%s", describe(c), diff)
	}
}

// checkFree verifies that a new switch gets the lowest free address in every network.
func (r *run) checkFree() {
	if r.state.Cluster.Deleted {
		return
	}
	for _, n := range r.state.Networks {
		want := r.state.lowestFree(n)
		result, _, then := r.preview(kit.AddSwitches{Names: []string{"probe"}, Network: n.Name})
		switch {
		case result.Error != nil && want.IsValid():
			r.t.Fatalf("network %s should have %s free: %v", n.Name, want, result.Error)
		case result.Error == nil:
			if sw, _ := then.Switch("probe"); sw.Addr != want {
				r.t.Fatalf("network %s gives %s, the lowest free one is %s", n.Name, sw.Addr, want)
			}
		}
	}
}

// checkDocument verifies that applying the exported document changes nothing.
func (r *run) checkDocument(c inventory.Command) {
	if cluster, _ := r.View().Cluster(); cluster.Deleted {
		return
	}
	raw, err := json.Marshal(inventory.DocumentOf(r.View()))
	if err != nil {
		r.t.Fatal(err)
	}
	var d inventory.Document
	if err := json.Unmarshal(raw, &d); err != nil {
		r.t.Fatal(err)
	}
	mode := inventory.ModeApply
	if len(r.old)%2 == 0 {
		mode = inventory.ModePrune
	}
	result, changes, _ := r.preview(inventory.Apply{Document: d, Mode: mode})
	if result.Error == nil || !causedByHead(result.Error) {
		if result.Error != nil || len(changes) > 0 {
			r.t.Fatalf("after %s the state's own document is refused or changes it (mode %q): %v %+v", describe(c), mode, result.Error, changes)
		}
	}
}

// checkUndo verifies in a preview that an undo restores the former state.
func (r *run) checkUndo(c inventory.Command, result inventory.Result, before *state, document inventory.Document) {
	if result.Entry == 0 {
		return
	}
	undone, _, then := r.preview(inventory.UndoChange{Entry: result.Entry})
	for i, n := range before.Nodes { // a selection for one boot never returns
		if now, ok := r.View().NodeByID(n.ID); !ok || now.NetbootOnce != n.NetbootOnce || now.MAC != n.MAC {
			before.Nodes[i].NetbootOnce = 0
		}
	}
	if undone.Error != nil && strings.Contains(undone.Error.Error(), "never selects") && maps.Equal(before.objects(), r.state.objects()) {
		return
	}
	if undone.Error != nil {
		if !causedByHead(undone.Error) && !strings.Contains(undone.Error.Error(), "of version") {
			r.t.Fatalf("%s cannot be undone: %v", describe(c), undone.Error)
		}
		return
	}
	if diff := documentDiff(document, inventory.DocumentOf(then)); diff != "" {
		r.t.Fatalf("%s: undone, the document is another one:\n%s", describe(c), diff)
	}
	if _, seen := r.read(then, c); !maps.Equal(before.objects(), seen.objects()) {
		r.t.Fatalf("%s: undone, the state is another one:\n%s", describe(c), cmp.Diff(before.objects(), seen.objects()))
	}
}

// draw returns a random command. Commands that add objects are more frequent.
func (r *run) draw() inventory.Command {
	g := generator{r.t, r.View()}
	kinds := []func() inventory.Command{
		g.network, g.network, g.changeNetwork, g.changeNetwork, g.osimage, g.osimage, g.version, g.version, g.version, g.bmcsetup,
		g.group, g.group, g.changeGroup, g.changeGroup, g.changeGroup, g.nodes, g.nodes, g.changeNodes, g.changeNodes, g.changeNodes,
		g.switches, g.otherdevs, g.rename, g.remove, g.remove, g.head, g.lease, g.lease, g.cluster, g.contents, g.contents,
		r.undo, r.undoLast, r.document, r.document, r.document, r.mesh, r.mesh, r.mesh,
	}
	if c, _ := r.View().Cluster(); c.Deleted {
		kinds = []func() inventory.Command{g.setUp, g.setUp, g.head, g.network, r.undo, r.undoLast, r.undoLast}
	}
	return pick(g, kinds)()
}

// mesh returns a random command that heads send without an administrator.
func (r *run) mesh() inventory.Command {
	g := generator{r.t, r.View()}
	switch g.between(0, 9) {
	case 0:
		return inventory.ChangeHead{Name: g.one("h1", "h2"), Drained: new(g.yes()), Weight: new(g.between(0, 3))}
	case 1:
		return inventory.AdoptCluster{Head: inventory.Head{Name: g.one("h1", "h2"), Key: "k", Address: addr("10.30.255.254")}, Forget: g.yes()}
	case 2, 3:
		return inventory.AssignDuties{Polls: map[string]string{g.switchName(): g.one("", "h1", "h2")}}
	}
	return inventory.Advance{Elapsed: time.Duration(g.between(0, 60)) * time.Second, Applied: uint64(g.between(0, int(r.index))), Held: g.yes()}
}

func (r *run) undo() inventory.Command {
	if len(r.entries) == 0 {
		return inventory.UndoChange{Entry: 1}
	}
	return inventory.UndoChange{Entry: pick(generator{r.t, r.View()}, r.entries)}
}

func (r *run) undoLast() inventory.Command {
	if len(r.entries) == 0 {
		return inventory.UndoChange{Entry: 1}
	}
	return inventory.UndoChange{Entry: r.entries[len(r.entries)-1]}
}

// document returns a command with the document of the present state or an older state, complete or in parts, or with a
// random document.
func (r *run) document() inventory.Command {
	g := generator{r.t, r.View()}
	now := inventory.DocumentOf(r.View())
	d := now
	if len(r.old) > 0 && g.yes() {
		d = pick(g, r.old)
	}
	if g.yes() {
		return r.checkOldDocument(inventory.Apply{Document: d, Mode: inventory.ModePrune})
	}
	switch g.between(0, 2) {
	case 0:
		d = g.document()
	case 1:
		d = g.part(d)
	}
	modes := append([]inventory.Mode{"", "", "", "", "", "", ""}, inventory.Modes...)
	return inventory.Apply{Document: d, Mode: pick(g, modes)}
}

// checkOldDocument verifies that a complete older document can be applied in the mode Prune, unless a head has one of
// the addresses.
func (r *run) checkOldDocument(c inventory.Apply) inventory.Command {
	cluster, _ := r.View().Cluster()
	result, _, then := r.preview(c)
	switch {
	case cluster.Deleted || c.Document.Cluster == nil || result.Error != nil && causedByHead(result.Error):
	case causedByFamily(r.View(), c.Document, result.Error): // see TestExportWithOtherFamily
	case result.Error != nil:
		r.t.Fatalf("an older document is refused: %v", result.Error)
	default:
		if diff := documentDiff(c.Document, inventory.DocumentOf(then)); diff != "" {
			r.t.Fatalf("an older document gives another one:\n%s", diff)
		}
	}
	return c
}

// describe returns a command as text for error messages.
func describe(c inventory.Command) string {
	b, err := json.Marshal(c)
	return fmt.Sprintf("%s %s (%v)", inventory.Verb(c), b, err)
}

// sorted returns the keys of a map in a fixed order, because rapid repeats a run with the same random numbers.
func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
