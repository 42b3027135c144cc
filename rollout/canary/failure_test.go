package canary

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/drafts"
	"github.com/clustervision/luna/test/kit"
)

func (s *site) warnings() string {
	var texts []string
	for _, w := range s.view().Warnings() {
		texts = append(texts, w.Text)
	}
	return regexp.MustCompile(`0{15}`).ReplaceAllString(strings.Join(texts, "\n"), "")
}

// expect compares the versions that n1, n5 and g2 would boot, and the warnings of the status.
func (s *site) expect(versions, warnings string) {
	s.t.Helper()
	got := ""
	for _, name := range []string{"n1", "n5", "g2"} {
		got += strings.TrimLeft(s.wanted(name), "0")
	}
	if got != versions {
		s.t.Errorf("n1, n5 and g2 boot the versions %s, want %s", got, versions)
	}
	if !regexp.MustCompile("^" + warnings + "$").MatchString(s.warnings()) {
		s.t.Errorf("warnings: %s\nwant:     %s", s.warnings(), warnings)
	}
}

func (s *site) rollBack() {
	s.t.Helper()
	image, _ := s.machine.View().OSImage("compute")
	r, err := RollbackOf(s.machine.View(), image, "")
	if err != nil {
		s.t.Fatal(err)
	}
	s.do(r)
}

func (s *site) switchOffAll() {
	for n := range s.machine.View().Nodes() {
		s.do(inventory.RecordStatus{Statuses: state.SwitchOff(n, s.now)})
	}
}

const secondHasFailed = "version 2 of osimage 'compute' has failed on n1, but other nodes boot it.*: luna osimage rollback compute --to 1"

