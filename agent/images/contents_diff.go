package images

import (
	"cmp"
	"context"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/pkglist"
	"github.com/clustervision/luna/inventory"
)

// DiffVersions compares two versions of an osimage. An empty ID selects the default.
func (i *Images) DiffVersions(ctx context.Context, name, fromID, toID string, withPaths bool) (api.VersionDiff, error) {
	from, to, err := versionsToCompare(i.mesh.View(), name, fromID, toID)
	if err != nil {
		return api.VersionDiff{}, err
	}
	d := api.VersionDiff{From: comparedVersion(from), To: comparedVersion(to), Unknown: []string{}}
	before, fromErr := i.packagesOf(ctx, from)
	after, toErr := i.packagesOf(ctx, to)
	for _, err := range []error{fromErr, toErr} {
		if err != nil {
			d.Unknown = append(d.Unknown, err.Error())
		}
	}
	if len(d.Unknown) == 0 {
		d.Packages = changedPackages(before, after)
	}
	if !withPaths {
		d.Unknown = append(d.Unknown, "the paths are not compared: this needs the role admin")
		return d, nil
	}
	d.Paths, err = i.comparePaths(ctx, from, to)
	return d, err
}

func comparedVersion(v *inventory.ImageVersion) api.ComparedVersion {
	return api.ComparedVersion{ID: v.ID, Created: v.Created, KernVer: v.KernVer, NewerKernel: newerKernel(v), Comment: v.Comment}
}

// changedPackages compares the versions of each name and architecture. The lists must be sorted.
func changedPackages(before, after pkglist.List) []api.PackageChange {
	all := map[[2]string]*api.PackageChange{}
	changeOf := func(p pkglist.Package) *api.PackageChange {
		key := [2]string{p.Name, p.Arch}
		if all[key] == nil {
			all[key] = &api.PackageChange{Name: p.Name, Arch: p.Arch, From: []string{}, To: []string{}}
		}
		return all[key]
	}
	for _, p := range before {
		c := changeOf(p)
		c.From = append(c.From, p.Version)
	}
	for _, p := range after {
		c := changeOf(p)
		c.To = append(c.To, p.Version)
	}
	changes := []api.PackageChange{}
	for _, c := range all {
		if !slices.Equal(c.From, c.To) {
			changes = append(changes, *c)
		}
	}
	slices.SortFunc(changes, func(a, b api.PackageChange) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Arch, b.Arch))
	})
	return changes
}

// comparePaths reads both root file systems, so it needs no record of a build.
func (i *Images) comparePaths(ctx context.Context, from, to *inventory.ImageVersion) ([]api.PathChange, error) {
	if from.Root.SHA256 == to.Root.SHA256 {
		return []api.PathChange{}, nil
	}
	var files [2]map[string]artifact.FileState
	both, ctx := errgroup.WithContext(ctx)
	for side, v := range []*inventory.ImageVersion{from, to} {
		both.Go(func() error {
			err := i.readAnywhere(ctx, v.Root.SHA256, func(r io.Reader) (err error) {
				files[side], err = artifact.ReadFiles(ctx, r)
				return err
			})
			if err != nil {
				return inventory.Errorf(inventory.KindUnavailable, "version", v.ID, "cannot read the root file system of version %.8s: %v. `luna status` shows the heads and their images", v.ID, err)
			}
			return nil
		})
	}
	if err := both.Wait(); err != nil {
		return nil, err
	}
	return changedPaths(files[0], files[1]), nil
}

func changedPaths(before, after map[string]artifact.FileState) []api.PathChange {
	changes := []api.PathChange{}
	for path, old := range before {
		now, exists := after[path]
		if !exists {
			changes = append(changes, api.PathChange{Path: path, Change: "removed"})
		} else if old != now {
			changes = append(changes, api.PathChange{Path: path, Change: "changed", Properties: old.Differences(now)})
		}
	}
	for path := range after {
		if _, existed := before[path]; !existed {
			changes = append(changes, api.PathChange{Path: path, Change: "added"})
		}
	}
	slices.SortFunc(changes, func(a, b api.PathChange) int { return cmp.Compare(a.Path, b.Path) })
	return changes
}
