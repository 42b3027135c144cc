package templates

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"text/template"
	"text/template/parse"
	"time"

	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
)

// A hosts file has a line for each node. Rendering the file for each node would need quadratic time, also if only its first
// line names the node. So a template is cut into segments at the top level. A segment that has not read the node keeps its
// result for all nodes. Any other segment keeps its result for the nodes with the same inputs, such as a variable or the group.
//
// The stored digests of files depend on the cuts, so the cuts of a template must stay the same in later releases.

// source is the content of a file: plain bytes, or the segments of a template.
type source struct {
	file     *inventory.File
	site     *site
	plain    []byte
	sum      func() sum // of the stored content
	fileSum  func() sum // of the path and the attributes
	segments []*segment
	err      error
	last     atomic.Pointer[whole]

	missingKey string // the option of text/template with this name
}

// whole is a content with the parts from which it was joined.
type whole struct {
	parts   [][]byte
	content []byte
}

// join returns the parts as one content. Successive nodes with equal parts share the content. A part that they share is equal by its
// address, so the time does not depend on its size.
func (s *source) join(parts [][]byte) []byte {
	last := s.last.Load()
	if last == nil || !slices.EqualFunc(last.parts, parts, bytes.Equal) {
		last = &whole{parts, joined(parts)}
		s.last.Store(last)
	}
	return last.content
}

// segment is a part of a template.
type segment struct {
	source   *source
	index    int // in source.segments
	template *template.Template
	inputs   inputs

	mu      sync.Mutex
	perNode bool              // no further result is kept, so other nodes do not wait for one
	common  *result           // for all nodes
	results map[string]result // by the values of the inputs
	size    int               // of the results, in bytes
}

type result struct {
	text []byte
	sum  func() sum
	err  error
	// element is the node of the loop in which err has occurred, or "".
	element string
	// isCommon means that the result does not depend on the node that gets the file.
	isCommon bool
}

// mainName is the name of each template in the errors of text/template.
const mainName = "file"

// compile prepares a file.
func compile(f *inventory.File, site *site, missingKey string) *source {
	s := &source{file: f, site: site, missingKey: missingKey}
	s.plain, s.err = f.Bytes()
	s.sum = sumOf(s.plain)
	s.fileSum = sync.OnceValue(func() sum { return sumJSON(planFile(f)) })
	if s.err != nil || !f.Template {
		return s
	}
	t, err := s.parse(s.plain)
	s.plain = nil
	if err != nil || t.Tree == nil {
		s.err = s.explain(err, "")
		return s
	}
	cuts := cut(t.Root)
	for _, defined := range t.Templates() {
		guard(defined.Root)
	}
	for i, nodes := range cuts {
		tree := *t.Tree
		tree.Root = &parse.ListNode{NodeType: parse.NodeList, Nodes: nodes}
		part, err := t.AddParseTree("\x00"+strconv.Itoa(i), &tree)
		if err != nil {
			s.err = err
			return s
		}
		s.segments = append(s.segments, &segment{source: s, index: i, template: part, results: map[string]result{}})
	}
	for _, g := range s.segments {
		g.inputs = inputsOf(g.template)
	}
	return s
}

func (s *source) parse(content []byte) (*template.Template, error) {
	t := template.New(mainName).Option("missingkey=" + s.missingKey).Funcs(s.site.functions())
	return t.Parse(textfile.Plain(string(content)))
}

// walk calls visit for a node and all nodes below.
func walk(n parse.Node, visit func(parse.Node)) {
	visit(n)
	var below []parse.Node
	branch := func(b parse.BranchNode) {
		below = append(below, b.Pipe, b.List)
		if b.ElseList != nil {
			below = append(below, b.ElseList)
		}
	}
	switch n := n.(type) {
	case *parse.ListNode:
		below = n.Nodes
	case *parse.ActionNode:
		below = append(below, n.Pipe)
	case *parse.PipeNode:
		for _, c := range n.Cmds {
			below = append(below, c.Args...)
		}
	case *parse.ChainNode:
		below = append(below, n.Node)
	case *parse.TemplateNode:
		if n.Pipe != nil {
			below = append(below, n.Pipe)
		}
	case *parse.IfNode:
		branch(n.BranchNode)
	case *parse.WithNode:
		branch(n.BranchNode)
	case *parse.RangeNode:
		branch(n.BranchNode)
	}
	for _, child := range below {
		walk(child, visit)
	}
}

// guard adds an empty text to each loop and to the template itself. So each endless rendering calls the writer, which has
// the time limit.
func guard(root *parse.ListNode) {
	add := func(list *parse.ListNode) {
		list.Nodes = slices.Concat([]parse.Node{&parse.TextNode{NodeType: parse.NodeText}}, list.Nodes)
	}
	walk(root, func(n parse.Node) {
		if loop, ok := n.(*parse.RangeNode); ok {
			add(loop.List)
		}
	})
	add(root)
}

