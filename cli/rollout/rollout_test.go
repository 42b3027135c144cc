package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/canary"
)

// The times of a simulated boot.
const installTime, startTime = time.Minute, 20 * time.Second

// machine is a simulated node. Its fault is the point at which a boot ends.
type machine struct {
	api.Deployment
	booted  time.Time // zero: State does not change
	version string    // of this boot
	fault   string    // of this boot

	noPings, noSSH, noLogin, noKexecTools, hangsAfterKexec, dead, off, noNetboot, replaced bool
}

// site is a simulated Cluster without the records of the heads: see redeploy. A world has the real records.
type site struct {
	mu       sync.Mutex
	machines []*machine
	faults   map[string]string // by version
	restarts []string          // "MINUTE NODE METHOD"
	begin    time.Time
	outage   [2]time.Duration // of the heads, after begin
	records  *ownRecords
}

func newSite(nodes int) *site {
	s := &site{faults: map[string]string{}, begin: time.Now()}
	for i := range nodes {
		state := state.NodeState{Name: fmt.Sprint("n", i+1), State: state.Up, Up: true, Stage: plan.StageSuccess, Version: "old", Reported: s.begin.Add(-time.Hour)}
		s.machines = append(s.machines, &machine{State: state, BMC: true})
	}
	s.want("new")
	return s
}

func (s *site) want(version string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.machines {
		m.Target, m.Rollback = version, "luna osimage rollback compute --to old"
	}
}

func (m *machine) state() state.NodeState {
	s, age := m.State, time.Since(m.booted)
	if !m.booted.IsZero() {
		s = state.NodeState{Name: s.Name, State: state.Booting, Stage: inventory.StageRequest, Reported: m.booted, Version: m.version}
		switch {
		case m.fault == "kernel" && age > 5*time.Minute:
			s.State, s.Reason = state.Stalled, "no report for 5 min"
		case m.fault == "script" || m.fault == "network" && age < troubleTime/2:
			s.State, s.Stage, s.Reason = state.Failed, "install.postscript", "exit status 6"
		case m.fault == "kernel" || age < installTime:
		case m.fault == "init" || m.noPings || age < installTime+startTime:
			s.State, s.Stage = state.Booted, plan.StageSuccess
		default:
			s.State, s.Stage, s.Up = state.Up, plan.StageSuccess, true
		}
	}
	if s.Outdated = s.Version != m.Target; s.Outdated {
		s.Target = m.Target
	}
	return s
}

func (m *machine) hasSSH() bool {
	return !m.noSSH && !m.off && (m.booted.IsZero() || (m.fault == "" || m.fault == "network" || m.fault == "check") && time.Since(m.booted) >= installTime+startTime)
}

func (s *site) Deployments(_ context.Context, nodes string, _ bool, _ canary.Drafts) (all []api.Deployment, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if age := time.Since(s.begin); age > s.outage[0] && age < s.outage[1] {
		return nil, inventory.Errorf(inventory.KindUnavailable, "", "", "no head")
	}
	names, _ := hostlist.Expand(nodes)
	for _, m := range s.machines {
		if d := m.Deployment; nodes == "all" || slices.Contains(names, d.State.Name) {
			d.State = m.state()
			all = append(all, d)
		}
	}
	return all, nil
}

func (s *site) States(ctx context.Context, nodes string) (states []state.NodeState, _ error) {
	all, err := s.Deployments(ctx, nodes, false, nil)
	for _, d := range all {
		states = append(states, d.State)
	}
	return states, err
}

// Turns needs records: see ownRecords.
func (s *site) Turns(context.Context, canary.TurnRequest) (canary.Turns, error) {
	return canary.Turns{}, inventory.ErrNotFound
}

func (s *site) Busy(context.Context, string) ([]string, error) { return nil, inventory.ErrNotFound }

func (*site) Show(context.Context, string, api.RolloutProgress) {}

func (s *site) on(name string, do func(*machine) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return do(s.machines[slices.IndexFunc(s.machines, func(m *machine) bool { return m.State.Name == name })])
}

