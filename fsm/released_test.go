package fsm_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

var update = flag.Bool("update", false, "write the samples of a new format; never replaces a sample")

// recordedEntry is an entry of a Raft log, with the hash of the snapshot after the entry. Index 1 begins a new log.
type recordedEntry struct {
	Index uint64
	Data  json.RawMessage
	State string
}

// storedFormats returns the formats that a log can have. No release has stored the formats 3 to 7.
func storedFormats() []int {
	formats := []int{1}
	for format := 8; format <= inventory.FormatVersion; format++ {
		formats = append(formats, format)
	}
	return formats
}

func logFile(format int) string { return fmt.Sprintf("testdata/v%d.log.zst", format) }

// firstStoryFormat is the format of the first release that has recorded storyLogs.
const firstStoryFormat = 8

func storyFile(format int) string { return fmt.Sprintf("testdata/v%d.stories.zst", format) }

// firstObjectFormat is the format of the first release that has recorded objectLogs.
const firstObjectFormat = 9

func objectFile(format int) string { return fmt.Sprintf("testdata/v%d.objects.zst", format) }

// TestReleasedLogs replays Raft logs that the first release of each format has recorded. The snapshots
// must have the same bytes as in that release. The logs also contain commands that the state machine refuses.
func TestReleasedLogs(t *testing.T) {
	t.Parallel()
	if *update {
		recordSamples(t)
	}
	var logs logTree
	for _, format := range storedFormats() {
		logs.add(t, logFile(format), 25)
		if format >= firstStoryFormat {
			logs.add(t, storyFile(format), 1) // the next report can replace a wrong status
		}
		if format >= firstObjectFormat {
			logs.add(t, objectFile(format), 1)
		}
	}
	logs.add(t, "testdata/v9.later.zst", 25) // the random log of release 2.0.0 that v9.log.zst lacks
	logs.replay(t, fsm.New())
}

// readLogs returns the entries of the recorded logs in a file.
func readLogs(t *testing.T, file string) []recordedEntry {
	built, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v: make generate writes the samples of a new format", err)
	}
	z, _ := zstd.NewReader(nil)
	plain, err := z.DecodeAll(built, nil)
	var entries []recordedEntry
	if err != nil || json.Unmarshal(plain, &entries) != nil || len(entries) == 0 {
		t.Fatalf("%s is damaged: %v", file, err)
	}
	return entries
}

// logTree merges the steps with which several logs begin, so each of them is applied once. The root is the empty log.
type logTree struct {
	file     string          // the first file with the log
	log      []recordedEntry // the entries up to this step
	compared bool            // whether the state after this step is compared
	branches []*logTree
}

// add adds the logs of a file. To save time, only every nth state and the last state of each log are compared.
func (root *logTree) add(t *testing.T, file string, n int) {
	entries := readLogs(t, file)
	entries = slices.DeleteFunc(entries, inUnreleasedLog(t))
	step, first := root, 0
	for i, e := range entries {
		if e.Index == 1 {
			step, first = root, i
		}
		step = step.branch(file, entries[first:i+1])
		isLast := i+1 == len(entries) || entries[i+1].Index == 1
		if isLast || i%n == 0 {
			step.compared = true
		}
	}
}

// inUnreleasedLog returns a function that gets the entries of a file in order, and selects the logs that begin in the formats 3 to 7.
func inUnreleasedLog(t *testing.T) func(recordedEntry) bool {
	var first struct{ V int }
	return func(e recordedEntry) bool {
		if e.Index == 1 {
			if err := json.Unmarshal(e.Data, &first); err != nil {
				t.Fatal(err)
			}
		}
		return first.V >= 3 && first.V <= 7
	}
}

// branch returns the branch for a log that is one entry longer, and adds the branch if it is new.
func (tree *logTree) branch(file string, log []recordedEntry) *logTree {
	added := &logTree{file: file, log: log}
	for _, known := range tree.branches {
		if reflect.DeepEqual(known.last(), added.last()) {
			return known
		}
	}
	tree.branches = append(tree.branches, added)
	return added
}

func (tree *logTree) last() recordedEntry { return tree.log[len(tree.log)-1] }

