package rollout

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/rollout/canary"
)

func (w *world) setMaintenance(node, reason string) {
	w.logf("maintenance of %s: %q", node, reason)
	w.apply(fmt.Sprintf(`{"nodes": {%q: {"maintenance": %q}}}`, node, reason))
}

// hang makes a machine defective, and lets it show that in a boot outside of a rollout.
func (w *world) hang(h *host) {
	w.locked(func() { h.isDefective = true })
	w.powerOn(h)
	time.Sleep(10 * time.Minute)
}

// unplug makes a machine dead, and waits until the heads miss it.
func (w *world) unplug(h *host) {
	w.locked(func() {
		h.isDead = true
		w.stop(h)
	})
	time.Sleep(time.Minute)
}

func (w *world) expectWarnings(count int) {
	w.t.Helper()
	if warnings := canary.NewView(w.machine.View(), time.Now(), nil).Warnings(); len(warnings) != count {
		w.t.Errorf("the status has %d warnings instead of %d: %v", len(warnings), count, warnings)
	}
}

const n1FailsAlone = "failed .* redeployed redeployed; n1 failed, and the limit of failures is 0"

var brokenStories = map[string]func(w *world){
	"a machine that has hung since the build goes last": func(w *world) {
		w.advice = "luna osimage rollback compute"
		w.build("")
		w.hang(w.hosts[0])
		w.expect("*", with(""), "n1 reset, n2 reboot, n3 reboot", n1FailsAlone)
		w.expectText("^batch 3: n1$")
		w.expectWarnings(0)
	},
	"a broken machine is no canary for new settings": func(w *world) {
		w.hang(w.hosts[0])
		w.setOptions("good")
		w.expect("*", with("settings"), "n1 reset, n2 reboot, n3 reboot", n1FailsAlone)
		w.expectText("^canary: n2$")
		w.expectWarnings(0)
	},
	"a broken machine alone condemns nothing": func(w *world) {
		w.advice = "luna osimage rollback compute"
		w.hang(w.hosts[0])
		w.build("")
		w.expect("n1", with(""), "n1 reset", "failed .*; n1 failed, and the limit of failures is 0")
		w.expectText("does not count against the change.*`luna node set n1 maintenance=broken`")
		w.expectWarnings(0)
		w.expectCanaries("n[2-3]", with(""), "n2")
	},
	"healthy nodes do not wait for a broken machine in another command": func(w *world) {
		w.hang(w.hosts[0])
		w.build("")
		patient := with("")
		patient.Timeout = time.Hour
		ctx, cancel := context.WithCancel(w.t.Context())
		ended := make(chan bool)
		go func() {
			w.newProcess().redeploy(ctx, "n1", patient)
			close(ended)
		}()
		time.Sleep(10 * time.Second) // of the simulated clock
		begin := time.Now()
		w.expect("n[2-3]", with(""), "n2 reboot, n3 reboot", "redeployed redeployed")
		if waited := time.Since(begin); waited > time.Minute {
			w.t.Errorf("the command took %v", waited)
		}
		cancel()
		<-ended
		w.expectWarnings(0)
	},
	"broken machines try an untried version one at a time": func(w *world) {
		w.unplug(w.hosts[0])
		w.hang(w.hosts[1])
		w.build("")
		tolerant := with("")
		tolerant.MaxFailures = 1
		w.expect("n[1-2]", with(""), "n2 reset", "pending failed .*")
		w.locked(func() { w.hosts[0].isDead = false })
		w.expect("n[1-2]", tolerant, "n1 reset, n2 button", "redeployed failed [^;]*")
	},
	"a current node without SSH waits for the healthy nodes": func(w *world) {
		w.build("")
		w.expectCanaries("n1", with(""), "n1")
		w.locked(func() { w.hosts[0].faults = []string{"sshd"} })
		w.expect("*", with(""), "n2 reboot, n3 reboot", "failed .* redeployed redeployed; the current node n1 has failed")
	},
	"a current node that fails a check of its peer holds nobody back": func(w *world) {
		w.build("")
		w.expectCanaries("n[1-2]", with("check"), "n1")
		w.locked(func() { w.hosts[0].faults = []string{"check"} })
		w.expect("n1,n3", with("check"), "", "failed .* pending; the current node n1 has failed") // the check may be wrong
		w.expect("*", with("check"), "n3 reboot", "failed .* current redeployed; the current node n1 has failed")
	},
	"a node that was switched off in good health can condemn a change": func(w *world) {
		w.powerOff(w.hosts[0])
		w.build("init")
		w.expect("n1", with("force"), "n1 on", "failed .*; the canary n1 has failed")
		w.expectWarnings(1)
	},
	"a repaired machine gets the draft for which it is the canary": func(w *world) {
		w.hang(w.hosts[0])
		w.locked(func() { w.hosts[0].isDefective = false })
		w.draft("")
		w.expectCanaries("n1", w.trying(""), "n1")
		if w.hosts[0].version != w.versions[1] {
			w.t.Errorf("n1 runs version %s", w.hosts[0].version)
		}
	},
	"the test of a repair tries no draft": func(w *world) {
		w.hang(w.hosts[0])
		w.locked(func() { w.hosts[0].isDefective = false })
		w.draft("")
		w.expect("n1", with(""), "n1 reset", "redeployed")
		w.expectBoots(1, 1, 1)
	},
	"a node in maintenance obeys only its own name": func(w *world) {
		w.setMaintenance("n1", "ticket 4712")
		w.build("")
		w.expect("*", with("force"), "n2 reboot, n3 reboot", "skipped redeployed redeployed")
		w.expectText(`in maintenance \(ticket 4712\)`)
		w.expect("@maintenance", with("force"), "", "skipped")
		slurm := with("force")
		slurm.Guard = func(context.Context, string) error { return nil }
		w.expect("n1", slurm, "", "skipped")
		w.expect("n1", with(""), "n1 reboot", "redeployed")
		w.build("init")
		w.expect("n1", with(""), "n1 reboot", "failed .*")
		w.expectWarnings(0)
	},
	"the verdict of a canary stays in its maintenance, and another node tries the correction": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		w.setOptions("init=bad")
		w.expect("*", with("settings"), "n1 reboot", n1Fails)
		w.setMaintenance("n1", "broken")
		w.expect("*", with("settings"), "", "skipped pending "+n1Stops)
		w.expectText("warning: the settings .* have failed on n1.*luna node redeploy %cpu --settings --overrule$")
		w.setOptions("good")
		w.expectCanaries("*", with("settings"), "n2")
		w.expectWarnings(0)
	},
	"a canary that still hangs in its boot tries the correction": func(w *world) {
		w.build("kernel")
		short := with("")
		short.Timeout = 10 * time.Second
		w.expect("*", short, "n1 reboot", n1Fails)
		w.build("script")
		w.expect("*", with(""), "n1 reset", n1Fails)
	},
	"the status names a command that works for a canary that is off": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		w.setOptions("init=bad")
		w.expect("*", with("settings"), "n1 reboot", n1Fails)
		w.powerOff(w.hosts[0])
		w.setOptions("good")
		w.expect("*", with("settings"), "", "skipped pending "+n1Stops)
		w.expectText("luna node redeploy n1 --force$")
		w.expect("n1", with("force"), "n1 on", "redeployed")
		w.expectWarnings(0)
	},
	"an overruled canary does not try again first": func(w *world) {
		w.hosts[0].isDefective = true
		w.build("")
		w.expect("*", with(""), "n1 reboot", n1Fails)
		w.expect("*", with("overrule"), "n1 reset, n2 reboot, n3 reboot", n1FailsAlone)
		w.expectWarnings(0)
	},
	"a failed canary in maintenance needs an overrule": func(w *world) {
		w.draft("")
		w.hosts[0].isDefective = true
		w.expect("%cpu", with(""), "n1 reboot", cpuFails)
		w.setMaintenance("n1", "broken")
		w.expect("%cpu", with(""), "", "skipped pending "+n1Stops)
		w.expect("%cpu", with("overrule"), "n2 reboot, n3 reboot", "skipped redeployed redeployed")
	},
	"a newcomer that fails with the proven settings of a group blocks nobody": func(w *world) {
		w.apply(`{"nodes": {"n2": {"group": "gpu"}, "n3": {"group": "gpu"}}}`)
		w.hosts[1].group, w.hosts[2].group = "gpu", "gpu"
		w.expectCanaries("n[2-3]", with("settings"), "n2")
		w.hosts[0].isDefective = true
		w.apply(`{"nodes": {"n1": {"group": "gpu"}}}`)
		w.expect("n1", with("settings"), "n1 reboot", "failed .*")
		w.expectWarnings(0)
		w.expectCanaries("n[2-3]", with("force"))
	},
	"failed values stop only the nodes whose values have changed, too": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		w.apply(`{"nodes": {"n1": {"vars": {"rank": "bad"}}, "n2": {"vars": {"rank": "worse"}}}}`)
		w.hosts[0].isDefective = true
		w.expect("*", with("force"), "n1 reboot", n1Fails)
		w.expect("n2", with("force"), "", n1Stops)
		w.expectCanaries("n3", with("force"))
	},
	"a refusal of foreign data condemns nothing": func(w *world) {
		w.build("")
		w.hosts[0].refusal = released.DisksRefused + "sda has other data" + released.ToPermit + "luna node reinstall n1 --wipe"
		tolerant := with("")
		tolerant.MaxFailures = 1
		w.expect("*", tolerant, "n1 reboot, n2 reboot, n3 reboot", "failed .* redeployed redeployed")
		w.expectWarnings(0)
	},
	"a layout that would lose the node's own data is a failed change": func(w *world) {
		w.build("")
		w.hosts[0].refusal = released.DisksRefused + "no space" + released.OwnLoss + "/data" + released.ToPermit + "luna node reinstall n1 --wipe --erase-kept"
		w.expect("*", with(""), "n1 reboot", n1Fails)
	},
}

