package sync

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/site"
)

// TestDrafts runs all cases on one cluster. Each leaves no draft behind.
func TestDrafts(t *testing.T) {
	c := newCluster(t, 1, 3, false)
	for _, tt := range []struct {
		name string
		run  func(*cluster)
	}{
		{"FailedReload", failedDraft},
		{"GroupCheck", groupCheck},
		{"BrokenSSHD", brokenSSHD},
		{"Operator", operatorSync},
		{"KilledSync", killedSync},
		{"InterruptedSync", interruptedSync},
		{"HangingReload", hangingReload},
		{"Rename", renamedDraft},
		{"NewReloadCommand", newReloadCommand},
		{"Secrets", secretDrafts},
		{"Ansible", ansibleDrafts},
	} {
		if !t.Run(tt.name, func(t *testing.T) { tt.run(c.with(t)) }) {
			return
		}
		c.equal(c.luna("file", "diff", "-o", "json"), "[]")
	}
}

// contents returns a file of all nodes, with a dash for a missing one.
func (c *cluster) contents(path string) string {
	var all []string
	for _, n := range c.nodes {
		text := read(n.root + path)
		if text == "" {
			text = "-"
		}
		all = append(all, strings.TrimSpace(text))
	}
	return strings.Join(all, " ")
}

// atBoot installs a node into a further directory, and returns that.
func (c *cluster) atBoot(n *node) string {
	c.Helper()
	root := c.path(fmt.Sprint(n.Name(), "-", time.Now().UnixNano()))
	c.must(c.install(n, root))
	return root
}

func (c *cluster) reboot(n *node) {
	c.Helper()
	n.sshd.Kill9()
	n.root = c.atBoot(n)
	c.must(n.start(context.WithoutCancel(c.Context()), c.head, "host", "no")) // also for later subtests
}

func (c *cluster) fails(want string, args ...string) {
	c.Helper()
	_, err := c.head.Luna(c.Context(), args...)
	c.contains(fmt.Sprint(err), want)
}

func failedDraft(c *cluster) {
	const reload = `read word </etc/site; echo $word >>/tmp/seen; [ $word != bad ] || { echo line 1; exit 3; }`
	c.draft(map[string]fields{"/etc/site": {"content": "one\n", "reload": reload}})
	c.contains(c.luna("file", "list"), "added")
	c.contains(c.luna("status"), "Draft    /etc/site")
	c.contains(c.sync(0, "*", "--dry-run"), "node[001-003]: would change", "add file /etc/site")
	c.equal(c.sync(0, "*", "--promoted"), "node[001-003]: unchanged")
	c.contains(c.sync(0, "*"), "node[001-003]: changed", "promoted after a test on node001: /etc/site")

	c.draft(map[string]fields{"/etc/site": {"content": "bad\n"}, "/etc/motd": {"content": "news\n"}, "bob": {"uid": 3000}})
	c.contains(c.luna("file", "diff", "/etc/site"), "one", "bad")
	c.contains(c.sync(1, "*"), "not promoted: /etc/motd, /etc/site: reload", "exit status 3: line 1", "the node has its old files back")
	c.equal(c.contents("/etc/site")+", "+c.contents("/etc/motd"), "one one one, - - -")
	c.equal(c.contents("/tmp/seen"), "one\nbad\none one one")
	c.equal(fmt.Sprint(strings.Count(c.contents("/etc/passwd"), "bob:x")), "3")
	c.equal(read(c.atBoot(c.nodes[1])+"/etc/site"), "one\n")
	c.fails("exit 1", "status", "--check")
	if out := c.luna("status") + c.luna("file", "diff", "-o", "json"); strings.Contains(out, ": line 1") {
		c.Errorf("readers see the output of a reload command:\n%s", out)
	}
	c.fails("has failed on node001", "file", "promote", "/etc/site")

	c.contains(c.sync(0, "*"), "promoted after a test on node001: /etc/motd")
	c.luna("file", "set", "/etc/site", "content=two\n")
	c.luna("undo") // brings the failure back
	c.equal(c.sync(0, "node[002-003]"), "node[002-003]: unchanged")
	c.contains(c.sync(1, "node002", "--overrule"), "exit status 3")
	c.luna("file", "set", "/etc/site", "content=two\n")
	c.sync(0, "*")
	c.equal(c.contents("/etc/site"), "two two two")
	c.luna("undo") // the edit, and not its promotion
	c.contains(c.luna("file", "show", "/etc/site")+c.luna("file", "show", "/etc/site", "--promoted"), "badtwo")

	c.luna("file", "delete", "/etc/")
	c.contains(c.luna("file", "list"), "deleted")
	c.luna("file", "promote")
	c.luna("undo")
	c.equal(read(c.atBoot(c.nodes[1])+"/etc/motd"), "news\n")
	c.luna("file", "promote")
	c.sync(1, "*") // the reload command has no file to read
	c.sync(0, "*")
}

