package erasure_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

var (
	head  = inventory.Head{Name: "h1", Key: "key", Address: netip.MustParseAddr("10.0.0.1")}
	names = []string{"n1", "n2"}
	// groupChanges are the fields of a group that decide about its disks.
	groupChanges = []string{
		`"root": "disk"`, `"root": "tmpfs"`, `"root": null`, `"disks": null`,
		`"disks": "{partitions: [{mount: /scratch, size: 5G}, {mount: /data, keep: true}]}"`,
		`"disks": "{partitions: [{mount: /, size: 5G}, {mount: /data, keep: true}]}"`,
		`"partscript": "parted"`, `"partscript": "sgdisk"`, `"partscript": "` + inventory.DefaultPartScript + `"`,
	}
	nodeChanges = []string{
		`"group": "a"`, `"group": "b"`, `"localboot": true`, `"localboot": false`, `"version": null`,
		`"mac": "52:54:00:00:00:01"`, `"mac": "52:54:00:00:00:03"`, `"mac": null`,
	}
	orders = []inventory.ReinstallNodes{
		{}, {Wipe: true}, {Wipe: true}, {Wipe: true, ErasePreserved: true}, {Wipe: true, EraseOthers: true}, {Erase: "/data"}, {Adopt: true, KeepSystem: true}, {Cancel: true},
	}
)

// world is a cluster, with the facts about its disks that the heads are to warn of.
type world struct {
	*fsm.Machine
	t        *rapid.T
	now      time.Time
	versions []string
	// hasData has the nodes on whose disks Luna has created a system or a preserved file system, until a partscript has run.
	hasData map[inventory.ID]bool
	// exposed has the nodes that have lost localboot, until their next installation.
	exposed map[inventory.ID]bool
	seen    map[string]int
}

// effect is what an installer would erase. The test reads it from the plan of a node, and shares no rule with the product.
type effect struct {
	request, machine, disks, script string
}

func (w *world) effects() map[string]effect {
	inv := w.View()
	all := map[string]effect{}
	for n := range inv.Nodes() {
		p, err := boot.Site{Inventory: inv}.Plan(n, "")
		g, _ := inv.GroupByID(n.Group)
		switch d := p.Disks; {
		case err != nil, n.LocalBoot:
		case d != nil && d.Request > 0 && !d.KeepSystem:
			all[n.Name] = effect{request: fmt.Sprint(d.Wipe, d.EraseOthers, d.ErasePreserved, d.Erase), machine: string(n.MAC), disks: fmt.Sprint(d.Sets)}
		case runsScript(g) && (w.hasData[n.ID] || w.exposed[n.ID]):
			all[n.Name] = effect{machine: string(n.MAC), script: p.PartScript}
		}
	}
	return all
}

// lacksVersion reports whether a node cannot boot at all. Its request stays as it is.
func lacksVersion(inv *inventory.Inventory) bool {
	return slices.ContainsFunc(slices.Collect(inv.Nodes()), func(n *inventory.Node) bool {
		g, _ := inv.GroupByID(n.Group)
		_, err := inv.TargetVersion(g, n)
		return err != nil
	})
}

func runsScript(g *inventory.Group) bool {
	return g.Root == nil && *g.PartScript != inventory.DefaultPartScript
}

func (w *world) commit(c inventory.Command) bool {
	w.now = w.now.Add(time.Second)
	c, err := kit.Translate(w.View(), c)
	if err != nil || w.View().CheckRequest(c) != nil {
		return false
	}
	data, err := inventory.Envelope{At: w.now, Command: c}.Encode()
	if err != nil {
		w.t.Fatal(err)
	}
	return w.Apply(&raft.Log{Index: w.View().Index + 1, Data: data}).(inventory.Result).Error == nil
}

func document(format string, args ...any) inventory.Command {
	return inventory.Apply{Document: kit.Document(fmt.Sprintf(format, args...))}
}

func pick[T any](w *world, from ...T) T { return rapid.SampledFrom(from).Draw(w.t, "choice") }

func (w *world) build() inventory.Command {
	file := inventory.Artifact{SHA256: strings.Repeat("0", 64), Size: 1, Descriptor: []byte("{}")}
	v := inventory.ImageVersion{ID: fmt.Sprintf("%016x", len(w.versions)), Created: w.now, Root: file, Kernel: file, Initrd: file, TokenInInitrd: true}
	w.versions = append(w.versions, v.ID)
	return inventory.PublishVersion{OSImage: "o", Head: head.Name, Version: v}
}

// install boots a node, and finishes its installation.
func (w *world) install(name string) {
	n, exists := w.View().Node(name)
	if !exists || n.MAC == "" || w.View().BootsLocally(n) {
		return
	}
	p, err := boot.Site{Inventory: w.View()}.Plan(n, "")
	if err != nil {
		return
	}
	w.t.Logf("%s is installed", name)
	delete(w.exposed, n.ID)
	begin := inventory.Status{Stage: plan.StageRequest, Run: w.now.String(), Time: w.now}
	end := inventory.Status{Stage: plan.StageSuccess, Run: begin.Run, Time: w.now}
	if g, _ := w.View().GroupByID(n.Group); runsScript(g) {
		w.hasData[n.ID] = false
	} else if p.Disks != nil {
		end.Disks = inventory.DiskStatus{Request: p.Disks.Request, MAC: n.MAC, Bootable: p.RootType == plan.RootDisk}
		w.hasData[n.ID] = true
	}
	w.commit(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: name, Status: begin}, {Name: name, Status: end}}})
}

