package fsm_test

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
	"github.com/clustervision/luna/test/kit"
)

// storyActor translates the words of a story to commands about node n1 and osimage compute, and keeps their Raft log.
type storyActor struct {
	t      *testing.T
	site   *site
	format int
	// namesRequests gives each command an ID. The state then contains its result.
	namesRequests bool

	now     time.Time
	run     int      // of the installer
	reports int      // in the run
	order   uint64   // that the run carries out
	version string   // that the run installs
	builds  int      // number of the last version
	entries []uint64 // of the change log, for "undo"
}

// logOfStory returns the Raft log of a story in a cluster of the format.
func logOfStory(t *testing.T, format int, story string) [][]byte {
	return newStoryActor(t, format).tell(story)
}

func newStoryActor(t *testing.T, format int) *storyActor {
	return &storyActor{t: t, site: &site{Machine: fsm.New()}, format: format, now: epoch}
}

// tell returns the Raft log of a story in a new cluster. The log lacks the commands that the format cannot store.
func (a *storyActor) tell(story string) [][]byte {
	t := a.t
	for _, data := range basicSite(t).log {
		e, err := inventory.Decode(data)
		if err != nil {
			t.Fatal(err)
		}
		a.send(e.Command)
	}
	a.send(generator{}.invite())
	a.send(inventory.AdmitHead{Invite: "t", Secret: secret, Head: inventory.Head{Name: "h2", Key: "k", Address: addr("10.30.255.253")}})
	for word := range strings.FieldsSeq("add pack hold " + story) {
		a.act(word)
	}
	if got := a.site.View().Format(); got != a.format {
		t.Fatalf("the log has format %d, want %d", got, a.format)
	}
	return a.site.log
}

func (a *storyActor) send(c inventory.Command) {
	s := a.site
	c, err := kit.Translate(s.View(), c)
	if err != nil {
		a.t.Fatal(err)
	}
	e := inventory.Envelope{Version: a.format, At: a.now, By: "test", Command: c}
	if a.namesRequests {
		e.Request = fmt.Sprint("request", len(s.log))
	}
	data, err := e.Encode()
	if err != nil && a.format == inventory.FormatVersion {
		a.t.Fatal(err)
	}
	if err != nil || s.View().CheckRequest(c) != nil {
		return
	}
	s.log = append(s.log, data)
	result := s.Apply(&raft.Log{Index: uint64(len(s.log)), Data: data}).(inventory.Result)
	if result.Entry != 0 {
		a.entries = append(a.entries, result.Entry)
	}
}

