package agent_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/test/agenttest"
)

// awaitAddresses waits until the inventory and the Raft configuration of each head have the addresses on which the heads listen.
func awaitAddresses(t *testing.T, heads []*agenttest.Head) {
	t.Helper()
	for _, asked := range heads {
		for _, h := range heads {
			agenttest.Eventually(t, 30*time.Second, fmt.Sprintf("%s knows the address of %s", asked.Name, h.Name), func() bool {
				recorded, _ := asked.View().Head(h.Name)
				servers, _ := asked.Mesh().Peer.Servers()
				want := consensus.Server{Name: h.Name, Addr: h.Mesh().Peer.RaftAddr(), Voter: true}
				return recorded.Address == h.Config.Bind && slices.Contains(servers, want)
			})
		}
	}
}

// restartAt stops all heads, and starts them with other addresses.
func restartAt(t *testing.T, heads []*agenttest.Head, addresses ...netip.Addr) {
	t.Helper()
	for _, h := range heads {
		h.Kill(t)
	}
	for i, h := range heads {
		h.Config.Bind = addresses[i]
		h.Run(t)
	}
}

func TestHeadsExchangeAddresses(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	restartAt(t, heads[:2], heads[1].Config.Bind, heads[0].Config.Bind)
	awaitAddresses(t, heads)
	restartAt(t, heads, heads[1].Config.Bind, heads[2].Config.Bind, heads[0].Config.Bind)
	awaitAddresses(t, heads)
}

func TestConnectAfterNewAddresses(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	witness := agenttest.Start(t, "w", agenttest.Witness)
	witness.JoinAt(t, heads[0])
	heads = append(heads, witness)
	var addresses []netip.Addr
	for range heads {
		addresses = append(addresses, agenttest.Start(t, "unjoined").Config.Bind) // reserves the address, and opens no port
	}
	stranger := agenttest.Mesh(t, 1)[0]
	restartAt(t, heads, addresses...)
	connect := func(to netip.Addr) (string, error) {
		reply, err := witness.ConnectHeads(t.Context(), api.ConnectRequest{Heads: []string{to.String()}})
		return strings.Join(reply.Warnings, "\n"), err
	}

	if _, err := connect(stranger.Config.Bind); err == nil || !strings.Contains(err.Error(), "no head of this cluster answers") {
		t.Errorf("a head of another cluster: %v", err)
	}
	if warnings, err := connect(addresses[0]); err != nil || !strings.Contains(warnings, "head 'h2' does not answer") {
		t.Errorf("one of two heads: %s, %v", warnings, err)
	}
	for range 2 {
		if warnings, err := connect(addresses[1]); err != nil || warnings != "" {
			t.Errorf("the last head: %s, %v", warnings, err)
		}
	}
	awaitAddresses(t, heads)
	if _, err := witness.ConnectHeads(t.Context(), api.ConnectRequest{Address: addresses[0]}); err == nil || !strings.Contains(err.Error(), "set bind") {
		t.Errorf("an address other than bind: %v", err)
	}
}
