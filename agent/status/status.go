// Package status describes the cluster to people: heads, nodes, images and problems.
package status

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/addresses"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

// Reporter answers the requests for the status.
type Reporter struct {
	mesh   *mesh.Mesh
	faults *settings.Cache
}

// New returns a Reporter.
func New(m *mesh.Mesh) *Reporter { return &Reporter{m, new(settings.Cache)} }

// FreeCaches frees the results for earlier inventories as soon as they are of no use, until ctx ends.
func FreeCaches(ctx context.Context, r *Reporter) error {
	for {
		changed := r.mesh.Changed()
		r.faults.Release(r.mesh.Present())
		outdated.Release(r.mesh.Present())
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// Progress returns the running downloads of the nodes, from every head.
func (r *Reporter) Progress(ctx context.Context) map[string]state.Progress {
	return progressIn(r.mesh.AskAll(ctx))
}

// progressIn returns the running downloads in the answers of the heads.
func progressIn(answers map[string]api.HeadStatus) map[string]state.Progress {
	all := map[string]state.Progress{}
	for _, s := range answers {
		for node, p := range s.Progress {
			if known, ok := all[node]; !ok || p.Age < known.Age {
				all[node] = p
			}
		}
	}
	return all
}

// Heads returns every head, as seen from the local head.
func (r *Reporter) Heads(ctx context.Context) ([]api.Head, error) {
	m := r.mesh
	answers := m.AskAll(ctx)
	members := map[string]consensus.Member{}
	for _, p := range m.Peer.Members() {
		members[p.Name] = p
	}
	servers, err := m.Peer.Servers()
	if err != nil {
		return nil, err
	}
	leader, clocks := m.Leader(), m.Clocks.Of(slices.Collect(maps.Keys(answers)))
	wrongClocks := mesh.WrongClocks(clocks)
	inv := m.Present()
	heads := []api.Head{}
	for h := range inv.Heads() {
		s, answered := answers[h.Name]
		w := api.Head{
			Name: h.Name, Address: h.Address, Addresses: append([]netip.Prefix{}, h.Addresses...), Version: h.Version, Joined: h.Joined, Leader: h.Name == leader,
			State: string(consensus.Failed), Role: "joining", AppliedIndex: s.AppliedIndex, Networks: []string{},
			Drained: h.Drained, Witness: h.Witness, Weight: max(1, h.Weight), CutOff: s.CutOff,
			ClockAhead: clocks[h.Name].Ahead.Seconds(), Disks: append([]api.Disk{}, s.Disks...), Findings: slices.Clone(s.Findings),
		}
		if text := wrongClocks[h.Name]; text != "" {
			w.Findings = append(w.Findings, finding.From(h.Name, finding.HeadClock.New(text, nil)))
		}
		if p, ok := members[h.Name]; ok {
			w.State, w.Since = string(p.State), p.Since
		}
		if i := slices.IndexFunc(servers, func(s consensus.Server) bool { return s.Name == h.Name }); i >= 0 {
			w.Role = "nonvoter"
			if servers[i].Voter {
				w.Role = "voter"
			}
		}
		if w.State == string(consensus.Alive) { // the next leader takes the duties of a failed head
			w.Networks = append(w.Networks, NetworksOf(inv, h)...)
			if !answered {
				text := fmt.Sprintf("is alive, but has not answered head '%s' within %s: check its clock, its firewall (port %d) and its log", m.Name, mesh.StatusTimeout, h.APIPort)
				w.Findings = append(w.Findings, finding.From(h.Name, finding.HeadCutOff.New(text, nil)))
			}
		}
		w.Warnings = []string{}
		for _, f := range w.Findings {
			w.Warnings = append(w.Warnings, f.Text)
		}
		heads = append(heads, w)
	}
	return heads, nil
}

// NetworksOf returns the networks with the head as the DHCP holder.
func NetworksOf(inv *inventory.Inventory, h *inventory.Head) (networks []string) {
	for n := range inv.Networks() {
		if n.Duty.Holder == h.ID && n.ServesDHCP() {
			networks = append(networks, n.Name)
		}
	}
	return networks
}

// SwitchesOf returns the number of switches that the head polls.
func SwitchesOf(inv *inventory.Inventory, h *inventory.Head) (n int) {
	for w := range inv.Switches() {
		if w.Duty.Holder == h.ID && w.HasLogin() {
			n++
		}
	}
	return n
}

// Status returns the state of the whole cluster, and the known problems.
func (r *Reporter) Status(ctx context.Context) (api.ClusterStatus, error) {
	m := r.mesh
	heads, err := r.Heads(ctx)
	if err != nil {
		return api.ClusterStatus{}, err
	}
	inv, now := m.Present(), m.Clocks.Now()
	answers := m.AskAll(ctx)
	nodes, votes := reviewNodes(inv, now, progressIn(answers)), m.Votes()
	s := api.ClusterStatus{
		Asked: m.Name, Format: inv.Format(), Heads: heads, Duties: dutiesOf(inv), Images: imagesOf(inv), Leader: m.Leader(),
		Nodes: nodes.counts, Problems: nodes.list(), Service: nodes.service, Maintenance: nodes.maintenance,
		Voters: len(votes.All), Alive: len(votes.Fit), Quorum: len(votes.All)/2 + 1, Rollouts: rolloutsIn(answers),
	}
	pendingWipes := erasure.PendingWipes(inv)
	for _, erases := range slices.Sorted(maps.Keys(pendingWipes)) {
		s.PendingWipes = append(s.PendingWipes, api.ArmedNodes{Nodes: pendingWipes[erases], Erases: erases})
	}
	waiting := map[netip.Addr]bool{} // an address has an entry for each of its earlier machines
	for r := range inv.RetiredAddresses() {
		if r.Node != "" && inv.Held() { // the other entries wait for the end of a lease, or for a moment
			waiting[r.Addr] = true
		}
	}
	s.Waiting = len(waiting)
	if c, ok := inv.Cluster(); ok {
		s.Cluster = c.UUID
	}
	s.Settings = settingsOf(inv, nodes.states)
	s.FileDrafts = lists.Map(inv.FileDrafts(), func(d inventory.FileDraft) string { return d.Name })
	problems, advice := r.faults.Status(inv)
	setWarnings(&s, r.headWarnings(s), vacantDuties(s.Duties), fullPools(inv), addresses.Waits(inv),
		failedChanges(inv, now), failedRedeployments(inv), problems, expiringCredentials(inv, now))
	s.Advice = append([]string{}, advice...)
	s.Advice = append(s.Advice, addresses.Status(inv)...)
	s.Advice = append(s.Advice, waitingNetboots(inv)...)
	return s, nil
}

// dutiesOf lists the DHCP duties.
func dutiesOf(inv *inventory.Inventory) []api.DutyStatus {
	duties := []api.DutyStatus{}
	for n := range inv.Networks() {
		if !n.ServesDHCP() {
			continue
		}
		d := api.DutyStatus{Duty: "dhcp", On: n.Name, Epoch: n.Duty.Epoch}
		if h, ok := inv.HeadByID(n.Duty.Holder); ok {
			d.Holder = h.Name
		}
		duties = append(duties, d)
	}
	return duties
}

// imagesOf lists the osimages with the version for nodes, and the holders of the version.
func imagesOf(inv *inventory.Inventory) []api.ImageStatus {
	images, uses := []api.ImageStatus{}, history.Uses(inv, inv.Nodes())
	for o := range inv.OSImages() {
		s := api.ImageStatus{Name: o.Name, Heads: []string{}, Missing: []string{}}
		if c, ok := inv.Cluster(); ok {
			s.Replicas = c.Replicas
		}
		for v := range inv.VersionsOf(o.ID) {
			s.Outdated = append(s.Outdated, uses[v.ID].Outdated...)
		}
		s.Outdated = slices.DeleteFunc(s.Outdated, func(name string) bool {
			n, _ := inv.Node(name)
			return n.InMaintenance()
		})
		hostlist.Sort(s.Outdated)
		if v, ok := inv.Draft(o.NewGroup()); ok && canary.NotPassedBy(inv, v.ID) == "" {
			s.Draft = v.ID
			s.DraftText = canary.Describe(v)
			s.DraftGroup = unpinnedGroup(inv, o.ID)
		}
		if v, ok := inv.BootVersion(o.ID); ok {
			s.Version = v.ID
			for h := range inv.Heads() {
				if slices.Contains(v.Holders, h.ID) && !h.Witness {
					s.Heads = append(s.Heads, h.Name)
				} else if !h.Witness {
					s.Missing = append(s.Missing, h.Name)
				}
			}
		}
		images = append(images, s)
	}
	return images
}

// unpinnedGroup returns the name of a group of an osimage that has a node without a pin, or "".
func unpinnedGroup(inv *inventory.Inventory, image inventory.ID) string {
	for _, g := range inv.GroupsOf(image) {
		for n := range inv.NodesOf(g.ID) {
			if _, isPinned := inventory.PinOf(g, n); !isPinned {
				return g.Name
			}
		}
	}
	return ""
}
