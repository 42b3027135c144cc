package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

// versionSite plays steps about the osimages i and j, and the groups a and b of i. Node n is in group a. Versions have one digit, and those
// from 8 on belong to j.
type versionSite struct {
	*site
	t       *testing.T
	format  int
	entries map[string]uint64 // the last log entry of each step
}

func versionID(digit string) string { return fmt.Sprintf("%016s", digit) }

// playVersions plays steps that are separated by commas. A step that begins with "!" must be refused. A step that begins with "=" has the
// expected result of [versionSite.histories].
func playVersions(t *testing.T, format int, steps string) *versionSite {
	t.Helper()
	s := &versionSite{site: &site{Machine: fsm.New()}, t: t, format: format, entries: map[string]uint64{}}
	first, err := inventory.Decode(newSite(t).log[0])
	if err != nil {
		t.Fatal(err)
	}
	s.send(first.Command)
	s.send(applying(`{"osimages": {"i": {"path": "/i"}, "j": {"path": "/j"}}, "groups": {"a": {"osimage": "i"}, "b": {"osimage": "i"}},
		"nodes": {"n": {"group": "a"}}}`))
	for step := range strings.SplitSeq(steps, ", ") {
		s.play(step)
	}
	return s
}

func applying(format string, args ...any) inventory.Command {
	return inventory.Apply{Document: kit.Document(fmt.Sprintf(format, args...))}
}

func (s *versionSite) send(c inventory.Command) inventory.Result {
	c, err := kit.Translate(s.View(), c)
	if err != nil {
		s.t.Fatal(err)
	}
	s.index++
	data, err := inventory.Envelope{Version: s.format, At: s.now(), By: "ann", Command: c}.Encode()
	if err != nil {
		s.t.Fatal(err)
	}
	return s.Apply(&raft.Log{Index: s.index, Data: data}).(inventory.Result)
}

func (s *versionSite) now() time.Time { return epoch.Add(time.Duration(s.index) * time.Hour) }

func (s *versionSite) play(step string) {
	s.t.Helper()
	if want, isCheck := strings.CutPrefix(step, "= "); isCheck {
		if got := s.histories(); got != want {
			s.t.Fatalf("got %s, want %s", got, want)
		}
		return
	}
	step, mustFail := strings.CutPrefix(step, "!")
	r := s.send(s.command(step))
	if (r.Error != nil) != mustFail {
		s.t.Fatalf("%s: error %v, with %s", step, r.Error, s.histories())
	}
	if r.Entry != 0 {
		s.entries[step] = r.Entry
	}
	if err := consistent(s.View()); err != nil {
		s.t.Fatalf("%s: %v", step, err)
	}
}

