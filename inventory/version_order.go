package inventory

import (
	"cmp"
	"fmt"
)

// Compare returns a negative number if v is older than another version of its osimage, and a positive number if v is newer.
// The time decides only between versions from before format 9.
func (v *ImageVersion) Compare(other *ImageVersion) int {
	return cmp.Or(cmp.Compare(v.Serial, other.Serial), v.Created.Compare(other.Created))
}

// Mark names a version at its place in the order. A build that returns to an earlier ID is a change, and has a new mark.
func (v *ImageVersion) Mark() string { return fmt.Sprintf("%s/%d", v.ID, v.Serial) }

// NewestVersion returns the newest version of an osimage that is not rolled back.
func NewestVersion(inv *Inventory, o *OSImage) (*ImageVersion, bool) {
	for _, v := range inv.SortedVersions(o.ID) {
		if !o.IsRolledBack(v.ID) {
			return v, true
		}
	}
	return nil, false
}

// NextSerial returns the serial that the version with the ID gets if it is published now. A repetition of the last build keeps its
// serial. The state machine uses this rule, so a change needs a new format.
func NextSerial(inv *Inventory, o *OSImage, id string) uint64 {
	versions := inv.SortedVersions(o.ID)
	switch {
	case len(versions) == 0:
		return 1
	case versions[0].ID == id:
		return max(versions[0].Serial, 1)
	}
	return versions[0].Serial + 1
}

// CheckFollows refuses a build if the newest version has changed since its start. The state machine uses this rule, so a change
// needs a new format.
func (c PublishVersion) CheckFollows(inv *Inventory) error {
	o, ok := inv.OSImage(c.OSImage)
	if !ok || c.Follows == nil {
		return nil
	}
	newest, ok := NewestVersion(inv, o)
	if !ok || newest.Mark() == *c.Follows || newest.ID == c.Version.ID {
		return nil
	}
	return Errorf(KindRefused, tOSImage, o.Name,
		"version %s has become the newest one of osimage '%s' during the build on head '%s', so this build could revert changes: see `luna log`, and build again", newest.ID, o.Name, c.Head)
}
