package fsm

import (
	"slices"
	"sync"

	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

func (d *document) osimages() error {
	for _, name := range d.doc.Names("osimage") { // so that two osimages can exchange their paths
		if old, ok := d.tx.OSImage(name); ok && d.doc.OSImages[name].Has("path") {
			o := *old
			o.Path = ""
			d.tx.Put(&o)
		}
	}
	for _, name := range d.doc.Names("osimage") {
		p := d.doc.OSImages[name]
		o := inventory.OSImage{Name: name, OSImageSettings: defaultOSImage()}
		if old, ok := d.tx.OSImage(name); ok {
			o = *old
		} else {
			id, err := add(d, "osimage", name, p, "path")
			if err != nil {
				return err
			}
			o.ID = id
		}
		p.IntoFormat(&o.OSImageSettings, d.tx.Format())
		if slices.Contains(p.Names(), "kernopts") && !p.Has("kernopts") { // added options can make them too long
			if err := checkChangedKernopts(name, o.KernOpts); err != nil {
				return err
			}
		}
		if err := checkPathFree(d.tx, name, o.Path); err != nil {
			return err
		}
		d.tx.Put(&o)
	}
	return nil
}

func checkPathFree(tx *inventory.Tx, name, path string) error {
	for o := range tx.OSImages() {
		if o.Path == path && o.Name != name {
			return inventory.Errorf(inventory.KindInvalid, "osimage", name, "Path belongs to osimage '%s'", o.Name)
		}
	}
	return nil
}

// versionsKept is the number of versions older than the boot version that stay for each osimage. Nodes may still be
// booting an older version.
const versionsKept = 2

func publishVersion(tx *inventory.Tx, c inventory.PublishVersion) error {
	o, ok := tx.OSImage(c.OSImage)
	if !ok {
		return inventory.NotFound("osimage", c.OSImage)
	}
	head, ok := tx.Head(c.Head)
	if !ok {
		return inventory.NotFound("head", c.Head)
	}
	v := c.Version
	v.Image, v.Holders, v.Ready = o.ID, []inventory.ID{head.ID}, false
	v.HasRun = false
	if old, ok := tx.Version(v.ID); ok {
		if old.Image != o.ID {
			return inventory.Errorf(inventory.KindRefused, "osimage", c.OSImage, "version %s is already that of another osimage", v.ID)
		}
		v.Holders, v.Ready = union(old.Holders, head.ID), old.Ready
		v.HasRun = old.HasRun
	}
	if tx.Format() >= inventory.FormatVersionSerials {
		if err := c.CheckFollows(&tx.Inventory); err != nil {
			return err
		}
		v.Serial = inventory.NextSerial(&tx.Inventory, o, v.ID)
		v.PackedBy = head.Name
	}
	putVersion(tx, &v)
	noteVersionsThatRan(tx)
	deleteOldVersions(tx, o)
	return nil
}

func union(ids []inventory.ID, id inventory.ID) []inventory.ID {
	if slices.Contains(ids, id) {
		return ids
	}
	ids = append(slices.Clone(ids), id)
	slices.Sort(ids)
	return ids
}

func putVersion(tx *inventory.Tx, v *inventory.ImageVersion) {
	v.Ready = v.Ready || len(v.Holders) >= tx.Replicas()
	tx.Put(v)
}

// updateReady marks a version as ready if the number of copies is sufficient, after the required number has decreased.
func updateReady(tx *inventory.Tx) {
	for _, old := range slices.Collect(tx.Versions()) {
		o, ok := tx.OSImageByID(old.Image)
		if v := *old; ok && !v.Ready {
			putVersion(tx, &v)
			deleteOldVersions(tx, o)
		}
	}
}

func recordHolder(tx *inventory.Tx, c inventory.RecordHolder) error {
	head, ok := tx.Head(c.Head)
	if !ok {
		return inventory.NotFound("head", c.Head)
	}
	if !c.Held {
		tx.KeepHolders(c.Version, func(id inventory.ID) bool { return id != head.ID })
	}
	old, ok := tx.Version(c.Version)
	switch {
	case !ok && !c.Held:
		return nil // the version was deleted
	case !ok:
		return inventory.NotFound("version", c.Version)
	}
	v := *old
	if c.Held {
		v.Holders = union(v.Holders, head.ID)
	} else {
		v.Holders = slices.DeleteFunc(slices.Clone(v.Holders), func(id inventory.ID) bool { return id == head.ID })
	}
	putVersion(tx, &v)
	if o, ok := tx.OSImageByID(v.Image); ok {
		deleteOldVersions(tx, o)
	}
	return nil
}

// deleteOldVersions deletes the versions older than the boot version. The newest versionsKept that nodes can boot stay, and so do
// the last good version and the versions that are pinned or running.
func deleteOldVersions(tx *inventory.Tx, o *inventory.OSImage) {
	boot, ok := tx.BootVersion(o.ID)
	if !ok {
		return
	}
	var older []*inventory.ImageVersion
	for v := range tx.VersionsOf(o.ID) {
		if v.ID != boot.ID && v.Compare(boot) < 0 {
			older = append(older, v)
		}
	}
	slices.SortFunc(older, func(a, b *inventory.ImageVersion) int { return b.Compare(a) })
	uses := sync.OnceValue(func() map[string]boothistory.Use { return usesOf(tx) })
	kept := 0
	for _, v := range older {
		if kept < versionsKept && !o.IsWithdrawn(v.ID) {
			if v.Ready || tx.Format() < inventory.FormatPins {
				kept++
			}
		} else if !isLastGood(tx, v) && !uses()[v.ID].IsUsed() {
			tx.Delete(v)
		}
	}
}

// usesOf returns the uses that protect versions. The function reads all nodes.
func usesOf(tx *inventory.Tx) map[string]boothistory.Use {
	if tx.Format() < inventory.FormatPins {
		return nil
	}
	return boothistory.Uses(&tx.Inventory, tx.Nodes())
}

func deleteVersion(tx *inventory.Tx, c inventory.DeleteVersion) error {
	v, ok := tx.Version(c.Version)
	if !ok {
		return inventory.NotFound("version", c.Version)
	}
	if boot, ok := tx.BootVersion(v.Image); ok && boot.ID == v.ID {
		return inventory.Errorf(inventory.KindInUse, "version", c.Version, "version %s is the one that nodes boot: build the image anew first", c.Version)
	}
	switch use := usesOf(tx)[v.ID]; {
	case use.Pins() != "":
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is pinned by %.200s: unset their field version first", v.ID, use.Pins())
	case use.IsUsed():
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s runs on %.200s: install a different version on these nodes first", v.ID, inventory.CompressHostlist(slices.Concat(use.Running, use.Restored)))
	case isLastGood(tx, v):
		return inventory.Errorf(inventory.KindInUse, "version", v.ID, "version %s is the last good version, which nodes boot if a newer one fails: redeploy a node with a newer version first", v.ID)
	}
	tx.Delete(v)
	return nil
}
