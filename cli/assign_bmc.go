package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// bmcAssignment has the options of luna node assign --by bmc.
type bmcAssignment struct {
	out     *output
	nic     string
	yes     bool
	timeout time.Duration
}

// run gives each node the MAC address from its BMC. A failure affects only one node.
func (a bmcAssignment) run(ctx context.Context, s *session) error {
	results, err := askBMCs(ctx, s, api.PowerRequest{Do: string(bmc.ListPorts), Timeout: a.timeout})
	if err != nil {
		return err
	}
	nodes, err := s.Nodes(ctx, "")
	if err != nil {
		return err
	}
	machines, err := s.Machines(ctx)
	if err != nil {
		return err
	}
	learned := learnPorts(results, nodes, machines, a.nic)
	if len(learned) > 0 || !a.out.isTable() {
		if err := a.out.print(s.stdout(), nonNil(learned), func() *view.Table { return view.LearnedTable(learned) }); err != nil {
			return err
		}
	}
	failed := printFailures(s, results)
	macs := map[string]inventory.MAC{}
	for _, l := range learned {
		macs[l.Node] = l.MAC
	}
	if len(macs) > 0 {
		if err := assignMACs(ctx, s, macs, a.yes); err != nil {
			return err
		}
	} else if failed == nil {
		notices(s, []string{"each node already has an address that its BMC reports"})
	}
	return failed
}

// learnPorts returns the port for each node without a MAC address. The reasons of failures become the errors of the results.
func learnPorts(results []api.PowerResult, nodes []api.Node, machines []api.Machine, nic string) (learned []view.Learned) {
	has, owners, booted := map[string]inventory.MAC{}, map[inventory.MAC]string{}, map[inventory.MAC]bool{}
	for _, n := range nodes {
		has[n.Name], owners[n.MAC] = n.MAC, n.Name
		for _, mac := range n.OtherMACs {
			owners[mac] = n.Name
		}
	}
	for _, m := range machines {
		booted[m.MAC] = m.Firmware != ""
	}
	reporters := map[inventory.MAC][]string{}
	for i, r := range results {
		if r.BMC == nil {
			results[i].BMC = &api.BMCReport{}
		}
		for _, p := range results[i].BMC.Ports {
			reporters[p.MAC] = append(reporters[p.MAC], r.Node)
		}
	}
	for i, r := range results {
		own := has[r.Node]
		if own != "" && strings.HasPrefix(r.Error, released.NoRedfish) { // the node needs no address
			results[i].Error = ""
			continue
		}
		if r.Error != "" || slices.ContainsFunc(r.BMC.Ports, func(p api.BMCPort) bool { return p.MAC == own }) {
			continue
		}
		port, reason, err := choosePort(r.BMC.Ports, booted, nic)
		other := slices.IndexFunc(r.BMC.Ports, func(p api.BMCPort) bool { return owners[p.MAC] != "" })
		switch {
		case own != "":
			err = fmt.Errorf("the node has the MAC address %s, which its BMC does not report: to replace the address, first use `luna node set %s mac=`", own, r.Node)
		case other >= 0:
			mac := r.BMC.Ports[other].MAC
			err = fmt.Errorf("the BMC reports the MAC address %s of node '%s': check the addresses of the BMCs", mac, owners[mac])
		case err == nil && len(reporters[port.MAC]) > 1:
			err = fmt.Errorf("the BMCs of %s report the same MAC address %s: select another port with --nic", hostlist.Compress(reporters[port.MAC]), port.MAC)
		}
		if err != nil {
			results[i].Error = err.Error()
			continue
		}
		l := view.Learned{Node: r.Node, MAC: port.MAC, NIC: port.ID, Reason: reason}
		if r.BMC.Facts != nil {
			l.Serial = r.BMC.Facts.Serial
		}
		learned = append(learned, l)
	}
	return learned
}

// choosePort returns the port from which the machine boots, and the reason. choosePort does not guess, because a node with a wrong
// address does not boot.
func choosePort(ports []api.BMCPort, booted map[inventory.MAC]bool, nic string) (_ api.BMCPort, reason string, _ error) {
	if len(ports) == 0 {
		return api.BMCPort{}, "", errors.New("the BMC reports no network port: some BMCs know the ports only after the machine has been on")
	}
	type rule struct {
		reason string
		fits   func(api.BMCPort) bool
	}
	rules := []rule{
		{"the only port", func(api.BMCPort) bool { return true }},
		{"has tried to boot", func(p api.BMCPort) bool { return booted[p.MAC] }},
		{"the only port with a link", func(p api.BMCPort) bool { return p.Up }},
	}
	problem := "the machine has several ports"
	if nic != "" {
		rules = []rule{{"--nic", func(p api.BMCPort) bool { return strings.EqualFold(p.ID, nic) }}}
		problem = fmt.Sprintf("the machine has no port '%s'", nic)
	}
	for _, r := range rules {
		if fit := slices.DeleteFunc(slices.Clone(ports), func(p api.BMCPort) bool { return !r.fits(p) }); len(fit) == 1 {
			return fit[0], r.reason, nil
		}
	}
	var ids []string
	for _, p := range ports {
		if ids = append(ids, p.ID); p.Up {
			ids[len(ids)-1] += " (link)"
		}
	}
	return api.BMCPort{}, "", fmt.Errorf("%s: select one of %s with --nic", problem, strings.Join(ids, ", "))
}