func groupCheck(c *cluster) {
	c.luna("group", "set", "compute", "check=test ! -e /etc/nologin.d && test ! -e /tmp/broken || { echo sesame; false; }")
	c.write("node001-root/tmp/broken", "")
	c.draft(map[string]fields{"%compute:/etc/nologin.d": {"content": "x"}, "/etc/motd": {"content": "news\n"}})
	c.contains(c.sync(1, "node001"), "with and without them", "the check of the group has failed: exit status 1: sesame")
	c.luna("status", "--check") // a broken node condemns nothing
	c.contains(c.sync(1, "*"), "node002: incomplete\n  note: the node has its old files back")
	if out := c.luna("status") + c.luna("file", "diff", "-o", "json"); strings.Contains(out, "sesame") {
		c.Errorf("readers see the output of the check:\n%s", out)
	}
	c.luna("file", "delete", "%compute:/etc/nologin.d")
	c.sync(0, "node003") // only the canary may try the other draft again
	c.equal(c.contents("/etc/motd"), "- - -")
	c.contains(c.sync(1, "*"), "promoted after a test on node002: /etc/motd", "incomplete: node001")
	c.equal(c.contents("/etc/motd")+", "+c.contents("/etc/nologin.d"), "news news news, - - -")
	c.luna("group", "set", "compute", "check=")
}

// brokenSSHD has a mistake that the running server would notice only at its next start, a setting that would lock root out then, and a file that does so at once.
func brokenSSHD(c *cluster) {
	c.apply(map[string]fields{"/etc/ssh/sshd_config": {"content": "UseDNS no\n"}})
	for _, n := range c.nodes {
		c.reboot(n)
	}
	c.draft(map[string]fields{"/etc/ssh/sshd_config": {"content": "UseDSN no\n"}})
	c.contains(c.sync(1, "*"), "sshd would not start again")
	c.equal(c.contents("/etc/ssh/sshd_config"), "UseDNS no UseDNS no UseDNS no")
	if out := c.luna("status"); strings.Contains(out, "UseDSN") {
		c.Errorf("the status quotes a file, which might be secret:\n%s", out)
	}
	c.luna("undo")

	c.draft(map[string]fields{"/etc/ssh/sshd_config": {"content": "PermitRootLogin no\n"}})
	c.contains(c.sync(1, "*"), "root can no longer log in", "node[002-003]: unchanged")
	c.equal(c.sync(0, "*"), "node[001-003]: unchanged")
	c.luna("undo")

	c.draft(map[string]fields{"/root/.bashrc": {"content": "exit 1\n"}})
	c.contains(c.sync(1, "*"), "root can no longer log in")
	c.contains(c.sync(0, "*"), "node[001-003]: unchanged")
	c.luna("undo")
}

func operatorSync(c *cluster) {
	c.write("operator.pem", c.luna("credential", "add", "olga", "--role", "operator")+"\n")
	asOperator := []string{"*", "--server", "https://" + c.head.Addr.String(), "--credential", c.path("operator.pem")}
	c.draft(map[string]fields{"/etc/motd": {"content": "later\n"}, "carol": {"uid": 3001}})
	c.contains(c.sync(0, asOperator...), "add user carol")
	c.equal(c.contents("/etc/motd"), "news news news")
	c.luna("file", "promote")
	c.sync(0, asOperator...)
	c.equal(c.contents("/etc/motd"), "later later later")
	c.luna("group", "set", "compute", "check=echo sesame; false")
	c.apply(map[string]fields{"node001:/etc/own": {"content": "x", "reload": "echo ses''ame; [ ! -e /etc/own ]"}})
	if out := c.sync(1, asOperator...); strings.Contains(out, "sesame") || strings.Count(out, "exit status 1") < 2 {
		c.Errorf("an operator must see the failures, but not their output:\n%s", out)
	}
	c.luna("file", "delete", "node001:/etc/own")
	c.luna("group", "set", "compute", "check=")
	c.sync(0, "*")
}