// replay applies each branch to a copy of the machine, and stops at the first wrong state.
func (tree *logTree) replay(t *testing.T, before *fsm.Machine) {
	for _, step := range tree.branches {
		m, e := before.Clone(), step.last()
		m.Apply(&raft.Log{Index: e.Index, Data: e.Data})
		if step.compared && stateHash(t, m) != e.State {
			t.Fatalf("%s: a released rule has changed: see fsm/DESIGN.md. This entry leads to another state: %s", step.file, firstDifference(t, step.log))
		}
		step.replay(t, m)
	}
}

// firstDifference applies a log, and returns the first entry after which the state is wrong.
func firstDifference(t *testing.T, log []recordedEntry) json.RawMessage {
	m := fsm.New()
	for _, e := range log {
		m.Apply(&raft.Log{Index: e.Index, Data: e.Data})
		if stateHash(t, m) != e.State {
			return e.Data
		}
	}
	return nil
}

func stateHash(t *testing.T, m *fsm.Machine) string {
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(dump(t, m.View()))))
}

// recordSamples writes the missing samples of the newest format.
func recordSamples(t *testing.T) {
	for file, content := range map[string]func() string{
		logFile(inventory.FormatVersion):                          func() string { return buildLogs(t, generatedLogs(t)) },
		storyFile(inventory.FormatVersion):                        func() string { return buildLogs(t, storyLogs(t)) },
		objectFile(inventory.FormatVersion):                       func() string { return buildLogs(t, objectLogs(t)) },
		fmt.Sprintf("testdata/v%d.snap", inventory.FormatVersion): func() string { return dump(t, withContents(t, completeSite(t)).View()) },
	} {
		if _, err := os.Stat(file); err == nil {
			continue
		}
		if err := os.WriteFile(file, []byte(content()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// generatedLogs returns the logs of the special cases and of random commands.
func generatedLogs(t *testing.T) [][][]byte {
	logs := [][][]byte{specialCases(t).log}
	random := rapid.Custom(func(t *rapid.T) [][]byte {
		r := &run{site: newSite(t), t: t}
		r.addObjects()
		for range 40 {
			r.step(r.draw())
		}
		return r.log
	})
	for seed := range 30 {
		logs = append(logs, random.Example(seed))
	}
	return logs
}

// buildLogs returns the content of a file with the logs and their states.
func buildLogs(t *testing.T, logs [][][]byte) string {
	var entries []recordedEntry
	for _, log := range logs {
		m := fsm.New()
		for i, data := range log {
			m.Apply(&raft.Log{Index: uint64(i + 1), Data: data})
			entries = append(entries, recordedEntry{uint64(i + 1), data, stateHash(t, m)})
		}
	}
	var built bytes.Buffer
	z, _ := zstd.NewWriter(&built, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err := json.NewEncoder(z).Encode(entries); err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	return built.String()
}

// specialCases returns a site after commands that the generator does not make: values at the limits, doubtful values
// that a later release may refuse, and the reports of several boots.
func specialCases(t *testing.T) *site {
	s := completeSite(t)
	apply := func(format string, args ...any) {
		s.do(inventory.Apply{Document: kit.Document(fmt.Sprintf(format, args...))})
	}
	for _, interfaces := range []string{
		`"e1": {}, "e2": {"mtu": 1}, "bond0": {"members": ["e1", "e2"], "options": "miimon=fast updelay=-1 mode=4 lacp_rate=1"}`,
		`"bond0.7": {"mtu": 65535, "routes": ["10.99.0.0/16=192.0.2.1"], "params": "any\ntext"}`,
		`"br0": {"options": "stp=perhaps"}`, `"bond1": {}`, `"ib0.8001": {}`, `"ib0.1": {}`, `"e1.5": {}`, `"e3": {"type": "team"}`,
		`"bond2": {"options": "mode=9"}`, `"bond2": {"options": "arp_validate=all"}`, `"bond2": {"members": ["e1"]}`,
		`"e3": {"routes": ["10.99.0.1/16=10.30.0.1"]}`, `"e3": {"routes": ["default=10.30.0.1"]}`,
	} {
		apply(`{"groups": {"compute": {"interfaces": {%s}}}}`, interfaces)
	}
	apply(`{"nodes": {"node001": {"comment": "<&> \b\f\u0001\u007f\u2028\ufffd é", "bmc_mac": "52:54:00:00:00:03", "port": %q}}}`, strings.Repeat("p", 255))
	apply(`{"networks": {"cluster": {"nameservers": ["10.30.128.0"], "mtu": 576, "include": "no zone line"}}}`)
	apply(`{"networks": {"cluster": {"gateway": "192.0.2.1"}}}`)
	apply(`{"osimages": {"compute": {"kernopts": %q}}}`, `a="b c" d="e f" `+strings.Repeat("k", 1682))
	for _, change := range []string{`"kernopts+": "xy"`, `"kernopts+": "x"`, `"kernopts-": "a=\"b z\""`} {
		apply(`{"osimages": {"compute": {%s}}}`, change)
	}
	for _, length := range []int{60, 61} {
		apply(`{"cluster": {"nodeprefix": %q}}`, strings.Repeat("n", length))
		s.do(kit.AddNodes{Group: "compute"})
	}
	key := bytes.Repeat([]byte{1}, 32)
	s.must(t,
		inventory.UpdateHead{Name: "h1", Address: addr("10.30.255.254"), Key: "k1"},
		inventory.ClaimNode{Node: "node002", MAC: "52:54:00:00:00:09", Replaces: "52:54:00:00:00:03"},
		inventory.IssueCredential{Credential: inventory.Credential{Name: "a", Role: "reader", Key: strings.Repeat("a", 64), Created: epoch, Expires: epoch.Add(time.Hour)}},
		inventory.RotateKeys{At: epoch, New: &inventory.Keys{CACert: "c2", CAKey: "k2", GossipKey: key, BootKey: key, BMCKey: key}},
	)
	for step := range uint64(5) {
		s.do(inventory.RotateKeys{Step: step, At: epoch})
	}
	s.do(inventory.RevokeCredential{Name: "a"})
	stages := []string{inventory.StageAddress, inventory.StageRequest, inventory.StageRequest, "install.download", plan.StageSuccess, "", inventory.StageRequest}
	for i := range 60 {
		status := inventory.Status{Stage: stages[i%len(stages)], Time: epoch.Add(time.Duration(i*i) * time.Second), Head: "h1"}
		if status.Stage == "" {
			status.Up, status.UpSince = true, status.Time
		}
		if i%11 == 3 {
			status.Failed, status.Message = true, strings.Repeat("€", 400)
		}
		s.do(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: status}}})
	}
	withContents(t, s)
	for _, change := range []string{
		`"files": {"/etc/key": {"mode": "0644"}}`, `"files": {"/etc/key": {"link": "x"}}`, `"files": {"%none:/a": {}}`, `"accounts": {"bob": {"uid": 1000}}`,
		`"accounts": {"root": {"gid": 1}}`, `"nodes": {"node002": {"vars+": {"rack": ""}, "version": null}}`,
	} {
		apply(`{%s}`, change)
	}
	s.must(t, inventory.Rename{Object: "group", Name: "compute", NewName: "batch"}, kit.Delete("node", "node002"))
	return s
}

// withContents adds files, accounts, variables, a pinned version, a running version and a rolled-back version.
func withContents(t *testing.T, s *site) *site {
	s.must(t, inventory.Apply{Document: kit.Document(`{"cluster": {"vars": {"site": "lab"}}, "osimages": {"compute": {"withdrawn": "000000000000000f"}},
		"groups": {"compute": {"vars": {"cpus": "64"}, "kernopts": "nosmt"}}, "nodes": {"node002": {"vars": {"rack": "1"}, "version": "000000000000000a"}},
		"accounts": {"ann": {"uid": 1000, "password": "$6$s$h", "shell": "/bin/sh"}, "video": {"members": ["ann"]}},
		"files": {"/etc/key": {"content": "base64:AP8=", "secret": true, "owner": "munge"}, "%compute:/a": {"content": "{{.Node}}", "template": true},
			"node002:/a": {"link": "b", "reload": "true"}}}`)})
	s.must(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{
		{Name: "node001", Stage: plan.StageSuccess, Version: "000000000000000b", Time: epoch.Add(24 * time.Hour), Head: "h1"},
	}})
	for i := 9; i <= 15; i++ {
		id := fmt.Sprintf("%016x", i)
		s.must(t, generator{}.publish(id, "compute", epoch.Add(time.Duration(i)*time.Hour)), inventory.RecordHolder{Version: id, Head: "h2", Held: true})
	}
	return s
}
