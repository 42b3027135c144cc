package render

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/text/lazyregexp"
	"github.com/clustervision/luna/inventory"
)

// exactFor is the time for which Changed renders the files of each node. Later, one node stands for all similar nodes.
const exactFor = 100 * time.Millisecond

// Changed returns the selected nodes that exist in both inventories, and have different files or accounts in them.
func Changed(before, after *inventory.Inventory, selected func(*inventory.Node) bool) []*inventory.Node {
	return changed(before, after, selected, exactFor)
}

func changed(before, after *inventory.Inventory, selected func(*inventory.Node) bool, exact time.Duration) (found []*inventory.Node) {
	accounts := before.Revision("account") != after.Revision("account") && !reflect.DeepEqual(accountsOf(before), accountsOf(after))
	if !accounts && before.Count("file")+after.Count("file") == 0 {
		return nil
	}
	c := comparison{before: New(before), after: New(after), exactUntil: time.Now().Add(exact), similar: map[likeness]bool{}, equal: map[[2]*byte]bool{}}
	c.deadline = time.Now().Add(maxSeconds * time.Second)
	c.before.limit = maxCheckSeconds * time.Second
	c.after.limit = c.before.limit
	for n := range c.candidates() {
		if !selected(n) {
			continue
		}
		was, existed := before.NodeByID(n.ID)
		if existed && (accounts || c.differs(was, n)) {
			found = append(found, n)
		}
	}
	return found
}

// MayDiffer reports whether the files of a node can differ in two inventories. It renders nothing.
func MayDiffer(before, after *inventory.Inventory) bool {
	if before.Count("file")+after.Count("file") == 0 {
		return false
	}
	if !slices.ContainsFunc(Sources[:], func(object string) bool { return before.Revision(object) != after.Revision(object) }) {
		return false
	}
	c := comparison{before: New(before), after: New(after)}
	for range c.candidates() {
		return true
	}
	return false
}

// comparison compares the files of nodes in two inventories.
type comparison struct {
	before, after *Renderer
	exactUntil    time.Time
	deadline      time.Time         // for all nodes together: a template can run its loop again for each changed node
	similar       map[likeness]bool // one of these nodes has different files
	equal         map[[2]*byte]bool // by their first bytes: large parts that many nodes share
	tooSlow       bool              // a template has reached its time limit, so all further templates count as changed
}

// likeness is the same for nodes on which a change of other objects has the same effect, unless a template treats single nodes specially.
type likeness struct {
	group, atSwitch inventory.ID
	tags, vars      string // vars has only the names
}

// candidates returns the nodes whose setups can differ. The cost of a change of a few nodes does not depend on the size of the
// cluster, unless a template lists nodes.
func (c *comparison) candidates() iter.Seq[*inventory.Node] {
	before := c.before.inv
	after := c.after.inv
	ids, few := after.NodesChangedSince(before)
	others := slices.ContainsFunc(Sources[:], func(object string) bool { return object != "node" && before.Revision(object) != after.Revision(object) })
	if others || !few {
		return after.Nodes()
	}
	var nodes []*inventory.Node
	visible := false // templates can see the change
	for _, id := range ids {
		was, existed := before.NodeByID(id)
		is, exists := after.NodeByID(id)
		if existed && exists && c.lookAlike(was, is) {
			continue
		}
		visible = true
		if exists {
			nodes = append(nodes, is)
		}
	}
	if visible && c.after.listsNodes() {
		return after.Nodes()
	}
	return slices.Values(nodes)
}

// lookAlike reports whether templates see no difference between the two forms of a node.
func (c *comparison) lookAlike(was, is *inventory.Node) bool {
	return reflect.DeepEqual(c.before.site.node(was), c.after.site.node(is))
}

// nodeLists matches the ways in which a template reads other nodes.
var nodeLists = lazyregexp.New(`\b(Nodes|Groups|nodes)\b`)

// listsNodes reports whether a template may read other nodes than its own.
func (r *Renderer) listsNodes() bool {
	for f := range r.inv.Files() {
		if !f.Template {
			continue
		}
		content, _ := f.Bytes() // an invalid content reads nothing
		if nodeLists.Match(content) {
			return true
		}
	}
	return false
}

// differs reports whether a node has different files.
func (c *comparison) differs(was, is *inventory.Node) bool {
	hasChanged := was != is && !c.lookAlike(was, is)
	hasOwnFiles := c.before.hasOwnFiles(was) || c.after.hasOwnFiles(is)
	if hasChanged || hasOwnFiles {
		return !c.sameFiles(was, is)
	}
	key := likeness{is.Group, is.Switch, strings.Join(is.Tags, ","), strings.Join(slices.Sorted(maps.Keys(is.Vars)), ",")}
	others, known := c.similar[key]
	if known && time.Now().After(c.exactUntil) {
		return others
	}
	differs := !c.sameFiles(was, is)
	c.similar[key] = others || differs
	return differs
}

func (r *Renderer) hasOwnFiles(n *inventory.Node) bool {
	for range r.inv.FilesIn(n.Name) {
		return true
	}
	return false
}

func (c *comparison) sameFiles(was, is *inventory.Node) bool {
	earlier := c.before.site.node(was)
	later := c.after.site.node(is)
	return slices.EqualFunc(FilesOf(c.before.inv, was), FilesOf(c.after.inv, is), func(a, b *inventory.File) bool {
		if a == b && !a.Template {
			return true
		}
		isLate := c.tooSlow || b.Template && time.Now().After(c.deadline)
		if isLate || a != b && !sameAttributes(a, b) {
			return false
		}
		start := time.Now()
		old, oldErr := c.before.parts(a, earlier)
		parts, err := c.after.parts(b, later)
		c.tooSlow = (err != nil || oldErr != nil) && time.Since(start) > c.after.limit
		if err != nil {
			return !c.tooSlow // a node keeps the file of a faulty template
		}
		return oldErr == nil && c.sameContent(old, parts)
	})
}

func sameAttributes(a, b *inventory.File) bool {
	_, pathA := inventory.SplitFileName(a.Name)
	_, pathB := inventory.SplitFileName(b.Name)
	return pathA == pathB && text(a.Link) == text(b.Link) && a.Permissions() == b.Permissions() && cmp.Or(text(a.Owner), "root") == cmp.Or(text(b.Owner), "root")
}

func (c *comparison) sameContent(a, b [][]byte) bool {
	if slices.EqualFunc(a, b, func(x, y []byte) bool { return len(x) == len(y) }) {
		return slices.EqualFunc(a, b, c.samePart)
	}
	return sizeOf(a) == sizeOf(b) && bytes.Equal(joined(a), joined(b))
}

// samePart compares two parts of the same size.
func (c *comparison) samePart(a, b []byte) bool {
	const large = 16 << 10
	if len(a) < large {
		return bytes.Equal(a, b)
	}
	key := [2]*byte{&a[0], &b[0]}
	same, known := c.equal[key]
	if known {
		return same
	}
	same = bytes.Equal(a, b)
	if len(c.equal) < maxKept {
		c.equal[key] = same
	}
	return same
}
