package templates

import (
	"bytes"
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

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
	for n := range ReachOf(before, after).Nodes() {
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

// differs reports whether a node has different files.
func (c *comparison) differs(was, is *inventory.Node) bool {
	hasChanged := !lookAlike(c.before, c.after, was, is)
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
