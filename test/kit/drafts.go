package kit

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// Promotion returns the command that promotes the drafts of files which are new since an earlier inventory, if there are any.
func Promotion(before, after *inventory.Inventory) (c inventory.PromoteFiles, isNeeded bool) {
	c.Revision, c.Trials = after.Staging().Revision, after.Staging().Trials
	old := before.FileDrafts()
	for _, d := range after.FileDrafts() {
		if !slices.ContainsFunc(old, func(o inventory.FileDraft) bool { return o.ID == d.ID }) {
			c.Promoted = append(c.Promoted, d.ID)
		}
	}
	return c, c.Promoted != nil
}
