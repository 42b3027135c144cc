package agent_test

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestTokenFollowsItsCard changes other_macs on one head, and shows the tokens of both cards to another head.
func TestTokenFollowsItsCard(t *testing.T) {
	t.Parallel()
	const second = "52:54:00:00:01:01"
	heads := agenttest.Mesh(t, 2)
	h, other := heads[0], heads[1]
	change := func(fields string) inventory.Command {
		return inventory.Apply{Document: kit.Document(`{"nodes": {"node001": {` + fields + `}}}`)}
	}
	add := change(`"other_macs+": ["` + second + `"]`)
	remove := change(`"other_macs-": ["` + second + `"]`)
	h.Do(t, network(1), kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: network(1).Name}, kit.AddNodes{Names: []string{"node001"}, Group: "compute"},
		change(`"mac": "52:54:00:00:00:01"`), add)
	c, _ := h.View().Cluster()
	n, _ := h.View().Node("node001")
	machine := h.View().StoredStatus(n.ID).Machine
	answer := func(card inventory.MAC) int {
		token := boot.Token{Kind: boot.NodeToken, Node: n.ID, Machine: machine, Card: card}
		url := "http://" + netip.AddrPortFrom(other.Config.Bind, uint16(other.Config.HTTPPort)).String() + "/status?node=node001"
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(`{"stage": "install.prescript"}`))
		noError(t, err)
		r.Header.Set("Authorization", "Bearer "+token.String(c.Secrets))
		response, err := kit.AsInstaller(r)
		noError(t, err)
		response.Body.Close()
		return response.StatusCode
	}
	expect := func(when string, want int) {
		t.Helper()
		agenttest.Eventually(t, timeout, "the answer "+when, func() bool { return answer(second) == want })
		if got := answer(""); got != http.StatusNoContent {
			t.Errorf("%s, the token for the mac is answered %d", when, got)
		}
	}
	undo := func() {
		t.Helper()
		entries, err := h.Client.Log(t.Context(), "", "", 1)
		noError(t, err)
		_, err = h.Client.Undo(t.Context(), entries[0].ID)
		noError(t, err)
	}
	expect("at first", http.StatusNoContent)
	h.Do(t, remove)
	expect("after the removal", http.StatusUnauthorized)
	undo()
	expect("after its undo", http.StatusNoContent)
	h.Do(t, remove)
	expect("after the second removal", http.StatusUnauthorized)
	h.Do(t, add)
	expect("after the addition", http.StatusNoContent)
	undo()
	expect("after its undo", http.StatusUnauthorized)

	// The node has booted, so the removal of a card warns about a wrong machine.
	agenttest.Eventually(t, timeout, "the stored report", func() bool { return h.View().StoredStatus(n.ID).Stage != "" })
	h.Do(t, kit.AddNodes{Names: []string{"node002"}, Group: "compute"})
	for _, step := range []struct {
		node, key string
		value     any
		warns     bool
	}{
		{"node001", "other_macs+", []string{second}, false},
		{"node001", "other_macs-", []string{second}, true},
		{"node001", "other_macs+", []string{second}, false},
		{"node002", "mac", second, true},
	} {
		w, err := h.Client.Change(t.Context(), "node", step.node, map[string]any{step.key: step.value}, api.Edit{})
		noError(t, err)
		if warns := strings.Contains(strings.Join(w.Warnings, ""), "has booted as node001"); warns != step.warns {
			t.Errorf("%s of %s has the warnings %q", step.key, step.node, w.Warnings)
		}
	}
}
