package ipv6

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

func startRadvd(t *testing.T, router *lab.Host, settings string) *lab.Process {
	t.Helper()
	config := filepath.Join(t.TempDir(), "radvd.conf")
	must(t, os.WriteFile(config, []byte(settings), 0o600))
	hasStarted := func(*lab.Process) error {
		_, err := os.Stat(config + ".pid")
		return err
	}
	radvd, err := router.Serve(t.Context(), "radvd", hasStarted, "radvd", "--nodaemon", "--logmethod", "stderr", "--config", config, "--pidfile", config+".pid")
	must(t, err)
	return radvd
}

// addRack adds the router, the network and the node of the manual, and returns the machine of the node.
func (c cluster) addRack() lab.MachineConfig {
	t := c.t
	t.Helper()
	steps := labtest.CodeBlocks(t, page, "Networks behind a router", 3)
	router, err := c.Lab.HostWith(t.Context(), "router",
		lab.NIC{Addresses: []netip.Prefix{netip.MustParsePrefix("fd00:30::fa01/64")}},
		lab.NIC{Network: "rack4", Addresses: []netip.Prefix{netip.MustParsePrefix("fd00:40::fffe/64")}})
	must(t, err)
	c.run(router, "sysctl -w net.ipv6.conf.all.forwarding=1; while ip address show tentative | grep -q inet6; do sleep 0.2; done")
	for _, h := range c.Heads {
		c.run(h.Host, "ip route add fd00:40::/64 via fd00:30::fa01")
	}
	startRadvd(t, router, steps[0])
	_, err = router.Serve(t.Context(), "relay", lab.Listens("udp", 547), append(strings.Fields(steps[1]), "-d", "--no-pid")...)
	must(t, err)
	c.shell(steps[2])
	return lab.MachineConfig{Name: "node041", Network: "rack4", MAC: mac(0x41), Firmware: lab.UEFI, OnlyIPv6: true}
}

// TestRelay boots a node behind radvd and the relay of ISC, which does not name the MAC address.
func TestRelay(t *testing.T) {
	soak.Only(t, reason)
	c := newCluster(t, "relay6", labtest.SmallKexecTree(t))
	c.build()
	m := c.switchOn(c.addRack())
	holder := c.holder("rack4")
	m.wait(`iPXE initialising`)
	c.fail(holder)
	m.wait(`Luna: node041 boots compute`)
	m.login("fd00:40::1", "")
}

// TestRouterOnAHead starts and stops radvd on the head that answers DHCP, in a network without a gateway.
func TestRouterOnAHead(t *testing.T) {
	soak.Only(t, "the heads look for a router only twice a minute")
	c := newCluster(t, "router6", labtest.SmallKexecTree(t))
	holder := c.holder("cluster")
	radvd := startRadvd(t, holder.Host, "interface eth0 { AdvSendAdvert on; };")
	c.says(holder.Name+`.*advertises without the managed flag`, "cluster", "status")
	radvd.Kill9()
	must(t, site.Until(t.Context(), timeout, "the heads miss the router", func() error {
		if out, _ := sitetest.Try(t, c.Site, "cluster", "status"); strings.Contains(out, "managed flag") {
			time.Sleep(time.Second)
			return errors.New(out)
		}
		return nil
	}))
}
