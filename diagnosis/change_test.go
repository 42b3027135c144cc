package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
	"github.com/clustervision/luna/test/kit"
)

const firstVersion = "0123456789abcdef"

const filesAndAccounts = `{
	"cluster": {"vars": {"c": "1", "cpus": "1", "g": "0"}},
	"otherdevs": {"nfs": {"connected": {"storage": "10.50.0.9"}}},
	"groups": {"gpu": {"osimage": "compute"}, "compute": {"vars": {"hidden": "1", "g": "1"}}},
	"nodes": {"node001": {"tags": ["rack1"]}},
	"accounts": {"bob": {"uid": 2000}, "eve": {"uid": 2001}},
	"files": {
		"/etc/changed": {}, "%compute:/etc/deleted": {}, "/etc/hidden": {}, "node001:/etc/hidden": {}, "@new:/etc/tagged": {}, "/etc/noted": {},
		"/etc/own": {"template": true, "content": "{{.Vars.c}} {{.Vars.g}} {{index .Vars \"n\"}} {{.Vars.hidden}}"},
		"/etc/all": {"template": true, "content": "{{range .Groups}}{{.Vars.cpus}}{{end}}"},
		"/etc/mounts": {"template": true, "content": "{{.Cluster.FrontendAddress}} {{range .Devices}}{{.IP}} {{end}}"},
		"/etc/peers": {"template": true, "content": "{{range nodes \"node003\"}}{{.IP}}{{end}}"}
	}
}`

// reaching are changes that reach node001. No change hides another one. See story.step for the syntax.
var reaching = map[string]string{
	"pack":         "pack",
	"cluster-file": `{"files": {"/etc/ssh/sshd_config.d/site.conf": {"content": "Prot 22"}}}`,
	"group-file":   `{"files": {"%compute:/etc/g": {}}}`,
	"tag-file":     `{"files": {"@rack1:/etc/t": {}}}`,
	"node-file":    `{"files": {"node001:/etc/n": {}}}`,
	"mode":         `{"files": {"/etc/changed": {"mode": "0600"}}}`,
	"no-file":      `delete {"files": {"%compute:/etc/deleted": {}}}`,
	"tag":          `{"nodes": {"node001": {"tags+": ["new"]}}}`,
	"account":      `{"accounts": {"sshd": {"uid": 3000}}}`,
	"shell":        `{"accounts": {"eve": {"shell": "/bin/false"}}}`,
	"no-account":   `delete {"accounts": {"bob": {}}}`,
	"cluster-var":  `{"cluster": {"vars+": {"c": "2"}}}`,
	"group-var":    `{"groups": {"compute": {"vars+": {"g": ""}}}}`,
	"node-var":     `{"nodes": {"node001": {"vars+": {"n": "2"}}}}`,
	"listed-var":   `{"groups": {"gpu": {"vars+": {"cpus": "2"}}}}`,
	"image-opts":   `{"osimages": {"compute": {"kernopts": "quiet"}}}`,
	"node-opts":    `{"nodes": {"node001": {"kernopts": "mem=220M"}}}`,
	"frontend":     `{"cluster": {"frontend_address": "10.30.255.253"}}`,
	"otherdev":     `{"otherdevs": {"nfs": {"connected": {"storage": "10.50.0.10"}}}}`,
	"switch":       `{"switches": {"sw1": {"ip": "10.31.0.200"}}}`,
	"listed-node":  `{"nodes": {"node003": {"interfaces": {"BOOTIF": {"4": "10.30.0.99"}}}}}`,
	"time-server":  `{"networks": {"cluster": {"ntp_servers": ["10.30.0.250"]}}}`,
	"script":       `{"groups": {"compute": {"postscript": "true"}}}`,
}

// unrelated are changes that cannot stop the SSH server of node001.
var unrelated = map[string]string{
	"bmc-address":  `{"nodes": {"node001": {"interfaces": {"BMC": {"4": "10.31.0.77"}}}}}`,
	"bmc-user":     `{"bmcsetups": {"base": {"user": "x"}}}`,
	"other-file":   `{"files": {"%gpu:/etc/changed": {}, "node002:/etc/x": {}, "@rack2:/etc/x": {}}}`,
	"hidden-file":  `{"files": {"/etc/hidden": {"content": "x"}}}`,
	"hidden-var":   `{"cluster": {"vars+": {"hidden": "2"}}}`,
	"unused-var":   `{"groups": {"compute": {"vars+": {"unused": "2"}}}}`,
	"other-var":    `{"nodes": {"node002": {"vars+": {"n": "2"}}}}`,
	"other-script": `{"groups": {"gpu": {"postscript": "false"}}}`,
	"other-node":   `{"nodes": {"node004": {"interfaces": {"BOOTIF": {"4": "10.30.0.98"}}}}}`,
	"reload":       `{"files": {"/etc/noted": {"reload": "true"}}}`,
	"unused-tag":   `{"nodes": {"node001": {"tags+": ["unused"]}}}`,
	"comments":     `{"files": {"/etc/noted": {"comment": "x"}}, "accounts": {"eve": {"comment": "x"}}}`,
	"undone":       `{"files": {"/etc/undone": {}}}; undo`,
	"taken-back":   `{"files": {"/etc/back": {}}}; delete {"files": {"/etc/back": {}}}`,
}

