package bootfiles

import (
	"strings"

	"github.com/clustervision/luna/internal/released"
)

// The files with the kernel options of a system on a disk.
const (
	GrubDefaults  = "/etc/default/grub"
	GrubDropIn    = "/etc/default/grub.d/zz-luna.cfg" // takes the lines on Debian
	KernelCmdline = "/etc/kernel/cmdline"             // belongs to the installer if its lines have GrubBLS
)

const (
	// GrubBegin begins the lines of the installer, which end with the file.
	GrubBegin = released.GrubBegin
	// GrubBLS is the line for the Boot Loader Specification.
	GrubBLS = "GRUB_ENABLE_BLSCFG=true\n"
)

// WithGrub sets the lines of the installer in the settings of GRUB.
func WithGrub(text, lines string) string {
	text, _, _ = strings.Cut(text, GrubBegin)
	return strings.TrimLeft(strings.TrimRight(text, "\n")+"\n", "\n") + GrubBegin + lines
}
