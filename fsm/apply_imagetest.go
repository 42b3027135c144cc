package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// resultsKept limits the test results of an osimage.
const resultsKept = 100

// recordTests keeps the new results, and the earlier results of existing versions.
func recordTests(tx *inventory.Tx, c inventory.RecordTests) {
	results := slices.Clone(c.Results)
	for _, old := range inventory.TestResults(&tx.Inventory, c.Image) {
		_, exists := tx.Version(old.Version)
		replaced := slices.ContainsFunc(c.Results, func(r inventory.TestResult) bool { return r.Version == old.Version && r.Group == old.Group })
		if exists && !replaced {
			results = append(results, old)
		}
	}
	tx.Put(&inventory.TestRecord{Image: c.Image, Results: results[:min(len(results), resultsKept)]})
	for _, r := range slices.Collect(inventory.TestRecords(&tx.Inventory)) {
		if _, exists := tx.OSImageByID(r.Image); !exists {
			tx.Delete(r)
		}
	}
}
