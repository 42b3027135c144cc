package inventory

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/clustervision/luna/internal/jsonsize"
	"github.com/clustervision/luna/inventory/hostlist"
)

// The capacity of a cluster is the largest export, as JSON without blanks. A request may be larger, so a cluster can
// always apply its export. The difference leaves room for concurrent changes, and for MAC addresses that the heads assign.
const (
	maxInventoryBytes   = 60 << 20
	maxInventoryValues  = 5_000_000
	maxInventoryObjects = 250_000
)

// size is the size of objects in an export.
type size struct{ bytes, values, objects int }

// add adds the size of an object of the inventory, multiplied by sign. Objects outside of documents have no size.
func (s *size) add(inv *Inventory, o any, sign int) {
	var fields any
	if n, ok := o.(*Node); ok {
		spec := n.spec(inv)                          // has the JSON of the patch, and is much faster
		spec.Tags = append([]string{}, spec.Tags...) // an export has [] for an empty list
		spec.OtherMACs = append([]MAC{}, spec.OtherMACs...)
		fields = &spec
	} else if fields = patchOf(inv, o); fields == nil {
		return
	}
	b, err := json.Marshal(fields)
	if err != nil {
		panic(err) // a bug: plain structs have a JSON form
	}
	_, _, name := Identify(o)
	flags := bytes.Count(b, []byte(`":true`)) // true counts like false, so a full cluster can still change a flag
	s.bytes += sign * (len(name) + len(`"":,`) + len(b) + flags)
	s.values += sign * (1 + jsonsize.Of(b).Values)
	s.objects += sign
}

// sizeAfter returns the size of the export after the changes of a Tx.
func sizeAfter(tx *Tx, changes []mutation) size {
	if tx.Format() != tx.base.Format() {
		return tx.measure()
	}
	s := tx.base.size
	for _, m := range changes {
		s.add(tx.base, m.Before, -1)
		s.add(&tx.Inventory, m.After, 1)
	}
	for o := range referrers(tx, changes) {
		if object, id, _ := Identify(o); tx.base.WithID(object, id) == o { // otherwise changes has the object
			s.add(tx.base, o, -1)
			s.add(&tx.Inventory, o, 1)
		}
	}
	return s
}

// referrers returns the objects whose export can contain a changed name.
func referrers(tx *Tx, changes []mutation) map[any]bool {
	all, renamed := map[any]bool{}, false
	for _, m := range changes {
		if !renamesReference(m) {
			continue
		}
		renamed = true
		switch o := m.After.(type) {
		case *Group:
			for n := range tx.NodesOf(o.ID) {
				all[n] = true
			}
		case *Netboot:
			for n := range tx.Nodes() {
				if n.Netboot == o.ID {
					all[n] = true
				}
			}
		case *Switch:
			for n := range tx.NodesOn(o.ID) {
				all[n] = true
			}
		}
	}
	if renamed {
		for _, table := range []string{tGroup, tSwitch, tOtherDev} {
			for o := range tx.scan(table, "id", nil) {
				all[o] = true
			}
		}
	}
	return all
}

// measure returns the size of all objects.
func (inv *Inventory) measure() (s size) {
	for table := range specs {
		for o := range inv.scan(table, "id", nil) {
			s.add(inv, o, 1)
		}
	}
	return s
}

// renamesReference reports whether a change alters a name that the export of other objects can contain.
func renamesReference(m mutation) bool {
	if m.Before == nil || m.After == nil || specs[m.Table] == nil || m.Table == tNode || m.Table == tOtherDev {
		return false
	}
	sameName := func(a, b Interface) bool { return a.ID == b.ID && a.Name == b.Name }
	if g, ok := m.Before.(*Group); ok && !slices.EqualFunc(g.Interfaces, m.After.(*Group).Interfaces, sameName) {
		return true
	}
	_, _, was := Identify(m.Before)
	_, _, is := Identify(m.After)
	return was != is
}

// CheckGrowth returns an error if a new cluster could not apply the export after a command. before and after are the
// states of a preview. An inventory beyond a limit may stay so, but may not grow. CheckGrowth is for requests: the
// result depends on the release, so the state machine must not call CheckGrowth.
func CheckGrowth(c Command, before, after *Inventory) error {
	const remedy = "because the cluster must be able to apply its export. Delete objects, or shorten scripts, comments and lists"
	switch was, is := before.size, after.size; {
	case is.objects > max(was.objects, maxInventoryObjects):
		return Errorf(KindRefused, "", "", "the inventory would have %d objects: at most %d are possible, %s", is.objects, maxInventoryObjects, remedy)
	case is.values > max(was.values, maxInventoryValues):
		return Errorf(KindRefused, "", "", "the inventory would have %d values: at most %d are possible, %s", is.values, maxInventoryValues, remedy)
	case is.bytes > max(was.bytes, maxInventoryBytes):
		return Errorf(KindRefused, "", "", "the inventory would have %d bytes as JSON: at most %d MB are possible, %s", is.bytes, maxInventoryBytes>>20, remedy)
	}
	for _, object := range []string{tNetwork, tOSImage} {
		if n := after.Count(object); n > max(before.Count(object), MaxCompared) {
			return checkCount(object, "", plurals[object], n, MaxCompared)
		}
	}
	if n := after.Count(tAccount); n > max(before.Count(tAccount), maxAccounts) {
		return checkCount(tAccount, "", plurals[tAccount], n, maxAccounts)
	}
	apply, ok := c.(Apply)
	if !ok {
		return nil
	}
	if apply.Document.Cluster != nil {
		if err := checkResult(tCluster, "general", before, after); err != nil {
			return err
		}
	}
	for object, s := range apply.Document.sections() {
		if before.Revision(object) == after.Revision(object) {
			continue
		}
		for _, name := range s.combining() {
			if err := checkResult(object, name, before, after); err != nil {
				return err
			}
		}
	}
	return nil
}

// combining returns the sorted names of the objects whose result can have values of the document and former values in one
// field. The other values of the document replace the former values, and are valid.
func (o Objects[T]) combining() (names []string) {
	_, nodes := any(o).(Objects[NodeSpec]) // only the lists of a node can grow
	for name, p := range o {
		if !nodes || len(p.lists) > 0 {
			names = append(names, name)
		}
	}
	hostlist.Sort(names)
	return names
}

// checkResult returns an error if a document could not contain a grown object. Several valid changes, such as "tags+",
// can lead to an invalid sum.
func checkResult(object, name string, before, after *Inventory) error {
	was, is := before.Named(object, name), after.Named(object, name)
	if was == nil || is == nil || was == is {
		return nil
	}
	p, ok := patchOf(after, is).(interface {
		checkChanged(object, name string, known any) error
	})
	if !ok {
		return nil
	}
	err := p.checkChanged(object, name, patchOf(before, was))
	if err == nil {
		return nil
	}
	var growth size
	growth.add(before, was, -1)
	if growth.add(after, is, 1); growth.bytes <= 0 && growth.values <= 0 {
		return nil // the administrator shortens a value of an earlier release
	}
	return invalid(object, name, "%s '%s' would exceed a limit: %v", object, name, err)
}

// checkChanged checks the fields that differ from a known patch.
func (p Patch[T]) checkChanged(object, name string, known any) error {
	was, _ := known.(Patch[T])
	return p.without(was).check(object, name)
}
