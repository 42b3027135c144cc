package inventory

import "slices"

// This file selects the version that nodes boot in place of a failed version. The state machine uses these functions, so a different
// result needs a new format. Package rollout/canary decides which failures count against a version.

// NewestVersion returns the newest version of an osimage that enough heads hold, and that is not rolled back.
func (inv *Inventory) NewestVersion(image ID) (*ImageVersion, bool) {
	return inv.newest(image, anyVersion)
}

// BootVersion returns the version for the nodes of the osimage that have no pin: the [Inventory.NewestVersion], or the last good
// version if the newest one has failed. For a staged osimage, this is the version for a new group.
func (inv *Inventory) BootVersion(image ID) (*ImageVersion, bool) {
	o, exists := inv.OSImageByID(image)
	if !exists {
		return nil, false
	}
	v, ok := inv.offered(o, 0, anyVersion)
	if !ok {
		return nil, false
	}
	return inv.inPlaceOf(v, 0), true
}

// LastGoodVersion returns the newest version that a node has run well, and that has failed in no group.
func (inv *Inventory) LastGoodVersion(image ID) (*ImageVersion, bool) {
	return inv.newest(image, func(v *ImageVersion) bool {
		p := inv.Proof(v.ID)
		blamesVersion := func(c Canary) bool { return c.Failure.BlamesVersion(c.Failure.Group) }
		return hasRun(v, p) && !p.hasCanary(blamesVersion)
	})
}

// inPlaceOf returns the target version v of a group, unless v has failed for the group and a good version exists.
func (inv *Inventory) inPlaceOf(v *ImageVersion, group ID) *ImageVersion {
	o, exists := inv.OSImageByID(v.Image)
	if !exists || !inv.Proof(v.ID).HasFailed(group) {
		return v
	}
	if present, ok := inv.offered(o, group, anyVersion); ok && inv.IsDraft(v, group) { // only a rollout aims at a draft
		return inv.inPlaceOf(present, group)
	}
	good, exists := inv.offered(o, group, func(earlier *ImageVersion) bool {
		p := inv.Proof(earlier.ID)
		return hasRun(earlier, p) && !p.HasFailed(group)
	})
	if !exists {
		return v
	}
	return good
}

// offered returns the first version for the nodes of a group that fulfills a condition: the newest one, or for a staged osimage the
// one that was promoted last.
func (inv *Inventory) offered(o *OSImage, group ID, condition func(*ImageVersion) bool) (*ImageVersion, bool) {
	if o.Staged {
		return inv.promoted(o, group, condition)
	}
	return inv.newest(o.ID, condition)
}

// newest returns the newest version that nodes can boot, and that fulfills a condition.
func (inv *Inventory) newest(image ID, condition func(*ImageVersion) bool) (newest *ImageVersion, ok bool) {
	o, exists := inv.OSImageByID(image)
	for v := range inv.VersionsOf(image) {
		isRolledBack := exists && o.IsRolledBack(v.ID)
		isNewer := newest == nil || newestFirst(v, newest) < 0
		if v.Ready && !isRolledBack && isNewer && condition(v) {
			newest = v
		}
	}
	return newest, newest != nil
}

// triesVersion reports whether a node is a canary of a version. A machine that has not begun the boot of its turn no longer counts,
// and neither does a node that has since returned healthy with another version.
func (inv *Inventory) triesVersion(node ID, version string) bool {
	return inv.Proof(version).hasCanary(func(c Canary) bool {
		if c.Node != node {
			return false
		}
		last := inv.Attempt(node)
		hasLeft := !last.IsUnsettled() && last.System.Version != "" && last.System.Version != version
		return !hasLeft && (!c.Failure.NoBoot || last.Open)
	})
}

func hasRun(v *ImageVersion, p Proof) bool {
	return v.HasRun || slices.ContainsFunc(p.Trials, func(t Trial) bool { return t.BackAndHealthy })
}

// HasFailed reports whether a failure counts against the version in a group. With the group 0, the failure must count in all groups.
func (p Proof) HasFailed(group ID) bool {
	return p.hasCanary(func(c Canary) bool { return c.Failure.BlamesVersion(group) })
}

func (p Proof) hasCanary(condition func(Canary) bool) bool {
	return slices.ContainsFunc(p.Trials, func(t Trial) bool { return slices.ContainsFunc(t.Canaries, condition) })
}

// BlamesVersion reports whether the failure keeps the nodes of a group from its version.
func (f Failure) BlamesVersion(group ID) bool {
	return f.Suspect == SuspectVersion || (f.Suspect == SuspectVersionInGroup && f.Group == group)
}
