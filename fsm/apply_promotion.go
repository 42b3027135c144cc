package fsm

import (
	"reflect"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// This file has the events that promote a version of a staged osimage.

func promoteVersion(tx *inventory.Tx, c inventory.PromoteVersion) error {
	old, ok := tx.OSImage(c.OSImage)
	if !ok {
		return inventory.NotFound("osimage", c.OSImage)
	}
	o := *old
	set(&o.RolledBack, c.RolledBack)
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "osimage", o.Name, format, args...)
	}
	v, exists := tx.Version(c.Version)
	switch {
	case !o.Staged:
		return refuse("osimage '%[1]s' is not staged, so nodes boot each build at once. To change that: luna osimage set %[1]s staged=yes", o.Name)
	case !exists || v.Image != o.ID:
		return inventory.Errorf(inventory.KindNotFound, "version", c.Version, "osimage '%[1]s' has no version '%.40[2]s': `luna osimage versions %[1]s` lists the versions", o.Name, c.Version)
	case o.IsRolledBack(v.ID):
		return refuse("version %[2]s is rolled back. To use it again, first run: luna osimage rollback %[1]s --to %[2]s", o.Name, v.ID)
	case !v.Ready:
		return refuse("version %s cannot be booted yet: %d of %d heads have fetched it", v.ID, len(v.Holders), tx.Replicas())
	}
	tx.Put(&o)
	getsOther := func(group inventory.ID) bool {
		intended, _ := tx.IntendedVersion(&inventory.Group{ID: group, OSImage: o.ID}, nil)
		return intended != v && !slices.Contains(c.Except, group)
	}
	if slices.ContainsFunc(append(tx.OtherGroups(o.ID), 0), getsOther) {
		noteVersionsThatRan(tx) // for a rollback of this promotion
		tx.Promote(o.ID, c.Promotion)
	}
	return nil
}

// promoteAfterCanary promotes a version for one group, unless a rollback or another promotion has come first.
func promoteAfterCanary(tx *inventory.Tx, p inventory.GroupVersion) {
	v, hasVersion := tx.Version(p.Version)
	g, hasGroup := tx.GroupByID(p.Group)
	if hasVersion && hasGroup && tx.AwaitsCanary(v, g) {
		tx.Promote(v.Image, inventory.Promotion{Version: v.ID, Except: tx.OtherGroups(v.Image, g.ID)})
	}
}

// promoteFirstBuild lets a new staged osimage boot without a further command.
func promoteFirstBuild(tx *inventory.Tx, o *inventory.OSImage) {
	if versions := tx.SortedVersions(o.ID); o.Staged && len(versions) == 1 {
		tx.Promote(o.ID, inventory.Promotion{Version: versions[0].ID})
	}
}

// followStaging promotes the versions that nodes get at the moment when their osimage becomes staged. An undo brings the earlier
// promotions back instead, unless their versions are gone.
func followStaging(tx *inventory.Tx, c inventory.Command) {
	var staged []inventory.OSImage
	for was, is := range inventory.Changed[inventory.OSImage](tx) {
		if was != nil && is != nil && is.Staged && !was.Staged {
			staged = append(staged, *is)
		}
	}
	_, isUndo := c.(inventory.UndoChange)
	for _, o := range staged {
		if _, hasVersion := tx.BootVersion(o.ID); isUndo && hasVersion {
			continue
		}
		noteVersionsThatRan(tx)
		o.Promotions = nil // of an earlier time
		unstaged := o
		unstaged.Staged = false
		tx.Put(&unstaged)
		promotions := presentVersions(tx, &unstaged)
		tx.Put(&o)
		for _, p := range promotions {
			tx.Promote(o.ID, p)
		}
	}
}

// presentVersions returns promotions for the versions that the groups of an osimage boot without a pin.
func presentVersions(tx *inventory.Tx, o *inventory.OSImage) (all []inventory.Promotion) {
	usual, exists := tx.BootVersion(o.ID)
	if !exists {
		usual, exists = inventory.NewestVersion(&tx.Inventory, o) // the heads are still fetching it
	}
	if !exists {
		return nil
	}
	forAll := inventory.Promotion{Version: usual.ID}
	for _, id := range tx.OtherGroups(o.ID) {
		unpinned := inventory.Group{ID: id, OSImage: o.ID}
		if v, err := tx.TargetVersion(&unpinned, nil); err == nil && v.ID != usual.ID {
			all = append(all, inventory.Promotion{Version: v.ID, Except: tx.OtherGroups(o.ID, id)})
			forAll.Except = append(forAll.Except, id)
		}
	}
	return slices.Concat(all, []inventory.Promotion{forAll})
}

// keepPromotions lets the undo of a setting pass over the promotions that rollouts have made since. It changes both forms of an
// object from the log.
func keepPromotions(tx *inventory.Tx, before, after any) {
	was, existed := before.(*inventory.OSImage)
	is, stays := after.(*inventory.OSImage)
	if !existed || !stays || !reflect.DeepEqual(was.Promotions, is.Promotions) {
		return
	}
	if now, exists := tx.OSImageByID(is.ID); exists {
		was.Promotions = now.Promotions
		is.Promotions = now.Promotions
	}
}