var otherWords = map[string]string{
	"pin":       `{"groups": {"compute": {"version": "` + firstVersion + `"}}}`,
	"unpin":     `{"groups": {"compute": {"version": null}}}`,
	"hide-mode": `{"files": {"node001:/etc/changed": {"content": "x"}}}`,
	"no-g":      `delete {"files": {"%compute:/etc/g": {}}}`,
	"racks":     `{"files": {"/etc/racks": {"template": true, "content": "{{range nodes \"@gpu\"}}{{.Vars.rack}}{{end}}"}}}`,
	"no-rack":   `{"nodes": {"gpu1": {"group": "gpu", "tags": ["gpu"]}}}`,
	"no-rack2":  `{"nodes": {"gpu2": {"group": "gpu", "tags": ["gpu"]}}}`,
	"in-rack":   `{"nodes": {"gpu3": {"group": "gpu", "tags": ["gpu"], "vars": {"rack": "1"}}}}`,
	"set-x":     `{"cluster": {"vars+": {"x": "1"}}}`,
	"read-x":    `{"files": {"/etc/x": {"template": true, "content": "{{.Vars.x}}"}}}`,
	"no-x":      `{"cluster": {"vars+": {"x": ""}}}`,
	"move":      `{"nodes": {"node001": {"group": "gpu"}, "node002": {"group": "gpu"}, "node003": {"group": "gpu"}, "node004": {"group": "gpu"}}}`,
	"no-group":  `delete {"groups": {"compute": {}}}`,
	"root":      `{"accounts": {"root": {}}}`,
	"setup":     `{"files": {"node001:/etc/s": {}}, "nodes": {"node009": {"group": "compute"}}}`,
}

// story plays changes, and boots of node001.
type story struct {
	*cluster
	t       *testing.T
	ago     time.Duration
	words   map[uint64]string // by log entry
	version string            // of the last boot
}

// newStory plays a boot that is up for the given time, and then the words.
func newStory(t *testing.T, up string, words ...string) *story {
	s := &story{cluster: newCluster(t), t: t, ago: 45 * time.Hour, words: map[uint64]string{}}
	s.step(filesAndAccounts)
	for _, word := range append([]string{up}, words...) {
		s.play(word)
	}
	return s
}

func (s *story) play(word string) {
	steps := reaching[word] + unrelated[word] + otherWords[word]
	if steps == "" {
		steps = word
	}
	for step := range strings.SplitSeq(steps, "; ") {
		last := s.Log()[0]
		s.step(step)
		if s.Log()[0] != last {
			s.words[s.Log()[0]] = word
		}
	}
}

// step applies a document or a command. A duration is a boot that is up for this time.
func (s *story) step(text string) {
	s.ago -= time.Second
	up, err := time.ParseDuration(text)
	deleted, deletes := strings.CutPrefix(text, "delete ")
	switch {
	case err == nil:
		s.boot(inventory.Status{Stage: plan.StageSuccess})
		s.ago -= up
	case text == "local":
		s.boot(fromDisk)
		s.ago -= 2 * time.Hour
	case text == "pack", text == "pack-first", text == "draft":
		v := *s.wanted()
		v.ID = fmt.Sprintf("%016d", s.index)
		if text == "pack-first" {
			v.ID = firstVersion
		}
		s.do(s.t, s.ago, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: v, Promote: text != "draft"})
	case text == "promote":
		s.do(s.t, s.ago, inventory.PromoteVersion{OSImage: "compute", Version: s.View().SortedVersions(s.wanted().Image)[0].ID})
	case text == "rollback":
		o, _ := s.View().OSImage("compute")
		r, _ := canary.RollbackOf(s.View(), o, "")
		s.do(s.t, s.ago, r)
	case slices.Contains([]string{"healthy", "failed", "failed-check", "no-boot"}, text):
		s.record(text)
	case text == "drafting":
		s.keepsDrafts = true
	case text == "rename":
		s.do(s.t, s.ago, inventory.Rename{Object: "group", Name: "compute", NewName: "cpu"})
	case text == "undo":
		s.do(s.t, s.ago, inventory.UndoChange{Entry: s.Log()[0]})
	case deletes:
		s.do(s.t, s.ago, inventory.Apply{Document: kit.Document(deleted), Mode: inventory.ModeDelete})
	default:
		s.change(s.t, s.ago, text)
	}
}

