// Package origin decides whether a build would take a change back, and whether a kernel fits a root file system.
// The functions read no disk and no clock. agent/images/DESIGN.md describes the rules.
package origin

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// Origin is the memory of an image directory: the marks of the versions from which it stems. See [inventory.ImageVersion.Mark].
// An image directory that Luna has never built or created has an empty Origin.
type Origin []string

// Has reports whether the image directory stems from the version.
func (o Origin) Has(v *inventory.ImageVersion) bool { return slices.Contains(o, v.Mark()) }

func (o Origin) with(marks ...string) Origin {
	return lists.AppendNew(slices.Clone(o), marks...)
}

// Unpacked returns the origin of an image directory with the files of a version.
func Unpacked(inv *inventory.Inventory, v *inventory.ImageVersion) Origin {
	origin := Origin(v.Stems).with(v.Mark())
	if v.Serial > 0 {
		return origin
	}
	for _, old := range inv.SortedVersions(v.Image) { // earlier formats store only the order
		if old.Compare(v) < 0 {
			origin = origin.with(old.Mark())
		}
	}
	return origin
}

// Imported returns the origin after an import. An import is the order to replace the files of the newest version.
func Imported(inv *inventory.Inventory, o *inventory.OSImage, before Origin) Origin {
	newest, ok := inventory.NewestVersion(inv, o)
	if !ok {
		return before
	}
	return before.with(newest.Mark())
}

// Grabbed returns the origin after a grab from a node that has installed a version. The image directory then has files of both.
func Grabbed(inv *inventory.Inventory, installed *inventory.ImageVersion, before Origin) Origin {
	node := Unpacked(inv, installed)
	return slices.DeleteFunc(slices.Clone(before), func(mark string) bool { return !slices.Contains(node, mark) })
}

// Doubt returns why an image directory may lack changes of a version, or "" if the image directory stems from the version. The version may be nil.
func (o Origin) Doubt(osimage string, v *inventory.ImageVersion) string {
	if v == nil || o.Has(v) {
		return ""
	}
	verb := "does not"
	if len(o) == 0 {
		verb = "is not known to"
	}
	text := fmt.Sprintf("the directory of osimage '%s' %s derive from version %s", osimage, verb, v.ID)
	if v.BuiltBy != "" {
		text += fmt.Sprintf(", which head '%s' has built", v.BuiltBy)
	}
	return text
}
