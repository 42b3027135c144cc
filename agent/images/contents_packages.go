package images

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/pkglist"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/history"
)

// Packages returns the packages of all versions of an osimage whose names match a shell pattern, with their nodes.
func (i *Images) Packages(ctx context.Context, name, pattern string) (api.ImagePackages, error) {
	inv := i.mesh.View()
	o, ok := inv.OSImage(name)
	if !ok {
		return api.ImagePackages{}, inventory.NotFound("osimage", name)
	}
	glob := strings.ReplaceAll(cmp.Or(pattern, "*"), "[!", "[^")
	if _, err := path.Match(glob, ""); err != nil {
		return api.ImagePackages{}, inventory.Errorf(inventory.KindInvalid, "osimage", name, "'%.100s' is not a valid pattern: use *, ? and [...] as in a shell", pattern)
	}
	answer := api.ImagePackages{Packages: []api.PackageUse{}, Unknown: []api.UnknownPackages{}, UnusedKernels: []api.UnusedKernel{}}
	uses := history.Uses(inv, inv.Nodes()) // a node keeps its version after a change of its group
	versionsWith := map[pkglist.Package][]string{}
	var order []pkglist.Package
	for _, v := range inv.SortedVersions(o.ID) {
		nodes := slices.Concat(uses[v.ID].Running, uses[v.ID].Restored)
		if newer := newerKernel(v); newer != "" {
			answer.UnusedKernels = append(answer.UnusedKernels, api.UnusedKernel{Version: v.ID, KernVer: v.KernVer, NewerKernel: newer, Nodes: hostlist.Compress(nodes)})
		}
		list, err := i.packagesOf(ctx, v)
		if err != nil {
			answer.Unknown = append(answer.Unknown, api.UnknownPackages{Version: v.ID, Reason: err.Error(), Nodes: hostlist.Compress(nodes)})
		}
		for _, p := range list {
			if matches, _ := path.Match(glob, p.Name); !matches {
				continue
			}
			if versionsWith[p] == nil {
				order = append(order, p)
			}
			versionsWith[p] = append(versionsWith[p], v.ID)
		}
	}
	slices.SortStableFunc(order, func(a, b pkglist.Package) int { return cmp.Compare(a.Name, b.Name) })
	byVersions := map[string]api.PackageUse{} // most packages have the same versions, and a hostlist of many nodes takes time
	for _, p := range order {
		key := strings.Join(versionsWith[p], " ")
		use, known := byVersions[key]
		if !known {
			use = useOf(versionsWith[p], uses)
			byVersions[key] = use
		}
		use.Name, use.Version, use.Arch = p.Name, p.Version, p.Arch
		answer.Packages = append(answer.Packages, use)
	}
	answer.Unknown = append(answer.Unknown, strayNodes(inv, o)...)
	return answer, nil
}

func useOf(versions []string, uses map[string]history.Use) api.PackageUse {
	var running, restored []string
	for _, id := range versions {
		running = append(running, uses[id].Running...)
		restored = append(restored, uses[id].Restored...)
	}
	return api.PackageUse{ImageVersions: versions, Nodes: hostlist.Compress(running), Restored: hostlist.Compress(restored)}
}

// strayNodes returns the nodes of an osimage that run none of its versions. Their absence would look like the absence of a package.
func strayNodes(inv *inventory.Inventory, o *inventory.OSImage) (all []api.UnknownPackages) {
	var nodes []*inventory.Node
	withoutVersion := map[string]bool{}
	for n := range inv.Nodes() {
		if g, ok := inv.GroupByID(n.Group); ok && g.OSImage == o.ID {
			nodes = append(nodes, n)
			withoutVersion[n.Name] = true
		}
	}
	uses := history.Uses(inv, slices.Values(nodes))
	for _, id := range slices.Sorted(maps.Keys(uses)) {
		names := slices.Concat(uses[id].Running, uses[id].Restored)
		for _, name := range names {
			delete(withoutVersion, name)
		}
		reason := fmt.Sprintf("the packages of version %.8s are unknown: it is deleted", id)
		if v, exists := inv.Version(id); exists {
			owner, ok := inv.OSImageByID(v.Image)
			if !ok || owner.ID == o.ID {
				continue
			}
			reason = fmt.Sprintf("version %.8s belongs to another osimage: see `luna osimage packages %s`", id, owner.Name)
		}
		if len(names) > 0 {
			all = append(all, api.UnknownPackages{Version: id, Reason: reason, Nodes: hostlist.Compress(names)})
		}
	}
	if names := slices.Collect(maps.Keys(withoutVersion)); len(names) > 0 {
		const reason = "the packages of some nodes are unknown: they are off, or have booted no version"
		all = append(all, api.UnknownPackages{Reason: reason, Nodes: hostlist.Compress(names)})
	}
	return all
}
