// Package bootloader makes the disks of a root file system bootable, with the GRUB of the image: for BIOS, or for UEFI with shim if
// the image has shim.
package bootloader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"

	"github.com/clustervision/luna/installer/disks"
	"github.com/clustervision/luna/installer/tree"
)

// System is an installed system on disks.
type System struct {
	disks.Boot
	Root    string // directory of the tree
	WorkDir string // for a temporary mount point
	Kernel  string // version
	Options string // kernel options of the node
	UEFI    bool
	Cards   []net.HardwareAddr // see efi.BootOrder
	Log     *slog.Logger
}

// Install installs the boot loader on each disk. A problem does not prevent the boot.
func (s System) Install(ctx context.Context) (problems []string, err error) {
	err = tree.WithSystemMounts(s.Root, func() error {
		kernel, err := s.kernelFile()
		if err != nil {
			return err
		}
		initrd, initrdProblems, err := s.initrd(ctx)
		if err != nil {
			return err
		}
		if err := s.writeDefaults(); err != nil {
			return err
		}
		if s.UEFI {
			problems, err = s.installUEFI(ctx)
		} else {
			err = s.installBIOS(ctx)
		}
		if err != nil {
			return err
		}
		problems = append(problems, initrdProblems...)
		return s.writeMenu(kernel, initrd)
	})
	if err != nil {
		return nil, fmt.Errorf("install the boot loader: %w", err)
	}
	return problems, nil
}

func (s System) installBIOS(ctx context.Context) error {
	for _, d := range s.Disks {
		if _, err := s.run(ctx, s.grub()+"-install", "--target=i386-pc", d.Device); err != nil {
			return err
		}
	}
	t, err := tree.Open(s.Root)
	if err != nil {
		return err
	}
	defer t.Close()
	// The EFI system partition stays unformatted, but the gpt-auto generator of systemd would mount it at /efi, and fail.
	return t.Link("etc/systemd/system/efi.automount", "/dev/null")
}

// grub returns the name of GRUB in the names of programs and directories: grub on Debian, grub2 on RHEL and SUSE.
func (s System) grub() string {
	if s.hasCommand("grub2-install") || s.hasCommand("grub2-editenv") {
		return "grub2"
	}
	return "grub"
}

// efiArch returns the names of the architecture in the files of UEFI, and in the targets of GRUB.
func efiArch() (file, target string) {
	if runtime.GOARCH == "arm64" {
		return "aa64", "arm64-efi"
	}
	return "x64", "x86_64-efi"
}

// file returns the path of a file of the tree on this machine. Links are resolved inside of the tree.
func (s System) file(name string) string {
	file, err := securejoin.SecureJoin(s.Root, name)
	if err != nil { // a loop of links, which the next access reports
		return filepath.Join(s.Root, name)
	}
	return file
}

func (s System) has(name string) bool {
	_, err := os.Stat(s.file(name))
	return err == nil
}

func (s System) hasCommand(name string) bool {
	return s.has("/usr/sbin/"+name) || s.has("/usr/bin/"+name) || s.has("/sbin/"+name)
}

func (s System) read(name string) string {
	text, _ := os.ReadFile(s.file(name)) // each distribution has different files
	return string(text)
}

func (s System) write(name, text string) error {
	return errors.Join(os.MkdirAll(s.file(path.Dir(name)), 0o755), os.WriteFile(s.file(name), []byte(text), 0o644))
}

// run runs a program of the tree. The variables of the initrd, such as those of dracut, must not reach the program.
func (s System) run(ctx context.Context, program string, args ...string) (string, error) {
	s.Log.Info("running a program of the image", "command", program+" "+strings.Join(args, " "))
	cmd := tree.Command(ctx, s.Root, program, args...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		lines := strings.Split(strings.TrimSpace(string(out)), "\n")
		return "", fmt.Errorf("%s: %w: %s", program, err, strings.Join(lines[max(0, len(lines)-3):], "; "))
	}
	return string(out), nil
}
