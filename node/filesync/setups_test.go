package filesync

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/test/kit"
)

// TestCollect: each node gets its own setup, and a content that all nodes share is sent once.
func TestCollect(t *testing.T) {
	const nodes = 200
	m, head := fsm.New(), netip.MustParseAddr("10.0.255.254")
	shared := strings.Repeat("x", 100_000)
	var list []string
	for i := range nodes {
		list = append(list, fmt.Sprintf(`"n%03d": {"group": "g"}`, i))
	}
	for _, c := range []inventory.Command{
		inventory.InitCluster{
			Cluster: inventory.Cluster{ClusterSettings: kit.Settings(head.String())},
			Head:    inventory.Head{Name: "h1", Address: head, Addresses: []netip.Prefix{netip.PrefixFrom(head, 16)}},
		},
		inventory.Apply{Document: kit.Document(fmt.Sprintf(`{"luna": 1, "osimages": {"o": {"path": "/o"}},
			"networks": {"net": {"network": "10.0.0.0/16"}, "ipmi": {"network": "10.1.0.0/16"}, "ib": {"network": "10.2.0.0/16"}},
			"groups": {"g": {"osimage": "o", "interfaces": {"BMC": {"4": "ipmi"}, "A0": {"4": "ib"}, "BOOTIF": {"4": "net"}}}},
			"nodes": {%s}, "accounts": {"alice": {"uid": 1000, "gid": 1000}},
			"files": {"/etc/hosts": {"content": %q}, "n002:/etc/hosts": {"content": %[2]q, "mode": "0600"}, "n003:/etc/hosts": {"content": "own"}}}`, strings.Join(list, ","), shared))},
	} {
		data, err := inventory.Envelope{Command: c}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if r := m.Apply(&raft.Log{Index: m.View().Index + 1, Data: data}).(inventory.Result); r.Error != nil {
			t.Fatal(r.Error)
		}
	}
	inv := m.View()
	all := slices.Collect(inv.Nodes())
	collected, err := Collect(inv, all)
	if err != nil {
		t.Fatal(err)
	}
	var received Setups
	data, _ := json.Marshal(collected)
	if err := json.Unmarshal(data, &received); err != nil || len(received.Nodes) != nodes || len(received.Files) != 3 || len(received.Accounts) != 1 {
		t.Fatalf("%d nodes, %d files, %d lists of accounts (%v)", len(received.Nodes), len(received.Files), len(received.Accounts), err)
	}
	for i, n := range received.Nodes[:4] {
		want, _ := templates.New(inv).Setup(all[i])
		got, err := received.setup(n)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %s%v", n.Name, diff, err)
		}
		if !netip.MustParsePrefix("10.0.0.0/16").Contains(n.Address) {
			t.Errorf("%s has the address %s, which is not that of BOOTIF", n.Name, n.Address)
		}
	}
	if _, err := received.setup(NodeSetup{Files: []int{3}}); err == nil {
		t.Error("an index beyond the files is accepted")
	}
}

func TestTextDiff(t *testing.T) {
	if got := textDiff([]byte("a\x00"), []byte("b\n")); got != "" {
		t.Errorf("a binary file has the diff %q", got)
	}
	got := textDiff(nil, []byte(strings.Repeat("line\n", 10_000)))
	if !strings.HasPrefix(got, "@@ -0,0 +1,10000 @@\n+line\n") || !strings.HasSuffix(got, "+line\n(8638 more lines)\n") {
		t.Errorf("the diff is %q ... %q", got[:30], got[len(got)-30:])
	}
}
