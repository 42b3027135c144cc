package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory/hostlist"
)

const noPartner = "the check needs two heads with addresses in the same network"

// checks lists the checks in the order of the output. missing is the reason for a check without results.
// Without a reason, such a check is left out.
var checks = []struct{ test, title, missing string }{
	{testHeads, "answers of the heads", ""},
	{testNetmask, "netmasks", ""},
	{testRoute, "routes", ""},
	{testGateway, "heads as gateways", ""},
	{testLimits, "limits of the kernel", ""},
	{testConflict, "address conflicts", ""},
	{testForwarder, "DNS forwarders", ""},
	{testDHCP, "foreign DHCP servers", "no head answers DHCP in a network with an address of the head: check `ip address`, or run `luna network set NETWORK dhcp=yes`"},
	{testRequests, "DHCP between heads", noPartner},
	{testRouters, "router advertisements", ""},
	{testSegment, "networks on one wire", ""},
	{testTFTP, "TFTP between heads", noPartner},
	{testHTTP, "HTTP between heads", noPartner},
	{testMTU, "MTU", noPartner},
	{testSTP, "spanning tree", "no head has an address in a network of the inventory: compare `luna network list` with `ip address`"},
	{testClocks, "clocks", "the check needs two heads that answer"},
}

// explain explains the results of the tests of all heads. ports are the switch ports of the machines.
func explain(all []result, ports []api.PortMAC) api.Checkup {
	slices.SortStableFunc(all, func(a, b result) int {
		return cmp.Or(hostlist.Natural(a.Network, b.Network), hostlist.Natural(a.To, b.To), hostlist.Natural(a.Head, b.Head))
	})
	all = slices.Concat(all, differentMTU(all), slowPorts(all, ports))
	c := api.Checkup{Problems: []api.Finding{}, Unknown: []string{}, Passed: []string{}}
	for _, check := range checks {
		results, before := 0, len(c.Problems)+len(c.Unknown)
		for _, r := range all {
			if r.Test != check.test {
				continue
			}
			results++
			if r.Problem != "" {
				addProblem(&c, r)
			}
			if r.Error != "" {
				c.Unknown = append(c.Unknown, fmt.Sprintf("%s: head %s: %s", check.title, r.Head, r.Error))
			}
		}
		if results == 0 && check.missing == "" {
			continue
		}
		if results == 0 {
			c.Unknown = append(c.Unknown, check.title+": "+check.missing)
		}
		if len(c.Problems)+len(c.Unknown) == before {
			c.Passed = append(c.Passed, check.title)
		}
	}
	return c
}

// addProblem adds the problem of a result. Results with the same description have a common finding.
func addProblem(c *api.Checkup, r result) {
	f := describe(r)
	i := slices.IndexFunc(c.Problems, func(p api.Finding) bool { return p.Code == f.Code && p.Problem == f.Problem && p.Cause == f.Cause })
	if i < 0 {
		i = len(c.Problems)
		f.Rule, f.State, f.Nodes, f.Others, f.Evidence = r.Test, "cluster", []string{}, []string{}, []string{}
		c.Problems = append(c.Problems, f)
	}
	p := &c.Problems[i]
	if seen := fmt.Sprintf("head %s: %s", r.Head, r.Problem); !slices.Contains(p.Evidence, seen) {
		p.Evidence = append(p.Evidence, seen)
	}
	if r.Node != "" {
		p.Nodes = append(p.Nodes, r.Node)
	}
}

