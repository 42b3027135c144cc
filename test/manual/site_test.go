package manual

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	// joinToken also matches a token that a page has shortened.
	joinToken = `\S{60,}|\S{12,}\.\.\.`

	// electedColumns matches the cells of `luna head list` that depend on elections.
	electedColumns = `\b(yes|no) .*`

	backupSize = `\d+ bytes`
)

// invitation copies a join token from one example to a later one.
type invitation struct{ token string }

func (i *invitation) copy(output string) { i.token = regexp.MustCompile(joinToken).FindString(output) }

func (i *invitation) paste(command string) string {
	return strings.Replace(command, "TOKEN", i.token, 1)
}

// startEmptied starts the agent of a head again, with nothing but its built images.
func (c *cluster) startEmptied(h *site.Head) {
	h.Agent.Kill9()
	c.shOn(h.Name, "find /var/lib/luna -mindepth 1 -maxdepth 1 ! -name artifacts -exec rm -r {} +")
	c.start(h)
}

// crashHead kills an agent, and waits until h1 has noticed.
func (c *cluster) crashHead(name string) {
	c.Head(name).Agent.Kill9()
	c.until("luna head list | grep '" + name + " .* failed'")
}

func TestInstall(t *testing.T) {
	t.Parallel()
	c := newHeads(t, 3)
	var invited invitation
	c.follow("install.md",
		step{at: "luna head invite", varies: joinToken, after: invited.copy},
		step{at: "luna join", rewrite: invited.paste},
		step{at: "luna head list", varies: electedColumns, before: func() {
			c.shOn("h3", "luna join 10.30.255.254 --token "+c.sh("luna head invite 2>/dev/null"))
			c.must(c.Settle(c.Context()))
		}},
		step{at: "luna doctor", before: func() { c.until("luna head list | grep -w cluster") }},
	)
}

func TestAccess(t *testing.T) {
	t.Parallel()
	newCluster(t).follow("access.md")
}

func TestNetworks(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.follow("networks.md",
		step{at: "luna network show", varies: `DHCP server +h\d`},
		step{at: "dig", before: func() { c.until("dig +short @10.30.255.254 licence.cluster | grep 10.30.0.250") }},
	)
	for _, page := range []string{"reference/interfaces.md", "reference/networks.md", "reference/delivery.md"} {
		c.follow(page)
	}
}

func TestAddresses(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for _, h := range c.Heads {
		h.Agent.Kill9()
		c.start(h, "--name", h.Name) // without bind, so that the agent follows its interface
	}
	c.until("luna status --check")
	c.boot(1)
	c.follow("addresses.md",
		step{at: "luna address release", before: func() { c.machines["node001"].bmc.SetPower(false) }},
		step{at: "ip address del", before: func() {
			for i, h := range c.Heads[1:] {
				c.shOn(h.Name, fmt.Sprintf("ip address add 10.40.255.%d/16 dev eth0; ip address del %s/16 dev eth0", 253-i, h.Addr))
			}
		}},
		step{at: "luna head connect", before: func() {
			for _, h := range c.Heads {
				c.shOn(h.Name, "until luna head show "+h.Name+" -o json | jq -r .address | grep ^10.40; do sleep 0.1; done")
			}
		}},
	)
}

// TestIPv6 compares the output. The package test/ipv6 boots machines with the same commands.
func TestIPv6(t *testing.T) {
	t.Parallel()
	c := newHeads(t, 0)
	h := c.addHead()
	c.sh("ip address add fd00:30::fffe/64 dev eth0 nodad; ip route add fd00:40::/64 via fd00:30::fa01")
	c.start(h, "--bind", "fd00:30::fffe")
	c.addDirectory("compute")
	c.sh("luna cluster init --frontend-address fd00:30::fffe; luna osimage add compute path=/opt/luna/os/compute")
	c.follow("ipv6.md")
}

func TestHeads(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	var invited invitation
	c.follow("heads.md",
		step{at: "luna head undrain", before: func() {
			c.Head("h2").Agent.Kill9()
			c.start(c.Head("h2"))
			c.must(c.Settle(c.Context()))
		}},
		step{at: "luna head list", varies: electedColumns, before: func() {
			c.crashHead("h3")
			c.until("luna head list | grep 'alive.* cluster'")
		}},
		step{at: "luna cluster safe", status: 1},
		step{at: "luna head replace", varies: joinToken, after: invited.copy},
		step{at: "luna join", rewrite: invited.paste, before: func() { c.startEmptied(c.Head("h3")) }},
	)
}

func TestRecovery(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	_, nightly, _ := strings.Cut(labtest.CodeBlocks(t, "../../docs/recovery.md", "Make a backup", 2)[1], " root ")
	c.follow("recovery.md",
		step{at: "luna cluster backup", varies: backupSize, after: func(string) { c.sh(strings.ReplaceAll(nightly, `\%`, "%")) }},
		step{at: "luna cluster recover", varies: `\d+ changes`, before: func() { c.crashHead("h2") }},
		step{at: "luna cluster restore", before: func() { c.startEmptied(c.Head("h1")) }},
	)
}

// TestUpgrade compares the output. The package test/upgrade runs the same commands on heads of the last release.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	newCluster(t).follow("upgrade.md",
		step{at: "luna cluster backup", varies: backupSize},
		step{at: "luna status", varies: `'h\d' leads`},
	)
}

func TestFromWarewulf(t *testing.T) {
	t.Parallel()
	c := newHeads(t, 1)
	c.sh("luna cluster init --frontend-address 10.30.255.254")
	c.copy("testdata/nodes.conf", c.disk("h1")+"/root/nodes.conf")
	c.follow("from-warewulf-xcat.md")
}

func TestFromLuna12(t *testing.T) {
	t.Parallel()
	c := newHeads(t, 1)
	c.copy("../../cli/migrate/luna12/testdata/clean/dump", c.disk("h1")+"/root/dump")
	c.follow("from-1.2.md")
}