func (s *story) wanted() *inventory.ImageVersion {
	n, _ := s.View().Node("node001")
	g, _ := s.View().GroupByID(n.Group)
	v, err := s.View().TargetVersion(g, n)
	if err != nil {
		s.t.Fatal(err)
	}
	return v
}

// boot plays a boot with its last report.
func (s *story) boot(last inventory.Status) {
	if last.Message != inventory.MessageLocalBoot {
		s.version = s.wanted().ID
		last.Version = s.version
		s.report(s.t, s.ago-time.Second, inventory.Status{Stage: inventory.StageRequest})
		n, _ := s.View().Node("node001")
		sent := outdated.Record(s.View(), n, inventory.SentPlan, now.Add(time.Second-s.ago))
		s.do(s.t, s.ago, inventory.RecordStatus{Sent: []inventory.SentRecord{sent}})
		if !last.Failed {
			last.FinishedBoots = sent.Boot + 1
		}
	}
	s.report(s.t, s.ago-2*time.Second, last)
	s.ago -= time.Minute
	if !last.Failed {
		s.report(s.t, s.ago, inventory.Status{Up: true, UpSince: now.Add(-s.ago)})
	}
}

func (s *story) finding(rule, nodeState string) api.Finding {
	s.t.Helper()
	s.facts.RefusesSSH = map[string]bool{"node001": rule == ruleNoSSH}
	wanted := s.wanted().ID
	return ruleFor(s.t, rule, s.explain(state.NodeState{State: nodeState, Version: s.version, Target: wanted, Outdated: wanted != s.version}, "node001"))
}