func killedSync(c *cluster) {
	c.draft(map[string]fields{"/etc/slow": {"content": "x", "reload": "touch /tmp/begun; until [ -e /tmp/go ]; do sleep 0.1; done"}})
	command, err := c.head.StartLuna(c.Context(), "node", "sync", "node002")
	c.must(err)
	c.must(site.Until(c.Context(), time.Minute, "the reload command runs", func() error {
		_, err := os.Stat(c.nodes[1].root + "/tmp/begun")
		return err
	}))
	c.equal(c.sync(0, "node003"), "node003: unchanged")
	c.must(command.Stop(syscall.SIGKILL, time.Minute))
	c.equal(c.sync(0, "node001"), "node001: unchanged")
	c.contains(c.luna("file", "list"), "added, no result on node002")
	for _, n := range c.nodes {
		c.must(os.WriteFile(n.root+"/tmp/go", nil, 0o644))
	}
	c.contains(c.sync(0, "*"), "promoted after a test on node002: /etc/slow")
}

// interruptedSync ends its reload command later than an interrupted command usually ends.
func interruptedSync(c *cluster) {
	c.draft(map[string]fields{"/etc/late": {"content": "x", "reload": "[ ! -e /etc/late ] || { touch /tmp/late; sleep 4; }"}})
	command, err := c.head.StartLuna(c.Context(), "node", "sync", "*")
	c.must(err)
	c.must(site.Until(c.Context(), time.Minute, "the reload command runs", func() error {
		_, err := os.Stat(c.nodes[0].root + "/tmp/late")
		return err
	}))
	c.must(command.Stop(syscall.SIGINT, time.Minute))
	c.equal(c.contents("/etc/late"), "- - -")
	if out := c.luna("file", "list"); strings.Contains(out, "node001") {
		c.Errorf("the draft is kept for node001:\n%s", out)
	}
	c.luna("undo")
}

// hangingReload loses the first login to the canary.
func hangingReload(c *cluster) {
	c.draft(map[string]fields{"/etc/hang": {"content": "x", "reload": "[ ! -e /etc/hang ] || sleep 600"}})
	c.contains(c.sync(1, "*", "--timeout", "5s"), "not promoted: /etc/hang", "not done within 5s")
	c.equal(c.contents("/etc/hang"), "- - -")
	c.contains(c.luna("file", "list"), "added, failed on node001")
	c.luna("undo")
}

// renamedDraft promotes one name of a renamed file, and then lets the other name fail. Nodes must get the file under exactly one name.
func renamedDraft(c *cluster) {
	c.apply(map[string]fields{"/etc/first": {"content": "x"}})
	c.luna("file", "rename", "/etc/first", "/etc/second")
	c.fails("'/etc/third'", "file", "promote", "/etc/third")
	c.luna("file", "promote", "/etc/first")
	c.sync(0, "*", "--promoted")
	c.equal(c.contents("/etc/first")+", "+c.contents("/etc/second"), "- - -, x x x")

	c.luna("file", "rename", "/etc/second", "/etc/first")
	c.luna("file", "set", "/etc/first", "reload=[ ! -e /etc/first ]")
	c.sync(1, "*")
	c.equal(c.sync(0, "*"), "node[001-003]: unchanged")
	c.fails("has failed on node001", "file", "promote")
	c.fails("only a draft", "file", "show", "/etc/first", "--promoted")
	c.luna("file", "set", "/etc/first", "reload=")
	c.sync(0, "*")
	c.equal(c.contents("/etc/first")+", "+c.contents("/etc/second"), "x x x, - - -")
}

func newReloadCommand(c *cluster) {
	c.luna("file", "set", "/etc/first", "reload=nosuchcommand")
	c.contains(c.sync(1, "*"), "exit status 127")
	c.luna("undo")
	c.equal(c.sync(0, "*"), "node[001-003]: unchanged")
}

