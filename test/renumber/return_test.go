package renumber

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestLateLink starts an agent before its own address exists, and beside the new address of a bridge.
func TestLateLink(t *testing.T) {
	t.Parallel()
	c := withNode(t, sitetest.UnboundMesh(t, labtest.New(t, "late"), 2))
	h := c.Heads[1]
	restart := func(script string) {
		t.Helper()
		h.Agent.Kill9()
		c.shell(h, script)
		sitetest.StartUnbound(t, h)
	}
	restart("ip address del 10.30.255.253/16 dev eth0; ip link add docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0")
	c.await(h, "luna cluster status", "no active interface has the address 10.30.255.253.*luna head connect --address")
	c.await(h, "luna why", "luna head connect --address")
	c.shell(h, "ip address add 10.30.255.253/16 dev eth0")
	c.awaitRecords()

	restart("ip address del 10.30.255.253/16 dev eth0; ip address add 10.99.0.1/16 dev eth0")
	c.await(h, "luna cluster status", "moved from 10.30.255.253 to 10.99.0.1.*luna head connect --address")
	c.await(h, "luna why", "luna head connect --address")
	restart("ip address add 10.30.255.253/16 dev eth0")
	c.awaitRecords()

	c.shell(h, "ip address del 10.30.255.253/16 dev eth0")
	c.await(h, "luna cluster status", "moved from 10.30.255.253 to 10.99.0.1")
	out := c.shell(h, "ip address add 10.30.255.200/16 dev eth0; luna head connect --address 10.30.255.200")
	if strings.Contains(out, "recover") || !strings.Contains(out, "all heads are connected") {
		t.Errorf("luna head connect prints:\n%s", out)
	}
}

// TestReturn takes the address of a running head away while the head has a floating address.
func TestReturn(t *testing.T) {
	t.Parallel()
	c := withNode(t, sitetest.UnboundMesh(t, labtest.New(t, "return"), 3))
	h := c.Heads[1]
	change := func(script, want string) {
		t.Helper()
		c.shell(h, script)
		h.Addr = netip.MustParseAddr(want)
		c.awaitRecords()
	}
	const lose, regain = "ip address del 10.30.255.253/16 dev eth0", "ip address add 10.30.255.253/16 dev eth0"
	c.shell(h, "sysctl -w net.ipv4.conf.eth0.promote_secondaries=1; ip address add 10.30.255.100/16 dev eth0")
	change(lose, "10.30.255.100")
	change(regain, "10.30.255.253")

	change(lose, "10.30.255.100")
	c.shell(h, "luna head connect --address 10.30.255.100; "+regain)
	h.Agent.Kill9()
	sitetest.StartUnbound(t, h) // the agent decides at once
	c.awaitRecords()
	must(t, c.NeverDiverged())
}
