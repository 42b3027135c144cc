package bootkill

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// testRelay verifies that machines boot in a network without a head. A router connects the network and runs a DHCP relay.
// The head that answers DHCP is killed when the machine with UEFI has loaded iPXE, which sends further DHCP requests.
func testRelay(t *testing.T, s *site.Site) {
	ctx := labtest.Context(t, machineTimeout)
	rack := netip.MustParsePrefix("10.40.255.254/16") // of the router
	must(t, s.Relay(ctx, "rack", rack))
	for _, args := range [][]string{
		{"network", "add", "rack", "network=" + rack.Masked().String(), "gateway=" + rack.Addr().String(), "dhcp_range=10.40.128.1-10.40.140.255"},
		{"group", "add", "-n", "rack", "-o", "compute", "-N", "rack"},
		{"node", "add", "rack[1-2]", "-g", "rack"},
		{"node", "change", "rack1", "--mac", nodeMAC(0xa1).String()},
		{"node", "change", "rack2", "--mac", nodeMAC(0xa2).String()},
	} {
		_, err := s.Heads[0].Luna(ctx, args...)
		must(t, err)
	}
	var holder *site.Head
	must(t, site.Until(ctx, 20*time.Second, "a head answers DHCP for the network behind the router", func() (err error) {
		holder, err = s.HolderOf(ctx, s.Heads[0], "rack")
		return err
	}))
	boot := func(number int, firmware lab.Firmware, loaded func()) error {
		name := fmt.Sprintf("rack%d", number)
		m, err := s.Lab.Machine(ctx, lab.MachineConfig{Name: name, Network: "rack", MAC: nodeMAC(0xa0 + number), Firmware: firmware})
		if err != nil {
			return err
		}
		defer m.Kill()
		if loaded != nil {
			if _, err := m.WaitFor(ctx, regexp.MustCompile(`NBP file downloaded successfully`)); err != nil {
				return err
			}
			loaded()
		}
		line, err := m.WaitFor(ctx, regexp.MustCompile(`OS-READY.*\n`))
		if want := fmt.Sprintf("addr=10.40.0.%d/16", number); err == nil && !strings.Contains(line, want) {
			err = fmt.Errorf("%s reports %q, want %s", name, line, want)
		}
		return err
	}
	var machines errgroup.Group
	machines.Go(func() error { return boot(1, lab.BIOS, nil) })
	machines.Go(func() error { return boot(2, lab.UEFI, holder.Agent.Kill9) })
	must(t, machines.Wait())
	must(t, holder.Start(ctx))
}
