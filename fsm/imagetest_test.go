package fsm_test

import (
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestResultsOfImageTests verifies that a success hides only the failure of the same group.
func TestResultsOfImageTests(t *testing.T) {
	const version = "0000000000000001"
	s := basicSite(t)
	s.must(t, generator{}.publish(version, "compute", epoch))
	o, _ := s.View().OSImage("compute")
	results := []inventory.TestResult{{Version: "rejected"}, {Version: version, Group: "a"}, {Version: version, Group: "b"}, {Version: version, Group: "a", Passed: true}}
	for i := range results {
		s.must(t, inventory.RecordTests{Image: o.ID, Results: results[i : i+1]})
	}
	s.must(t, inventory.RecordTests{Image: 999, Results: results})
	got := inventory.TestResults(s.View(), o.ID)
	if !slices.Equal(got, []inventory.TestResult{results[3], results[2]}) || inventory.TestResults(s.View(), 999) != nil {
		t.Errorf("the results are %+v", got)
	}
}
