package renumber

import (
	"fmt"
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestWholeSite follows the manual while the agents run.
func TestWholeSite(t *testing.T) {
	t.Parallel()
	c := withNode(t, sitetest.UnboundMesh(t, labtest.New(t, "site"), 3))
	h1 := c.Heads[0]
	sitetest.MoveSite(t, c.Site, page, func() {
		c.await(h1, "luna cluster status", "no leader.*luna head connect.*luna cluster recover")
		c.await(h1, "luna why", "luna head connect --help.*luna cluster recover --help")
		c.await(h1, "luna head connect 10.40.255.254:1", "no head of this cluster answers at 10.40.255.254:1")
		c.await(h1, "luna head connect --address 10.40.255.1", "no active interface of head 'h1' has the address 10.40.255.1")
	})
	c.awaitRecords()
	c.boot("10.40.0.1/16")
	for _, h := range c.Heads {
		c.awaitName(h)
		_, err := h.LunaFrom(t.Context(), c.node.Host, c.Lab.Dir(), "head", "list") // verifies the certificate
		must(t, err)
	}
	must(t, c.NeverDiverged())
}

// TestWithoutQuorum restarts a head with another address while the other heads are off.
func TestWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := withNode(t, sitetest.Mesh(t.Context(), t, labtest.New(t, "cutoff"), sitetest.Bin(t), 2))
	h1, h2 := c.Heads[0], c.Heads[1]
	c.shell(h1, "luna node add node002 -g compute mac=52:54:00:00:00:02")
	restart := func(address string) {
		t.Helper()
		h1.Agent.Kill9()
		h1.Addr = netip.MustParseAddr(address)
		c.shell(h1, "ip -4 address flush dev eth0; ip address add "+address+"/16 dev eth0")
		must(t, h1.Start(t.Context()))
	}
	h2.Agent.Kill9()
	restart("10.30.0.1")
	c.await(h1, "luna cluster status", "head 'h1' has the address 10.30.0.1, which belongs to node 'node001'")
	must(t, c.node.Client("node002", []byte{0x52, 0x54, 0, 0, 0, 2}).Discover(t.Context()))
	if lease, err := c.node.DHCP(labtest.Context(t, time.Second), false); err == nil {
		t.Errorf("the node gets %s", lease.Address)
	}

	restart("10.30.255.200")
	c.until("the node gets its address from the new address of h1", func() error {
		lease, err := c.node.DHCP(labtest.Context(t, time.Second), false)
		if err == nil && (lease.Address.String() != "10.30.0.1/16" || lease.NextServer != h1.Addr) {
			err = fmt.Errorf("the lease is %+v", lease)
		}
		return err
	})
	// A head that has just started alone installs no node, but its menu has the same list of heads as a boot script.
	c.await(h1, "curl -sf 'http://10.30.255.200:7050/luna?step=boot'", "chain .* http://10.30.255.200:7050/luna")
	c.awaitName(h1)
	must(t, h2.Start(t.Context()))
	c.awaitRecords()
	c.boot("10.30.0.1/16")
}

// TestNodeWithNetbootEntry: no installation tells the heads that such a node has left its old address.
func TestNodeWithNetbootEntry(t *testing.T) {
	t.Parallel()
	c := withNode(t, sitetest.Mesh(t.Context(), t, labtest.New(t, "entry"), sitetest.Bin(t), 1))
	h := c.Heads[0]
	c.shell(h, "luna netboot add tool efi=/usr/lib/ipxe/snponly.efi after=osimage; luna node set node001 netboot=tool")
	restart := func() {
		t.Helper()
		_, err := c.node.DHCP(labtest.Context(t, time.Minute), false)
		must(t, err)
	}
	restart()
	c.await(h, "luna node show node001", "boot.address")
	c.shell(h, "luna node set node001 BOOTIF=10.30.9.40")
	c.await(h, "luna address list", "10.30.0.1 .*lpower node001 cycle")
	restart()
	c.await(h, "luna address list", "!10.30.0.1")
}

