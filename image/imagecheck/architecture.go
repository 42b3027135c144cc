package imagecheck

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
)

// headerSize is enough for the headers of programs and kernels.
const headerSize = 4096

// Architecture returns the architecture of an image by the name of Go, such as amd64 or arm64. The result is "" if the kernel and
// init have unknown formats.
func Architecture(image Image) (string, error) {
	c := checker{Image: image, imageDir: imageDir(image.ImageDir)}
	path, _ := c.imageDir.find(c.initPath())
	kernel := ArchitectureOf(c.Kernel)
	program := ArchitectureOf(path)
	if kernel != "" && program != "" && kernel != program {
		return "", fmt.Errorf("the kernel %s in %s is for %s, but %s is for %s, so nodes cannot boot: install a kernel for %[5]s in the image",
			c.KernelVersion, c.ImageDir, kernel, c.initPath(), program)
	}
	return cmp.Or(kernel, program), nil
}

// ArchitectureOf returns the architecture of the program or the kernel in a file, or "".
func ArchitectureOf(file string) string { return architectureOf(readStart(file, headerSize)) }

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
			return "amd64"
		case elf.EM_AARCH64, elf.EM_ARM:
			return "arm64"
		case elf.EM_PPC64:
			return "ppc64le"
		case elf.EM_RISCV:
			return "riscv64"
		case elf.EM_LOONGARCH:
			return "loong64"
		default:
			return strings.ToLower(strings.TrimPrefix(machine.String(), "EM_"))
		}
	case has(0x202, "HdrS"): // bzImage
		return "amd64"
	case has(0x38, "ARM\x64"), has(0, "MZ") && has(pe, "PE\x00\x00\x64\xaa"): // Image, or Image in an EFI decompressor
		return "arm64"
	}
	return ""
}
