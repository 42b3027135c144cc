package agent_test

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestDNS: each head answers for each name and address, also without a quorum. An occupied port causes a warning until
// the port is free.
func TestDNS(t *testing.T) {
	t.Parallel()
	var (
		heads    []*agenttest.Head
		occupied net.PacketConn
	)
	for i := range 3 {
		h := agenttest.Start(t, fmt.Sprintf("h%d", i+1), func(c *config.Config) {
			c.DNSPort = 5300
			if i == 2 {
				var err error
				occupied, err = net.ListenPacket("udp", netip.AddrPortFrom(c.Bind, uint16(c.DNSPort)).String())
				noError(t, err)
			}
		})
		if heads = append(heads, h); i == 0 {
			agenttest.Init(t, h)
		} else {
			h.JoinAt(t, heads[0])
		}
	}
	prefix := netip.PrefixFrom(heads[0].Config.Bind, 16).Masked()
	heads[0].Do(t, kit.AddNetwork{Name: "cluster", Prefix: prefix}, kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster"}, kit.AddNodes{Names: []string{"node001", "node002"}, Group: "compute"})

	// answers returns the data and the TTL of the answer.
	answers := func(h *agenttest.Head, name string, rrtype uint16) string {
		client := miekg.Client{Timeout: time.Second}
		m, _, err := client.Exchange(new(miekg.Msg).SetQuestion(name, rrtype), netip.AddrPortFrom(h.Config.Bind, uint16(h.Config.DNSPort)).String())
		if err != nil || len(m.Answer) != 1 {
			return ""
		}
		return strings.Join(strings.Fields(m.Answer[0].String())[1:], " ")
	}
	warning := func() bool {
		s, err := heads[0].Client.Status(t.Context())
		return err == nil && strings.Contains(strings.Join(s.Warnings, "\n"), "h3: DNS on "+heads[2].Config.Bind.String()+": another program uses the port")
	}
	agenttest.Eventually(t, timeout, "the status names the occupied port", warning)
	noError(t, occupied.Close())
	agenttest.Eventually(t, timeout, "the warning ends", func() bool { return !warning() })

	complete := func(h *agenttest.Head, ttl int) {
		t.Helper()
		agenttest.Eventually(t, timeout, h.Name+" resolves h2", func() bool {
			reverse, _ := miekg.ReverseAddr(heads[1].Config.Bind.String())
			return answers(h, "h2.cluster.", miekg.TypeA) == fmt.Sprintf("%d IN A %s", ttl, heads[1].Config.Bind) &&
				answers(h, reverse, miekg.TypePTR) == fmt.Sprintf("%d IN PTR h2.cluster.", ttl)
		})
		inv := h.View()
		for n := range inv.Nodes() {
			for _, a := range n.Interfaces {
				reverse, err := miekg.ReverseAddr(a.V4.String())
				noError(t, err)
				agenttest.Eventually(t, timeout, h.Name+" resolves "+n.Name, func() bool {
					return answers(h, n.Name+".cluster.", miekg.TypeA) == fmt.Sprintf("%d IN A %s", ttl, a.V4) &&
						answers(h, reverse, miekg.TypePTR) == fmt.Sprintf("%d IN PTR %s.cluster.", ttl, n.Name)
				})
			}
		}
	}
	for _, h := range heads {
		complete(h, 30)
	}
	heads[1].Kill(t)
	heads[2].Kill(t)
	complete(heads[0], 5)
}

// TestHeadAsNameServer verifies that the heads protect the name servers in the settings of a network.
func TestHeadAsNameServer(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 4)
	asked, server := heads[0], heads[3]
	asked.Do(t, kit.AddNetwork{Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16")}, kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster"})
	_, err := asked.Client.Change(t.Context(), "network", "cluster", map[string]any{"nameservers": []any{"10.30.0.1", server.Config.Bind}}, api.Edit{})
	noError(t, err)
	asked.Do(t, kit.AddNodes{Names: []string{"node001"}, Group: "compute"})
	if owner, ok := asked.View().Owner(netip.MustParseAddr("10.30.0.1")); ok {
		t.Errorf("the address of a name server belongs to %+v", owner)
	}
	err = asked.Client.RemoveHead(t.Context(), server.Name, false)
	if want := "luna network set cluster nameservers-=" + server.Config.Bind.String(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("removal of the name server: %v, want %q", err, want)
	}
}
