package inventory

import (
	"iter"
	"time"
)

// TestResult is the result of luna osimage test for a version and a group. It has no output of the machine, because readers see it.
type TestResult struct {
	Version  string    `json:"version" doc:"ID of the version; a version that has failed during its build is not among the versions"`
	Group    string    `json:"group,omitempty" doc:"name of the group at the time of the test"`
	Time     time.Time `json:"time"`
	Passed   bool      `json:"passed"`
	Failed   string    `json:"failed,omitempty" doc:"name of the first check that has failed"`
	Warnings int       `json:"warnings,omitempty"`
	Head     string    `json:"head" doc:"head that has run the test"`
	Log      string    `json:"log" doc:"path of the console log on this head"`
}

// TestRecord has the last results of an osimage, the newest first.
type TestRecord struct {
	Image   ID           `json:"image"`
	Results []TestResult `json:"results"`
}

// TestResults returns the last results of an osimage, the newest first.
func TestResults(inv *Inventory, image ID) []TestResult {
	if r, ok := get[TestRecord](inv, tTest, "id", idKey(image)); ok {
		return r.Results
	}
	return nil
}

// TestRecords returns all records. Some may belong to deleted osimages.
func TestRecords(inv *Inventory) iter.Seq[*TestRecord] { return each[TestRecord](inv, tTest, "id") }

// RecordTests stores results. A result replaces the earlier result for its version and its group.
type RecordTests TestRecord

func (c RecordTests) Validate() error { return nil }
