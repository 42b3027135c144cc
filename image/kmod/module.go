package kmod

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// File is the file of a module.
type File struct {
	Content  []byte   // decompressed, because old kernels cannot load a compressed module
	Firmware []string // paths or patterns for [Kernel.Firmware]
	Refused  bool     // the modprobe of the image refuses the module as unsupported
}

// Read reads the file of a module.
func (k *Kernel) Read(m *Module) (File, error) {
	content, err := k.readCompressed(m.File)
	if err != nil {
		return File{}, err
	}
	info, err := modinfo(content)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", m.File, err)
	}
	f := File{Content: content, Refused: k.onlySupported}
	for field := range strings.SplitSeq(string(info), "\x00") {
		switch name, value, _ := strings.Cut(field, "="); {
		case name == "firmware":
			f.Firmware = append(f.Firmware, value)
		case name == "supported" && value != "no":
			f.Refused = false
		}
	}
	return f, nil
}

// modinfo returns the section .modinfo of a module: strings of the form NAME=VALUE, which end with a NUL byte.
func modinfo(content []byte) ([]byte, error) {
	f, err := elf.NewFile(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	section := f.Section(".modinfo")
	if section == nil {
		return nil, errors.New("the section .modinfo is missing")
	}
	return section.Data()
}

// readCompressed returns the decompressed content of a file. The suffix of the name selects the format.
func (k *Kernel) readCompressed(file string) ([]byte, error) {
	content, err := k.imageDir.ReadFile(file)
	if err != nil {
		return nil, err
	}
	r := io.Reader(bytes.NewReader(content))
	switch path.Ext(file) {
	case ".gz":
		r, err = gzip.NewReader(r)
	case ".xz":
		r, err = xz.NewReader(r)
	case ".zst":
		var d *zstd.Decoder
		if d, err = zstd.NewReader(r); err == nil {
			defer d.Close()
			r = d
		}
	default:
		return content, nil
	}
	if err == nil {
		content, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("decompress %s: %w", file, err)
	}
	return content, nil
}

var (
	// networkAlias matches the alias of a PCI device that can be a network card: the class is 02 or any class.
	networkAlias = regexp.MustCompile(`^pci:.*bc(02|\*)sc`)
	// networkSymbol matches the functions that create a network interface, in the names of a module's symbols.
	networkSymbol = regexp.MustCompile(`\x00(devm_)?(register_netdev|register_netdevice|alloc_etherdev_mqs)\x00`)
)

// EthernetDrivers returns the sorted names of the drivers of Ethernet cards. A vendor's module with a name of its own is
// such a driver if the module is for a PCI device, and creates a network interface or is in a directory of such drivers.
func (k *Kernel) EthernetDrivers() []string {
	names := k.In("drivers/net/ethernet")
	for name, m := range k.Modules {
		if m.Origin != "" || !slices.ContainsFunc(m.Aliases, networkAlias.MatchString) {
			continue
		}
		content, _ := k.readCompressed(m.File) // the kernel cannot load an unreadable module either
		if strings.Contains(m.File, "/drivers/net/ethernet/") || networkSymbol.Match(content) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(SwitchDrivers, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// SwitchDrivers are prefixes of the drivers of switch chips. These drivers need tens of megabytes of firmware.
var SwitchDrivers = []string{"mlxsw", "prestera"}
