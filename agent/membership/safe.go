package membership

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// maxLag is the largest number of missing log entries of an up-to-date head. Heads apply 1,000 entries in a
// few seconds.
const maxLag = 1000

// Safe reports whether a head can be stopped now without harm.
func (h *Manager) Safe(ctx context.Context, name string) (api.Safety, error) {
	m := h.mesh
	head, err := h.find(name)
	if err != nil {
		return api.Safety{}, err
	}
	s := api.Safety{Head: name, Reasons: []string{}, Notes: []string{}}
	answers := m.AskAll(ctx)
	available := func(other string) bool { return m.Serves(other) && mesh.Connected(other, answers) }
	s.Reasons = append(s.Reasons, slices.Concat(votesWithout(m.Votes(), name, false, answers), lagging(name, answers),
		imagesOnlyOn(m.View(), head, available), h.installersOnlyOn(head, answers), h.networksOnlyOn(head, answers), settingsWith(m.View(), head, false))...)
	status, answered := answers[name]
	switch {
	case !answered:
		s.Notes = append(s.Notes, fmt.Sprintf("head '%s' does not answer: nodes may still boot from it", name))
	case len(status.Booting) > 0:
		s.Reasons = append(s.Reasons, fmt.Sprintf("%s boots from it now", hostlist.Compress(status.Booting)))
	case status.Transfers > 0:
		s.Reasons = append(s.Reasons, fmt.Sprintf("it serves %s now", plural.Count(status.Transfers, "download", "downloads")))
	}
	switch m.Leader() {
	case "":
		s.Reasons = append(s.Reasons, "no head leads: "+m.WhyNoChange())
	case name:
		s.Notes = append(s.Notes, "it leads: changes wait about a second for a new leader. After a drain, they do not wait")
	}
	if !head.Drained && !head.Witness {
		s.Notes = append(s.Notes, fmt.Sprintf("it is not drained: run `luna head drain %s` first", name))
	}
	s.Safe = len(s.Reasons) == 0
	return s, nil
}

// votesWithout explains a missing majority of the voters without the given head. The head is off for a while,
// or removed for good. Only responsive voters count. A diverged voter counts only for the removal of
// another diverged head, which is a step of the repair.
func votesWithout(v mesh.Votes, name string, removed bool, answers map[string]api.HeadStatus) []string {
	if !slices.Contains(v.All, name) {
		return nil
	}
	others := func(names []string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(voter string) bool { return voter == name })
	}
	fit, unfit, away := others(v.Fit), others(v.Unfit), others(v.Away)
	repair := removed && answers[name].Diverged
	unusable := slices.DeleteFunc(slices.Clone(fit), func(voter string) bool {
		return mesh.Connected(voter, answers) && (repair || !answers[voter].Diverged)
	})
	votes := len(v.All)
	if removed {
		votes--
	}
	count, need := len(fit)-len(unusable), votes/2+1
	if count >= need || votes == 0 && !removed {
		return nil
	}
	if votes == 0 || votes == 1 && !removed {
		return []string{"it is the only voter: without it nothing can be changed"}
	}
	var missing []string
	if len(away) == 1 {
		missing = append(missing, away[0]+" is away")
	} else if len(away) > 1 {
		missing = append(missing, hostlist.Compress(away)+" are away")
	}
	if len(unfit) > 0 {
		missing = append(missing, hostlist.Compress(unfit)+" cannot write to disk")
	}
	for _, voter := range unusable {
		switch s, answered := answers[voter]; {
		case !answered:
			missing = append(missing, voter+" is alive, but does not answer")
		case s.CutOff > 0:
			missing = append(missing, fmt.Sprintf("%s has no contact to a leader for %.0f s", voter, s.CutOff))
		default:
			missing = append(missing, "the inventory of "+voter+" has diverged")
		}
	}
	text := fmt.Sprintf("without it %d of %d %s available, and changes need %d", count, votes, plural.Form(votes, "voter is", "voters are"), need)
	if len(missing) > 0 {
		text += " (" + strings.Join(missing, ", ") + ")"
	}
	return []string{text}
}

