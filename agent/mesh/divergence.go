package mesh

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// verifyRate is the number of bytes of the state that a head hashes again in a second. The cost is the same for clusters
// of every size.
const verifyRate = 128 << 10

// divergence finds out whether the state of the local head differs from the state of the remote heads. Each head judges
// only itself.
type divergence struct {
	mesh *Mesh

	damaged atomic.Bool // the records do not match the checksum
	// equal has the result of the last comparison, by remote head. A difference stays known while the head is silent.
	equal atomic.Pointer[map[inventory.ID]bool]

	outvoters atomic.Pointer[[]inventory.ID] // the last result of the function outvoters
	file      outvotersFile
}

func newDivergence(m *Mesh) *divergence {
	d := &divergence{mesh: m}
	d.equal.Store(&map[inventory.ID]bool{})
	d.file.path = filepath.Join(m.Config.DataDir, identity.RaftDir, "outvoted")
	stored := d.file.read()
	d.outvoters.Store(&stored)
	return d
}

// checksumAt returns the checksum of the local state at an applied index, or "" if the checksum is not known.
func (d *divergence) checksumAt(index uint64) string {
	sum, ok := d.mesh.machine.ChecksumAt(index)
	if !ok || sum == 0 { // a head that joins has an empty state
		return ""
	}
	return fmt.Sprintf("%016x", sum)
}

// compare compares the checksum of each remote head with the local checksum at the same index, and applies the result.
func (d *divergence) compare(ctx context.Context, answers map[string]api.HeadStatus) {
	m := d.mesh
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	equal := maps.Clone(*d.equal.Load())
	maps.DeleteFunc(equal, func(_ inventory.ID, same bool) bool { return same })
	var before []inventory.ID
	var compared []comparison
	for _, h := range d.peers() {
		if slices.Contains(*d.outvoters.Load(), h.ID) {
			before = append(before, h.ID)
		}
		if difference, ok := d.difference(ctx, answers[h.Name]); ok {
			equal[h.ID] = difference == 0
			compared = append(compared, comparison{head: h.ID, difference: difference, doubts: answers[h.Name].Diverged})
		}
	}
	now := outvoters(before, compared, d.damaged.Load())
	if err := d.file.write(now); err != nil {
		m.Log.Warn("cannot store the result of the comparison with the other heads", "err", err)
	}
	d.equal.Store(&equal)
	d.outvoters.Store(&now)
	d.apply()
}

// peers returns the remote heads whose state counts. A barred head has admitted that its state is wrong.
func (d *divergence) peers() (heads []*inventory.Head) {
	for h := range d.mesh.View().Heads() {
		if h.Name != d.mesh.Name && !d.mesh.barred(h.Name) {
			heads = append(heads, h)
		}
	}
	return heads
}

// difference returns the checksum of a remote head minus the local checksum, if both are known.
func (d *divergence) difference(ctx context.Context, s api.HeadStatus) (uint64, bool) {
	remote, err := strconv.ParseUint(s.Checksum, 16, 64)
	if err != nil || d.mesh.Peer.WaitApplied(ctx, s.AppliedIndex) != nil {
		return 0, false
	}
	own, ok := d.mesh.machine.ChecksumAt(s.AppliedIndex)
	return remote - own, ok && own != 0
}

// apply sets the standing in Raft and the warning.
func (d *divergence) apply() {
	m := d.mesh
	err := m.Diverged()
	switch {
	case err == nil:
		m.Peer.SetStanding(consensus.Trusted)
	case len(*d.outvoters.Load()) == 0:
		m.Peer.SetStanding(consensus.Doubted)
	default:
		m.Peer.SetStanding(consensus.Barred)
	}
	if m.Warnings.Set("state", err) && err != nil {
		m.Log.Error("the state of this head has diverged", "err", err)
	}
}

// Diverged returns an error with the remedy if the state of the local head may be wrong. A removed head does not count any
// more, so a repair has an effect before the next comparison.
func (m *Mesh) Diverged() error {
	d := m.divergence
	compared := *d.equal.Load()
	peers := d.peers()
	equal := 1
	var others, majority []string
	for _, h := range peers {
		if slices.Contains(*d.outvoters.Load(), h.ID) {
			majority = append(majority, h.Name)
		}
		if same, ok := compared[h.ID]; same {
			equal++
		} else if ok {
			others = append(others, h.Name)
		}
	}
	if len(majority) > 0 {
		return judge(m.Name, 1+len(peers), 0, majority, d.damaged.Load())
	}
	return judge(m.Name, 1+len(peers), equal, others, d.damaged.Load())
}

// judge returns the warning for a head, or nil. equal is the number of heads with the same state, including the head,
// or 0 if the head is outvoted. others are the heads with a different state.
func judge(head string, heads, equal int, others []string, damaged bool) error {
	remedy := fmt.Sprintf("run `luna leave` on '%s', then `luna join` with a token of `luna head invite` from another head", head)
	switch {
	case damaged && heads == 1:
		return fmt.Errorf("the inventory in memory has diverged from its checksum: restart the agent of '%s', and compare `luna export` with your last export", head)
	case damaged:
		return fmt.Errorf("the inventory in memory has diverged from its checksum: %s", remedy)
	case equal > len(others):
		return nil
	case equal > 0:
		remedy = "no majority shows which head is right. Compare `luna export` on the heads. If this head is wrong, " + remedy
	}
	return fmt.Errorf("the inventory has diverged, and differs from that of %s: %s", strings.Join(others, ", "), remedy)
}

// verify hashes all records again and again. The checksum follows only commands, so the comparison with remote heads
// misses a record that a bug or a hardware fault has changed in memory.
func (d *divergence) verify(ctx context.Context) {
	for Sleep(ctx, clockInterval) {
		inv, sum := d.mesh.machine.Checksum()
		if records, complete := hashSlowly(inv, d.mesh.View, func() bool { return Sleep(ctx, time.Second) }); complete {
			d.damaged.Store(records != sum)
		}
	}
}

// hashSlowly returns the checksum of the records, with a pause after each verifyRate bytes. hashSlowly gives up after
// changes of many nodes, because the old nodes would stay in memory beside the present nodes for minutes.
func hashSlowly(inv *inventory.Inventory, present func() *inventory.Inventory, pause func() bool) (sum uint64, complete bool) {
	hashed := 0
	for hash, size := range inv.Hashes() {
		sum += hash
		for hashed += size; hashed >= verifyRate; hashed -= verifyRate {
			if _, few := present().NodesChangedSince(inv); !few || !pause() {
				return 0, false
			}
		}
	}
	return sum, true
}
