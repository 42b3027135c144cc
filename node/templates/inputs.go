package templates

import (
	"fmt"
	"slices"
	"text/template"
	"text/template/parse"
)

// inputs lists what a segment can read of the node that gets the file. Nodes with equal inputs get the same result. The list comes
// from the text of the template, and has too much if the text leaves a doubt.
type inputs struct {
	vars     []string
	allVars  bool
	fields   []string // keys of sharedFields
	identity bool     // any other field, or the whole node
}

// sharedFields are the fields in which many nodes are equal.
var sharedFields = map[string]func(*Node) any{
	"Group":   func(n *Node) any { return n.Group },
	"OSImage": func(n *Node) any { return n.OSImage },
	"Switch":  func(n *Node) any { return n.Switch },
	"Tags":    func(n *Node) any { return n.Tags },
}

// of returns the values of the inputs for a node, apart from its identity.
func (in *inputs) of(n *Node) string {
	var key []byte
	for _, name := range in.vars {
		value, exists := n.Vars[name]
		key = fmt.Appendf(key, "%t%q", exists, value)
	}
	for _, name := range in.fields {
		key = fmt.Appendf(key, "%q", sharedFields[name](n))
	}
	if in.allVars {
		key = fmt.Append(key, n.varsOf)
	}
	return string(key)
}

// add adds a chain of fields that begins at the Data, such as Node, Vars, cpus.
func (in *inputs) add(path []string) {
	if len(path) == 0 {
		return
	}
	first, rest := path[0], path[1:]
	switch {
	case first == "Vars" && len(rest) == 0:
		in.allVars = true
	case first == "Vars":
		in.vars = append(in.vars, rest[0])
	case first != "Node":
	case len(rest) > 0 && rest[0] == "Vars":
		in.add(rest)
	case len(rest) > 0 && sharedFields[rest[0]] != nil:
		in.fields = append(in.fields, rest[0])
	default:
		in.identity = true
	}
}

// inputsOf returns the inputs of a template, with those of the templates that it calls.
func inputsOf(t *template.Template) (in inputs) {
	r := reader{template: t, called: map[string]bool{}, mayBeData: map[string]bool{"$": true}, paths: map[string][][]string{}}
	r.read(t.Root, "$")
	for variable := range r.mayBeData {
		for _, path := range r.paths[variable] {
			in.add(path)
		}
	}
	return in
}

// reader collects the chains of fields in a template. No field and no element of a list is the Data. So only the beginning of a chain
// can be the Data, and only if no loop has set it.
type reader struct {
	template  *template.Template
	called    map[string]bool       // by the name of a template
	mayBeData map[string]bool       // by the name of a variable
	paths     map[string][][]string // by the variable at which they begin
}

// read reads a node and all nodes below. dot is "$" if the dot may be the Data, and otherwise empty.
func (r *reader) read(n parse.Node, dot string) {
	switch n := n.(type) {
	case *parse.ListNode:
		if n != nil { // a missing else
			for _, child := range n.Nodes {
				r.read(child, dot)
			}
		}
	case *parse.ActionNode:
		r.read(n.Pipe, dot)
	case *parse.PipeNode:
		for _, variable := range n.Decl {
			r.mayBeData[variable.Ident[0]] = true
		}
		r.readCommands(n, dot)
	case *parse.IfNode:
		r.read(n.Pipe, dot)
		r.read(n.List, dot)
		r.read(n.ElseList, dot)
	case *parse.WithNode:
		r.read(n.Pipe, dot)
		r.read(n.List, "$")
		r.read(n.ElseList, dot)
	case *parse.RangeNode:
		r.readCommands(n.Pipe, dot)
		r.read(n.List, "")
		r.read(n.ElseList, dot)
	case *parse.TemplateNode:
		if n.Pipe != nil {
			r.read(n.Pipe, dot)
		}
		if t := r.template.Lookup(n.Name); t != nil && !r.called[n.Name] {
			r.called[n.Name] = true
			r.read(t.Root, "$")
		}
	}
}

func (r *reader) readCommands(p *parse.PipeNode, dot string) {
	for _, c := range p.Cmds {
		for i, argument := range c.Args {
			variable, path := r.readArgument(argument, dot)
			if i == 1 {
				path = slices.Concat(path, constantIndex(c))
			}
			r.paths[variable] = append(r.paths[variable], path)
		}
	}
}

// readArgument returns the chain of fields in an argument, with the variable at its beginning.
func (r *reader) readArgument(n parse.Node, dot string) (variable string, path []string) {
	switch n := n.(type) {
	case *parse.FieldNode:
		return dot, n.Ident
	case *parse.VariableNode:
		return n.Ident[0], n.Ident[1:]
	case *parse.ChainNode:
		r.read(n.Node, dot)
		return "$", n.Field
	}
	r.read(n, dot)
	return "", nil
}

// constantIndex returns the name in a command such as index .Vars "cpus", or nil.
func constantIndex(c *parse.CommandNode) []string {
	if len(c.Args) < 3 {
		return nil
	}
	function, isFunction := c.Args[0].(*parse.IdentifierNode)
	name, isText := c.Args[2].(*parse.StringNode)
	if isFunction && function.Ident == "index" && isText {
		return []string{name.Text}
	}
	return nil
}
