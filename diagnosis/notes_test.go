package diagnosis

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
)

func TestNoteAboutASync(t *testing.T) {
	cases := map[string]string{
		"no-account":       "changed: account bob",
		"mode cluster-var": "changed: file /etc/changed, variable c",
		"mode local":       "changed: file /etc/changed",
		"mode 1m":          "",
		"script node-opts": "",
	}
	for word := range unrelated {
		cases[word] = ""
	}
	for words, want := range cases {
		s := newStory(t, "1m", strings.Fields(words)...)
		f := Facts{Now: now, Inventory: s.View(), Selected: []string{"node001"}, States: []api.NodeState{{Name: "node001", State: api.NodeUp}}}
		got := ""
		for _, note := range Notes(f) {
			got += note.Evidence[0]
		}
		if got != want || len(Explain(f)) > 0 {
			t.Errorf("%s: note %q, want %q; problems %+v", words, got, want, Explain(f))
		}
	}
}
