package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
)

const (
	bootLimit   = time.Hour        // timeout of luna boot without --timeout
	bootLogTime = 10 * time.Second // between two lines without a terminal
	// pingTime is the longest time between the end of an installation and the first answer to a ping.
	pingTime = 5 * time.Minute
	// settleTime is the time for which no node may boot before luna boot ends with a failure. In this time, the installer
	// begins the next attempt.
	settleTime = 10 * time.Second
	// headTime is the longest time without an answer of a head.
	headTime = time.Minute
)

func bootCommand(a *app) *cobra.Command {
	var since time.Duration
	c := &cobra.Command{
		Use:   "boot [NAME]",
		Short: "Show the progress of booting nodes, and wait until they are up",
		Long: `Show the progress of the nodes in NAME until all of them are up or have failed. Without
NAME, show all nodes that boot or have booted, and ignore the remaining nodes.

A node is up when its operating system answers pings. A node has failed when a stage of
the boot failed, when the node sends no reports for longer than the timeout of the stage,
or when the node boots again and again.

Use --since after lpower. Otherwise, a node that has not yet begun its new boot still
counts as up.

On a terminal, the output is replaced every second. These keys change the view:
  f  show only the failed and slow nodes, or everything again
  s  show the slowest racks first, or sort the racks by name again
  q  quit

Without a terminal, the command prints a line every ten seconds, and the failed nodes at
the end. The command ends after one hour, or after the time in --timeout.

Exit status: 0 all nodes are up, 1 a node is not up, 2 wrong usage or no answer of a
head, 255 a node does not exist.
` + aboutSelections,
		Example: `  luna boot
  luna boot node[001-100] --since 1m --timeout 30m`,
		Args: func(cmd *cobra.Command, args []string) error { return noArgs(cmd, args[min(1, len(args)):]) },
		RunE: a.do(func(ctx context.Context, s *session) error {
			limit := bootLimit
			if s.given("timeout") {
				limit = a.timeout
			}
			v := &bootView{begin: time.Now(), selected: s.name != "", boots: map[string]time.Time{}, again: map[string]int{}}
			if since > 0 {
				v.since = v.begin.Add(-since)
			}
			return v.run(ctx, s, limit)
		}),
	}
	c.Flags().DurationVar(&since, "since", 0, "ignore boots that began earlier, for example 1m")
	return c
}

// bootView shows the boots of nodes.
type bootView struct {
	begin    time.Time
	since    time.Time // boots before this time do not count
	selected bool      // the user has named the nodes
	racks    map[string]string
	sizes    map[string]int64     // bytes of each image version
	boots    map[string]time.Time // start of the last boot of each node
	again    map[string]int       // number of boots of each node since begin

	keys         <-chan byte // pressed by the user; nil without a terminal
	onlyProblems bool
	slowestFirst bool

	active  []api.NodeState // nodes that boot or have booted
	waiting []string        // nodes that have not begun to boot
	up      int             // number of active nodes that are up
	settled time.Time       // since this time no node boots
}

func (v *bootView) run(ctx context.Context, s *session, limit time.Duration) error {
	if err := v.describe(ctx, s); err != nil {
		return noAnswer(ctx, err)
	}
	live := &redraw{w: s.stdout()}
	terminal, logged, answered := isTerminal(s.stdout()), time.Time{}, time.Now()
	if terminal {
		var restore func()
		v.keys, restore = readKeys(s.cmd.InOrStdin())
		defer restore()
	}
	_, err := await(ctx, limit, time.Second, func(ctx context.Context) (bool, error) {
		states, err := s.States(ctx, s.name)
		now := time.Now()
		if err != nil && now.Sub(answered) > headTime {
			return false, err
		} else if err != nil {
			return false, nil // the next request can reach a different head
		}
		answered = now
		done := v.update(states, now)
		if terminal {
			done = done || v.interact(ctx, func() { live.show(v.text(s.stdout(), now, true), false) })
		} else if done || now.Sub(logged) >= bootLogTime {
			logged = now
			_, err = fmt.Fprintf(s.stdout(), "%s %s\n", now.Format(time.TimeOnly), v.summary())
		}
		return done, err
	})
	if err != nil {
		return noAnswer(ctx, err)
	}
	if terminal {
		live.show(v.text(s.stdout(), time.Now(), false), true)
	} else {
		text := newScreen(s.stdout())
		v.problems(text, time.Now())
		if _, err := io.WriteString(s.stdout(), text.String()); err != nil {
			return err
		}
	}
	if v.up == 0 || v.up < len(v.active) || v.selected && len(v.waiting) > 0 {
		return &exitError{code: exitRefused}
	}
	return nil
}

