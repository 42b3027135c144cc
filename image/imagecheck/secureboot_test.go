package imagecheck

import (
	"bytes"
	"debug/elf"
	"debug/pe"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func build(values ...any) string {
	var b bytes.Buffer
	for _, v := range values {
		if text, ok := v.(string); ok {
			v = []byte(text)
		}
		if err := binary.Write(&b, binary.LittleEndian, v); err != nil {
			panic(err)
		}
	}
	return b.String()
}

// efiFile returns a PE file with sections, as pairs of a name and a content. The file has a string table, as a shim does.
func efiFile(machine uint16, isSigned bool, sections ...string) string {
	header := pe.OptionalHeader64{Magic: 0x20b, NumberOfRvaAndSizes: 16}
	if isSigned {
		header.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_SECURITY].Size = 1
	}
	const longName = ".sbatlevel"
	names := build(uint32(4+len(longName)+1), longName+"\x00")
	start := 0x80 + 4 + binary.Size(pe.FileHeader{}) + binary.Size(header) + len(sections)/2*binary.Size(pe.SectionHeader32{})
	table, body := "", names
	for i := 0; i < len(sections); i += 2 {
		s := pe.SectionHeader32{SizeOfRawData: uint32(len(sections[i+1])), PointerToRawData: uint32(start + len(body))}
		copy(s.Name[:], strings.Replace(sections[i], longName, "/4", 1))
		table, body = table+build(s), body+sections[i+1]
	}
	return build("MZ", zeros(0x3a), uint32(0x80), zeros(0x40), "PE\x00\x00",
		pe.FileHeader{Machine: machine, NumberOfSections: uint16(len(sections) / 2), PointerToSymbolTable: uint32(start), SizeOfOptionalHeader: uint16(binary.Size(header))},
		header, table, body)
}

func shimFile(machine uint16) string {
	const automatic = "sbat,1,2025021800\nshim,4\ngrub,5\n\x00"
	return efiFile(machine, true, ".sbatlevel", build(uint32(0), uint32(8), uint32(8+len(automatic)), automatic, "sbat,1,2030010100\ngrub,9\n\x00"))
}

func grubFile(machine uint16, generation string, modules ...string) string {
	mods := build("mimg", uint32(0), uint64(24), uint64(0))
	for _, name := range modules {
		const names = "\x00.modname\x00"
		const start = 64 + 3*64
		module := build(elf.ELFMAG+"\x02\x01\x01"+zeros(9), uint16(elf.ET_REL), uint16(0), uint32(1), zeros(16), uint64(64), zeros(10), [3]uint16{64, 3, 2},
			elf.Section64{}, elf.Section64{Name: 1, Type: uint32(elf.SHT_PROGBITS), Off: start + uint64(len(names)), Size: uint64(len(name) + 1)},
			elf.Section64{Type: uint32(elf.SHT_STRTAB), Off: start, Size: uint64(len(names))}, names, name+"\x00")
		mods += build(uint32(0), uint32(8+len(module)), module)
	}
	return efiFile(machine, true, "mods", mods, ".sbat", "sbat,1,SBAT Version\ngrub,"+generation+",Free Software Foundation\n\x00")
}

