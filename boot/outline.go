package boot

import (
	"math"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// Outline is what the heads send to a node, as far as settings decide it. It comes from the same code as a real boot script and a real
// plan, but for an image version that can do everything. It has no tokens and no keys, the same order of heads for all nodes, and
// nothing from the earlier boots of the node.
type Outline struct {
	// Plan lacks the files and the accounts.
	Plan plan.Plan
	// Args is the kernel command line for an installation.
	Args string

	in   installation
	data script
}

// OutlineOf returns the outline for a node. It is empty if the node has no osimage.
func OutlineOf(inv *inventory.Inventory, n *inventory.Node) Outline {
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return Outline{}
	}
	image, ok := inv.OSImageByID(g.OSImage)
	if !ok {
		return Outline{}
	}
	s := Site{Inventory: inv, isOutline: true}
	o := Outline{in: installation{s, n, image, anyVersion(image)}}
	o.Plan = o.in.plan()
	if o.Plan.Disks != nil {
		o.Plan.Disks = &plan.Disks{Sets: o.Plan.Disks.Sets} // the other fields describe requests and earlier installations
	}
	if b, ok := inv.BMCSetupByID(g.BMCSetup); ok && o.Plan.BMC != nil {
		o.Plan.BMC.Password = b.Password // a derived password changes with each rotation
	}
	unknown := *n
	unknown.ID = math.MaxUint64 // has no status and no hardware
	o.in.node = &unknown
	var err error
	o.data, err = o.in.completeScript(s.script(n.MAC, masked, s.networkOf(n)))
	if err != nil {
		o.data.Args = inv.KernelOptions(g, n) // are too long
	}
	o.data.Node = n.Name
	o.Args = o.data.Args
	return o
}

// Script returns the boot script, after the name of the signed boot loader.
func (o Outline) Script() string {
	inv, n := o.in.site.Inventory, o.in.node
	if n == nil {
		return ""
	}
	if n.LocalBoot {
		return render("localboot.ipxe", o.data)
	}
	g, _ := inv.GroupByID(n.Group) // exists, because the outline is not empty
	o.data.SmallInitrd = method.Of(inv, n, o.in.version).StartsSmall()
	return g.Chain() + "\n" + render("boot.ipxe", o.data)
}

// anyVersion returns a version of the osimage that has all parts.
func anyVersion(image *inventory.OSImage) *inventory.ImageVersion {
	file := inventory.Artifact{SHA256: "any"}
	return &inventory.ImageVersion{
		ID: "any", Image: image.ID, Ready: true, TokenInInitrd: true, Compression: inventory.CompressionZstd,
		Root: file, Kernel: file, Initrd: file, SmallInitrd: file, CompressedRoot: file, SecureBoot: inventory.SignedBoot{Shim: file},
	}
}