// act carries out a word. A duration moves the clock. "WORD:N" refers to the Nth version or log entry before the last one.
func (a *storyActor) act(word string) {
	if d, err := time.ParseDuration(word); err == nil {
		a.now = a.now.Add(d)
		return
	}
	word, suffix, _ := strings.Cut(word, ":")
	back, _ := strconv.Atoi(suffix)
	if word == "pack" || word == "pack-promote" {
		a.builds++
	}
	version := fmt.Sprintf("%016x", max(0, a.builds-back))
	if document := cmp.Or(storyDocuments[word], objectDocuments[word]); document != "" {
		a.send(inventory.Apply{Document: kit.Document(strings.ReplaceAll(document, "VERSION", version))})
	} else if c := a.command(word, version, back); c != nil {
		a.send(c)
	} else if c := a.objectCommands(version)[word]; c != nil {
		a.send(c)
	} else if c := a.recordCommands(version)[word]; c != nil {
		a.send(c)
	} else if commands := a.netbootCommands()[word]; commands != nil {
		for _, c := range commands {
			a.send(c)
		}
	} else if word == "upgrade" {
		a.format = inventory.FormatVersion
		a.send(inventory.Advance{})
	} else if word == "kexec" { // the node has last reported an hour before
		after := a.now.Add(-time.Hour)
		a.send(inventory.RecordStatus{Statuses: []inventory.NodeStatus{
			{Name: "n1", After: &after, SwitchedOn: a.now},
			{Name: "n1", After: &after, Stage: inventory.StageRequest, Time: a.now, Head: "h1"},
		}})
	} else {
		status := a.status(word)
		status.Time = a.now
		status.Head = "h1"
		a.send(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n1", Status: status}}})
	}
}

var storyDocuments = map[string]string{
	"add":           `{"nodes": {"n1": {"group": "compute", "mac": "52:54:00:00:00:01"}, "n2": {"group": "compute"}}}`,
	"card":          `{"nodes": {"n1": {"mac": "52:54:00:00:00:02"}}}`,
	"third-card":    `{"nodes": {"n1": {"mac": "52:54:00:00:00:03"}}}`,
	"second-node":   `{"nodes": {"n2": {"mac": "52:54:00:00:00:02"}}}`,
	"exchange":      `{"nodes": {"n1": {"mac": "52:54:00:00:00:02"}, "n2": {"mac": "52:54:00:00:00:01"}}}`,
	"pool":          `{"networks": {"cluster": {"dhcp": true, "dhcp_range": "10.30.8.1-10.30.8.9"}}}`,
	"no-card":       `{"nodes": {"n1": {"mac": null}}}`,
	"give-card":     `{"nodes": {"n2": {"mac": "52:54:00:00:00:01"}}}`,
	"localboot":     `{"nodes": {"n1": {"localboot": true}}}`,
	"service":       `{"nodes": {"n1": {"service": true}}}`,
	"netboot":       `{"nodes": {"n1": {"localboot": false, "service": false}}}`,
	"move":          `{"groups": {"other": {"osimage": "compute"}}, "nodes": {"n1": {"group": "other"}}}`,
	"move-back":     `{"nodes": {"n1": {"group": "compute"}}}`,
	"other-image":   `{"groups": {"compute": {"osimage": "spare"}}}`,
	"disk":          `{"groups": {"compute": {"root": "disk"}}}`,
	"tmpfs":         `{"groups": {"compute": {"root": "tmpfs"}}}`,
	"layout":        `{"groups": {"compute": {"disks": "- partitions: [{mount: /, size: 5G}, {mount: /data, keep: true}]"}}}`,
	"no-root":       `{"groups": {"compute": {"root": null}}}`,
	"no-disks":      `{"groups": {"compute": {"disks": null}}}`,
	"scratch-disks": `{"groups": {"compute": {"disks": "- partitions: [{mount: /scratch}]"}}}`,
	"partscript":    `{"groups": {"compute": {"partscript": "parted"}}}`,
	"pin":           `{"nodes": {"n1": {"version": "VERSION"}}}`,
	"pin-group":     `{"groups": {"compute": {"version": "VERSION"}}}`,
	"unpin":         `{"groups": {"compute": {"version": null}}, "nodes": {"n1": {"version": null}}}`,
	"withdraw":      `{"osimages": {"compute": {"withdrawn+": "VERSION"}}}`,
	"stage":         `{"osimages": {"compute": {"staged": true}}}`,
	"unstage":       `{"osimages": {"compute": {"staged": false}}}`,
	"stage-spare":   `{"osimages": {"spare": {"staged": true}}}`,
	"image-options": `{"osimages": {"compute": {"kernopts": "quiet"}}}`,
	"one-copy":      `{"cluster": {"replicas": 1}}`,
	"spare":         `{"osimages": {"spare": {"path": "/images/spare"}}}`,
	"readdress":     `{"nodes": {"n1": {"interfaces": {"BOOTIF": {"4": "10.30.0.77"}}}}}`,
	"third":         `{"nodes": {"n3": {"group": "compute"}}}`,
	"take":          `{"nodes": {"n2": {"interfaces": {"BOOTIF": {"4": "10.30.0.1"}}}}}`,
	"widen":         `{"networks": {"cluster": {"network": "10.28.0.0/14"}}}`,
}

// command returns the command for a word, or nil.
func (a *storyActor) command(word, version string, back int) inventory.Command {
	nodes := []string{"n1"}
	moved := inventory.Head{Name: "h3", Key: "k3", Address: addr("10.30.255.3"), Former: []netip.Addr{addr("10.30.255.4")}}
	secrets := inventory.Secrets{CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)}
	return map[string]inventory.Command{
		"reinstall":     inventory.ReinstallNodes{Nodes: nodes},
		"wipe":          inventory.ReinstallNodes{Nodes: nodes, Wipe: true},
		"erase":         inventory.ReinstallNodes{Nodes: nodes, ErasePreserved: true},
		"erase-one":     inventory.ReinstallNodes{Nodes: nodes, Erase: "/a"},
		"erase-others":  inventory.ReinstallNodes{Nodes: nodes, Wipe: true, EraseOthers: true},
		"adopt":         inventory.ReinstallNodes{Nodes: nodes, Adopt: true, KeepSystem: true},
		"cancel":        inventory.ReinstallNodes{Nodes: nodes, Cancel: true},
		"claim":         inventory.ClaimNode{Node: "n1", MAC: "52:54:00:00:00:03", Replaces: "52:54:00:00:00:01"},
		"delete":        kit.Delete("node", "n1"),
		"delete-other":  kit.Delete("group", "other"),
		"undo":          inventory.UndoChange{Entry: a.entries[max(0, len(a.entries)-1-back)]},
		"restore":       inventory.AdoptCluster{Head: inventory.Head{Name: "h1", Key: "new", Address: addr("10.30.255.254")}, Forget: true},
		"pack":          generator{}.publish(version, "compute", a.now),
		"repack":        generator{}.publish(version, "compute", a.now),
		"pack-spare":    generator{}.publish(version, "spare", a.now),
		"delete-spare":  kit.Delete("osimage", "spare"),
		"hold":          inventory.RecordHolder{Version: version, Head: "h2", Held: true},
		"lose":          inventory.RecordHolder{Version: version, Head: "h2"},
		"release":       inventory.ReleaseAddresses{Addresses: []netip.Addr{addr("10.30.0.1")}},
		"unplugged":     inventory.ReleaseAddresses{Unplugged: []netip.Addr{addr("10.30.0.1")}},
		"lease-2":       inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:02", TTL: time.Minute},
		"head-takes":    inventory.UpdateHead{Name: "h2", Address: addr("10.30.0.1")},
		"move-head":     inventory.UpdateHead{Name: "h2", Address: addr("10.30.255.100")},
		"moved-init":    inventory.InitCluster{Cluster: inventory.Cluster{ClusterSettings: kit.Settings("10.0.0.1"), Secrets: secrets}, Head: moved},
		"moved-join":    inventory.AdmitHead{Invite: "t", Secret: secret, Head: moved},
		"moved-adopt":   inventory.AdoptCluster{Head: moved},
		"remove-head":   inventory.RemoveHead{Name: "h2"},
		"promote":       inventory.PromoteVersion{OSImage: "compute", Version: version},
		"roll-back":     inventory.RollBack{OSImage: "compute", Versions: []string{version}},
		"roll-back-two": inventory.RollBack{OSImage: "compute", Versions: []string{fmt.Sprintf("%016x", a.builds), version}},
		"pack-promote":  promoting(generator{}.publish(version, "compute", a.now)),
		"promote-back":  inventory.PromoteVersion{OSImage: "compute", Version: version, Except: []inventory.ID{1}, RolledBack: new("00000000000000ff")},
		"drop":          inventory.DeleteVersion{Version: version},
	}[word]
}

