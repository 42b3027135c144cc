package inventory

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/jsonsize"
)

// TestSizeFollowsExport verifies that the size changes exactly like the export.
func TestSizeFollowsExport(t *testing.T) {
	inv := stored(Empty(), &Sequence{Format: FormatVersion}, &Cluster{}, &Group{ID: 1, Name: "g", Interfaces: []Interface{{ID: 1, Name: "eth0"}}}, &Switch{ID: 2, Name: "s"}, &Node{ID: 3, Name: "a", Group: 1},
		&OSImage{ID: 5, Name: "i"}, &Network{ID: 6, Name: "n"}, &Switch{ID: 7, Name: "t", Network: 6},
		&OtherDev{ID: 8, Name: "d", Connected: map[ID]netip.Addr{6: netip.MustParseAddr("10.0.0.2")}})
	frame := func() [2]int { // the names of the sections
		b, err := json.Marshal(DocumentOf(inv))
		if err != nil {
			t.Fatal(err)
		}
		return [2]int{len(b) - inv.size.bytes, jsonsize.Of(b).Values - inv.size.values}
	}
	want := frame()
	for _, o := range []any{
		&Node{ID: 4, Name: "b", Group: 1, Switch: 2, MAC: "52:54:00:00:00:01", Interfaces: map[ID]Addresses{1: {V4: netip.MustParseAddr("10.0.0.1")}}},
		&Node{ID: 3, Name: "longer", Group: 1, Tags: []string{"x", "y"}, Comment: new("<\"a,b\">\n")},
		&Switch{ID: 2, Name: "switch"},
		&Group{ID: 1, Name: "g", Interfaces: []Interface{{ID: 1, Name: "enp1s0"}}},
		&Node{ID: 4, Name: "b", Group: 1},
		&Group{ID: 1, Name: "group", OSImage: 5, Interfaces: []Interface{{ID: 1, Name: "enp1s0", Network4: 6}}},
		&OSImage{ID: 5, Name: "osimage"},
		&Network{ID: 6, Name: "network"},
	} {
		if inv = stored(inv, o); frame() != want {
			t.Errorf("after %+v: the export is larger by %v, want %v", o, frame(), want)
		}
	}
}

func TestCheckGrowth(t *testing.T) {
	tagged := func(n int, localboot bool) *Node {
		node := &Node{ID: 1, Name: "a", LocalBoot: localboot}
		for i := range n {
			node.Tags = append(node.Tags, fmt.Sprint("t", i))
		}
		return node
	}
	var addTag Patch[NodeSpec]
	if err := addTag.Set("tags+", []byte(`["x"]`)); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		size          size
		before, after *Node
		want          string
	}{
		"last tag":             {size{}, tagged(99, false), tagged(100, false), ""},
		"too many tags":        {size{}, tagged(100, false), tagged(101, false), "101 tags are too many: at most 100"},
		"fewer old tags":       {size{}, tagged(150, false), tagged(149, false), ""},
		"flag in full cluster": {size{bytes: 2 * maxInventoryBytes}, tagged(150, true), tagged(150, false), ""},
		"bytes":                {size{bytes: maxInventoryBytes}, tagged(1, false), tagged(2, false), "at most 60 MB"},
		"values":               {size{values: maxInventoryValues}, tagged(1, false), tagged(2, false), "at most 5000000"},
		"objects":              {size{objects: maxInventoryObjects}, tagged(1, false), &Node{ID: 2, Name: "b"}, "at most 250000"},
	} {
		before := stored(Empty(), test.before)
		before.size = test.size
		err := CheckGrowth(Apply{Document: Document{Nodes: Objects[NodeSpec]{"a": addTag}}}, before, stored(before, test.after))
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}
