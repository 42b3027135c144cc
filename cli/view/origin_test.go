package view

import (
	"slices"
	"testing"

	"github.com/clustervision/luna/api"
)

func TestOriginOfNetboot(t *testing.T) {
	for _, tt := range []struct {
		node, group string
		want        parameter
	}{
		{"", "", parameter{"netboot", nil, "default"}},
		{"", "tool", parameter{"netboot", Ref("tool"), "group g"}},
		{"memtest", "", parameter{"netboot", Ref("memtest"), "node"}},
		{"memtest", "tool", parameter{"netboot", Ref("memtest"), "node"}},
	} {
		sources := ValueSources{Groups: map[string]api.Group{"g": {Name: "g", Netboot: tt.group}}}
		rows := sources.OfNode(api.Node{Group: "g", Netboot: tt.node}).Parameters
		rows = slices.DeleteFunc(rows, func(p parameter) bool { return p.Parameter != "netboot" })
		if !slices.Equal(rows, []parameter{tt.want}) {
			t.Errorf("node %q, group %q: got %v, want %v", tt.node, tt.group, rows, tt.want)
		}
	}
}
