package observe

import (
	"net/netip"
	"os"
	"os/exec"
	"testing"
	"time"

	_ "github.com/clustervision/luna/internal/isolated"
)

// TestPingsToSilentNodes verifies that a socket has room for a ping to each node of a cluster that is switched off. The pings share
// a hundred addresses, because the table of neighbours belongs to the whole machine.
func TestPingsToSilentNodes(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	const wire = `ip link add head type veth peer name nodes
		ip address add 10.30.255.254/16 dev head
		ip address add fd30::fffe/64 dev head nodad
		ip link set nodes up
		ip link set head up`
	if out, err := exec.Command("sh", "-ec", wire).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	defer exec.Command("ip", "link", "delete", "head").Run()
	for i, first := range []netip.Addr{addr("10.30.0.1"), addr("fd30::1")} {
		s, err := echoFamilies[i].open()
		if err != nil {
			t.Fatal(err)
		}
		defer s.conn.Close()
		if err := s.conn.SetWriteDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		to := first
		for sent := range maxSilent {
			if sent%100 == 0 {
				to = to.Next()
			}
			if err := s.send(to); err != nil {
				t.Errorf("after %d pings: %v", sent, err)
				break
			}
		}
	}
}
