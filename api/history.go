package api

import (
	"time"
)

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