func (s *versionSite) command(step string) inventory.Command {
	verb, rest, _ := strings.Cut(step, " ")
	arg, second, _ := strings.Cut(rest, " ")
	id, image := versionID(arg), "i"
	if arg >= "8" {
		image = "j"
	}
	ofGroup := []inventory.GroupVersion{{Version: id}}
	if g, exists := s.View().Group(second); exists {
		ofGroup[0].Group = g.ID
	}
	trial := func(t inventory.Trial) inventory.Command {
		p := s.View().Proof(id)
		p.Trials = []inventory.Trial{t}
		return inventory.RecordRollout{Proofs: []inventory.Proof{p}}
	}
	switch verb {
	case "build":
		return generator{}.publish(id, image, s.now())
	case "pack":
		return promoting(generator{}.publish(id, image, s.now()))
	case "boot", "abort":
		status := inventory.Status{Stage: plan.StageSuccess, Failed: verb == "abort", Version: id, Time: s.now(), Head: "h1"}
		if verb == "boot" {
			status.FinishedBoots = s.index
		}
		return inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n", Status: status}}}
	case "off":
		return inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n", Off: true, UpSince: s.now(), Time: s.now(), Head: "h1"}}}
	case "promote":
		return inventory.PromoteVersion{OSImage: image, Version: id}
	case "canary":
		return inventory.RecordRollout{Promotions: ofGroup}
	case "failures":
		return inventory.RecordRollout{Rollbacks: ofGroup}
	case "rollback":
		c := inventory.RollBack{OSImage: image}
		for _, digit := range arg {
			c.Versions = append(c.Versions, versionID(string(digit)))
		}
		return c
	case "drop":
		return inventory.DeleteVersion{Version: id}
	case "hold":
		return inventory.RecordHolder{Version: id, Head: "h1", Held: true}
	case "restore":
		return inventory.AdoptCluster{Head: inventory.Head{Name: "h1", Key: "new", Address: addr("10.30.255.254")}, Forget: true}
	case "group": // NAME IMAGE
		return applying(`{"groups": {%q: {"osimage": %q}}}`, arg, second)
	case "image":
		return applying(`{"osimages": {%q: {"path": "/%[1]s"}}}`, arg)
	case "clone":
		return kit.CloneGroup{Name: arg, To: second}
	case "delete":
		return kit.Delete(arg, second)
	case "set":
		return applying(`{"%ss": {%q: {"kernopts": "quiet"}}}`, arg, second)
	case "pin":
		return applying(`{"groups": {%q: {"version": %q}}}`, second, id)
	case "undo":
		if s.entries[rest] == 0 {
			s.t.Fatalf("%s has no log entry", rest)
		}
		return inventory.UndoChange{Entry: s.entries[rest]}
	case "stage":
		return applying(`{"osimages": {"i": {"staged": true}}}`)
	case "withdraw":
		return applying(`{"osimages": {"i": {"withdrawn+": %q}}}`, id)
	case "proven":
		return trial(inventory.Trial{BackAndHealthy: true})
	case "failed": // VERSION [GROUP]
		f := inventory.Failure{Reason: "no SSH", Suspect: inventory.SuspectVersion, Group: ofGroup[0].Group}
		if second != "" {
			f.Suspect = inventory.SuspectVersionInGroup
		}
		return trial(inventory.Trial{Canaries: []inventory.Canary{{Node: 1, Failure: f}}})
	case "upgrade":
		s.format = inventory.FormatVersion
		return inventory.Advance{}
	}
	s.t.Fatalf("unknown step %q", step)
	return nil
}

// histories returns the history of each group and that for new groups of i, and then the versions of i in the order of their builds. A
// rolled-back version has a minus.
func (s *versionSite) histories() string {
	inv := s.View()
	digit := func(id string) string { return strings.TrimLeft(id, "0") }
	o, _ := inv.OSImage("i")
	forNew := o.NewGroup()
	forNew.Name = "new"
	var text strings.Builder
	for _, g := range append(slices.Collect(inv.Groups()), forNew) {
		text.WriteString(g.Name + ":")
		for _, p := range inv.Promotions(g) {
			text.WriteString(digit(p.Version))
		}
		text.WriteString(" ")
	}
	text.WriteString("of ")
	for _, v := range slices.Backward(inv.SortedVersions(o.ID)) {
		if o.IsRolledBack(v.ID) {
			text.WriteString("-")
		}
		text.WriteString(digit(v.ID))
	}
	return text.String()
}

