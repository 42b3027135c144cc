package migrate

import (
	"cmp"
	"maps"
	"regexp"
	"strings"
)

// stanza is an object of xCAT.
type stanza struct {
	name, kind string
	line       int
	attributes map[string]value
	written    []value // also the values that later lines replace
	site       *site
}

var (
	defaultStanza = regexp.MustCompile(`^default-([^-]+)$`)
	attributeName = regexp.MustCompile(`^[\w.:@/-]+$`)
	// expression matches the two forms of values that xCAT computes from the name of a node.
	expression = regexp.MustCompile(`^(\|.*\||/[^/]*/[^/]*/)$`)
)

// readStanzas parses a stanza file. Each object has the values of the default stanzas before it. No error quotes a value.
func readStanzas(s *site, text string) (all []*stanza) {
	defaults, number := map[string]map[string]value{}, 0
	var current *stanza
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		key, text, isAttribute := strings.Cut(line, "=")
		key, text = strings.TrimSpace(key), strings.TrimSpace(text)
		name, isHeader := strings.CutSuffix(line, ":")
		switch {
		case line == "" || line[0] == '#':
		case strings.HasPrefix(line, "Object name: "):
			s.fail(number, "this is the output of lsdef without -z: run lsdef -z")
		case isAttribute && current != nil && attributeName.MatchString(key):
			if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
				text = strings.TrimSpace(text[1 : len(text)-1])
			}
			current.set(value{text: text, key: key, line: number}, defaults)
		case isHeader && !isAttribute:
			current = &stanza{name: strings.TrimSpace(name), line: number, attributes: map[string]value{}, site: s}
			if m := defaultStanza.FindStringSubmatch(current.name); m == nil {
				all = append(all, current)
			} else if defaults[m[1]] == nil {
				defaults[m[1]] = current.attributes
			} else {
				current.attributes = defaults[m[1]]
			}
		default:
			s.fail(number, "the line is neither 'NAME:' nor 'ATTRIBUTE=VALUE' of an object")
		}
		if s.err != nil {
			return nil
		}
	}
	return merged(s, all)
}

// set stores an attribute. The type of the object selects its defaults.
func (o *stanza) set(v value, defaults map[string]map[string]value) {
	if v.key != "objtype" {
		o.attributes[v.key] = v
		o.written = append(o.written, v)
		if strings.HasPrefix(o.name, "default-") {
			o.site.declare("default", o.name, v)
		}
		return
	}
	o.kind = v.text
	for key, inherited := range defaults[o.kind] {
		o.attributes[key] = cmp.Or(o.attributes[key], inherited)
	}
}

// merged combines the stanzas of the same object, because a file can contain the output of several commands.
func merged(s *site, all []*stanza) (objects []*stanza) {
	known := map[[2]string]*stanza{}
	for _, o := range all {
		if o.kind == "" {
			s.fail(o.line, "'%.60s' has no objtype", o.name)
		}
		for _, v := range o.written {
			s.declare(o.kind, o.name, v)
		}
		if first := known[[2]string{o.kind, o.name}]; first != nil {
			maps.Copy(first.attributes, o.attributes)
		} else {
			known[[2]string{o.kind, o.name}], objects = o, append(objects, o)
		}
	}
	return objects
}

// take removes an attribute and returns its value. An expression is an error.
func (o *stanza) take(key string) value {
	v := o.attributes[key]
	delete(o.attributes, key)
	if expression.MatchString(v.text) && !secretName.MatchString(key) {
		o.site.fail(v.line, "%s of %s is an expression, which only xCAT can resolve: import the output of `lsdef -z %[2]s`", key, o.name)
	}
	if v.text == "" {
		return value{}
	}
	return o.site.track(o.name, v)
}

// dropAll drops the object with its attributes.
func (o *stanza) dropAll(reason string) {
	o.site.dropObject(o.kind, o.name, o.line, reason)
	clear(o.attributes)
}

// dropRest drops the attributes that were not taken.
func (o *stanza) dropRest() {
	for key, v := range o.attributes {
		if name, _, _ := strings.Cut(key, "."); v.text != "" {
			o.site.drop(o.name, v, cmp.Or(xcatReasons[name], noField))
		}
	}
}
