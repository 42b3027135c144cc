package diagnosis

import (
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

// undo returns the command that reverts a change. If the state machine would refuse the undo, or if the undo would delete nodes,
// the account of root or other objects, the command shows the earlier values.
func (s *site) undo(c api.RelatedChange, entry *inventory.Entry) []api.Remedy {
	show := because().with("object", c.Objects[0]).command("luna log {object} --diff")
	facts := s.undoFactsOf(entry)
	switch {
	case facts.createsObject:
		return try(show, fmt.Sprintf("show the values before change %d. An undo would also delete the objects that the change has created", c.ID))
	case facts.createsRoot:
		return try(show, fmt.Sprintf("show change %d. An undo would remove the login of root", c.ID))
	case facts.isRefused():
		return try(show, fmt.Sprintf("show the values before change %d. Later changes prevent an undo", c.ID))
	}
	effect := "revert the change of " + some(c.Objects)
	if len(entry.Changes) > len(c.Objects) {
		effect += fmt.Sprintf(". The change has %d objects: check them with --dry-run", len(entry.Changes))
	}
	if facts.erases() {
		effect += erases
	}
	return try(fmt.Sprintf("luna undo %d", c.ID), effect)
}

func createsObject(c inventory.Change) bool {
	return c.Before == nil && c.Object != "file" && c.Object != "account"
}

func createsRoot(c inventory.Change) bool {
	return c.Before == nil && c.Object == "account" && c.Name == "root"
}

// undoFacts describes a log entry for all findings, because the entry can have a change for each node.
type undoFacts struct {
	createsObject, createsRoot bool
	isRefused, erases          func() bool // about its undo
}

func (s *site) undoFactsOf(e *inventory.Entry) undoFacts {
	if _, known := s.undos[e.ID]; !known {
		s.undos[e.ID] = undoFacts{
			createsObject: slices.ContainsFunc(e.Changes, createsObject),
			createsRoot:   slices.ContainsFunc(e.Changes, createsRoot),
			isRefused:     sync.OnceValue(func() bool { return fsm.CheckUndo(s.Inventory, e.ID) != nil }),
			erases:        sync.OnceValue(func() bool { return slices.ContainsFunc(e.Changes, undoErases) }),
		}
	}
	return s.undos[e.ID]
}

// undoErases reports whether the undo of a change removes a protection of a disk, or restores a script that provides the root.
func undoErases(c inventory.Change) bool {
	before, after, _ := c.Objects()
	switch was := before.(type) {
	case *inventory.Node:
		is, ok := after.(*inventory.Node)
		return ok && (is.LocalBoot && !was.LocalBoot || is.Service && !was.Service)
	case *inventory.Group:
		is, ok := after.(*inventory.Group)
		return ok && hasScriptRoot(was) && (!reflect.DeepEqual(was.PartScript, is.PartScript) || !reflect.DeepEqual(was.Root, is.Root))
	}
	return false
}