var failures = map[string]func(s *site){
	"a failed version stays in the status until its canary passes": func(s *site) {
		s.build("compute")
		s.expect("222", "")
		s.loseSSH("n1")
		s.expect("222", secondHasFailed)
		s.boot("n1")
		s.switchOffAll()
		s.expect("222", secondHasFailed)
		s.redeploy("n1")
		s.expect("222", "")
	},
	"a new machine has not failed, but the version has": func(s *site) {
		isRejected := func() bool { return state.IsRejected(s.machine.View(), s.node("n1")) }
		s.apply(`{"nodes": {"n1": {"mac": "52:54:00:00:00:01"}}}`)
		s.build("compute")
		s.loseSSH("n1")
		if !isRejected() {
			s.t.Error("the failure does not count for its own machine")
		}
		s.apply(`{"nodes": {"n1": {"mac": "52:54:00:00:00:02"}}}`)
		if isRejected() {
			s.t.Error("the failure counts for the next machine")
		}
		s.expect("222", secondHasFailed)
		s.redeploy("n1")
		s.expect("222", "")
	},
	"a pin keeps the warning, and an overrule or a rollback ends it": func(s *site) {
		s.build("compute")
		s.loseSSH("n1")
		pinned := s.copy(s.t)
		pinned.apply(`{"groups": {"gpu": {"version": "0000000000000002"}}, "nodes": {"n5": {"version": "0000000000000002"}}}`)
		pinned.rollBack()
		pinned.expect("122", "version 2 .* a pin gives it to n5.*\nversion 2 .* boot it.*luna group set gpu version=")
		back := s.copy(s.t)
		back.rollBack()
		back.expect("111", "")
		s.ask(TurnRequest{Overrule: []string{"n2"}})
		s.expect("222", "")
	},
	"a rollback passes over a failed version": func(s *site) {
		for range 2 {
			s.build("compute")
			s.loseSSH("n1")
		}
		s.expect("333", "version 3 .*--to 1")
		s.rollBack()
		s.expect("111", "")
	},
	"a version that fails only in one group stays in the others": func(s *site) {
		s.build("compute")
		s.redeploy("n1")
		s.loseSSH("g1")
		s.expect("222", "version 2 .* failed on g1, but other nodes boot it.*luna group set gpu version=1")
		if s.verdict("n2") != "batch" || s.verdict("g2") != "refused" {
			s.t.Errorf("n2 restarts as %s, and g2 as %s", s.verdict("n2"), s.verdict("g2"))
		}
	},
	"a version that fails in one of two groups with equal settings stays in the other": func(s *site) {
		s.apply(`{"groups": {"gpu": {"kernopts": ""}}}`)
		s.build("compute")
		s.redeploy("n1")
		s.rollouts++
		s.ask(TurnRequest{Check: "gpu", Wishes: []TurnWish{s.wish("g1")}})
		s.boot("g1")
		s.ask(TurnRequest{Check: "gpu", Results: []TurnResult{{Node: "g1", Outcome: OutcomeFailed, Restarted: true, Test: "gpu"}}})
		s.expect("222", "version 2 .* failed on g1, but other nodes boot it.*luna group set gpu version=1")
	},
	"new settings do not count against the version, and stay in the status": func(s *site) {
		s.build("compute")
		for n := range s.machine.View().Nodes() {
			s.boot(n.Name)
		}
		s.apply(`{"groups": {"cpu": {"kernopts": "bad"}}}`)
		s.loseSSH("n1")
		const failed = `the settings of group 'cpu' have failed on n1`
		s.expect("222", failed+", and reach every node that boots.*")
		s.apply(`{"files": {"/etc/unrelated": {"content": "x"}}}`)
		s.expect("222", failed+". The settings have changed since.*")
		s.do(inventory.Apply{Document: kit.Document(`{"files": {"/etc/unrelated": {}}}`), Mode: inventory.ModeDelete})
		promotion, _, _ := drafts.Promotion(s.machine.View(), nil, false)
		s.do(promotion)
		s.boot("n1")
		s.build("compute")
		s.expect("333", failed+", and reach every node that boots.*")
		s.apply(`{"groups": {"cpu": {"kernopts": ""}}}`)
		s.expect("333", "")
	},
	"corrected settings clear a version that was new with them": func(s *site) {
		s.build("compute")
		s.apply(`{"groups": {"cpu": {"kernopts": "bad"}}}`)
		s.loseSSH("n1")
		s.expect("222", secondHasFailed)
		s.apply(`{"groups": {"cpu": {"kernopts": ""}}}`)
		s.redeploy("n1")
		s.expect("222", "")
	},
	"three failures with new settings take no version back": func(s *site) {
		s.build("compute")
		s.redeploy("n1", "n2", "n3", "n4", "n5")
		s.apply(`{"groups": {"cpu": {"kernopts": "bad"}}}`)
		s.redeploy("n5")
		s.loseSSH("n1", "n2", "n3")
		s.expect("222", `the settings of group 'cpu' have failed on n\[1-3\].*`)
	},
	"three failures in a row end the trust, also across commands": func(s *site) {
		s.build("compute")
		s.redeploy("n5", "n4")
		s.loseSSH("n1", "n2")
		s.expect("222", "")
		s.loseSSH("n3")
		s.expect("112", `version 2 .* failed on n\[1-3\].*\n.*`)
		s.redeploy("n1", "n4")
		if s.machine.View().StoredStatus(s.node("n4").ID).Version != versionID(1) {
			s.t.Error("n4 has not returned to version 1")
		}
	},
	"as many failures as returns end the trust": func(s *site) {
		s.build("compute")
		s.redeploy("n5")
		s.loseSSH("n1", "n2")
		s.redeploy("n4")
		s.loseSSH("n3")
		s.expect("112", "version 2 .*\n.*")
	},
	"a machine that has not begun its boot is no failure of the version": func(s *site) {
		s.build("compute")
		s.begin("n5")
		s.do(inventory.RecordStatus{Statuses: state.Restart{At: s.now}.Records(s.machine.View(), s.node("n5"))})
		s.end(TurnResult{Node: "n5", Outcome: OutcomeFailed, Reason: "no boot"})
		s.expect("222", "")
		s.now = s.now.Add(time.Hour)
		s.loseSSH("n1")
		s.expect("222", secondHasFailed)
	},
	"a dead canary blocks nothing after a new board": func(s *site) {
		s.apply(`{"nodes": {"n5": {"mac": "52:54:00:00:00:05"}}}`)
		s.build("compute")
		s.begin("n5")
		s.do(inventory.RecordStatus{Statuses: state.Restart{At: s.now}.Records(s.machine.View(), s.node("n5"))})
		s.end(TurnResult{Node: "n5", Outcome: OutcomeFailed, Reason: "no boot"})
		s.now = s.now.Add(time.Minute)
		s.apply(`{"nodes": {"n5": {"mac": "52:54:00:00:00:06"}}}`)
		if verdict := s.verdict("n1"); verdict != "canary" {
			s.t.Errorf("n1 restarts as %s", verdict)
		}
	},
	"a new board during the wait blames no version": func(s *site) {
		s.apply(`{"nodes": {"n5": {"mac": "52:54:00:00:00:05"}}}`)
		s.build("compute")
		s.begin("n5")
		s.now = s.now.Add(time.Second)
		s.apply(`{"nodes": {"n5": {"mac": "52:54:00:00:00:06"}}}`)
		s.end(TurnResult{Node: "n5", Outcome: OutcomeFailed, Reason: "no boot"})
		s.expect("222", "")
		if verdict := s.verdict("n1"); verdict != "canary" {
			s.t.Errorf("n1 restarts as %s", verdict)
		}
	},
	"a canary that installs its disk proves the version": func(s *site) {
		s.apply(`{"groups": {"cpu": {"root": "disk"}}, "nodes": {"n1": {"mac": "02:00:00:00:00:01"}}}`)
		s.build("compute")
		s.redeploy("n1")
		if !s.machine.View().BootsLocally(s.node("n1")) || s.verdict("n2") != "batch" {
			s.t.Errorf("n1 boots from its disk: %t, and n2 restarts as %s", s.machine.View().BootsLocally(s.node("n1")), s.verdict("n2"))
		}
	},
	"a node that gets only another list of nodes proves no own values": func(s *site) {
		s.apply(`{"files": {"/etc/all": {"template": true, "content": "{{.Node.Name}} {{.Vars.rack}} {{range .Nodes}}{{.Name}} {{end}}"}}, "cluster": {"vars": {"rack": "a"}}}`)
		s.redeploy("n1", "n2", "n3", "n4", "n5")
		s.apply(`{"nodes": {"n4": {"vars": {"rack": "b"}}, "n5": {"vars": {"rack": "c"}}, "n6": {"group": "cpu"}}}`)
		s.redeploy("n1")
		if s.verdict("n2") != "batch" || s.verdict("n4") != "canary" {
			s.t.Errorf("n2 restarts as %s, and n4 as %s", s.verdict("n2"), s.verdict("n4"))
		}
		s.redeploy("n4")
		if s.verdict("n5") != "batch" {
			s.t.Errorf("after n4, n5 restarts as %s", s.verdict("n5"))
		}
	},
	"a cancelled turn is no return": func(s *site) {
		s.build("compute")
		s.redeploy("n5")
		s.loseSSH("n1", "n2")
		for _, name := range []string{"n4", "n3"} {
			s.begin(name)
			s.end(TurnResult{Node: name, Outcome: OutcomeUntouched})
		}
		s.loseSSH("n3")
		s.expect("112", "version 2 .*\n.*")
	},
	"a failure after a restart that changes nothing counts against no change": func(s *site) {
		s.build("compute")
		for _, name := range []string{"n1", "n2", "n3", "n4"} {
			s.boot(name)
		}
		s.rollouts++
		s.ask(TurnRequest{Check: "wrong", Wishes: []TurnWish{s.wish("n1")}})
		s.boot("n1")
		s.ask(TurnRequest{Check: "wrong", Results: []TurnResult{{Node: "n1", Outcome: OutcomeFailed, Restarted: true, Test: "wrong"}}})
		s.expect("222", "")
	},
	"a restore makes the running versions unknown": func(s *site) {
		h, _ := s.machine.View().Head("h1")
		s.do(inventory.AdoptCluster{Head: *h, Forget: true})
		s.do(inventory.RecordHolder{Version: versionID(1), Head: "h1", Held: true})
		s.boot("n2")
		for name, want := range map[string]string{"n1": " unknown", "n2": versionID(1) + " current"} {
			if f, _ := s.view().facts(name); f.State.Version+" "+string(f.Need) != want {
				s.t.Errorf("%s: version %q, settings %q", name, f.State.Version, f.Need)
			}
		}
	},
}

func TestFailures(t *testing.T) {
	for name, story := range failures {
		t.Run(name, func(t *testing.T) { story(newSite(t, inventory.FormatVersion, basicSite)) })
	}
}

// Format 9 has no last good version, but its conversion to format 10 has.
func TestFailureFromBeforeTheUpgrade(t *testing.T) {
	s := newSite(t, 9, basicSite)
	s.build("compute")
	s.loseSSH("n1")
	s.format = inventory.FormatVersion
	s.do(inventory.Advance{})
	s.expect("111", "version 2 of osimage 'compute' has failed on n1, so it is not promoted.*")
}
