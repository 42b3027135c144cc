package templates

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

var errTooLarge = fmt.Errorf("the result has more than %d MiB", maxOutput>>20)

// functions returns the functions of templates. Each function that makes a text refuses a result above maxOutput before the
// allocation, because a loop can double a text in each round.
func (s *site) functions() template.FuncMap {
	return template.FuncMap{
		"nodes": s.selected, "hostlist": hostlistOf, "knownhosts": s.knownHosts, "join": join, "has": has, "replace": replace, "split": split,
		"lower": strings.ToLower, "upper": strings.ToUpper,
		"add": arithmetic(func(a, b int) int { return a + b }), "mul": arithmetic(func(a, b int) int { return a * b }),
		"printf": printf, "print": limited(fmt.Sprint), "println": limited(fmt.Sprintln),
		"html": limited(template.HTMLEscaper), "js": limited(template.JSEscaper), "urlquery": limited(template.URLQueryEscaper),
	}
}

// selected returns the nodes of a selection in natural order. The result can be empty.
func (s *site) selected(selection string) ([]*Node, error) {
	if s.hidesNodes {
		return nil, nil
	}
	if known, ok := s.selections.Load(selection); ok {
		return known.([]*Node), nil
	}
	names, err := inventory.SelectPresent(s.inv, selection)
	if err != nil {
		return nil, err
	}
	nodes := make([]*Node, len(names))
	for i, name := range names {
		nodes[i] = s.byName()[name]
	}
	s.selections.Store(selection, inNaturalOrder(nodes))
	return nodes, nil
}

// texts returns the elements of a list as texts. Nodes, groups and machines give their names.
func texts(list any) ([]string, error) {
	v := reflect.ValueOf(list)
	if v.Kind() != reflect.Slice {
		return nil, errors.New("the last argument must be a list, such as .Nodes or .Node.Tags")
	}
	all := make([]string, v.Len())
	for i := range all {
		all[i] = fmt.Sprint(v.Index(i).Interface())
	}
	return all, nil
}

func hostlistOf(list any) (string, error) {
	names, err := texts(list)
	return hostlist.Compress(names), err
}

func join(separator string, list any) (string, error) {
	all, err := texts(list)
	if len(separator)*len(all) > maxOutput {
		return "", errTooLarge
	}
	return strings.Join(all, separator), err
}

func has(element string, list any) (bool, error) {
	if nodes, ok := list.([]*Node); ok { // each list of nodes is in natural order
		_, found := slices.BinarySearchFunc(nodes, element, func(n *Node, name string) int { return hostlist.Natural(n.Name, name) })
		return found, nil
	}
	all, err := texts(list)
	return slices.Contains(all, element), err
}

func replace(old, with, text string) (string, error) {
	if len(text)+strings.Count(text, old)*len(with) > maxOutput {
		return "", errTooLarge
	}
	return strings.ReplaceAll(text, old, with), nil
}

func split(separator, text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, separator)
}

// arithmetic returns an operation that also accepts numbers as texts, because variables are texts.
func arithmetic(operation func(a, b int) int) func(a, b any) (int, error) {
	return func(a, b any) (int, error) {
		x, errA := strconv.Atoi(fmt.Sprint(a))
		y, errB := strconv.Atoi(fmt.Sprint(b))
		if errA != nil || errB != nil {
			return 0, fmt.Errorf("'%.40s' and '%.40s' must be whole numbers", fmt.Sprint(a), fmt.Sprint(b))
		}
		return operation(x, y), nil
	}
}

// length returns the total length of the values as texts, or a number above maxOutput.
func length(values []any) (total int) {
	for _, v := range values {
		total += len(fmt.Sprint(v))
		if total > maxOutput {
			break
		}
	}
	return total
}

func limited(f func(...any) string) func(...any) (string, error) {
	return func(values ...any) (string, error) {
		if length(values) > maxOutput {
			return "", errTooLarge
		}
		return f(values...), nil
	}
}

// wideVerb matches a verb of printf with a large or variable width, or with a repeated argument.
var wideVerb = regexp.MustCompile(`%[-+# 0-9.]*([0-9]{4}|[*\[])`)

func printf(format string, values ...any) (string, error) {
	const widest = 1_000_000 // the limit of package fmt
	size := length(values)
	if len(format)+size > maxOutput || strings.ContainsAny(format, "0123456789*") && len(wideVerb.FindAllStringIndex(format, -1))*(widest+size) > 8*maxOutput {
		return "", errTooLarge
	}
	text := fmt.Sprintf(format, values...)
	if marks := formatError.FindAllString(text, -1); marks != nil && len(marks) > len(formatError.FindAllString(format+fmt.Sprint(values...), -1)) {
		return "", fmt.Errorf("%w: variables are texts, and (add .Vars.NAME 0) gives a number", errFormat)
	}
	return text, nil
}

// formatError matches what package fmt writes for a wrong verb, or for a wrong number of values.
var formatError = regexp.MustCompile(`(?s)%!.?\(`)

var errFormat = errors.New("the format does not fit the types or the number of its values")
