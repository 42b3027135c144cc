package view

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/node/state"
)

const (
	// pingTime is the longest time between the end of an installation and the first answer to a ping.
	pingTime = 5 * time.Minute
	// settleTime is the time for which no node may boot before luna boot ends with a failure. In this time, the installer
	// begins the next attempt.
	settleTime = 10 * time.Second
)

// Boots shows the boots of nodes.
type Boots struct {
	begin    time.Time
	since    time.Time // boots before this time do not count
	selected bool      // the user has named the nodes
	racks    map[string]string
	sizes    map[string]int64     // bytes of each image version
	boots    map[string]time.Time // start of the last boot of each node
	again    map[string]int       // number of boots of each node since begin

	// Keys has the keys that the user presses; nil without a terminal.
	Keys         <-chan byte
	onlyProblems bool
	slowestFirst bool

	active  []state.NodeState // nodes that boot or have booted
	waiting []string          // nodes that have not begun to boot
	up      int               // number of active nodes that are up
	settled time.Time         // since this time no node boots
}

// Interact draws the view, and draws the view again after each key. After a second, the states are old, and Interact returns false.
// Interact returns true if the user quits.
func (v *Boots) Interact(ctx context.Context, draw func()) (quit bool) {
	for old := time.After(time.Second); ; {
		draw()
		select {
		case key := <-v.Keys:
			switch key {
			case 'f':
				v.onlyProblems = !v.onlyProblems
			case 's':
				v.slowestFirst = !v.slowestFirst
			case 'q':
				return true
			}
		case <-old:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// AllUp reports whether at least one node has booted, and every node that should boot is up.
func (v *Boots) AllUp() bool {
	return v.up > 0 && v.up == len(v.active) && (!v.selected || len(v.waiting) == 0)
}

// NewBoots returns a view that begins at a time. If since is not 0, boots that are older do not count.
func NewBoots(nodes []api.Node, images []api.OSImage, selected bool, begin time.Time, since time.Duration) *Boots {
	v := &Boots{begin: begin, selected: selected, boots: map[string]time.Time{}, again: map[string]int{}}
	if since > 0 {
		v.since = begin.Add(-since)
	}
	v.racks, v.sizes = map[string]string{}, map[string]int64{}
	for _, n := range nodes {
		v.racks[n.Name] = rackOf(n)
	}
	for _, i := range images {
		for _, version := range i.Versions {
			v.sizes[version.ID] = version.Size
		}
	}
	return v
}

// rackOf returns the tag of a node that begins with "rack". Without such a tag, the result is the switch or the group.
func rackOf(n api.Node) string {
	if i := slices.IndexFunc(n.Tags, func(t string) bool { return strings.HasPrefix(strings.ToLower(t), "rack") }); i >= 0 {
		return n.Tags[i]
	}
	return cmp.Or(n.Switch, n.Group)
}

// Progress of a node.
const (
	nodeWaits = iota // the node has not begun to boot
	nodeBoots
	nodeIsUp
	nodeFailed
)

func (v *Boots) progressOf(s state.NodeState, now time.Time) int {
	switch {
	case s.Boot.Before(v.since), s.State == state.New, s.State == state.Down, s.State == state.Off:
		return nodeWaits
	case s.State == state.Looping && v.again[s.Name] >= 2:
		return nodeFailed
	case s.Up, s.State == state.Netboot:
		return nodeIsUp
	case s.State == state.Booted && now.Sub(s.Since) >= pingTime:
		return nodeIsUp // no node of the group has ever answered a ping, so a firewall blocks pings
	case s.State == state.Booting, s.State == state.Booted:
		return nodeBoots
	case s.State == state.Looping: // an administrator may have booted the node several times
		return nodeBoots
	}
	return nodeFailed
}

// Update takes the present states, and reports whether the command can end.
func (v *Boots) Update(states []state.NodeState, now time.Time) bool {
	v.active, v.waiting = nil, nil
	count := map[int]int{}
	for _, s := range states {
		if last, known := v.boots[s.Name]; known && s.Boot.After(last) {
			v.again[s.Name]++
		}
		v.boots[s.Name] = s.Boot
		p := v.progressOf(s, now)
		count[p]++
		if p == nodeWaits {
			v.waiting = append(v.waiting, s.Name)
		} else {
			v.active = append(v.active, s)
		}
	}
	v.up = count[nodeIsUp]
	if count[nodeBoots] > 0 || v.selected && count[nodeWaits] > 0 {
		v.settled = time.Time{}
		return false
	}
	v.settled = cmp.Or(v.settled, now)
	return count[nodeFailed] == 0 && v.up > 0 || now.Sub(v.settled) >= settleTime
}

// Summary returns the counts of the nodes in one line.
func (v *Boots) Summary() string {
	text := totalText(countStates(v.active))
	if len(v.waiting) > 0 && v.selected {
		text += fmt.Sprintf("; no boot yet: %d", len(v.waiting))
	}
	return text
}

// Awaited returns the stages of the nodes that the command still waits for, as the end of a line of a log.
func (v *Boots) Awaited(now time.Time) string {
	const most = 4
	booting := slices.DeleteFunc(slices.Clone(v.active), func(s state.NodeState) bool { return v.progressOf(s, now) != nodeBoots })
	var parts []string
	for _, g := range groupStates(booting) {
		text := g.text()
		if g.State == state.Booted {
			text = "no answer to pings yet"
		}
		parts = append(parts, fmt.Sprintf("%s (%s)", SomeNodes(g.names), text))
	}
	if v.selected && len(v.waiting) > 0 {
		parts = append(parts, SomeNodes(v.waiting)+" (no boot request yet)")
	}
	if parts == nil {
		return ""
	}
	if len(parts) > most {
		parts = append(parts[:most], "and others")
	}
	return "; waiting for " + terminal.SingleLine(strings.Join(parts, ", "))
}

// bars are the rows of the view. A node counts for all bars up to its last stage.
var bars = []struct{ name, stage string }{
	{"address", "boot.address"},
	{"script", "boot.request"},
	{"installer", "install.request"},
	{"download", "install.download"},
	{"installed", "install.success"},
	{"up", "node.up"},
}

// barOf returns the number of bars for the stage of a node.
func barOf(s state.NodeState) int {
	stage := s.Stage
	if s.Up {
		stage = "node.up"
	}
	n := 0
	for n < len(bars) && slices.Index(bootStages, bars[n].stage) <= slices.Index(bootStages, stage) {
		n++
	}
	return n
}

// Text returns the view for a terminal. A live view has a line for each group of nodes, so that all problems fit on the terminal. The
// view with only problems has the complete reasons.
func (v *Boots) Text(w io.Writer, now time.Time, live bool) string {
	s := NewScreen(w)
	s.short = live && !v.onlyProblems
	s.line("After %s: %s", duration(now.Sub(v.begin)), v.Summary())
	if live && v.Keys != nil {
		s.line("Keys: f only problems, s slowest racks first, q quit")
	}
	if v.onlyProblems {
		v.Problems(s, now)
		return s.String()
	}
	s.line("")
	reached := make([]int, len(bars))
	for _, state := range v.active {
		for i := range barOf(state) {
			reached[i]++
		}
	}
	const length = 40
	total := len(v.active)
	if v.selected {
		total += len(v.waiting)
	}
	for i, b := range bars {
		full := length * reached[i] / max(1, total)
		s.row([]int{11, length + 2}, b.name, strings.Repeat("#", full)+strings.Repeat(".", length-full), fmt.Sprintf("%-6d%s", reached[i], v.note(b.name)))
	}
	v.Problems(s, now)
	v.rackLines(s, now)
	return s.String()
}

// note returns the median of the downloads, or of the duration of the boots.
func (v *Boots) note(bar string) string {
	switch bar {
	case "download":
		if p := median(v.active, func(s state.NodeState) float64 { return s.Percent }); p > 0 {
			return fmt.Sprintf("median %.0f %%", p)
		}
	case "up":
		if t := median(v.active, func(s state.NodeState) float64 {
			if s.Up && !s.Boot.IsZero() {
				return s.Since.Sub(s.Boot).Seconds()
			}
			return 0
		}); t > 0 {
			return fmt.Sprintf("median %s", duration(time.Duration(t*float64(time.Second))))
		}
	}
	return ""
}

// median returns the median of the positive values, or 0.
func median(states []state.NodeState, value func(state.NodeState) float64) float64 {
	var all []float64
	for _, s := range states {
		if v := value(s); v > 0 {
			all = append(all, v)
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// maxRacks is the maximum number of racks in the view.
const maxRacks = 20

// rackLines prints the progress and the median download rate of each rack, in two columns.
func (v *Boots) rackLines(s *Screen, now time.Time) {
	racks := map[string][]state.NodeState{}
	for _, state := range v.active {
		racks[v.racks[state.Name]] = append(racks[v.racks[state.Name]], state)
	}
	if len(racks) < 2 {
		return
	}
	progress := map[string]float64{} // number of reached bars per node; empty: sort by name
	for name, states := range racks {
		for _, state := range states {
			if v.slowestFirst {
				progress[name] += (float64(barOf(state)) + state.Percent/100) / float64(len(states))
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(racks), func(a, b string) int {
		return cmp.Or(cmp.Compare(progress[a], progress[b]), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	var cells []string
	for _, name := range names[:min(maxRacks, len(names))] {
		up := 0
		for _, state := range racks[name] {
			if state.Up {
				up++
			}
		}
		cell := fmt.Sprintf("%-10s %d of %d up", name, up, len(racks[name]))
		if rate := median(racks[name], func(s state.NodeState) float64 { return v.rate(s, now) }); rate > 0 {
			cell += fmt.Sprintf(", %s/s", size(int64(rate)))
		}
		cells = append(cells, cell)
	}
	s.line("")
	rows := (len(cells) + 1) / 2
	for i := range rows {
		s.row([]int{40}, cells[i], strings.Join(cells[min(i+rows, len(cells)):min(i+rows+1, len(cells))], ""))
	}
	if more := len(names) - maxRacks; more > 0 {
		s.line("%s", plural.Count(more, "more rack", "more racks"))
	}
}

// rate returns the download rate of a node in bytes per second, or 0.
func (v *Boots) rate(s state.NodeState, now time.Time) float64 {
	return s.Percent / 100 * float64(v.sizes[s.Version]) / max(1, now.Sub(s.Reported).Seconds())
}

// Problems prints the failed nodes, the slow nodes, and the selected nodes that have not begun to boot.
func (v *Boots) Problems(s *Screen, now time.Time) {
	list := slices.DeleteFunc(slices.Clone(v.active), func(n state.NodeState) bool {
		isHeldUp := n.State == state.Booting && n.Reason != ""
		return v.progressOf(n, now) != nodeFailed && n.State != state.Looping && !isHeldUp
	})
	if len(list) > 0 {
		s.line("")
		s.groups(groupStates(list), now)
	}
	if v.selected && len(v.waiting) > 0 {
		s.line("")
		s.line("No boot yet: %s", SomeNodes(v.waiting))
	}
}
