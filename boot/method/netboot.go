package method

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// ProgramOf describes the file in the field efi or kernel of an entry. ok is false without a file, and before its upload.
func ProgramOf(inv *inventory.Inventory, field string) (_ *inventory.Upload, ok bool) {
	files := inventory.NetbootFiles(field)
	if len(files) == 0 {
		return nil, false
	}
	return inv.Upload(files[0].SHA256)
}

// NamesInitrd reports whether an option tells a UEFI kernel to open an initrd.
func NamesInitrd(option string) bool { return strings.HasPrefix(option, "initrd=") }

// CheckNetbootFiles returns an error if no head has a file of an entry.
func CheckNetbootFiles(inv *inventory.Inventory, entry *inventory.Netboot) error {
	const shown = 5
	var missing []string
	for _, f := range entry.AllFiles() {
		if len(inv.HoldersOf(f)) == 0 {
			missing = append(missing, f.Name)
		}
	}
	if missing == nil {
		return nil
	}
	if len(missing) > shown {
		missing = append(missing[:shown], fmt.Sprintf("and %d more", len(missing)-shown))
	}
	return fmt.Errorf(released.OfEntry+"%[1]s' %[2]s %[3]s. Upload the files again: luna netboot set %[1]s, with the same paths as for luna netboot add",
		entry.Name, released.NoNetbootFile, strings.Join(missing, ", "))
}

// CheckNetbootChain returns an error if the signed boot loaders of a group cannot start an entry.
func CheckNetbootChain(inv *inventory.Inventory, g *inventory.Group, entry *inventory.Netboot) error {
	var reason string
	program, isUploaded := ProgramOf(inv, entry.EFI)
	switch {
	case g.Chain() == "":
		return nil
	case g.Chain() == inventory.ChainGRUB:
		reason = "entries need iPXE, and secureboot=grub starts only the kernel of the osimage"
	case entry.EFI == "" && entry.Kernel != "":
		reason = "the firmware trusts a kernel only through the shim of its distribution, which needs a script with the iPXE command shim"
	case isUploaded && !program.Signed:
		reason = "its EFI program has no signature"
	default:
		return nil
	}
	return fmt.Errorf(released.OfEntry+"%s' cannot start with the Secure Boot of group '%s': %s. Switch Secure Boot off in the firmware, and use a group without secureboot", entry.Name, g.Name, reason)
}

// HasForeignData reports whether a partscript would run on disks that a netboot entry has had. The installer of disk layouts
// finds foreign data by itself.
func HasForeignData(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node) bool {
	return inv.StoredStatus(n.ID).Disks.Foreign && Root(g.GroupSettings) == plan.RootScript
}

// checkForeignData returns an error if the partscript must wait for a reinstall request.
func checkForeignData(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node) error {
	if n.Service || !HasForeignData(inv, g, n) || inv.PendingReinstallation(n).Wipe {
		return nil
	}
	return inventory.Errorf(inventory.KindRefused, "node", n.Name, "%s. To permit this: luna node reinstall %s --wipe", released.ForeignData, n.Name)
}
