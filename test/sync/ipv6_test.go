package sync

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestWithoutIPv4 runs a cluster whose heads, nodes and BMCs have only IPv6 addresses.
func TestWithoutIPv4(t *testing.T) {
	c := installNodes(t, meshWithoutIPv4(t), 2, false)
	t.Run("names", func(t *testing.T) { namesWithoutIPv4(c.with(t)) })
	t.Run("states", func(t *testing.T) { statesWithoutIPv4(c.with(t)) })
	t.Run("limits", func(t *testing.T) { limitsWithoutIPv4(c.with(t)) })
	t.Run("doctor", func(t *testing.T) { doctorWithoutIPv4(c.with(t)) })
	t.Run("rollouts", func(t *testing.T) { rolloutsWithoutIPv4(c.with(t)) })
	t.Run("new address", func(t *testing.T) { moveWithoutIPv4(c.with(t)) })
	t.Run("no loopback", func(t *testing.T) { withoutLoopback(c.with(t)) })
	t.Run("faults", func(t *testing.T) { faultsWithoutIPv4(c.with(t)) })
	c.must(c.NeverDiverged())
}

// addPrivacyAddresses gives a head a further address as from a router, and a temporary one that the kernel prefers as its source.
const addPrivacyAddresses = `sysctl -qw net.ipv6.conf.eth0.use_tempaddr=2 net.ipv6.conf.eth0.accept_dad=0
ip address add fd00:30::a:%d/64 dev eth0 mngtmpaddr valid_lft 9000 preferred_lft 9000
ip address show temporary | grep fd00`

func meshWithoutIPv4(t *testing.T) *site.Site {
	c := &cluster{TB: t, Site: &site.Site{Lab: labtest.New(t, "sync"), Bin: sitetest.Bin(t), IPv6: true}}
	t.Setenv("HOME", c.Lab.Dir())
	for i := range 3 {
		h, err := c.Add(t.Context(), fmt.Sprint("h", i+1), c.Address(255, byte(254-i)).Addr())
		c.must(err)
		sitetest.Shell(t, c.Site, h, fmt.Sprintf(addPrivacyAddresses, i))
		sitetest.StartUnbound(t, h)
	}
	c.must(c.Mesh(t.Context()))
	c.must(c.Settle(t.Context()))
	for _, h := range c.Heads {
		c.equal(c.recordedAddress(h), h.Addr.String())
	}
	return c.Site
}

// recordedAddress returns "" after an error.
func (c *cluster) recordedAddress(h *site.Head) string {
	var seen site.HeadStatus
	c.Heads[0].JSON(c.Context(), &seen, "head", "show", h.Name)
	return seen.Address
}

// output returns the output of a luna command with any exit status, in one line.
func (c *cluster) output(args ...string) string {
	out, _ := sitetest.Try(c, c.Site, args...)
	return strings.Join(strings.Fields(out), " ")
}

func namesWithoutIPv4(c *cluster) {
	n := c.nodes[0]
	for _, h := range c.Heads {
		dig := n.Command(c.Context(), "dig", "+short", "@"+h.Addr.String(), "node002.cluster", "AAAA", "h2.cluster", "AAAA", "-x", "fd00:30::2")
		c.equal(c.run(dig), "fd00:30::2\nfd00:30::fffd\nnode002.cluster.\n")
	}
	c.apply(map[string]fields{
		"/etc/hosts":      {"template": true, "content": "::1 localhost\n{{range .Heads}}{{.IP}} {{.Name}}\n{{end}}{{range .Nodes}}{{.IP}} {{.Hostname}}\n{{end}}"},
		"/etc/slurm.conf": {"template": true, "content": `{{range nodes "%compute"}}NodeName={{.Name}} NodeAddr={{.IP}};{{end}}`},
	})
	c.sync(0, "*")
	c.contains(read(n.root+"/etc/hosts"), "fd00:30::fffc h3\n", "fd00:30::2 node002.cluster\n")
	c.contains(read(n.root+"/etc/slurm.conf"), "NodeName=node002 NodeAddr=fd00:30::2;")
	c.run(c.head.Command(c.Context(), "ssh-keygen", "-F", n.address, "-f", c.path("known_hosts")))

	const server = "https://[fd00:30::fffd]"
	c.contains(c.luna("--server", server, "node", "list"), "fd00:30::2")
	c.write("site.luna.yml", "plugin: clustervision.luna.luna\nserver: ['"+server+"']\n")
	c.contains(c.run(c.ansible("node002", "-i", c.path("site.luna.yml"), "-m", "debug", "-a", "var=ansible_host")), `"fd00:30::2"`)
}

