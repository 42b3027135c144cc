package bootloader

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// system returns a tree with files.
func system(t *testing.T, files map[string]string) System {
	t.Helper()
	s := System{
		Root: t.TempDir(), Kernel: "5.14", Options: `console=ttyS0 rootflags=size=1g dyndbg="file a +p" x=$y;z`,
		RootUUID: "R", BootUUID: "B", Arrays: []string{"1:2"},
	}
	for name, text := range files {
		if err := s.write(name, text); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func expect(t *testing.T, s System, err error, files map[string]string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got := s.read(name); !strings.Contains(got, want) || want == "" && s.has(name) {
			t.Errorf("%s has\n%s\nwant %q", name, got, want)
		}
	}
}

func TestMenuOfDebian(t *testing.T) {
	s := system(t, map[string]string{"/etc/debian_version": "12"})
	s.BootDir = "/boot"
	expect(t, s, s.writeMenu("vmlinuz-5.14", "initrd"), map[string]string{
		"/boot/grub/grub.cfg": "linux /boot/vmlinuz-5.14 root=UUID=R ro rd.md.uuid=1:2 console=ttyS0 'dyndbg=file a +p' 'x=$y;z'\n\tinitrd /boot/initrd\n",
	})
	expect(t, s, s.writeDefaults(), map[string]string{"/etc/default/grub.d/zz-luna.cfg": `LINUX='rd.md.uuid=1:2 console=ttyS0 '\''dyndbg`})
}

// TestRHEL has the files of the packages of Rocky Linux 9, and a separate /boot.
func TestRHEL(t *testing.T) {
	arch, _ := efiArch()
	s := system(t, map[string]string{
		"/etc/redhat-release": "9", "/etc/machine-id": "m\n", "/usr/bin/grub2-editenv": "", "/usr/lib/kernel/install.d/20-grub.install": "",
		"/etc/default/grub": "GRUB_TIMEOUT=5", "/boot/loader/entries/old-5.14.conf": "options root=/dev/builder", "/lib/modules/5.14/vmlinuz": "kernel",
		"/boot/efi/EFI/rocky/shim" + arch + ".efi": "shim", "/boot/efi/EFI/rocky/grub" + arch + ".efi": "signed", "/boot/efi/EFI/BOOT/fb" + arch + ".efi": "fallback",
	})
	s.Options = strings.ReplaceAll(s.Options, "$", "") // see TestKernelopts
	kernel, err := s.kernelFile()
	expect(t, s, err, map[string]string{"/boot/vmlinuz-5.14": "kernel"})
	expect(t, s, s.writeDefaults(), map[string]string{"/etc/default/grub": "GRUB_TIMEOUT=5\n#", "/etc/kernel/cmdline": "root=UUID=R ro rd.md"})
	expect(t, s, s.writeMenu(kernel, "initramfs"), map[string]string{
		"/boot/loader/entries/m-5.14.conf":   "linux /vmlinuz-5.14\ninitrd /initramfs\noptions root=UUID=R ro rd.md.uuid=1:2 console=ttyS0 'dyndbg=file a +p' 'x=y;z'\n",
		"/boot/loader/entries/old-5.14.conf": "", "/boot/grub2/grub.cfg": "\nfunction load_video {\n\tinsmod all_video\n}\ninsmod blscfg\nblscfg\n",
	})
	expect(t, s, s.fillESP(t.Context()), map[string]string{"/boot/efi/EFI/rocky/grub.cfg": "--set=dev B\nset prefix=($dev)/grub2\n"})
	loader, err := s.writeFallback()
	expect(t, s, err, map[string]string{
		"/boot/efi/EFI/BOOT/BOOT" + strings.ToUpper(arch) + ".EFI": "shim", "/boot/efi/EFI/BOOT/grub" + arch + ".efi": "signed", "/boot/efi/EFI/BOOT/fb" + arch + ".efi": "",
	})
	if _, err := os.Stat(s.file(espDir + loader)); err != nil || !strings.Contains(loader, "rocky/shim") {
		t.Errorf("the first program is %s: %v", loader, err)
	}
}

// TestKernelopts has the link of RHEL 8, the variables of another machine, and an option with $.
func TestKernelopts(t *testing.T) {
	const header, target = "# GRUB Environment Block\n", "/boot/efi/EFI/rocky/grubenv"
	s := system(t, map[string]string{
		"/etc/machine-id": "m\n", "/usr/bin/grub2-editenv": "", "/usr/lib/kernel/install.d/20-grub.install": "", "/boot/grub2/grub.cfg": "",
		target: header + "saved_entry=old\nkernelopts=root=/dev/builder\nsite=a\\\nb\nblsdir=/other\n####",
	})
	s.Arrays = nil
	s.Options = `memmap=4G$0x10 a=b\c`
	expect(t, s, os.Symlink("../efi/EFI/rocky/grubenv", s.file("/boot/grub2/grubenv")), nil)
	for range 2 { // the installer can repeat the step
		expect(t, s, s.writeDefaults(), map[string]string{"/etc/kernel/cmdline": "$kernelopts\n"})
		expect(t, s, s.writeMenu("vmlinuz", "initramfs"), map[string]string{
			"/boot/loader/entries/m-5.14.conf": "\noptions $kernelopts\n",
			"/boot/grub2/grub.cfg":             `set kernelopts='root=UUID=R ro '\''memmap=4G$0x10'\'' '\''a=b\c'\'''` + "\nif [ -f $prefix/grubenv ]",
			"/boot/grub2/grubenv":              header + "site=a\\\nb\n" + `kernelopts=root=UUID=R ro 'memmap=4G$0x10' 'a=b\\c'` + "\n#",
			target:                             "",
		})
	}
	for length, want := range map[int]int{10: 1024, 950: 2048} {
		s.Options = strings.Repeat("x", length)
		err := s.writeEnvironment()
		if got := len(s.read("/boot/grub2/grubenv")); err != nil || got != want {
			t.Errorf("options of %d bytes: grubenv has %d bytes, want %d: %v", length, got, want, err)
		}
	}
}

func TestLacks(t *testing.T) {
	const files = "usr/lib/modules/6/kernel/dm-mod.ko.xz\nusr/lib/modules/6/kernel/raid10.ko\nusr/sbin/mdadm\n"
	got := lacks(files, "kernel/fs/ext4/ext4.ko\n", []string{"dm_mod", "ext4", "raid1"}, true)
	if want := []string{"raid1", "mdadm"}; !slices.Equal(got, want) {
		t.Errorf("the initrd lacks %v, want %v", got, want)
	}
}

func TestNoAutomountOfTheEmptyESP(t *testing.T) {
	s := system(t, nil)
	for range 2 {
		if err := s.installBIOS(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if target, err := os.Readlink(s.Root + "/etc/systemd/system/efi.automount"); target != "/dev/null" {
		t.Errorf("efi.automount is not masked: %q, %v", target, err)
	}
}