// command returns a random command of an administrator.
func (w *world) command(kind string) inventory.Command {
	name := pick(w, names...)
	switch kind {
	case "order":
		c := pick(w, orders...)
		c.Nodes = []string{name}
		return c
	case "group":
		return document(`{"groups": {%q: {%s}}}`, pick(w, "a", "b"), pick(w, groupChanges...))
	case "node":
		return document(`{"nodes": {%q: {%s}}}`, name, pick(w, nodeChanges...))
	case "pin":
		return document(`{%s: {"version": %q}}}`, pick(w, `"groups": {"a"`, `"nodes": {"n1"`), pick(w, w.versions...))
	case "rollback":
		return inventory.RollBack{OSImage: "o", Versions: []string{pick(w, w.versions[1:]...)}}
	case "pack":
		return w.build()
	case "delete":
		return kit.Delete("node", name)
	case "recover":
		return inventory.AdoptCluster{Head: head}
	}
	return inventory.UndoChange{Entry: slices.Collect(w.View().Entries())[pick(w, 0, 0, 1)].ID}
}

// step runs a command, and demands a word about each node whose next boot erases something else.
func (w *world) step(kind string) {
	before := w.View()
	earlier := w.effects()
	c := w.command(kind)
	// A head announces the result of a preview, which has no entry in the log.
	var previewed *inventory.Inventory
	if translated, err := kit.Translate(before, c); err == nil {
		_, _, previewed = w.Preview(inventory.Envelope{At: w.now.Add(time.Second), Command: translated})
	}
	if !w.commit(c) {
		return
	}
	for n := range w.View().Nodes() {
		if old, existed := before.NodeByID(n.ID); existed && old.LocalBoot && !n.LocalBoot {
			w.exposed[n.ID] = true
		}
	}
	if lacksVersion(before) || lacksVersion(w.View()) {
		return
	}
	later := w.effects()
	said := erasure.Announce(before, previewed)
	if request, ok := c.(inventory.ReinstallNodes); ok && !request.Cancel {
		said = append(said, erasure.Describe(request))
	}
	w.t.Logf("%s: %q", kind, said)
	listed := slices.Concat(slices.Collect(maps.Values(erasure.PendingWipes(w.View())))...)
	for _, name := range names {
		isAbout := func(text string) bool { return strings.Contains(text, name) || strings.Contains(text, "n[1-2]") }
		about := strings.Join(slices.DeleteFunc(slices.Clone(said), func(text string) bool { return !isAbout(text) }), "\n")
		is, erases := later[name]
		switch {
		case erases && !slices.Contains(listed, name):
			w.t.Fatalf("the status does not list %s with %+v", name, is)
		case is == earlier[name]:
			continue
		case about == "", erases && !strings.Contains(about, "erases"):
			w.t.Fatalf("%s changes the erasure on %s from %+v to %+v, but says %q", kind, name, earlier[name], is, said)
		}
		w.seen[kind]++
	}
}

func TestEachChangeOfAnErasureIsAnnounced(t *testing.T) {
	seeded.Halve(t)
	kinds := []string{"order", "order", "order", "group", "group", "node", "pin", "rollback", "pack", "delete", "recover", "undo", "undo"}
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		w := &world{Machine: fsm.New(), t: t, now: time.Unix(1.8e9, 0).UTC(), hasData: map[inventory.ID]bool{}, exposed: map[inventory.ID]bool{}, seen: seen}
		settings := kit.Settings(head.Address.String())
		settings.Replicas = 1
		secrets := inventory.Secrets{CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)}
		for _, c := range []inventory.Command{
			inventory.InitCluster{Cluster: inventory.Cluster{UUID: "c", ClusterSettings: settings, Secrets: secrets}, Head: head},
			document(`{"osimages": {"o": {"path": "/o"}}, "groups": {"a": {"osimage": "o", %s}, "b": {"osimage": "o", %s}},
				"nodes": {"n1": {"group": "a", "mac": "52:54:00:00:00:01"}, "n2": {"group": "b", "mac": "52:54:00:00:00:02"}}}`, groupChanges[4], groupChanges[0]),
			w.build(), w.build(),
		} {
			if !w.commit(c) {
				t.Fatalf("%T is refused", c)
			}
		}
		for range 40 {
			if pick(w, false, false, false, true) {
				w.install(pick(w, names...))
			}
			w.step(pick(w, kinds...))
		}
	})
	for _, kind := range kinds {
		selectsVersion := kind == "pin" || kind == "rollback" || kind == "pack"
		if selectsVersion && seen[kind] > 0 {
			t.Errorf("a %s has changed an erasure, although all versions get the same installer", kind)
		}
		if !selectsVersion && seen[kind] == 0 && !t.Failed() {
			t.Errorf("no %s has changed an erasure", kind)
		}
	}
	t.Log(seen)
}