func TestBrokenMachines(t *testing.T) {
	for name, story := range brokenStories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newWorld(t, 0, 3, 0)) })
		})
	}
}

func TestThreeFailuresInTheLastBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0, 4, 0)
		w.advice = "luna osimage rollback compute"
		w.build("")
		for _, h := range w.hosts[1:] {
			h.isDefective = true
		}
		tolerant := with("")
		tolerant.MaxFailures = 9
		const verdict = `n\[2-4\] failed, so the change itself counts as failed; group 'cpu' now has version 0*1 in place of 0*2; luna node redeploy n\[1-4\]`
		w.expect("*", tolerant, "n1 reboot, n2 reboot, n3 reboot, n4 reboot", "redeployed failed .*; "+verdict)
	})
}

// TestSequencesWithBrokenMachines has 20 machines, of which a tenth are dead, hung or in maintenance from the start. Each good change
// has to reach all healthy nodes without --overrule, and each bad change has to stop at one healthy canary.
func TestSequencesWithBrokenMachines(t *testing.T) {
	for seed := range uint64(*sequenceCount / 5 * soak.Rounds(1, 20)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playBrokenSite(t, seed) })
		})
	}
}

// brokenSite is a sequence whose broken machines stay broken.
type brokenSite struct {
	*sequence
	broken, healthy []*host
}

