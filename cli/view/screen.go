package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/node/state"
)

// This file prints the states of nodes on terminals: in columns without borders, which fit into 80 characters.

// Screen is a text for a terminal.
type Screen struct {
	strings.Builder
	width   int  // of a line, in characters
	columns int  // of the terminal; 0 in a pipe
	short   bool // print a line for each group, and cut long reasons
}

// NewScreen returns an empty screen with the width of a terminal.
func NewScreen(stream any) *Screen {
	columns, _ := terminal.Size(stream)
	return &Screen{width: max(60, cmp.Or(columns, 80)), columns: columns}
}

// line prints a line. Control characters are replaced.
func (s *Screen) line(format string, args ...any) {
	s.row(nil, fmt.Sprintf(format, args...))
}

// row prints a line with columns. The last column has the remaining width. A long cell is wrapped.
func (s *Screen) row(widths []int, cells ...string) {
	columns, height, room := make([][]string, len(cells)), 0, s.width
	for i, cell := range cells {
		w := room
		if i < len(widths) {
			w = widths[i] - 1
			room -= widths[i]
		}
		columns[i] = terminal.WrapLine(terminal.SingleLine(cell), w)
		height = max(height, len(columns[i]))
	}
	for y := range height {
		line := ""
		for i, c := range columns {
			cell := ""
			if y < len(c) {
				cell = c[y]
			}
			if i < len(widths) {
				cell += strings.Repeat(" ", widths[i]-terminal.Width(cell))
			}
			line += cell
		}
		s.WriteString(strings.TrimRight(line, " ") + "\n")
	}
}

