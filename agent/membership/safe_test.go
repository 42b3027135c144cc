package membership

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
)

// TestVotesWithout: only responsive voters count for the majority without a head.
func TestVotesWithout(t *testing.T) {
	good, cut := api.HeadStatus{}, api.HeadStatus{CutOff: 7}
	wrong := api.HeadStatus{Diverged: true}
	three := []string{"h1", "h2", "h3"}
	for _, tc := range []struct {
		name    string
		votes   mesh.Votes
		answers map[string]api.HeadStatus
		removed bool
		want    string // "": the others have a majority
	}{
		{"all answer", mesh.Votes{All: three, Fit: three}, map[string]api.HeadStatus{"h1": good, "h2": good, "h3": good}, false, ""},
		{"the head itself does not answer", mesh.Votes{All: three, Fit: three}, map[string]api.HeadStatus{"h1": good, "h2": good}, false, ""},
		{"another head does not answer", mesh.Votes{All: three, Fit: three}, map[string]api.HeadStatus{"h1": good, "h3": good}, false, "changes need 2 (h2 is alive, but does not answer)"},
		{"another head has no leader", mesh.Votes{All: three, Fit: three}, map[string]api.HeadStatus{"h1": good, "h2": cut, "h3": good}, true, "changes need 2 (h2 has no contact to a leader for 7 s)"},
		{"another head is away", mesh.Votes{All: three, Fit: []string{"h1", "h3"}, Away: []string{"h2"}}, map[string]api.HeadStatus{"h1": good, "h3": good}, false, "changes need 2 (h2 is away)"},
		{"another head cannot write", mesh.Votes{All: three, Fit: []string{"h1", "h3"}, Unfit: []string{"h2"}}, map[string]api.HeadStatus{"h1": good, "h2": good, "h3": good}, false, "changes need 2 (h2 cannot write to disk)"},
		{"another head has diverged", mesh.Votes{All: three, Fit: three}, map[string]api.HeadStatus{"h1": good, "h2": wrong, "h3": good}, true, "changes need 2 (the inventory of h2 has diverged)"},
		{"the head has diverged", mesh.Votes{All: three, Fit: three}, map[string]api.HeadStatus{"h1": good, "h2": good, "h3": wrong}, false, ""},
		{"a repair without a majority", mesh.Votes{All: three, Fit: three}, map[string]api.HeadStatus{"h1": wrong, "h2": wrong, "h3": wrong}, true, ""},
		{"the head has no vote", mesh.Votes{All: three[:2], Fit: three[:1], Away: three[1:2]}, nil, false, ""},
	} {
		got := strings.Join(votesWithout(tc.votes, "h3", tc.removed, tc.answers), "; ")
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}
