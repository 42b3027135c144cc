package bootserver

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// TestForeignServers verifies the text, the limits and the end of the warnings about foreign DHCP servers.
func TestForeignServers(t *testing.T) {
	address := netip.MustParseAddr
	view := func(dhcp bool, head netip.Addr) *inventory.Inventory {
		tx := inventory.Empty().Begin()
		tx.Put(&inventory.Network{ID: 1, Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16"), DHCP: &dhcp})
		tx.Put(&inventory.Head{ID: 2, Name: "h1", Address: head})
		return tx.Commit(1)
	}
	inv := view(true, address("10.30.0.251"))
	synctest.Test(t, func(t *testing.T) {
		f := newForeignServers()
		for i := range 2 * maxForeignClients {
			f.add(address("10.30.0.7"), "cluster", inventory.MAC(fmt.Sprint(i)))
		}
		for i := range byte(2 * maxForeign) {
			f.add(netip.AddrFrom4([4]byte{10, 30, 1, i}), "cluster", "52:54:00:00:00:01")
		}
		f.setPlace(<-f.found, api.Machine{MAC: "52:54:00:00:00:07", Switch: "leaf", Port: "eth7"})
		list := finding.Texts(f.warnings(inv))
		if len(list) != maxForeign || len(f.found) != maxForeign-1 {
			t.Fatalf("%d warnings, %d servers without a place", len(list), len(f.found))
		}
		for _, want := range []string{"network 'cluster': 10.30.0.7 (52:54:00:00:00:07, at switch leaf, port eth7)", fmt.Sprintf("from the heads: %d.", maxForeignClients)} {
			if !strings.Contains(list[0], want) {
				t.Errorf("got %s, want %s", list[0], want)
			}
		}
		if n := len(f.warnings(view(true, address("10.30.0.7")))); n != maxForeign-1 {
			t.Errorf("%d warnings after a head got the address of a server, want %d", n, maxForeign-1)
		}
		time.Sleep(foreignTimeout) // of the test's clock
		f.add(address("10.30.1.1"), "cluster", "52:54:00:00:00:02")
		time.Sleep(time.Second)
		if n := len(f.warnings(inv)); n != 1 {
			t.Errorf("%d warnings after %s, want 1", n, foreignTimeout)
		}
		if n := len(f.warnings(view(false, address("10.30.0.251")))); n != 0 {
			t.Errorf("%d warnings about a network without DHCP", n)
		}
	})
}

// TestMACIn reads a neighbour table with an incomplete entry.
func TestMACIn(t *testing.T) {
	table := []byte(`IP address       HW type     Flags       HW address            Mask     Device
10.30.0.7        0x1         0x2         52:54:00:00:00:07     *        eth0
10.30.0.8        0x1         0x0         00:00:00:00:00:00     *        eth0
`)
	for address, want := range map[string]inventory.MAC{"10.30.0.7": "52:54:00:00:00:07", "10.30.0.8": "", "10.30.0.9": ""} {
		if got := macIn(table, netip.MustParseAddr(address)); got != want {
			t.Errorf("%s has the MAC address %q, want %q", address, got, want)
		}
	}
}

// TestResolveWithLostPackets: the machine answers only the third ARP request.
func TestResolveWithLostPackets(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: a veth pair in a network namespace")
	}
	runtime.LockOSThread() // never unlocked, so that the thread and the namespace end with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	const cable = "ip link add head type veth peer name machine; ip address add 10.30.0.1/16 dev head; ip link set head up; ip link set machine up"
	out, err := exec.Command("sh", "-ec", cable).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	machine, err := net.InterfaceByName("machine")
	if err != nil {
		t.Fatal(err)
	}
	conn, err := packet.Listen(machine, packet.Datagram, unix.ETH_P_ARP, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	lostUntil := time.Now().Add(1500 * time.Millisecond)
	go func() {
		request := make([]byte, 28)
		for {
			_, from, err := conn.ReadFrom(request)
			if err != nil {
				return
			}
			if time.Now().After(lostUntil) {
				const reply = 2
				_, _ = conn.WriteTo(slices.Concat(request[:7], []byte{reply}, machine.HardwareAddr, request[24:], request[8:18]), from)
			}
		}
	}()
	got := resolve(t.Context(), netip.MustParseAddr("10.30.9.9"))
	if string(got) != machine.HardwareAddr.String() {
		t.Errorf("got %q, want %s", got, machine.HardwareAddr)
	}
}

// onePort is a switch with all machines at one port.
type onePort struct{ SwitchPorts }

func (onePort) Locate(_ context.Context, machines []api.Machine) {
	machines[0].Switch = "leaf"
	machines[0].Port = "eth7"
}

// TestLatePlaceOfForeignServer: the first search has not found the port, or not even the MAC address. The latter happens if the
// kernel is just giving up an earlier resolution of the address, for example for a ping.
func TestLatePlaceOfForeignServer(t *testing.T) {
	const mac = "52:54:00:00:00:07"
	for name, first := range map[string]api.Machine{"no port": {MAC: mac}, "no MAC address": {}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newForeignServers()
				f.resolve = func(context.Context, netip.Addr) inventory.MAC { return mac }
				f.add(netip.MustParseAddr("10.30.0.7"), "cluster", "52:54:00:00:00:01")
				server := <-f.found
				f.setPlace(server, first)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				err := f.run(ctx, nil, onePort{})
				place := f.all[server].place()
				if err != nil || place != " ("+mac+", at switch leaf, port eth7)" || len(f.withoutPort()) > 0 {
					t.Errorf("the place is %q: %v", place, err)
				}
			})
		})
	}
}
