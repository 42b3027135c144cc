package status

import (
	"cmp"
	"maps"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory/hostlist"
)

// rolloutsIn returns the running rollouts in the answers of the heads. Similar ones share an entry, because Slurm starts many at once.
func rolloutsIn(answers map[string]api.HeadStatus) (list []api.RolloutStatus) {
	latest := map[string]api.RolloutStatus{}
	for _, s := range answers {
		for key, r := range s.Rollouts {
			if r.Done >= latest[key].Done { // a command can change to another head
				latest[key] = r
			}
		}
	}
	maps.DeleteFunc(latest, func(_ string, r api.RolloutStatus) bool { return r.Done >= len(r.Nodes) })
	earliestFirst := func(a, b api.RolloutStatus) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Owner, b.Owner))
	}
	for _, r := range slices.SortedFunc(maps.Values(latest), earliestFirst) {
		at := slices.IndexFunc(list, func(sum api.RolloutStatus) bool {
			return sum.Owner == r.Owner && sum.From == r.From && slices.Equal(sum.Versions, r.Versions)
		})
		if at >= 0 {
			list[at].Commands++
			list[at].Nodes = append(list[at].Nodes, r.Nodes...)
			list[at].Done += r.Done
			list[at].Failed += r.Failed
		} else {
			r.Nodes = slices.Clone(r.Nodes)
			list = append(list, r)
		}
	}
	for _, sum := range list {
		hostlist.Sort(sum.Nodes)
	}
	return list
}
