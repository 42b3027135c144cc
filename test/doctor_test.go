package test

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// checkup has the parts of the result of luna doctor that the test verifies.
type checkup struct {
	Problems []struct {
		Problem  string
		Evidence []string
		Remedies []struct{ Command, Effect string }
	}
	Unknown, Passed []string
}

// TestDoctor verifies that luna doctor finds network faults between two heads. A Linux bridge with the spanning tree protocol
// connects the heads.
func TestDoctor(t *testing.T) {
	l := labtest.New(t, "doctor")
	ctx := labtest.Context(t, 3*time.Minute)
	bin, err := site.Bin()
	must(t, err)
	s, err := site.New(ctx, l, bin, 1)
	must(t, err)
	h2, err := s.AddOn(ctx, "far", "h2", netip.MustParseAddr("10.30.255.253"))
	must(t, err)
	must(t, h2.Start(ctx))
	bridge, err := l.HostWith(ctx, "bridge", lab.NIC{}, lab.NIC{Network: "far"})
	must(t, err)
	runOn(ctx, t, bridge, "ip link add br0 type bridge stp_state 1 forward_delay 200")
	for _, device := range []string{"eth0 master br0", "eth1 master br0", "br0 up"} {
		runOn(ctx, t, bridge, "ip link set "+device)
	}
	must(t, site.Until(ctx, 20*time.Second, "the bridge forwards packets", func() error {
		out, err := bridge.Command(ctx, "ip", "-details", "link", "show", "master", "br0").Output()
		if err == nil && strings.Count(string(out), "state forwarding") != 2 {
			err = errors.New(string(out))
		}
		return err
	}))
	must(t, s.Mesh(ctx))
	must(t, s.Settle(ctx))
	_, err = s.ServeDHCP(ctx)
	must(t, err)

	const wrongMTU = "the MTU is not the same everywhere in network cluster"
	healthy := diagnose(ctx, t, s.Heads[0], 0)
	wanted := []string{"answers of the heads", "netmasks", "address conflicts", "foreign DHCP servers", "DHCP between heads", "TFTP between heads", "HTTP between heads", "MTU", "clocks"}
	if !slices.Equal(healthy.Passed, wanted) || len(healthy.Unknown) != 1 || !strings.Contains(healthy.Unknown[0], "a node waits 4 s after link up") {
		t.Errorf("without faults: %+v", healthy)
	}
	if unknown := luna(t, s.Heads[0], "node", "list", "--unknown", "-o", "json"); unknown != "[]" {
		t.Errorf("the heads have recorded the test request as an unknown machine: %s", unknown)
	}

	foreign, err := l.Host(ctx, "foreign", netip.MustParsePrefix("10.30.9.9/16"))
	must(t, err)
	_, err = foreign.Serve(ctx, "dnsmasq", lab.Listens("udp", 67),
		"dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--log-facility=-", "--port=0", "--no-ping",
		"--dhcp-range=10.30.9.10,10.30.9.99", "--dhcp-leasefile=/dev/null")
	must(t, err)
	runOn(ctx, t, bridge, "ip link set eth1 mtu 1400")
	// The blackhole drops the packets before the local table delivers them.
	runOn(ctx, t, h2.Host, "ip rule add pref 100 lookup local")
	runOn(ctx, t, h2.Host, "ip rule add pref 10 iif eth0 ipproto udp dport 69 blackhole")
	runOn(ctx, t, h2.Host, "ip rule del pref 0")
	r := diagnose(ctx, t, s.Heads[0], 1)
	finds(t, r, "a foreign DHCP server answers in network cluster: 10.30.9.9", "head h2: the server answers a test request from its MAC address "+foreign.MAC().String())
	finds(t, r, "TFTP to head h2 fails in network cluster", "head h1: 10.30.255.253, port 69: no answer")
	finds(t, r, wrongMTU, "head h1: packets of 1500 bytes to head h2 are lost")
	if len(r.Problems) != 3 {
		t.Errorf("luna doctor finds %d problems, want 3", len(r.Problems))
	}

	runOn(ctx, t, h2.Host, "ip link set eth0 mtu 1400")
	runOn(ctx, t, h2.Host, "ip link add sink type veth peer name sink2") // stays down, and drops the packets
	runOn(ctx, t, h2.Host, "tc qdisc add dev eth0 ingress")
	runOn(ctx, t, h2.Host, "tc filter add dev eth0 ingress protocol ip u32 match ip dport 67 0xffff action mirred egress redirect dev sink")
	r = diagnose(ctx, t, h2, 1)
	finds(t, r, "head h2 receives no DHCP requests in network cluster", "head h2: the test requests of the other heads do not arrive at eth0")
	finds(t, r, wrongMTU, "head h2: the MTU of eth0 is 1400, but 1500 on head h1")
	t.Log("\n" + doctor(ctx, t, h2, 1))
}

// runOn runs a command on a host.
func runOn(ctx context.Context, t *testing.T, h *lab.Host, command string) {
	t.Helper()
	if out, err := h.Command(ctx, strings.Fields(command)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
}

// diagnose returns the result of luna doctor, and verifies the exit status.
func diagnose(ctx context.Context, t *testing.T, h *site.Head, status int) (r checkup) {
	t.Helper()
	begin := time.Now()
	must(t, json.Unmarshal([]byte(doctor(ctx, t, h, status, "-o", "json")), &r))
	t.Logf("after %.1f s: %+v", time.Since(begin).Seconds(), r)
	return r
}

// doctor returns the output of luna doctor, and verifies the exit status.
func doctor(ctx context.Context, t *testing.T, h *site.Head, status int, args ...string) string {
	t.Helper()
	out, err := h.Luna(ctx, append([]string{"doctor"}, args...)...)
	code := 0
	if exit, ok := errors.AsType[*site.Failure](err); ok {
		code = exit.Code
	}
	if code != status || err != nil && code == 0 {
		t.Fatalf("luna doctor: %v, want exit status %d:\n%s", err, status, out)
	}
	return out
}

// finds verifies a problem in the result of luna doctor, and an observation in its evidence.
func finds(t *testing.T, r checkup, problem, seen string) {
	t.Helper()
	for _, p := range r.Problems {
		if p.Problem == problem && slices.Contains(p.Evidence, seen) {
			return
		}
	}
	t.Errorf("luna doctor does not find %q with the evidence %q", problem, seen)
}
