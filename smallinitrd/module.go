package smallinitrd

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// module has the properties of a kernel module in the section .modinfo: see modinfo(8).
type module struct {
	depends  []string // modules that must be loaded before
	aliases  []string // patterns for the devices of the module
	firmware []string // paths below /lib/firmware
}

// moduleName returns the name of a module from the path of its file. The kernel uses underscores in names, and files can
// have dashes.
func moduleName(file string) string {
	name, _, _ := strings.Cut(path.Base(file), ".ko")
	return strings.ReplaceAll(name, "-", "_")
}

// decompress returns the decompressed content of a module file. Old kernels cannot load a compressed module.
func decompress(file string, content []byte) (_ []byte, err error) {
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
	}
	if err == nil {
		content, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("decompress %s: %w", file, err)
	}
	return content, nil
}

// parseModule reads the section .modinfo of a module: strings of the form NAME=VALUE, which end with a NUL byte.
func parseModule(content []byte) (module, error) {
	f, err := elf.NewFile(bytes.NewReader(content))
	if err != nil {
		return module{}, err
	}
	section := f.Section(".modinfo")
	if section == nil {
		return module{}, fmt.Errorf("the section .modinfo is missing")
	}
	info, err := section.Data()
	if err != nil {
		return module{}, err
	}
	var m module
	for field := range bytes.SplitSeq(info, []byte{0}) {
		switch name, value, _ := strings.Cut(string(field), "="); name {
		case "alias":
			m.aliases = append(m.aliases, value)
		case "firmware":
			m.firmware = append(m.firmware, value)
		case "depends":
			m.depends = append(m.depends, words(value)...)
		case "softdep": // "pre: a b post: c"
			before, _, _ := strings.Cut(strings.TrimPrefix(value, "pre:"), "post:")
			m.depends = append(m.depends, words(before)...)
		}
	}
	return m, nil
}

// words splits a list of module names.
func words(list string) []string {
	return strings.FieldsFunc(strings.ReplaceAll(list, "-", "_"), func(r rune) bool { return r == ',' || r == ' ' })
}
