package origin

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
)

// Build is what a head knows at the start of a build.
type Build struct {
	Inventory *inventory.Inventory // may be old: the state machine then refuses the command
	OSImage   *inventory.OSImage
	Head      string
	Origin    Origin // of the image directory
	BootOnly  bool   // the root file system comes from the newest version
	Force     bool
}

// Decision says how a head publishes a version.
type Decision struct {
	// Origin is the new origin of the image directory. The head stores Origin before proposing Command, so an interruption loses nothing.
	// Origin stays true if Command fails.
	Origin  Origin
	Command inventory.PublishVersion
	// Warning is not empty if the version may take changes back.
	Warning string
}

// Decide returns how to publish the built version v. If the image directory does not stem from the newest version, the result has a
// warning. If another head has built that version, Decide refuses the build without Force.
func (p Build) Decide(v inventory.ImageVersion) (Decision, error) {
	name := p.OSImage.Name
	newest, built := inventory.NewestVersion(p.Inventory, p.OSImage)
	same := built && newest.ID == v.ID
	doubt := p.Origin.Doubt(name, newest)
	d := Decision{Origin: p.Origin}
	switch {
	case doubt == "" || same:
	case p.Force || newest.BuiltBy == p.Head || newest.BuiltBy == "":
		d.Warning = fmt.Sprintf("%s. The new version may lack its changes. To return to them: luna osimage unpack %s --version %s", doubt, name, newest.ID)
	default:
		return d, inventory.Errorf(inventory.KindRefused, "osimage", name,
			"on head '%s', %s. This build would revert its changes: build on that head, or get them with `luna osimage unpack %s`, or discard them with --force", p.Head, doubt, name)
	}
	// A copy of an older image directory can have the origin file of the newer image directory.
	if _, exists := p.Inventory.Version(v.ID); exists && built && !same && doubt == "" && !p.OSImage.IsRolledBack(v.ID) {
		d.Warning = fmt.Sprintf("the image directory has the files of the earlier version %s, so this build reverts the later changes. To return to them: luna osimage unpack %s --version %s", v.ID, name, newest.ID)
	}
	root := p.Origin // the origin of the root file system of v
	if p.BootOnly {
		root = Unpacked(p.Inventory, newest)
	} else if same {
		root = root.with(Unpacked(p.Inventory, newest)...)
	}
	p.place(&v, root)
	if !p.BootOnly || doubt == "" {
		d.Origin = p.Origin.with(root...).with(v.Mark())
	}
	d.Command = inventory.PublishVersion{OSImage: name, Version: v, Head: p.Head, Follows: new("")}
	if built {
		d.Command.Follows = new(newest.Mark())
	}
	return d, nil
}

// place puts v after the other versions of the osimage.
func (p Build) place(v *inventory.ImageVersion, root Origin) {
	v.Serial = inventory.NextSerial(p.Inventory, p.OSImage, v.ID)
	v.Stems = nil
	for _, old := range p.Inventory.SortedVersions(p.OSImage.ID) {
		if old.ID != v.ID && root.Has(old) {
			v.Stems = append(v.Stems, old.Mark())
		}
	}
}