func secretDrafts(c *cluster) {
	c.draft(map[string]fields{"/etc/key": {"content": "first secret", "mode": "0644"}})
	c.luna("file", "promote")
	c.draft(map[string]fields{"/etc/key": {"content": "second secret", "secret": true, "mode": "0400"}})
	c.contains(c.sync(0, "*", "--promoted"), "add file /etc/key")
	info, err := os.Stat(c.nodes[0].root + "/etc/key")
	c.must(err)
	c.equal(fmt.Sprint(info.Mode(), " ", read(c.nodes[0].root+"/etc/key")), "-r-------- first secret")
	c.draft(map[string]fields{"/etc/key": {"content": "public", "secret": false}})
	if out := c.luna("file", "diff") + c.luna("log", "last") + c.luna("export"); strings.Contains(out, "t secret") {
		c.Errorf("a secret is visible:\n%s", out)
	}
	c.sync(0, "*")
}

func ansibleDrafts(c *cluster) {
	module := func(name, args string) string {
		return c.run(c.ansible("localhost", "-m", "clustervision.luna."+name, "-a", args))
	}
	module("luna_file", "name=/etc/motd content=draft")
	c.contains(module("luna_sync", "nodes=* promoted=true"), "3 unchanged")
	c.contains(module("luna_file", "name=/etc/motd content=draft promote=true"), "CHANGED")
	c.contains(module("luna_file", "name=/etc/motd content=draft promote=true"), "SUCCESS")
	c.equal(c.luna("file", "show", "/etc/motd", "--promoted"), "draft")
	module("luna_file", "name=/etc/motd state=absent promote=true")
	module("luna_document", `{"document": {"files": {"/etc/other": {"content": "x"}}}, "promote": true}`)
}

// draftSequence changes the files of all nodes, of two groups and of a tag. A content with "bad" fails its reload command, and one with
// "ill" fails the check of the groups.
type draftSequence struct {
	*cluster
	random  *rand.Rand
	steps   int
	export  string
	backup  string
	victims map[string]string // the node that has got a failing content
}

var sequencePaths = []string{"/etc/seq/a", "/etc/seq/b"}

const (
	// sequenceRecord logs the contents that a node has.
	sequenceRecord = `all=$(cat /etc/seq/* 2>/dev/null); echo "$all" >>/tmp/seen; `
	sequenceReload = sequenceRecord + `case $all in *bad*) false; esac`
	sequenceCheck  = sequenceRecord + `case $all in *ill*) false; esac`
)

// TestDraftSequences edits, syncs, undoes, applies, restores and reboots at random. No failed file reaches a second node, and a sync
// ends with the files of a boot.
func TestDraftSequences(t *testing.T) {
	s := &draftSequence{cluster: newCluster(t, 1, 4, false), random: rand.New(rand.NewPCG(9, 1)), victims: map[string]string{}}
	s.luna("group", "set", "compute", "check="+sequenceCheck)
	s.luna("group", "clone", "compute", "login")
	s.luna("node", "set", "node004", "group=login")
	s.luna("node", "set", "node[003-004]", "tags=gpu")
	s.reboot(s.nodes[3])
	steps := []func(){s.edit, s.edit, s.edit, s.edit, s.remove, s.undo, s.applyExport, s.restore, s.syncSome, s.syncSome, s.syncSome, func() { s.reboot(s.nodes[s.random.IntN(4)]) }}
	for ; s.steps < soak.Rounds(70, 1000) && !t.Failed(); s.steps++ {
		steps[s.random.IntN(len(steps))]()
		s.checkVictims()
	}
	if len(s.victims) == 0 {
		t.Error("no draft has failed")
	}
}

func (s *draftSequence) one(all ...string) string { return all[s.random.IntN(len(all))] }

func (s *draftSequence) name() string {
	return s.one("", "%compute:", "%login:", "@gpu:") + s.one(sequencePaths...)
}

func (s *draftSequence) edit() {
	name, content := s.name(), fmt.Sprintln(s.one("good", "good", "good", "good", "bad", "bad", "ill")+fmt.Sprint(s.steps))
	s.Logf("%s: %s", name, content)
	s.draft(map[string]fields{name: {"content": content, "reload": sequenceReload}})
}

