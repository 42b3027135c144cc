package settings

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
)

// ofLeftovers returns the files about which a build would warn if they were in the image.
func ofLeftovers(inv *inventory.Inventory, s scope) []fault {
	if !s.accounts {
		return nil
	}
	r := templates.NewForCheck(inv)
	image := imagecheck.Image{Resolve: Resolver(inv), HasKeys: HasKeys(inv)}
	members := sync.OnceValue(func() map[string][]*inventory.Node { return templates.NodesByScope(inv) })
	return each(true, inv.Files(), func(f *inventory.File) (all []fault) {
		owner, path := inventory.SplitFileName(f.Name)
		if f.Link != nil || !imagecheck.Examines(path) {
			return nil
		}
		_, isOfNode := inv.Node(owner)
		var stops []fault // their key lets a site edit such a file from an earlier release
		texts := textsOf(inv, r, f, members()[owner])
		for _, text := range slices.Sorted(maps.Keys(texts)) {
			image.Groups = texts[text]
			file := imagecheck.Managed{Name: f.Name, Path: path, Text: text, IsSecret: f.Secret, ForOneNode: isOfNode}
			problems, advised := imagecheck.CheckManaged(image, file)
			all = slices.Concat(all, plain(warning, problems...), plain(advice, advised...))
			if stop := imagecheck.StopsBoot(image, file); stop != "" && mayHaveBooted(s.before, owner) {
				stops = []fault{{"file", f.Name, stop, fmt.Sprint("stops the boot ", f.ID), fatal, nil}}
			}
		}
		for i := range all {
			all[i].object, all[i].name = "file", f.Name
			all[i].key += fmt.Sprintf("%x", sha256.Sum256([]byte(f.Content))) // a new content gets the warning again
		}
		return append(all, stops...)
	})
}

// mayHaveBooted reports whether a group that the files of a scope can reach could boot before a command.
func mayHaveBooted(before *inventory.Inventory, scope string) bool {
	return slices.ContainsFunc(slices.Collect(before.Groups()), func(g *inventory.Group) bool {
		isReached := !strings.HasPrefix(scope, "%") || scope == "%"+g.Name
		return isReached && couldBoot(before, g.ID, nil)
	})
}

// textsOf returns the groups that get a file, by the text that several of their nodes share.
func textsOf(inv *inventory.Inventory, r *templates.Renderer, f *inventory.File, inScope []*inventory.Node) map[string][]imagecheck.Group {
	_, path := inventory.SplitFileName(f.Name)
	texts := map[string][]imagecheck.Group{}
	for g, nodes := range receivers(inv, f, inScope) {
		text, err := sharedText(r, f, nodes)
		if err != nil {
			return nil // ofTemplates reports the error
		}
		var group imagecheck.Group
		if g != nil {
			group = GroupForCheck(inv, g)
			group.Files = slices.DeleteFunc(group.Files, func(other string) bool { return other == path })
		}
		texts[text] = append(texts[text], group)
	}
	return texts
}

// receivers returns up to two nodes with a file for each group. Without such nodes, the result has the group of the file, or nil.
func receivers(inv *inventory.Inventory, f *inventory.File, inScope []*inventory.Node) map[*inventory.Group][]*inventory.Node {
	found := map[*inventory.Group][]*inventory.Node{}
	for _, n := range inScope {
		g, _ := inv.GroupByID(n.Group)
		if len(found[g]) < 2 && templates.Gets(inv, n, f) {
			found[g] = append(found[g], n)
		}
	}
	if len(found) == 0 {
		owner, _ := inventory.SplitFileName(f.Name)
		g, _ := inv.Group(strings.TrimPrefix(owner, "%"))
		found[g] = nil
	}
	return found
}

// sharedText returns the lines of a file that are equal on two nodes, because the other lines are no copies from one machine.
// The constant lines of a template stand in for a missing node.
func sharedText(r *templates.Renderer, f *inventory.File, nodes []*inventory.Node) (string, error) {
	source, err := f.Bytes()
	if err != nil || !f.Template {
		return textfile.Plain(string(source)), err
	}
	contents := [2][]byte{source, source}
	for i, n := range nodes {
		if contents[i], err = r.Content(f, n); err != nil {
			return "", err
		}
	}
	inSecond := map[string]bool{}
	for line := range strings.Lines(string(contents[1])) {
		inSecond[strings.TrimSpace(line)] = !strings.Contains(line, "{{")
	}
	lines := strings.Split(string(contents[0]), "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return !inSecond[strings.TrimSpace(line)] }), "\n"), nil
}

// GroupForCheck returns the settings with which a group replaces files of an image directory, or creates disks.
func GroupForCheck(inv *inventory.Inventory, g *inventory.Group) imagecheck.Group {
	scripts := method.Work(g).Scripts()
	group := imagecheck.Group{Root: method.Root(g.GroupSettings), Scripts: scripts.Pre + "\n" + scripts.Part + "\n" + scripts.Post}
	sets, _ := method.DiskSets(g.GroupSettings) // ignored disks get no entries
	for _, set := range sets {
		for _, v := range set.Volumes {
			group.Mounts = append(group.Mounts, v.Mount)
		}
	}
	for _, scope := range []string{"", "%" + g.Name} {
		for f := range inv.FilesIn(scope) {
			_, path := inventory.SplitFileName(f.Name)
			group.Files = append(group.Files, path)
		}
	}
	return group
}

// Resolver returns a function that finds the addresses of a name in the cluster.
func Resolver(inv *inventory.Inventory) func(host string) []netip.Addr {
	addresses := sync.OnceValue(func() map[string][]netip.Addr { return dns.Addresses(inv) })
	return func(host string) []netip.Addr { return addresses()[host] }
}

// HasKeys reports whether the nodes get SSH keys from an account.
func HasKeys(inv *inventory.Inventory) bool {
	for a := range inv.Accounts() {
		if len(a.Keys()) > 0 {
			return true
		}
	}
	return false
}
