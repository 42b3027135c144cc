package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

// promotions is the test's own record of the versions that each group may boot, the latest last.
type promotions map[string][]string

func (p promotions) with(version string, groups ...string) promotions {
	next := maps.Clone(p)
	for _, g := range groups {
		next[g] = append(slices.DeleteFunc(slices.Clone(p[g]), func(v string) bool { return v == version }), version)
	}
	return next
}

var groups = []string{"cpu", "gpu", "login"}

func (w *world) image() *inventory.OSImage {
	o, _ := w.machine.View().OSImage("compute")
	return o
}

// target returns the version for the nodes of a group that have no pin, or "".
func (w *world) target(group string) string {
	g, _ := w.machine.View().Group(group)
	if v, err := w.machine.View().IntendedVersion(g, nil); err == nil {
		return v.ID
	}
	return ""
}

func (w *world) stage() {
	w.logf("staged=yes")
	w.locked(func() { w.promoted = promotions{}.with(w.target("cpu"), groups...) })
	w.apply(`{"osimages": {"compute": {"staged": true}}}`)
}

// followPromotions updates the record after a command. Only an administrator, or a healthy canary of the group, may add a version.
func (w *world) followPromotions(c inventory.Command) {
	switch c := c.(type) {
	case inventory.PromoteVersion:
		for _, name := range groups {
			if g, _ := w.machine.View().Group(name); !slices.Contains(c.Except, g.ID) {
				w.promoted = w.promoted.with(c.Version, name)
			}
		}
	case inventory.UndoChange:
		w.promoted = w.beforeEntry[c.Entry]
	case inventory.RecordRollout:
		for _, p := range c.Promotions {
			g, _ := w.machine.View().GroupByID(p.Group)
			hasProved := func(h *host) bool {
				return h.group == g.Name && slices.Contains(h.canaryOf, p.Version) && slices.Contains(h.cameUp, p.Version)
			}
			if !slices.ContainsFunc(w.hosts, hasProved) {
				w.t.Errorf("version %s is promoted for group %s without a healthy canary", p.Version, g.Name)
			}
			if w.target(g.Name) == p.Version {
				w.promoted = w.promoted.with(p.Version, g.Name)
			}
		}
	}
}

// checkPromoted fails if an ordinary node loads a version that is not promoted for its group.
func (w *world) checkPromoted(h *host) {
	if w.promoted != nil && !w.isPinned(h) && !slices.Contains(h.canaryOf, h.version) && !slices.Contains(w.promoted[h.group], h.version) {
		w.t.Errorf("%s has loaded version %s, but only %v are promoted for group %s", h.name, h.version, w.promoted[h.group], h.group)
	}
}

func (w *world) isPinned(h *host) bool {
	n, _ := w.machine.View().Node(h.name)
	return n.Version != nil
}

// checkWaysBack fails if a build has deleted one of the last two good versions of the osimage or of a group. before is the state before the build.
func (w *world) checkWaysBack(before *inventory.Inventory) {
	inv := w.machine.View()
	lists := promotions{"any": slices.DeleteFunc(slices.Clone(w.versions), func(id string) bool { return !canary.IsProven(before.Proof(id)) })}
	if w.promoted != nil {
		lists = w.promoted
	}
	for group, ids := range lists {
		ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
			_, existed := before.Version(id)
			return !existed || w.image().IsRolledBack(id) || canary.FailedOn(inv, id) != ""
		})
		for _, id := range ids[max(0, len(ids)-2):] {
			if _, exists := inv.Version(id); !exists {
				w.t.Errorf("the build has deleted version %s, one of the last two for %s group", id, group)
			}
		}
	}
}

func (w *world) promote(version string) {
	w.logf("promote %s", version)
	w.locked(func() {
		w.changes++
		w.epoch++
		_ = w.try(inventory.PromoteVersion{OSImage: "compute", Version: version}) // it may be deleted or rolled back
	})
}

func (w *world) rollBack() {
	w.locked(func() {
		r, err := inventory.RollbackOf(w.machine.View(), "compute", "")
		if err != nil {
			return
		}
		w.logf("rollback to %s", r.To.ID)
		w.changes++
		w.epoch++
		w.do(r.Change())
	})
}

