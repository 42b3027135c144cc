package migrate

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// sep separates the keys of a path. Keys can contain dots and slashes.
const sep = "\x00"

// entry is a scalar or a list of a nodes.conf.
type entry struct {
	values []value
	isList bool
}

// fields are the entries of a node or a profile, by their path.
type fields map[string]entry

// oldKeys maps the keys of Warewulf 4.3 to 4.5 to the paths of 4.6.
var oldKeys = map[string]string{
	"container name": "image name", "keys": "tags",
	"kernel args": "kernel" + sep + "args", "kernel version": "kernel" + sep + "version", "kernel override": "kernel" + sep + "override",
}

// yamlReader converts YAML to fields.
type yamlReader struct {
	*site
	release
	budget int // of values. Aliases can multiply the values of a small file
}

var yamlLine = regexp.MustCompile(`line (\d+): (.*)`)

// parse returns the top mapping of a file. Messages of the library can quote the file, so quotations are removed.
func (r *yamlReader) parse(text []byte) *yaml.Node {
	var root yaml.Node
	if err := yaml.Unmarshal(text, &root); err != nil {
		line, reason := 1, strings.TrimPrefix(err.Error(), "yaml: ")
		if m := yamlLine.FindStringSubmatch(reason); m != nil {
			line, _ = strconv.Atoi(m[1]) // digits
			reason = m[2]
		} else if _, anchor, ok := strings.Cut(reason, "unknown anchor '"); ok {
			anchor, _, _ = strings.Cut(anchor, "'")
			before, _, _ := strings.Cut(string(text), "*"+anchor)
			line, reason = 1+strings.Count(before, "\n"), "a value that begins with '*' needs quotes"
		}
		r.fail(line, "this is not valid YAML: %s", reason)
	}
	if len(root.Content) == 0 {
		return &yaml.Node{}
	}
	return root.Content[0]
}

// pairs calls visit for the keys of a mapping, including the merged keys. null is an empty mapping.
func (r *yamlReader) pairs(n *yaml.Node, what string, visit func(key, value *yaml.Node)) {
	r.visitPairs(n, what, map[string]bool{}, 0, visit)
}

func (r *yamlReader) visitPairs(n *yaml.Node, what string, seen map[string]bool, depth int, visit func(key, value *yaml.Node)) {
	const maxMerges = 10
	if n = resolved(n); n.Kind != yaml.MappingNode || depth > maxMerges {
		if n.Kind != 0 && n.Tag != "!!null" {
			r.fail(n.Line, "%s must have keys with values", what)
		}
		return
	}
	var merged []*yaml.Node
	for i := 0; i+1 < len(n.Content) && r.spend(n); i += 2 {
		switch key, v := n.Content[i], resolved(n.Content[i+1]); {
		case key.Tag == "!!merge" && v.Kind == yaml.SequenceNode:
			merged = append(merged, v.Content...)
		case key.Tag == "!!merge":
			merged = append(merged, v)
		case !seen[key.Value]:
			seen[key.Value] = true
			visit(key, v)
		case depth == 0:
			r.fail(key.Line, "'%.60s' stands here for the second time", key.Value)
		}
	}
	for _, m := range merged {
		if r.spend(m) {
			r.visitPairs(m, what, seen, depth+1, visit)
		}
	}
}

