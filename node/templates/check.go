package templates

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Fault is a file that a node would not get.
type Fault struct {
	File *inventory.File
	Err  error
	// Malformed means that the file fails in every inventory.
	Malformed bool
}

// Unchecked is the part of a check for which the time was too short.
type Unchecked struct {
	Files   []string // names of the templates
	Nodes   int
	Example string // a node for which the first file was not rendered
}

// NewForCheck returns a Renderer with a time limit for which a command can wait.
func NewForCheck(inv *inventory.Inventory) *Renderer {
	r := New(inv)
	r.limit = maxCheckSeconds * time.Second
	return r
}

// Check returns the first fault of each file. Check parses the given files, and renders the files of the given nodes. After
// maxCheckSeconds, a template is rendered only for its first node.
func Check(inv *inventory.Inventory, files iter.Seq[*inventory.File], nodes iter.Seq[*inventory.Node]) ([]Fault, Unchecked) {
	return check(inv, files, nodes, maxCheckSeconds*time.Second)
}

func check(inv *inventory.Inventory, files iter.Seq[*inventory.File], nodes iter.Seq[*inventory.Node], duration time.Duration) (faults []Fault, left Unchecked) {
	if inv.Count("file") == 0 {
		return nil, left
	}
	r := NewForCheck(inv)
	failed := map[*inventory.File]bool{}
	sizes := map[*inventory.File]int{}
	fail := func(f *inventory.File, err error, malformed bool) {
		if err != nil {
			failed[f] = true
			faults = append(faults, Fault{f, err, malformed})
		}
	}
	for f := range files {
		fail(f, r.source(f).err, true)
	}
	skipped := map[*inventory.File]bool{}
	end := time.Now().Add(duration)
	for n := range nodes {
		node := r.site.node(n)
		total := 0
		complete := true
		late := time.Now().After(end)
		paths := map[string]*inventory.File{}
		for _, f := range FilesOf(inv, n) {
			if above := fileAbove(paths, f); above != nil && !failed[f] {
				fail(f, fmt.Errorf("%s: node '%s' cannot get the file, because %s is not a directory: delete or rename one of the two", f.Name, n.Name, above.Name), false)
			}
			if failed[f] {
				continue
			}
			if _, known := sizes[f]; known && late && f.Template {
				if !skipped[f] {
					left.Files = append(left.Files, f.Name)
				}
				skipped[f] = true
				complete = false
				continue
			}
			parts, err := r.parts(f, node)
			sizes[f] = sizeOf(parts)
			if err == nil && total+sizes[f] > maxSetup {
				err = tooMuch(f, node)
			}
			fail(f, err, false)
			if err == nil {
				total += sizes[f]
			}
		}
		if !complete {
			left.Nodes++
			left.Example = cmp.Or(left.Example, n.Name)
		}
	}
	for f := range files {
		if _, rendered := sizes[f]; !rendered && !failed[f] && f.Template {
			fail(f, r.tryWithoutNode(f), false)
		}
	}
	return faults, left
}

// fileAbove adds a file to the earlier files of a node, and returns the regular file that takes the place of its directory, or nil.
func fileAbove(earlier map[string]*inventory.File, f *inventory.File) *inventory.File {
	_, p := inventory.SplitFileName(f.Name)
	earlier[p] = f
	for end := strings.LastIndexByte(p, '/'); end > 0; end = strings.LastIndexByte(p[:end], '/') {
		if above := earlier[p[:end]]; above != nil && above.Link == nil {
			return above
		}
	}
	return nil
}

// tryWithoutNode renders a template that no node gets yet. Only errors count that a node would have too: unknown fields and
// exceeded limits.
func (r *Renderer) tryWithoutNode(f *inventory.File) error {
	_, err := compile(f, r.site, "zero").render(&Node{Name: nameOfNoNode}, r.limit)
	if _, isGeneral := errors.AsType[generalError](err); !isGeneral {
		return nil
	}
	return err
}

// nameOfNoNode is the name of the node in tryWithoutNode. No real node can have it.
const nameOfNoNode = "\x00"