func (s *site) boot(m *machine, method string) {
	if !m.noNetboot {
		m.booted, m.version, m.fault, m.off = time.Now(), m.Target, s.faults[m.Target], false
	}
	if m.dead || method == ByKexec && m.hangsAfterKexec {
		m.fault = "kernel"
	}
	s.restarts = append(s.restarts, fmt.Sprint(int(time.Since(s.begin).Minutes()), " ", m.State.Name, " ", method))
}

func (s *site) Power(_ context.Context, node, do string) (state string, _ error) {
	err := s.on(node, func(m *machine) error {
		if do != "status" {
			s.boot(m, do)
		}
		state = map[bool]string{false: "on", true: "off"}[m.off]
		return nil
	})
	return state, err
}

func (s *site) login(d api.Deployment, method string) error {
	return s.on(d.State.Name, func(m *machine) error {
		if !m.hasSSH() || m.noLogin {
			return errors.New("no login")
		}
		if m.noKexecTools && method == ByKexec {
			return errors.New("no kexec")
		}
		s.boot(m, method)
		return nil
	})
}

func (s *site) Kexec(_ context.Context, d api.Deployment, _ bool) error { return s.login(d, ByKexec) }

func (s *site) Reboot(_ context.Context, d api.Deployment, _ bool) error { return s.login(d, ByReboot) }

func (s *site) Shutdown(ctx context.Context, node string, _ time.Duration) (string, error) {
	return s.Power(ctx, node, "button")
}

func (s *site) Idle(ctx context.Context, d api.Deployment) error {
	_, err := s.LogIn(ctx, d)
	return err
}

func (s *site) Reach(_ context.Context, d api.Deployment) (reach filesync.Reach) {
	_ = s.on(d.State.Name, func(m *machine) error {
		if m.hasSSH() {
			reach = filesync.Answers
		} else if m.state().Up && !m.off {
			reach = filesync.Refuses
		}
		return nil
	})
	return reach
}

func (s *site) LogIn(_ context.Context, d api.Deployment) (filesync.Survey, error) {
	return filesync.Survey{}, s.on(d.State.Name, func(m *machine) error {
		if m.replaced {
			return filesync.ErrOtherMachine
		}
		if !m.hasSSH() || m.noLogin {
			return errors.New("no login")
		}
		return nil
	})
}

func (s *site) Keys() string { return "" }

func (s *site) Check(_ context.Context, d api.Deployment, _ string) error {
	return s.on(d.State.Name, func(m *machine) error {
		if m.fault == "check" {
			return errors.New("no GPU")
		}
		return nil
	})
}

// summary returns the states of the nodes, the reasons of their failures, and the end of the report.
func summary(r Report) string {
	var words []string
	for _, n := range r.Nodes {
		if words = append(words, n.State); n.State == Failed {
			words = append(words, "("+n.Reason+")")
		}
	}
	return strings.Join(slices.Concat([]string{strings.Join(words, " ")}, slices.DeleteFunc([]string{r.Stopped}, func(s string) bool { return s == "" }), r.Rollback), "; ")
}

type scenario struct {
	name     string
	prepare  func(*site, *Options)
	restarts string
	want     string
}

const (
	allDone    = "redeployed redeployed redeployed redeployed"
	rolledBack = "; luna osimage rollback compute --to old; luna node redeploy "
	atCanary   = " pending pending pending; the canary n1 has failed" + rolledBack + "n1"
)

func fault(kind string) func(*site, *Options) {
	return func(s *site, _ *Options) { s.faults["new"] = kind }
}

