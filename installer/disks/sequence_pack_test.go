package disks

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

// content describes a tree or a version.
type content struct {
	changes         []int // of the root file system
	kernel, modules int   // builds; two builds share a release of the kernel
}

type modelTree struct {
	content
	head   string
	origin origin.Origin
}

type packs struct {
	trees       []*modelTree
	contents    map[string]content // of the versions
	unpublished *origin.Decision   // of a slow pack
	// beforeUpgrade means that machines start the installer of release 0b8a2b7, whose disks later installers must protect.
	beforeUpgrade bool
}

func kernelOf(build int) origin.Kernel {
	return origin.Kernel{Version: fmt.Sprint("6.", build/2), SHA256: fmt.Sprintf("%064x", build), Modules: fmt.Sprint("build", build)}
}

func (w *world) firstPack() {
	w.contents = map[string]content{}
	w.trees = []*modelTree{{head: "h1"}, {head: "h2"}}
	w.beforeUpgrade = pick(w, false, true)
	w.publish(w.decide(w.trees[0], "", false))
}

func (w *world) pack() {
	tree := pick(w, w.trees...)
	switch pick(w, "file", "nothing", "kernel", "upgrade") {
	case "file":
		tree.changes = append(slices.Clone(tree.changes), w.next())
	case "kernel":
		tree.kernel++
		tree.modules = tree.kernel
	case "upgrade":
		w.beforeUpgrade = false
	}
	d := w.decide(tree, pick(w, "", "", "--boot", "--image"), pick(w, false, false, true))
	if pick(w, false, false, true) {
		d, w.unpublished = w.unpublished, d
	}
	w.publish(d)
}

// decide packs a tree with the steps of package agent/images. The clock of the head is wrong by hours.
func (w *world) decide(tree *modelTree, part string, force bool) *origin.Decision {
	w.t.Logf("pack %s, force %v, of %+v", part, force, *tree)
	inv := w.View()
	o, exists := inv.OSImage("o")
	if !exists { // after an undo
		return nil
	}
	newest, ok := inventory.NewestVersion(inv, o)
	c := tree.content
	var err error
	switch {
	case part == "":
	case !ok:
		return nil
	case part == "--boot":
		err = kernelOf(c.kernel).MayKeepRoot(o.Name, newest)
		c.changes = w.contents[newest.ID].changes
		c.modules = w.contents[newest.ID].modules
	default:
		err = kernelOf(c.kernel).MayKeepBoot(o.Name, newest)
		c.kernel = w.contents[newest.ID].kernel
	}
	v := inventory.ImageVersion{
		ID: fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, c))), Created: w.now.Add(time.Duration(pick(w, 0, -2, 2)) * time.Hour),
		KernVer: kernelOf(c.kernel).Version,
	}
	v.TokenInInitrd = true
	v.Kernel.SHA256 = kernelOf(c.kernel).SHA256
	v.Modules = map[string]string{kernelOf(c.modules).Version: kernelOf(c.modules).Modules}
	var d origin.Decision
	if err == nil {
		d, err = origin.Build{Inventory: inv, OSImage: o, Head: tree.head, Origin: tree.origin, BootOnly: part == "--boot", Force: force}.Decide(v)
	}
	if err != nil {
		w.seen["pack refused"]++
		return nil
	}
	w.contents[v.ID] = c
	tree.origin = d.Origin
	d.Command.Promote = true
	return &d
}

// publish compares the version that nodes boot before and after a pack.
func (w *world) publish(d *origin.Decision) {
	o, exists := w.View().OSImage("o")
	if !exists {
		return
	}
	before, hadVersion := w.View().BootVersion(o.ID)
	if d == nil || w.commit(d.Command) != nil {
		return
	}
	w.seen["packed"]++
	if strings.Contains(o.RolledBack, d.Command.Version.ID) { // the same files do not end a rollback
		return
	}
	v, ok := w.View().BootVersion(o.ID)
	if !ok || v.ID != d.Command.Version.ID || v.BuiltBy != d.Command.Head {
		w.t.Fatalf("after the pack of %s on %s, nodes boot %+v", d.Command.Version.ID, d.Command.Head, v)
	}
	c := w.contents[v.ID]
	w.t.Logf("published %s: %+v %s", v.ID, c, d.Warning)
	if c.kernel != c.modules {
		w.t.Fatalf("version %s pairs a kernel with other modules", v.ID)
	}
	if d.Warning != "" {
		w.seen["pack with a warning"]++
	} else if hadVersion && slices.ContainsFunc(w.contents[before.ID].changes, func(change int) bool { return !slices.Contains(c.changes, change) }) {
		w.t.Fatalf("version %s takes a change of version %s back in silence", v.ID, before.ID)
	}
}

func (w *world) changeVersions() {
	inv := w.View()
	versions := slices.Collect(inv.Versions())
	if versions == nil {
		return
	}
	v := pick(w, versions...)
	command := pick(w, "unpack", "rollback", "pin", "unpin", "delete")
	w.t.Logf("%s %s", command, v.ID)
	switch command {
	case "unpack":
		tree := pick(w, w.trees...)
		tree.content = w.contents[v.ID]
		tree.origin = origin.Unpacked(inv, v)
	case "rollback":
		o, _ := inv.OSImageByID(v.Image)
		if o.IsRolledBack(v.ID) {
			w.try(inventory.PromoteVersion{OSImage: o.Name, Version: v.ID})
		} else if r, err := canary.RollbackOf(inv, o, v.ID); err == nil {
			w.try(r)
		}
	case "pin":
		_ = w.apply(`{"nodes": {%q: {"version": %q}}}`, w.selection()[0], v.ID)
	case "unpin":
		_ = w.apply(`{"nodes": {%q: {"version": null}}}`, w.selection()[0])
	default:
		w.try(inventory.DeleteVersion{Version: v.ID})
	}
}
