package test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestWiringFaults verifies that luna doctor and luna why name faults of addresses, routes and name servers, and forget them after
// their correction.
func TestWiringFaults(t *testing.T) {
	l := labtest.New(t, "wiring")
	ctx := labtest.Context(t, 3*time.Minute)
	bin, err := site.Bin()
	must(t, err)
	s, err := site.New(ctx, l, bin, 1)
	must(t, err)
	must(t, s.Mesh(ctx))
	h, err := s.ServeDHCP(ctx)
	must(t, err)
	host := func(name, address string) *lab.Host {
		m, err := l.Host(ctx, name, netip.MustParsePrefix(address+"/16"))
		must(t, err)
		return m
	}
	own, twin, earlier, router := host("own", "10.30.0.1"), host("twin", "10.30.0.1"), host("earlier", "10.30.0.2"), host("router", "10.30.9.9")
	runOn(ctx, t, router, "ip address add 10.98.0.254/24 dev eth0")
	intruder := host("intruder", h.Addr.String())
	runOn(ctx, t, h.Host, "ip address add 10.97.0.1/16 dev eth0")
	tree := t.TempDir()
	runOn(ctx, t, h.Host, fmt.Sprintf("mkdir -p %[1]s/boot %[1]s/lib/modules/6.1.0", tree))
	runOn(ctx, t, h.Host, fmt.Sprintf("touch %[1]s/boot/vmlinuz-6.1.0 %[1]s/lib/modules/6.1.0/modules.dep", tree))
	for _, command := range []string{
		"osimage add compute -p " + tree,
		"group add compute -o compute -N cluster",
		"node add node001 -g compute --mac " + own.MAC().String(),
		"node add node002 -g compute --mac 52:54:00:00:00:02",
		"node add node003 -g compute",
		"network add narrow -N 10.97.0.0/24 dhcp=yes",
		"network add far -N 10.98.0.0/24 gateway=10.98.0.254 dhcp=yes",
		"network add hidden -N 10.97.5.0/24 gateway=10.97.5.254 dhcp=yes",
		"cluster change dns_forwarders=10.30.9.9",
	} {
		luna(t, h, strings.Fields(command)...)
	}
	runOn(ctx, t, h.Host, "ip address add 10.30.0.3/32 dev eth0")

	both := []string{own.MAC().String(), twin.MAC().String()}
	slices.Sort(both)
	awaitWhy(ctx, t, h, "", true,
		"the head has 10.97.0.1/16, but network narrow is 10.97.0.0/24",
		"head h1 has no route to network far (10.98.0.0/24)",
		"the DNS forwarder 10.30.9.9 does not answer",
		"head h1 has the address 10.30.0.3 of node node003",
		"the address "+h.Addr.String()+" of head h1. The answers come from "+intruder.MAC().String(),
		"the address 10.30.0.2 of node node002. The answers come from "+earlier.MAC().String())
	awaitWhy(ctx, t, h, "node001", true, "the address 10.30.0.1 of node node001. The answers come from "+strings.Join(both, ", "))
	r := diagnose(ctx, t, h, 1)
	for problem, seen := range map[string]string{
		"the netmask of head h1 differs from that of network narrow": "the head has the address 10.97.0.1/16, but the network is 10.97.0.0/24",
		"head h1 has no route to network far":                        "no route leads to network 'far' (10.98.0.0/24), so the head cannot send files to its machines",
		"head h1 has no route to network hidden":                     "the head looks for network 'hidden' (10.97.5.0/24) on its own layer-2 segment, where the gateway 10.97.5.254 does not answer",
		"the DNS forwarder 10.30.9.9 does not answer":                "the DNS forwarder 10.30.9.9 does not answer",
		"address conflict at 10.30.0.1":                              "several machines answer for the address 10.30.0.1 of node 'node001': " + strings.Join(both, ", "),
		"address conflict at 10.30.0.2":                              "another machine answers for the address 10.30.0.2 of node 'node002': " + earlier.MAC().String(),
		"address conflict at 10.30.0.3":                              "the address 10.30.0.3 of node 'node003' is also an address of this head",
		"address conflict at " + h.Addr.String():                     fmt.Sprintf("another machine answers for the address %s of head 'h1': %s", h.Addr, intruder.MAC()),
	} {
		finds(t, r, problem, "head h1: "+seen)
	}

	must(t, errors.Join(twin.Cut(ctx), earlier.Cut(ctx), intruder.Cut(ctx)))
	luna(t, h, "network", "delete", "hidden")
	for _, command := range []string{
		"ip address del 10.30.0.3/32 dev eth0", "ip address del 10.97.0.1/16 dev eth0", "ip address add 10.97.0.1/24 dev eth0", "ip route add 10.98.0.0/24 via 10.30.9.9",
	} {
		runOn(ctx, t, h.Host, command)
	}
	_, err = router.Serve(ctx, "dnsmasq", lab.Listens("udp", 53), "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--log-facility=-", "--no-resolv")
	must(t, err)
	healthy := diagnose(ctx, t, h, 0)
	for _, check := range []string{"netmasks", "routes", "address conflicts"} {
		if !slices.Contains(healthy.Passed, check) {
			t.Errorf("the check of %s has not passed: %+v", check, healthy)
		}
	}
	awaitWhy(ctx, t, h, "", false, "netmask", "no route", "forwarder", "conflict")
}

// awaitWhy waits until the output of luna why has all of the texts, or none of them.
func awaitWhy(ctx context.Context, t *testing.T, h *site.Head, nodes string, has bool, texts ...string) {
	t.Helper()
	must(t, site.Until(ctx, 40*time.Second, "luna why follows the faults", func() error {
		out, _ := h.Luna(ctx, strings.Fields("why -o json "+nodes)...) // the exit status is 1 with problems
		for _, text := range texts {
			if strings.Contains(out, text) != has {
				return fmt.Errorf("%q is in the output: %t\n%s", text, !has, out)
			}
		}
		return nil
	}))
}
