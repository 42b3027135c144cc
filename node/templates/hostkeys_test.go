package templates

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/inventory"
)

func TestKnownHosts(t *testing.T) {
	m := cluster(t)
	apply(t, m, `"files":{"/etc/ssh/ssh_known_hosts":{"content":"{{knownhosts .Nodes}}","template":true}}`)
	inv := m.View()
	n9, _ := inv.Node("n9")
	identity, _ := inv.Identity(n9)
	got := content(New(inv), templateFile(`{{knownhosts (nodes "n9")}}`), "l1")
	want, _ := dns.KnownHosts(inv, []*inventory.Node{n9})
	if got != want || !strings.Contains(got, "n9.ib,") && !strings.Contains(got, "n9.ib ") || !strings.Contains(got, identity.HostKeys[0].Public) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := content(New(inv), templateFile(`{{knownhosts .Heads}}`), "l1"); !strings.Contains(got, "must be a list of nodes") {
		t.Errorf("the heads give %q", got)
	}

	// A node that is deleted and added again has other keys, which all other nodes need.
	var deletion inventory.Apply
	if err := json.Unmarshal([]byte(`{"luna":1,"nodes":{"n9":{}}}`), &deletion.Document); err != nil {
		t.Fatal(err)
	}
	deletion.Mode = inventory.ModeDelete
	store(t, m, deletion)
	apply(t, m, `"nodes":{"n9":{"group":"a","vars":{"v":"3"}}}`)
	changed := Changed(inv, m.View(), func(*inventory.Node) bool { return true })
	if !slices.ContainsFunc(changed, func(n *inventory.Node) bool { return n.Name == "l1" }) {
		t.Errorf("%d nodes need a sync, but not l1", len(changed))
	}
	if again := content(New(m.View()), templateFile(`{{knownhosts (nodes "n9")}}`), "l1"); again == got || again == "" {
		t.Errorf("the new node has the keys %q", again)
	}
}
