package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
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

func (p promotions) without(versions []string, groups ...string) promotions {
	next := maps.Clone(p)
	for _, g := range groups {
		next[g] = slices.DeleteFunc(slices.Clone(p[g]), func(v string) bool { return slices.Contains(versions, v) })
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

// latest returns the version of a group by the test's own record.
func (w *world) latest(group string) string {
	for _, id := range slices.Backward(w.promoted[group]) {
		if v, exists := w.machine.View().Version(id); exists && v.Ready {
			return id
		}
	}
	return ""
}

// followPromotions updates the record after a command. Only an administrator, or a healthy canary of the group, may add a version.
func (w *world) followPromotions(c inventory.Command) {
	switch c := c.(type) {
	case inventory.PublishVersion:
		if c.Promote {
			w.promoted = w.promoted.with(c.Version.ID, groups...)
		}
	case inventory.PromoteVersion:
		w.promoted = w.promoted.with(c.Version, groups...)
	case inventory.RollBack:
		losers := slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return !slices.Contains(c.Versions, w.latest(g)) })
		w.promoted = w.promoted.without(c.Versions, groups...)
		for _, g := range losers {
			if w.latest(g) == "" { // it gets what was promoted for another group
				w.promoted = w.promoted.with(w.image().Promoted.Last(), g)
			}
		}
	case inventory.UndoChange:
		w.promoted = w.beforeEntry[c.Entry]
	case inventory.RecordRollout:
		w.followRollout(c)
	}
	for _, g := range groups {
		if w.target(g) != w.latest(g) {
			w.t.Errorf("after %s, group %s has version %s, and not the last of %v", inventory.Verb(c), g, w.target(g), w.promoted[g])
		}
	}
}

func (w *world) followRollout(c inventory.RecordRollout) {
	for _, p := range c.Promotions {
		g, _ := w.machine.View().GroupByID(p.Group)
		hasProved := func(h *host) bool {
			return h.group == g.Name && slices.Contains(h.canaryOf, p.Version) && slices.Contains(h.cameUp, p.Version)
		}
		if !slices.ContainsFunc(w.hosts, hasProved) {
			w.t.Errorf("version %s is promoted for group %s without a healthy canary", p.Version, g.Name)
		}
		if w.target(g.Name) == p.Version { // a rollback may have come first
			w.promoted = w.promoted.with(p.Version, g.Name)
		}
	}
	for _, r := range c.Rollbacks {
		if g, _ := w.machine.View().GroupByID(r.Group); w.target(g.Name) != w.latest(g.Name) {
			w.logf("group %s leaves version %s", g.Name, r.Version)
			w.changes++
			w.promoted = w.promoted.without([]string{r.Version}, g.Name)
		}
	}
}

// checkTurn fails if an ordinary node has got a turn with a version that was never promoted for its group.
func (w *world) checkTurn(h *host, isPlan bool) {
	n, _ := w.machine.View().Node(h.name)
	version := w.machine.View().Attempt(n.ID).System.Version
	wasPromoted := slices.ContainsFunc(w.afterLog, func(p promotions) bool { return slices.Contains(p[h.group], version) })
	if !isPlan && version != "" && !wasPromoted && !w.isPinned(h) && !slices.Contains(h.canaryOf, version) {
		w.t.Errorf("%s has got a turn with version %s, but only %v are promoted for group %s", h.name, version, w.promoted[h.group], h.group)
	}
}

// checkPromoted fails if a node loads another version than that of its pin, its turn or its group.
func (w *world) checkPromoted(h *host) {
	n, _ := w.machine.View().Node(h.name)
	turn := w.machine.View().Attempt(n.ID)
	isOfTurn := turn.Holds && turn.System.Version == h.version
	if !w.isPinned(h) && !isOfTurn && h.version != w.latest(h.group) {
		w.t.Errorf("%s has loaded version %s, but group %s has the versions %v", h.name, h.version, h.group, w.promoted[h.group])
	}
}

func (w *world) isPinned(h *host) bool {
	n, _ := w.machine.View().Node(h.name)
	return n.Version != nil
}

// checkWaysBack fails if a build has deleted one of the last three versions of a group. before is the state before the build.
func (w *world) checkWaysBack(before *inventory.Inventory) {
	for group, ids := range w.promoted {
		for _, id := range ids[max(0, len(ids)-3):] {
			_, existed := before.Version(id)
			if _, exists := w.machine.View().Version(id); existed && !exists {
				w.t.Errorf("the build has deleted version %s, one of the last three of group %s", id, group)
			}
		}
	}
}

