package api

import (
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
)

// BuildRequest selects the parts of an osimage to build. The zero value builds all parts. The new version reuses the
// omitted part of the newest version.
type BuildRequest struct {
	ImageDir bool `json:"tree,omitempty" doc:"build only the root file system"`
	Boot     bool `json:"boot,omitempty" doc:"build only the kernel and the initrd"`
	CopyBoot bool `json:"copy_boot,omitempty" doc:"copy the initrd from the image directory instead of building an initrd"`
	Force    bool `json:"force,omitempty" doc:"also build from an image directory that lacks the changes of another head"`
	Rebuild  bool `json:"rebuild,omitempty" doc:"build the initrds even if nothing that goes into them has changed"`
	Verbose  bool `json:"verbose,omitempty" doc:"send the log of dracut also if the build succeeds"`

	Comment string `json:"comment,omitempty" doc:"note about the version: one line of at most 200 characters"`

	Test *TestOptions `json:"test,omitempty" doc:"options for the route tested-pack"`
}

// CloneRequest is the name and the directory for the copy of an osimage.
type CloneRequest struct {
	To   string `json:"to" doc:"name of the new osimage"`
	Path string `json:"path" doc:"image directory of the new osimage, on the answering head"`
}

// GrabRequest selects the host for a grab.
type GrabRequest struct {
	Host    string `json:"host" doc:"host name or address"`
	DryRun  bool   `json:"dry_run,omitempty" doc:"only list the changes"`
	Verbose bool   `json:"verbose,omitempty" doc:"list every changed file"`
}

// JobDone is the phase of the last event of a successful job.
const JobDone = "done"

// JobEvent is an event of a long job on a head, in a line of JSON.
type JobEvent struct {
	Phase   string               `json:"phase" doc:"step of the job, for example tree or initrd; done in the last event of a successful job"`
	Done    int64                `json:"done,omitempty" doc:"completed bytes"`
	Total   int64                `json:"total,omitempty" doc:"total bytes; 0 if not known yet"`
	Message string               `json:"message,omitempty" doc:"text for the user"`
	Version string               `json:"version,omitempty" doc:"ID of the new version, at the end of a build"`
	Written *Written             `json:"written,omitempty" doc:"change of the inventory, at the end of the job"`
	Error   *inventory.Error     `json:"error,omitempty" doc:"reason of the failure, in the last event"`
	Nodes   []string             `json:"nodes,omitempty" doc:"all nodes of a power command or a sync, in the first event"`
	Power   *PowerResult         `json:"power,omitempty" doc:"result of one node"`
	Sync    *filesync.SyncResult `json:"sync,omitempty" doc:"result of one node in a sync"`
	Test    *TestReport          `json:"test,omitempty" doc:"result of the test of a version"`
}