var scenarios = []scenario{
	{"canary, then batches", func(*site, *Options) {}, "0 n1 reboot, 1 n2 reboot, 1 n3 reboot, 2 n4 reboot", allDone},
	{"all at once", func(_ *site, o *Options) { o.Canaries, o.Batch = 0, 0 }, "0 n1 reboot, 0 n2 reboot, 0 n3 reboot, 0 n4 reboot", allDone},
	{"dry run", func(_ *site, o *Options) { o.DryRun = true }, "", "planned planned planned planned"},
	{"broken kernel", fault("kernel"), "0 n1 reboot", "failed (stalled at boot.request: no report for 5 min)" + atCanary},
	{"broken script", fault("script"), "0 n1 reboot", "failed (failed at install.postscript: exit status 6)" + atCanary},
	{"broken init", fault("init"), "0 n1 reboot", "failed (not back within 15m0s: installed, but the system answers neither pings nor SSH)" + atCanary},
	{"only pings", fault("sshd"), "0 n1 reboot", "failed (not back within 15m0s: installed, but the SSH server does not answer)" + atCanary},
	{"failed check", func(s *site, o *Options) { s.faults["new"], o.Check = "check", "gpu" }, "0 n1 reboot", "failed (not back within 15m0s: the check has failed: no GPU)" + atCanary},
	{"the installer repeats a step", fault("network"), "0 n1 reboot, 1 n2 reboot, 1 n3 reboot, 2 n4 reboot", allDone},
	{"firewalls", func(s *site, o *Options) {
		o.KillJobs, s.machines[0].noPings, s.machines[1].noSSH = true, true, true
	}, "0 n1 reboot, 1 n3 reboot, 1 n4 reboot, 2 n2 button", allDone},
	{"kexec with fallbacks", func(s *site, o *Options) {
		o.Kexec, o.Batch, s.machines[1].hangsAfterKexec, s.machines[2].noLogin = true, 0, true, true
		o.KillJobs = true
	}, "0 n1 kexec, 1 n2 kexec, 1 n3 button, 1 n4 kexec, 6 n2 reset", allDone},
	{"a missed canary proves nothing", func(s *site, o *Options) {
		o.KillJobs = true
		s.machines[0].BMC, s.machines[0].noLogin, s.machines[1].BMC = false, true, false
	}, "0 n2 reboot, 1 n3 reboot, 1 n4 reboot", "missed redeployed redeployed redeployed"},
	{"no rollback of a version that was not loaded", func(s *site, _ *Options) {
		s.machines[0].noNetboot = true
	}, "0 n1 reboot, 5 n1 reset", "failed (not back within 15m0s: no head has seen a new boot) pending pending pending; the canary n1 has failed"},
	{"a boot that has not begun, without a BMC", func(s *site, o *Options) {
		m := s.machines[0]
		o.Batch, m.BMC, m.State.State, m.State.Stage = 0, false, state.Booting, ""
	}, "0 n2 reboot, 1 n3 reboot, 1 n4 reboot, 17 n1 reboot", allDone},
	{"many missed canaries", func(s *site, o *Options) {
		o.KillJobs = true
		s.machines = newSite(maxMissed + 1).machines
		for _, m := range s.machines {
			m.BMC, m.noLogin = false, true
		}
	}, "", strings.Repeat("missed ", maxMissed) + "pending; the canaries n[1-10] could not be restarted"},
	{"limit of failures", func(s *site, o *Options) {
		o.Batch, o.MaxFailures, o.Timeout, s.machines[1].dead, s.machines[2].dead = 1, 1, 2*time.Minute, true, true
	}, "0 n1 reboot, 1 n2 reboot, 3 n3 reboot", "redeployed" + strings.Repeat(" failed (not back within 2m0s: the last stage is boot.request)", 2) +
		" pending; n[2-3] failed, and the limit of failures is 1"}, // the version runs on n1
	{"a canary for each version", func(s *site, _ *Options) {
		s.machines[2].Target, s.machines[3].Target = "gpu", "gpu"
	}, "0 n1 reboot, 0 n3 reboot, 1 n2 reboot, 1 n4 reboot", allDone},
	{"nodes that are left alone", func(s *site, _ *Options) {
		s.machines[0].off, s.machines[1].LocalBoot, s.machines[2].Service, s.machines[3].State.Version = true, true, true, "new"
	}, "", "skipped skipped skipped current"},
	{"installed nodes without pings", func(s *site, _ *Options) {
		for i, state := range []string{state.Booted, state.Stalled, state.Booted, state.Down} {
			s.machines[i].State.State, s.machines[i].State.Up, s.machines[i].State.Version = state, false, "new"
		}
		s.machines[2].off = true
	}, "", "current current skipped skipped"},
	{"a reinstallation of a node without pings", func(s *site, _ *Options) {
		s.want("old")
		m := s.machines[0]
		m.Reinstall = true
		m.State.State = state.Booted
		m.State.Up = false
	}, "0 n1 reboot", "redeployed current current current"},
	{"no kexec after a canary could not begin it", func(s *site, o *Options) {
		o.Kexec = true
		s.machines[0].noKexecTools = true
	}, "0 n1 reboot, 1 n2 reboot, 1 n3 reboot, 2 n4 reboot", allDone},
	{"no kexec after canaries of two old versions could not begin it", func(s *site, o *Options) {
		o.Kexec, o.KillJobs = true, true
		for i, m := range s.machines {
			m.noLogin = true
			m.State.Version = fmt.Sprint("old", i%2)
		}
	}, "0 n1 button, 1 n2 button, 2 n3 button, 2 n4 button", allDone},
	{"force", func(s *site, o *Options) {
		o.Force, o.Kexec, o.Canaries, o.Batch = true, true, 0, 0
		s.machines[0].off, s.machines[1].LocalBoot, s.machines[2].Refusal, s.machines[3].State.Version = true, true, "no version", "new"
	}, "0 n2 reboot, 0 n4 kexec, 1 n1 on", "redeployed redeployed missed redeployed"},
	{"force without a new version needs no rollback", func(s *site, o *Options) {
		s.want("old")
		o.Force, o.Timeout, s.machines[0].dead = true, time.Minute, true
	}, "0 n1 reboot", "failed (not back within 1m0s: the last stage is boot.request) pending pending pending; the canary n1 has failed"},
	{"force with a new version", func(s *site, o *Options) {
		o.Force, s.faults["new"] = true, "script"
	}, "0 n1 reboot", "failed (failed at install.postscript: exit status 6)" + atCanary},
	{"a current node passes the check late", func(s *site, o *Options) {
		m := s.machines[1]
		o.Check, m.State.Version, m.fault = "gpu", "new", "check"
		time.AfterFunc(time.Minute, func() { _ = s.on("n2", func(m *machine) error { m.fault = ""; return nil }) })
	}, "1 n1 reboot, 2 n3 reboot, 2 n4 reboot", "redeployed current redeployed redeployed"},
	{"a current node without pings fails the check", func(s *site, o *Options) {
		m := s.machines[1]
		o.Check, m.State.Version, m.State.State, m.State.Up, m.fault = "gpu", "new", state.Booted, false, "check"
	}, "", "pending failed (not restarted, because it has its target version: the check has failed: no GPU) pending pending; the current node n2 has failed"},
	{"a dry run checks nothing", func(s *site, o *Options) {
		o.DryRun, o.Check, s.machines[1].State.Version, s.machines[1].fault = true, "gpu", "new", "check"
	}, "", "planned current planned planned"},
	{"each current node needs the SSH server of its group", func(s *site, _ *Options) {
		s.machines[0].State.Version, s.machines[1].State.Version, s.machines[0].noSSH = "new", "new", true
	}, "", "failed (" + notRestarted + "installed, but the SSH server does not answer) current pending pending; the current node n1 has failed"},
	{"no node has SSH", func(s *site, _ *Options) {
		for _, m := range s.machines {
			m.noSSH = true
		}
		s.machines[0].State.Version = "new"
	}, "0 n2 button, 1 n3 button, 1 n4 button", "current redeployed redeployed redeployed"},
	{"a node installs an old version", func(s *site, o *Options) {
		o.Batch, s.machines[3].booted, s.machines[3].version = 0, time.Now(), "old"
	}, "0 n1 reboot, 1 n2 reboot, 1 n3 reboot, 1 n4 reboot", allDone},
	{"an outage makes no node late", func(s *site, o *Options) {
		o.Timeout, o.Batch, s.outage = time.Minute, 0, [2]time.Duration{10 * time.Second, 70 * time.Second}
		s.machines = s.machines[:1]
	}, "0 n1 reboot", "redeployed"},
	{"no head", func(s *site, o *Options) {
		o.Kexec, s.outage = true, [2]time.Duration{10 * time.Second, time.Hour}
	}, "0 n1 kexec", "restarted pending pending pending; no head"},
}

