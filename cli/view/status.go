package view

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"
	"text/template"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory/hostlist"
)

//go:embed templates/status
var statusSource string

var statusTemplate = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("status").Funcs(template.FuncMap{
		"list": plural.List, "hosts": SomeNodes, "printable": terminal.Printable, "line": terminal.SingleLine, "counts": CountsText, "time": shortTime,
	}).Parse(statusSource))
})

// StatusText returns the text of luna status. Unless it is plain, it has the tables and the labels that scripts know.
func StatusText(s api.ClusterStatus, plain bool, columns int) string {
	data := struct {
		api.ClusterStatus
		Release, Tables string
		Hidden          int // number of the problems after maxProblems
		HiddenNodes     []string
		Plain           bool
	}{ClusterStatus: s, Plain: plain}
	for _, p := range s.Problems[min(maxProblems, len(s.Problems)):] {
		data.Hidden, data.HiddenNodes = data.Hidden+1, append(data.HiddenNodes, p.Nodes...)
	}
	data.Problems = s.Problems[:len(s.Problems)-data.Hidden]
	data.Warnings = nil
	for _, w := range s.Findings {
		data.Warnings = append(data.Warnings, w.String())
	}
	release, mixed := releases(s.Heads)
	var tables strings.Builder
	section := func(title string, t *Table) {
		switch {
		case len(t.rows) == 0:
		case plain: // the name of the first column replaces the title
			tables.WriteString("\n" + t.plainText(columns))
		default:
			t.Tight = true
			fmt.Fprintf(&tables, "\n%s\n", title)
			_ = t.Write(&tables) // a Builder returns no errors
		}
	}
	heads := &Table{Header: []string{"Name", "Address", "State", "Since", "Role", "Behind"}, plainNames: map[string]string{"Name": "Head"}}
	if mixed {
		heads.Header = append(heads.Header, "Version")
	}
	for _, h := range s.Heads {
		role := HeadRole(h)
		if h.Leader {
			role += ", leads"
		}
		cells := []any{h.Name, h.Address, released(HeadState(h)), shortTime(h.Since), role, Behind(h, s.Heads), h.Version}
		heads.Add(cells[:len(heads.Header)]...)
	}
	section("Heads", heads)
	duties := &Table{Header: []string{"Duty", "On", "Holder"}, plainNames: map[string]string{"Duty": "Service", "On": "For", "Holder": "Active on"}}
	for _, d := range s.Duties {
		holder := cmp.Or(d.Holder, "NOBODY")
		for _, h := range s.Heads {
			if h.Name == d.Holder && h.State != "alive" { // without a leader the duty cannot move
				holder += ", " + HeadState(h)
			}
		}
		duties.Add(d.Duty, d.On, holder)
	}
	section("Duties", duties)
	images := &Table{Header: []string{"Osimage", "Version", "Held by", "Missing on"}, plainNames: map[string]string{"Held by": "Stored on"}}
	for _, i := range s.Images {
		images.Add(i.Name, cmp.Or(i.Version, "none"), hostlist.Compress(i.Heads), hostlist.Compress(i.Missing))
	}
	section("Images", images)
	data.Release, data.Tables = release, tables.String()
	var b strings.Builder
	if err := statusTemplate().Execute(&b, data); err != nil {
		panic(err) // the template does not match its data: a bug that the tests find
	}
	text := strings.TrimRight(b.String(), "\n") + "\n"
	if !plain || columns < 2*minPlainWrapped {
		return text
	}
	before, after, _ := strings.Cut(text, data.Tables)
	return wrapLabelled(before, columns) + data.Tables + wrapLabelled(after, columns)
}

// wrapLabelled wraps the long lines of luna status, and aligns their rest with the text after the labels.
func wrapLabelled(text string, columns int) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if terminal.Width(line) <= columns {
			continue
		}
		label := line[:len("Outdated ")]
		indent := strings.Repeat(" ", len(label))
		if strings.HasPrefix(line, "  ") { // a problem
			label, indent = "  ", "    "
		}
		lines[i] = label + strings.Join(terminal.WrapLine(line[len(label):], columns-len(indent)), "\n"+indent)
	}
	return strings.Join(lines, "\n")
}

// maxProblems is the maximum number of node problems in the output.
const maxProblems = 20

// maxHostlist is the maximum length of a hostlist in characters.
const maxHostlist = 100

// SomeNodes returns the nodes as a hostlist. A long hostlist is shortened to the first nodes and
// the number of further nodes.
func SomeNodes(nodes []string) string {
	all := hostlist.Compress(nodes)
	if len(all) <= maxHostlist {
		return all
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	const shown = 5
	if len(nodes) <= shown+1 { // few nodes with long names
		return all
	}
	return fmt.Sprintf("%s and %d more nodes", hostlist.Compress(nodes[:shown]), len(nodes)-shown)
}

// releases returns the release of luna on the heads, and reports whether the heads run different
// releases.
func releases(heads []api.Head) (words string, mixed bool) {
	all := lists.Map(heads, func(h api.Head) string { return h.Version })
	slices.Sort(all)
	if all = slices.Compact(all); len(all) == 1 {
		return "luna " + all[0], false
	}
	return fmt.Sprintf("%d releases of luna", len(all)), true
}

// shortTime returns a time without seconds. luna head show prints the full time.
func shortTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format("2006-01-02 15:04")
}
