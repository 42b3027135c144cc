package doctor

import (
	"fmt"
	"strconv"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
)

// shared returns the heading, the kind and the subjects of a problem that the status and luna why also know. The kind is nil for the
// problems that only luna doctor finds.
func (r result) shared() (heading string, _ *finding.Kind, _ finding.Subjects) {
	addr := r.Addr.String()
	switch r.Test {
	case testNetmask:
		own := "another prefix length"
		if r.Own.IsValid() {
			own = r.Own.String()
		}
		subjects := finding.Subjects{"head": r.Head, "address": own, "network": r.Network, "prefix": r.Prefix.String()}
		return fmt.Sprintf("the netmask of head %s differs from that of network %s", r.Head, r.Network), finding.HeadNetmask, subjects
	case testRoute:
		subjects := finding.Subjects{"head": r.Head, "network": r.Network, "prefix": r.Prefix.String()}
		return subjects.Fill(finding.NoRoute.Heading), finding.NoRoute, subjects
	case testLimits:
		subjects := finding.Subjects{
			"head": r.Head, "setting": r.Setting, "value": strconv.Itoa(r.Limit), "needed": strconv.Itoa(r.Needed),
			"advised": strconv.Itoa(2 * r.Needed),
		}
		return subjects.Fill(finding.KernelLimit.Heading), finding.KernelLimit, subjects
	case testConflict:
		kind, subjects := r.conflict()
		return "address conflict at " + addr, kind, subjects.With("address", addr)
	case testForwarder:
		subjects := finding.Subjects{"server": addr}
		return subjects.Fill(finding.DNSForwarder.Heading), finding.DNSForwarder, subjects
	case testDHCP:
		subjects := finding.Subjects{"network": r.Network, "server": addr}
		return fmt.Sprintf("a foreign DHCP server answers in network %s: %s", r.Network, addr), finding.ForeignDHCP, subjects
	case testRouters:
		return fmt.Sprintf("the router %s does not announce DHCPv6 in network %s", addr, r.Network), finding.RouterNotManaged, finding.Subjects{"router": addr}
	case testClocks:
		return "the clocks of the heads differ", finding.HeadClock, finding.Subjects{"head": r.Head}
	}
	return "", nil, nil
}

func (r result) conflict() (*finding.Kind, finding.Subjects) {
	switch {
	case r.Taken && r.Node != "":
		return finding.HeadHasNodeAddress, finding.Subjects{"head": r.Head, "name": r.Node}
	case r.Taken:
		return finding.HeadHasDeviceAddress, finding.Subjects{"head": r.Head, "device": r.Holder}
	case r.OfHead:
		return finding.HeadAddressConflict, finding.Subjects{"head": r.Head, "macs": r.MACs}
	case r.Node != "" && r.MACs != "":
		return finding.NodeAddressConflict, finding.Subjects{"name": r.Node, "macs": r.MACs}
	}
	return finding.AddressConflict, finding.Subjects{"holder": r.Holder}
}

// describeShared is describe for a problem that has a kind.
func (r result) describeShared(heading string, kind *finding.Kind, subjects finding.Subjects) api.Finding {
	var remedies []api.Remedy
	for _, a := range subjects.Remedies(kind.Remedies) {
		showsEvidence := a.Command == finding.Doctor || a.Command == finding.Status // the finding has it
		needsIPv4 := a.Command == finding.IgnoreARP && !r.Addr.Is4()
		if !showsEvidence && !needsIPv4 {
			remedies = append(remedies, api.Remedy{Command: a.Command, Effect: a.Effect})
		}
	}
	return api.Finding{Code: kind.Code, Problem: heading, Cause: subjects.Fill(kind.Cause), Remedies: remedies}
}

// warningsIn returns the problems of results as warnings of a head. Each of their tests must have a kind.
func warningsIn(list []result) (all []finding.Warning) {
	for _, r := range list {
		if r.Problem != "" {
			_, kind, subjects := r.shared()
			all = append(all, kind.New(r.Problem, subjects))
		}
	}
	return finding.Sorted(all)
}
