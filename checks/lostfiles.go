package checks

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/templates"
)

// lostFiles names the files that nodes lose with their group or a tag, the variables that they lose, and the templates that no longer
// list them.
func lostFiles(_ inventory.Command, before, after *inventory.Inventory) ([]string, error) {
	if before.Count("file") == 0 {
		return nil, nil
	}
	moved := templates.Moved(before, after)
	variables := aboutNodes(lostVariables(before, after), "will lose")
	if len(moved) == 0 {
		return variables, nil
	}
	losers := map[string][]string{}
	for _, n := range moved {
		names := lists.Map(templates.Lost(before, after, n), func(f *inventory.File) string { return f.Name })
		if names != nil {
			text := plural.Count(len(names), "file", "files") + " at the next sync or installation: " + plural.List(names)
			losers[text] = append(losers[text], n.Name)
		}
	}
	return slices.Concat(aboutNodes(losers, "will lose"), variables, aboutNodes(unlisted(before, after, moved), "will be missing from")), nil
}

// lostVariables returns the nodes that lose a variable which a template names, by the variable and the templates.
func lostVariables(before, after *inventory.Inventory) map[string][]string {
	nodes := inventory.ChangedNodes(before, after)
	if before.Revision("group") != after.Revision("group") || before.Revision("cluster") != after.Revision("cluster") {
		nodes = slices.Collect(after.Nodes())
	}
	found := map[string][]string{}
	readers := map[string]string{}
	for _, n := range nodes {
		for _, name := range templates.LostVariables(before, after, n) {
			if _, isKnown := readers[name]; !isKnown {
				readers[name] = plural.List(templates.TemplatesWith(after, name))
			}
			if readers[name] != "" {
				text := "the variable " + name + ", which occurs in " + readers[name]
				found[text] = append(found[text], n.Name)
			}
		}
	}
	return found
}

// hiddenFiles names the new and changed files that no node gets, because each node in their scope has a more specific one.
func hiddenFiles(_ inventory.Command, before, after *inventory.Inventory) (texts []string, err error) {
	if before.Revision("file") == after.Revision("file") {
		return nil, nil
	}
	members := templates.NodesByScope(after)
	for f := range after.Files() {
		if old, existed := before.File(f.Name); existed && old.Content == f.Content {
			continue
		}
		scope, _ := inventory.SplitFileName(f.Name)
		nodes := members[scope]
		if len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n *inventory.Node) bool { return templates.Gets(after, n, f) }) {
			texts = append(texts, fmt.Sprintf("no node gets file '%s', because each has a more specific one at this path: see `luna file list --node %s`", f.Name, nodes[0].Name))
		}
	}
	return texts, nil
}

// unlisted returns the nodes that leave a selection in a template without entering another one, by the place of the selection.
func unlisted(before, after *inventory.Inventory, moved []*inventory.Node) map[string][]string {
	found := map[string][]string{}
	r := templates.New(after)
	for f := range after.Files() {
		left, entered := map[string]bool{}, map[string]bool{}
		for _, selection := range r.Selections(f) {
			was, is := selectedIn(before, selection), selectedIn(after, selection)
			for _, n := range moved {
				left[n.Name] = left[n.Name] || was[n.ID] && !is[n.ID]
				entered[n.Name] = entered[n.Name] || !was[n.ID] && is[n.ID]
			}
		}
		for name, hasLeft := range left {
			if hasLeft && !entered[name] {
				text := "a list in the template " + f.Name + ", which selects nodes by group or tag"
				found[text] = append(found[text], name)
			}
		}
	}
	return found
}

func selectedIn(inv *inventory.Inventory, selection string) map[inventory.ID]bool {
	names, _ := inventory.SelectPresent(inv, selection) // a wrong selection lists no node
	selected := map[inventory.ID]bool{}
	for _, name := range names {
		if n, exists := inv.Node(name); exists {
			selected[n.ID] = true
		}
	}
	return selected
}

// aboutNodes returns a short sentence for each of the first texts, with its nodes as the subject.
func aboutNodes(nodes map[string][]string, verb string) (sentences []string) {
	const most = 5
	var others []string
	for i, text := range slices.Sorted(maps.Keys(nodes)) {
		if i < most {
			sentences = append(sentences, shortHostlist(nodes[text])+" "+verb+" "+text)
		} else {
			others = append(others, nodes[text]...)
		}
	}
	if others != nil {
		others = slices.Compact(slices.Sorted(slices.Values(others)))
		sentences = append(sentences, shortHostlist(others)+" "+verb+" other files")
	}
	return sentences
}

func shortHostlist(names []string) string {
	const longest = 200
	slices.SortFunc(names, hostlist.Natural)
	if list := hostlist.Compress(names); len(list) <= longest {
		return list
	}
	return fmt.Sprintf("%s and %d more nodes", names[0], len(names)-1)
}
