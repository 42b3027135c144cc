package diagnosis

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

// undo returns the command that reverts a change. If the state machine would refuse the undo, or if the undo would delete nodes,
// the account of root or other objects, the command shows the earlier values.
func (s *site) undo(c api.RelatedChange, entry *inventory.Entry) []api.Remedy {
	show := because().with("object", c.Objects[0]).command("luna log {object} --diff")
	switch {
	case slices.ContainsFunc(entry.Changes, createsObject):
		return try(show, fmt.Sprintf("show the values before change %d. An undo would also delete the objects that the change has created", c.ID))
	case slices.ContainsFunc(entry.Changes, createsRoot):
		return try(show, fmt.Sprintf("show change %d. An undo would remove the login of root", c.ID))
	case s.checkUndo(c.ID) != nil:
		return try(show, fmt.Sprintf("show the values before change %d. Later changes prevent an undo", c.ID))
	}
	effect := "revert the change of " + some(c.Objects)
	if len(entry.Changes) > len(c.Objects) {
		effect += fmt.Sprintf(". The change has %d objects: check them with --dry-run", len(entry.Changes))
	}
	if slices.ContainsFunc(entry.Changes, undoErases) {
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

func (s *site) checkUndo(entry uint64) error {
	if _, known := s.undoErrs[entry]; !known {
		s.undoErrs[entry] = fsm.CheckUndo(s.Inventory, entry)
	}
	return s.undoErrs[entry]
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
