package method

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
)

// ChainOfImage returns the chain of signed boot loaders that the groups of an osimage use, or "". GRUB comes first, because
// it needs more files of the image directory.
func ChainOfImage(inv *inventory.Inventory, image inventory.ID) (chain string) {
	for g := range inv.Groups() {
		if g.OSImage == image && g.Chain() != "" && chain != inventory.ChainGRUB {
			chain = g.Chain()
		}
	}
	return chain
}

// MissingLoader returns why a version lacks a file that the chain needs, with the remedy, or "".
func MissingLoader(chain, image string, s inventory.SignedBoot) string {
	switch {
	case s.Shim.SHA256 != "" && (s.GRUB.SHA256 != "" || chain == inventory.ChainIPXE):
		return ""
	case s.Problem == "":
		return fmt.Sprintf("an earlier release has built the version without its shim: run 'luna osimage build %s'", image)
	}
	return fmt.Sprintf("%s, and run 'luna osimage build %s'", s.Problem, image)
}

// SecureBootFaults returns the reasons why a version does not work, or works badly, on nodes with Secure Boot.
func SecureBootFaults(chain, image string, s inventory.SignedBoot) (all []string) {
	const refused = "nodes with Secure Boot cannot boot osimage '%s': %s"
	if why := MissingLoader(chain, image, s); why != "" {
		all = append(all, fmt.Sprintf(refused, image, why))
	}
	if s.UnsignedKernel {
		all = append(all, fmt.Sprintf(refused, image, "the kernel has no signature. Install the signed kernel of the distribution, or sign the kernel with an enrolled key"))
	}
	if s.UnsignedModules != "" {
		all = append(all, fmt.Sprintf("nodes with Secure Boot cannot load these modules of osimage '%s', which have no signature: %s. Sign the modules with an enrolled key", image, s.UnsignedModules))
	}
	if s.NoHTTP && chain == inventory.ChainGRUB {
		all = append(all, fmt.Sprintf("the signed GRUB of osimage '%s' has no HTTP module, so nodes load the kernel and the initrd by TFTP. TFTP is slow, and UEFI HTTP boot and the failover to another head do not work. Use a newer distribution, or secureboot=ipxe", image))
	}
	return all
}
