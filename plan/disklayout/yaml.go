package disklayout

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// at returns an error with the line of a node.
func at(n *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("line %d: %w", n.Line, fmt.Errorf(format, args...))
}

// field is a key of a mapping, with the function that reads its value.
type field struct {
	name string
	read func(*yaml.Node) error
}

// fields reads a mapping. what names the mapping in errors.
func fields(n *yaml.Node, what string, known []field) error {
	var names, seen []string
	for _, f := range known {
		names = append(names, f.name)
	}
	if n.Kind != yaml.MappingNode {
		return at(n, "%s needs keys with values. The keys are %s", what, strings.Join(names, ", "))
	}
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0].Value
		i := slices.Index(names, key)
		switch {
		case i < 0 && n.Style&yaml.FlowStyle != 0 && pair[1].Tag == "!!null":
			return at(pair[0], "%s has no key '%.40s'. In braces, a value with commas needs quotes", what, key)
		case i < 0:
			return at(pair[0], "%s has no key '%.40s'. The keys are %s", what, key, strings.Join(names, ", "))
		case slices.Contains(seen, key):
			return at(pair[0], "%s has the key %s twice", what, key)
		}
		seen = append(seen, key)
		if err := known[i].read(resolved(pair[1])); err != nil {
			return err
		}
	}
	return nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// listOf returns the elements of a sequence. A single value is a list with one element.
func listOf(n *yaml.Node) (all []*yaml.Node) {
	if n.Kind != yaml.SequenceNode {
		return []*yaml.Node{n}
	}
	for _, element := range n.Content {
		all = append(all, resolved(element))
	}
	return all
}

// scalar returns a reader for a single value. parse gets the text as it was written, so a serial number keeps its leading zeros.
func scalar[T any](to *T, parse func(string) (T, error)) func(*yaml.Node) error {
	return func(n *yaml.Node) (err error) {
		if n.Kind != yaml.ScalarNode {
			return at(n, "a single value is needed here")
		}
		if *to, err = parse(n.Value); err != nil {
			return at(n, "'%.60s' is not valid: %v", n.Value, err)
		}
		return nil
	}
}

// list returns a reader for one or several values.
func list(to *[]string, parse func(string) (string, error)) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		elements := listOf(n)
		if len(elements) == 0 {
			return at(n, "the list is empty, so no disk would match")
		}
		*to = make([]string, len(elements))
		for i, element := range elements {
			if err := scalar(&(*to)[i], parse)(element); err != nil {
				return err
			}
		}
		return nil
	}
}
