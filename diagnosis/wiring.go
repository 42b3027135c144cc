package diagnosis

import (
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/text/lazyregexp"
)

// The warnings about the addresses, the routes and the name servers of the heads.
var (
	warnsOfRoute    = lazyregexp.New(`^(?P<head>\S+): no route leads to network '(?P<network>[^']+)' \((?P<prefix>[^)]+)\)`)
	warnsOfConflict = lazyregexp.New(`answers? for the address (?P<address>\S+) of node '(?P<name>[^']+)': (?P<macs>.*)`)
	warnsOfHead     = lazyregexp.New(`^head '(?P<head>[^']+)' has the address (?P<address>\S+), which belongs to node '(?P<name>[^']+)'`)
)

const findPort = "find the switch ports of the machines"

// wiringRules recognize faults of the networks between the heads and the nodes.
var wiringRules = []rule{
	{
		name: "no-route", node: lacksRoute, warning: warnsOfRoute,
		heading:  "head {head} has no route to network {network}",
		cause:    "head {head} has no route to network {network} ({prefix}). DHCP works through the relay, but no file reaches the machines",
		remedies: try("ip route add {prefix} via ROUTER", "on head {head}, and add the route to its permanent network settings"),
	},
	{
		name: "head-has-node-address", fields: addressFields, further: true, apart: true, node: warnedOf(warnsOfHead), warning: warnsOfHead,
		heading: "head {head} uses the address of a node",
		cause:   "address conflict: head {head} has the address {address} of node {name}",
		remedies: try(
			"ip address", "find the address on head {head}, and give the head another one",
			"luna node show {name}", "if the head is to keep the address: find the interface of the node, and give it a free address"),
	},
	{
		name: "node-address-conflict", fields: addressFields + " mac", further: true, apart: true, node: warnedOf(warnsOfConflict), warning: warnsOfConflict,
		heading: "another machine uses the address of node {name}",
		cause:   "address conflict: another machine uses the address {address} of node {name}. The answers come from {macs}",
		remedies: try(
			"luna cluster listmacs", findPort+", and switch the other machine off or change its address",
			"sysctl net.ipv4.conf.all.arp_ignore=1", "on the node, only if the answers come from two of its own cards"),
	},
	{
		name: "head-address-conflict", warning: lazyregexp.New(`answers? for the address (?P<address>\S+) of head '(?P<head>[^']+)': (?P<macs>.*)`),
		heading:  "another machine uses the address of head {head}",
		cause:    "address conflict: another machine uses the address {address} of head {head}. The answers come from {macs}",
		remedies: try("luna cluster listmacs", findPort+", and switch the other machine off or change its address"),
	},
	{
		name: "head-has-device-address", warning: lazyregexp.New(`^head '(?P<head>[^']+)' has the address (?P<address>\S+), which belongs to (?P<device>(switch|otherdev) '[^']+')`),
		heading:  "head {head} uses the address of {device}",
		cause:    "address conflict: head {head} has the address {address} of {device}",
		remedies: try("ip address", "find the address on head {head}, and give the head or the device another one"),
	},
	{
		name: "head-netmask", warning: lazyregexp.New(`^head '(?P<head>[^']+)' has the address (?P<address>\S+), but network '(?P<network>[^']+)' is (?P<prefix>\S+)\. `),
		heading: "the netmask of head {head} is wrong",
		cause:   "the netmask of head {head} is wrong: the head has {address}, but network {network} is {prefix}",
		remedies: try(
			"ip address", "find the address on head {head}, and give it the prefix length of the network",
			"luna network set {network} network=ADDRESS/LENGTH --dry-run", "if the head is right: show what a correction of the network changes"),
	},
	{
		name: "router-not-managed", warning: lazyregexp.New(`the IPv6 router (?P<router>\S+) advertises without the managed flag`),
		heading: "the IPv6 router does not set the managed flag",
		cause:   "the advertisements of the IPv6 router {router} lack the managed flag, so iPXE does not ask the heads for an address",
		remedies: try(
			"ipv6 nd managed-config-flag", "on the router, for the interface of the nodes. In radvd.conf, the setting is AdvManagedFlag on",
			"luna doctor", "show the MAC address of the router"),
	},
	{
		name: "dns-forwarder", warning: lazyregexp.New(`^\S+: the DNS forwarder (?P<server>\S+) does not answer`),
		heading: "the DNS forwarder {server} does not answer",
		cause:   "the DNS forwarder {server} does not answer, so names outside the cluster resolve slowly or not at all",
		remedies: try(
			"dig @{server} . NS", "on a head: test the server, the route and the firewall",
			"luna cluster set dns_forwarders=ADDRESS", "use other name servers"),
	},
}

// warnedOf returns a function that finds a warning whose group "name" is the name of a node.
func warnedOf(pattern *lazyregexp.Regexp) func(*node) *match {
	return func(n *node) *match {
		for _, m := range n.site.warnings(pattern) {
			if m.values["name"] == n.Name {
				return m
			}
		}
		return nil
	}
}

// warnings returns the warnings of the cluster that fit a pattern.
func (s *site) warnings(pattern *lazyregexp.Regexp) []*match {
	found, known := s.byPattern[pattern]
	if known {
		return found
	}
	for _, text := range s.Cluster.Warnings {
		if m := named(pattern, text); m != nil {
			m.evidence = []string{text}
			found = append(found, m)
		}
	}
	s.byPattern[pattern] = found
	return found
}

// lacksRoute finds a machine that waits for a head without a route. A TFTP server sees the error. A request by HTTP leaves no event.
func lacksRoute(n *node) *match {
	last, waits := n.waits(requestTimeout)
	awaitsAnswer := waits && last.Type != api.EventReport
	if !awaitsAnswer || n.network == nil || isOff(n) != nil {
		return nil
	}
	m := n.request(last).with("head", last.Head).with("prefix", n.network.Prefix.String())
	if last.Failed && strings.Contains(last.Message, "network is unreachable") {
		return m
	}
	for _, warning := range n.site.warnings(warnsOfRoute) {
		if warning.values["head"] == last.Head && warning.values["network"] == n.network.Name {
			return m
		}
	}
	return nil
}
