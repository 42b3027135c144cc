package microcode

import (
	"errors"
	"io"
	"slices"
	"strings"
)

// The files in which the kernel searches microcode.
const (
	intelFile = "kernel/x86/microcode/GenuineIntel.bin"
	amdFile   = "kernel/x86/microcode/AuthenticAMD.bin"
)

var errFormat = errors.New("unknown format")

// Select returns an initrd with only the microcode for a list of CPUs, and its size. The microcode is in the first archive of the
// initrd. An initrd with an unknown format stays unchanged. Select reads only headers, so its result needs no cache.
func Select(initrd io.ReaderAt, size int64, cpus string) (io.Reader, int64) {
	whole := io.NewSectionReader(initrd, 0, size)
	if MeansAll(cpus) {
		return whole, size
	}
	selected, err := selectParts(whole, strings.Split(cpus, ","))
	if err != nil {
		return whole, size
	}
	return selected.reader(), selected.size()
}

// selectParts keeps all entries of the archive, so Intel's file stays aligned. The kernel ignores an empty file.
func selectParts(initrd *io.SectionReader, names []string) (selected parts, _ error) {
	for at := int64(0); ; {
		e, err := readEntry(initrd, at)
		if err != nil {
			return nil, err
		}
		content := parts{e.content}
		switch {
		case e.name == trailer:
			return append(selected, io.NewSectionReader(initrd, at, initrd.Size()-at)), nil
		case e.name == amdFile && !slices.Contains(names, AMD):
			content = nil
		case e.name == intelFile:
			content, err = intelUpdates(e.content, names)
		}
		if err != nil {
			return nil, err
		}
		selected = append(selected, e.with(content)...)
		at = e.end
	}
}

// parts are the consecutive parts of a file.
type parts []*io.SectionReader

func (p parts) size() (total int64) {
	for _, part := range p {
		total += part.Size()
	}
	return total
}

func (p parts) reader() io.Reader {
	readers := make([]io.Reader, len(p))
	for i, part := range p {
		readers[i] = part
	}
	// With the MultiReader alone, io.Copy would copy each part separately.
	return io.LimitReader(io.MultiReader(readers...), p.size())
}
