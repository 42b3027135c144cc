package bootloader

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/shellword"
	"github.com/clustervision/luna/plan/bootfiles"
	"github.com/clustervision/luna/plan/kernopts"
)

// The installer writes the menu itself. grub-mkconfig would start the newest kernel instead of the kernel of the version, and would add
// the systems on other disks. A later grub-mkconfig or kernel-install on the node finds the same options in the usual files.

var plainRE = regexp.MustCompile(`^[\w.,:=/@+-]+$`)

// options returns the kernel options without the root. The options for the root of a network boot are left out.
func (s System) options() (words []string) {
	for _, array := range s.Arrays {
		words = append(words, "rd.md.uuid="+array)
	}
	for _, word := range kernopts.Split(s.Options) {
		if name, _, _ := kernopts.Parse(word); !slices.Contains([]string{"root", "rootflags", "rootfstype", "BOOT_IMAGE"}, name) {
			words = append(words, word)
		}
	}
	return words
}

// quote returns a text as one word of a shell or of GRUB.
func quote(text string) string {
	if plainRE.MatchString(text) {
		return text
	}
	return shellword.Quote(text)
}

// grubWords returns the options for a script of GRUB. GRUB puts its own double quotes around a word with blanks.
func (s System) grubWords() string {
	words := s.options()
	for i, word := range words {
		words[i] = quote(strings.ReplaceAll(word, `"`, ""))
	}
	return strings.Join(words, " ")
}

// commandLine returns all kernel options for a script of GRUB.
func (s System) commandLine() string { return "root=UUID=" + s.RootUUID + " ro " + s.grubWords() }

// usesBLS reports whether the packages of kernels write entries of the Boot Loader Specification, and leave grub.cfg alone. This is
// true for the RHEL family from version 8 on.
func (s System) usesBLS() bool {
	return s.has("/usr/lib/kernel/install.d/20-grub.install") && !strings.Contains(s.read("/etc/default/grub"), "GRUB_ENABLE_BLSCFG=false")
}

// writeDefaults writes the settings for the tools of the distribution. Later lines replace earlier lines.
func (s System) writeDefaults() error {
	// The graphical menu hangs on a machine without a graphics card.
	text := "GRUB_CMDLINE_LINUX=" + quote(s.grubWords()) + "\nGRUB_CMDLINE_LINUX_DEFAULT=\nGRUB_TERMINAL=console\nGRUB_DISABLE_OS_PROBER=true\n"
	if s.has("/etc/debian_version") {
		return s.write(bootfiles.GrubDropIn, bootfiles.WithGrub("", text))
	}
	if s.usesBLS() {
		text += bootfiles.GrubBLS
	}
	err := s.write(bootfiles.GrubDefaults, bootfiles.WithGrub(s.read(bootfiles.GrubDefaults), text))
	if err != nil || !s.usesBLS() {
		return err
	}
	// RHEL 9 copies this file into new entries. grub2-mkconfig replaces the file if it is older than the defaults.
	return s.write(bootfiles.KernelCmdline, s.entryOptions()+"\n")
}

// writeMenu writes grub.cfg for the files kernel and initrd in /boot.
func (s System) writeMenu(kernel, initrd string) error {
	kernel, initrd = s.BootDir+"/"+kernel, s.BootDir+"/"+initrd
	menu := "# Written by luna-install.\nset timeout=1\nsearch --no-floppy --fs-uuid --set=root " + s.BootUUID + "\n"
	config := "/boot/" + s.grub() + "/grub.cfg"
	if !s.usesBLS() {
		return s.write(config, menu+fmt.Sprintf("menuentry %s {\n\tlinux %s %s\n\tinitrd %s\n}\n", quote("Linux "+s.Kernel), quote(kernel), s.commandLine(), quote(initrd)))
	}
	if err := s.writeEntry(kernel, initrd); err != nil {
		return err
	}
	if err := s.writeEnvironment(); err != nil {
		return err
	}
	return s.write(config, menu+fmt.Sprintf(blsMenu, quote(s.commandLine())))
}
