package diagnosis

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

func TestNoteAboutChangedSettings(t *testing.T) {
	cases := map[string]string{
		"no-account":       "changed: account bob",
		"mode cluster-var": "changed: file /etc/changed, variable c",
		"mode local":       "changed: file /etc/changed",
		"mode script":      "changed: postscript of group compute" + "changed: file /etc/changed", // a restart, and a sync
		"drafting mode":    "",
		"listed-node":      "changed: interfaces of node node003",
		"mode 1m":          "",
		"script node-opts": "changed: kernopts of node node001, postscript of group compute",
	}
	for word := range unrelated {
		cases[word] = ""
	}
	cases["reload"] = "without evidence" // the node gets the command, which has no effect on a boot
	for words, want := range cases {
		s := newStory(t, "1m", strings.Fields(words)...)
		f := Facts{Now: now, Inventory: s.View(), Selected: []string{"node001"}, States: []state.NodeState{{Name: "node001", State: state.Up}}}
		got := ""
		for _, note := range Notes(f) {
			got += append(note.Evidence, "without evidence")[0]
		}
		if got != want || len(Explain(f)) > 0 {
			t.Errorf("%s: note %q, want %q; problems %+v", words, got, want, Explain(f))
		}
	}
}

// A tag, a file or a variable of one node must not count for the others.
func TestNoteNamesOnlyAffectedNodes(t *testing.T) {
	for word, want := range map[string]string{"tag-file": "node[001,004]", "hidden-file": "node[002-004]", "cluster-var": "node[001-002,004]"} {
		s := newStory(t, "1m", `{"nodes": {"node003": {"vars": {"c": "1"}}, "node004": {"tags": ["rack1"]}}}`, `delete {"files": {"/etc/all": {}}}`, "1m")
		f := Facts{Now: now}
		for n := range s.View().Nodes() {
			s.install(t, s.ago, n)
			f.Selected = append(f.Selected, n.Name)
			f.States = append(f.States, state.NodeState{Name: n.Name, State: state.Up})
		}
		s.play(word)
		f.Inventory = s.View()
		if got := hostlist.Compress(Notes(f)[0].Nodes); got != want {
			t.Errorf("%s: a note for %s, want %s", word, got, want)
		}
	}
}
