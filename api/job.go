package api

import (
	"context"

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
	Promote  bool `json:"promote,omitempty" doc:"promote the version for all groups, without a canary"`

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

// ImportImageRequest names the source of an import. The head neither stores nor logs the credentials.
type ImportImageRequest struct {
	Source    string `json:"source" doc:"docker://REGISTRY/IMAGE:TAG, or the absolute path of an OCI layout, an OCI archive, a Docker archive or a tar file on the answering head"`
	Path      string `json:"path,omitempty" doc:"image directory; by default the path of the osimage, or os/NAME in the directory of the cluster"`
	Platform  string `json:"platform,omitempty" doc:"platform of the image, such as linux/amd64/v2; by default the platform of the head"`
	NoBuild   bool   `json:"no_pack,omitempty" doc:"do not build a version"`
	Force     bool   `json:"force,omitempty" doc:"also replace a directory with files that no version has"`
	IfChanged bool   `json:"if_changed,omitempty" doc:"do nothing if the osimage has the digest of the source already, and has a version or needs none"`

	Test *TestOptions `json:"test,omitempty" doc:"options for the route tested-import"`

	Username   string `json:"username,omitempty" doc:"user of the registry"`
	Password   string `json:"password,omitempty" doc:"password of the user"`
	Token      string `json:"identity_token,omitempty" doc:"identity token, in place of the password"`
	HTTPSProxy string `json:"https_proxy,omitempty" doc:"proxy for HTTPS; without any of the three proxy fields, the environment of the agent applies"`
	HTTPProxy  string `json:"http_proxy,omitempty" doc:"proxy for plain HTTP"`
	NoProxy    string `json:"no_proxy,omitempty" doc:"hosts that need no proxy, comma separated"`
	CA         string `json:"ca,omitempty" doc:"further trusted certificates, in PEM"`
	Insecure   bool   `json:"insecure,omitempty" doc:"allow plain HTTP, and any certificate"`
}

// UnpackImageRequest selects the version that becomes the image directory.
type UnpackImageRequest struct {
	Version   string `json:"version,omitempty" doc:"ID of the version; by default the newest version that has not been rolled back"`
	Path      string `json:"path,omitempty" doc:"image directory, which becomes the path of the osimage; by default the present path"`
	Force     bool   `json:"force,omitempty" doc:"also replace a directory with files that no version has"`
	IfChanged bool   `json:"if_changed,omitempty" doc:"do nothing if the image directory has the files of the version already; the last event has no version then"`
}

// ImportImage imports an osimage on the head behind the client. It returns the ID of the new version, or "" without a build.
func (c *Client) ImportImage(ctx context.Context, image string, r ImportImageRequest, progress func(JobEvent)) (version string, err error) {
	return c.job(ctx, jobPath(image, "import", r.Test), r, progress)
}

// UnpackImage recreates the image directory of an osimage on the head behind the client, and returns the ID of the unpacked version.
func (c *Client) UnpackImage(ctx context.Context, image string, r UnpackImageRequest, progress func(JobEvent)) (version string, err error) {
	return c.job(ctx, p("/v1/osimages/%s/unpack", image), r, progress)
}
