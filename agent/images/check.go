package images

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"sync"

	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/internal/image/artifact"
	"github.com/clustervision/luna/internal/image/imagecheck"
	"github.com/clustervision/luna/internal/settings/bootpath"
	"github.com/clustervision/luna/inventory"
)

// check finds the problems of the tree before the long work starts.
func (p *packer) check() error {
	o := p.osimage
	image := imagecheck.Image{Name: o.Name, Tree: o.Path, KernelVersion: p.kernel.Version, Kernel: p.kernel.Image, KernelOptions: o.KernOpts, HasKeys: p.hasKeys}
	image.Groups = groupsForCheck(p.start, p.groups)
	addresses := sync.OnceValue(func() map[string][]netip.Addr { return dns.Addresses(p.start) })
	image.Resolve = func(host string) []netip.Addr { return addresses()[host] }
	var err error
	if p.arch, err = imagecheck.Architecture(image); err != nil {
		return err
	}
	if old := cmp.Or(p.oldBoot, p.oldTree); old != nil && old.Arch != "" && old.Arch != p.arch {
		return fmt.Errorf("version %s is for %s, but the image is for %s: build all of it", old.ID, old.Arch, cmp.Or(p.arch, "an unknown architecture"))
	}
	warnings, err := imagecheck.Check(image)
	p.warnings = append(p.warnings, warnings...)
	return err
}

// groupsForCheck returns the settings with which the groups replace files of a tree, or create disks.
func groupsForCheck(inv *inventory.Inventory, groups []*inventory.Group) (all []imagecheck.Group) {
	for _, g := range groups {
		scripts := bootpath.Work(g).Scripts()
		group := imagecheck.Group{Root: bootpath.Root(g.GroupSettings), Scripts: scripts.Pre + "\n" + scripts.Part + "\n" + scripts.Post}
		sets, _ := bootpath.DiskSets(g.GroupSettings) // ignored disks get no entries
		for _, set := range sets {
			for _, v := range set.Volumes {
				group.Mounts = append(group.Mounts, v.Mount)
			}
		}
		for f := range inv.Files() {
			if scope, path := inventory.SplitFileName(f.Name); scope == "" || scope == "%"+g.Name {
				group.Files = append(group.Files, path)
			}
		}
		all = append(all, group)
	}
	return all
}

// omissions returns the warnings about the parts of a tree that a version or a copy lacks.
func omissions(ctx context.Context, tree, result string) []string {
	found, err := artifact.FindOmissions(ctx, tree)
	return omissionWarnings(found, err, result)
}

func omissionWarnings(found artifact.Omissions, err error, result string) []string {
	if err != nil {
		return []string{fmt.Sprintf("cannot find out whether %s lacks parts of the image directory: %v", result, err)}
	}
	return found.Warnings(result)
}

// hasKeys reports whether the nodes get SSH keys from an account.
func hasKeys(inv *inventory.Inventory) bool {
	for a := range inv.Accounts() {
		if len(a.Keys()) > 0 {
			return true
		}
	}
	return false
}
