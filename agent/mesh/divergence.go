package mesh

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/api"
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
}

func newDivergence(m *Mesh) *divergence {
	d := &divergence{mesh: m}
	d.equal.Store(&map[inventory.ID]bool{})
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

// compare compares the checksum of each remote head with the local checksum at the same index, and sets the warning.
func (d *divergence) compare(ctx context.Context, answers map[string]api.HeadStatus) {
	m := d.mesh
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	equal := maps.Clone(*d.equal.Load())
	maps.DeleteFunc(equal, func(_ inventory.ID, same bool) bool { return same })
	for h := range m.View().Heads() {
		if s := answers[h.Name]; h.Name != m.Name && s.Checksum != "" && m.Peer.WaitApplied(ctx, s.AppliedIndex) == nil {
			if own := d.checksumAt(s.AppliedIndex); own != "" {
				equal[h.ID] = own == s.Checksum
			}
		}
	}
	d.equal.Store(&equal)
	if err := m.Diverged(); m.Warnings.Set("state", err) && err != nil {
		m.Log.Error("the state of this head has diverged", "err", err)
	}
}

// Diverged returns an error with the remedy if the state of the local head may be wrong. A removed head does not count any
// more, so a repair has an effect before the next comparison.
func (m *Mesh) Diverged() error {
	compared := *m.divergence.equal.Load()
	heads, equal, others := 0, 1, []string{}
	for h := range m.View().Heads() {
		heads++
		if same, ok := compared[h.ID]; same {
			equal++
		} else if ok {
			others = append(others, h.Name)
		}
	}
	return judge(m.Name, heads, equal, others, m.divergence.damaged.Load())
}

// judge returns the warning for a head, or nil. equal is the number of heads with the same state, including the head.
// others are the heads with a different state.
func judge(head string, heads, equal int, others []string, damaged bool) error {
	remedy := fmt.Sprintf("run `luna leave` on '%s', then `luna join` with a token of `luna head invite` from another head", head)
	switch {
	case damaged && heads == 1:
		return fmt.Errorf("the inventory in memory has diverged from its checksum: restart the agent of '%s', and compare `luna export` with your last export", head)
	case damaged:
		return fmt.Errorf("the inventory in memory has diverged from its checksum: %s", remedy)
	case equal > len(others):
		return nil
	case equal == len(others):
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