// spend counts a value, and reports whether the reader may continue.
func (r *yamlReader) spend(at *yaml.Node) bool {
	if r.budget--; r.budget < 0 {
		r.fail(at.Line, "the aliases give more than %d values", maxValues)
	}
	return r.err == nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// isMapping reports whether the path leads to further keys that Luna reads.
func isMapping(path []string) bool {
	switch path[0] {
	case "kernel", "ipmi", "tags":
		return len(path) == 1
	case "network devices":
		return len(path) <= 2 || len(path) == 3 && path[2] == "tags"
	}
	return false
}

// object returns the entries of a node or a profile.
func (r *yamlReader) object(kind, name string, n *yaml.Node) fields {
	f := fields{}
	r.flatten(n, nil, "a "+kind, func(path string, e entry) {
		if r.isOld && !e.isList && slices.Contains(oldUnsetWords, e.values[0].text) {
			e.values[0].text = "UNSET"
		}
		if !r.isOld || !hasOldKey(f[path]) {
			f[path] = e
		}
		for _, v := range e.values {
			r.declare(kind, name, v)
		}
	})
	return f
}

// maxDepth ends the paths of an alias that contains itself. The longest path of Warewulf has five keys.
const maxDepth = 8

// flatten calls add for the entries of a mapping.
func (r *yamlReader) flatten(n *yaml.Node, parent []string, what string, add func(path string, e entry)) {
	r.pairs(n, what, func(key, v *yaml.Node) {
		path := append(slices.Clone(parent), key.Value)
		if field, ok := strings.CutPrefix(key.Value, "ipmi "); ok && parent == nil {
			path = []string{"ipmi", field}
		} else if now, ok := oldKeys[key.Value]; ok && parent == nil {
			path = strings.Split(now, sep)
		}
		if isMapping(path) || v.Kind == yaml.MappingNode && len(path) < maxDepth {
			r.flatten(v, path, "'"+key.Value+"'", add)
			return
		}
		label := strings.Join(append(slices.Clone(parent), key.Value), ".")
		e, items := entry{isList: v.Kind == yaml.SequenceNode}, []*yaml.Node{v}
		if e.isList {
			items = v.Content
		}
		for _, item := range items {
			// A value with further levels has no text, so it can only be dropped.
			if item = resolved(item); r.spend(item) && item.Tag != "!!null" && item.Value+item.Tag != "!!str" && (item.Kind == yaml.ScalarNode || len(item.Content) > 0) {
				text := item.Value
				if label == "resources.fstab" {
					text = fstabLine(item)
				}
				e.values = append(e.values, value{text: text, key: label, line: key.Line})
				r.mentionInside(item, label)
			}
		}
		if len(e.values) > 0 {
			add(strings.Join(path, sep), e)
		}
	})
}

// mentionInside records the addresses in the further levels of a value, such as the servers in resources.fstab.
func (r *yamlReader) mentionInside(n *yaml.Node, label string) {
	for i, child := range n.Content {
		key := label
		if n.Kind == yaml.MappingNode && i%2 == 1 {
			key += "." + n.Content[i-1].Value
		}
		if r.spend(child) {
			r.mention(value{text: child.Value, key: key, line: child.Line})
			r.mentionInside(child, key)
		}
	}
}

// merge adds the entries of a profile or a node. Lists are appended, and scalars are replaced.
func (f fields) merge(other fields) {
	for path, e := range other {
		if e.isList {
			e.values = slices.Concat(f[path].values, e.values)
		}
		f[path] = e
	}
}

// nodeFields are the entries of a node that no reader has taken yet.
type nodeFields struct {
	fields
	ledger *ledger
	node   string
}

// list removes an entry, and returns its values.
func (f nodeFields) list(path ...string) (values []value) {
	key := strings.Join(path, sep)
	for _, v := range f.fields[key].values {
		if v.text == "" {
			f.ledger.drop(f.node, v, "Luna cannot read an element, so the node does not get it")
			continue
		}
		values = append(values, f.ledger.track(f.node, v))
	}
	delete(f.fields, key)
	return values
}

// isUnset reports whether a value is one of the words that wwctl writes for a removed value.
func isUnset(v value) bool { return v.text == "UNDEF" || v.text == "UNSET" }

// withoutNegated returns a list without the elements that '~' negates. Their absence is their conversion.
func withoutNegated(values []value) []value {
	negated := map[string]bool{}
	for _, v := range values {
		if name, ok := strings.CutPrefix(v.text, "~"); ok {
			negated[name], negated[v.text] = true, true
		}
	}
	return slices.DeleteFunc(slices.Clone(values), func(v value) bool {
		isRemoved := negated[v.text] || isUnset(v)
		if isRemoved {
			v.use()
		}
		return isRemoved
	})
}

// take removes a scalar and returns the value. Lists and mappings stay for the report of lost fields.
func (f nodeFields) take(path ...string) value {
	key := strings.Join(path, sep)
	e, ok := f.fields[key]
	if !ok || e.isList || e.values[0].text == "" {
		return value{}
	}
	delete(f.fields, key)
	if isUnset(e.values[0]) {
		f.ledger.reach(e.values[0])
		return value{}
	}
	return f.ledger.track(f.node, e.values[0])
}

// below returns the entries below a path, which the result takes over. The keys of the result begin after the path.
func (f nodeFields) below(path ...string) nodeFields {
	prefix := strings.Join(path, sep) + sep
	part := nodeFields{fields{}, f.ledger, f.node}
	for key, e := range f.fields {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			part.fields[rest] = e
			delete(f.fields, key)
		}
	}
	return part
}

// dropRest drops all entries. reasons are by path with dots, or by the first key of the path.
func (f nodeFields) dropRest(reasons map[string]string, fallback string) {
	for key, e := range f.fields {
		section, _, _ := strings.Cut(key, sep)
		for _, v := range e.values {
			reason := cmp.Or(reasons[strings.ReplaceAll(key, sep, ".")], reasons[section], fallback)
			if stock, known := stockValues[v.key]; known && v.text == stock {
				reason = noNeed
			}
			f.ledger.drop(f.node, v, reason)
		}
	}
}

// keys returns the sorted keys below a path.
func (f fields) keys(path ...string) []string {
	prefix, found := strings.Join(path, sep)+sep, map[string]bool{}
	for key := range f {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			name, _, _ := strings.Cut(rest, sep)
			found[name] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// lastLine returns the last line of a part of the file.
func lastLine(n *yaml.Node) int {
	for len(n.Content) > 0 {
		n = n.Content[len(n.Content)-1]
	}
	return n.Line
}
