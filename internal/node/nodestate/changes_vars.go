package nodestate

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/clustervision/luna/inventory"
)

var (
	// namesVar matches a use of variables in a template. Without a name, the template can read all variables.
	namesVar = regexp.MustCompile(`\.Vars\b(?:(?:\.|\s+")(\w+))?`)
	// namesOthers matches an action that leads to the variables of other objects than the node.
	namesOthers = regexp.MustCompile(`\{\{[^}]*(\.Nodes|\.Groups|\.Cluster\b|\bnodes\b)`)
)

// varUse describes the variables that a template can read.
type varUse struct {
	names    map[string]bool // "": all names
	ofOthers bool
}

func (p *past) useOf(f *inventory.File) varUse {
	if use, known := p.uses[f]; known {
		return use
	}
	text, _ := f.Bytes() // a stored content is valid
	use := varUse{names: map[string]bool{}}
	for _, found := range namesVar.FindAllSubmatch(text, -1) {
		use.names[string(found[1])] = true
	}
	use.ofOthers = len(use.names) > 0 && namesOthers.Match(text)
	p.uses[f] = use
	return use
}

// readers returns the paths of the templates that can read a variable. The variables of the node itself have no place.
func (s *settings) readers(variable Setting) (paths []string) {
	for path, use := range s.uses {
		if (use.names[variable.Item] || use.names[""]) && (variable.place == "" || use.ofOthers) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (s *settings) readsOthers() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.uses)), func(use varUse) bool { return use.ofOthers })
}

// changedVars returns the variables of all objects that differ between two moments.
func (p *past) changedVars(from, to int) []Effect {
	list, known := p.vars[[2]int{from, to}]
	if known {
		return list
	}
	for _, kind := range []string{"cluster", "group", "node"} {
		for _, e := range during(p.byType[kind], from, to) {
			list = append(list, differences(p.ownVars(e, from), p.ownVars(e, to))...)
		}
	}
	p.vars[[2]int{from, to}] = list
	return list
}

func (p *past) ownVars(of *edit, moment int) map[Setting]sourced {
	o := p.object(of.Object, of.ID, moment)
	values := map[Setting]sourced{}
	for name, value := range varsOf(o) {
		values[Setting{FieldVars, name, fmt.Sprint(of.ID)}] = sourced{value, o}
	}
	return values
}

func varsOf(o any) inventory.Vars {
	switch o := o.(type) {
	case *inventory.Cluster:
		return o.Vars
	case *inventory.Group:
		return o.Vars
	case *inventory.Node:
		return o.Vars
	}
	return nil
}