func TestFindSigned(t *testing.T) {
	const (
		x64, aa64  = pe.IMAGE_FILE_MACHINE_AMD64, pe.IMAGE_FILE_MACHINE_ARM64
		debianShim = "/usr/lib/shim/shimx64.efi.signed"
		debianGRUB = "/usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed"
		debianMM   = "/usr/lib/shim/mmx64.efi.signed"
	)
	kernel, grub := efiFile(x64, true), grubFile(x64, "5", "http", "tftp")
	debian := files{"boot/vmlinuz-V": kernel, "etc/os-release": "ID=debian", debianShim: shimFile(x64), debianGRUB: grub, debianMM: kernel}
	for name, test := range map[string]struct {
		tree files
		want Signed
	}{
		"Debian 13": {debian, Signed{Arch: "x64", Shim: debianShim, GRUB: debianGRUB, MokManager: debianMM}},
		"Debian 12": {
			debian.with(files{debianGRUB: grubFile(x64, "5", "tftp", "linuxefi")}),
			Signed{Arch: "x64", Shim: debianShim, GRUB: debianGRUB, MokManager: debianMM, NoHTTP: true, LinuxEFI: true},
		},
		"Ubuntu": {
			debian.with(files{debianShim: "-> /etc/alternatives/shim", "etc/alternatives/shim": "-> " + debianShim + ".latest", debianShim + ".latest": shimFile(x64)}),
			Signed{Arch: "x64", Shim: debianShim + ".latest", GRUB: debianGRUB, MokManager: debianMM},
		},
		"Rocky on arm64": {
			files{"boot/vmlinuz-V": efiFile(aa64, true), "boot/efi/EFI/BOOT/BOOTAA64.EFI": "", "boot/efi/EFI/rocky/shimaa64.efi": shimFile(aa64), "boot/efi/EFI/rocky/grubaa64.efi": grubFile(aa64, "5", "http", "tftp")},
			Signed{Arch: "aa64", Shim: "/boot/efi/EFI/rocky/shimaa64.efi", GRUB: "/boot/efi/EFI/rocky/grubaa64.efi"},
		},
		"SUSE": {
			files{"boot/vmlinuz-V": kernel, "usr/share/efi/x86_64/shim.efi": "-> shim-sles.efi", "usr/share/efi/x86_64/shim-sles.efi": shimFile(x64), "usr/share/grub2/x86_64-efi/grub.efi": grub, "usr/share/efi/x86_64/MokManager.efi": kernel},
			Signed{Arch: "x64", Shim: "/usr/share/efi/x86_64/shim-sles.efi", GRUB: "/usr/share/grub2/x86_64-efi/grub.efi", MokManager: "/usr/share/efi/x86_64/MokManager.efi"},
		},
		"nothing is signed": {
			debian.with(files{"boot/vmlinuz-V": efiFile(x64, false), debianShim: efiFile(x64, false)}),
			Signed{Arch: "x64", UnsignedKernel: true, Problem: "the tree has no signed shim: install shim-signed and grub-efi-amd64-signed in the image"},
		},
		"no programs": {
			files{"boot/vmlinuz-V": "MZ", "boot/efi/EFI/a/shimx64.efi": fifo, "boot/efi/EFI/b/shimx64.efi": shimFile(aa64), "boot/efi/EFI/c/shimx64.efi": shimFile(x64)[:200]},
			Signed{Arch: "x64", UnsignedKernel: true, Problem: "the tree has no signed shim: install shim-x64 and grub2-efi-x64 in the image"},
		},
		"no GRUB": {
			debian.with(files{debianGRUB: absent}),
			Signed{Arch: "x64", Shim: debianShim, MokManager: debianMM, Problem: "the tree has no signed GRUB: install grub-efi-amd64-signed in the image"},
		},
		"revoked": {
			debian.with(files{debianGRUB: grubFile(x64, "4", "http", "tftp")}),
			Signed{Arch: "x64", Shim: debianShim, MokManager: debianMM, Problem: "the shim of the tree refuses " + debianGRUB + ", which has the SBAT generation grub,4, and 5 is required: update grub-efi-amd64-signed in the image"},
		},
		"no network": {
			debian.with(files{debianGRUB: grubFile(x64, "5")}),
			Signed{Arch: "x64", Shim: debianShim, MokManager: debianMM, Problem: debianGRUB + " has no module tftp, so it cannot boot from the network: update grub-efi-amd64-signed in the image"},
		},
	} {
		image := test.tree.image(t)
		got := FindSigned(image.ImageDir, image.Kernel)
		for _, path := range []*string{&got.Shim, &got.GRUB, &got.MokManager} {
			*path = strings.TrimPrefix(*path, image.ImageDir)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestSigningKeys(t *testing.T) {
	const (
		dkms   = "var/lib/dkms/mok.key"
		conf   = "etc/dkms/framework.conf"
		akmods = "etc/pki/akmods/private/"
	)
	for name, test := range map[string]struct {
		tree files
		want string
	}{
		"DKMS":             {files{dkms: "key"}, "run 'truncate -s 0 TREE/var/lib/dkms/mok.key'"},
		"Ubuntu":           {files{"var/lib/shim-signed/mok/MOK.priv": "key"}, "0 TREE/var/lib/shim-signed/mok/MOK.priv'"},
		"akmods":           {files{akmods + "h1_1.priv": "key", akmods + "private_key.priv": "-> /" + akmods + "h1_1.priv"}, "0 TREE/" + akmods + "h1_1.priv'"},
		"configured":       {files{conf: "mok_signing_key=\"/root/site.key\"\n", "root/site.key": "key", dkms: "key"}, "0 TREE/" + dkms + " TREE/root/site.key'"},
		"default is named": {files{conf: "mok_signing_key=/" + dkms, dkms: "key"}, "0 TREE/" + dkms + "'"},
		"later file":       {files{conf: "mok_signing_key=/a", conf + ".d/b.conf": "mok_signing_key=/$kernelver.key", conf + ".d/c.conf": "verbose=1", "V.key": "key"}, "0 TREE/V.key'"},
		"comment":          {files{conf: "# mok_signing_key=/etc/passwd\n"}, ""},
		"emptied":          {files{dkms: "", "var/lib/dkms/mok.pub": "certificate"}, ""},
		"token":            {files{conf: "mok_signing_key=\"pkcs11:object=mok\"\n"}, ""},
		"only on the head": {files{dkms: "-> /proc/self/exe"}, ""},
		"FIFO":             {files{dkms: fifo}, ""},
	} {
		t.Run(name, func(t *testing.T) { expect(t, debian13.with(test.tree).image(t), test.want) })
	}
}
