package microcode

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/sendfile"
)

// The files in which the kernel searches microcode.
const (
	intelFile = "kernel/x86/microcode/GenuineIntel.bin"
	amdFile   = "kernel/x86/microcode/AuthenticAMD.bin"
)

var errFormat = errors.New("unknown format")

// Select returns an initrd with only the microcode for a list of CPUs, and its size. The microcode is in the first archive of the
// initrd. An initrd with an unknown format stays unchanged.
func Select(initrd io.ReaderAt, size int64, cpus string) (io.Reader, int64) {
	parts := Parts(io.NewSectionReader(initrd, 0, size), cpus)
	return parts.Reader(initrd), parts.Size()
}

// Parts is like Select for an initrd in a section of a file, and returns parts of this file. It reads only headers.
func Parts(initrd *io.SectionReader, cpus string) sendfile.Parts {
	whole := rangeOf(initrd, 0, initrd.Size())
	if MeansAll(cpus) {
		return whole
	}
	selected, err := selectParts(initrd, strings.Split(cpus, ","))
	if err != nil {
		return whole
	}
	return selected
}

// selectParts keeps all entries of the archive, so Intel's file stays aligned. The kernel ignores an empty file.
func selectParts(initrd *io.SectionReader, names []string) (selected sendfile.Parts, _ error) {
	for at := int64(0); ; {
		e, err := readEntry(initrd, at)
		if err != nil {
			return nil, err
		}
		kept := rangeOf(initrd, at, e.end-at)
		switch {
		case e.name == trailer:
			return sendfile.Join(selected, rangeOf(initrd, at, initrd.Size()-at)), nil
		case e.name == amdFile && !slices.Contains(names, AMD):
			kept = e.with(nil)
		case e.name == intelFile:
			updates, err := intelUpdates(e.content, names)
			if err != nil {
				return nil, err
			}
			kept = e.with(updates)
		}
		selected = append(selected, kept...)
		at = e.end
	}
}

// rangeOf converts a range of a section to a range of its file.
func rangeOf(section *io.SectionReader, at, size int64) sendfile.Parts {
	_, start, _ := section.Outer()
	return sendfile.Range(start+at, size)
}
