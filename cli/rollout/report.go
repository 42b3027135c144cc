package rollout

import "slices"

// The states of a Result.
const (
	Current    = "current"    // the node runs its target version, and is not known to lack a setting
	Redeployed = "redeployed" // the node has returned
	Skipped    = "skipped"    // the node does not run, takes no installation, or lacks only settings
	Planned    = "planned"    // a dry run would restart the node
	Busy       = "busy"       // the node runs jobs, or may do so
	Missed     = "missed"     // the node could not be restarted
	Failed     = "failed"     // the node has not returned, or is current and has failed its test
	Restarted  = "restarted"  // the rollout ended before the node could return
	Pending    = "pending"    // the rollout ended before the turn of the node
)

// The methods of a Result.
const (
	ByKexec  = "kexec"
	ByBMC    = "bmc"
	ByReboot = "reboot"
)

// Result is the result for a node.
type Result struct {
	Node    string   `json:"node"`
	State   string   `json:"state"`
	From    string   `json:"from,omitempty"` // image version before the rollout
	To      string   `json:"to,omitempty"`
	Batch   int      `json:"batch,omitempty"` // counts from 1
	Canary  bool     `json:"canary,omitempty"`
	Method  string   `json:"method,omitempty"` // of the last restart
	Seconds float64  `json:"seconds,omitempty"`
	Reason  string   `json:"reason,omitempty"`
	Notes   []string `json:"notes,omitempty"` // such as why a method was given up, and what a planned restart erases

	Maintenance string `json:"maintenance,omitempty"` // reason, if the node is in maintenance
}

// Report is the result of a rollout.
type Report struct {
	Nodes    []Result `json:"nodes"`              // in the order of the selection
	Stopped  string   `json:"stopped,omitempty"`  // why the rollout ended early
	Rollback []string `json:"rollback,omitempty"` // commands that take back the versions of the failed nodes

	Promoted      []Promotion `json:"promoted,omitempty"`
	PromotedFiles []string    `json:"promoted_files,omitempty"`
}

// In returns the names of the nodes with one of the states.
func (r Report) In(states ...string) (names []string) {
	for _, n := range r.Nodes {
		if slices.Contains(states, n.State) {
			names = append(names, n.Node)
		}
	}
	return names
}
