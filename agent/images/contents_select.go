package images

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// versionsToCompare returns the two sides of a diff. The IDs may be abbreviated or empty.
func versionsToCompare(inv *inventory.Inventory, name, fromID, toID string) (from, to *inventory.ImageVersion, err error) {
	o, ok := inv.OSImage(name)
	if !ok {
		return nil, nil, inventory.NotFound("osimage", name)
	}
	if toID != "" {
		to, err = versionOf(inv, o, toID)
	} else if to, ok = inventory.NewestVersion(inv, o); !ok {
		err = inventory.Errorf(inventory.KindRefused, "osimage", name, "osimage '%[1]s' has no version, or all are rolled back: see `luna osimage versions %[1]s`", name)
	}
	if err != nil {
		return nil, nil, err
	}
	if fromID != "" {
		from, err = versionOf(inv, o, fromID)
	} else {
		from, err = baseOf(inv, o, to)
	}
	return from, to, err
}

func versionOf(inv *inventory.Inventory, o *inventory.OSImage, prefix string) (*inventory.ImageVersion, error) {
	id, err := inv.ExpandVersion(prefix)
	if err != nil {
		return nil, err
	}
	return inv.VersionOf(o, id)
}

// baseOf returns the version that nodes have had before the version to, as far as the heads know.
func baseOf(inv *inventory.Inventory, o *inventory.OSImage, to *inventory.ImageVersion) (*inventory.ImageVersion, error) {
	if boots, ok := inv.BootVersion(o.ID); ok && boots.ID != to.ID {
		return boots, nil
	}
	versions := inv.SortedVersions(o.ID)
	earlier := versions[slices.Index(versions, to)+1:]
	if len(earlier) == 0 && versions[0] != to { // after a rollback to the first version
		return versions[0], nil
	}
	if len(earlier) == 0 {
		return nil, inventory.Errorf(inventory.KindRefused, "osimage", o.Name, "osimage '%[1]s' has no version before %.8[2]s to compare it with: see `luna osimage versions %[1]s`", o.Name, to.ID)
	}
	if promoted := inv.PromotedVersions(o.NewGroup()); len(promoted) > 1 {
		return promoted[1], nil
	}
	return earlier[0], nil
}
