package canary

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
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
	r, err := inventory.RollbackOf(s.machine.View(), "compute", "")
	if err != nil {
		s.t.Fatal(err)
	}
	s.do(r.Command())
}

func (s *site) switchOffAll() {
	for n := range s.machine.View().Nodes() {
		s.do(inventory.RecordStatus{Statuses: state.SwitchOff(n, s.now)})
	}
}

const secondHasFailed = "version 2 of osimage 'compute' has failed on n1, so other nodes boot version 1.*: luna osimage rollback compute --to 1"

var failures = map[string]func(s *site){
	"other nodes boot the last good version until the canary passes": func(s *site) {
		s.build("compute")
		s.expect("222", "")
		s.loseSSH("", "n1")
		s.expect("211", secondHasFailed)
		s.boot("n1")
		s.switchOffAll()
		s.expect("211", secondHasFailed)
		s.redeploy("n1")
		s.expect("222", "")
	},
	"a new machine has not failed, but the version stays withheld": func(s *site) {
		isRejected := func() bool { return state.IsRejected(s.machine.View(), s.node("n1")) }
		s.apply(`{"nodes": {"n1": {"mac": "52:54:00:00:00:01"}}}`)
		s.build("compute")
		s.loseSSH("", "n1")
		if !isRejected() {
			s.t.Error("the failure does not count for its own machine")
		}
		s.apply(`{"nodes": {"n1": {"mac": "52:54:00:00:00:02"}}}`)
		if isRejected() {
			s.t.Error("the failure counts for the next machine")
		}
		s.expect("211", secondHasFailed)
		s.redeploy("n1")
		s.expect("222", "")
	},
	"a pin, an overrule and a new pack end the protection": func(s *site) {
		s.build("compute")
		s.loseSSH("", "n1")
		pinned := s.copy(s.t)
		pinned.apply(`{"groups": {"gpu": {"version": "0000000000000002"}}, "nodes": {"n5": {"version": "0000000000000002"}}}`)
		pinned.build("compute")
		pinned.expect("322", "version 2 .* a pin gives it to n5.*\nversion 2 .* group 'gpu' boot it because of its pin.*luna group set gpu version=1")
		s.ask(TurnRequest{Overrule: []string{"n2"}})
		s.expect("222", "")
	},
	"an untried version is not good": func(s *site) {
		s.build("compute")
		s.build("compute")
		s.loseSSH("", "n1")
		s.expect("311", "version 3 .* boot version 1.*")
		s.rollBack()
		s.expect("111", "")
	},
	"pings of one node do not make a version better than that of the others": func(s *site) {
		s.build("compute")
		s.boot("n4")
		few := s.copy(s.t)
		few.build("compute")
		few.loseSSH("", "n1")
		few.expect("311", "version 3 .* boot version 1.*--to 1")
		for _, name := range []string{"n1", "n2", "n3", "g1"} {
			s.boot(name)
		}
		s.build("compute")
		s.loseSSH("", "n1")
		s.expect("322", "version 3 .* boot version 2.*--to 2")
	},
	"the last good version is never deleted, and a rollback skips failed versions": func(s *site) {
		s.switchOffAll()
		for range 5 {
			s.build("compute")
			s.loseSSH("", "n1")
		}
		s.expect("611", "version 6 .*")
		s.build("compute")
		if err := s.try(inventory.DeleteVersion{Version: versionID(1)}); err == nil {
			s.t.Error("the last good version is deleted")
		}
		s.rollBack()
		s.expect("111", "")
	},
	"without a good version, nodes boot the newest": func(s *site) {
		s.apply(`{"osimages": {"compute": {"withdrawn": "0000000000000001"}}}`)
		s.build("compute")
		s.loseSSH("", "n1")
		s.expect("222", "version 2 .* no other version is known to be good.*")
	},
	"a version that fails only in one group stays in the others": func(s *site) {
		s.build("compute")
		s.redeploy("n1")
		s.loseSSH("", "g1")
		s.expect("221", "version 2 .* failed on g1, so other nodes of group 'gpu' boot version 1.*luna group set gpu version=1")
		if s.verdict("n2") != "batch" || s.verdict("g2") != "refused" {
			s.t.Errorf("n2 restarts as %s, and g2 as %s", s.verdict("n2"), s.verdict("g2"))
		}
	},
	"new settings do not count against the version, and stay in the status": func(s *site) {
		s.build("compute")
		for n := range s.machine.View().Nodes() {
			s.boot(n.Name)
		}
		s.apply(`{"groups": {"cpu": {"kernopts": "bad"}}}`)
		s.loseSSH("", "n1")
		const failed = `the settings of group 'cpu' \(kernopts of group cpu\) have failed on n1`
		s.expect("222", failed+", and reach every node that boots.*")
		s.apply(`{"files": {"/etc/unrelated": {"content": "x"}}}`)
		s.expect("222", failed+". The settings have changed since.*")
		s.do(inventory.Apply{Document: kit.Document(`{"files": {"/etc/unrelated": {}}}`), Mode: inventory.ModeDelete})
		s.boot("n1")
		s.build("compute")
		s.expect("333", failed+", and reach every node that boots.*")
		s.apply(`{"groups": {"cpu": {"kernopts": ""}}}`)
		s.expect("333", "")
	},
	"a peer that passes the test clears the version": func(s *site) {
		s.build("compute")
		s.boot("n2")
		s.loseSSH("n2", "n1")
		s.expect("222", "")
		if standing := s.view().Standing(s.node("n1")); standing.Suspect != "machine" || standing.Others != 1 {
			s.t.Errorf("suspect %q, %d others", standing.Suspect, standing.Others)
		}
	},
	"answers to pings clear only a version that a node fails to install": func(s *site) {
		s.build("compute")
		s.boot("n2")
		hanging := s.copy(s.t)
		s.loseSSH("", "n1")
		s.expect("211", secondHasFailed)
		hanging.begin("n1")
		hanging.load("n1")
		hanging.end(TurnResult{Node: "n1", Outcome: OutcomeFailed, Reason: "hangs"})
		hanging.expect("222", "")
	},
	"three failures in a row end the trust, also across commands": func(s *site) {
		s.build("compute")
		s.redeploy("n5", "n4")
		s.loseSSH("", "n1", "n2")
		s.expect("222", "")
		s.loseSSH("", "n3")
		s.expect("211", `version 2 .* failed on n\[1-3\].*`)
		if s.verdict("n4") != "refused" || s.verdict("n2") != "canary" {
			s.t.Errorf("n4 restarts as %s, and n2 as %s", s.verdict("n4"), s.verdict("n2"))
		}
		s.redeploy("n2")
		s.expect("222", "")
	},
	"as many failures as returns end the trust": func(s *site) {
		s.build("compute")
		s.redeploy("n5")
		s.loseSSH("", "n1", "n2")
		s.redeploy("n4")
		s.loseSSH("", "n3")
		s.expect("211", "version 2 .*")
	},
	"a machine that has not begun its boot does not get the failed version later": func(s *site) {
		s.build("compute")
		s.begin("n5")
		s.do(inventory.RecordStatus{Statuses: state.Restart{At: s.now}.Records(s.machine.View(), s.node("n5"))})
		s.end(TurnResult{Node: "n5", Outcome: OutcomeFailed, Reason: "no boot"})
		s.expect("222", "")
		s.now = s.now.Add(time.Hour)
		s.loseSSH("", "n1")
		s.expect("211", secondHasFailed)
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
		s.loseSSH("", "n1", "n2")
		for _, name := range []string{"n4", "n3"} {
			s.begin(name)
			s.end(TurnResult{Node: name, Outcome: OutcomeUntouched})
		}
		s.loseSSH("", "n3")
		s.expect("211", "version 2 .*")
	},
	"one node with an older version does not make the usual version a suspect": func(s *site) {
		s.build("compute")
		for _, name := range []string{"n1", "n2", "n3", "n4"} {
			s.boot(name)
		}
		s.rollouts++
		s.ask(TurnRequest{Check: "wrong", Wishes: []TurnWish{s.wish("n1")}})
		s.boot("n1")
		s.ask(TurnRequest{Check: "wrong", Results: []TurnResult{{Node: "n1", Outcome: OutcomeFailed, Restarted: true, ByCheck: true}}})
		s.expect("222", "version 2 or the settings of group 'cpu' have failed on n1.*")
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

func TestFailureFromBeforeTheUpgrade(t *testing.T) {
	s := newSite(t, 9, basicSite)
	s.build("compute")
	s.loseSSH("", "n1")
	if s.verdict("n2") != "refused" {
		t.Errorf("in the old format, n2 restarts as %s", s.verdict("n2"))
	}
	s.format = inventory.FormatVersion
	s.do(inventory.Advance{})
	s.expect("211", secondHasFailed)
	s.redeploy("n1", "n2")
	s.expect("222", "")
}