// duration returns a time span in its largest unit.
func duration(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%.0f s", max(0, d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}

// sinceText returns how long a node has had its state, or "".
func sinceText(s state.NodeState, now time.Time) string {
	if s.Since.IsZero() {
		return ""
	}
	return duration(now.Sub(s.Since))
}

// CountsText returns the number of nodes in each state.
func CountsText(c api.NodeCounts) string {
	var list []string
	for _, state := range api.CountedStates {
		if n := *c.Counter(state); n > 0 {
			list = append(list, fmt.Sprintf("%d %s", n, state))
		}
	}
	return strings.Join(list, ", ")
}

// totalText returns the number of nodes, and the number of nodes in each state.
func totalText(c api.NodeCounts) string {
	return strings.TrimSuffix(nodesText(c.Total)+": "+CountsText(c), ": ")
}

func nodesText(n int) string { return plural.Count(n, "node", "nodes") }

func countStates(states []state.NodeState) api.NodeCounts {
	c := api.NodeCounts{Total: len(states)}
	for _, s := range states {
		if n := c.Counter(api.CountsAs(s)); n != nil { // nil: a newer head
			*n++
		}
	}
	return c
}

// stateGroup has the nodes with the same state and the same reason.
type stateGroup struct {
	state.NodeState // of the first node, with the earliest Since
	names           []string
	least, most     float64 // progress of the downloads in percent
}

// groupStates returns the groups in the order of state.All. Within a state, the largest group is the first.
func groupStates(states []state.NodeState) []*stateGroup {
	var groups []*stateGroup
	byKey := map[[5]string]*stateGroup{}
	for _, s := range states {
		key := [5]string{s.State, api.Pattern(s.Reason), 4: s.Netboot + " " + s.NextNetboot}
		if s.Maintenance != "" {
			s.State, s.Reason = api.NodeMaintenance, s.Maintenance+" ("+s.State+")"
			key = [5]string{s.State, s.Reason}
		}
		switch s.State {
		case state.Up, state.Booted:
			key[2] = s.Version + s.Target + s.Settings
		case state.Failed, state.Stalled, state.Booting:
			key[3] = s.Stage
		}
		g := byKey[key]
		if g == nil {
			g = &stateGroup{NodeState: s, least: s.Percent}
			byKey[key], groups = g, append(groups, g)
		}
		g.names = append(g.names, s.Name)
		g.least, g.most = min(g.least, s.Percent), max(g.most, s.Percent)
		if s.Since.Before(g.Since) {
			g.Since = s.Since
		}
	}
	slices.SortStableFunc(groups, func(a, b *stateGroup) int {
		return cmp.Or(compareStates(a.State, b.State), cmp.Compare(len(b.names), len(a.names)))
	})
	return groups
}

func compareStates(a, b string) int {
	return cmp.Compare(slices.Index(api.CountedStates, a), slices.Index(api.CountedStates, b))
}

// text returns the stage or the image version of the nodes, and the reason of the state.
func (g *stateGroup) text() string {
	var list []string
	switch g.State {
	case state.Up, state.Booted:
		if text := versionText(g.Version, g.NodeState); text != "" {
			list = append(list, "image version "+usualWords.Replace(text))
		}
	case state.Failed, state.Stalled, state.Booting:
		stage := g.Stage
		switch least, most := fmt.Sprintf("%.0f", g.least), fmt.Sprintf("%.0f", g.most); {
		case g.most == 0:
		case least == most:
			stage += " " + most + " %"
		default:
			stage += " " + least + "-" + most + " %"
		}
		if g.Queued > 0 {
			stage += ", waits for the kernel"
		}
		list = append(list, stage)
	}
	if g.Reason != "" {
		list = append(list, g.Reason)
	}
	if g.NextNetboot != "" && g.NextNetboot != g.Netboot {
		list = append(list, "the next boot starts netboot entry "+g.NextNetboot)
	}
	return strings.Join(list, ": ")
}

// versionText returns the first characters of the ID of an image version, and of the target version of an outdated node.
// For a node with its target version, it adds what the settings need.
func versionText(id string, state state.NodeState) string {
	switch {
	case id == "" && state.Settings == api.SettingsUnknown:
		return "unknown"
	case id == "":
		return ""
	case !state.Outdated:
		return fmt.Sprintf("%.8s%s", id, settingsTexts[state.Settings])
	}
	return fmt.Sprintf("%.8s, wanted %.8s", id, state.Target)
}

var settingsTexts = map[string]string{
	api.SettingsSync:      ", needs a sync",
	api.SettingsRestart:   ", settings need a restart",
	api.SettingsReinstall: ", settings need a reinstallation",
	api.SettingsUnknown:   ", settings unknown",
}

var groupWidths = []int{9, 6, 22, 9}

// groups prints a row for each group.
func (s *Screen) groups(groups []*stateGroup, now time.Time) {
	widths := slices.Clone(groupWidths)
	for _, g := range groups {
		widths[0] = max(widths[0], len(g.State)+1)
	}
	s.row(widths, "State", "Count", "Nodes", "Since", "Reason")
	for _, g := range groups {
		text, names := g.text(), SomeNodes(g.names)
		if s.short {
			text, names = shorten(text, s.width-46), shorten(names, groupWidths[2]-1) // 46: width of the columns before the text
		}
		s.row(widths, g.State, fmt.Sprint(len(g.names)), names, sinceText(g.NodeState, now), text)
	}
}

// shorten cuts a text that begins with a stage.
func shorten(text string, room int) string {
	text = strings.TrimPrefix(strings.TrimPrefix(terminal.SingleLine(text), "install."), "boot.")
	if terminal.Width(text) <= room {
		return text
	}
	for terminal.Width(text) >= room {
		_, last := utf8.DecodeLastRuneInString(text)
		text = text[:len(text)-last]
	}
	return text + "…"
}

// NodeStates prints the screen of luna node status.
func (s *Screen) NodeStates(states []state.NodeState, now time.Time) {
	groups := groupStates(states)
	s.line("%s", totalText(countStates(states)))
	if len(groups) == 0 {
		return
	}
	s.line("")
	s.groups(groups, now)
	s.line("")
	s.line("Only some states: luna node status failed,stalled")
	s.line("One row per node: luna node list")
	if first := groups[0]; compareStates(first.State, state.Down) <= 0 {
		s.line("Details:          luna node show %s", first.names[0])
	}
}

// StatesTable returns the table of luna node list --long. The most urgent states are the first.
func StatesTable(nodes []Node, now time.Time) *Table {
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b Node) int { return compareStates(a.State, b.State) })
	t := &Table{Header: []string{"Name", "State", "Since", "Image version", "Switch", "Port", "Tags"}, Tight: true}
	for _, n := range nodes {
		s := n.Details
		t.Add(n.Name, s.State, orNil(sinceText(s, now)), orNil(versionText(s.Version, s)), orNil(n.Switch), n.Port, orNil(strings.Join(n.Tags, ",")))
	}
	return t
}