// maxCuts limits the search for the variables of segments.
const maxCuts = 100

// cut returns the segments of a template. Each top-level node that can read many nodes is a segment, with the declarations
// of its variables before it. The nodes between two such nodes are one segment.
func cut(root *parse.ListNode) (segments [][]parse.Node) {
	var declarations, between []parse.Node
	flush := func() {
		if len(between) > 0 {
			segments = append(segments, withDeclarations(between, declarations))
			between = nil
		}
	}
	for _, n := range root.Nodes {
		large, shares := examine(n)
		switch {
		case shares || len(segments) > maxCuts:
			return [][]parse.Node{root.Nodes}
		case declared(n) != "":
			flush()
			segments = append(segments, withDeclarations([]parse.Node{n}, declarations)) // an unused declaration can fail too
			declarations = append(declarations, n)
		case large:
			flush()
			between = append(between, n)
			flush()
		default:
			between = append(between, n)
		}
	}
	flush()
	return segments
}

// declared returns the variable that a top-level node declares, or "".
func declared(n parse.Node) string {
	if a, ok := n.(*parse.ActionNode); ok && len(a.Pipe.Decl) > 0 {
		return a.Pipe.Decl[0].Ident[0]
	}
	return ""
}

// examine reports whether a top-level node can read many nodes, and whether later nodes can depend on it in another way than by
// a plain declaration.
func examine(top parse.Node) (large, shares bool) {
	walk(top, func(n parse.Node) {
		switch n := n.(type) {
		case *parse.RangeNode:
			large = true
		case *parse.TemplateNode:
			large = true
			shares = shares || n.Pipe != nil && len(n.Pipe.Decl) > 0
		case *parse.IdentifierNode:
			large = large || slices.Contains([]string{"hostlist", "join", "knownhosts"}, n.Ident)
		case *parse.PipeNode:
			shares = shares || n.IsAssign || slices.ContainsFunc(n.Cmds, func(c *parse.CommandNode) bool { return slices.ContainsFunc(c.Args, declares) })
		}
	})
	return large, shares
}

// declares reports whether an argument in parentheses declares a variable.
func declares(argument parse.Node) bool {
	if chain, ok := argument.(*parse.ChainNode); ok {
		argument = chain.Node
	}
	p, ok := argument.(*parse.PipeNode)
	return ok && len(p.Decl) > 0
}

// withDeclarations returns the nodes after the declarations that the nodes need.
func withDeclarations(nodes, declarations []parse.Node) []parse.Node {
	needed := map[string]bool{"$": true}
	need := func(top parse.Node) {
		walk(top, func(n parse.Node) {
			if v, ok := n.(*parse.VariableNode); ok {
				needed[v.Ident[0]] = true
			}
		})
	}
	need(&parse.ListNode{Nodes: nodes})
	var before []parse.Node
	for _, d := range slices.Backward(declarations) {
		if needed[declared(d)] {
			need(d)
			before = append(before, d)
		}
	}
	slices.Reverse(before)
	return append(before, nodes...)
}

// render returns the parts of the content for a node.
func (s *source) render(n *Node, limit time.Duration) ([][]byte, error) {
	results, err := s.results(n, limit)
	var parts [][]byte
	for _, r := range results {
		parts = append(parts, r.text)
	}
	return parts, err
}

// results returns the results of the segments for a node.
func (s *source) results(n *Node, limit time.Duration) ([]result, error) {
	if s.err != nil || s.segments == nil {
		return []result{{text: s.plain, sum: s.sum}}, s.err
	}
	results := make([]result, len(s.segments))
	deadline := time.Now().Add(limit)
	size := 0
	for i, g := range s.segments {
		r := g.render(&Data{site: s.site, node: n}, deadline)
		results[i] = r
		size += len(r.text)
		if r.err == nil && size > maxOutput {
			r.err = errTooLarge
		}
		if errors.Is(r.err, errTooSlow) {
			r.err = fmt.Errorf("%w than %v", errTooSlow, limit)
		}
		if r.err != nil {
			return nil, s.explain(r.err, r.culprit(n))
		}
	}
	return results, nil
}

// culprit names the nodes that cause the error of a result for a node.
func (r result) culprit(n *Node) string {
	who := "node '" + n.Name + "'"
	if n.Name == nameOfNoNode {
		who = "every node"
	}
	switch {
	case r.element == "":
		return "for " + who
	case r.isCommon:
		return fmt.Sprintf("in a loop at node '%s'", r.element)
	}
	return fmt.Sprintf("for %s, in a loop at node '%s'", who, r.element)
}