// attempt runs a command that Luna may refuse.
func (s *draftSequence) attempt(args ...string) (out string) {
	out, err := s.head.Luna(s.Context(), args...)
	s.Logf("luna %s: %s %v", strings.Join(args, " "), out, err)
	if _, isRefusal := errors.AsType[*site.Failure](err); !isRefusal {
		s.must(err)
	}
	return out
}

func (s *draftSequence) remove() { s.attempt("file", "delete", s.name()) }

// undo reverts one of the last changes of files, which may be a promotion.
func (s *draftSequence) undo() {
	var entries []api.Entry
	s.must(s.head.JSON(s.Context(), &entries, "log"))
	entries = slices.DeleteFunc(entries, func(e api.Entry) bool { return !strings.HasPrefix(e.Objects[0], "file/") })
	slices.SortFunc(entries, func(a, b api.Entry) int { return int(b.ID) - int(a.ID) })
	if len(entries) > 0 {
		s.attempt("undo", fmt.Sprint(entries[s.random.IntN(min(3, len(entries)))].ID))
	}
}

// applyExport returns to the last export, and makes a new one.
func (s *draftSequence) applyExport() {
	now := s.luna("export", "--secrets")
	if s.export != "" {
		s.write("export.yaml", s.export+"\n")
		s.luna("apply", "--prune", "--yes", "-f", s.path("export.yaml"))
	}
	s.export = now
}

// restore returns to the last backup, or makes one. The heads then no longer know the later failures.
func (s *draftSequence) restore() {
	if s.backup == "" {
		s.backup = s.path(fmt.Sprint("backup", s.steps))
		s.luna("cluster", "backup", s.backup)
		return
	}
	s.Log("restore")
	s.head.Agent.Kill9()
	s.run(exec.CommandContext(s.Context(), "find", s.head.Dir(), "-mindepth", "1", "-maxdepth", "1", "!", "-name", "artifacts", "-exec", "rm", "-r", "{}", "+"))
	s.must(s.head.Start(s.Context()))
	s.luna("cluster", "restore", s.backup)
	s.must(site.Until(s.Context(), time.Minute, "the head holds DHCP", func() error {
		_, err := s.Holder(s.Context(), s.head)
		return err
	}))
	var drafts []api.FileDraft
	s.must(s.head.JSON(s.Context(), &drafts, "file", "diff"))
	maps.DeleteFunc(s.victims, func(content, _ string) bool {
		return !slices.ContainsFunc(drafts, func(d api.FileDraft) bool {
			text, _ := json.Marshal(d.After) //nolint:errchkjson // comes from JSON
			return d.Node != "" && strings.Contains(string(text), content+`\n`)
		})
	})
	s.backup = ""
}

func (s *draftSequence) reboot(n *node) {
	s.Log("reboot of", n.Name())
	s.cluster.reboot(n)
	s.checkFiles(n)
}

func (s *draftSequence) syncSome() {
	first := s.random.IntN(4)
	nodes := s.nodes[first : first+1+s.random.IntN(4-first)]
	if s.random.IntN(2) == 0 {
		nodes = s.nodes
	}
	s.attempt("node", "sync", fmt.Sprintf("node[%s-%s]", nodes[0].Name()[4:], nodes[len(nodes)-1].Name()[4:]))
	for _, n := range nodes {
		s.checkFiles(n)
	}
}

// checkFiles compares a node that has just booted or been synced with the promoted files.
func (s *draftSequence) checkFiles(n *node) {
	for _, path := range sequencePaths {
		want, _ := s.head.Luna(s.Context(), "file", "show", path, "--node", n.Name(), "--promoted") // may not exist
		if got := strings.TrimSpace(read(n.root + path)); got != want || (got != "" && !strings.HasPrefix(got, "good")) {
			s.Errorf("%s has %q in %s, and a boot gives %q", n.Name(), got, path, want)
		}
	}
}

func (s *draftSequence) checkVictims() {
	for _, n := range s.nodes {
		for content := range strings.FieldsSeq(read(n.root + "/tmp/seen")) {
			first, isKnown := s.victims[content]
			switch {
			case strings.HasPrefix(content, "good"):
			case !isKnown:
				s.victims[content] = n.Name()
			case first != n.Name():
				s.Errorf("%s has failed on %s, and reached %s", content, first, n.Name())
			}
		}
		s.must(os.RemoveAll(n.root + "/tmp/seen"))
	}
}
