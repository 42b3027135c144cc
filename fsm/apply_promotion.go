package fsm

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// This file has the events that change the version of a group. The osimage has a history too, with which new groups begin.

// withNewGroup returns the owners of all histories of an osimage.
func withNewGroup(tx *inventory.Tx, image inventory.ID) []*inventory.Group {
	o, _ := tx.OSImageByID(image)
	return append(tx.GroupsOf(image), o.NewGroup())
}

// editHistories replaces all histories of an osimage. The group with the ID 0 stands for the osimage.
func editHistories(tx *inventory.Tx, o *inventory.OSImage, edit func(*inventory.Group) inventory.Promotions) {
	for _, old := range withNewGroup(tx, o.ID) {
		g := *old
		g.Promoted = edit(old)
		switch {
		case slices.Equal(g.Promoted, old.Promoted):
		case g.ID != 0:
			tx.Put(&g)
		default:
			now, _ := tx.OSImageByID(o.ID)
			image := *now
			image.Promoted = g.Promoted
			tx.Put(&image)
		}
	}
}

func promoteForAll(tx *inventory.Tx, o *inventory.OSImage, v *inventory.ImageVersion) {
	editHistories(tx, o, func(g *inventory.Group) inventory.Promotions { return tx.After(g, v) })
}

// holdsPromoted reports whether a head has a version that was promoted for any group.
func holdsPromoted(tx *inventory.Tx, o *inventory.OSImage) bool {
	return slices.ContainsFunc(tx.Promotions(o.NewGroup()), func(p inventory.Promotion) bool {
		v, _ := tx.Version(p.Version)
		return len(v.Holders) > 0
	})
}

// markInUse records that a node has come up with an osimage, so that later builds are drafts. Each version has the mark, because any of
// them can be deleted.
func markInUse(tx *inventory.Tx, image inventory.ID) {
	for _, old := range tx.SortedVersions(image) {
		v := *old
		v.InUse = true
		tx.Put(&v)
	}
}

// readyVersion returns a version that the nodes of an osimage can boot.
func readyVersion(tx *inventory.Tx, o *inventory.OSImage, id string) (*inventory.ImageVersion, error) {
	v, err := tx.VersionOf(o, id)
	if err == nil && !v.Ready {
		err = inventory.Errorf(inventory.KindRefused, "osimage", o.Name, "version %s cannot be booted yet: %d of %d heads have fetched it", v.ID, len(v.Holders), tx.Replicas())
	}
	return v, err
}

// markRolledBack marks versions of an osimage as rolled back, and removes the mark of one.
func markRolledBack(tx *inventory.Tx, o inventory.OSImage, versions []string, but string) {
	ids := slices.DeleteFunc(strings.Split(o.RolledBack, ","), func(id string) bool { return id == "" || slices.Contains(versions, id) })
	o.RolledBack = strings.Join(slices.DeleteFunc(append(ids, versions...), func(id string) bool { return id == but }), ",")
	tx.Put(&o)
}

func promoteVersion(tx *inventory.Tx, c inventory.PromoteVersion) error {
	o, ok := tx.OSImage(c.OSImage)
	if !ok {
		return inventory.NotFound("osimage", c.OSImage)
	}
	if predates(tx, formatGroupVersions) {
		return promoteVersion11(tx, *o, c)
	}
	v, err := readyVersion(tx, o, c.Version)
	if err != nil {
		return err
	}
	markRolledBack(tx, *o, nil, v.ID)
	promoteForAll(tx, o, v)
	return nil
}

// promoteAfterCanary promotes a version for one group, unless a rollback or a newer promotion has come first.
func promoteAfterCanary(tx *inventory.Tx, p inventory.GroupVersion) {
	v, hasVersion := tx.Version(p.Version)
	group, hasGroup := tx.GroupByID(p.Group)
	switch {
	case !hasVersion || !hasGroup:
	case predates(tx, formatGroupVersions):
		promoteAfterCanary11(tx, group, v)
	case tx.IsDraft(v, group):
		o, _ := tx.OSImageByID(v.Image)
		editHistories(tx, o, func(g *inventory.Group) inventory.Promotions {
			if g.ID == group.ID || g.ID == 0 {
				return tx.After(g, v)
			}
			return g.Promoted
		})
	}
}

