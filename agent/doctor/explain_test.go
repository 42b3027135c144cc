package doctor

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
)

var (
	address = netip.MustParseAddr("10.30.255.253")
	yes, no = true, false
)

// healthy returns the results of three heads without a fault.
func healthy() (all []result) {
	heads := []string{"h1", "h2", "h3"}
	for _, h := range heads {
		r := result{Head: h, Network: "cluster", Device: "eth0", MTU: 1500}
		add := func(test string) {
			r.Test = test
			all = append(all, r)
		}
		add(testHeads)
		add(testNetmask)
		add(testRoute)
		add(testGateway)
		add(testLimits)
		add(testConflict)
		add(testForwarder)
		add(testDHCP)
		add(testRouters)
		add(testInterface)
		add(testSegment)
		add(testSTP)
		add(testClocks)
		for _, to := range heads {
			if r.To = to; to != h {
				r.Addr = address
				r.Port = 69
				add(testRequests)
				add(testTFTP)
				r.Port = 7050
				add(testHTTP)
				add(testMTU)
			}
		}
	}
	return all
}

// change calls f for the results of a test, and returns all results.
func change(test string, f func(*result)) []result {
	all := healthy()
	for i := range all {
		if all[i].Test == test {
			f(&all[i])
		}
	}
	return all
}

