package tftp

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestBlockSize: a block has the size that the client wants, unless the packet would exceed the MTU of its network.
func TestBlockSize(t *testing.T) {
	for _, c := range []struct{ mtu, wanted, want int }{{0, 1468, 1468}, {1500, 1468, 1468}, {1500, 8192, 1468}, {1400, 1468, 1368}, {576, 1468, 544}, {68, 1468, 544}} {
		networks := func() ([]Network, <-chan struct{}) {
			return []Network{{netip.MustParsePrefix("127.0.0.0/8"), c.mtu}}, nil
		}
		s := startWith(t, &content{files: map[string][]byte{"f": random(9000)}}, Config{Addr: "127.0.0.1:0", Networks: networks})
		// A request that waits in the socket at the start of the library gets the default size.
		if err := Fetch(t.Context(), netip.MustParseAddrPort(s.Addr().String()), "f"); err != nil {
			t.Fatal(err)
		}
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		buf, peer := make([]byte, 1<<16), s.Addr()
		exchange := func(packet []byte) []byte {
			_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
			_, _ = conn.WriteTo(packet, peer)
			n, from, err := conn.ReadFrom(buf)
			if err != nil {
				t.Fatal(err)
			}
			peer = from
			return buf[:n]
		}
		if got := exchange(fmt.Appendf(packetOf(opRead), "f\x00octet\x00blksize\x00%d\x00", c.wanted)); string(got) != fmt.Sprintf("\x00\x06blksize\x00%d\x00", c.want) {
			t.Errorf("%+v: the server accepts %q", c, got)
		}
		if got := exchange(packetOf(opAck, 0)); len(got) != header+c.want {
			t.Errorf("%+v: the first block has %d bytes", c, len(got)-header)
		}
		_, _ = conn.WriteTo(append(packetOf(opError, 0), 0), peer)
		conn.Close()
	}
}

func TestMTUOfInterfaceAndRoute(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: a network namespace")
	}
	runtime.LockOSThread() // never unlocked, so that the thread and the namespace end with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("sh", "-ec", `ip link add near mtu 1450 type veth peer name far; ip link set near up; ip link set far up
		ip address add 10.1.0.1/24 dev near; ip route add 10.2.0.0/24 via 10.1.0.2 mtu 1300`).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for network, want := range map[string]int{"10.1.0.0/24": 1418, "10.2.0.0/24": 1268, "10.3.0.0/24": 8968} {
		if got := largestBlock([]Network{{netip.MustParsePrefix(network), 9000}}); got != want {
			t.Errorf("%s: got %d, want %d", network, got, want)
		}
	}
}

// TestManyBlocks: the numbers of blocks start again after 65535.
func TestManyBlocks(t *testing.T) {
	s := start(t, &content{files: map[string][]byte{"f": make([]byte, 65540*defaultBlock)}})
	if err := Fetch(t.Context(), netip.MustParseAddrPort(s.Addr().String()), "f"); err != nil {
		t.Error(err)
	}
}
