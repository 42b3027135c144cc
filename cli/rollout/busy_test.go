package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/filesync"
)

func (w *world) setJobs(hasJob bool, hosts ...*host) {
	w.locked(func() {
		for _, h := range hosts {
			h.hasJob = hasJob
		}
	})
}

// distant is the process of an administrator who has no key, and whose connections all end in the same way.
type distant struct {
	*process
	result filesync.Reach
}

var errNoKey = errors.New("no SSH key")

func (d distant) Reach(context.Context, api.Deployment) filesync.Reach { return d.result }
func (distant) Keys() string                                           { return "" }
func (distant) Idle(context.Context, api.Deployment) error             { return errNoKey }
func (distant) Reboot(context.Context, api.Deployment, bool) error     { return errNoKey }
func (distant) LogIn(context.Context, api.Deployment) (filesync.Survey, error) {
	return filesync.Survey{}, errNoKey
}

func (d distant) expectAllBusy(reason string) {
	d.t.Helper()
	d.restarts = nil
	report, err := Run(d.t.Context(), d, "*", with("force"), func(string) {})
	if len(report.In(Busy)) != len(d.hosts) || d.restarts != nil || !strings.Contains(report.Nodes[0].Reason, reason) {
		d.t.Errorf("restarts %v: %+v (%v)", d.restarts, report, err)
	}
}

var busyStories = map[string]func(w *world){
	"a busy canary hands over, and a later command takes the node": func(w *world) {
		w.build("")
		w.setJobs(true, w.hosts[0])
		w.expect("*", with("dry-run"), "", "busy planned planned")
		w.expect("*", with(""), "n2 reboot, n3 reboot", "busy redeployed redeployed")
		w.expectText("^the node runs processes of alice$")
		w.expectWarnings(0)
		w.expect("n1", with("force kexec overrule"), "", "busy")
		w.setJobs(false, w.hosts[0])
		w.expect("*", with(""), "n1 reboot", "redeployed current current")
	},
	"a job that starts during the command is safe, and one that ends is no obstacle": func(w *world) {
		w.build("")
		w.setJobs(true, w.hosts[1])
		time.AfterFunc(10*time.Second, func() {
			w.setJobs(false, w.hosts[1])
			w.setJobs(true, w.hosts[2])
		})
		w.expect("*", with(""), "n1 reboot, n2 reboot", "redeployed redeployed busy")
	},
	"--kill-jobs and a guard replace the search": func(w *world) {
		w.build("")
		w.setJobs(true, w.hosts...)
		w.expect("*", with("kill-jobs dry-run"), "", "planned planned planned")
		w.expect("n1", with("kill-jobs"), "n1 reboot", "redeployed")
		slurm := with("")
		slurm.Guard = guardUntil(forever)
		p := w.newProcess()
		p.killsJobs = true
		if report, err := Run(w.t.Context(), p, "n2", slurm, func(string) {}); summary(report) != Redeployed {
			w.t.Errorf("%s (%v)", summary(report), err)
		}
	},
	"a job prevents the second boot after a failed check": func(w *world) {
		w.build("check")
		time.AfterFunc(40*time.Second, func() { w.setJobs(true, w.hosts[0]) })
		w.expect("n1", with("kexec check"), "n1 kexec", "failed .*no GPU; the node runs processes of alice.*")
	},
	"a node that has lost its SSH server stays busy": func(w *world) {
		w.build("")
		w.locked(func() { w.hosts[2].faults = []string{"sshd"} })
		w.setJobs(true, w.hosts[2])
		for range 2 {
			w.expect("n3", with(""), "", "busy") // its peers have one
		}
		w.expectCanaries("n[1-2]", with(""), "n1")
		w.expect("n3", with(""), "", "busy")
	},
	"nodes that have never had SSH get a version with it": func(w *world) {
		w.build("sshd")
		w.powerOn(w.hosts...)
		w.build("")
		w.expect("*", with(""), "n1 button, n2 button, n3 button", "redeployed redeployed redeployed")
		w.expectText("not checked for jobs, because the node has never had SSH")
	},
	"a node that answers nothing is reset": func(w *world) {
		w.expectCanaries("*", with("force"), "n1")
		w.locked(func() { w.stop(w.hosts[0]) })
		time.Sleep(2 * pingTime)
		w.expect("n1", with("force"), "n1 reset", "redeployed")
		w.expectText("not checked for jobs, because the node answers neither pings nor SSH")
	},
	"a canary gets the correction for its lockout, also after Ctrl-C": func(w *world) {
		for _, fault := range []string{"login", "sshd"} {
			w.build(fault)
			w.interrupt("*", with(""), 40*time.Second)
			w.build("")
			w.expect("*", with(""), "n1 button, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
			w.expectText("not checked for jobs, because the failed canary allows no login")
		}
	},
	"an administrator without a key or a route restarts nothing": func(w *world) {
		w.build("")
		distant{w.newProcess(), filesync.Silent}.expectAllBusy("does not reach its SSH port")
		distant{w.newProcess(), filesync.Hangs}.expectAllBusy("the SSH server does not answer")
		w.build("command")
		w.expect("*", with(""), "n1 reboot", n1Fails)
		w.build("")
		distant{w.newProcess(), filesync.Answers}.expectAllBusy("no SSH key") // not even the failed canary
	},
}

func TestBusyNodes(t *testing.T) {
	for name, story := range busyStories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newWorld(t, 0, 3, 0)) })
		})
	}
}

func TestFullClusterFindsItsCanary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 4 * maxMissed
		w := newWorld(t, 0, count+1, 0)
		w.build("")
		w.setJobs(true, w.hosts[:count]...)
		w.expect(fmt.Sprintf("n[1-%d]", count+1), with(""), fmt.Sprintf("n%d reboot", count+1), strings.Repeat("busy ", count)+"redeployed")
		if rounds := slices.DeleteFunc(w.printed, func(line string) bool { return !strings.HasPrefix(line, "canary: ") }); len(rounds) != 2 {
			t.Errorf("rounds: %q", rounds)
		}
	})
}
