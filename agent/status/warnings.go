package status

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

// setWarnings stores the warnings as texts, and as findings with their codes.
func setWarnings(s *api.ClusterStatus, lists ...[]finding.Warning) {
	all := slices.Concat(lists...)
	s.Warnings = finding.Texts(all)
	s.Findings = finding.Fold(all)
}

// headWarnings describes the problems of the heads.
func (r *Reporter) headWarnings(s api.ClusterStatus) (all []finding.Warning) {
	for _, h := range s.Heads {
		if kind, text := absence(h, s.Asked); kind != nil {
			all = append(all, finding.From(h.Name, kind.New(text, nil)))
		}
		all = append(all, h.Findings...)
	}
	if err := r.mesh.UnfinishedUpgrade(); err != nil {
		all = append(all, finding.New("upgrade-unfinished", err.Error(), nil))
	}
	if s.Leader == "" {
		all = append(all, finding.NoQuorum.New("there is no leader, so nothing can be changed: "+r.mesh.WhyNoChange(), nil))
	}
	return all
}

// absence returns why a head takes no part in changes, or nil.
func absence(h api.Head, asked string) (_ *finding.Kind, text string) {
	since := h.Since.Local().Format(time.DateTime)
	switch {
	case h.State == string(consensus.Failed) && h.Since.IsZero():
		return finding.HeadFailed, fmt.Sprintf("has not answered since the agent of %s started", asked)
	case h.State == string(consensus.Failed):
		return finding.HeadFailed, "does not answer since " + since
	case h.State == string(consensus.Left):
		return finding.HeadFailed, fmt.Sprintf("its agent was stopped at %s, and its vote still counts", since)
	case h.CutOff > 0:
		return finding.HeadCutOff, fmt.Sprintf("has no contact to a leader for %.0f s: it accepts no changes, and still boots known nodes", h.CutOff)
	}
	return nil, ""
}

// vacantDuties describes the networks in which no head answers DHCP.
func vacantDuties(duties []api.DutyStatus) (all []finding.Warning) {
	for _, d := range duties {
		if d.Holder == "" {
			text := fmt.Sprintf("no head answers DHCP on network '%s': each head with an address there is off or drained", d.On)
			all = append(all, finding.NoDHCPHead.New(text, finding.Subjects{"network": d.On}))
		}
	}
	return all
}

// fullPools describes the networks without a free address for unknown machines.
func fullPools(inv *inventory.Inventory) []finding.Warning {
	var full []finding.Warning
	for n := range inv.Networks() {
		if !n.Range.IsZero() && fsm.CheckPool(inv, n, inventory.LeaseAddress{}, 0, inv.Clock()) != nil {
			text := fmt.Sprintf("every address of the DHCP range %s of network '%s' is leased: machines that are not in the inventory cannot boot. Leases expire after %d minutes. To set a larger range: luna network set %s dhcp_range=START-END",
				n.Range, n.Name, mesh.LeaseTime/time.Minute, n.Name)
			full = append(full, finding.PoolFull.New(text, finding.Subjects{"network": n.Name, "range": n.Range.String()}))
		}
	}
	return full
}

// failedRedeployments names the nodes that have not returned healthy. Their state can be up.
func failedRedeployments(inv *inventory.Inventory) []finding.Warning {
	var names []string
	for n := range inv.Nodes() {
		isInUse := !state.StatusOf(inv, n).Off && !n.InMaintenance()
		if isInUse && state.IsRejected(inv, n) {
			names = append(names, n.Name)
		}
	}
	if names == nil {
		return nil
	}
	nodes := hostlist.Compress(names)
	w := finding.New("failed-redeployment", "the redeployment of "+nodes+" has failed", finding.Subjects{"nodes": nodes})
	return []finding.Warning{finding.EndingWith(w, "luna why "+nodes)}
}

// expiringCredentials describes the credentials with an end within 30 days and without a successor of the same name and role.
func expiringCredentials(inv *inventory.Inventory, now time.Time) []finding.Warning {
	last := map[string]*inventory.Credential{}
	for c := range inv.Credentials() {
		owner := c.Name + " " + c.Role
		if before, ok := last[owner]; !c.Outdated && (!ok || c.Expires.After(before.Expires)) {
			last[owner] = c
		}
	}
	var list []finding.Warning
	for _, owner := range slices.Sorted(maps.Keys(last)) {
		if c := last[owner]; now.Before(c.Expires) && now.AddDate(0, 0, 30).After(c.Expires) {
			text := fmt.Sprintf("the credential of '%s' expires at %s: make a new one with `luna credential add %s --role %s`, or end this warning with `luna credential revoke %[1]s`, which revokes all credentials of this name", c.Name, c.Expires.Format(time.DateOnly), c.Name, c.Role)
			list = append(list, finding.New("credential-expires", text, finding.Subjects{"name": c.Name, "role": c.Role}))
		}
	}
	return list
}
