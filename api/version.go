package api

import (
	"context"
	"net/url"
	"time"
)

// Rollback lets the nodes of an osimage boot the version with the ID to. An empty ID takes back the last promotion.
func (c *Client) Rollback(ctx context.Context, image, to string) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/osimages/"+url.PathEscape(image)+"/rollback?"+url.Values{"to": {to}}.Encode(), nil)
}

// Promote lets all groups of an osimage boot a version. An empty ID selects the newest version that is not rolled back.
func (c *Client) Promote(ctx context.Context, image, version string) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/osimages/"+url.PathEscape(image)+"/promote?"+url.Values{"version": {version}}.Encode(), nil)
}

// VersionDiff has the differences between two versions of an osimage.
type VersionDiff struct {
	From     ComparedVersion `json:"from"`
	To       ComparedVersion `json:"to"`
	Packages []PackageChange `json:"packages" doc:"null if the packages of a version are unknown"`
	Paths    []PathChange    `json:"paths" doc:"null without the role admin"`
	Unknown  []string        `json:"unknown" doc:"reasons why packages or paths are null, one sentence each"`
}

// ComparedVersion is one side of a VersionDiff.
type ComparedVersion struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	KernVer string    `json:"kernver" doc:"version of the kernel"`
	Comment string    `json:"comment,omitempty"`

	NewerKernel string `json:"newer_kernel,omitempty" doc:"newer kernel that the version has installed, but does not boot"`
}

// PackageChange has the installed versions of a package on both sides. Kernels can have several.
type PackageChange struct {
	Name string   `json:"name"`
	Arch string   `json:"arch"`
	From []string `json:"from" doc:"empty for an added package"`
	To   []string `json:"to" doc:"empty for a removed package"`
}

// PathChange is a path that differs between two versions.
type PathChange struct {
	Path       string   `json:"path"`
	Change     string   `json:"change" enum:"added,removed,changed"`
	Properties []string `json:"properties,omitempty" doc:"what has changed: type, content, link, mode, owner, attributes"`
}

// ImagePackages has the packages of the versions of an osimage.
type ImagePackages struct {
	Packages []PackageUse      `json:"packages"`
	Unknown  []UnknownPackages `json:"unknown" doc:"versions and nodes that may have the packages, too"`

	UnusedKernels []UnusedKernel `json:"unused_kernels" doc:"versions that have a newer kernel installed than they boot"`
}

// UnusedKernel is a version that has a newer kernel installed than it boots.
type UnusedKernel struct {
	Version     string `json:"version" doc:"ID of the version"`
	KernVer     string `json:"kernver" doc:"kernel that the version boots"`
	NewerKernel string `json:"newer_kernel"`
	Nodes       string `json:"nodes" doc:"hostlist"`
}

// PackageUse is a version of a package, with its nodes.
type PackageUse struct {
	Name          string   `json:"name"`
	Version       string   `json:"version"`
	Arch          string   `json:"arch"`
	ImageVersions []string `json:"image_versions" doc:"IDs of the versions of the osimage that have the package, the newest first"`
	Nodes         string   `json:"nodes" doc:"hostlist of the nodes that install or run these versions, or have them on their disks"`
	Restored      string   `json:"restored,omitempty" doc:"hostlist of the nodes that ran these versions at the time of a restored backup"`
}

// UnknownPackages is a version or a set of nodes whose packages are unknown.
type UnknownPackages struct {
	Version string `json:"version,omitempty" doc:"ID of the version; missing for nodes without a known version"`
	Reason  string `json:"reason"`
	Nodes   string `json:"nodes" doc:"hostlist"`
}

// DiffVersions compares two versions of an osimage. An ID may be abbreviated, and an empty ID selects the default.
func (c *Client) DiffVersions(ctx context.Context, image, from, to string) (VersionDiff, error) {
	query := url.Values{"from": {from}, "to": {to}}
	return fetch[VersionDiff](ctx, c, "GET", p("/v1/osimages/%s/diff?", image)+query.Encode(), nil)
}

// Packages returns the packages of an osimage whose names match a shell pattern. An empty pattern selects all.
func (c *Client) Packages(ctx context.Context, image, pattern string) (ImagePackages, error) {
	return fetch[ImagePackages](ctx, c, "GET", p("/v1/osimages/%s/packages?pattern=", image)+url.QueryEscape(pattern), nil)
}
