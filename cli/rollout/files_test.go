package rollout

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// expectFiles compares the first words of the file on the hosts, and the number of drafts.
func (w *world) expectFiles(want string, drafts int) {
	w.t.Helper()
	var words []string
	for _, h := range w.hosts {
		words = append(words, h.file)
	}
	if got, left := strings.Join(words, ", "), len(w.machine.View().FileDrafts()); got != want || left != drafts {
		w.t.Errorf("the hosts have %q with %d drafts, want %q with %d", got, left, want, drafts)
	}
}

const allRestart = "n1 reboot, n2 reboot, n3 reboot"

var fileStories = map[string]func(w *world){
	"one canary promotes the files that it got": func(w *world) {
		w.draftFile("good news")
		w.expect("%cpu", with(""), "", "skipped skipped skipped")
		w.draft("")
		w.expectCanaries("%cpu", with(""), "n1")
		w.expectText("^n1: tries the drafts of /etc/site$")
		w.expectFiles("good news, good news, good news", 0)
	},
	"only the redeployment of a group by an administrator tries them": func(w *world) {
		w.draftFile("sshd")
		for _, flags := range []string{"force promoted", "force settings"} {
			w.expect("%cpu", with(flags), allRestart, "redeployed redeployed redeployed")
			w.expectText("staying on the promoted files")
		}
		w.expect("*", with("force"), allRestart, "redeployed redeployed redeployed")
		operator := w.newProcess()
		operator.isOperator = true
		operator.redeploy(w.t.Context(), "%cpu", with("force"))
		w.expectFiles("good, good, good", 1)
	},
	"a failed draft stays on its canary until that boots again": func(w *world) {
		w.draftFile("sshd")
		w.expect("%cpu", with("force no-canary"), "n1 reboot", n1Fails)
		w.expectFiles("sshd, good, good", 1)
		w.expectWarnings(1)
		w.expectText("only the drafts of files were new")
		w.powerOn(w.hosts...)
		w.expectFiles("good, good, good", 1)
		w.expect("%cpu", with("force"), allRestart, "redeployed redeployed redeployed")
		w.expectText("warning: the draft of /etc/site has failed on n1")
		w.expectFiles("good, good, good", 1)
		w.draftFile("good again")
		w.expect("%cpu", with("force"), allRestart, "redeployed redeployed redeployed")
		w.expectFiles("good again, good again, good again", 0)
		w.expectWarnings(0)
	},
	"files that a sync has given to the canary are not new to it": func(w *world) {
		w.setFile("good news")
		w.sync(w.hosts...)
		w.draftFile("sshd")
		w.expect("%cpu", with("force"), "n1 reboot", n1Fails)
		w.expectText("only the drafts of files were new")
		w.expectWarnings(1)
	},
	"files that have failed with a version get a second try with its correction": func(w *world) {
		w.draftFile("good news")
		w.draft("init")
		w.expect("%cpu", with(""), "n1 reboot", n1Fails+".*")
		w.draft("")
		w.expect("%cpu", with(""), "n1 button, n2 reboot, n3 reboot", "redeployed redeployed redeployed")
		w.expectFiles("good news, good news, good news", 0)
	},
	"all canaries must pass": func(w *world) {
		w.draftFile("good news")
		w.hosts[1].isDefective = true
		two := with("force")
		two.Canaries = 2
		w.newProcess().redeploy(w.t.Context(), "%cpu", two)
		w.expectFiles("good news, good news, good", 1)
	},
	"a later draft does not join a running command": func(w *world) {
		w.draftFile("good news")
		time.AfterFunc(10*time.Second, func() { w.draftFile("sshd") })
		w.expect("%cpu", with("force"), allRestart, "redeployed redeployed redeployed")
		w.expectFiles("good news, good, good", 1)
	},
	"an interrupted canary keeps its draft from other nodes": func(w *world) {
		w.draftFile("good news")
		w.interrupt("%cpu", with("force"), 10*time.Second)
		time.Sleep(5 * time.Minute)
		w.newProcess().redeploy(w.t.Context(), "%cpu,-n1", with("force"))
		w.expectFiles("good news, good, good", 1)
		w.newProcess().redeploy(w.t.Context(), "%cpu", with("force"))
		w.expectFiles("good news, good news, good news", 0)
	},
	"a unit that fails stops a build at the canary, unless it had failed before": func(w *world) {
		w.draft("unit")
		w.expect("%cpu", with(""), "n1 reboot", "failed .installed, but the unit slurmd.service has failed. pending pending; .*")
		w.expect("%cpu", with("force"), "n1 reboot", n1Fails+".*")
		w.build("unit")
		w.powerOn(w.hosts[1:]...)
		w.build("unit")
		w.expect("n[2-3]", with(""), "n2 reboot, n3 reboot", "redeployed redeployed")
	},
	"the check of a group needs no option, and the heads do not get its output": func(w *world) {
		w.apply(`{"groups": {"cpu": {"check": "gpu"}}}`)
		w.draft("check")
		w.expect("%cpu", with(""), "n1 reboot", "failed .not back within 1m0s: the check of the group has failed. pending pending; .*")
		w.expectText("no GPU")
		w.draft("")
		w.expect("%cpu", with(""), allRestart, "redeployed redeployed redeployed")
	},
}

func TestFileStories(t *testing.T) {
	for name, story := range fileStories {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { story(newWorld(t, 1, 3, 0)) }) })
	}
}

// TestOneCanaryForTheFilesOfTwoGroups: both groups need a canary for their settings, and must not get the draft at the same time.
func TestOneCanaryForTheFilesOfTwoGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 4, 2)
		w.expectCanaries("*", with("force"), "n1", "n3")
		w.draftFile("sshd")
		w.newProcess().redeploy(t.Context(), "%cpu,%gpu", with("force"))
		if !slices.ContainsFunc(w.printed, func(line string) bool { return strings.Contains(line, "n1: failed") }) {
			t.Errorf("the canary has not failed: %q", w.printed)
		}
		w.expectFiles("sshd, good, good, good", 1)
	})
}
