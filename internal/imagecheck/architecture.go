package imagecheck

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
)

// headerSize is enough for the headers of programs and kernels.
const headerSize = 4096

// architecture compares the kernel and init with the installer. A file of an unknown format passes.
func (c checker) architecture() error {
	want := architectureOf(readStart(c.Installer, headerSize))
	program, _ := c.tree.find(c.initPath())
	for _, f := range []struct{ name, file string }{{"the kernel " + c.KernelVersion, c.Kernel}, {c.initPath(), program}} {
		if got := architectureOf(readStart(f.file, headerSize)); want != "" && got != "" && got != want {
			return fmt.Errorf("%s in %s is for %s, but the installer %s is for %s, so nodes cannot boot: pack the tree on a head with %s",
				f.name, c.Tree, got, c.Installer, want, got)
		}
	}
	return nil
}

// architectureOf returns the architecture of a program or a kernel from the first bytes of the file, or "". Programs
// with 32 bits run on kernels with 64 bits, so both have the same name.
func architectureOf(start []byte) string {
	header := make([]byte, headerSize)
	if unzip, err := gzip.NewReader(bytes.NewReader(start)); err == nil { // kernels for arm64
		_, _ = io.ReadFull(unzip, header) // the stream is cut off
	} else {
		copy(header, start)
	}
	has := func(offset int, magic string) bool {
		return offset < headerSize && bytes.HasPrefix(header[offset:], []byte(magic))
	}
	pe := int(binary.LittleEndian.Uint16(header[0x3c:])) // offset of the PE header in an EFI program
	switch {
	case has(0, elf.ELFMAG):
		var order binary.ByteOrder = binary.LittleEndian
		if elf.Data(header[elf.EI_DATA]) == elf.ELFDATA2MSB {
			order = binary.BigEndian
		}
		switch machine := elf.Machine(order.Uint16(header[18:])); machine {
		case elf.EM_X86_64, elf.EM_386:
			return "x86"
		case elf.EM_AARCH64, elf.EM_ARM:
			return "ARM"
		default:
			return strings.TrimPrefix(machine.String(), "EM_")
		}
	case has(0x202, "HdrS"): // bzImage
		return "x86"
	case has(0x38, "ARM\x64"), has(0, "MZ") && has(pe, "PE\x00\x00\x64\xaa"): // Image, or Image in an EFI decompressor
		return "ARM"
	}
	return ""
}
