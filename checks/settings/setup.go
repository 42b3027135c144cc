package settings

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan"
)

// withPromoted applies a rule to the files, and then to the promoted files, which nodes still get in place of the drafts.
func withPromoted(find finder) finder {
	return func(inv *inventory.Inventory, s scope) []fault {
		all := find(inv, s)
		if inv.Promoted() == inv {
			return all
		}
		s.apply.Document.Files = nil
		for _, f := range find(inv.Promoted(), s) {
			if !slices.ContainsFunc(all, func(known fault) bool { return known.key == f.key }) {
				f.text += ". This concerns the promoted file, so sync or promote its draft first"
				all = append(all, f)
			}
		}
		return all
	}
}

// ofTemplates returns the files that nodes would not get.
func ofTemplates(inv *inventory.Inventory, s scope) (all []fault) {
	if s.sameFiles { // the files of one node can list all nodes
		return nil
	}
	files := func(func(*inventory.File) bool) {}
	if s.files {
		files = inv.Files()
	}
	nodes := s.rendering(inv)
	if !s.files { // a changed node can break the list in a file that it does not get
		nodes = slices.Values(slices.AppendSeq(templates.ListReaders(inv), nodes))
	}
	found, left := templates.Check(inv, files, nodes)
	if left.Nodes > 0 {
		text := fmt.Sprintf("%d of the nodes were not checked, because the templates take too long (%.200s), so a template can still fail for them: `luna file show %s --node %s` checks one node",
			left.Nodes, strings.Join(left.Files, ", "), left.Files[0], left.Example)
		all = append(all, fault{text: text, key: alwaysNew, severity: advice})
	}
	for _, f := range found {
		isGiven := s.given("file", f.File.Name) != nil
		// The key has the content, so a second wrong template cannot replace the first.
		one := fault{"file", f.File.Name, f.Err.Error(), fmt.Sprintf("file %d %x", f.File.ID, sha256.Sum256([]byte(f.File.Content))), refuseIf(isGiven), nil}
		if !isGiven {
			one.severity = fatalIf(hadNode(s.before, f.File))
		}
		if errors.Is(f.Err, templates.ErrTooMuch) { // all files of a node count
			one.severity = refuseIf(len(s.apply.Document.Files) > 0 && s.apply.Mode != inventory.ModeDelete)
		}
		if f.Malformed {
			one.severity = refuseAlways
		}
		all = append(all, one)
	}
	return all
}

// hadNode reports whether a node got a file before a command, as a draft or promoted.
func hadNode(before *inventory.Inventory, f *inventory.File) bool {
	for _, inv := range []*inventory.Inventory{before, before.Promoted()} {
		was, existed := inv.WithID("file", f.ID).(*inventory.File)
		for n := range inv.Nodes() {
			if existed && templates.Gets(inv, n, was) {
				return true
			}
		}
	}
	return false
}

func ofAccounts(inv *inventory.Inventory, s scope) []fault {
	images := sync.OnceValue(func() []imageIDs { return usedVersions(inv) })
	changesAccounts := s.before.Revision("account") != inv.Revision("account") // one account can be the group of another
	return each(s.accounts, inv.Accounts(), func(a *inventory.Account) []fault {
		return ofAccount(inv, a, images(), refuseIf(changesAccounts || s.given("account", a.Name) != nil))
	})
}

func ofOwners(inv *inventory.Inventory, s scope) []fault {
	images := sync.OnceValue(func() []imageIDs { return usedVersions(inv) })
	return each(s.accounts, inv.Files(), func(f *inventory.File) []fault { return ofOwner(inv, f, images()) })
}

// ofTags returns the paths that a node gets from two tags.
func ofTags(inv *inventory.Inventory, s scope) (all []fault) {
	if inv.Count("file") < 2 {
		return nil
	}
	seen := map[string]bool{}
	for n := range s.rendering(inv) {
		first := map[string]*inventory.File{}
		for _, tag := range n.Tags {
			for f := range inv.FilesIn("@" + tag) {
				_, path := inventory.SplitFileName(f.Name)
				if first[path] == nil {
					first[path] = f
					continue
				}
				key := fmt.Sprintf("tags %d %d", first[path].ID, f.ID)
				if _, own := inv.File(inventory.FileName(n.Name, path)); !own && !seen[key] {
					seen[key] = true
					text := fmt.Sprintf("node '%s' gets %s and not %s, because the first tag in the alphabet counts: remove one tag, or add a file for the node", n.Name, first[path].Name, f.Name)
					all = append(all, fault{"file", f.Name, text, key, warning, nil})
				}
			}
		}
	}
	return all
}

