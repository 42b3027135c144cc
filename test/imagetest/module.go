package imagetest

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// KernelModule returns an ELF file with a section .modinfo, as a kernel module has.
func KernelModule(t *testing.T, fields ...string) string {
	t.Helper()
	const names = "\x00.modinfo\x00"
	info := strings.Join(fields, "\x00") + "\x00"
	const header, section = 64, 64
	h := elf.Header64{
		Type: uint16(elf.ET_REL), Machine: uint16(elf.EM_X86_64), Version: 1, Shoff: header, Ehsize: header, Shentsize: section, Shnum: 3, Shstrndx: 1,
	}
	copy(h.Ident[:], []byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), 1})
	var b bytes.Buffer
	for _, part := range []any{
		h,
		elf.Section64{},
		elf.Section64{Type: uint32(elf.SHT_STRTAB), Off: header + 3*section, Size: uint64(len(names))},
		elf.Section64{Name: 1, Type: uint32(elf.SHT_PROGBITS), Off: uint64(header + 3*section + len(names)), Size: uint64(len(info))},
		[]byte(names), []byte(info),
	} {
		Must(t, binary.Write(&b, binary.LittleEndian, part))
	}
	return b.String()
}

// Write creates files in a tree. The content "-> TARGET" creates a link.
func Write(t *testing.T, tree string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(tree, name)
		Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		if target, ok := strings.CutPrefix(content, "-> "); ok {
			Must(t, os.Symlink(target, path))
		} else {
			Must(t, os.WriteFile(path, []byte(content), 0o644))
		}
	}
}