// undo reverts the last change, if it is a promotion, a rollback or a setting of the osimage.
func (w *world) undo() {
	w.locked(func() {
		for e := range w.machine.View().Entries() {
			if len(e.Changes) == 1 && e.Changes[0].Object == "osimage" && w.beforeEntry[e.ID] != nil {
				w.logf("undo of %s", e.Verb)
				w.changes++
				w.epoch++
				w.do(inventory.UndoChange{Entry: e.ID})
			}
			return
		}
	})
}

func (w *world) pin(h *host, version string) {
	w.logf("pin %s to %q", h.name, version)
	value := "null"
	if version != "" {
		value = `"` + version + `"`
	}
	w.apply(fmt.Sprintf(`{"nodes": {%q: {"version": %s}}}`, h.name, value))
}

// expectVersions compares the numbers of the builds that the hosts run.
func (w *world) expectVersions(want ...int) {
	w.t.Helper()
	var got []int
	for _, h := range w.hosts {
		got = append(got, slices.Index(w.versions, h.version)+1)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the hosts run the builds %v, want %v", got, want)
	}
}

// expectBoots restarts all hosts without a rollout.
func (w *world) expectBoots(want ...int) {
	w.t.Helper()
	w.powerOn(w.hosts...)
	w.expectVersions(want...)
}

// during runs a function while a command runs.
func (w *world) during(after time.Duration, do, command func()) {
	var colleague sync.WaitGroup
	colleague.Go(func() {
		time.Sleep(after)
		do()
	})
	command()
	colleague.Wait()
}

func (w *world) kill(selection string, o Options, after time.Duration) {
	p := w.newProcess()
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	w.during(after, func() { p.isKilled.Store(true); cancel() }, func() { p.redeploy(ctx, selection, o) })
}

func (w *world) expectWarning(pattern string) {
	w.t.Helper()
	w.printed = nil
	for _, warning := range canary.NewView(w.machine.View(), time.Now()).Warnings() {
		w.printed = append(w.printed, warning.Text)
	}
	w.expectText(pattern)
}

func oneByOne(flags string) Options {
	o := with(flags)
	o.Batch = 1
	return o
}

