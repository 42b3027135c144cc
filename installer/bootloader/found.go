package bootloader

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/tree"
)

// Found is a system from an earlier installation.
type Found struct{ System }

// HasMenu reports whether Install has finished. The menu is its last file.
func (s Found) HasMenu() bool {
	return strings.Contains(s.read("/boot/"+s.grub()+"/grub.cfg"), s.BootUUID)
}

// Register adds the disks of an installed system to the boot entries of the firmware. A new mainboard has no entries.
func (s Found) Register(ctx context.Context) error {
	if !s.UEFI || s.Disks == nil {
		return nil
	}
	if err := unix.Mount(s.Disks[0].EFIDevice, s.file(espDir), "vfat", unix.MS_RDONLY, ""); err != nil {
		return fmt.Errorf("mount the EFI system partition %s: %w", s.Disks[0].EFIDevice, err)
	}
	vendor, program, err := s.firstProgram()
	if err != nil {
		return err
	}
	return tree.WithSystemMounts(s.Root, func() error {
		defer s.mountVariables()()
		return s.addEntries(ctx, strings.TrimPrefix(vendor, espDir)+"/"+program)
	})
}