func TestVersionsOfGroups(t *testing.T) {
	const (
		inUse = "build 1, boot 1, off, "
		split = inUse + "pack 2, build 3, canary 3 a, = a:123 b:12 new:123 of 123, "
	)
	for name, steps := range map[string]string{
		"first builds":          "build 1, abort 1, build 2, = a:12 b:12 new:12 of 12, boot 2, build 3, = a:12 b:12 new:12 of 123",
		"use of another image":  "build 1, build 8, boot 8, build 2, = a:12 b:12 new:12 of 12",
		"use of a lost version": "build 1, build 2, boot 1, off, drop 1, build 3, = a:2 b:2 new:2 of 23",
		"build after a restore": inUse + "restore, build 2, build 3, = a:12 b:12 new:12 of 123",
		"files after a restore": inUse + "restore, !promote 1, hold 1, build 2, = a:1 b:1 new:1 of 12",

		"promotion for all":   inUse + "build 2, !promote 3, promote 2, promote 2, pack 3, pack 3, = a:123 b:123 new:123 of 123",
		"earlier version":     split + "promote 1, = a:231 b:21 new:231 of 123, canary 2 b, = a:231 b:21 new:231 of 123",
		"repeated canary":     split + "canary 3 a, canary 3 b, canary 3 b, = a:123 b:123 new:123 of 123",
		"late canary":         inUse + "build 2, pack 3, canary 2 a, build 4, rollback 4, canary 4 a, build 8, canary 8 a, = a:13 b:13 new:13 of 123-4",
		"new group and clone": split + "group c i, clone b d, = a:123 b:12 c:123 d:123 new:123 of 123",
		"change of the image": split + "build 8, group b j, = a:123 b:8 new:123 of 123, group b i, = a:123 b:123 new:123 of 123",
		"image without build": inUse + "group b j, = a:1 b: new:1 of 1, build 8, = a:1 b:8 new:1 of 1",

		"rollback":             split + "rollback 3, rollback 3, = a:12 b:12 new:12 of 12-3, rollback 2, !rollback 1, = a:1 b:1 new:1 of 1-2-3",
		"rollback of two":      split + "rollback 23, = a:1 b:1 new:1 of 1-2-3",
		"group loses all":      inUse + "build 2, canary 2 a, rollback 1, = a:2 b:2 new:2 of -12",
		"end of a rollback":    split + "rollback 3, pack 3, = a:12 b:12 new:12 of 12-3, promote 3, = a:123 b:123 new:123 of 123",
		"failures":             split + "failures 3 b, failures 3 a, failures 3 a, = a:12 b:12 new:12 of 123, canary 3 a, = a:123 b:12 new:123 of 123",
		"failures in one":      inUse + "pack 2, failures 2 a, failures 1 a, = a:1 b:12 new:12 of 12, failures 2 b, = a:1 b:1 new:1 of 12",
		"old ID is a draft":    inUse + "pack 2, build 1, = a:12 b:12 new:12 of 21, canary 1 a, = a:21 b:12 new:21 of 21",
		"present ID again":     inUse + "build 2, build 1, pack 1, = a:1 b:1 new:1 of 21",
		"old ID with promote":  inUse + "pack 2, pack 1, = a:21 b:21 new:21 of 21, rollback 1, = a:2 b:2 new:2 of 2-1",
		"drafts do not pile":   inUse + "build 2, build 3, build 4, build 5, = a:1 b:1 new:1 of 1345",
		"three of each group":  split + "build 4, canary 4 a, build 5, canary 5 a, build 6, canary 6 a, build 7, = a:12456 b:12 new:12456 of 124567",
		"pinned and running":   "build 1, boot 1, pack 2, pin 2 b, pack 3, pack 4, pack 5, pack 6, = a:12456 b:12456 new:12456 of 12456",
		"deletion of versions": split + "build 4, !drop 3, !drop 2, drop 4, drop 1, = a:23 b:2 new:23 of 23",

		"undo of a promotion":       inUse + "build 2, promote 2, undo promote 2, = a:1 b:1 new:1 of 12, undo undo promote 2, = a:12 b:12 new:12 of 12",
		"undo of a canary":          split + "undo canary 3 a, = a:12 b:12 new:12 of 123",
		"undo of an overtaken one":  split + "pack 4, !undo canary 3 a, !undo pack 4",
		"undo of a rollback":        split + "rollback 3, group c i, undo rollback 3, = a:123 b:12 c:12 new:123 of 123",
		"undo of a rollback's end":  split + "rollback 3, promote 3, group c i, !undo promote 3, undo group c i, undo promote 3, = a:12 b:12 new:12 of 12-3",
		"undo of settings":          split + "set group b, set osimage i, pack 4, rollback 3, undo set group b, undo set osimage i, = a:124 b:124 new:124 of 12-34",
		"undo of an image change":   split + "build 8, group a j, pack 9, rollback 3, pack 4, undo group a j, = a:12 b:124 new:124 of 12-34",
		"undo of a deletion":        split + "delete group b, rollback 2, undo delete group b, = a:13 b:1 new:13 of 1-23",
		"undo after the retention":  inUse + "delete group b, pack 2, pack 3, pack 4, undo delete group b, = a:234 b:234 new:234 of 234",
		"undo of a new group":       inUse + "group c i, pack 2, undo group c i, = a:12 b:12 new:12 of 12",
		"undo of a new image":       "delete osimage j, image j, build 8, undo image j, !promote 8",
		"undo of a deleted osimage": "build 8, boot 8, off, build 9, delete osimage j, undo delete osimage j, group b j, = a: b:8 new: of ",
	} {
		t.Run(name, func(t *testing.T) { playVersions(t, inventory.FormatVersion, steps) })
	}
}