// interact draws the view, and draws the view again after each key. After a second, the states are old, and interact returns false.
// interact returns true if the user quits.
func (v *bootView) interact(ctx context.Context, draw func()) (quit bool) {
	for old := time.After(time.Second); ; {
		draw()
		select {
		case key := <-v.keys:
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

// describe reads the racks of the nodes and the sizes of the images.
func (v *bootView) describe(ctx context.Context, s *session) error {
	nodes, err := listNodes(ctx, s, "")
	if err != nil {
		return err
	}
	images, err := s.OSImages(ctx)
	if err != nil {
		return err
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
	return nil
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

func (v *bootView) progressOf(s api.NodeState, now time.Time) int {
	switch {
	case s.Boot.Before(v.since), s.State == api.NodeNew, s.State == api.NodeDown, s.State == api.NodeOff:
		return nodeWaits
	case s.State == api.NodeLooping && v.again[s.Name] >= 2:
		return nodeFailed
	case s.Up:
		return nodeIsUp
	case s.State == api.NodeBooted && s.Stage == "install.success" && now.Sub(s.Since) >= pingTime:
		return nodeIsUp // no node of the group has ever answered a ping, so a firewall blocks pings
	case s.State == api.NodeBooting, s.State == api.NodeBooted && now.Sub(s.Since) < pingTime:
		return nodeBoots
	case s.State == api.NodeLooping: // an administrator may have booted the node several times
		return nodeBoots
	}
	return nodeFailed
}

// update takes the present states, and reports whether the command can end.
func (v *bootView) update(states []api.NodeState, now time.Time) bool {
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

func (v *bootView) summary() string {
	text := totalText(countStates(v.active))
	if len(v.waiting) > 0 && v.selected {
		text += fmt.Sprintf("; no boot yet: %d", len(v.waiting))
	}
	return text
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
func barOf(s api.NodeState) int {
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

// text returns the view for a terminal. A live view has a line for each group of nodes, so that all problems fit on the terminal. The
// view with only problems has the complete reasons.
func (v *bootView) text(terminal io.Writer, now time.Time, live bool) string {
	s := newScreen(terminal)
	s.short = live && !v.onlyProblems
	s.line("After %s: %s", duration(now.Sub(v.begin)), v.summary())
	if live && v.keys != nil {
		s.line("Keys: f only problems, s slowest racks first, q quit")
	}
	if v.onlyProblems {
		v.problems(s, now)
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
	v.problems(s, now)
	v.rackLines(s, now)
	return s.String()
}

// note returns the median of the downloads, or of the duration of the boots.
func (v *bootView) note(bar string) string {
	switch bar {
	case "download":
		if p := median(v.active, func(s api.NodeState) float64 { return s.Percent }); p > 0 {
			return fmt.Sprintf("median %.0f %%", p)
		}
	case "up":
		if t := median(v.active, func(s api.NodeState) float64 {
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
func median(states []api.NodeState, value func(api.NodeState) float64) float64 {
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
func (v *bootView) rackLines(s *screen, now time.Time) {
	racks := map[string][]api.NodeState{}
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
		if rate := median(racks[name], func(s api.NodeState) float64 { return v.rate(s, now) }); rate > 0 {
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
		s.line("%d more racks", more)
	}
}

// rate returns the download rate of a node in bytes per second, or 0.
func (v *bootView) rate(s api.NodeState, now time.Time) float64 {
	return s.Percent / 100 * float64(v.sizes[s.Version]) / max(1, now.Sub(s.Reported).Seconds())
}

// problems prints the failed nodes, the slow nodes, and the selected nodes that have not begun to boot.
func (v *bootView) problems(s *screen, now time.Time) {
	list := slices.DeleteFunc(slices.Clone(v.active), func(n api.NodeState) bool {
		return v.progressOf(n, now) != nodeFailed && n.State != api.NodeLooping && (n.State != api.NodeBooting || n.Reason == "")
	})
	if len(list) > 0 {
		s.line("")
		s.groups(groupStates(list), now)
	}
	if v.selected && len(v.waiting) > 0 {
		s.line("")
		s.line("No boot yet: %s", someNodes(v.waiting))
	}
}

// redraw replaces the text on a terminal.
type redraw struct {
	w     io.Writer
	lines int // of the last text
}

// show replaces the last text. Lines that do not fit on the terminal are printed only in the final text.
func (r *redraw) show(text string, final bool) {
	if _, height := terminalSize(r.w); height > 1 && !final {
		lines := strings.SplitAfter(text, "\n")
		text = strings.Join(lines[:min(len(lines), height-1)], "")
	}
	up := ""
	if r.lines > 0 {
		up = fmt.Sprintf("\x1b[%dA", r.lines)
	}
	r.lines = strings.Count(text, "\n")
	_, _ = io.WriteString(r.w, up+strings.ReplaceAll(text, "\n", "\x1b[K\n")+"\x1b[J") // the next text has the same error
}
