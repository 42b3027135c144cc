package agent_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

func TestOldAddressesStayReserved(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	n1, _ := a.head.View().Node("n1")
	report(t, a.head, n1, plan.Report{Stage: plan.StageSuccess})

	if out := a.luna("node delete n2"); out != "" {
		t.Errorf("a node that has never booted keeps an address: %s", out)
	}
	const reserved = "10.1.0.1 stays reserved, because node 'n1' may still use it: restart the node, for example with `luna node redeploy n1`"
	a.luna("node set n1 BOOTIF=10.1.0.40 --dry-run", "after this change, "+reserved)
	a.luna("node set n1 BOOTIF=10.1.0.40", reserved)
	a.luna("cluster status", reserved)
	a.luna("network show cluster -r", "10.1.0.1: 10.1.0.40:n1")
	a.luna("node add n2 -g g")
	a.luna("node get n2 BOOTIF", "10.1.0.2")
	a.refused("node set n2 BOOTIF=10.1.0.1", "node 'n2' cannot get 10.1.0.1, because node 'n1' may still have this address", "luna address release 10.1.0.1")
	a.refused("switch add sw -N cluster -i 10.1.0.1", "switch 'sw' cannot get 10.1.0.1")

	a.luna("network set cluster gateway=10.1.0.1 --dry-run", "gateway has 10.1.0.1, an old address of node 'n1'")
	a.luna("cluster set frontend_address=10.1.0.1 --dry-run", "frontend_address has 10.1.0.1, an old address of node 'n1'")

	a.luna("node delete n1", "10.1.0.1, 10.2.0.1 stay reserved, because the deleted node 'n1' may still use them", "luna address release n1")
	a.luna("address list", "10.1.0.1 | the deleted node 'n1'")
	a.luna("address release n1 --dry-run", "would release 10.1.0.1 of the deleted node 'n1', 10.2.0.1 of")
	a.refused("address release 10.1.0.256", "'10.1.0.256' is not an IP address")
	a.luna("network change far --release 10.2.0.1")
	a.luna("address release n[1-5]", "released 10.1.0.1 of the deleted node 'n1'")
	a.luna("address release n1", "nothing was changed")
	a.luna("node add n3 -g g")
	a.luna("node get n3 BOOTIF ib0", "10.1.0.1", "10.2.0.1")
}

func TestMachineGetsItsAddressesBack(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("node set n2 mac=52:54:00:00:00:02")
	n2, _ := a.head.View().Node("n2")
	report(t, a.head, n2, plan.Report{Stage: plan.StageSuccess})

	a.luna("node delete n[1-2]", "10.1.0.2, 10.2.0.2 stay reserved")
	a.luna("node add other group=g mac=52:54:00:00:00:02")
	a.luna("node get other BOOTIF ib0", "10.1.0.2", "10.2.0.2")
	a.luna("group set g ib0-=", "10.2.0.2 stays reserved")
	a.luna("group set g ib0=far")
	a.luna("node get other ib0", "10.2.0.2")
	if left := slices.Collect(a.head.View().ReservedAddresses()); len(left) > 0 {
		t.Errorf("%s stays reserved", left[0].Addr)
	}
}

func TestFullNetworkNamesReservations(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("network set far network=10.2.0.0/29 ns_ip=10.2.0.6 reservedips=10.2.0.3,10.2.0.4,10.2.0.5")
	n1, _ := a.head.View().Node("n1")
	report(t, a.head, n1, plan.Report{Stage: plan.StageSuccess})
	a.luna("node delete n1", "stay reserved")
	a.refused("node add n3 -g g", "has none left", "luna address list")
}

func TestNewPrefixNamesSettings(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("network set far gateway=10.2.0.254 nameservers=10.2.0.53 include=nfs~A~10.2.0.60")
	a.luna("network set cluster ntp_servers=10.2.0.61")
	a.luna("file add /etc/fstab.nfs content=10.2.0.60:/home")
	if out := a.luna("network set far network=10.2.0.0/15"); out != "" {
		t.Errorf("a wider prefix changes something: %s", out)
	}
	out := a.luna("network set far network=10.4.0.0/16 nameservers=10.4.0.99",
		"settings move with network 'far': ns_ip 10.2.255.254 becomes 10.4.255.254; gateway 10.2.0.254 becomes 10.4.0.254",
		"network 'far': include has 10.2.0.60, an old address of network 'far'",
		"network 'cluster': ntp_servers has 10.2.0.61",
		"file '/etc/fstab.nfs': content has 10.2.0.60")
	if strings.Contains(out, "nameservers") {
		t.Errorf("the command names a setting that it has set:\n%s", out)
	}
	a.luna("network set cluster ntp_servers=10.4.0.61")
	if out, _ := a.try("cluster status"); strings.Contains(out, "ntp_servers") || !strings.Contains(out, "/etc/fstab.nfs") {
		t.Errorf("the status must name only the remaining settings:\n%s", out)
	}
}

// TestPowerFollowsTheBMC moves the network of two BMCs, which keep their addresses.
func TestPowerFollowsTheBMC(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.61.0/24")
	a := administrator{t, h}
	expect := func(do, want string) {
		t.Helper()
		if got, _ := power(t, h.Client, "node001", api.PowerRequest{Do: do}); !strings.Contains(got, want) {
			t.Errorf("lpower %s: %s, want %s", do, got, want)
		}
	}
	own, at := login(t, h, "node001")
	old := bmcsim.Start(t, at, own.User, own.Password)
	expect("status", "node001 off")

	a.luna("network set bmcs network=127.252.62.0/24", "127.252.61.1 stays reserved, because the BMC of node 'node001' may still use it")
	expect("on", "node001 on")

	other := bmcsim.Start(t, netip.MustParseAddrPort("127.252.62.1:623"), own.User, own.Password)
	other.SetPower(true)
	expect("off", "BMCs answer at 127.252.62.1 and 127.252.61.1")
	if !old.Power() || !other.Power() {
		t.Error("a machine was switched off, although two BMCs answer")
	}

	old.Stop()
	expect("status", "node001 on")
	if left := slices.Collect(h.View().ReservedAddresses()); len(left) > 0 {
		t.Errorf("the BMC has answered at its new address, but %s stays reserved", left[0].Addr)
	}
}
