package why

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/diagnosis"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// TestRefusing verifies that a closed port is a finding, and that an open port is checked only once after a boot.
func TestRefusing(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	var checks sshChecks
	check := func(since int64, want bool) {
		t.Helper()
		target := sshTarget{"node001", netip.MustParseAddrPort(server.Addr().String()), since}
		if got := checks.refusing(t.Context(), []sshTarget{target})["node001"]; got != want {
			t.Errorf("boot %d: refuses: %t", since, got)
		}
	}
	check(1, false)
	server.Close()
	check(1, false)
	check(2, true)

	closed := []sshTarget{{"node002", netip.MustParseAddrPort(server.Addr().String()), 1}}
	if !checks.findings(t.Context(), closed, false)["node002"] || !new(sshChecks).findings(t.Context(), closed, true)["node002"] {
		t.Error("a node without SSH has no finding")
	}
	if new(sshChecks).findings(t.Context(), closed, false)["node002"] {
		t.Error("a site without SSH has a finding")
	}
}

func TestSSHTargets(t *testing.T) {
	now := time.Now()
	states := map[string]state.NodeState{
		"recent":    {State: state.Up, Stage: plan.StageSuccess, Since: now.Add(-time.Hour)},
		"old":       {State: state.Up, Stage: plan.StageSuccess, Since: now.Add(-9 * time.Hour)},
		"starting":  {State: state.Up, Stage: plan.StageSuccess, Since: now.Add(-time.Second)},
		"no-boot":   {State: state.Up, Since: now.Add(-time.Hour)},
		"not-there": {State: state.Down, Stage: plan.StageSuccess, Since: now.Add(-time.Hour)},
	}
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Network{ID: 1, Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16")})
	tx.Put(&inventory.Group{ID: 2, Name: "compute", Interfaces: []inventory.Interface{{ID: 3, Name: inventory.BootIF, Network4: 1}}})
	f, all := diagnosis.Facts{Now: now}, slices.Sorted(maps.Keys(states))
	for i, name := range all {
		s := states[name]
		s.Name = name
		f.States = append(f.States, s)
		addresses := map[inventory.ID]inventory.Addresses{3: {V4: netip.AddrFrom4([4]byte{10, 30, 0, byte(i + 1)})}}
		tx.Put(&inventory.Node{ID: inventory.ID(10 + i), Name: name, Group: 2, Interfaces: addresses})
	}
	f.Inventory = tx.Commit(1)
	for _, tt := range []struct {
		selected, want []string
		isNeighbour    bool
	}{{nil, []string{"recent"}, true}, {all, []string{"recent", "old"}, true}, {all, nil, false}} {
		f.Selected = tt.selected
		var got []string
		for _, target := range sshTargets(f, func(netip.Addr) bool { return tt.isNeighbour }) {
			got = append(got, target.node)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("selected %q: %q, want %q", tt.selected, got, tt.want)
		}
	}
}

// TestRefusalWithLostPacket: a closed port is found although the first packet of the connection is lost.
func TestRefusalWithLostPacket(t *testing.T) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // supports no filters
	config.Control = func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}}
			if err := unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll); err != nil {
				t.Error(err)
			}
		})
	}
	deaf, err := config.Listen(t.Context(), "tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(200*time.Millisecond, func() { deaf.Close() }) // the end of the loss
	target := sshTarget{node: "node001", address: deaf.Addr().(*net.TCPAddr).AddrPort()}
	if !new(sshChecks).refusing(t.Context(), []sshTarget{target})["node001"] {
		t.Error("the closed port is not found")
	}
}
