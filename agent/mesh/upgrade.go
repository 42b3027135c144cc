package mesh

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// This release works with heads of the previous release. While the cluster has an even older format, the local head serves no nodes,
// and proposes only what leads to the rise of the format. So no other code knows these formats.

// isTooOld reports whether the format of a cluster is older than the previous release. An empty inventory has no format.
func isTooOld(format int) bool { return format > 0 && format < inventory.PreviousFormat }

// helpsUpgrade reports whether a command keeps the heads in contact, or moves a head out of the way.
func helpsUpgrade(c inventory.Command) bool {
	switch c.(type) {
	case inventory.UpdateHead, inventory.AssignDuties, inventory.ChangeHead, inventory.RemoveHead:
		return true
	}
	return false
}

// notUpgraded returns the heads that keep the format from rising: those with an older release, and those whose release is unknown,
// because they do not answer. A removed head counts as long as Raft sends it entries.
func (m *Members) notUpgraded() (older, away []string) {
	var heads []string
	for h := range m.view().Heads() {
		heads = append(heads, h.Name)
	}
	servers, _ := m.peer.Servers() // fails only after the peer was closed
	for _, s := range servers {
		heads = append(heads, s.Name)
	}
	slices.Sort(heads)
	formats := map[string]int{}
	for _, p := range m.peer.Members() {
		if p.State == consensus.Alive {
			formats[p.Name] = p.Format
		}
	}
	formats[m.name] = inventory.FormatVersion
	for _, name := range slices.Compact(heads) {
		if format, isAlive := formats[name]; !isAlive {
			away = append(away, name)
		} else if format < inventory.FormatVersion {
			older = append(older, name)
		}
	}
	return older, away
}

// AllUpgraded reports whether every head announces in gossip that it can read the newest format.
func (m *Members) AllUpgraded() bool {
	older, away := m.notUpgraded()
	return older == nil && away == nil
}

// UnfinishedUpgrade returns an error with the way out if the format of the cluster is too old for the local head.
func (m *Members) UnfinishedUpgrade() error {
	format := m.view().Format()
	if !isTooOld(format) {
		return nil
	}
	var steps []string
	older, away := m.notUpgraded()
	if older != nil {
		steps = append(steps, fmt.Sprintf("stop the older release on %s, and start luna %s there", hostlist.Compress(older), m.version))
	}
	if away != nil {
		steps = append(steps, fmt.Sprintf("start luna %s on %s, or run `luna head remove NAME --force` for a head that is lost for good", m.version, hostlist.Compress(away)))
	}
	return inventory.Errorf(inventory.KindRefused, "cluster", "general", "the upgrade from format %d is not finished, so luna %s boots no nodes and makes no changes: %s",
		format, m.version, cmp.Or(strings.Join(steps, "; "), "all heads are upgraded, so it ends as soon as they have a leader"))
}

// checkUpgrade refuses a command while the format is too old. If no head is missing, the leader is about to raise the format.
func (r *Replica) checkUpgrade(ctx context.Context, c inventory.Command) error {
	if !isTooOld(r.View().Format()) || helpsUpgrade(c) {
		return nil
	}
	if r.members.AllUpgraded() {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		_ = r.WaitFor(ctx, func(inv *inventory.Inventory) bool { return !isTooOld(inv.Format()) }) // the refusal explains a timeout
	}
	return r.members.UnfinishedUpgrade()
}

// snapshotAfterUpgrade takes a snapshot when the format has risen. The next start then applies no entries of old formats, and an
// older release refuses the snapshot with a message, whereas it would panic at an entry.
func (m *Mesh) snapshotAfterUpgrade(ctx context.Context) {
	isOlder := func(inv *inventory.Inventory) bool { return inv.Format() > 0 && inv.Format() < inventory.FormatVersion }
	isNewest := func(inv *inventory.Inventory) bool { return inv.Format() == inventory.FormatVersion }
	if m.WaitFor(ctx, isOlder) == nil && m.WaitFor(ctx, isNewest) == nil {
		m.Peer.RequestSnapshot()
	}
}