// imageIDs are the users and groups of a version that nodes boot.
type imageIDs struct {
	name          string // of the osimage
	uids, gids    map[string]int
	users, groups map[int]string
}

// usedVersions returns the IDs in the versions of the groups, if the IDs are known.
func usedVersions(inv *inventory.Inventory) (all []imageIDs) {
	byID := func(ids map[string]int) map[int]string {
		names := map[int]string{}
		for _, name := range slices.Sorted(maps.Keys(ids)) {
			names[ids[name]] = name
		}
		return names
	}
	seen := map[string]bool{}
	for g := range inv.Groups() {
		o, _ := inv.OSImageByID(g.OSImage)
		if v, ok := inv.BootVersion(g.OSImage); ok && !seen[v.ID] && len(v.UIDs) > 0 {
			seen[v.ID] = true
			all = append(all, imageIDs{o.Name, v.UIDs, v.GIDs, byID(v.UIDs), byID(v.GIDs)})
		}
	}
	return all
}

// mayHave reports whether a name is in the IDs of a version, or can be among the IDs that the version does not store.
func mayHave(ids map[string]int, name string) bool {
	_, ok := ids[name]
	return ok || len(ids) >= plan.MaxImageIDs
}

// has reports whether the nodes of an image have a user or a group. field is "uid" or "gid".
func (i imageIDs) has(inv *inventory.Inventory, field, name string) bool {
	user := mayHave(i.uids, name)
	group := mayHave(i.gids, name)
	if a, ok := inv.Account(name); ok {
		user = user || a.UID != nil
		group = group || a.GID != nil
	}
	return field == "uid" && user || field == "gid" && group
}

// ofAccount returns the reasons why the nodes of an image would not get an account.
func ofAccount(inv *inventory.Inventory, a *inventory.Account, images []imageIDs, ofConflict severity) (all []fault) {
	add := func(s severity, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		all = append(all, fault{"account", a.Name, fmt.Sprintf("account '%s' %s", a.Name, text), fmt.Sprint("account ", a.ID, text), s, nil})
	}
	for _, i := range images {
		conflict := func(field string, id *int, ids map[string]int, names map[int]string) {
			if id == nil {
				return
			}
			switch has, known := ids[a.Name]; {
			case known && has != *id:
				add(ofConflict, "has the %s %d, but the %[1]s %[3]d in osimage '%[4]s': use the same ID in both, or unset the %[1]s of the account", field, *id, has, i.name)
			case !known && names[*id] != "":
				add(ofConflict, "has the %s %d, which belongs to '%s' in osimage '%s': change one of the two IDs", field, *id, names[*id], i.name)
			}
		}
		conflict("uid", a.UID, i.uids, i.users)
		conflict("gid", a.GID, i.gids, i.groups)
		inImage := mayHave(i.uids, a.Name)
		switch primary := primaryGroup(a); {
		case !i.has(inv, "uid", a.Name) && !i.has(inv, "gid", a.Name):
			add(warning, "has no effect in osimage '%s', which has no such user or group: set its uid or gid", i.name)
		case (a.Group != nil || a.UID != nil && !inImage) && !i.has(inv, "gid", primary):
			add(ofConflict, "has the primary group '%s', which is neither an account with a gid nor a group of osimage '%s': add or keep this group, or set another group", primary, i.name)
		}
	}
	return all
}

func primaryGroup(a *inventory.Account) string {
	if a.Group != nil {
		return *a.Group
	}
	return a.Name
}

// ofOwner returns a fault if no image knows the owner of a file.
func ofOwner(inv *inventory.Inventory, f *inventory.File, images []imageIDs) (all []fault) {
	if f.Owner == nil || len(images) == 0 {
		return nil
	}
	for at, name := range strings.SplitN(*f.Owner, ":", 2) {
		field := []string{"uid", "gid"}[at]
		if _, err := strconv.Atoi(name); err != nil && !slices.ContainsFunc(images, func(i imageIDs) bool { return i.has(inv, field, name) }) {
			text := fmt.Sprintf("nodes will not get file '%s', because no osimage and no account has a %s for its owner '%s': correct the owner, or add the account", f.Name, field, name)
			all = append(all, fault{"file", f.Name, text, fmt.Sprint("owner ", f.ID, field, name), warning, nil})
		}
	}
	return all
}