// In these stories, n1 to n3 are in the group cpu, and n4 is in the group gpu.
var stagingStories = map[string]func(w *world){
	"a canary promotes a draft for its group": func(w *world) {
		w.stage()
		w.build("")
		w.expectBoots(1, 1, 1, 1)
		w.expect("*", with("promoted"), "", "current current current current")
		w.expectText("version 0*2 is a draft for group cpu,gpu")
		w.expect("n1", with(""), "n1 reset", "redeployed")
		w.expectText("trying version 0*2")
		w.expectText("version 0*2 is promoted for group cpu")
		w.expectBoots(2, 2, 2, 1)
		w.expectCanaries("*", with("no-canary"), "n4")
		w.expectBoots(2, 2, 2, 2)
	},
	"groups with the same settings need their own canaries": func(w *world) {
		w.apply(`{"groups": {"gpu": {"kernopts": ""}}}`)
		w.stage()
		w.build("")
		w.expectCanaries("*", with(""), "n1", "n4")
	},
	"a group tries the version of another group, although a newer draft exists": func(w *world) {
		w.stage()
		w.build("")
		w.expectCanaries("n[1-3]", with(""), "n1")
		w.build("kernel")
		o := with("")
		o.Version = w.versions[0]
		w.expect("n1", o, "", "pending; version 0*1 is not a draft for group 'cpu'.*")
		o.Version = w.versions[1]
		w.pin(w.hosts[0], w.versions[1])
		w.expect("n1", o, "", "skipped.*")
		w.expectCanaries("*", o, "n4")
		w.expectBoots(2, 2, 2, 2)
	},
	"the advised rollback changes no other group": func(w *world) {
		w.stage()
		w.build("")
		w.expectCanaries("n4", with(""), "n4")
		w.build("sshd")
		w.promote(w.versions[2])
		w.expect("n[1-3]", with(""), "n1 reset", n1Fails)
		w.expectWarning("rollback compute --to 0*2")
		w.locked(func() {
			r, _ := inventory.RollbackOf(w.machine.View(), "compute", w.versions[1])
			w.do(r.Change())
		})
		w.expectBoots(1, 1, 1, 2)
	},
	"a node that a rollback meets in its firmware counts as restarted": func(w *world) {
		w.stage()
		w.build("")
		w.during(24*time.Second, w.rollBack, func() {
			w.expect("n[1-3]", oneByOne(""), "n1 reset, n2 reset", "redeployed redeployed pending; version 0*2 has been rolled back")
		})
		w.expectVersions(2, 1, 1, 1)
	},
	"a broken machine of another group does not block the way back": func(w *world) {
		w.apply(`{"groups": {"gpu": {"kernopts": ""}}}`)
		w.stage()
		w.build("")
		w.expectCanaries("n[1-3]", with(""), "n1")
		w.hosts[3].isDefective = true
		w.expect("n4", with(""), "n4 reset", "failed .*")
		w.build("")
		w.expectCanaries("n[1-3]", with(""), "n1")
		w.rollBack()
		w.expectCanaries("n[1-3]", with("promoted"))
		w.expectVersions(2, 2, 2, 2)
	},
	"a canary that has gone back keeps the good version": func(w *world) {
		w.build("sshd")
		w.expect("n1", with(""), "n1 reset", "failed .*")
		w.pin(w.hosts[0], w.versions[0])
		w.expect("n1", with(""), "n1 reset", "redeployed")
		w.pin(w.hosts[0], "")
		w.expectBoots(1, 1, 1, 1)
	},
	"all canaries must return": func(w *world) {
		w.stage()
		w.build("")
		w.hosts[1].isDefective = true
		two := with("")
		two.Canaries = 2
		w.expect("n[1-3]", two, "n1 reset, n2 reset", "redeployed failed .* pending; the canary n2 has failed")
		w.expectText("version 0*2 is not promoted for group cpu")
		w.expectBoots(1, 2, 1, 1)
	},
	"a pinned node promotes nothing": func(w *world) {
		w.stage()
		w.build("")
		w.pin(w.hosts[3], w.versions[1])
		w.expect("n4", with(""), "n4 reset", "redeployed")
		w.pin(w.hosts[3], "")
		if w.target("gpu") != w.versions[0] {
			w.t.Error("the draft is promoted")
		}
		w.expect("n4", with(""), "n4 reset", "redeployed") // or its next boot would take it back
		w.expectBoots(1, 1, 1, 2)
	},
	"a failed draft stays with its canary": func(w *world) {
		w.stage()
		w.build("sshd")
		w.expect("n[1-3]", with(""), "n1 reset", n1Fails)
		w.expectWarning("version 0*2 .* has failed on n1, so other nodes boot the last good version of their group. .*rollback compute --to 0*1")
		w.expectBoots(2, 1, 1, 1)
		w.expect("*", with("promoted"), "n1 reset", "redeployed current current current")
		w.expectBoots(1, 1, 1, 1)
		w.build("sshd") // a colleague's build with the same fault
		w.expectBoots(1, 1, 1, 1)
	},
	"a failure withholds a promoted version": func(w *world) {
		w.stage()
		w.build("")
		w.build("sshd")
		w.promote(w.versions[2])
		w.expect("n[1-3]", with(""), "n1 reset", n1Fails)
		w.expectBoots(3, 1, 1, 1)
	},
	"a rollback passes over drafts": func(w *world) {
		w.stage()
		w.build("")
		w.build("")
		w.expectCanaries("*", with(""), "n1", "n4")
		for range 4 {
			w.build("")
		}
		w.rollBack()
		w.expect("*", with(""), "n1 reset, n2 reset, n3 reset, n4 reset", "redeployed redeployed redeployed redeployed")
		w.expectVersions(1, 1, 1, 1)
	},
	"a rollback returns to a version from before the staging": func(w *world) {
		w.build("")
		w.expectCanaries("*", with(""), "n1", "n4")
		w.stage()
		w.rollBack()
		w.expectBoots(1, 1, 1, 1)
		w.undo()
		w.expectBoots(2, 2, 2, 2)
	},
	"builds keep the last proven versions": func(w *world) {
		w.expectCanaries("*", with("force"), "n1", "n4")
		w.build("sshd")
		w.expectBoots(2, 2, 2, 2)
		for range 4 {
			w.build("sshd")
		}
		if _, exists := w.machine.View().Version(w.versions[0]); !exists {
			w.t.Error("the only working version is deleted")
		}
	},
	"a build does not change a rollout": func(w *world) {
		w.build("")
		w.during(2*time.Second, func() { w.build("kernel") }, func() {
			w.expect("*", oneByOne(""), "n1 reset, n2 reset, n3 reset, n4 reset", "redeployed redeployed redeployed redeployed")
		})
		w.expectVersions(2, 2, 2, 2)
	},
	"a build does not change the rollout of a draft": func(w *world) {
		w.stage()
		w.build("")
		w.during(2*time.Second, func() { w.build("kernel") }, func() {
			w.expect("*", oneByOne(""), "n1 reset, n2 reset, n3 reset, n4 reset", "redeployed redeployed redeployed redeployed")
		})
		w.expectBoots(2, 2, 2, 2)
	},
	"a rollout takes no newer version away": func(w *world) {
		w.build("")
		w.during(2*time.Second, func() { w.build(""); w.reset(true, w.hosts[2]) }, func() {
			w.expect("n[1-3]", oneByOne(""), "n1 reset, n2 reset", "redeployed redeployed skipped.*")
		})
		w.expectVersions(2, 2, 3, 1)
	},
	"a rollback stops a rollout": func(w *world) {
		w.build("")
		w.during(10*time.Second, w.rollBack, func() {
			w.expect("n[1-3]", with(""), "n1 reset", "redeployed pending pending; version 0*2 has been rolled back")
		})
		w.build("")
		w.during(10*time.Second, w.rollBack, func() { w.expect("n2", with(""), "n2 reset", "redeployed; version 0*3 has been rolled back") })
	},
	"the undo of a promotion stops a rollout": func(w *world) {
		w.stage()
		w.build("")
		w.during(30*time.Second, w.undo, func() {
			w.expect("n[1-3]", oneByOne(""), "n1 reset, n2 reset", "redeployed redeployed pending; version 0*2 is no longer promoted for group 'cpu'")
		})
		w.expectBoots(1, 1, 1, 1)
	},
	"a killed command holds its version only for minutes": func(w *world) {
		w.build("")
		w.kill("n1", with(""), 2*time.Second)
		w.build("")
		time.Sleep(4 * time.Minute)
		w.expectBoots(3, 3, 3, 3)
	},
	"the heads record the failure of a canary without its command": func(w *world) {
		for _, fault := range []string{"script", "kernel", "command"} {
			for _, end := range []func(string, Options, time.Duration){w.kill, w.interrupt} {
				w.build(fault)
				end("n[1-3]", with(""), 2*time.Second)
				time.Sleep(10 * time.Minute)
				w.expectWarning("has failed on n1, so other nodes boot version 0*1")
				w.expectBoots(len(w.versions), 1, 1, 1)
				w.rollBack()
				w.expect("n1", with(""), "n1 reset", "redeployed")
			}
		}
	},
	"the status names a canary without a result": func(w *world) {
		w.stage()
		w.build("")
		w.interrupt("n[1-3]", with(""), 2*time.Second)
		time.Sleep(time.Hour)
		w.expectWarning("the canary n1 had not passed its test with version 0*2")
		w.expectVersions(2, 1, 1, 1)
		w.expect("n[1-3]", with(""), "n2 reset, n3 reset", "(redeployed|current) redeployed redeployed")
		w.expectBoots(2, 2, 2, 1)
	},
}

func TestStagingStories(t *testing.T) {
	for name, story := range stagingStories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newWorld(t, 0, 4, 1)) })
		})
	}
}
