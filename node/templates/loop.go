package templates

import (
	"errors"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"
	"time"
)

// loops follows the loops of one rendering.
type loops struct {
	elements []any // the present element of each open loop, the innermost last
}

func (l *loops) functions() template.FuncMap {
	return template.FuncMap{
		"beginLoop": func() string {
			l.elements = append(l.elements, nil)
			return ""
		},
		"nextElement": func(element any) string {
			l.elements[len(l.elements)-1] = element
			return ""
		},
		"endLoop": func() string {
			l.elements = l.elements[:len(l.elements)-1]
			return ""
		},
	}
}

// follow adds the calls of the functions to each loop of a template.
func (l *loops) follow(t *template.Template) {
	calls := template.Must(template.New(mainName).Funcs(l.functions()).Parse("{{beginLoop}}{{nextElement .}}{{endLoop}}")).Root.Nodes
	begin, next, end := calls[0], calls[1], calls[2]
	t.Funcs(l.functions())
	for _, defined := range t.Templates() {
		guard(defined.Root)
		walk(defined.Root, func(n parse.Node) {
			list, isList := n.(*parse.ListNode)
			if !isList {
				return
			}
			var nodes []parse.Node
			for _, child := range list.Nodes {
				loop, isLoop := child.(*parse.RangeNode)
				if !isLoop {
					nodes = append(nodes, child)
					continue
				}
				loop.List.Nodes = slices.Insert(loop.List.Nodes, 0, next)
				nodes = append(nodes, begin, loop, end)
			}
			list.Nodes = nodes
		})
	}
}

// node returns the name of the node in the innermost loop over nodes, or "".
func (l *loops) node() string {
	for _, element := range slices.Backward(l.elements) {
		if n, isNode := element.(*Node); isNode {
			return n.Name
		}
	}
	return ""
}

// isOfData reports whether an error can depend on the element of a loop, unlike an exceeded limit and an unknown field.
func isOfData(err error) bool {
	_, isExecution := errors.AsType[template.ExecError](err)
	return isExecution && !isUnknownField(err)
}

// isUnknownField recognizes an error of text/template, which has no type for it.
func isUnknownField(err error) bool { return strings.Contains(err.Error(), "can't evaluate field") }

// failedElement repeats a failed rendering, and returns the node of the loop in which the error has occurred, or "". Only this second
// rendering follows the loops, so templates without errors keep their speed.
func (g *segment) failedElement(failure error, n *Node, deadline time.Time) string {
	if !isOfData(failure) {
		return ""
	}
	s := g.source
	text, _ := s.file.Bytes() // compile has decoded and parsed the same text
	t := template.Must(s.parse(text))
	t.Root.Nodes = cut(t.Root)[g.index]
	var l loops
	l.follow(t)
	err := t.Execute(&output{deadline: deadline}, &Data{site: s.site, node: n})
	if !isOfData(err) {
		return ""
	}
	return l.node()
}
