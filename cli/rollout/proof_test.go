package rollout

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

// expect runs a command, and compares its restarts and its report. Restarts in the same batch may have any order.
func (w *world) expect(selection string, o Options, restarts, want string) {
	w.t.Helper()
	w.locked(func() {
		w.restarts = nil
		w.printed = nil
	})
	report, _ := w.newProcess().redeploy(w.t.Context(), selection, o)
	var restarted []string
	w.locked(func() { restarted = slices.Sorted(slices.Values(w.restarts)) })
	if got := strings.Join(restarted, ", "); got != restarts {
		w.t.Errorf("restarts: %s\nwant:     %s", got, restarts)
	}
	if got := summary(report); !regexp.MustCompile("^" + want + "$").MatchString(got) {
		w.t.Errorf("report: %s\nwant:   %s", got, want)
	}
}

// expectText looks for a pattern in the output of the last command.
func (w *world) expectText(pattern string) {
	w.t.Helper()
	if !slices.ContainsFunc(w.printed, regexp.MustCompile(pattern).MatchString) {
		w.t.Errorf("no line has %s: %q", pattern, w.printed)
	}
}

// interrupt runs a command until Ctrl-C.
func (w *world) interrupt(selection string, o Options, after time.Duration) {
	w.printed = nil
	ctx, cancel := context.WithTimeout(w.t.Context(), after)
	defer cancel()
	w.newProcess().redeploy(ctx, selection, o)
}

// expectCanaries runs a successful command, and compares the canaries with those of a dry run, too.
func (w *world) expectCanaries(selection string, o Options, want ...string) {
	w.t.Helper()
	for _, o.DryRun = range []bool{true, false} {
		report, ok := w.newProcess().redeploy(w.t.Context(), selection, o)
		var got []string
		for _, n := range report.Nodes {
			if n.Canary {
				got = append(got, n.Node)
			}
		}
		if !ok || !slices.Equal(got, want) {
			w.t.Errorf("dry run %t: canaries %v, want %v: %s", o.DryRun, got, want, summary(report))
		}
	}
}

// with returns the options for flags of the command.
func with(flags string) Options {
	has := func(flag string) bool { return slices.Contains(strings.Fields(flags), flag) }
	o := Options{Canaries: 1, Timeout: time.Minute, Force: has("force"), Kexec: has("kexec"), Overrule: has("overrule"), DryRun: has("dry-run")}
	o.Settings = has("settings")
	o.Promoted = has("promoted")
	o.KillJobs = has("kill-jobs")
	if has("check") {
		o.Check = "gpu"
	}
	if has("no-canary") {
		o.Canaries = 0
	}
	return o
}

const (
	n1Fails = "failed .* pending pending; the canary n1 has failed"
	n1Stops = "pending; the canary n1 has failed with version .*--overrule.*"
)

