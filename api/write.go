package api

// Written is the answer to a change or to the dry run of a change.
type Written struct {
	Entry   uint64   `json:"entry" doc:"number of the log entry, for undo; 0 after a dry run or if nothing changed"`
	Names   []string `json:"names,omitempty" doc:"names of the added nodes"`
	Notice  string   `json:"notice,omitempty" doc:"notices about the change, one per line"`
	Changes []Change `json:"changes,omitempty" doc:"expected changes; only in the answer to a dry run"`
	// The following fields depend only on the recorded changes, not on the type of the command.
	Summary  string   `json:"summary,omitempty" doc:"short description of the changes"`
	Undoable bool     `json:"undoable,omitempty" doc:"an undo of the entry can revert the change"`
	Warnings []string `json:"warnings,omitempty" doc:"side effects beyond the request, for example the loss of a node's MAC address"`
	// Sync is no part of Notice, because Ansible turns notices into warnings.
	Sync string `json:"sync,omitempty" doc:"selection with the running nodes whose files or accounts the change affects; missing after a dry run"`
}

// Change is an object before and after a change. Both have the fields of documents (luna export), except for heads
// and image versions.
type Change struct {
	Object string `json:"object" doc:"type of the object"`
	Name   string `json:"name"`
	Was    string `json:"was,omitempty" doc:"previous name of a renamed object"`
	Before any    `json:"before" doc:"previous state; null if the object is new"`
	After  any    `json:"after" doc:"new state; null if the object was deleted"`
}
