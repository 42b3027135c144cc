package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/test/kit"
)

// netbootStories have the facts about node n1 and the upload at their end.
var netbootStories = []struct{ story, want string }{
	{"upload tool once", "once upload"},
	{"tool once start start undo", "foreign"},
	{"tool once undo undo", ""},
	{"tool once card undo", ""},
	{"tool no-card once card", "once"},
	{"tool once restore", "foreign"},
	{"tool always restore", "foreign"},
	{"tool once undo:1 delete-tool start", "foreign"},
	{"tool start", ""},
	{"script 1s started", "running"},
	{"script -1s started", ""},
	{"tool harmless disk wipe once start", "order"},
	{"tool disk begin write installed wipe once start", "foreign bootable"},
	{"tool installer disk begin write installed always start delete undo", "foreign localboot"},
	{"tool partscript once start begin write success", "foreign"},
	{"tool partscript once start wipe begin write success", ""},
	{"upload tool week lose-upload delete-tool tick", "upload"},
	{"upload tool delete-tool week", ""},
}

func (a *storyActor) netbootCommands() map[string][]inventory.Command {
	apply := func(document string) []inventory.Command {
		return []inventory.Command{inventory.Apply{Document: kit.Document(document)}}
	}
	facts := inventory.UploadFacts{SHA256: strings.Repeat("a", 64), Size: 1, EFI: "x86_64", Signed: true, Linux: true}
	start := inventory.StartNetboot{MAC: "52:54:00:00:00:01", Ticket: 7}
	if entry, ok := a.site.View().Netboot("tool"); ok {
		start.Entry = entry.ID
	}
	installer := &inventory.Netboot{Name: "tool", After: new("disk")}
	started := inventory.Status{Stage: inventory.StageRequest, Time: a.now, Message: history.NetbootMessage(installer)}
	const tool = `{"netboots": {"tool": {"efi": "FILE", "kernel": "FILE", "initrd": "FILE", "files": "FILE", "kernopts": "a", "script": "#!ipxe", "comment": "c"}}}`
	return map[string][]inventory.Command{
		"tool":        apply(strings.ReplaceAll(tool, "FILE", "f@sha256:"+facts.SHA256)),
		"harmless":    apply(`{"netboots": {"tool": {"after": "osimage"}}}`),
		"installer":   apply(`{"netboots": {"tool": {"after": "disk"}}}`),
		"always":      apply(`{"groups": {"compute": {"netboot": "tool"}}, "nodes": {"n2": {"netboot": "tool"}}}`),
		"delete-tool": {inventory.Apply{Document: kit.Document(`{"netboots": {"tool": {}}}`), Mode: inventory.ModeDelete}},
		"once":        {inventory.SelectNetboot{Nodes: []string{"n1"}, Entry: "tool"}},
		"started":     {inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n1", Status: started}}}},
		"start":       {start},
		"upload":      {inventory.RecordUpload{UploadFacts: facts, Head: "h1", Held: true}},
		"lose-upload": {inventory.RecordUpload{UploadFacts: facts, Head: "h1"}},
		"week":        slices.Repeat([]inventory.Command{inventory.Advance{Elapsed: inventory.MaxAdvance}}, int(inventory.DeletedFor/inventory.MaxAdvance)+1),
	}
}

func TestNetbootStories(t *testing.T) {
	for _, c := range netbootStories {
		a := newStoryActor(t, inventory.FormatVersion)
		a.tell(c.story)
		inv := a.site.View()
		n, _ := inv.Node("n1")
		disks := inv.StoredStatus(n.ID).Disks
		for fact, got := range map[string]bool{
			"once": n.NetbootOnce != 0, "localboot": n.LocalBoot, "foreign": disks.Foreign, "bootable": disks.Bootable,
			"running": history.Netboot(new(inv.StoredStatus(n.ID))) != "",
			"order":   inv.PendingReinstallation(n).Request > 0, "upload": len(slices.Collect(inv.Uploads())) > 0,
		} {
			if got != strings.Contains(c.want, fact) {
				t.Errorf("%s: %s is %t", c.story, fact, got)
			}
		}
	}
}

// netboot returns a random command about netboot entries.
func (g generator) netboot() inventory.Command {
	name := g.one("memtest", "tool")
	d := kit.Document(`{"netboots": {}, "groups": {}, "nodes": {}}`)
	switch g.between(0, 4) {
	case 0:
		return inventory.SelectNetboot{Nodes: g.nodeNames(), Entry: g.one(name, name, "")}
	case 1:
		for n := range g.inv.Nodes() {
			if entry, ok := g.inv.NextNetboot(n); ok {
				return inventory.StartNetboot{MAC: n.MAC, Entry: entry.ID}
			}
		}
	case 2:
		d.Groups[g.groupName()] = fields[inventory.GroupSpec](g, "netboot", name)
		d.Nodes[g.nodeName()] = fields[inventory.NodeSpec](g, "netboot", name)
	case 3:
		return inventory.RecordUpload{SHA256: name, Head: "h1", Held: g.yes()}
	}
	d.Netboots[name] = fields[inventory.NetbootSettings](g, "script", "#!ipxe", "after", g.one("osimage", "disk"))
	return inventory.Apply{Document: d, Mode: pick(g, []inventory.Mode{"", "", "", inventory.ModeAbsent})}
}