// TestSingleHead changes the addresses and the netmask of the only head while its agent runs.
func TestSingleHead(t *testing.T) {
	t.Parallel()
	c := withNode(t, sitetest.UnboundMesh(t, labtest.New(t, "single"), 1))
	h := c.Heads[0]
	c.shell(h, labtest.CodeBlocks(t, page, "Change the address of a head", 1)[0])
	h.Addr = netip.MustParseAddr("10.30.255.200")
	c.awaitRecords()
	c.boot("10.30.0.1/16")

	c.shell(h, "ip address add 10.30.255.201/16 dev eth0; luna head connect --address 10.30.255.201")
	h.Addr = netip.MustParseAddr("10.30.255.201")
	c.awaitName(h)
	c.shell(h, "ip address del 10.30.255.200/16 dev eth0")

	before := "16"
	for _, bits := range []string{"8", "24"} {
		c.shell(h, "ip address add 10.30.255.201/"+bits+" dev eth0; ip address del 10.30.255.201/"+before+" dev eth0")
		c.await(h, "luna cluster status", "head 'h1' has the address 10.30.255.201/"+bits+", but network 'cluster' is 10.30.0.0/16")
		c.boot("10.30.0.1/16")
		before = bits
	}
	unknown, err := c.Lab.Node(t.Context(), lab.NodeConfig{Name: "unknown"})
	must(t, err)
	lease, err := unknown.DHCP(t.Context(), false)
	must(t, err)
	c.await(h, "ip route show proto 76", "^10.30.0.1 dev eth0 .* "+lease.Address.Addr().String()+" dev eth0")

	c.shell(h, "ip address add 10.30.255.201/16 dev eth0")
	c.await(h, "ip route show proto 76", "^$")
	c.await(h, "luna cluster status", "!but network")
	if file := c.boot("10.30.0.1/16").Lease.File; !strings.HasPrefix(file, "tftp://10.30.255.255/") {
		t.Errorf("with the right netmask, iPXE loads %s", file)
	}
	out := c.shell(h, "ip address add 10.97.0.1/16 dev eth0; luna network add rack network=10.97.0.0/24 dhcp=yes")
	if !strings.Contains(out, "10.97.0.1/16, but network 'rack' is 10.97.0.0/24") {
		t.Errorf("no warning about the netmask:\n%s", out)
	}
}

// TestFloatingAddress moves addresses between heads that meet in a different network than that of the nodes.
func TestFloatingAddress(t *testing.T) {
	t.Parallel()
	c := withNode(t, sitetest.Mesh(t.Context(), t, labtest.New(t, "floating"), sitetest.Bin(t), 2))
	h1, h2 := c.Heads[0], c.Heads[1]
	c.shell(h1, "ip address add 10.97.0.11/24 dev eth0")
	c.shell(h2, "ip address add 10.97.0.12/24 dev eth0")
	c.await(h1, "luna head show h1; luna head show h2", "10.97.0.11.*10.97.0.12")
	c.shell(h1, "luna network set cluster network=10.97.0.0/24 ns_ip=10.97.0.11 dhcp_range=10.97.0.100-10.97.0.110; luna node set node001 BOOTIF=10.97.0.50")

	const floating = "for a in 10.97.0.2/32 10.97.0.3/24; do ip address $do $a dev eth0; done"
	c.shell(h1, "do=add; "+floating)
	c.await(h2, "luna head show h1", "10.97.0.3")
	h1.Agent.Kill9()
	must(t, h1.Start(t.Context()))
	h1.Addr, h2.Addr = netip.MustParseAddr("10.97.0.11"), netip.MustParseAddr("10.97.0.12")
	c.awaitName(h1)
	must(t, c.Settle(t.Context()))
	c.boot("10.97.0.50/24")

	c.shell(h1, "do=del; "+floating)
	c.shell(h2, "do=add; "+floating)
	c.await(h1, "luna head show h2", "10.97.0.3")
	c.boot("10.97.0.50/24")
	c.awaitName(h2)
	c.await(h1, "luna cluster status", "!but network")
}