// recordCommands returns the commands that record the results of canaries and the settings of boots, by word.
func (a *storyActor) recordCommands(version string) map[string]inventory.Command {
	inv := a.site.View()
	n, ok := inv.Node("n1")
	if !ok {
		n = &inventory.Node{}
	}
	trial := func(t inventory.Trial) inventory.Command {
		p := inv.Proof(version)
		p.Trials = append(slices.Clone(p.Trials), t)
		return inventory.RecordRollout{Proofs: []inventory.Proof{p}}
	}
	failure := func(f inventory.Failure) inventory.Command {
		f.Reason = "no SSH"
		return trial(inventory.Trial{Canaries: []inventory.Canary{{Node: n.ID, Failure: f}}})
	}
	sent := func(part string, boot uint64, digest string) inventory.Command {
		d := inventory.Digests{Shared: digest, Own: digest, Options: digest, Plan: digest, Files: part}
		r := inventory.SentRecord{Node: n.ID, Part: part, Boot: boot, At: a.now, Version: version, Digests: d}
		if part != inventory.SentSync {
			r.Machine = inv.StoredStatus(n.ID).Machine
		}
		for iface, address := range inv.AddressesOf(n) {
			if part == inventory.SentPlan {
				r.Addresses = append(r.Addresses, inventory.SentAddress{Interface: iface, Addr: address})
			}
		}
		return inventory.RecordStatus{Sent: []inventory.SentRecord{r}}
	}
	first := []inventory.SentAddress{{Interface: inventory.BootIF, Addr: addr("10.30.0.1")}} // for the first machine of the node
	seen := inventory.Sighting{Node: n.ID, MAC: n.MAC, Interface: inventory.BootIF, Addr: addr("10.30.0.77"), At: a.now}
	firmware := seen
	firmware.Firmware = true
	boot := inv.FinishedBoots(n.ID)
	trials := inventory.PromoteFiles{Revision: inv.Staging().Revision, Trials: []inventory.FileTrial{
		{Node: n.ID, Name: "n1", At: a.now, Drafts: map[string]string{"a": "b"}, Version: version, Failure: "no SSH"},
	}}
	for _, d := range inv.FileDrafts() {
		trials.Promoted = append(trials.Promoted, d.ID)
	}
	canary := inventory.Attempt{Node: n.ID, Revision: inv.Attempt(n.ID).Revision, Files: trials.Promoted, FailedUnits: []string{"a.service"}}
	return map[string]inventory.Command{
		"promote-files":   trials,
		"sync-promotes":   inventory.RecordRollout{Files: &trials},
		"stale-trials":    inventory.PromoteFiles{Revision: 99},
		"boot-promotes":   inventory.RecordRollout{Attempts: []inventory.Attempt{canary}, Files: &trials},
		"lost-ssh":        inventory.RecordStatus{SSH: []inventory.SSHRecord{{Node: n.ID, Reported: inv.StoredStatus(n.ID).Time, Lost: a.now}}},
		"seen":            inventory.RecordStatus{Sightings: []inventory.Sighting{seen}},
		"firmware":        inventory.RecordStatus{Sightings: []inventory.Sighting{firmware}},
		"first-plan":      inventory.RecordStatus{Sent: []inventory.SentRecord{{Node: n.ID, Part: inventory.SentPlan, Boot: boot, At: a.now, Addresses: first}}},
		"proven":          trial(inventory.Trial{BackAndHealthy: true}),
		"canary-promotes": inventory.RecordRollout{Promotions: []inventory.GroupVersion{{Group: n.Group, Version: version}}},
		"group-fails":     inventory.RecordRollout{Rollbacks: []inventory.GroupVersion{{Group: n.Group, Version: version}}},
		"holds":           inventory.RecordRollout{Attempts: []inventory.Attempt{{Node: n.ID, Revision: inv.Attempt(n.ID).Revision, System: inventory.System{Version: version}, Open: true, Holds: true}}},
		"unjudged":        failure(inventory.Failure{}),
		"failed":          failure(inventory.Failure{Suspect: inventory.SuspectVersion}),
		"failed-in-group": failure(inventory.Failure{Suspect: inventory.SuspectVersionInGroup, Group: n.Group}),
		"sent-script":     sent(inventory.SentScript, boot, "a"),
		"other-script":    sent(inventory.SentScript, boot, "b"),
		"sent-plan":       sent(inventory.SentPlan, boot, "a"),
		"other-plan":      sent(inventory.SentPlan, boot, "b"),
		"sent-sync":       sent(inventory.SentSync, max(boot, 1)-1, ""),
	}
}