// blamed returns the words of the changes in a finding, the oldest first.
func (s *story) blamed(f api.Finding) string {
	var words []string
	for _, c := range slices.Backward(f.Changes) {
		words = append(words, s.words[c.ID])
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

// TestAllChangesThatReachedTheNode plays random changes and boots without an SSH server. Each of the reaching changes can be the cause.
func TestAllChangesThatReachedTheNode(t *testing.T) {
	seeded.Halve(t)
	words := slices.Concat(slices.Sorted(maps.Keys(reaching)), slices.Sorted(maps.Keys(unrelated)))
	rapid.Check(t, func(r *rapid.T) {
		all := rapid.Permutation(words).Draw(r, "changes")
		good := rapid.IntRange(0, 10).Draw(r, "before the good boot")
		bad := rapid.IntRange(good+1, len(all)).Draw(r, "before the last boot")
		again := rapid.SliceOfN(rapid.SampledFrom([]string{"1m", "20m"}), 0, 4).Draw(r, "further boots")
		between := rapid.Permutation(slices.Concat(all[good:bad], again)).Draw(r, "order")
		s := newStory(t, "1m", slices.Concat(all[:good], []string{"25h"}, between, []string{"2m"}, all[bad:])...)
		f := s.finding(ruleNoSSH, state.Up)
		want := slices.DeleteFunc(between, func(word string) bool { return reaching[word] == "" })
		if s.blamed(f) != strings.Join(want, " ") || len(f.Changes) != len(want) {
			r.Fatalf("changes %q, want %q: %+v", s.blamed(f), want, f)
		}
		if len(want) > 0 && f.Change.ID != f.Changes[0].ID {
			r.Errorf("the field change is %+v", f.Change)
		}
		if strings.Contains(fmt.Sprint(f.Remedies), "rollback") != slices.Contains(want, "pack") {
			r.Errorf("commands %v after %q", f.Remedies, want)
		}
		for _, c := range f.Remedies {
			var id uint64
			_, err := fmt.Sscanf(c.Command, "luna undo %d", &id)
			_, refusal := fsm.PreviewUndo(s.View(), id)
			if err == nil && (!slices.Contains(want, s.words[id]) || refusal != nil) {
				r.Errorf("%s reverts %q", c.Command, s.words[id])
			}
		}
	})
}

func TestChangesBeforeAMissingSSHServer(t *testing.T) {
	for name, tc := range map[string]struct{ words, blamed, has, lacks string }{
		"a pack and a file":         {"2h pack cluster-file 2m", "pack cluster-file", "luna undo 7", ""},
		"a good pack and a file":    {"2h pack 2h cluster-file 2m", "cluster-file", "luna undo 7", "version"},
		"only short boots":          {"2m bmc-address pack 2m", "pack", "luna osimage rollback compute", "undo"},
		"long boots with the fault": {"2h pack 3h 3h 2m", "pack", "luna osimage rollback compute", ""},
		"a day with the version":    {"2h pack 25h 2m", "", "", "version"},
		"a pin":                     {"1m pack 2h pin 2m", "pin", "luna undo 6", "rollback"},
		"the end of a pin":          {"1m pin pack 2h unpin 2m", "unpin", "luna undo 7", ""},
		"a pack behind a pin":       {"2h pack pin mode 2m", "mode", "", "version"},
		"a draft":                   {"2h draft mode 2m", "mode", "", "rollback"},
		"a promotion":               {"1m draft 2h promote 2m", "promote", "luna osimage rollback compute --to " + firstVersion, ""},
		"a rollback":                {"1m pack 2h rollback 2m", "rollback", "luna undo 6", "rollback"},
		"back to a good version":    {"2h pack 2h rollback mode 2m", "mode", "", "rollback"},
		"a pack without an entry":   {"1m pack 2h pack-first 2m", "", "luna osimage rollback compute", ""},
		"hidden before the boot":    {"2h mode hide-mode 2m", "hide-mode", "", ""},
		"deleted after a boot":      {"1m group-file 2m no-g 2m", "no-g", "", ""},
		"undone after a boot":       {"2h mode 2m undo script 2m", "script", "", ""},
		"before a local boot":       {"2h mode local script 2m", "mode script", "", ""},
		"the login of root":         {"2h root 2m", "root", "luna log account/root --diff", "luna undo"},
		"a node breaks a template":  {"1m racks 2h no-rack in-rack 2m", "no-rack", "luna log node/gpu1 --diff", "luna undo"},
		"two nodes break it":        {"1m racks 2h no-rack no-rack2 2m", "no-rack", "", ""},
		"a node after the boot":     {"1m racks 2h in-rack 2m no-rack", "in-rack", "", ""},
		"a variable is gone again":  {"2h set-x read-x no-x 2m", "read-x no-x", "", ""},
		"the old group is gone":     {"2h move no-group 2m", "move no-group", "", ""},
		"a new name of the group":   {"2h rename mode 2m", "mode", "", ""},
		"a pack during a pin":       {"1m pin 2h pack unpin 2m", "unpin", "", ""},
		"an undo that deletes more": {"2h setup 2m", "setup", "luna log file/node001:/etc/s --diff", "luna undo"},
	} {
		t.Run(name, func(t *testing.T) {
			words := strings.Fields(tc.words)
			s := newStory(t, words[0], words[1:]...)
			f := s.finding(ruleNoSSH, state.Up)
			text := fmt.Sprint(f.Evidence)
			for _, r := range f.Remedies {
				text += "\n" + r.Command
			}
			if s.blamed(f) != tc.blamed || !strings.Contains(text, tc.has) || tc.lacks != "" && strings.Contains(text, tc.lacks) {
				t.Errorf("changes %q, want %+v:\n%s", s.blamed(f), tc, text)
			}
		})
	}
}

func TestTooLittleMemoryForACompressedRoot(t *testing.T) {
	s := newStory(t, "1m", `{"groups": {"compute": {"root": "compressed"}}}`, "1m", "node-opts", "mode")
	s.boot(inventory.Status{Stage: plan.StagePartScript, Failed: true, Message: "the installation needs 271 MiB of memory, but only 166 of 220 MiB are free"})
	f := s.finding("memory", state.Failed)
	if s.blamed(f) != "node-opts" || strings.Contains(fmt.Sprint(f.Remedies), "compressed") {
		t.Errorf("%+v", f)
	}
}

func TestChangesBeforeAnErrorOfTheInstaller(t *testing.T) {
	for _, tc := range []struct{ problem, rule, blamed string }{
		{"file /etc/own: the head cannot render the file", "failed-setup", "group-var"},
		{"file /etc/changed: the node has no user x", "failed-setup", "mode account"},
		{"account sshd: the uid is in use", "failed-setup", "account"},
		{"postscript: line 3: false: exit 1", "failed-command", "script"},
		{"cannot configure the BMC: timeout", "failed-command", ""},
	} {
		s := newStory(t, "2h", "group-var", "listed-var", "mode", "account", "script")
		s.boot(inventory.Status{Stage: plan.StageSuccess, Run: "r", Number: 1, Problems: []string{tc.problem}})
		f := s.finding(tc.rule, state.Up)
		if s.blamed(f) != tc.blamed || strings.Contains(fmt.Sprint(f.Remedies), "script") != (tc.blamed == "script") {
			t.Errorf("%s: changes %q: %v", tc.problem, s.blamed(f), f.Remedies)
		}
	}
}