var stories = map[string]func(w *world){
	"a lost card stops at the canary, also in a repeated command": func(w *world) {
		w.build("card")
		w.expect("*", with(""), "n1 reboot", "failed .*interface ib0 is missing: the node has only eno1. pending pending; the canary n1 has failed")
		w.expect("n1", with(""), "", "failed .*interface ib0 is missing.*")
		w.expect("*", with("force"), "n1 reboot", n1Fails)
		w.build("")
		w.expect("*", with(""), "n1 reboot, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
	},
	"a card that was missing before is a warning": func(w *world) {
		w.build("card")
		w.powerOn(w.hosts...)
		w.build("card")
		w.expect("*", with(""), "n1 reboot, n2 reboot, n3 reboot", "redeployed.* redeployed.* redeployed.*")
		w.expectText("warning: interface ib0 is missing")
	},
	"a lockout, a failed command and a rejection by Slurm stop at the canary": func(w *world) {
		w.build("login")
		w.expect("*", with(""), "n1 reboot", "failed .*root can no longer log in: permission denied.* pending pending; the canary n1 has failed")
		w.expect("*", with("force"), "n1 button", n1Fails)
		w.build("command")
		w.expect("*", with(""), "n1 button", "failed .*postscript: line 1: nonsense: exit 127.* pending pending; the canary n1 has failed")
		w.setFile("good for Slurm")
		w.build("")
		slurm := with("force")
		slurm.Accepted = func(context.Context, string) error { return Rejection("Low RealMemory") }
		w.expect("*", slurm, "n1 reboot", "failed .Low RealMemory. pending pending; the canary n1 has failed")
		w.expect("n1", with(""), "", "failed .*Slurm has not accepted the node.*")
		w.setFile("good with more memory")
		w.expect("n1", with(""), "n1 reboot", "redeployed") // Slurm does not reboot a rejected node
		slurm.Accepted = func(context.Context, string) error { return nil }
		w.expect("*", slurm, "n1 reboot, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
	},
	"a power failure does not spread a failed draft": func(w *world) {
		w.draft("sshd")
		w.expect("%cpu", with(""), "n1 reboot", cpuFails)
		w.reset(false, w.hosts...)
		time.Sleep(time.Minute)
		w.expect("*", with(""), "", "current current current")
		w.expectText("warning: version .* has failed on n1")
	},
	"a canary that has come back late tries again": func(w *world) {
		w.build("")
		tooShort := with("")
		tooShort.Timeout = 8 * time.Second
		w.expect("n1", tooShort, "n1 reboot", "failed .*")
		time.Sleep(time.Minute)
		w.expect("n1", with(""), "", "current")
		w.expectText("counts as failed until this canary has restarted")
		w.expect("n[1-2]", with(""), "n1 reboot, n2 reboot", "redeployed redeployed")
		w.expectWarnings(0)
	},
	"a refused connection is no missing route": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		w.build("sshd")
		w.powerOn(w.hosts...)
		w.expect("n[2-3]", with(""), "", "failed .*SSH server.* failed .*")
	},
	"a lockout of all nodes is no missing key": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		w.build("login")
		w.powerOn(w.hosts...)
		w.expect("n[2-3]", with(""), "", "failed .*can no longer log in.* failed .*; the current nodes n.2-3. have failed")
		w.expectText("If it is at fault, roll it back")
		w.expect("*", with("force"), "", "busy busy busy")
		w.expect("*", with("force kill-jobs"), "n1 button", "failed .* pending pending; n1 failed, and the limit of failures is 0")
	},
	"a reset by hand does not prove a kexec": func(w *world) {
		w.build("kexec")
		time.AfterFunc(15*time.Second, func() { w.reset(true, w.hosts[0]) })
		w.expect("*", with("kexec"), "n1 kexec, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
		w.expectText("returned through its firmware")
	},
	"--settings continues, and leaves nodes off": func(w *world) {
		w.setOptions("nosmt")
		w.powerOff(w.hosts[2])
		w.expect("*", with(""), "", "skipped skipped skipped")
		w.expectText("--settings restarts it")
		w.interrupt("*", with("settings"), 10*time.Second)
		w.expect("*", with("settings"), "n2 reboot", "redeployed redeployed skipped")
		w.expect("*", with("settings"), "", "current current skipped")
		w.setOptions("")
		w.expect("*", with("settings dry-run"), "", "planned planned skipped")
	},
	"files and the list of nodes need only a sync": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		w.addSpare()
		w.expectCanaries("n1", with("force"))
		w.setFile("good and new")
		w.expect("n[1-3]", with("settings"), "", "skipped skipped skipped")
		w.expectText("luna node sync is enough")
		w.sync(w.hosts...)
		w.expect("n[1-3]", with("settings"), "", "current current current")
	},
	"a further node does not restart a failed canary": func(w *world) {
		w.setFile("sshd")
		w.expect("*", with("force"), "n1 reboot", n1Fails)
		w.expectText("suspect the changed settings")
		w.addSpare()
		w.expect("n1", with(""), "", "failed .*")
	},
	"after a restore, no node is current": func(w *world) {
		backup := w.backup()
		w.build("")
		w.expectCanaries("*", with(""), "n1")
		w.restore(backup)
		w.expect("*", with(""), "", "missed missed missed")
		w.expect("n1", with("settings"), "n1 reboot", "redeployed")
		w.build("")
		w.expect("*", with(""), "n1 reboot, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
	},
	"a defective machine leads to no rollback": func(w *world) {
		w.advice = "luna osimage rollback compute"
		w.hosts[2].isDefective = true
		w.build("")
		w.expect("*", with(""), "n1 reboot, n2 reboot, n3 reboot", "redeployed redeployed failed .*the limit of failures is 0")
		w.expectText("^the failure does not count against the change.*maintenance=")
		w.build("")
		w.powerOn(w.hosts[:2]...)
		w.expect("*", with(""), "n3 button", "current current failed .*the limit of failures is 0")
		w.expectText("^the failure does not count against the change")
		w.expectCanaries("n[1-2]", with("force"), "n1")
	},
	"Ctrl-C does not forget a failing check": func(w *world) {
		w.build("check")
		w.interrupt("*", with("check"), 45*time.Second)
		w.expectText("n1: not back yet: the check has failed: no GPU")
		w.expect("*", with(""), "", "pending pending pending; the canary n1 had not passed its test .* with the same --check.*")
		w.expect("*", with("check"), "", n1Fails)
	},
	"a proven system needs no canary": func(w *world) {
		w.remove("file", "/etc/nodes")
		w.promoteFiles()
		w.build("")
		w.expectCanaries("n2", with(""), "n2")
		w.expectCanaries("*", with(""))
		w.apply(`{"nodes": {"n1": {"comment": "x", "tags": ["a"]}, "n9": {"group": "cpu"}}, "groups": {"cpu": {"comment": "x"}}}`)
		w.expectCanaries("n[1-3]", with("force"))
	},
	"new settings, kexec and a new check need a canary": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		for _, change := range []string{
			`{"cluster": {"vars": {"unused": "1"}}}`, `{"accounts": {"bob": {"uid": 2000}}}`, `{"groups": {"cpu": {"postscript": "true"}}}`,
			`{"osimages": {"compute": {"kernopts": "quiet"}}}`, `{"nodes": {"n1": {"vars": {"rank": "9"}}}}`,
		} {
			w.apply(change)
			w.expectCanaries("*", with("force"), "n1")
		}
		w.expectCanaries("*", with("force kexec"), "n1")
		w.expectCanaries("*", with("force check"), "n1")
		w.expectCanaries("*", with("force kexec check"))
		w.apply(`{"nodes": {"n2": {"kernopts": "mem=1G"}, "n3": {"kernopts": "mem=2G"}}}`)
		w.expectCanaries("*", with("force"), "n2")
	},
	"no option but overrule passes a failure": func(w *world) {
		w.build("sshd")
		w.expect("*", with("force kexec"), "n1 kexec", n1Fails) // n1 answers pings, so it gets no reset
		w.expect("*", with("force kexec"), "n1 button", n1Fails)
		w.expect("n1", with(""), "", "failed .*SSH server.*; the current node n1 has failed")
		w.setFile("good and unrelated")
		for _, flags := range []string{"", "force", "no-canary", "dry-run"} {
			w.expect("n2", with(flags), "", n1Stops)
		}
		w.expect("n2", with("overrule dry-run"), "", "planned")
		w.expect("n2", with(""), "", n1Stops)
		w.expect("*", with("overrule"), "n2 reboot", "skipped failed .* pending; the canary n2 has failed") // n1 has the older file
		w.expect("n3", with("overrule no-canary"), "n3 reboot", "failed .*")
	},
	"a command without canaries waits for a running canary": func(w *world) {
		w.build("sshd")
		var first sync.WaitGroup
		first.Go(func() { w.newProcess().redeploy(w.t.Context(), "n1", with("")) })
		time.Sleep(10 * time.Second) // of the simulated clock
		report, ok := w.newProcess().redeploy(w.t.Context(), "n2", with("no-canary"))
		first.Wait()
		if ok || !slices.Equal(w.restarts, []string{"n1 reboot"}) {
			w.t.Errorf("restarts %v: %s", w.restarts, summary(report))
		}
	},
	"a node whose SSH server starts late does not pass the canary of kexec": func(w *world) {
		w.build("kexec")
		w.expect("n1", with(""), "n1 reboot", "redeployed")
		p := w.newProcess()
		nodes, _ := p.Deployments(w.t.Context(), "n2", false, nil)
		wish := canary.TurnWish{Node: "n2", System: nodes[0].Standing.System, Reported: nodes[0].State.Reported, Restart: true}
		answer, err := p.Turns(w.t.Context(), canary.TurnRequest{Rollout: "0123456789abcdef", Canaries: 1, Kexec: true, Wishes: []canary.TurnWish{wish}})
		if err != nil || len(answer.Turns) != 1 || answer.Turns[0].Kexec {
			w.t.Errorf("%+v, %v", answer, err)
		}
	},
	"a failure survives a rollback and the deletion of the canary": func(w *world) {
		w.build("init")
		w.expect("*", with(""), "n1 reboot", n1Fails)
		w.rollBack()
		w.expect("*", with(""), "n1 button", "redeployed current current")
		w.promote(w.versions[1])
		w.expect("n2", with(""), "", n1Stops)
		w.remove("node", "n1")
		w.expect("n2", with(""), "", n1Stops)
	},
	"a repair by hand proves nothing": func(w *world) {
		w.build("sshd")
		w.expect("*", with(""), "n1 reboot", n1Fails)
		w.hosts[0].faults = nil
		w.expect("n1", with(""), "", "current")
		w.expect("*", with(""), "n1 reboot", n1Fails)
	},
	"only the same check clears a failed check": func(w *world) {
		w.build("check")
		w.expect("*", with("check"), "n1 reboot", n1Fails)
		w.expect("n1", with(""), "", "failed .*another --check.*")
		w.expect("*", with("force"), "", "pending pending pending; .* with the same --check.*")
	},
	"a new problem fails, and its correction passes": func(w *world) {
		w.setFile("template")
		w.expect("*", with("force kexec"), "n1 kexec", "failed .*new problem: file /etc/site.* pending pending; the canary n1 has failed")
		w.expect("*", with("force kexec"), "n1 kexec", n1Fails)
		w.setFile("good")
		w.expect("*", with(""), "n1 reboot", "redeployed current current")
	},
	"an old problem of all nodes is no failure": func(w *world) {
		w.setFile("template")
		w.powerOn(w.hosts...)
		w.build("")
		report, err := Run(w.t.Context(), w.newProcess(), "*", with(""), func(string) {})
		if last := report.Nodes[2]; err != nil || last.State != Redeployed || last.Canary || len(last.Notes) != 1 {
			w.t.Errorf("%+v (%v)", report, err)
		}
	},
	"a node that lpower has broken proves nothing": func(w *world) {
		w.build("sshd")
		w.powerOn(w.hosts[0])
		w.expect("n1", with(""), "", "failed .*")
		w.expect("*", with("force"), "n2 reboot", "pending failed .* pending; the canary n2 has failed")
	},
	"a node with an old problem proves nothing for the others": func(w *world) {
		w.setFile("template")
		w.powerOn(w.hosts[0])
		w.expect("n1", with(""), "", "failed .*")
		if _, err := Run(w.t.Context(), w.newProcess(), "n1", with("force"), func(string) {}); err != nil {
			w.t.Fatal(err)
		}
		w.expect("n[2-3]", with("force"), "n2 reboot", "failed .* pending; the canary n2 has failed")
	},
	"no kexec after its failure on the canary": func(w *world) {
		w.build("kexec")
		w.hosts[1].noBMC = true
		w.expect("n[1-2]", with("kexec"), "n1 kexec, n1 reset, n2 reboot", "redeployed redeployed")
		w.expect("n3", with("kexec"), "n3 reboot", "redeployed")
	},
	"a dead machine gives its place up after the time for a self-test": func(w *world) {
		w.hosts[0].isDead = true
		w.build("")
		w.expect("*", with(""), "n1 reboot, n1 reset", n1Fails)
		w.expect("n2", with(""), "", n1Stops)
		time.Sleep(state.SelfTestTime)
		w.expectCanaries("n[2-3]", with(""), "n2")
	},
	"a machine that the version has killed keeps its place": func(w *world) {
		w.build("sshd")
		w.expect("*", with(""), "n1 reboot", n1Fails)
		w.hosts[0].isDead = true
		w.expect("*", with("force"), "n1 button", n1Fails)
		time.Sleep(time.Hour)
		w.expect("n2", with(""), "", n1Stops)
	},
	"only one node of a failed batch tries again": func(w *world) {
		w.build("script")
		w.expect("n[1-2]", with("no-canary"), "n1 reboot, n2 reboot", "failed .* failed .*")
		w.expect("*", with(""), "n1 reset", n1Fails)
	},
	"a restart without its record is no loop": func(w *world) {
		h := w.hosts[0]
		h.noBMC = true
		for range 3 {
			w.locked(func() { w.boot(h, "crash") })
			time.Sleep(time.Minute)
		}
		o := with("force")
		o.Guard = func(context.Context, string) error {
			w.locked(func() { w.outage = time.Now().Add(time.Second) })
			return nil
		}
		w.expect("n1", o, "n1 reboot", "redeployed")
	},
	"neither an unrelated change nor own settings pass a failed file": func(w *world) {
		w.advice = "luna osimage rollback compute"
		w.apply(`{"nodes": {"n2": {"kernopts": "a"}, "n3": {"kernopts": "b"}}}`)
		w.expectCanaries("*", with("force"), "n1", "n2", "n3")
		w.setFile("check")
		w.expect("*", with("force check"), "n1 reboot", n1Fails)
		w.expect("n2", with("force"), "", n1Stops)
		w.changeUnused()
		w.expect("n2", with("force no-canary"), "", n1Stops)
		w.expect("n1", with("force"), "", n1Stops)
		w.expect("*", with("check"), "n1 reboot", "failed .* skipped skipped; the canary n1 has failed")
		w.setFile("good again")
		w.expectCanaries("*", with("force check"), "n1", "n2", "n3")
	},
	"a repetition names the rollback again": func(w *world) {
		w.advice = "luna osimage rollback compute"
		w.build("sshd")
		for _, restart := range []string{"n1 reboot", "n1 button"} {
			w.expect("*", with("force"), restart, n1Fails+"; "+w.advice+"; luna node redeploy n1")
		}
	},
	"others wait less than a minute for a killed command, and avoid its kexec": func(w *world) {
		w.build("kexec")
		ctx, cancel := context.WithCancel(w.t.Context())
		p := w.newProcess()
		time.AfterFunc(2500*time.Millisecond, func() {
			p.isKilled.Store(true)
			cancel()
		})
		p.redeploy(ctx, "*", with("kexec"))
		begin := time.Now()
		w.expect("n2", with(""), "", "pending; the canary n1 has no result .*")
		if waited := time.Since(begin); waited > time.Minute {
			w.t.Errorf("the wait took %v", waited)
		}
		time.Sleep(time.Hour)
		w.expect("*", with("kexec"), "n1 reset, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
	},
	"a repetition resets the canary after the failed kexec of a killed command": func(w *world) {
		w.build("kexec")
		ctx, cancel := context.WithCancel(w.t.Context())
		p := w.newProcess()
		time.AfterFunc(2500*time.Millisecond, func() {
			p.isKilled.Store(true)
			cancel()
		})
		p.redeploy(ctx, "*", with("kexec"))
		w.expect("*", with("kexec"), "n1 reset, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
	},
	"a node that is already booting is no canary": func(w *world) {
		w.build("sshd")
		w.locked(func() { w.boot(w.hosts[0], "crash") })
		time.Sleep(10 * time.Second)
		w.expect("*", with(""), "n2 reboot", "pending failed .* pending; the canary n2 has failed")
	},
	"a guard forbids restarts": func(w *world) {
		o := with("force kexec")
		o.Guard = func(_ context.Context, node string) error { return map[string]error{"n1": errors.New("jobs")}[node] }
		var done []string
		o.Done = func(r Result) { done = append(done, r.State) }
		w.build("init")
		w.expect("*", o, "n2 kexec", "skipped failed .* pending; the canary n2 has failed")
		if !slices.Equal(done, []string{Skipped, Failed}) {
			w.t.Errorf("Done has got %v", done)
		}
	},
	"a repetition takes the interrupted canary over": func(w *world) {
		w.build("")
		ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
		defer cancel()
		w.newProcess().redeploy(ctx, "*", with(""))
		w.expect("n2", with(""), "", "pending; the canary n1 has no result .*")
		time.Sleep(time.Hour)
		w.expectCanaries("*", with(""), "n1")
		if w.hosts[0].boots != 2 {
			w.t.Errorf("n1 has had %d boots", w.hosts[0].boots)
		}
	},
	"a call for each node survives a minute without heads": func(w *world) {
		w.build("")
		time.AfterFunc(3*time.Second, func() { w.locked(func() { w.outage = time.Now().Add(time.Minute) }) })
		var calls sync.WaitGroup
		for _, h := range w.hosts {
			calls.Go(func() {
				if report, ok := w.newProcess().redeploy(w.t.Context(), h.name, with("force kexec")); !ok {
					w.t.Error(summary(report))
				}
			})
		}
		calls.Wait()
	},
	"a late record of a restart marks its boot": func(w *world) {
		h := w.hosts[0]
		n, _ := w.machine.View().Node(h.name)
		for _, delay := range []time.Duration{0, 5 * time.Second, 10 * time.Second, time.Minute} {
			for method, kexec := range map[string]string{ByKexec: w.versions[0], ByReboot: ""} {
				before := state.StatusOf(w.machine.View(), n)
				w.locked(func() { w.boot(h, method) })
				time.Sleep(delay)
				w.locked(func() { w.recordRestart(h, state.Restart{At: time.Now(), Reported: &before.Time, Kexec: kexec}) })
				time.Sleep(time.Minute)
				s := state.StatusOf(w.machine.View(), n)
				nodeState := state.NewReview(w.machine.View(), time.Now(), nil).State(n)
				if len(s.Boots) != len(before.Boots)+1 || !s.Boots[len(s.Boots)-1].Ordered || nodeState.State != state.Up {
					w.t.Errorf("%s, record after %v: %s with %+v", method, delay, nodeState.State, s.Boots)
				}
			}
		}
	},
}

func TestStories(t *testing.T) {
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newWorld(t, 0, 3, 0)) })
		})
	}
}