// TestNetworkWithoutGroup connects an unknown machine to a network from which no group boots, first before and then after
// the first group exists.
func TestNetworkWithoutGroup(t *testing.T) {
	t.Parallel()
	c := cluster{Site: sitetest.Mesh(t.Context(), t, labtest.New(t, "nogroup"), sitetest.Bin(t), 1), t: t}
	h := c.Heads[0]
	port, err := c.Lab.Node(t.Context(), lab.NodeConfig{Name: "port"})
	must(t, err)
	bootFile := func(asIPXE bool) string {
		t.Helper()
		lease, err := port.DHCP(t.Context(), asIPXE)
		must(t, err)
		return lease.File
	}
	c.shell(h, "luna network add ipmi network=10.30.0.0/16 dhcp_range=10.30.128.1-10.30.128.9")
	c.await(h, "luna head list", "ipmi")
	if bootFile(false) == "" || bootFile(true) == "" {
		t.Error("no boot file before the first group exists")
	}
	menu := func() string {
		t.Helper()
		answer, err := port.HTTP().Get("http://" + h.Addr.String() + ":7050/luna?step=boot&mac=" + port.MAC().String())
		must(t, err)
		defer answer.Body.Close()
		script, err := io.ReadAll(answer.Body)
		must(t, err)
		return string(script)
	}

	c.shell(h, "luna osimage add compute -p "+kernelTree(t, c.Site)+"; luna network add cluster network=10.40.0.0/16; luna group add compute osimage=compute BOOTIF=cluster BMC=ipmi")
	if file := bootFile(false) + bootFile(true); file != "" {
		t.Errorf("the boot file %s in the network of the BMCs", file)
	}
	if script := menu(); !strings.HasSuffix(script, "no group boots from this network\nexit 1\n") {
		t.Errorf("a waiting machine gets\n%s", script)
	}
	c.await(h, "luna node list --unknown", port.MAC().String())

	c.shell(h, "luna group add service osimage=compute BOOTIF=ipmi")
	if bootFile(false) == "" || !strings.Contains(menu(), "Ask what to boot") {
		t.Error("no boot file or no menu in the boot network of a group")
	}
}

// TestFloatingAddressStaysBehind moves a site while one head keeps a floating address in the old network.
func TestFloatingAddressStaysBehind(t *testing.T) {
	t.Parallel()
	c := cluster{Site: sitetest.UnboundMesh(t, labtest.New(t, "behind"), 3), t: t}
	h1, h3 := c.Heads[0], c.Heads[2]
	c.shell(h3, "sysctl -w net.ipv4.conf.eth0.promote_secondaries=1; ip address add 10.30.255.100/16 dev eth0")
	for _, h := range c.Heads {
		old := h.Addr.String()
		h.Addr = netip.MustParseAddr(strings.Replace(old, "10.30.", "10.40.", 1))
		c.shell(h, "ip address add "+h.Addr.String()+"/16 dev eth0; ip address del "+old+"/16 dev eth0")
	}
	const waits = "no active interface has the address 10.30.255.252.*luna head connect --address"
	c.await(h3, "luna cluster status", waits)
	for _, h := range c.Heads[:2] {
		c.await(h, "luna head list", h.Addr.String())
	}

	const connect = "luna head connect 10.40.255.253 10.40.255.252"
	if out := c.shell(h1, connect+" 2>&1"); !strings.Contains(out, "head 'h3' does not answer") {
		t.Errorf("the command does not miss h3:\n%s", out)
	}
	c.await(h3, "luna cluster status", waits) // a head that moves also has this warning for a moment
	c.shell(h3, "luna head connect --address 10.40.255.252")
	c.await(h1, connect+" 2>&1", "all heads are connected")
}
