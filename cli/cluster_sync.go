package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// syncPoll is the polling interval of luna cluster sync and luna osimage sync.
const syncPoll = 200 * time.Millisecond

// headAlive is the state of a head that answers the gossip of the remaining heads.
const headAlive = "alive"

// headSync is the replication state of a head.
type headSync struct {
	Name    string  `json:"name"`
	State   string  `json:"state"`
	Applied uint64  `json:"applied_index"`
	Behind  *uint64 `json:"behind"` // nil if the head does not answer
}

func clusterSync(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "sync",
		Short: "Wait until all live heads have the newest inventory",
		Long: `Wait until all live heads have the newest committed inventory, and show the state of
each head. The heads replicate the inventory automatically, also after a failure. The
command only waits. --timeout sets the maximum waiting time.`,
		Example: "  luna cluster sync --timeout 2m",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			self, err := s.Self(ctx)
			if err != nil {
				return err
			}
			committed := self.CommitIndex
			var heads []headSync
			var late []string
			done, err := await(ctx, a.timeout, syncPoll, func(ctx context.Context) (bool, error) {
				all, err := s.Heads(ctx)
				if err != nil {
					return false, err
				}
				if heads == nil { // a follower may not know the latest commit index
					committed = max(committed, maxAppliedIndex(all))
				}
				heads, late = syncStates(all, committed)
				return len(late) == 0, nil
			})
			if err != nil {
				return err
			}
			notices(s, []string{"the heads keep one another in step by themselves: there is nothing to copy"})
			if err := out.print(s.stdout(), nonNil(heads), func() *table { return syncTable(heads) }); err != nil {
				return err
			}
			if !done {
				return inventory.Errorf(inventory.KindUnavailable, "cluster", "general",
					"after %v not every head has what is committed (%s): they go on by themselves, see `luna head list`", a.timeout, inventory.CompressHostlist(late))
			}
			return nil
		}),
	}
	out.list(c)
	return c
}

func maxAppliedIndex(all []api.Head) uint64 {
	var index uint64
	for _, h := range all {
		index = max(index, h.AppliedIndex)
	}
	return index
}

// syncStates returns the replication state of each head, and the names of live heads that have not
// applied the committed index.
func syncStates(all []api.Head, committed uint64) (heads []headSync, late []string) {
	for _, h := range all {
		w := headSync{Name: h.Name, State: h.State, Applied: h.AppliedIndex}
		if h.AppliedIndex > 0 {
			behind := committed - min(committed, h.AppliedIndex)
			w.Behind = &behind
		}
		if h.State == headAlive && h.AppliedIndex < committed {
			late = append(late, h.Name)
		}
		heads = append(heads, w)
	}
	return heads, late
}

func syncTable(heads []headSync) *table {
	t := &table{header: []string{"Name", "State", "Applied", "Behind"}}
	for _, h := range heads {
		var applied, behind any = "-", "-"
		if h.Behind != nil {
			applied, behind = h.Applied, *h.Behind
		}
		t.add(h.Name, h.State, applied, behind)
	}
	return t
}
