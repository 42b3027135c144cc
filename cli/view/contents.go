package view

import (
	"fmt"
	"io"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
)

// maxPathRows is the number of rows above which a diff shows directories in place of their paths.
const maxPathRows = 60

// WriteVersionDiff prints the result of luna osimage diff. With all, each path has a row.
func WriteVersionDiff(w io.Writer, d api.VersionDiff, all bool) error {
	text := sideLine("From:", d.From) + sideLine("To:  ", d.To)
	if d.From.KernVer != d.To.KernVer {
		text += terminal.SingleLine(fmt.Sprintf("The kernel changes from %s to %s.", d.From.KernVer, d.To.KernVer)) + "\n"
	}
	for _, v := range []api.ComparedVersion{d.From, d.To} {
		if v.NewerKernel != "" {
			text += terminal.SingleLine(fmt.Sprintf("Version %s has the newer kernel %s installed, but boots %s.", shortID(v.ID), v.NewerKernel, v.KernVer)) + "\n"
		}
	}
	if d.Packages != nil {
		text += diffSection(len(d.Packages), "package", packageChanges(d.Packages))
	}
	if d.Paths != nil {
		t := pathChanges(d.Paths, all)
		text += diffSection(len(d.Paths), "path", t)
		if len(t.rows) < len(d.Paths) {
			text += "--all lists each path.\n"
		}
	}
	_, err := io.WriteString(w, text)
	return err
}

func sideLine(label string, v api.ComparedVersion) string {
	line := fmt.Sprintf("%s %s, built %s", label, shortID(v.ID), shortTime(v.Created))
	if v.Comment != "" {
		line += ": " + terminal.SingleLine(v.Comment)
	}
	return line + "\n"
}

func diffSection(count int, noun string, t *Table) string {
	if count == 0 {
		return "\nNo " + noun + " differs.\n"
	}
	return "\n" + plural.Count(count, noun+" differs", noun+"s differ") + ":\n" + t.plainText(0)
}

var packageChanges = List([]string{"Package", "Arch", "From", "To"}, func(c api.PackageChange) []any {
	return []any{c.Name, c.Arch, strings.Join(c.From, " "), strings.Join(c.To, " ")}
})

// pathChanges returns a row for each path, or for each directory of the deepest level that has few enough of them.
func pathChanges(changes []api.PathChange, all bool) *Table {
	const deepest = 8
	groups := groupPaths(changes, 0)
	for depth := deepest; depth > 0 && !all && len(groups) > maxPathRows; depth-- {
		groups = groupPaths(changes, depth)
	}
	t := &Table{Header: []string{"Change", "Path"}}
	for _, g := range groups {
		if c := g.changes[0]; len(g.changes) > 1 {
			t.Add(countChanges(g.changes), terminal.SingleLine(g.dir))
		} else if c.Properties != nil {
			t.Add(strings.Join(c.Properties, ", "), terminal.SingleLine(c.Path))
		} else {
			t.Add(c.Change, terminal.SingleLine(c.Path))
		}
	}
	return t
}

type pathGroup struct {
	dir     string
	changes []api.PathChange
}

// groupPaths joins each directory of a depth with the paths below it. The depth 0 joins none.
func groupPaths(changes []api.PathChange, depth int) (groups []*pathGroup) {
	byDir := map[string]*pathGroup{}
	for _, c := range changes {
		dir := c.Path + "/"
		if parts := strings.SplitAfter(dir, "/"); depth > 0 && len(parts) > depth {
			dir = strings.Join(parts[:depth+1], "")
		}
		if byDir[dir] == nil {
			byDir[dir] = &pathGroup{dir: dir}
			groups = append(groups, byDir[dir])
		}
		byDir[dir].changes = append(byDir[dir].changes, c)
	}
	return groups
}

func countChanges(changes []api.PathChange) string {
	counts := map[string]int{}
	for _, c := range changes {
		counts[c.Change]++
	}
	var parts []string
	for _, kind := range []string{"added", "removed", "changed"} {
		if counts[kind] > 0 {
			parts = append(parts, fmt.Sprint(counts[kind], " ", kind))
		}
	}
	return strings.Join(parts, ", ")
}

// PackageList returns the table of luna osimage packages.
var PackageList = List([]string{"Package", "Version", "Arch", "Image versions", "Nodes"}, func(p api.PackageUse) []any {
	ids := lists.Map(p.ImageVersions, shortID)
	nodes := p.Nodes
	if p.Restored != "" {
		nodes = strings.TrimSpace(nodes + " (at the time of the restored backup: " + p.Restored + ")")
	}
	return []any{p.Name, p.Version, p.Arch, strings.Join(ids, ","), nodes}
})
