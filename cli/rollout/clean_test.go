package rollout

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
)

const forever = 1000 * time.Hour

// stoppable is a process whose hosts need time to shut down. The fields apply to all hosts.
type stoppable struct {
	*process
	stopTime time.Duration // for which a system still answers after the request
	darkTime time.Duration // of the rest of the shutdown, without a network
	selfTest time.Duration // of the firmware after a clean shutdown

	noKey, ignoresButton, refusesShutdown, headFails bool

	start  time.Time
	orders []string // "MINUTE NODE ORDER"
}

func (s *stoppable) order(node, what string) {
	s.locked(func() {
		s.orders = append(s.orders, fmt.Sprintf("%d %s %s", time.Since(s.start)/time.Minute, node, what))
	})
}

// later calls do with the lock, unless the host has been reset meanwhile. The caller has the lock.
func (s *stoppable) later(h *host, after time.Duration, do func()) {
	boots := h.boots
	time.AfterFunc(after, func() {
		s.locked(func() {
			if h.boots == boots {
				do()
			}
		})
	})
}

func (s *stoppable) beginShutdown(h *host, atEnd func()) {
	s.later(h, s.stopTime, func() {
		s.stop(h)
		s.later(h, s.darkTime, atEnd)
	})
}

func (s *stoppable) beginSelfTest(h *host) {
	h.isOff = false
	s.later(h, s.selfTest, func() { s.restart(h, "firmware") })
}

func (s *stoppable) LogIn(ctx context.Context, d api.Deployment) (filesync.Survey, error) {
	if s.noKey {
		return filesync.Survey{}, errors.New("no SSH key")
	}
	return s.process.LogIn(ctx, d)
}

func (s *stoppable) Idle(ctx context.Context, d api.Deployment) error {
	if _, err := s.LogIn(ctx, d); err != nil {
		return err
	}
	return s.process.Idle(ctx, d)
}

func (s *stoppable) Reboot(ctx context.Context, d api.Deployment, onlyIdle bool) error {
	if err := s.Idle(ctx, d); err != nil && (onlyIdle || !isBusy(err)) {
		return err
	}
	s.order(d.State.Name, "reboot")
	s.locked(func() {
		h := s.host(d.State.Name)
		s.recordRestart(h, state.Restart{At: time.Now(), Reported: &d.State.Reported})
		s.beginShutdown(h, func() { s.beginSelfTest(h) })
	})
	return nil
}

func (s *stoppable) Power(ctx context.Context, node, do string) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	if do != "status" {
		s.order(node, do)
	}
	return s.process.Power(ctx, node, do)
}

func (s *stoppable) Shutdown(ctx context.Context, node string, limit time.Duration) (string, error) {
	if s.refusesShutdown {
		return "on", errors.New("not supported")
	}
	s.order(node, "button")
	nodeState := make(chan string, 1)
	s.locked(func() {
		if s.ignoresButton {
			return
		}
		h := s.host(node)
		s.beginShutdown(h, func() {
			n, _ := s.machine.View().Node(node)
			s.do(inventory.RecordStatus{Statuses: state.SwitchOff(n, time.Now())})
			h.isOff = true
			if s.headFails {
				nodeState <- "off"
				return
			}
			s.recordRestart(h, state.Restart{At: time.Now()})
			s.beginSelfTest(h)
			nodeState <- "on"
		})
	})
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case <-time.After(limit):
		return "on", errors.New("the machine is still on")
	case result := <-nodeState:
		return result, nil
	}
}

