package api

import (
	"context"
)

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