// status returns the report for a word.
func (a *storyActor) status(word string) inventory.Status {
	switch word {
	case "address":
		return inventory.Status{Stage: inventory.StageAddress}
	case "script":
		return inventory.Status{Stage: inventory.StageRequest, Version: a.wanted()}
	case "local":
		return inventory.Status{Stage: inventory.StageRequest, Message: inventory.MessageLocalBoot}
	case "up", "down", "off":
		return inventory.Status{Up: word == "up", Off: word == "off", UpSince: a.now}
	case "shutdown":
		return inventory.Status{Shutdown: a.now}
	case "restart":
		return inventory.Status{UpSince: a.now, SwitchedOn: a.now}
	}
	return a.installerReport(word)
}

func (a *storyActor) wanted() string {
	inv := a.site.View()
	g, _ := inv.Group("compute")
	n, _ := inv.Node("n1")
	if v, err := inv.TargetVersion(g, n); err == nil {
		return v.ID
	}
	return ""
}

func (a *storyActor) installerReport(word string) inventory.Status {
	n, ok := a.site.View().Node("n1")
	if !ok {
		n = &inventory.Node{}
	}
	if word == "begin" {
		a.run++
		a.order = a.site.View().PendingReinstallation(n).Request
		a.version = a.wanted()
	}
	a.reports++
	s := inventory.Status{Stage: plan.StageSuccess, Run: fmt.Sprint("run", a.run), Number: a.reports, Version: a.version}
	disks := inventory.DiskStatus{Request: a.order, MAC: n.MAC, Bootable: true}
	switch word {
	case "begin":
		s.Stage = plan.StageRequest
	case "write":
		s.Stage = plan.StagePartScript
	case "download":
		s.Stage = plan.StageDownload
	case "postscript":
		s.Stage = plan.StagePostScript
	case "found":
		s.Stage = plan.StageFound
		s.Disks = disks
	case "custom":
		s.Stage = fmt.Sprint("install.step", a.reports)
	case "overtaken":
		s.Stage = plan.StagePartScript
		s.Number = 0
	case "old-write":
		s.Stage = plan.StagePartScript
		s.Run = "old"
	case "success":
		if a.format >= 10 {
			s.FinishedBoots = a.site.View().FinishedBoots(n.ID) + 1
			s.Problems, s.Topics = problem.Split([]problem.Problem{problem.New(problem.File, "/etc/motd", "cannot write /etc/motd")})
		}
	case "installed":
		s.Disks = disks
	case "finished": // as "installed", and ends the token
		s.Disks = disks
		s.FinishedBoots = a.site.View().FinishedBoots(n.ID) + 1
	case "scratch":
		s.Disks = inventory.DiskStatus{Request: a.order, MAC: n.MAC}
	case "first-installed": // from the first machine of the node
		s.Node = n.ID
		s.Disks = disks
	case "old-installed":
		s.Disks = disks
		s.Run = "old"
	case "fail":
		s.Disks = disks
		s.Failed = true
	default:
		a.t.Fatalf("a story has the unknown word %q", word)
	}
	return s
}
