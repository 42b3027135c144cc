package api

import (
	"time"
)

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
	Sync  string `json:"sync,omitempty" doc:"selection with the running nodes whose files or accounts the change affects; missing after a dry run"`
	Draft bool   `json:"draft,omitempty" doc:"the change has made drafts of files, which booting nodes do not get yet"`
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

// Entry is an entry of the change log (luna log).
type Entry struct {
	ID        uint64    `json:"id"`
	At        time.Time `json:"at"`
	By        string    `json:"by" doc:"author of the change: name of a credential, user or head"`
	From      string    `json:"from" doc:"origin of the request: IP address, or name of the head if the request came through the local socket"`
	Verb      string    `json:"verb" doc:"name of the change"`
	Objects   []string  `json:"objects" doc:"changed objects, such as node/node[001-100]"`
	UndoneBy  uint64    `json:"undone_by" doc:"number of the entry with the undo; 0 if the change was not undone"`
	Forgotten bool      `json:"forgotten" doc:"the log has deleted the changes of the entry, to make room for new entries"`
	Changes   []Change  `json:"changes,omitempty" doc:"changed objects; only in the answer for a single entry"`
	Automatic bool      `json:"automatic,omitempty" doc:"Luna has made the change itself, without the command of a person"`
	Undoable  bool      `json:"undoable,omitempty" doc:"only with check_undo: a dry run of the undo has succeeded"`
}