func statesWithoutIPv4(c *cluster) {
	c.await("the nodes are up", func() bool {
		states, err := c.client().States(c.Context(), "node[001-002]")
		return err == nil && states[0].State == state.Up && states[1].State == state.Up
	})
	c.luna("why", "*") // a finding would be the exit status 1
	c.luna("node", "add", "spare", "-g", "compute", "--mac", "52:54:00:00:00:99")
	c.luna("network", "add", "far", "network=fd00:31::/64")
	c.luna("group", "add", "far", "-o", "compute", "-N", "far")
	c.luna("node", "set", "spare", "group=far")
	c.contains(c.output("why", "spare"), "boot from network far, in which no head has an address")
	c.luna("node", "delete", "spare")
	c.luna("group", "delete", "far")
}

// limitsWithoutIPv4 opens more connections to the name server than one client may have.
func limitsWithoutIPv4(c *cluster) {
	const perClient, each = 256, 150
	var strangers []*lab.Host
	for i := range 2 {
		h, err := c.Lab.Host(c.Context(), fmt.Sprint("stranger", i), c.Address(77, byte(i)))
		c.must(err)
		strangers = append(strangers, h)
	}
	if n := c.countResets(each, c.nodes[0].Host, c.nodes[1].Host); n > 0 {
		c.Errorf("two nodes share a limit: %d connections are reset", n)
	}
	if n := c.countResets(each, strangers...); n != 2*each-perClient {
		c.Errorf("two unknown addresses must share a limit: %d connections are reset", n)
	}
}

// countResets counts the idle connections that the head drops for new ones. The name server closes an idle connection after two
// seconds, so a slower round never has all of them open at once, and proves nothing.
func (c *cluster) countResets(each int, hosts ...*lab.Host) int {
	const idleTimeout, rounds = 2 * time.Second, 20
	for range rounds {
		resets, opening := c.openIdle(each, hosts)
		if opening < idleTimeout*3/4 {
			return resets
		}
		c.Logf("opening the connections took %s", opening)
	}
	c.Fatal("this machine is too busy to open the connections within their timeout")
	return 0
}

// openIdle opens idle connections, and waits until the head has ended all of them. opening is the time until the last one was open.
func (c *cluster) openIdle(each int, hosts []*lab.Host) (resets int, opening time.Duration) {
	start := time.Now()
	var conns []net.Conn
	for i := range each * len(hosts) {
		conn, err := hosts[i%len(hosts)].Dial(c.Context(), "tcp", netip.AddrPortFrom(c.head.Addr, 53).String())
		c.must(err)
		defer conn.Close()
		conns = append(conns, conn)
	}
	opening = time.Since(start)
	for _, conn := range conns {
		c.must(conn.SetReadDeadline(time.Now().Add(time.Minute)))
		if _, err := conn.Read(make([]byte, 1)); errors.Is(err, syscall.ECONNRESET) {
			resets++
		}
	}
	return resets, opening
}

