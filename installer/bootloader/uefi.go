package bootloader

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/disks"
	"github.com/clustervision/luna/installer/efi"
	"github.com/clustervision/luna/plan"
)

const (
	espDir       = "/boot/efi"
	variablesDir = "/sys/firmware/efi/efivars"
)

// MountESP mounts the EFI system partition of the first disk, with the files that the image has in /boot/efi. The image cannot be
// unpacked to FAT, which has no owners and no links.
func (s System) MountESP(ctx context.Context) error {
	point, device := s.file(espDir), s.Disks[0].EFIDevice
	if err := os.MkdirAll(point, 0o755); err != nil {
		return err
	}
	if err := disks.Fill(ctx, device, "vfat", point, s.WorkDir, "-rL"); err != nil {
		return err
	}
	if err := unix.Mount(device, point, "vfat", 0, "umask=0077"); err != nil {
		return fmt.Errorf("mount the EFI system partition %s: %w", device, err)
	}
	return nil
}

// installUEFI fills the EFI system partition of each disk, and adds the disks to the boot entries of the firmware.
func (s System) installUEFI(ctx context.Context) (problems []string, _ error) {
	defer s.mountVariables()()
	if err := s.fillESP(ctx); err != nil {
		return nil, err
	}
	loader, err := s.writeFallback()
	if err != nil {
		return nil, err
	}
	if state, _ := os.ReadFile(s.Root + variablesDir + "/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"); len(state) == 5 && state[4] == 1 && !strings.Contains(loader, "shim") {
		problems = append(problems, "Secure Boot is on, but the image has no shim, so the firmware may refuse the disk: install "+plan.DiskPackages[plan.ToolShim])
	}
	for _, d := range s.Disks[1:] {
		if err := disks.Fill(ctx, d.EFIDevice, "vfat", s.file(espDir), s.WorkDir, "-r"); err != nil {
			return nil, err
		}
	}
	if !s.hasCommand("efibootmgr") {
		return append(problems, "the image has no efibootmgr, so the disk boots only if the firmware has its own entry for the disk"), nil
	}
	if err := s.addEntries(ctx, loader); err != nil {
		problems = append(problems, "the disk boots only if the firmware has its own entry for the disk: "+err.Error())
	}
	return problems, nil
}

// mountVariables gives the tree the variables of the firmware. After a failure, efibootmgr reports the problem.
func (s System) mountVariables() (unmount func()) {
	if unix.Mount("efivarfs", s.Root+variablesDir, "efivarfs", 0, "") != nil {
		return func() {}
	}
	return func() { _ = unix.Unmount(s.Root+variablesDir, unix.MNT_DETACH) } // the mount exists
}

// firstProgram returns the directory and the name of the program that the firmware starts.
func (s System) firstProgram() (vendor, name string, _ error) {
	arch, _ := efiArch()
	for _, name := range []string{"shim" + arch + ".efi", "shim.efi", "grub" + arch + ".efi"} {
		if vendor := s.vendorDir(name); vendor != "" {
			return vendor, name, nil
		}
	}
	return "", "", errors.New("the EFI system partition has no GRUB: install " + plan.DiskPackages[plan.ToolGRUBUEFI])
}

// fillESP puts the programs into the directory of the distribution, in the way of the distribution.
func (s System) fillESP(ctx context.Context) (err error) {
	arch, target := efiArch()
	switch packaged := s.vendorDir("grub" + arch + ".efi"); {
	case s.hasCommand("shim-install"): // SUSE
		_, err = s.run(ctx, "shim-install", "--no-nvram", "--efi-directory="+espDir, "--config-file=/boot/grub2/grub.cfg")
	case packaged != "" && s.has("/etc/redhat-release"):
		// The packages contain the signed programs, and grub2-install would replace them with unsigned programs.
		err = s.write(packaged+"/grub.cfg", fmt.Sprintf("search --no-floppy --fs-uuid --set=dev %s\nset prefix=($dev)%s/grub2\nexport prefix\nconfigfile $prefix/grub.cfg\n", s.BootUUID, s.BootDir))
	default: // On Debian and Ubuntu, grub-install takes shim and the signed GRUB if they are installed.
		args := []string{"--target=" + target, "--efi-directory=" + espDir, "--no-nvram"}
		// The signed GRUB reads its configuration from a fixed directory. Without /etc/default/grub, grub-install takes a different one.
		if strings.Contains(s.read("/etc/os-release"), "ubuntu") {
			args = append(args, "--bootloader-id=ubuntu")
		} else if s.has("/etc/debian_version") {
			args = append(args, "--bootloader-id=debian")
		}
		_, err = s.run(ctx, s.grub()+"-install", args...)
	}
	return err
}

// vendorDir returns the directory of the distribution that has a file, or "".
func (s System) vendorDir(file string) string {
	entries, _ := os.ReadDir(s.file(espDir + "/EFI")) // missing before the installation
	for _, e := range entries {
		if dir := espDir + "/EFI/" + e.Name(); !strings.EqualFold(e.Name(), "boot") && s.has(dir+"/"+file) {
			return dir
		}
	}
	return ""
}

// writeFallback copies the programs to EFI/BOOT, where firmware looks without a boot entry. It returns the path of the first program
// in the partition. The directory gets no fallback program of shim, which would put the disk before the network in the boot order.
func (s System) writeFallback() (loader string, _ error) {
	arch, _ := efiArch()
	vendor, first, err := s.firstProgram()
	if err != nil {
		return "", err
	}
	fallback := s.file(espDir + "/EFI/BOOT")
	if err := errors.Join(os.RemoveAll(fallback), os.Mkdir(fallback, 0o700)); err != nil {
		return "", err
	}
	err = copyFile(s.file(vendor+"/"+first), filepath.Join(fallback, "BOOT"+strings.ToUpper(arch)+".EFI"))
	for _, name := range []string{"grub" + arch + ".efi", "mm" + arch + ".efi", "grub.efi", "MokManager.efi", "grub.cfg"} {
		if s.has(vendor + "/" + name) {
			err = errors.Join(err, copyFile(s.file(vendor+"/"+name), filepath.Join(fallback, name)))
		}
	}
	return strings.TrimPrefix(vendor, espDir) + "/" + first, err
}

var ownEntry = regexp.MustCompile(`(?m)^Boot([0-9A-F]{4})\*? +Luna disk \d`)

// addEntries replaces the boot entries of earlier installations. The network stays first in the boot order.
func (s System) addEntries(ctx context.Context, loader string) error {
	order := efi.BootOrder{WorkDir: s.WorkDir, Cards: s.Cards, Log: s.Log}
	order.Remember()
	defer order.Restore()
	list, err := s.run(ctx, "efibootmgr")
	if err != nil {
		return err
	}
	for _, m := range ownEntry.FindAllStringSubmatch(list, -1) {
		if _, err := s.run(ctx, "efibootmgr", "--quiet", "--bootnum", m[1], "--delete-bootnum"); err != nil {
			return err
		}
	}
	for i, d := range slices.Backward(s.Disks) {
		if _, err := s.run(ctx, "efibootmgr", "--quiet", "--create", "--disk", d.Device, "--part", fmt.Sprint(d.EFINumber),
			"--label", fmt.Sprint("Luna disk ", i+1), "--loader", strings.ReplaceAll(loader, "/", `\`)); err != nil {
			return err
		}
	}
	return nil
}