func rollBack(tx *inventory.Tx, c inventory.RollBack) error {
	o, ok := tx.OSImage(c.OSImage)
	if !ok {
		return inventory.NotFound("osimage", c.OSImage)
	}
	markRolledBack(tx, *o, c.Versions, "")
	editHistories(tx, o, func(g *inventory.Group) inventory.Promotions { return g.Promoted.Without(c.Versions...) })
	if _, remains := tx.BootVersion(o.ID); !remains {
		return inventory.Errorf(inventory.KindRefused, "osimage", o.Name, "osimage '%[1]s' has no earlier version that nodes can boot: `luna osimage versions %[1]s` lists the versions", o.Name)
	}
	return nil
}

// rollBackGroup returns one group to its previous version, if it has one. The version is then a draft for the group again, and new
// groups get it only if another group keeps it.
func rollBackGroup(tx *inventory.Tx, r inventory.GroupVersion) {
	group, exists := tx.GroupByID(r.Group)
	if !exists || group.Promoted.Last() != r.Version || len(tx.PromotedVersions(group)) < 2 {
		return
	}
	o, _ := tx.OSImageByID(group.OSImage)
	keeps := func(g *inventory.Group) bool { return g.ID != group.ID && g.Promoted.Last() == r.Version }
	isKept := slices.ContainsFunc(tx.GroupsOf(o.ID), keeps)
	editHistories(tx, o, func(g *inventory.Group) inventory.Promotions {
		if g.ID == group.ID || (g.ID == 0 && !isKept) {
			return g.Promoted.Without(r.Version)
		}
		return g.Promoted
	})
}

// checkHistory refuses an undo that has taken the promotion of a version from an osimage, but not from one of its groups. was is the
// osimage before the undo.
func checkHistory(tx *inventory.Tx, was *inventory.OSImage) error {
	is, exists := tx.OSImageByID(was.ID)
	for _, g := range tx.GroupsOf(was.ID) {
		if id := g.Promoted.Last(); exists && was.Promoted.Has(id) && !is.Promoted.Has(id) {
			return fmt.Errorf("group '%s' has got version %s since: use luna osimage rollback %s", g.Name, id, is.Name)
		}
	}
	return nil
}

// followPromotions gives the history of its osimage to a group that is new, has changed its osimage or has lost all its versions. What an
// undo brings back loses the versions that were rolled back meanwhile.
func followPromotions(tx *inventory.Tx) {
	var unconverted []*inventory.OSImage
	for was, is := range inventory.Changed[inventory.OSImage](tx) {
		if was == nil && is != nil && is.Promoted == nil { // it has versions only after the undo of a deletion from before format 12
			unconverted = append(unconverted, is)
		}
	}
	for _, o := range unconverted {
		storePromotions(tx, o)
	}
	var groups []inventory.Group
	for _, is := range inventory.Changed[inventory.Group](tx) {
		if is != nil {
			groups = append(groups, *is)
		}
	}
	for _, g := range groups {
		o, exists := tx.OSImageByID(g.OSImage)
		if !exists {
			continue
		}
		stored := g.Promoted
		g.Promoted = stored.Without(strings.Split(o.RolledBack, ",")...)
		if len(tx.Promotions(&g)) == 0 {
			g.Promoted = o.Promoted
		}
		if !slices.Equal(g.Promoted, stored) {
			tx.Put(&g)
		}
	}
}

// keepPromotions lets the undo of a setting pass over the promotions and rollbacks since. It changes both forms of an object from the log.
func keepPromotions(tx *inventory.Tx, before, after any) {
	switch is := after.(type) {
	case *inventory.Group:
		was, existed := before.(*inventory.Group)
		now, exists := tx.GroupByID(is.ID)
		keepsImage := existed && was.OSImage == is.OSImage
		if !exists || (keepsImage && !slices.Equal(was.Promoted, is.Promoted)) {
			return
		}
		is.Promoted = now.Promoted
		if keepsImage {
			was.Promoted = now.Promoted
		}
	case *inventory.OSImage:
		was, existed := before.(*inventory.OSImage)
		now, exists := tx.OSImageByID(is.ID)
		if exists && !existed { // the undo deletes the osimage with its builds
			is.Promoted = now.Promoted
		}
		if !existed || !exists || !reflect.DeepEqual(was.OldPromotions, is.OldPromotions) {
			return
		}
		was.OldPromotions, is.OldPromotions = now.OldPromotions, now.OldPromotions
		isSetting := slices.Equal(was.Promoted, is.Promoted) && was.RolledBack == is.RolledBack
		if isSetting && !predates(tx, formatGroupVersions) {
			was.Promoted, was.RolledBack, was.Staged = now.Promoted, now.RolledBack, now.Staged
			is.Promoted, is.RolledBack, is.Staged = now.Promoted, now.RolledBack, now.Staged
		}
	}
}
