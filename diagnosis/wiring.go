package diagnosis

import (
	"strings"
	"syscall"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
)

// wiringRules recognize faults of the networks between the heads and the nodes.
var wiringRules = []rule{
	about(finding.NoRoute, rule{node: lacksRoute}),
	about(finding.HeadHasNodeAddress, rule{fields: addressFields, further: true, apart: true, node: warnedOf(finding.HeadHasNodeAddress)}),
	about(finding.NodeAddressConflict, rule{fields: addressFields + " mac", further: true, apart: true, node: warnedOf(finding.NodeAddressConflict)}),
	about(finding.HeadAddressConflict, rule{}),
	about(finding.HeadHasDeviceAddress, rule{}),
	about(finding.HeadNetmask, rule{}),
	about(finding.KernelLimit, rule{}),
	about(finding.RouterNotManaged, rule{}),
	about(finding.DNSForwarder, rule{}),
}

// warnedOf returns a function that finds a warning whose subject "name" is a node.
func warnedOf(k *finding.Kind) func(*node) *match {
	return func(n *node) *match {
		for _, w := range n.site.warnings {
			if w.Code == k.Code && w.Subjects["name"] == n.Name {
				return &match{values: w.Subjects, evidence: []string{w.String()}}
			}
		}
		return nil
	}
}

// lacksRoute finds a machine that waits for a head without a route. A TFTP server sees the error. A request by HTTP leaves no event.
func lacksRoute(n *node) *match {
	last, waits := n.waits(requestTimeout)
	awaitsAnswer := waits && last.Type != api.EventReport
	if !awaitsAnswer || n.network == nil || isOff(n) != nil {
		return nil
	}
	m := n.request(last).with("head", last.Head).with("prefix", n.network.Prefix.String())
	if last.Failed && strings.Contains(last.Message, syscall.ENETUNREACH.Error()) {
		return m
	}
	for _, w := range n.site.warnings {
		if w.Code == finding.NoRoute.Code && w.Subjects["head"] == last.Head && w.Subjects["network"] == n.network.Name {
			return m
		}
	}
	return nil
}
