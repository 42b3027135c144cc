package templates

import (
	"bytes"
	"path"
	"slices"
	"text/template/parse"

	"github.com/clustervision/luna/inventory"
)

// Moved returns the nodes whose group or tags differ in two inventories, as they are in the second.
func Moved(before, after *inventory.Inventory) []*inventory.Node {
	return slices.DeleteFunc(inventory.ChangedNodes(before, after), func(is *inventory.Node) bool {
		was, existed := before.NodeByID(is.ID)
		return !existed || was.Group == is.Group && slices.Equal(was.Tags, is.Tags)
	})
}

// Lost returns the files that a moved node had from a former group or tag, unless it gets another file at the same path.
func Lost(before, after *inventory.Inventory, is *inventory.Node) []*inventory.File {
	was, _ := before.NodeByID(is.ID)
	kept := map[string]bool{}
	for _, f := range FilesOf(after, is) {
		kept[planFile(f).Path] = true
	}
	unmoved := *was
	unmoved.Tags = slices.DeleteFunc(slices.Clone(was.Tags), func(tag string) bool { return !slices.Contains(is.Tags, tag) })
	if was.Group != is.Group {
		unmoved.Group = 0
	}
	for _, f := range FilesOf(before, &unmoved) { // if one of these is gone, the command has deleted it
		kept[planFile(f).Path] = true
	}
	return slices.DeleteFunc(FilesOf(before, was), func(f *inventory.File) bool { return kept[planFile(f).Path] })
}

// LostVariables returns the names of the variables that a node had, and no longer has.
func LostVariables(before, after *inventory.Inventory, is *inventory.Node) (names []string) {
	was, existed := before.NodeByID(is.ID)
	if !existed {
		return nil
	}
	kept := variablesOf(after, is)
	for _, vars := range variablesOf(before, was) {
		for name := range vars {
			isKept := slices.ContainsFunc(kept, func(v inventory.Vars) bool { return v[name] != "" })
			if !isKept && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// variablesOf returns the variables of a node, of its group and of the cluster.
func variablesOf(inv *inventory.Inventory, n *inventory.Node) []inventory.Vars {
	g, _ := inv.GroupByID(n.Group)
	cluster, _ := inv.Cluster()
	return []inventory.Vars{n.Vars, g.Vars, cluster.Vars}
}

// TemplatesWith returns the names of the templates that read a variable with index, which unlike .Vars.NAME does not fail without
// it. It leaves out secret ones.
func TemplatesWith(inv *inventory.Inventory, variable string) (names []string) {
	r := New(inv)
	reads := func(c *parse.CommandNode) bool {
		return slices.Contains(constantIndex(c), variable) && mayBeVars(c.Args[1])
	}
	for f := range inv.Files() {
		if !f.Secret && slices.ContainsFunc(r.calls(f, "index"), reads) {
			names = append(names, f.Name)
		}
	}
	return names
}

// mayBeVars is false for an argument that ends in another field than Vars. The dot and $NAME can hold anything.
func mayBeVars(argument parse.Node) bool {
	lastField := path.Ext(argument.String())
	return lastField == ".Vars" || lastField == "." || lastField == ""
}

// Selections returns the constant arguments of the function nodes in a template.
func (r *Renderer) Selections(f *inventory.File) (all []string) {
	for _, c := range r.calls(f, "nodes") {
		if selection, isText := c.Args[len(c.Args)-1].(*parse.StringNode); isText {
			all = append(all, selection.Text)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// calls returns the calls of a function that begin a pipeline in a template. An invalid template has none.
func (r *Renderer) calls(f *inventory.File, function string) (all []*parse.CommandNode) {
	if !f.Template {
		return nil
	}
	content, _ := f.Bytes()
	if !bytes.Contains(content, []byte(function)) {
		return nil
	}
	t, err := r.source(f).parse(content)
	if err != nil {
		return nil
	}
	for _, defined := range t.Templates() {
		walk(defined.Root, func(n parse.Node) {
			if p, isPipe := n.(*parse.PipeNode); isPipe && isCallOf(function, p.Cmds[0]) {
				all = append(all, p.Cmds[0])
			}
		})
	}
	return all
}

func isCallOf(function string, c *parse.CommandNode) bool {
	name, isFunction := c.Args[0].(*parse.IdentifierNode)
	return isFunction && name.Ident == function
}