// lagging describes the remote heads with many missing log entries.
func lagging(name string, answers map[string]api.HeadStatus) []string {
	newest := uint64(0)
	for _, s := range answers {
		newest = max(newest, s.AppliedIndex)
	}
	var list []string
	for _, other := range slices.Sorted(maps.Keys(answers)) {
		if lag := newest - answers[other].AppliedIndex; other != name && lag > maxLag {
			list = append(list, fmt.Sprintf("head '%s' is still catching up: %s behind", other, plural.Count(int(lag), "change", "changes")))
		}
	}
	return list
}

// installersOnlyOn describes the architectures for which a head has an installer, and every other available head lacks one.
func (h *Manager) installersOnlyOn(head *inventory.Head, answers map[string]api.HeadStatus) (list []string) {
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(answers)), func(other string) bool {
		return other == head.Name || !h.mesh.Serves(other) || !mesh.Connected(other, answers)
	})
	lacking := map[string][]string{} // by architecture
	for _, name := range append(others, head.Name) {
		for _, w := range answers[name].Findings {
			if w.Code == finding.InstallerMissing {
				lacking[w.Subjects["arch"]] = append(lacking[w.Subjects["arch"]], name)
			}
		}
	}
	for _, arch := range slices.Sorted(maps.Keys(lacking)) {
		if !head.Witness && slices.Equal(lacking[arch], others) {
			list = append(list, fmt.Sprintf("no other available head has an installer for %s: see luna status", arch))
		}
	}
	return list
}

// imagesOnlyOn describes the image versions and the netboot entries without a second available holder.
func imagesOnlyOn(inv *inventory.Inventory, h *inventory.Head, available func(head string) bool) []string {
	var list []string
	isOther := func(other *inventory.Head) bool { return other.ID != h.ID && available(other.Name) }
	isSelf := func(other *inventory.Head) bool { return other.ID == h.ID }
	for entry := range inv.Netboots() {
		files := entry.AllFiles()
		holders := inv.HoldersOf(files...)
		if len(files) > 0 && slices.ContainsFunc(holders, isSelf) && !slices.ContainsFunc(holders, isOther) {
			list = append(list, fmt.Sprintf("no other available head holds the files of netboot entry '%s'", entry.Name))
		}
	}
	for v := range inv.Versions() {
		if !slices.Contains(v.Holders, h.ID) {
			continue
		}
		o, _ := inv.OSImageByID(v.Image)
		var others []string
		for _, id := range v.Holders {
			if other, ok := inv.HeadByID(id); ok && id != h.ID {
				others = append(others, other.Name)
			}
		}
		switch {
		case slices.ContainsFunc(others, available):
		case len(others) == 0:
			list = append(list, fmt.Sprintf("no other head holds version %s of osimage '%s'", v.ID, o.Name))
		default:
			list = append(list, fmt.Sprintf("the only other copy of version %s of osimage '%s' is on %s, which is not available", v.ID, o.Name, hostlist.Compress(others)))
		}
	}
	return list
}

// settingsWith describes the networks whose gateway or name server is the head. One of several name servers may be off for a
// while, so such a name server counts only for a removal.
func settingsWith(inv *inventory.Inventory, h *inventory.Head, removal bool) (list []string) {
	for n := range inv.Networks() {
		if n.Gateway != nil && h.Has(*n.Gateway) {
			list = append(list, fmt.Sprintf("it is the gateway (%s) of network '%s', and the nodes would lose their default route: luna network set %s gateway=ADDRESS", n.Gateway, n.Name, n.Name))
		}
		if i := slices.IndexFunc(n.DNS, h.Has); i >= 0 && (removal || len(n.DNS) == 1) {
			list = append(list, fmt.Sprintf("the nodes of network '%s' use the head as name server: luna network set %s nameservers-=%s", n.Name, n.Name, n.DNS[i]))
		}
	}
	return list
}

// networksOnlyOn describes the networks without a second available head for DHCP.
func (h *Manager) networksOnlyOn(head *inventory.Head, answers map[string]api.HeadStatus) []string {
	inv := h.mesh.View()
	var list []string
	for n := range inv.Networks() {
		if _, on := head.AddressIn(n.Prefix); !n.ServesDHCP() || !on {
			continue
		}
		available := false
		for o := range inv.Heads() {
			_, on := o.AddressIn(n.Prefix)
			available = available || on && o.ID != head.ID && h.mesh.Able(o.Name) && mesh.Connected(o.Name, answers)
		}
		if !available {
			list = append(list, fmt.Sprintf("no other available head can answer DHCP on network '%s'", n.Name))
		}
	}
	return list
}
