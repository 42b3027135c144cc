package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// syncPoll is the polling interval of luna cluster sync and luna osimage sync.
const syncPoll = 200 * time.Millisecond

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
			first, err := s.Heads(ctx)
			if err != nil {
				return err
			}
			committed := max(self.CommitIndex, view.MaxAppliedIndex(first)) // a follower may not know the latest commit index
			heads, late := syncStates(first, committed)
			waitsFor := s.waitNotes()
			_, err = await(ctx, a.timeout, syncPoll, func(ctx context.Context) (bool, error) {
				all, err := s.Heads(ctx)
				if err != nil {
					return false, err
				}
				heads, late = syncStates(all, committed)
				if len(late) > 0 {
					waitsFor(hostlist.Compress(late) + " to apply the newest changes")
				}
				return len(late) == 0, nil
			})
			if err != nil {
				return err
			}
			notices(s, []string{"the heads keep one another in step by themselves: there is nothing to copy"})
			if err := out.print(s.stdout(), nonNil(heads), func() *view.Table { return view.SyncTable(heads) }); err != nil {
				return err
			}
			if len(late) > 0 {
				return inventory.Errorf(inventory.KindUnavailable, "cluster", "general",
					"after %v not every head has what is committed (%s): they go on by themselves, see `luna head list`", a.timeout, hostlist.Compress(late))
			}
			return nil
		}),
	}
	out.list(c)
	return c
}

// syncStates returns the replication state of each head, and the names of live heads that have not
// applied the committed index.
func syncStates(all []api.Head, committed uint64) (heads []view.HeadSync, late []string) {
	for _, h := range all {
		w := view.HeadSync{Name: h.Name, State: h.State, Applied: h.AppliedIndex}
		if h.AppliedIndex > 0 {
			behind := committed - min(committed, h.AppliedIndex)
			w.Behind = &behind
		}
		if h.State == view.HeadAlive && h.AppliedIndex < committed {
			late = append(late, h.Name)
		}
		heads = append(heads, w)
	}
	return heads, late
}