var defaults = Options{Canaries: 1, Batch: 2, Timeout: DefaultTimeout, ShutdownTimeout: DefaultShutdownTimeout}

// check runs a rollout, and compares all restarts so far and the report.
func (s *site) check(ctx context.Context, t *testing.T, o Options, restarts, want string) {
	t.Helper()
	report, _ := redeploy(ctx, s, "all", o, func(line string) { t.Log(line) }) // the report has the error
	slices.Sort(s.restarts)
	if got := strings.Join(s.restarts, ", "); got != restarts {
		t.Errorf("restarts: %s\nwant:     %s", got, restarts)
	}
	if got := summary(report); got != want {
		t.Errorf("report: %s\nwant:   %s", got, want)
	}
}

func TestScenarios(t *testing.T) {
	for _, tt := range scenarios {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, o := newSite(4), defaults
				tt.prepare(s, &o)
				s.check(t.Context(), t, o, tt.restarts, tt.want)
			})
		})
	}
}

func TestForceSparesTheEarlierMachineOfANewNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newSite(1), defaults
		s.machines[0].State = state.NodeState{Name: "n1", State: state.New}
		s.machines[0].replaced = true
		o.Force = true
		report, _ := redeploy(t.Context(), s, "all", o, func(line string) { t.Log(line) }) // the report has the error
		if got := summary(report); len(s.restarts) > 0 || !strings.Contains(got, "missed") {
			t.Errorf("restarts %v, report %s", s.restarts, got)
		}
	})
}

func TestRepetitionAfterInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(4)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		s.check(ctx, t, defaults, "0 n1 reboot, 1 n2 reboot, 1 n3 reboot", "redeployed restarted restarted pending; interrupted")
		s.check(t.Context(), t, defaults, "0 n1 reboot, 1 n2 reboot, 1 n3 reboot, 2 n4 reboot", "current redeployed redeployed redeployed") // takes the open turns over
	})
}

func TestRepetitionBreaksNoFurtherNode(t *testing.T) {
	for _, kind := range []string{"kernel", "script", "init"} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(3)
			s.faults["new"] = kind
			for _, selection := range []string{"n2", "all"} {
				if r, err := redeploy(t.Context(), s, selection, defaults, func(string) {}); err != nil || r.Stopped != "the canary n2 has failed" {
					t.Errorf("broken %s, %s: %s (%v)", kind, selection, summary(r), err)
				}
			}
			s.want("old")
			if r, err := redeploy(t.Context(), s, "all", defaults, func(string) {}); err != nil || summary(r) != "current redeployed current" {
				t.Errorf("broken %s, after the rollback: %s (%v)", kind, summary(r), err)
			}
		})
	}
}

// A canary with these faults answers pings, so the canary has the state up.
func TestRepetitionPassesNoFailedCanary(t *testing.T) {
	const advice = "; luna osimage rollback compute --to old; luna node redeploy n2"
	for _, tt := range []struct{ fault, check, reason string }{
		{"check", "gpu", "the check has failed: no GPU"},
		{"sshd", "", "installed, but the SSH server does not answer"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, o := newSite(3), defaults
			s.faults["new"], o.Check, o.MaxFailures = tt.fault, tt.check, 5
			if r, err := redeploy(t.Context(), s, "n2", o, func(string) {}); err != nil || r.Stopped != "the canary n2 has failed" {
				t.Fatalf("%s (%v)", summary(r), err)
			}
			for range 2 {
				s.check(t.Context(), t, o, "0 n2 reboot",
					"pending failed (not restarted, because it has its target version: "+tt.reason+") pending; the current node n2 has failed"+advice)
			}
			if o.Force = true; tt.check != "" {
				s.check(t.Context(), t, o, "0 n2 reboot, 15 n2 reboot", "pending failed (not back within 15m0s: "+tt.reason+") pending; the canary n2 has failed"+advice)
			}
		})
	}
}