func (g *segment) render(d *Data, deadline time.Time) result {
	g.mu.Lock()
	if r, ok := g.kept(d.node); ok {
		g.mu.Unlock()
		return r
	}
	if g.perNode {
		g.mu.Unlock()
		return g.execute(d, deadline)
	}
	defer g.mu.Unlock()
	r := g.execute(d, deadline)
	isOwn := d.usedNode && g.inputs.identity
	isFull := len(g.results) > maxKept && g.size > maxKeptSize
	switch {
	case isOwn, isFull, errors.Is(r.err, errTooSlow):
		g.perNode = true
	case r.isCommon:
		g.common = &r
	default:
		key := g.inputs.of(d.node)
		g.results[key] = r
		g.size += max(len(key)+len(r.text), minKeptSize)
	}
	return r
}

// kept returns an earlier result that is valid for a node.
func (g *segment) kept(n *Node) (result, bool) {
	if g.common != nil {
		return *g.common, true
	}
	if len(g.results) == 0 {
		return result{}, false
	}
	r, ok := g.results[g.inputs.of(n)]
	return r, ok
}

// Each node can have its own value of a variable, so the results of a segment are limited: to maxKept of any size, or to about a
// thousand small ones, such as one for each rack.
const (
	maxKept     = 100
	maxKeptSize = 2 << 20
	minKeptSize = 2 << 10 // counts for a smaller result
)

func (g *segment) execute(d *Data, deadline time.Time) result {
	w := output{deadline: deadline}
	err := g.template.Execute(&w, d)
	r := result{text: slices.Clip(w.text), sum: sumOf(w.text), err: err, isCommon: !d.usedNode && !d.usedVars}
	if err != nil {
		r.element = g.failedElement(err, d.node, deadline)
	}
	return r
}

var errTooSlow = errors.New("the rendering takes longer")

// output collects a result within the limits.
type output struct {
	text     []byte
	deadline time.Time
}

func (o *output) Write(p []byte) (int, error) {
	switch {
	case len(p) == 0 && time.Now().After(o.deadline): // see guard
		return 0, errTooSlow
	case len(o.text)+len(p) > maxOutput:
		return 0, errTooLarge
	}
	o.text = append(o.text, p...)
	return len(p), nil
}

// errorRE matches an error of text/template: the line, the action and the reason.
var errorRE = regexp.MustCompile(`(?s)^template: ` + mainName + `:([0-9]+)(?::[0-9]+)?: (?:executing ".*?" at <(.*?)>: )?(.*)`)

// reasons translates the parts of errors that name Go types.
var reasons = strings.NewReplacer(
	"map has no entry for key", "nothing has the name", "can't evaluate field", "there is no field", "in type *templates.Data", "in the template's data",
	"in type *templates.", "in a ", "in type templates.", "in a ", "in type ", "in ", "started at "+mainName+":", "started in line ",
)

// fieldsHint returns the end of an error about a missing field, or "".
func fieldsHint(reason string) string {
	for _, value := range []any{Data{}, Node{}, Interface{}, Group{}, Machine{}, Network{}, Cluster{}} {
		t := reflect.TypeOf(value)
		if !strings.HasPrefix(reason, "can't evaluate field") || !strings.HasSuffix(reason, t.String()) {
			continue
		}
		var names []string
		for f := range t.Fields() {
			if f.IsExported() {
				names = append(names, f.Name)
			}
		}
		for m := range reflect.PointerTo(t).Methods() {
			if m.Name != "String" {
				names = append(names, m.Name)
			}
		}
		return ". Its fields are " + strings.Join(names, ", ")
	}
	return ""
}

// variableHint returns the end of an error about a missing variable, or "".
func variableHint(action, reason string) string {
	_, name, _ := strings.Cut(action, ".Vars.")
	if reason != fmt.Sprintf("map has no entry for key %q", name) {
		return ""
	}
	return fmt.Sprintf(". Set vars.%.60s=VALUE on the cluster, a group or a node", name)
}

// explain returns an error with the file, the line and the culprit. The reason can quote the template, so a secret file has none.
func (s *source) explain(err error, culprit string) error {
	if err == nil {
		return nil
	}
	place := s.file.Name
	reason := err.Error()
	if m := errorRE.FindStringSubmatch(reason); m != nil {
		place = place + ":" + m[1]
		reason = fmt.Sprintf("%.300s", reasons.Replace(m[3])) + cmp.Or(counterpart(m[3]), fieldsHint(m[3])) + variableHint(m[2], m[3])
		if m[2] != "" {
			reason = fmt.Sprintf("at <%.60s>: %s", m[2], reason)
		}
	}
	if s.file.Secret && !errors.Is(err, errTooSlow) && err != errTooLarge { //nolint:errorlint // a wrapped error quotes the template
		reason = "the reason is hidden, because the file is secret"
	}
	if culprit == "" {
		return fmt.Errorf("%s: the template is invalid: %s", place, reason)
	}
	failure := fmt.Errorf("%s: the template fails %s: %s", place, culprit, reason)
	exceedsLimit := errors.Is(err, errTooSlow) || errors.Is(err, errTooLarge)
	if exceedsLimit || isUnknownField(err) {
		return generalError{failure}
	}
	return failure
}

// generalError marks a failure that the values of another node would not avoid.
type generalError struct{ error }
