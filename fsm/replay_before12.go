package fsm

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// This file has the rules for image versions from before format 12, and their conversion: see [inventory.Before12].

func before12(tx *inventory.Tx) inventory.Before12 {
	return inventory.Before12{Inventory: &tx.Inventory}
}

// convertTo12 stores the version that each group gets, and what the failed canaries were trying.
func convertTo12(tx *inventory.Tx) {
	for _, o := range slices.Collect(tx.OSImages()) {
		storePromotions(tx, o)
	}
	changes := map[string]string{
		inventory.SuspectVersion: inventory.ChangesVersion, inventory.SuspectVersionInGroup: inventory.ChangesVersion,
		inventory.SuspectSettings: inventory.ChangesSettings, "": inventory.ChangesUnknown,
	}
	for _, old := range slices.Collect(tx.Proofs()) {
		tx.Put(withFailures(*old, func(f *inventory.Failure, node inventory.ID) {
			f.Change = changes[f.Suspect]
			if n, exists := tx.NodeByID(node); exists { // format 9 records no group
				f.Group = cmp.Or(f.Group, n.Group)
			}
		}))
	}
}

// storePromotions converts an osimage with its groups. The osimage is in use if one of their nodes has ever been installed.
func storePromotions(tx *inventory.Tx, o *inventory.OSImage) {
	editHistories(tx, o, before12(tx).Promotions)
	isInUse := slices.ContainsFunc(tx.SortedVersions(o.ID), func(v *inventory.ImageVersion) bool { return v.HasRun || tx.Proof(v.ID).HasReturn() })
	for _, g := range tx.GroupsOf(o.ID) {
		for n := range tx.NodesOf(g.ID) {
			isInUse = isInUse || tx.FinishedBoots(n.ID) > 0
		}
	}
	if isInUse {
		markInUse(tx, o.ID)
	}
}

// noteVersionsThatRan sets HasRun for the versions that nodes run well. Answers to pings are weak evidence, so a version does not
// count while more nodes have yet to leave an older one. The function reads all nodes.
func noteVersionsThatRan(tx *inventory.Tx) {
	if predates(tx, formatFailedVersions) {
		return
	}
	runners := map[string]int{}
	withoutPin := map[string]int{}
	for n := range tx.Nodes() {
		version := history.RanWell(&tx.Inventory, n)
		runners[version]++
		g, _ := tx.GroupByID(n.Group)
		if _, isPinned := inventory.PinOf(g, n); !isPinned {
			withoutPin[version]++
		}
	}
	for _, id := range slices.Sorted(maps.Keys(runners)) {
		old, exists := tx.Version(id)
		if !exists || old.HasRun {
			continue
		}
		hasMoreNodes := func(other *inventory.ImageVersion) bool {
			return other.Compare(old) < 0 && withoutPin[other.ID] > runners[id]
		}
		if !slices.ContainsFunc(tx.SortedVersions(old.Image), hasMoreNodes) {
			v := *old
			v.HasRun = true
			tx.Put(&v)
		}
	}
}

func isLastGood(tx *inventory.Tx, o *inventory.OSImage, v *inventory.ImageVersion) bool {
	return !predates(tx, formatFailedVersions) && before12(tx).LastGood(o) == v
}

// otherGroups returns the groups of an osimage but one.
func otherGroups(tx *inventory.Tx, image, but inventory.ID) (others []inventory.ID) {
	for _, g := range tx.GroupsOf(image) {
		if g.ID != but {
			others = append(others, g.ID)
		}
	}
	return others
}

// promote11 stores a promotion, and forgets those of deleted versions.
func promote11(tx *inventory.Tx, image inventory.ID, p inventory.OldPromotion) {
	old, _ := tx.OSImageByID(image)
	all := slices.DeleteFunc(slices.Clone(*cmp.Or(old.OldPromotions, new([]inventory.OldPromotion))), func(earlier inventory.OldPromotion) bool {
		_, exists := tx.Version(earlier.Version)
		return !exists
	})
	if last := len(all) - 1; last >= 0 && all[last].Version == p.Version { // further groups follow
		p.Except = slices.DeleteFunc(slices.Clone(p.Except), func(g inventory.ID) bool { return !slices.Contains(all[last].Except, g) })
		all = all[:last]
	}
	o := *old
	o.OldPromotions = new(append(all, p))
	tx.Put(&o)
}

func promoteVersion11(tx *inventory.Tx, o inventory.OSImage, c inventory.PromoteVersion) error {
	set(&o.RolledBack, c.RolledBack)
	if !o.Staged {
		return inventory.Errorf(inventory.KindRefused, "osimage", o.Name, "osimage '%[1]s' is not staged, so nodes boot each build at once. To change that: luna osimage set %[1]s staged=yes", o.Name)
	}
	if v, exists := tx.Version(c.Version); exists && v.Image == o.ID && o.IsRolledBack(v.ID) {
		return inventory.Errorf(inventory.KindRefused, "osimage", o.Name, "version %[2]s is rolled back. To use it again, first run: luna osimage rollback %[1]s --to %[2]s", o.Name, v.ID)
	}
	v, err := readyVersion(tx, &o, c.Version)
	if err != nil {
		return err
	}
	tx.Put(&o)
	getsOther := func(group inventory.ID) bool {
		return before12(tx).Intended(&o, group) != v && !slices.Contains(c.Except, group)
	}
	if slices.ContainsFunc(append(otherGroups(tx, o.ID, 0), 0), getsOther) {
		noteVersionsThatRan(tx)
		promote11(tx, o.ID, c.OldPromotion)
	}
	return nil
}

