package renumber

import (
	"net/netip"
	"testing"

	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestBMCBetweenTwoNetworks moves the network of a BMC. Only h1 has an address in the old network, and only h2 in the new one.
func TestBMCBetweenTwoNetworks(t *testing.T) {
	t.Parallel()
	s := sitetest.UnboundMesh(t, labtest.New(t, "bmcs"), 2)
	c := cluster{Site: s, t: t}
	h1, h2 := c.Heads[0], c.Heads[1]
	host, err := c.Lab.Host(t.Context(), "bmc", netip.MustParsePrefix("10.31.0.1/16"), netip.MustParsePrefix("10.32.0.1/16"))
	must(t, err)
	old := bmcsim.StartOn(t, host, netip.MustParseAddrPort("10.31.0.1:623"), "admin", "secret")
	sitetest.AddCompute(t, s, kernelTree(t, s), "quiet")
	c.shell(h1, `set -e
		ip address add 10.31.255.254/16 dev eth0
		luna network add ipmi -N 10.31.0.0/16
		luna bmcsetup add base user=admin password=secret
		luna group set compute bmcsetup=base BMC=ipmi
		luna node add node001 -g compute
		luna lpower node001 status
		luna network set ipmi network=10.32.0.0/16`)
	c.await(h2, "luna head list -o json", "10.31.255.254")

	c.shell(h2, "luna lpower node001 on")
	c.shell(h2, "ip address add 10.32.255.253/16 dev eth0")
	c.await(h1, "luna head list -o json", "10.32.255.253")
	c.shell(h2, "luna lpower node001 reset")
	if !old.Power() {
		t.Error("the machine is off")
	}

	old.Stop()
	moved := bmcsim.StartOn(t, host, netip.MustParseAddrPort("10.32.0.1:623"), "admin", "secret")
	c.shell(h1, "luna lpower node001 on")
	if !moved.Power() {
		t.Error("the machine is off after the move of its BMC")
	}
	c.await(h1, "luna address list -o json", `^\[\]$`)
}
