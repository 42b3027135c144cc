package inventory

// The chains of signed boot loaders, as values of GroupSettings.SecureBoot.
const (
	ChainGRUB = "grub" // the shim and the GRUB of the osimage
	ChainIPXE = "ipxe" // the signed iPXE of the heads, and the shim of the osimage for the kernel
)

// SignedBoot has the signed boot loaders of an image version, and the findings of the build about Secure Boot. The zero value belongs
// to a version of an earlier format.
type SignedBoot struct {
	Arch       string   `json:"arch,omitempty"` // of the files, as in the names of UEFI: x64 or aa64
	Shim       Artifact `json:"shim,omitzero"`
	GRUB       Artifact `json:"grub,omitzero"`
	MokManager Artifact `json:"mok_manager,omitzero"`
	// Problem says why Shim or GRUB is missing, with the remedy.
	Problem string `json:"problem,omitempty"`
	// NoHTTP marks a GRUB that can load files only by TFTP.
	NoHTTP bool `json:"no_http,omitempty"`
	// LinuxEFI marks a GRUB that loads signed kernels with the commands linuxefi and initrdefi.
	LinuxEFI       bool `json:"linuxefi,omitempty"`
	UnsignedKernel bool `json:"unsigned_kernel,omitempty"`
	// UnsignedModules names the kernel modules without a signature, as a short text.
	UnsignedModules string `json:"unsigned_modules,omitempty"`
	// ShimIssuers names the CA of each signature of Shim. ShimChains also has the signers and the roots. The firmware must
	// trust one of ShimChains. Both lists are empty if they are unknown.
	ShimIssuers []string `json:"shim_issuers,omitempty" since:"9"`
	ShimChains  []string `json:"shim_chains,omitempty" since:"9"`
}

// Chain returns the chain of signed boot loaders of the group, or "".
func (g GroupSettings) Chain() string {
	if g.SecureBoot == nil {
		return ""
	}
	return *g.SecureBoot
}