// expect runs a command, and compares the orders to the hosts, and the states and notes in the report.
func (s *stoppable) expect(ctx context.Context, selection string, o Options, orders, want string) {
	s.t.Helper()
	s.start = time.Now()
	s.orders = nil
	s.printed = nil
	report, _ := Run(ctx, s, selection, o, func(line string) {
		s.logf("%s", line)
		s.printed = append(s.printed, line)
	})
	slices.Sort(s.orders)
	if got := strings.Join(s.orders, ", "); got != orders {
		s.t.Errorf("orders: %s\nwant:   %s", got, orders)
	}
	var results []string
	for _, n := range report.Nodes {
		words := slices.Concat([]string{n.State, n.Method, n.Reason}, n.Notes)
		results = append(results, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
	}
	if got := strings.Join(results, "; "); !regexp.MustCompile("^" + want + "$").MatchString(got) {
		s.t.Errorf("report: %s\nwant:   %s", got, want)
	}
}

// guardUntil returns a Guard that forbids restarts after a time.
func guardUntil(d time.Duration) func(context.Context, string) error {
	end := time.Now().Add(d)
	return func(context.Context, string) error {
		if time.Now().After(end) {
			return errors.New("the node has a job")
		}
		return nil
	}
}

const wasReset = "redeployed bmc reset through the BMC: the system has not shut down within 5m0s"

// In these stories, n1 to n3 are outdated. A shutdown has five minutes, and a boot has one.
var cleanStories = map[string]func(ctx context.Context, s *stoppable, o Options){
	"a batch shuts down in parallel, and not in the time of the boot": func(ctx context.Context, s *stoppable, o Options) {
		s.stopTime = 4 * time.Minute
		s.expect(ctx, "*", o, "0 n1 reboot, 4 n2 reboot, 4 n3 reboot", "redeployed reboot; redeployed reboot; redeployed reboot")
	},
	"the same without a key": func(ctx context.Context, s *stoppable, o Options) {
		s.stopTime, s.noKey = 4*time.Minute, true
		s.expect(ctx, "*", o, "0 n1 button, 4 n2 button, 4 n3 button", "redeployed bmc; redeployed bmc; redeployed bmc")
	},
	"a dry run": func(ctx context.Context, s *stoppable, o Options) {
		o.DryRun = true
		s.expect(ctx, "n1", o, "", "planned reboot")
		s.noKey = true
		s.expect(ctx, "n1", o, "", "planned bmc")
		o.Kexec = true
		s.expect(ctx, "n1", o, "", "planned kexec")
	},
	"a shutdown hangs": func(ctx context.Context, s *stoppable, o Options) {
		s.stopTime = forever
		s.expect(ctx, "n1", o, "0 n1 reboot, 5 n1 reset", wasReset)
	},
	"a shutdown hangs after the end of the network": func(ctx context.Context, s *stoppable, o Options) {
		s.darkTime = forever
		o.Timeout = DefaultTimeout
		o.Guard = guardUntil(forever)
		s.expect(ctx, "n1", o, "0 n1 reboot, 20 n1 reset", "redeployed bmc reset through the BMC: not back within 15m0s: no head has seen a new boot")
		s.noKey = true
		s.expect(ctx, "n2", o, "0 n2 button, 5 n2 reset", wasReset)
	},
	"a slow firmware is not reset": func(ctx context.Context, s *stoppable, o Options) {
		s.stopTime, s.selfTest = 4*time.Minute, 12*time.Minute
		o.Timeout = DefaultTimeout
		s.expect(ctx, "n1", o, "0 n1 reboot", "redeployed reboot")
		s.noKey = true
		s.expect(ctx, "n2", o, "0 n2 button", "redeployed bmc")
	},
	"a system ignores the button": func(ctx context.Context, s *stoppable, o Options) {
		s.noKey, s.ignoresButton = true, true
		s.expect(ctx, "n1", o, "0 n1 button, 5 n1 reset", wasReset)
	},
	"a BMC refuses the shutdown": func(ctx context.Context, s *stoppable, o Options) {
		s.noKey, s.refusesShutdown = true, true
		s.expect(ctx, "n1", o, "5 n1 reset", "redeployed bmc the BMC has not confirmed the shutdown: not supported reset through the BMC: .*")
	},
	"no BMC": func(ctx context.Context, s *stoppable, o Options) {
		for _, h := range s.hosts {
			h.noBMC = true
		}
		s.stopTime = 4 * time.Minute
		s.expect(ctx, "n1", o, "0 n1 reboot", "redeployed reboot")
		s.stopTime = forever
		s.expect(ctx, "n2", o, "0 n2 reboot", "failed reboot not back .* within 5m0s, and cannot be reset: the node has no BMC .*does not count against the change.*")
		s.noKey = true
		s.expect(ctx, "n3", o, "", "missed SSH: no SSH key; BMC: the node has no BMC")
	},
	"a node without a system gets no time": func(ctx context.Context, s *stoppable, o Options) {
		s.locked(func() { s.stop(s.host("n1")) })
		s.powerOff(s.host("n2"))
		time.Sleep(2 * pingTime)
		o.Force = true
		s.expect(ctx, "n1", o, "0 n1 reset", "redeployed bmc")
		s.expect(ctx, "n2", o, "0 n2 on", "redeployed bmc")
		s.build("script")
		s.powerOn(s.host("n3"))
		s.build("")
		s.expect(ctx, "n3", o, "0 n3 reset", "redeployed bmc")
	},
	"a node has just lost its power": func(ctx context.Context, s *stoppable, o Options) {
		s.locked(func() {
			s.stop(s.host("n1"))
			s.host("n1").isOff = true
		})
		s.expect(ctx, "n1", o, "", "skipped the node is off")
	},
	"the guard is asked before the shutdown, and again before the reset": func(ctx context.Context, s *stoppable, o Options) {
		const spared = "the system has not shut down within 5m0s, and is not reset: the node has a job"
		s.expect(ctx, "n3", o, "0 n3 reboot", "redeployed reboot")
		s.stopTime = forever
		o.Guard = guardUntil(-time.Second)
		s.expect(ctx, "n1", o, "", "skipped the node has a job")
		o.Guard = guardUntil(time.Minute)
		s.expect(ctx, "n1", o, "0 n1 reboot", "skipped reboot "+spared)
		s.noKey = true
		o.Guard = guardUntil(time.Minute)
		s.expect(ctx, "n2", o, "0 n2 button", "skipped bmc "+spared)
	},
	"the command replaces a head that fails, whatever the guard says": func(ctx context.Context, s *stoppable, o Options) {
		s.stopTime, s.noKey, s.headFails = 2*time.Minute, true, true
		o.Guard = guardUntil(time.Minute)
		s.expect(ctx, "n1", o, "0 n1 button, 2 n1 on", "redeployed bmc")
	},
	"an interruption says that the node may stay off": func(ctx context.Context, s *stoppable, o Options) {
		s.stopTime, s.noKey, s.headFails = 2*time.Minute, true, true
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		s.expect(ctx, "n1", o, "0 n1 button", "restarted bmc interrupted during the shutdown: if the node stays off, switch it on with lpower")
	},
	"a system that fails its check after a kexec shuts down, too": func(ctx context.Context, s *stoppable, o Options) {
		s.build("check")
		o.Kexec, o.Check = true, "gpu"
		s.expect(ctx, "n1", o, "1 n1 reboot", "failed reboot not back .* restart through the firmware: .*no GPU")
	},
}

func TestCleanRestarts(t *testing.T) {
	for name, story := range cleanStories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 0, 3, 0)
				w.build("")
				o := with("kill-jobs") // so that the power button is used without a key
				o.ShutdownTimeout = DefaultShutdownTimeout
				story(t.Context(), &stoppable{process: w.newProcess()}, o)
			})
		})
	}
}
