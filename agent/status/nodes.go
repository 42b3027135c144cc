package status

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan/problem"
)

// speedSample is the number of nodes for the median speed in a request for a few nodes.
const speedSample = 1000

// States returns the present states of the nodes. Without names, States returns the states of all nodes.
func (r *Reporter) States(ctx context.Context, names []string) []state.NodeState {
	inv := r.mesh.View()
	now := r.mesh.Clocks.Now()
	progress := r.Progress(ctx)
	return withSettings(inv, statesOf(inv, now, names, progress))
}

// BriefStates is like States, but leaves out the comparison of settings, which renders the templates of every node.
func (r *Reporter) BriefStates(ctx context.Context, names []string) []state.NodeState {
	askHeads := func() map[string]state.Progress { return r.Progress(ctx) }
	return briefStates(r.mesh.View(), r.mesh.Clocks.Now(), names, askHeads)
}

// briefStates asks the heads only if a state depends on the progress of a download, because a silent head delays the answer.
func briefStates(inv *inventory.Inventory, now time.Time, names []string, askHeads func() map[string]state.Progress) []state.NodeState {
	states := statesOf(inv, now, names, nil)
	mayDownload := func(s state.NodeState) bool { return s.State == state.Booting || s.State == state.Stalled }
	if !slices.ContainsFunc(states, mayDownload) {
		return states
	}
	return statesOf(inv, now, names, askHeads())
}

func statesOf(inv *inventory.Inventory, now time.Time, names []string, progress map[string]state.Progress) []state.NodeState {
	if names == nil {
		return reviewNodes(inv, now, progress).states
	}
	var nodes []*inventory.Node
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if n, ok := inv.Node(name); ok {
			nodes = append(nodes, n)
		}
	}
	compared := nodes
	if len(nodes) > 0 && len(nodes) < speedSample {
		compared = inv.NodesAround(nodes[0].Name, speedSample)
	}
	return reviewSome(inv, now, progress, slices.Values(nodes), slices.Values(compared)).states
}

// Booting returns the names of the booting nodes.
func (r *Reporter) Booting(ctx context.Context) []string {
	names := []string{}
	for _, s := range reviewNodes(r.mesh.View(), r.mesh.Clocks.Now(), r.Progress(ctx)).states {
		if state.NeedsHead(s) {
			names = append(names, s.Name)
		}
	}
	return names
}

// LastNodes returns the number of nodes in each state and the problems of nodes. LastNodes sends no request to remote heads, so
// the progress of downloads may be some seconds old.
func (r *Reporter) LastNodes() (api.NodeCounts, []api.NodeProblem) {
	review := reviewNodes(r.mesh.View(), r.mesh.Clocks.Now(), progressIn(r.mesh.LastAnswers()))
	return review.counts, review.list()
}

// nodeReview has the states and the problems of all nodes.
type nodeReview struct {
	states   []state.NodeState
	counts   api.NodeCounts
	service  []string
	problems map[problemKey]*api.NodeProblem

	maintenance maintenance.Reasons
}

// problemKey is the same for nodes with the same problem.
type problemKey struct{ kind, code, stage, pattern string }

func reviewNodes(inv *inventory.Inventory, now time.Time, progress map[string]state.Progress) *nodeReview {
	return reviewSome(inv, now, progress, inv.Nodes(), inv.Nodes())
}

// reviewSome reviews the nodes. The median speed of downloads comes from the compared nodes.
func reviewSome(inv *inventory.Inventory, now time.Time, progress map[string]state.Progress, nodes, compared iter.Seq[*inventory.Node]) *nodeReview {
	r := &nodeReview{states: []state.NodeState{}, service: []string{}, problems: map[problemKey]*api.NodeProblem{}, maintenance: maintenance.Reasons{}}
	downloads := make(map[string]state.Progress, len(progress))
	for node, p := range progress {
		downloads[node] = state.Progress(p)
	}
	review := state.NewReview(inv, now, downloads)
	review.CompareSpeeds(compared)
	for n := range nodes {
		r.review(n, state.StatusOf(inv, n), review.State(n))
	}
	return r
}

// review adds a node to the states, the counters and the problems.
func (r *nodeReview) review(n *inventory.Node, s *inventory.Status, nodeState state.NodeState) {
	r.states = append(r.states, nodeState)
	r.counts.Total++
	*r.counts.Counter(api.CountsAs(nodeState))++
	if r.maintenance.Add(n.Name, n.Maintenance) {
		return
	}
	if n.Service {
		r.service = append(r.service, n.Name)
	}
	switch nodeState.State {
	case state.Failed: // the problems of this boot are part of the failure
		r.add(n, nodeState.State, "", nodeState.Stage, nodeState.Reason)
		return
	case state.Off:
		return
	case state.Stalled:
		r.add(n, nodeState.State, "", nodeState.Stage, nodeState.Reason)
	case state.Looping, state.Down:
		stage := ""
		if nodeState.Stage == state.StagePowerOn {
			stage = nodeState.Stage
		}
		r.add(n, nodeState.State, "", stage, nodeState.Reason)
	case state.Up:
		if nodeState.NoSSH {
			r.add(n, api.ProblemNoSSH, "", "", nodeState.Reason)
		}
	case state.Booting:
		if nodeState.Queued > 0 {
			r.counts.Queued++
			r.counts.Wait = max(r.counts.Wait, int(nodeState.Queued))
		}
	}
	for _, p := range problem.Join(s.Problems, s.Topics) {
		r.add(n, api.ProblemIncomplete, string(p.Kind), s.Stage, p.Text)
	}
}

func (r *nodeReview) add(n *inventory.Node, kind, code, stage, reason string) {
	reason = state.OneLine(reason)
	key := problemKey{kind, code, stage, api.Pattern(reason)}
	p, ok := r.problems[key]
	if !ok {
		p = &api.NodeProblem{Kind: kind, Code: code, Stage: stage, Reason: reason}
		r.problems[key] = p
	}
	if !slices.Contains(p.Nodes[max(0, len(p.Nodes)-1):], n.Name) { // a node may report a problem twice
		p.Nodes = append(p.Nodes, n.Name)
	}
}

// list returns the problems in the order of their kinds, and the problems of most nodes first.
func (r *nodeReview) list() []api.NodeProblem {
	kinds := append(slices.Clone(state.All), api.ProblemNoSSH, api.ProblemIncomplete)
	list := []api.NodeProblem{}
	for _, p := range r.problems {
		list = append(list, *p)
	}
	slices.SortFunc(list, func(a, b api.NodeProblem) int {
		return cmp.Or(
			cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)),
			cmp.Compare(len(b.Nodes), len(a.Nodes)), cmp.Compare(a.Nodes[0], b.Nodes[0]), cmp.Compare(a.Reason, b.Reason),
		)
	})
	return list
}
