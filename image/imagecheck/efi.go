package imagecheck

import (
	"bytes"
	"debug/elf"
	"debug/pe"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// efiProgram is a boot loader or a kernel in the PE format of UEFI.
type efiProgram struct {
	*pe.File
	path string // in the image directory
}

// parseEFI returns nil for a file in another format.
func parseEFI(path string, content []byte) *efiProgram {
	f, err := pe.NewFile(bytes.NewReader(content))
	if err != nil {
		return nil
	}
	return &efiProgram{f, path}
}

// isSigned reports whether the program has an Authenticode signature. Only the machine knows which signers it trusts.
func (p *efiProgram) isSigned() bool {
	header, ok := p.OptionalHeader.(*pe.OptionalHeader64)
	return ok && header.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_SECURITY].Size > 0
}

// section returns the content of a section, or nil.
func (p *efiProgram) section(name string) []byte {
	s := p.Section(name)
	if s == nil {
		return nil
	}
	content, _ := s.Data() // a damaged section counts as missing
	return content
}

// generations reads SBAT lines, "COMPONENT,GENERATION,...", up to the first NUL byte. See SBAT.md of shim.
func generations(text []byte) map[string]int {
	text, _, _ = bytes.Cut(text, []byte{0})
	all := map[string]int{}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Split(strings.TrimSpace(line), ","); len(fields) > 1 {
			all[fields[0]], _ = strconv.Atoi(fields[1])
		}
	}
	return all
}

// revoked returns why a shim refuses the program, or "". The section .sbatlevel of a shim has a version, and the offsets of
// two lists of the lowest accepted generations. The shim applies the first list without a request of the administrator.
func revoked(shim, p *efiProgram) string {
	levels := shim.section(".sbatlevel")
	if len(levels) < 12 {
		return "" // a shim before 15.7
	}
	has := generations(p.section(".sbat"))
	if len(has) == 0 {
		return "no SBAT data"
	}
	offset := min(uint64(len(levels)), 4+uint64(binary.LittleEndian.Uint32(levels[4:])))
	first := ""
	for component, lowest := range generations(levels[offset:]) {
		if generation, ok := has[component]; ok && generation < lowest {
			if text := fmt.Sprintf("the SBAT generation %s,%d, and %d is required", component, generation, lowest); first == "" || text < first {
				first = text
			}
		}
	}
	return first
}

// grubModules returns the names of the modules in a GRUB. Secure Boot forbids loading further modules. The section "mods" has
// a struct grub_module_info64, and then objects with a type and a size (include/grub/kernel.h).
func (p *efiProgram) grubModules() map[string]bool {
	const headerSize, objectHeaderSize, typeELF = 24, 8, 0
	names := map[string]bool{}
	rest := p.section("mods")
	if len(rest) < headerSize || string(rest[:4]) != "mimg" {
		return names
	}
	rest = rest[min(uint64(len(rest)), binary.LittleEndian.Uint64(rest[8:])):]
	for len(rest) >= objectHeaderSize {
		kind := binary.LittleEndian.Uint32(rest)
		size := int64(binary.LittleEndian.Uint32(rest[4:]))
		if size < objectHeaderSize || size > int64(len(rest)) {
			break
		}
		if module, err := elf.NewFile(bytes.NewReader(rest[objectHeaderSize:size])); kind == typeELF && err == nil {
			if s := module.Section(".modname"); s != nil {
				name, _ := s.Data()
				names[strings.TrimRight(string(name), "\x00")] = true
			}
		}
		rest = rest[size:]
	}
	return names
}