func (w *world) promote(version string) {
	w.logf("promote %s", version)
	w.locked(func() {
		w.changes++
		w.epoch++
		_ = w.try(inventory.PromoteVersion{OSImage: "compute", Version: version}) // it may be deleted
	})
}

func (w *world) rollBack() { w.rollBackTo("") }

func (w *world) rollBackTo(version string) {
	w.locked(func() {
		if r, err := canary.RollbackOf(w.machine.View(), w.image(), version); err == nil {
			w.logf("rollback of %v", r.Versions)
			w.changes++
			w.epoch++
			w.do(r)
		}
	})
}

// undo reverts the last change, if it is a promotion, a rollback or a setting of the osimage.
func (w *world) undo() {
	w.locked(func() {
		for e := range w.machine.View().Entries() {
			isOther := func(c inventory.Change) bool { return c.Object != "osimage" && c.Object != "group" }
			if !slices.ContainsFunc(e.Changes, isOther) && w.beforeEntry[e.ID] != nil {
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
	for _, warning := range canary.NewView(w.machine.View(), time.Now(), nil).Warnings() {
		w.printed = append(w.printed, warning.Text)
	}
	w.expectText(pattern)
}

func oneByOne(flags string) Options {
	o := with(flags)
	o.Batch = 1
	return o
}

// trying returns the options with --version for the last build.
func (w *world) trying(flags string) Options {
	o := with(flags)
	o.Version = w.versions[len(w.versions)-1]
	return o
}

const (
	bothGroups = "%cpu,%gpu"
	cpuFails   = n1Fails + "; luna node redeploy n1"
)

// In these stories, n1 to n3 are in the group cpu, and n4 is in the group gpu.
var versionStories = map[string]func(w *world){
	"a canary promotes a draft for its group": func(w *world) {
		w.draft("")
		w.expectBoots(1, 1, 1, 1)
		w.expect("n1", w.trying(""), "n1 reboot", "redeployed")
		w.expectText(`trying the draft 0*2 \(built by eva\)`)
		w.expectText("version 0*2 is promoted for group cpu")
		w.expectBoots(2, 2, 2, 1)
		w.expectCanaries(bothGroups, with("no-canary"), "n4")
		w.expectBoots(2, 2, 2, 2)
	},
	"only a whole group chooses the newest draft": func(w *world) {
		w.draft("")
		for _, selection := range []string{"*", "n[1-4]", "%cpu&n*,n4"} {
			w.expect(selection, with(""), "", "current current current current")
			w.expectText("staying on the promoted version, although 0*2 .* is a draft for group cpu,gpu")
		}
		for _, flags := range []string{"promoted", "settings"} {
			w.expect(bothGroups, with(flags), "", "current current current current")
		}
		w.expect("%cpu,-n1,n4", with(""), "n2 reboot, n3 reboot", "redeployed redeployed current")
		w.expectBoots(2, 2, 2, 1)
	},
	"the status follows a rollout to its end, but no dry run": func(w *world) {
		w.draft("")
		for _, step := range [][2]string{{"dry-run", ""}, {"", "0/3 1/3 3/3"}} {
			p := w.newProcess()
			p.redeploy(w.t.Context(), "%cpu", with(step[0]))
			if got := strings.Join(slices.Compact(p.shown), " "); got != step[1] {
				w.t.Errorf("%s: the status has shown %q, want %q", step[0], got, step[1])
			}
		}
	},
	"an operator chooses no draft": func(w *world) {
		w.draft("")
		operator := w.newProcess()
		operator.isOperator = true
		if report, ok := operator.redeploy(w.t.Context(), bothGroups, with("force")); !ok {
			w.t.Error(summary(report))
		}
		if _, err := Run(w.t.Context(), operator, "n1", w.trying(""), func(string) {}); !errors.Is(err, inventory.ErrDenied) {
			w.t.Errorf("--version: %v", err)
		}
		w.expectBoots(1, 1, 1, 1)
	},
	"groups with the same settings need their own canaries": func(w *world) {
		w.apply(`{"groups": {"gpu": {"kernopts": ""}}}`)
		w.draft("")
		w.expectCanaries(bothGroups, with(""), "n1", "n4")
	},
	"a group tries the version of another group, although a newer draft exists": func(w *world) {
		w.draft("")
		o := w.trying("")
		w.expectCanaries("%cpu", with(""), "n1")
		w.draft("kernel")
		older := with("")
		older.Version = w.versions[0]
		w.expect("n1", older, "", "; --version 0*1 names no single draft for group 'cpu'.*")
		w.pin(w.hosts[0], w.versions[1])
		w.expect("n1", o, "", "skipped.*")
		w.expectCanaries("*", o, "n4")
		w.expectBoots(2, 2, 2, 2)
	},
	"a rollback leaves other groups and drafts alone": func(w *world) {
		w.draft("")
		w.expectCanaries(bothGroups, with(""), "n1", "n4")
		w.draft("")
		earlier := w.trying("")
		w.draft("")
		w.expectCanaries("%cpu", with(""), "n1")
		w.rollBack()
		w.expect(bothGroups, with(""), "n1 reboot, n2 reboot, n3 reboot", "redeployed redeployed redeployed current")
		w.expectVersions(2, 2, 2, 2)
		w.expectCanaries("n1", earlier, "n1")
		w.expectBoots(3, 3, 3, 2)
	},
	"each group returns to its own version, and the advice spares the others": func(w *world) {
		w.draft("")
		w.expectCanaries("%cpu", with(""), "n1")
		w.build("sshd")
		w.expect("n4", with(""), "n4 reboot", "failed .*")
		w.expectWarning("has failed on n4.*: luna osimage rollback compute$")
		w.rollBackTo(w.versions[1])
		w.expectBoots(2, 2, 2, 1)
	},
	"the check of a failed draft does not count against the promoted version": func(w *world) {
		w.draft("check")
		w.expect("%cpu", with("check"), "n1 reboot", cpuFails)
		w.locked(func() { w.faults[w.versions[0]] = "check" })
		w.expect("n1", with("check force"), "n1 reboot", "failed .*")
		if nodes := canary.FailedOn(w.machine.View(), w.versions[0]); nodes != "" {
			w.t.Errorf("the promoted version has failed on %s", nodes)
		}
	},
	"a rollback gives no group a draft": func(w *world) {
		w.draft("kernel")
		w.build("")
		w.rollBackTo(w.versions[1])
		w.expectBoots(3, 3, 3, 3)
	},
	"the status advises the rollback of a promoted version that has failed": func(w *world) {
		w.build("sshd")
		w.expect("n[1-3]", with(""), "n1 reboot", n1Fails)
		w.expectWarning("has failed on n1, but other nodes boot it.*rollback compute --to 0*1")
		w.rollBackTo(w.versions[0])
		w.expectBoots(1, 1, 1, 1)
		w.expectWarnings(0)
	},
	"a broken machine of another group does not block the way back": func(w *world) {
		w.apply(`{"groups": {"gpu": {"kernopts": ""}}}`)
		w.draft("")
		w.expectCanaries("%cpu", with(""), "n1")
		w.hosts[3].isDefective = true
		w.expect("%gpu", with(""), "n4 reboot", "failed .*")
		w.draft("")
		w.expectCanaries("%cpu", with(""), "n1")
		w.rollBack()
		w.expectCanaries("%cpu", with(""))
		w.expectVersions(2, 2, 2, 2)
	},
	"all canaries must return": func(w *world) {
		w.draft("")
		w.hosts[1].isDefective = true
		two := with("")
		two.Canaries = 2
		w.expect("%cpu", two, "n1 reboot, n2 reboot", "redeployed failed .* pending; the canary n2 has failed; luna node redeploy n.1-2.")
		w.expectText("version 0*2 is not promoted for group cpu")
		w.expectBoots(1, 1, 1, 1)
	},
	"a pinned node promotes nothing": func(w *world) {
		w.draft("")
		w.pin(w.hosts[3], w.versions[1])
		w.expect("%gpu", with(""), "n4 reboot", "redeployed")
		w.pin(w.hosts[3], "")
		if w.target("gpu") != w.versions[0] {
			w.t.Error("the draft is promoted")
		}
		w.expect("%gpu", with(""), "n4 reboot", "redeployed") // or its next boot would take it back
		w.expectBoots(1, 1, 1, 2)
	},
	"a failed draft stays with its canary": func(w *world) {
		w.build("")
		w.draft("sshd")
		w.expect("%cpu", with(""), "n1 reboot", cpuFails)
		w.expectWarning("version 0*3 .* has failed on n1, so it is not promoted.*: luna osimage rollback compute$")
		w.expect("%cpu,-n1", with(""), "", "pending pending; the canary n1 has failed .*redeploy n1 --version 0*3 --force.*")
		w.expect("n1", with(""), "n1 button", "redeployed")
		w.rollBack()
		w.expectWarnings(0)
		w.expect("%cpu", with(""), "n2 reboot, n3 reboot", "current redeployed redeployed")
		w.expectBoots(2, 2, 2, 2)
	},
	"three failures in a row take the version from their group": func(w *world) {
		w.build("")
		w.expectCanaries("n4", with(""), "n4")
		for _, h := range w.hosts[:3] {
			h.isDefective = true
		}
		o := with("no-canary")
		o.MaxFailures = 9
		w.expect("n[1-3]", o, "n1 reboot, n2 reboot, n3 reboot", "failed .*; group 'cpu' now has version 0*1 in place of 0*2; luna node redeploy n.1-3.")
		w.expectBoots(1, 1, 1, 2)
	},
	"a rollback passes over drafts": func(w *world) {
		w.draft("")
		w.draft("")
		w.expectCanaries(bothGroups, with(""), "n1", "n4")
		for range 4 {
			w.draft("")
		}
		w.rollBack()
		w.expect("*", with(""), "n1 reboot, n2 reboot, n3 reboot, n4 reboot", "redeployed redeployed redeployed redeployed")
		w.expectVersions(1, 1, 1, 1)
		w.undo()
		w.expectBoots(3, 3, 3, 3)
	},
	"a build does not change the rollout of a draft": func(w *world) {
		w.draft("")
		w.during(2*time.Second, func() { w.draft("kernel") }, func() {
			w.expect(bothGroups, oneByOne(""), "n1 reboot, n2 reboot, n3 reboot, n4 reboot", "redeployed redeployed redeployed redeployed")
		})
		w.expectBoots(2, 2, 2, 2)
	},
	"a later promotion stops a rollout": func(w *world) {
		w.build("")
		w.during(2*time.Second, func() { w.build("") }, func() {
			w.expect("n[1-3]", oneByOne(""), "n1 reboot", "redeployed pending pending; group 'cpu' now has version 0*3 in place of 0*2")
		})
		w.expectVersions(2, 1, 1, 1)
	},
	"a rollback stops a rollout, and reaches a node in its firmware": func(w *world) {
		w.draft("")
		w.during(24*time.Second, w.rollBack, func() {
			w.expect("%cpu", oneByOne(""), "n1 reboot, n2 reboot", "redeployed redeployed pending; group 'cpu' now has version 0*1 in place of 0*2")
		})
		w.expectVersions(2, 1, 1, 1)
	},
	"the undo of a promotion stops a rollout": func(w *world) {
		w.draft("")
		w.during(30*time.Second, w.undo, func() {
			w.expect("%cpu", oneByOne(""), "n1 reboot, n2 reboot", "redeployed redeployed pending; group 'cpu' now has version 0*1 in place of 0*2")
		})
		w.expectBoots(1, 1, 1, 1)
	},
	"a killed command holds its draft only for minutes": func(w *world) {
		w.draft("")
		w.kill("%cpu", with(""), 2*time.Second)
		time.Sleep(4 * time.Minute)
		w.expectVersions(2, 1, 1, 1)
		w.expectBoots(1, 1, 1, 1)
	},
	"a draft whose canary fails without its command reaches no other node, and a rollback takes only it": func(w *world) {
		w.build("")
		w.expect(bothGroups, with(""), "n1 reboot, n2 reboot, n3 reboot, n4 reboot", "redeployed redeployed redeployed redeployed")
		for _, fault := range []string{"script", "kernel", "command", "sshd"} {
			for _, end := range []func(string, Options, time.Duration){w.kill, w.interrupt} {
				w.draft(fault)
				end("%cpu", with(""), 6*time.Second)
				time.Sleep(10 * time.Minute)
				w.expectWarning("the canary n1 had not passed its test.*: luna osimage rollback compute$")
				w.expect("%cpu,-n1", with(""), "", "pending pending; the canary n1 has no result.*")
				w.rollBack()
				if report, ok := w.newProcess().redeploy(w.t.Context(), "n1", with("")); !ok {
					w.t.Error(summary(report))
				}
				w.expectVersions(2, 2, 2, 2)
			}
		}
	},
	"the status names a canary without a result": func(w *world) {
		w.draft("")
		w.interrupt("%cpu", with(""), 6*time.Second)
		time.Sleep(time.Hour)
		w.expectWarning("the canary n1 had not passed its test with version 0*2")
		w.expectVersions(2, 1, 1, 1)
		w.expect("%cpu", with(""), "n2 reboot, n3 reboot", "(redeployed|current) redeployed redeployed")
		w.expectBoots(2, 2, 2, 1)
	},
	"a canary that Ctrl-C meets in its firmware boots the promoted version, and tries again": func(w *world) {
		w.draft("")
		w.interrupt("%cpu", with(""), 2*time.Second)
		time.Sleep(time.Minute)
		w.expectVersions(1, 1, 1, 1)
		w.expectCanaries("%cpu", with(""), "n1")
		w.expectBoots(2, 2, 2, 1)
	},
}

func TestVersionStories(t *testing.T) {
	for name, story := range versionStories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newWorld(t, 0, 4, 1)) })
		})
	}
}
