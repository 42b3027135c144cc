package fsm

import (
	"cmp"
	"slices"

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

func publishVersion(tx *inventory.Tx, c inventory.PublishVersion, author string) error {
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
		v.Comment = cmp.Or(v.Comment, old.Comment)
		v.PackageList = cmp.Or(v.PackageList, old.PackageList)
	}
	if !predates(tx, formatVersionSerials) {
		if err := c.CheckFollows(&tx.Inventory); err != nil {
			return err
		}
		v.Serial = inventory.NextSerial(&tx.Inventory, o, v.ID)
		v.BuiltBy = head.Name
	}
	if predates(tx, formatGroupVersions) {
		putVersion(tx, &v)
		followBuild11(tx, o)
	} else {
		v.Author = author
		v.InUse = slices.ContainsFunc(tx.SortedVersions(o.ID), func(old *inventory.ImageVersion) bool { return old.InUse })
		isWanted := c.Promote || !v.InUse || !holdsPromoted(tx, o)
		putVersion(tx, &v)
		if isWanted && !o.IsRolledBack(v.ID) {
			promoteForAll(tx, o, &v)
		}
	}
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