func TestExplain(t *testing.T) {
	t.Parallel()
	uses := func(delay time.Duration) []result {
		return change(testSTP, func(r *result) { r.Delay = delay })
	}
	foreign := result{Test: testDHCP, Head: "h1", Network: "cluster", Addr: netip.MustParseAddr("10.30.9.9"), Problem: "the server answers"}
	accepted := foreign
	accepted.Head, accepted.Problem = "h2", "machines have accepted offers"
	for name, test := range map[string]struct {
		all   []result
		ports []api.PortMAC
		want  []string // "PROBLEM; CAUSE; EVIDENCE; COMMAND" or "no result: TEXT"
	}{
		"healthy": {all: healthy()},
		"a single head": {
			all: []result{{Test: testNetmask}, {Test: testRoute}, {Test: testGateway}, {Test: testLimits}, {Test: testRouters}, {Test: testConflict}, {Test: testForwarder}, {Test: testHeads, Head: "h1"}, {Test: testSegment, Head: "h1"}, {Test: testDHCP, Head: "h1", Network: "cluster"}, {Test: testInterface, Head: "h1", Network: "cluster", MTU: 1500}, {Test: testSTP, Head: "h1", Network: "cluster"}},
			want: []string{
				"no result: DHCP between heads: " + noPartner,
				"no result: TFTP between heads: " + noPartner, "no result: HTTP between heads: " + noPartner, "no result: MTU: " + noPartner, "no result: clocks: the check needs two heads that answer",
			},
		},
		"a silent head": {
			all:  change(testHeads, func(r *result) { r.Problem = map[string]string{"h3": "the head does not answer"}[r.Head] }),
			want: []string{"head h3 has made no tests; the head is off, or has a problem; head h3: the head does not answer; luna status"},
		},
		"a test without permission": {
			all: change(testSTP, func(r *result) {
				if r.Head == "h2" {
					r.Error = "operation not permitted"
				}
			}),
			want: []string{"no result: spanning tree: head h2: operation not permitted"},
		},
		"a foreign DHCP server": {
			all: append(healthy(), foreign, accepted),
			want: []string{
				"a foreign DHCP server answers in network cluster: 10.30.9.9; a foreign DHCP server at 10.30.9.9 answers on network cluster, so machines do not boot from the heads; " +
					"head h1: the server answers, head h2: machines have accepted offers; luna cluster listmacs, luna network set cluster dhcp=yes dhcp_range=",
			},
		},
		"a firewall": {
			all: change(testTFTP, func(r *result) { r.Problem = map[string]string{"h2": "no answer"}[r.To] }),
			want: []string{
				"TFTP to head h2 fails in network cluster; a firewall on head h2 or between the heads blocks UDP port 69, or the answers from UDP ports above 1023; " +
					"head h1: no answer, head h3: no answer; firewall-cmd --permanent --add-service=luna && firewall-cmd --reload, luna head show h2",
			},
		},
		"a head that is starting": {
			all: change(testHTTP, func(r *result) {
				if r.To == "h1" {
					r.Problem, r.Answered = "this head has not caught up", true
				}
			}),
			want: []string{"HTTP to head h1 fails in network cluster; the head answers, but cannot serve nodes; head h2: this head has not caught up, head h3: this head has not caught up; luna head show h1"},
		},
		"a path with a small MTU": {
			all: change(testMTU, func(r *result) { r.Problem = map[string]string{"h3": "packets are lost"}[r.To] }),
			want: []string{
				"the MTU is not the same everywhere in network cluster; an interface or a switch with a smaller MTU drops large packets; " +
					"head h1: packets are lost, head h2: packets are lost; ip link set dev eth0 mtu 1500",
			},
		},
		"different MTU values": {
			all: change(testInterface, func(r *result) { r.MTU = map[string]int{"h1": 1500, "h2": 9000, "h3": 1500}[r.Head] }),
			want: []string{
				"the MTU is not the same everywhere in network cluster; an interface or a switch with a smaller MTU drops large packets; " +
					"head h2: the MTU of eth0 is 9000, but 1500 on head h1; ip link set dev eth0 mtu 1500",
			},
		},
		"a different MTU for the nodes": {
			all: change(testInterface, func(r *result) { r.MTU, r.NodeMTU = map[string]int{"h1": 1500, "h2": 9000, "h3": 9000}[r.Head], 9000 }),
			want: []string{
				"the MTU is not the same everywhere in network cluster; an interface or a switch with a smaller MTU drops large packets; " +
					"head h1: the MTU of eth0 is 1500, but the nodes get mtu=9000 from the network; ip link set dev eth0 mtu 9000",
			},
		},
		"spanning tree without edge ports": {
			all:   uses(15 * time.Second),
			ports: []api.PortMAC{{Switch: "sw1", Node: "node001", Edge: &no}, {Switch: "sw1", Node: "node002", Edge: &no}, {Switch: "sw2", Node: "node003", Edge: &yes}, {Switch: "sw2", Edge: &no}},
			want: []string{
				"node001 node002: the switch ports are not edge ports of the spanning tree; the switch drops all packets of such a port for 30 s after link up, so the first DHCP requests of the firmware are lost; " +
					"head h1: switch sw1 reports ports of nodes that are not edge ports; spanning-tree portfast",
			},
		},
		"spanning tree with edge ports": {all: uses(15 * time.Second), ports: []api.PortMAC{{Switch: "sw2", Node: "node003", Edge: &yes}}},
		"spanning tree without SNMP": {
			all: uses(15 * time.Second), ports: []api.PortMAC{{Switch: "sw1", Node: "node001"}},
			want: []string{"no result: spanning tree: head h1: the switch uses the spanning tree protocol. Set the ports of all nodes to edge ports (portfast): otherwise a node waits 30 s after link up. The heads can read the ports by SNMP: luna switch add --help"},
		},
		"a wrong clock": {
			all:  change(testClocks, func(r *result) { r.Problem = map[string]string{"h2": "its clock is 9s ahead"}[r.Head] }),
			want: []string{"the clocks of the heads differ; the clock of head h2 is wrong; head h2: its clock is 9s ahead; chronyc makestep, systemctl enable --now chronyd"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := explain(test.all, test.ports)
			if diff := cmp.Diff(test.want, lines(c)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if n := len(c.Passed); n != len(checks)-len(test.want) {
				t.Errorf("%d checks have passed: %v", n, c.Passed)
			}
		})
	}
}

// lines returns a line for each problem and each check without a result.
func lines(c api.Checkup) (list []string) {
	for _, p := range c.Problems {
		var commands []string
		for _, r := range p.Remedies {
			commands = append(commands, r.Command)
		}
		problem := p.Problem
		if len(p.Nodes) > 0 {
			problem = strings.Join(p.Nodes, " ") + ": " + problem
		}
		list = append(list, strings.Join([]string{problem, p.Cause, strings.Join(p.Evidence, ", "), strings.Join(commands, ", ")}, "; "))
	}
	for _, u := range c.Unknown {
		list = append(list, "no result: "+u)
	}
	return slices.Clip(list)
}

// TestDelay reads a packet of a Linux bridge, and packets of different protocols.
func TestDelay(t *testing.T) {
	t.Parallel()
	bpdu := []byte("\x42\x42\x03\x00\x00\x00\x00\x00\x80\x00\x5a\x00\x00\x00\x00\x01\x00\x00\x00\x00\x80\x00\x5a\x00\x00\x00\x00\x01\x80\x01\x00\x00\x14\x00\x02\x00\x0f\x00")
	if d := delayIn(bpdu); d != 15*time.Second {
		t.Errorf("the delay is %s", d)
	}
	change := slices.Clone(bpdu)
	change[6] = 0x80 // topology change notification
	for _, b := range [][]byte{nil, bpdu[:37], change, make([]byte, 60)} {
		if d := delayIn(b); d != 0 {
			t.Errorf("%x: the delay is %s", b, d)
		}
	}
}

// TestFirewallZone: firewall-cmd changes only the default zone, unless it gets another one.
func TestFirewallZone(t *testing.T) {
	for _, test := range []string{testRequests, testTFTP, testHTTP} {
		remedy := describe(result{Test: test, Head: "h1", To: "h2"}).Remedies[0]
		if !strings.Contains(remedy.Effect, "--zone") {
			t.Errorf("the remedy for %s names no zone: %+v", test, remedy)
		}
	}
}