func doctorWithoutIPv4(c *cluster) {
	// Like firewalld, the head drops the answers of TFTP servers.
	sitetest.Shell(c, c.Site, c.head, `nft 'add table ip6 f; add chain ip6 f in { type filter hook input priority 0; }; add rule ip6 f in udp dport > 30000 udp length 524 drop'`)
	defer sitetest.Shell(c, c.Site, c.head, "nft delete table ip6 f")
	var checkup api.Checkup
	c.must(c.head.JSON(c.Context(), &checkup, "doctor"))
	c.contains(strings.Join(checkup.Passed, ", "), "netmasks", "address conflicts",
		"foreign DHCP servers, DHCP between heads, router advertisements, TFTP between heads, HTTP between heads, MTU")
	c.equal(c.luna("node", "list", "--unknown", "-o", "json"), "[]") // the test requests are no machines
}

func rolloutsWithoutIPv4(c *cluster) {
	c.startMachines()
	c.addRestartPrograms()
	version := c.build("etc/second")
	c.equal(c.redeploy(0, "*"), "node[001-002]: redeployed to version "+version+" by a reboot over SSH")
	c.equal(c.redeploy(0, "*", "--force", "--kexec", "--check", "test -e /etc/second"), "node[001-002]: redeployed to version "+version+" by kexec")
}

// moveWithoutIPv4 gives a head addresses that are tentative for some seconds, while its other addresses are ready.
func moveWithoutIPv4(c *cluster) {
	h := c.Heads[2]
	change := func(last byte) {
		next := c.Address(255, last)
		sitetest.Shell(c, c.Site, h, fmt.Sprintf(`sysctl -qw net.ipv6.conf.eth0.accept_dad=1 net.ipv6.conf.eth0.dad_transmits=2
ip address add %s dev eth0; ip address del %s/64 dev eth0`, next, h.Addr))
		h.Addr = next.Addr()
	}
	isRecorded := func() bool { return c.recordedAddress(h) == h.Addr.String() }
	change(1)
	c.await("the head follows its interface", isRecorded)
	h.Agent.Kill9()
	change(2)
	c.must(h.Start(c.Context()))
	c.await("the head uses the address of bind", isRecorded)
	c.must(c.Settle(c.Context()))
}

// withoutLoopback removes even 127.0.0.1 from a head. Go then assumes that one socket cannot serve both families.
func withoutLoopback(c *cluster) {
	h := c.Heads[2]
	h.Agent.Kill9()
	sitetest.Shell(c, c.Site, h, "ip address del 127.0.0.1/8 dev lo")
	sitetest.StartUnbound(c, h)
	c.must(c.Settle(c.Context()))
	c.await("the status has the remedy", func() bool { return strings.Contains(c.output("cluster", "status"), "127.0.0.1/8") })
}

func faultsWithoutIPv4(c *cluster) {
	serve := func(name string, address netip.Prefix, option string) string {
		h, err := c.Lab.Host(c.Context(), name, address)
		c.must(err)
		c.await(name+" has its link-local address", func() bool {
			return c.run(h.Command(c.Context(), "ip", "-6", "address", "show", "scope", "link", "-tentative")) != ""
		})
		_, err = h.Serve(c.Context(), "dnsmasq", lab.Listens("udp", 53), "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null",
			"--log-facility=-", "--no-resolv", "--pid-file=", "--leasefile-ro", option)
		c.must(err)
		return h.MAC().String()
	}
	server := serve("foreign", c.Address(0, 2), "--dhcp-range=fd00:30::7:1,fd00:30::7:ff")
	router := serve("router", c.Address(250, 1), "--dhcp-range=fd00:30::,ra-only")
	sitetest.Shell(c, c.Site, c.Heads[1], "ip link set eth0 mtu 1400")
	c.contains(c.output("doctor"),
		"a foreign DHCP server answers in network cluster: fe80::", "a test request from its MAC address "+server,
		"the advertisements from the MAC address "+router+" lack the managed flag",
		"several machines answer for the address fd00:30::2 of node 'node002'", "packets of 1500 bytes to head h2 are lost")
}
