package view

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
)

func TestStatusShowsRollouts(t *testing.T) {
	since := time.Date(2027, 1, 9, 14, 2, 0, 0, time.Local)
	text := StatusText(api.ClusterStatus{Rollouts: []api.RolloutStatus{
		{Owner: "alice", From: "h2", Commands: 1, RolloutProgress: api.RolloutProgress{Nodes: []string{"c1", "c2", "c3"}, Versions: []string{"1111"}, Since: since, Done: 2, Failed: 1}},
		{Owner: "slurm", From: "10.30.0.9", Commands: 2, RolloutProgress: api.RolloutProgress{Nodes: []string{"g1", "n1"}, Versions: []string{"1111", "2222"}, Since: since}},
		{Owner: "eve", From: "h1", Commands: 1, RolloutProgress: api.RolloutProgress{Nodes: []string{"a\x1bb"}, Since: since}},
	}}, true, 0)
	const want = `
Rollout  c[1-3]: 2 of 3 done, 1 of them failed; by alice from h2 since 2027-01-09 14:02, to version 1111
Rollout  g1,n1: 0 of 2 done; 2 commands by slurm from 10.30.0.9 since 2027-01-09 14:02, to version 1111, 2222
Rollout  a�b: 0 of 1 done; by eve from h1 since 2027-01-09 14:02

No problem is known`
	if !strings.Contains(text, want) {
		t.Error(text)
	}
}
