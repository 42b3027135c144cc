package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory/hostlist"
)

// rolloutsIn returns the running rollouts in the answers of the heads. Similar ones share an entry, because Slurm starts many at once.
func rolloutsIn(answers map[string]api.HeadStatus) (list []api.RolloutStatus) {
	latest := map[[2]string]api.RolloutReport{}
	for _, s := range answers {
		for _, r := range s.Rollouts {
			if r.Progress.Number > latest[r.Key()].Progress.Number { // a command can change to another head
				latest[r.Key()] = r
			}
		}
	}
	sums := map[string]api.RolloutStatus{}
	for _, r := range latest {
		p := r.Progress
		if len(p.Nodes) == 0 {
			continue
		}
		key := strings.Join(append([]string{r.Owner, r.From}, p.Versions...), "\n")
		sum, exists := sums[key]
		if !exists {
			sum = api.RolloutStatus{Owner: r.Owner, From: r.From, Versions: append([]string{}, p.Versions...), Since: p.Since}
		}
		if p.Since.Before(sum.Since) {
			sum.Since = p.Since
		}
		sum.Commands++
		sum.Nodes = append(sum.Nodes, p.Nodes...)
		sum.Total += len(p.Nodes)
		sum.Done += p.Done
		sum.Failed += p.Failed
		sums[key] = sum
	}
	for _, key := range slices.Sorted(maps.Keys(sums)) {
		sum := sums[key]
		hostlist.Sort(sum.Nodes)
		sum.Nodes = slices.Compact(sum.Nodes)
		list = append(list, sum)
	}
	return list
}
