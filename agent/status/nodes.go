package status

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

const (
	// firmwareTimeout is the longest time between lpower on and the first DHCP request: the self-test of some machines takes minutes.
	firmwareTimeout = 10 * time.Minute
	// A download is slow if the median speed for the same image version is slowFactor times higher. The median needs minSpeeds
	// nodes.
	slowFactor = 4
	minSpeeds  = 3
	// speedSample is the number of nodes for the median in a request for a few nodes.
	speedSample = 1000
)

// stageTimeout returns the longest time without a report in a stage. After a longer time, the node has
// stopped, or has lost the network or the power.
func stageTimeout(stage string) time.Duration {
	switch stage {
	case inventory.StageAddress: // the firmware loads iPXE, and iPXE requests the boot script
		return time.Minute
	case boot.StageDownload: // nodes report their progress every few seconds
		return 2 * time.Minute
	case boot.StageMACAssigned, boot.StageBootRequest, boot.StageRequest, boot.StageSetNet, boot.StageSuccess:
		return 5 * time.Minute
	}
	return 15 * time.Minute // scripts, disks and BMCs
}

// States returns the present states of the nodes. Without names, States returns the states of all nodes.
func (r *Reporter) States(ctx context.Context, names []string) []api.NodeState {
	inv, now, progress := r.mesh.View(), r.mesh.Clocks.Now(), r.Progress(ctx, nil)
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
	for _, s := range r.States(ctx, nil) {
		isInstalled := s.Up || s.Stage == boot.StageSuccess // a looping node is up between its boots
		if s.State == api.NodeBooting || s.State == api.NodeLooping && !isInstalled {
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
	now      time.Time
	loops    *nodestate.Loops
	progress map[string]api.Progress // of running downloads
	wanted   boothistory.Wanted
	pings    map[inventory.ID]bool // by group: a node has answered a ping in one of its last boots
	speeds   map[string]float64    // median speed of the downloads of the last hour, by image version
	states   []api.NodeState
	counts   api.NodeCounts
	service  []string
	problems map[problemKey]*api.NodeProblem
}

// problemKey is the same for nodes with the same problem.
type problemKey struct{ kind, stage, pattern string }

func reviewNodes(inv *inventory.Inventory, now time.Time, progress map[string]api.Progress) *nodeReview {
	return reviewSome(inv, now, progress, inv.Nodes(), inv.Nodes())
}

// reviewSome reviews the nodes. The median speed of downloads comes from the compared nodes.
func reviewSome(inv *inventory.Inventory, now time.Time, progress map[string]api.Progress, nodes, compared iter.Seq[*inventory.Node]) *nodeReview {
	r := &nodeReview{
		now: now, progress: progress, wanted: boothistory.NewWanted(inv), pings: map[inventory.ID]bool{}, states: []api.NodeState{}, service: []string{},
		problems: map[problemKey]*api.NodeProblem{}, speeds: map[string]float64{}, loops: nodestate.NewLoops(inv, now),
	}
	speeds := map[string][]float64{}
	for n := range compared {
		s := statusOf(inv, n)
		if v := r.speedOf(n, s); v > 0 {
			speeds[s.Version] = append(speeds[s.Version], v)
		}
	}
	for version, list := range speeds {
		if slices.Sort(list); len(list) >= minSpeeds {
			r.speeds[version] = list[len(list)/2]
		}
	}
	for n := range nodes {
		if _, known := r.pings[n.Group]; !known {
			r.pings[n.Group] = answersPings(inv, n.Group)
		}
		r.review(n, statusOf(inv, n))
	}
	return r
}

func answersPings(inv *inventory.Inventory, group inventory.ID) bool {
	for range inv.NodesWith(inventory.TraitWasUp, group) {
		return true
	}
	return false
}

// statusOf returns the status of a node, or an empty status.
func statusOf(inv *inventory.Inventory, n *inventory.Node) *inventory.Status {
	if s, ok := inv.Status(n.ID); ok {
		return s
	}
	return &inventory.Status{}
}

// review adds a node to the states, the counters and the problems.
func (r *nodeReview) review(n *inventory.Node, s *inventory.Status) {
	state := r.state(n, s)
	r.states = append(r.states, state)
	r.counts.Total++
	*r.counts.Counter(state.State)++
	if n.Service {
		r.service = append(r.service, n.Name)
	}
	switch state.State {
	case api.NodeFailed: // the problems of this boot are part of the failure
		r.add(n, state.State, state.Stage, state.Reason)
		return
	case api.NodeOff:
		return
	case api.NodeStalled:
		r.add(n, state.State, state.Stage, state.Reason)
	case api.NodeLooping, api.NodeDown:
		r.add(n, state.State, "", state.Reason)
	case api.NodeBooting:
		if state.Queued > 0 {
			r.counts.Queued++
			r.counts.Wait = max(r.counts.Wait, int(state.Queued))
		}
	}
	for _, p := range s.Problems {
		r.add(n, api.ProblemIncomplete, s.Stage, p)
	}
}

// state returns the state of a node.
func (r *nodeReview) state(n *inventory.Node, s *inventory.Status) api.NodeState {
	progress, wanted, version := r.progress[n.Name], r.wanted.Of(n), boothistory.Version(n, s)
	state := api.NodeState{
		Name: n.Name, Stage: s.Stage, Reported: s.Time, Up: s.Up, Queued: progress.Queued,
		Version: version, Outdated: version != "" && wanted != "" && version != wanted,
	}
	if state.Outdated {
		state.Wanted = wanted
	}
	if s.Stage == boot.StageDownload {
		state.Percent = progress.Percent
	}
	if boots := boothistory.Boots(s); len(boots) > 0 {
		state.Boot = boots[len(boots)-1].Start
	}
	set := func(name string, since time.Time, reason string) {
		state.State, state.Since, state.Reason = name, since, oneLine(reason)
	}
	boots, isLocal, stalled := r.loops.Of(n, s), boothistory.InLocalBoot(n, s), r.stalled(n, s)
	if isLocal {
		stalled = r.stalledLocally(n, s)
	}
	switch {
	case s.Off:
		set(api.NodeOff, s.UpSince, "")
	case r.now.Sub(s.SwitchedOn) < firmwareTimeout:
		set(api.NodeBooting, s.SwitchedOn, "")
		state.Stage, state.Up = "", false
	case s.Failed:
		set(api.NodeFailed, s.Time, cmp.Or(inventory.LastLine(s.Message), "no reason was given"))
	case len(boots) > 0:
		set(api.NodeLooping, boots[0].Start, fmt.Sprintf("%d boots, the previous boot ended at %s", len(boots), nodestate.LastStage(boots[len(boots)-2])))
		state.Boots = len(boots)
	case s.Up:
		set(api.NodeUp, s.UpSince, "")
	case !s.UpSince.IsZero():
		set(api.NodeDown, s.UpSince, "no answer to pings")
	case s.Stage == "" && n.MAC == "":
		set(api.NodeNew, time.Time{}, "the node has no MAC address")
	case s.Stage == "":
		set(api.NodeNew, time.Time{}, "")
	case s.Stage == boot.StageBootRequest && s.Message == boot.MessageService:
		set(api.NodeService, s.Time, s.Message)
	case isLocal && stalled != "":
		set(api.NodeStalled, cmp.Or(state.Boot, s.Time), stalled)
	case isLocal:
		set(api.NodeBooted, s.Time, boot.MessageLocalBoot)
	case stalled != "":
		set(api.NodeStalled, stageStart(s), stalled)
	case s.Stage == boot.StageSuccess:
		set(api.NodeBooted, s.Time, cmp.Or(s.Message, "installed, no answer to pings yet"))
	default:
		set(api.NodeBooting, cmp.Or(state.Boot, s.Time), "")
		if state.Slower = r.slower(n, s); state.Slower > 0 {
			state.Reason = fmt.Sprintf("the download is %.0f times slower than the median of the nodes", state.Slower)
		}
	}
	return state
}

// stalledLocally is stalled for a node that boots from its own disk. If the disk does not boot, the machine is silent, or its
// firmware returns to the network.
func (r *nodeReview) stalledLocally(n *inventory.Node, s *inventory.Status) string {
	silent := r.now.Sub(s.Time)
	if boots := boothistory.Boots(s); len(boots) > 0 && silent < nodestate.FirmwareTime {
		if b := boots[len(boots)-1]; boothistory.End(b).Sub(b.Start) > nodestate.FirmwareTime {
			return "sent to its own disk, but the machine has returned to the network for " + inWords(r.now.Sub(b.Start))
		}
	}
	if r.pings[n.Group] && silent > stageTimeout(boot.StageSuccess) { // otherwise a firewall may block the pings
		return "sent to its own disk, but no answer to pings for " + inWords(silent)
	}
	return ""
}

// inWords returns a duration in minutes or hours.
func inWords(d time.Duration) string {
	if d >= 2*time.Hour {
		return fmt.Sprintf("%.0f hours", d.Hours())
	}
	return fmt.Sprintf("%.0f min", d.Minutes())
}

// stageStart returns the start of the last stage of a node.
func stageStart(s *inventory.Status) time.Time {
	if s.Stage == inventory.StageAddress && len(s.Boots) > 0 { // the firmware repeats its DHCP requests
		return s.Boots[len(s.Boots)-1].Start
	}
	return s.Time
}

// stalled describes the time without a report of a node, or returns "" if the node is in time.
func (r *nodeReview) stalled(n *inventory.Node, s *inventory.Status) string {
	silent := r.now.Sub(stageStart(s))
	if p, ok := r.progress[n.Name]; ok {
		silent = min(silent, time.Duration(p.Age*float64(time.Second)))
	}
	late, minutes := silent > stageTimeout(s.Stage), inWords(silent)
	switch {
	case s.Stage == boot.StageSuccess && !r.pings[n.Group]: // a firewall may block the pings
		return ""
	case late && s.Stage == boot.StageSuccess:
		return fmt.Sprintf("installed, but no answer to pings for %s", minutes)
	case silent < -time.Minute && s.Stage != boot.StageSuccess: // both times are by the clocks of most heads: see mesh.Clocks
		return fmt.Sprintf("the time of the last report is unknown: the clocks of the heads differed (head '%s' took the report)", s.Head)
	case late && s.Stage == inventory.StageAddress:
		return cmp.Or(s.Message, fmt.Sprintf("the machine has an address, but no boot script for %s", minutes))
	case late:
		return fmt.Sprintf("no report for %s", minutes)
	}
	return ""
}

// slower returns how many times slower than the median a slow download is, or 0.
func (r *nodeReview) slower(n *inventory.Node, s *inventory.Status) float64 {
	v := r.speedOf(n, s)
	if s.Stage != boot.StageDownload || v == 0 || v*slowFactor > r.speeds[s.Version] {
		return 0
	}
	return r.speeds[s.Version] / v
}

// speedOf returns the speed of the last download of a node in percent per second. The result is 0 if the speed is
// unknown, or if the boot began before the last hour.
func (r *nodeReview) speedOf(n *inventory.Node, s *inventory.Status) float64 {
	if s.Stage == boot.StageDownload {
		seconds := r.now.Sub(s.Time).Seconds()
		if seconds < 10 { // the first reports are inaccurate
			return 0
		}
		return r.progress[n.Name].Percent / seconds
	}
	if len(s.Boots) == 0 || r.now.Sub(s.Boots[len(s.Boots)-1].Start) > time.Hour {
		return 0
	}
	stages := s.Boots[len(s.Boots)-1].Stages
	i := slices.IndexFunc(stages, func(s inventory.BootStage) bool { return s.Stage == boot.StageDownload })
	if i < 0 || i+1 == len(stages) {
		return 0
	}
	return 100 / max(1, stages[i+1].After-stages[i].After)
}

func (r *nodeReview) add(n *inventory.Node, kind, stage, reason string) {
	reason = oneLine(reason)
	key := problemKey{kind, stage, api.Pattern(reason)}
	p, ok := r.problems[key]
	if !ok {
		p = &api.NodeProblem{Kind: kind, Stage: stage, Reason: reason}
		r.problems[key] = p
	}
	if !slices.Contains(p.Nodes[max(0, len(p.Nodes)-1):], n.Name) { // a node may report a problem twice
		p.Nodes = append(p.Nodes, n.Name)
	}
}

// list returns the problems in the order of their kinds, and the problems of most nodes first.
func (r *nodeReview) list() []api.NodeProblem {
	kinds := append(slices.Clone(api.NodeStates), api.ProblemIncomplete)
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

// maxReason is the longest reason, in characters.
const maxReason = 200

// oneLine makes a short line of a text from a node, without control characters for terminals.
func oneLine(s string) string {
	s = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, " "))
	line := []rune(strings.Join(strings.Fields(s), " "))
	if len(line) > maxReason {
		line = append(line[:maxReason-1], '…')
	}
	return string(line)
}
