package mesh

import (
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks"
	"github.com/clustervision/luna/inventory"
)

// Describe sets Summary, Undoable and Warnings from the changes of a command. now is the state after the changes.
func Describe(w *api.Written, c inventory.Command, changes []inventory.Change, now *inventory.Inventory) {
	w.Summary, w.Undoable, w.Warnings = inventory.Summary(changes, now), inventory.Undoable(changes), inventory.Losses(c, changes, now)
	w.Warnings = append(w.Warnings, checks.LostKeys(changes, now)...)
}

// WrittenOf returns the answer to an applied command.
func WrittenOf(inv *inventory.Inventory, c inventory.Command, r inventory.Result) api.Written {
	w := api.Written{Entry: r.Entry}
	if e, ok := inv.Entry(r.Entry); ok && r.Entry != 0 {
		Describe(&w, c, e.Changes, inv)
	}
	return w
}