// describe returns the problem of a result with its cause and the commands against it.
func describe(r result) api.Finding {
	if heading, kind, subjects := r.shared(); kind != nil {
		return r.describeShared(heading, kind, subjects)
	}
	finding := func(problem, cause string, remedies ...api.Remedy) api.Finding {
		return api.Finding{Code: r.Test, Problem: problem, Cause: cause, Remedies: remedies}
	}
	switch r.Test {
	case testHeads:
		return finding(fmt.Sprintf("head %s has made no tests", r.Head), "the head is off, or has a problem",
			api.Remedy{Command: "luna status", Effect: "show the problems of the heads"})
	case testRequests:
		port := 67
		if r.Addr.Is6() {
			port = serverPort6
		}
		return finding(fmt.Sprintf("head %s receives no DHCP requests in network %s", r.Head, r.Network),
			fmt.Sprintf("a firewall or DHCP snooping on a switch blocks UDP port %d, or the head cannot open the port", port),
			openPorts(r.Head), showHead(r.Head))
	case testGateway:
		setting := "net.ipv4.ip_forward"
		if r.Addr.Is6() {
			setting = "net.ipv6.conf.all.forwarding"
		}
		return finding(fmt.Sprintf("head %s is the gateway of network %s, but forwards no packets", r.Head, r.Network),
			setting+" is 0, so the nodes reach nothing behind the head",
			api.Remedy{Command: "sysctl -w " + setting + "=1", Effect: "on head " + r.Head + ", and permanently in /etc/sysctl.d. Private addresses also need NAT: see docs/networks.md"},
			api.Remedy{Command: "luna network set " + r.Network + " gateway=ADDRESS", Effect: "or use a router"})
	case testSegment:
		return finding(fmt.Sprintf("the machines of network %s do not get their own addresses", r.Network),
			"the network shares its layer-2 segment with a network that has a DHCP range, but has no DHCP itself",
			api.Remedy{Command: "luna network set " + r.Network + " dhcp=yes", Effect: "answer the known machines of the network"})
	case testTFTP, testHTTP:
		problem := fmt.Sprintf("%s to head %s fails in network %s", strings.ToUpper(r.Test), r.To, r.Network)
		if r.Answered {
			return finding(problem, "the head answers, but cannot serve nodes", showHead(r.To))
		}
		blocked := fmt.Sprintf("TCP port %d", r.Port)
		if r.Test == testTFTP {
			blocked = fmt.Sprintf("UDP port %d, or the answers from UDP ports above 1023", r.Port)
		}
		return finding(problem, fmt.Sprintf("a firewall on head %s or between the heads blocks %s", r.To, blocked), openPorts(r.To), showHead(r.To))
	case testMTU:
		return finding("the MTU is not the same everywhere in network "+r.Network, "an interface or a switch with a smaller MTU drops large packets",
			api.Remedy{Command: fmt.Sprintf("ip link set dev %s mtu %d", r.Device, cmp.Or(r.NodeMTU, 1500)), Effect: "on each head with a different MTU. All switch ports need at least this MTU"})
	}
	return finding("the switch ports are not edge ports of the spanning tree",
		fmt.Sprintf("the switch drops all packets of such a port for %.0f s after link up, so the first DHCP requests of the firmware are lost", r.wait()),
		api.Remedy{Command: "spanning-tree portfast", Effect: "on the switch, for each port of a node. On many switches, the setting is called edge port"})
}

func showHead(head string) api.Remedy {
	return api.Remedy{Command: "luna head show " + head, Effect: "show the problems of the head"}
}

func openPorts(head string) api.Remedy {
	return api.Remedy{Command: "firewall-cmd --permanent --add-service=luna && firewall-cmd --reload", Effect: "open the ports for nodes (with --zone=ZONE if the interface is not in the default zone), on head " + head}
}

// wait returns the time in seconds after link up in which a switch with the spanning tree protocol drops packets: the forward delay
// in each of the states listening and learning.
func (r result) wait() float64 { return 2 * r.Delay.Seconds() }

// differentMTU returns a problem for each interface whose MTU differs from the setting of the network. Without the setting,
// the MTU of the first head in the network counts.
func differentMTU(all []result) (list []result) {
	first := map[string]result{}
	for _, r := range all {
		if r.Test != testInterface {
			continue
		}
		f, ok := first[r.Network]
		switch {
		case r.NodeMTU != 0 && r.MTU != r.NodeMTU:
			r.Test, r.Problem = testMTU, fmt.Sprintf("the MTU of %s is %d, but the nodes get mtu=%d from the network", r.Device, r.MTU, r.NodeMTU)
			list = append(list, r)
		case !ok:
			first[r.Network] = r
		case r.MTU != f.MTU:
			r.Test, r.Problem = testMTU, fmt.Sprintf("the MTU of %s is %d, but %d on head %s", r.Device, r.MTU, f.MTU, f.Head)
			list = append(list, r)
		}
	}
	return list
}

// slowPorts returns a problem for each node whose switch port is no edge port, if a head has received packets of the spanning tree
// protocol.
func slowPorts(all []result, ports []api.PortMAC) (list []result) {
	i := slices.IndexFunc(all, func(r result) bool { return r.Delay > 0 })
	if i < 0 {
		return nil
	}
	r, reported := all[i], false
	for _, p := range ports {
		if p.Node == "" || p.Uplink != "" || p.Edge == nil {
			continue
		}
		if reported = true; !*p.Edge {
			r.Node, r.Problem = p.Node, fmt.Sprintf("switch %s reports ports of nodes that are not edge ports", p.Switch)
			list = append(list, r)
		}
	}
	if !reported {
		r.Error = fmt.Sprintf("the switch uses the spanning tree protocol. Set the ports of all nodes to edge ports (portfast): "+
			"otherwise a node waits %.0f s after link up. The heads can read the ports by SNMP: luna switch add --help", r.wait())
		list = append(list, r)
	}
	return list
}