func TestLogOfVersions(t *testing.T) {
	s := playVersions(t, inventory.FormatVersion, "build 1, boot 1, build 2, canary 2 a, failures 2 a, promote 1, promote 2, rollback 2")
	for step, want := range map[string]string{"boot 1": "", "canary 2 a": "promote-version", "failures 2 a": "roll-back", "promote 1": "", "rollback 2": "roll-back"} {
		got := ""
		if e, exists := s.View().Entry(s.entries[step]); exists {
			got = e.Verb
		}
		if got != want {
			t.Errorf("%s is logged as %q, want %q", step, got, want)
		}
	}
	if v, _ := s.View().Version(versionID("2")); v.Author != "ann" {
		t.Errorf("the author is %q", v.Author)
	}
}

// TestUpgradeOfVersions plays steps in format 11, and others after the upgrade. The upgrade changes no version of a group, and is not logged.
func TestUpgradeOfVersions(t *testing.T) {
	const ran = "build 1, proven 1, build 2, proven 2, "
	for name, tc := range map[string]struct{ before, boots, after string }{
		"never booted":       {"build 1, build 2", "22", "build 3, = a:123 b:123 new:123 of 123"},
		"unstaged":           {ran + "build 3", "33", "build 4, = a:123 b:123 new:123 of 1234, rollback 3, = a:12 b:12 new:12 of 12-34"},
		"installed":          {"build 1, boot 1", "11", "build 2, = a:1 b:1 new:1 of 12"},
		"untried in between": {"build 1, proven 1, build 2, build 3", "33", "rollback 3, = a:1 b:1 new:1 of 12-3"},
		"failed newest":      {ran + "build 3, failed 3", "22", "= a:12 b:12 new:12 of 123, drop 3, build 4, = a:12 b:12 new:12 of 124"},
		"failed in a group":  {ran + "build 3, failed 3 a", "23", "= a:12 b:123 new:123 of 123, canary 3 a, = a:123 b:123 new:123 of 123"},
		"withdrawn":          {ran + "build 3, withdraw 3", "22", "!undo withdraw 3, pack 3, rollback 2, = a:1 b:1 new:1 of 1-2-3"},
		"staged":             {"build 1, proven 1, stage, build 2, promote 2, build 3", "22", "!undo promote 2, !undo stage, canary 3 b, = a:12 b:123 new:123 of 123"},
		"staged for a group": {"build 1, proven 1, stage, build 2, canary 2 a", "21", "!undo canary 2 a, = a:12 b:1 new:12 of 12, rollback 2, = a:1 b:1 new:1 of 1-2"},
		"staged and back":    {ran + "stage, build 3, promote 3, promote 2", "22", "= a:32 b:32 new:32 of 123, canary 3 a, = a:23 b:32 new:23 of 123"},
		"settings":           {ran + "set osimage i, set group a, stage", "22", "pack 3, undo set osimage i, undo set group a, = a:23 b:23 new:23 of 123"},
		"deletions":          {ran + "build 8, build 9, delete osimage j, delete group b", "2", "undo delete group b, undo delete osimage j, group a j, = a:89 b:12 new:12 of 12"},
	} {
		t.Run(name, func(t *testing.T) {
			s := playVersions(t, 11, tc.before)
			entries := len(slices.Collect(s.View().Entries()))
			s.checkBoots(tc.boots)
			s.play("upgrade")
			s.checkBoots(tc.boots)
			if len(slices.Collect(s.View().Entries())) != entries {
				t.Error("the upgrade has a log entry")
			}
			for step := range strings.SplitSeq(tc.after, ", ") {
				s.play(step)
			}
		})
	}
}

// checkBoots compares the version of each group with a digit.
func (s *versionSite) checkBoots(want string) {
	s.t.Helper()
	for i, g := range slices.Collect(s.View().Groups()) {
		if v, err := s.View().TargetVersion(g, nil); err != nil || v.ID != versionID(want[i:i+1]) {
			s.t.Errorf("in format %d, the groups do not boot %s: %s, %v", s.format, want, s.histories(), err)
		}
	}
}
