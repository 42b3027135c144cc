package fsm_test

import (
	"encoding/json"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// FuzzCommands verifies that no accepted command causes a panic or an inconsistent state. A panic would stop every
// head of a site, and again at each start.
func FuzzCommands(f *testing.F) {
	seed := func(c inventory.Command) {
		body, err := json.Marshal(c)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(inventory.Verb(c), body)
	}
	for _, c := range conformance {
		for _, command := range c.do {
			if command, err := kit.Translate(inventory.Empty(), command); err == nil {
				seed(command)
			}
		}
	}
	snapshot := sample(f)
	d := inventory.DocumentOf(restoreSite(f, snapshot).View())
	seed(inventory.Apply{Document: d, Mode: inventory.ModePrune})
	d.Only("node", "node001")
	seed(inventory.Apply{Document: d})
	for i := range 20 {
		seed(inventory.UndoChange{Entry: uint64(i)})
	}
	f.Fuzz(func(t *testing.T, verb string, body []byte) {
		line, err := json.Marshal(map[string]any{"v": inventory.FormatVersion, "at": epoch, "type": verb, "command": json.RawMessage(body)})
		if err != nil {
			t.Skip()
		}
		s := restoreSite(t, snapshot)
		if e, err := inventory.Decode(line); err != nil || s.View().CheckRequest(e.Command) != nil {
			return // no head writes the command to the log
		}
		r := s.Apply(&raft.Log{Index: s.index + 1, Data: line}).(inventory.Result)
		if err := consistent(s.View()); err != nil {
			t.Fatalf("%s %s: %v", verb, body, err)
		}
		if err := fsm.Check(s.View()); err != nil {
			t.Fatalf("%s %s: Check: %v", verb, body, err)
		}
		if c, _ := s.View().Cluster(); c.Deleted {
			return
		}
		again := s.do(inventory.Apply{Document: inventory.DocumentOf(s.View()), Mode: inventory.ModePrune})
		if again.Error != nil && !causedByHead(again.Error) || again.Entry != 0 {
			t.Fatalf("%s %s: %v: its own document is refused or changes it: %v %s", verb, body, r.Error, again.Error, s.changed(again.Entry))
		}
	})
}

// sample returns the newest sample snapshot.
func sample(f *testing.F) string {
	f.Helper()
	raw, err := os.ReadFile("testdata/v1.snap")
	if err != nil {
		f.Fatal(err)
	}
	return string(raw)
}

// restoreSite returns a site with the state of a snapshot.
func restoreSite(tb interface {
	Helper()
	Fatal(args ...any)
}, snapshot string,
) *site {
	tb.Helper()
	m := fsm.New()
	if err := m.Restore(io.NopCloser(strings.NewReader(snapshot))); err != nil {
		tb.Fatal(err)
	}
	return &site{Machine: m, index: m.View().Index}
}
