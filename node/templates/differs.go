package templates

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Sample has some files of one node, for comparisons with other states of the inventory.
type Sample struct {
	renderer *Renderer
	node     *inventory.Node
	files    map[string]*inventory.File // by path
}

// NewSample returns the files of a node with the given paths, or all files if paths is nil.
func NewSample(inv *inventory.Inventory, n *inventory.Node, paths []string) Sample {
	s := Sample{New(inv), n, map[string]*inventory.File{}}
	s.renderer.limit = maxCheckSeconds * time.Second
	for _, f := range FilesOf(inv, n) {
		if _, path := inventory.SplitFileName(f.Name); paths == nil || slices.Contains(paths, path) {
			s.files[path] = f
		}
	}
	return s
}

// ListsNodes reports whether one of the files may depend on other nodes.
func (s Sample) ListsNodes() bool {
	for _, f := range s.files {
		if readsLists(f) {
			return true
		}
	}
	return false
}

// LookAlike reports whether templates see no difference between two forms of a node.
func (s Sample) LookAlike(a, b *inventory.Node) bool {
	return reflect.DeepEqual(s.renderer.site.node(a), s.renderer.site.node(b))
}

// HasSameAccounts reports whether the node has the same accounts in both samples.
func (s Sample) HasSameAccounts(other Sample) bool {
	return reflect.DeepEqual(s.renderer.accounts(), other.renderer.accounts())
}

// HasSameFiles reports whether both samples have the same results, or the same errors. After the deadline, it compares only the
// texts of templates.
func (s Sample) HasSameFiles(other Sample, deadline time.Time) bool {
	if !maps.EqualFunc(s.files, other.files, sameAttributes) {
		return false
	}
	var templates []string // come last, because a list of nodes takes long
	for path, f := range s.files {
		isEdited := f.Content != other.files[path].Content || f.Template != other.files[path].Template
		switch {
		case isEdited && (time.Now().After(deadline) || !s.hasSameResult(other, path)):
			return false
		case !isEdited && f.Template:
			templates = append(templates, path)
		}
	}
	differs := func(path string) bool { return time.Now().Before(deadline) && !s.hasSameResult(other, path) }
	return s.hasSameData(other) || !slices.ContainsFunc(templates, differs)
}

// hasSameData reports whether no object has changed that a template can read.
func (s Sample) hasSameData(other Sample) bool {
	return !slices.ContainsFunc(Sources[:], func(object string) bool {
		isData := object != "file" && object != "account"
		return isData && s.renderer.inv.Revision(object) != other.renderer.inv.Revision(object)
	})
}

func (s Sample) hasSameResult(other Sample, path string) bool {
	a, errA := s.renderer.Content(s.files[path], s.node)
	b, errB := other.renderer.Content(other.files[path], other.node)
	return bytes.Equal(a, b) && fmt.Sprint(errA) == fmt.Sprint(errB)
}