func promoteAfterCanary11(tx *inventory.Tx, g *inventory.Group, v *inventory.ImageVersion) {
	o, _ := tx.OSImageByID(v.Image)
	if !o.Staged || !tx.CanBoot(g, v) {
		return
	}
	if present := before12(tx).Intended(o, g.ID); present == nil || present.Compare(v) < 0 {
		promote11(tx, o.ID, inventory.OldPromotion{Version: v.ID, Except: otherGroups(tx, o.ID, g.ID)})
	}
}

// followBuild11 promotes the first build of a staged osimage.
func followBuild11(tx *inventory.Tx, o *inventory.OSImage) {
	if versions := tx.SortedVersions(o.ID); o.Staged && len(versions) == 1 {
		promote11(tx, o.ID, inventory.OldPromotion{Version: versions[0].ID})
	}
	noteVersionsThatRan(tx)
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
		if isUndo && before12(tx).Intended(&o, 0) != nil {
			continue
		}
		noteVersionsThatRan(tx)
		o.OldPromotions = nil
		tx.Put(&o)
		unstaged := o
		unstaged.Staged = false
		promotePresentVersions(tx, &unstaged)
	}
}

func promotePresentVersions(tx *inventory.Tx, o *inventory.OSImage) {
	newest, exists := inventory.NewestVersion(&tx.Inventory, o) // counts while the heads are fetching it
	if !exists {
		return
	}
	forAll := inventory.OldPromotion{Version: cmp.Or(before12(tx).Target(o, 0), newest).ID}
	for _, id := range otherGroups(tx, o.ID, 0) {
		if v := before12(tx).Target(o, id); v != nil && v.ID != forAll.Version {
			promote11(tx, o.ID, inventory.OldPromotion{Version: v.ID, Except: otherGroups(tx, o.ID, id)})
			forAll.Except = append(forAll.Except, id)
		}
	}
	promote11(tx, o.ID, forAll)
}

// keptBefore12 returns the versions that stay: the boot version and all newer ones, the two before it, the ways back and the last good one.
func keptBefore12(tx *inventory.Tx, o *inventory.OSImage) []*inventory.ImageVersion {
	versions := slices.Collect(tx.VersionsOf(o.ID))
	slices.SortStableFunc(versions, func(a, b *inventory.ImageVersion) int { return b.Compare(a) }) // unlike SortedVersions, if times are equal
	boot := before12(tx).Target(o, 0)
	if o.Staged { // otherwise the drafts would pile up
		unstaged := *o
		unstaged.Staged = false
		boot = before12(tx).Intended(&unstaged, 0)
	}
	if boot == nil {
		return versions
	}
	kept, older := waysBackOf(tx, o), 0
	for _, v := range versions {
		isOlder := v.Compare(boot) < 0
		isRecent := isOlder && older < 2 && !o.IsRolledBack(v.ID)
		if isRecent && (v.Ready || isFormat1(tx)) {
			older++
		}
		if !isOlder || isRecent || isLastGood(tx, o, v) {
			kept = append(kept, v)
		}
	}
	return kept
}

// waysBackOf returns the last two versions that were proven or promoted, or else that have run. Each group of a staged osimage adds its own.
func waysBackOf(tx *inventory.Tx, o *inventory.OSImage) (all []*inventory.ImageVersion) {
	if predates(tx, formatStaging) {
		return nil
	}
	o, _ = tx.OSImageByID(o.ID) // with the promotion of a first build
	add := func(versions []*inventory.ImageVersion, group inventory.ID) {
		count := 0
		for _, v := range versions {
			if count == 2 || o.IsRolledBack(v.ID) {
				continue
			}
			all = append(all, v)
			if v.Ready && !before12(tx).HasFailed(v, group) {
				count++
			}
		}
	}
	promoted := before12(tx).PromotedVersions(o, 0)
	var proven, ran []*inventory.ImageVersion
	for _, v := range tx.SortedVersions(o.ID) {
		if tx.Proof(v.ID).HasReturn() || slices.Contains(promoted, v) {
			proven = append(proven, v)
		} else if v.HasRun {
			ran = append(ran, v)
		}
	}
	add(slices.Concat(proven, ran), 0)
	if o.Staged {
		for _, group := range append(otherGroups(tx, o.ID, 0), 0) {
			add(before12(tx).PromotedVersions(o, group), group)
		}
	}
	return all
}

// needsOldFields reports whether a change from before format 12 has staged, promoted or rolled back an osimage, so that no undo can revert it.
func needsOldFields(tx *inventory.Tx, before, after any) bool {
	was, existed := before.(*inventory.OSImage)
	is, stays := after.(*inventory.OSImage)
	if !existed || !stays || is.Promoted != nil || predates(tx, formatGroupVersions) {
		return false
	}
	return was.Staged != is.Staged || was.RolledBack != is.RolledBack || !reflect.DeepEqual(was.OldPromotions, is.OldPromotions)
}