func playBrokenSite(t *testing.T, seed uint64) {
	s := &brokenSite{sequence: &sequence{choices: rand.New(rand.NewPCG(seed, 2))}}
	s.world = newWorld(t, seed, 20, pick(s.sequence, 0, 6))
	s.locked(func() { s.isLossy = pick(s.sequence, false, true) })
	s.healthy = slices.Clone(s.hosts)
	for _, at := range []int{pick(s.sequence, 14, 19, 5), pick(s.sequence, 0, 0, 1)} { // often the first node of a group
		h := s.hosts[at]
		s.broken = append(s.broken, h)
		s.healthy = slices.Delete(s.healthy, at, at+1)
		pick(s.sequence, s.unplug, s.hang)(h)
		if pick(s.sequence, false, false, true) {
			s.setMaintenance(h.name, "ticket")
		}
	}
	for step := range 4 {
		kind := pick(s.sequence, "version", "version", "option", "file")
		if pick(s.sequence, false, true) {
			s.change(kind, true, step)
			s.expectOneVictim()
		}
		s.change(kind, false, step)
		s.expectAllHealthy()
	}
}

// change makes a good or a bad change, with which a broken machine may boot before the rollout.
func (s *brokenSite) change(kind string, isBad bool, step int) {
	fault := func(good string, bad ...string) string {
		if isBad {
			return pick(s.sequence, bad...)
		}
		return good
	}
	switch kind {
	case "version":
		s.build(fault("", "kernel", "script", "init", "sshd", "login", "command"))
	case "option":
		s.setOptions(fmt.Sprint(fault("good=", "init=", "login="), step))
	default:
		s.setFile(fmt.Sprint(fault("good ", "sshd ", "template "), step))
	}
	if pick(s.sequence, false, true) {
		s.reset(pick(s.sequence, false, true), s.broken...)
		time.Sleep(pick(s.sequence, 10*time.Second, time.Minute, time.Hour))
	}
}

func (s *brokenSite) redeployAll() (Report, bool) {
	o := with("force")
	o.Batch = pick(s.sequence, 0, 5)
	o.MaxFailures = pick(s.sequence, 0, 9)
	return s.newProcess().redeploy(s.t.Context(), "*", o)
}

func (s *brokenSite) expectOneVictim() {
	for range 2 {
		if report, ok := s.redeployAll(); ok {
			s.t.Errorf("the bad change has passed: %s", summary(report))
		}
	}
	s.locked(func() {
		victims := map[string]int{}
		for _, h := range s.healthy {
			if !h.isHealthy() {
				victims[h.group]++
			}
		}
		if len(victims) == 0 || victims["cpu"] > 1 || victims["gpu"] > 1 {
			s.t.Errorf("the bad change has these victims: %v", victims)
		}
	})
}

func (s *brokenSite) expectAllHealthy() {
	report, ok := s.redeployAll()
	inService := slices.ContainsFunc(s.broken, func(h *host) bool {
		n, _ := s.machine.View().Node(h.name)
		return !n.InMaintenance()
	})
	if ok == inService {
		s.t.Errorf("success: %t, with broken machines in service: %t: %s", ok, inService, summary(report))
	}
	s.locked(func() {
		for _, h := range s.healthy {
			if h.system != s.wanted(h) || !h.isHealthy() {
				s.t.Errorf("the good change has not reached %s: %s", h.name, summary(report))
			}
		}
	})
	s.expectWarnings(0)
}
