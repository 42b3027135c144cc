package doctor

import (
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

// TestPingWithLostPackets: the loss of three packets in a row is no wrong MTU.
func TestPingWithLostPackets(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: raw sockets in a network namespace")
	}
	runtime.LockOSThread() // never unlocked, so that the thread and the namespace end with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("sh", "-ec", "ip link set lo up; echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	remote, err := net.ListenPacket("ip4:icmp", "127.0.0.2")
	if err != nil {
		t.Fatal(err)
	}
	defer remote.Close()
	go func() {
		buf := make([]byte, maxPacket)
		for count := 1; ; count++ {
			n, from, err := remote.ReadFrom(buf)
			if err != nil {
				return
			}
			if count > 3 {
				message := icmp.Message{Type: ipv4.ICMPTypeEchoReply, Body: &icmp.RawBody{Data: buf[4:n]}}
				reply, _ := message.Marshal(nil)
				_, _ = remote.WriteTo(reply, from)
			}
		}
	}()
	r := result{To: "h2", Addr: netip.MustParseAddr("127.0.0.2"), MTU: 1500}
	err = pingLarge(netip.MustParseAddr("127.0.0.1"), &r)
	if err != nil || r.Problem != "" {
		t.Errorf("problem %q, error %v", r.Problem, err)
	}
}
