package microcode

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/clustervision/luna/internal/sendfile"
)

// The cpio format "newc". A cpio library would read the content of all files to find their headers.
const (
	cpioMagic      = "070701"
	cpioHeaderSize = 110
	fileSizeField  = 54
	nameSizeField  = 94
	fieldSize      = 8
	trailer        = "TRAILER!!!"
)

// entry is a file or a directory in a cpio archive.
type entry struct {
	name    string
	header  []byte            // with the name and its padding
	content *io.SectionReader // of the file that has the archive
	end     int64             // position of the next entry
}

func readEntry(archive *io.SectionReader, at int64) (entry, error) {
	header := make([]byte, cpioHeaderSize)
	if _, err := archive.ReadAt(header, at); err != nil {
		return entry{}, err
	}
	size, badSize := strconv.ParseUint(string(header[fileSizeField:][:fieldSize]), 16, 32)
	nameSize, badName := strconv.ParseUint(string(header[nameSizeField:][:fieldSize]), 16, 12)
	if !bytes.HasPrefix(header, []byte(cpioMagic)) || badSize != nil || badName != nil {
		return entry{}, errFormat
	}
	header = make([]byte, padded(cpioHeaderSize+int64(nameSize)))
	if _, err := archive.ReadAt(header, at); err != nil {
		return entry{}, err
	}
	start := at + int64(len(header))
	file, offset, _ := archive.Outer()
	return entry{
		name:    string(bytes.TrimRight(header[cpioHeaderSize:], "\x00")),
		header:  header,
		content: io.NewSectionReader(file, offset+start, int64(size)),
		end:     start + padded(int64(size)),
	}, nil
}

// with returns the entry with another content.
func (e entry) with(content sendfile.Parts) sendfile.Parts {
	size := content.Size()
	header := slices.Clone(e.header)
	copy(header[fileSizeField:], fmt.Sprintf("%08X", size))
	padding := make([]byte, padded(size)-size)
	return sendfile.Join(sendfile.Bytes(header), content, sendfile.Bytes(padding))
}

func padded(size int64) int64 { return (size + 3) &^ 3 }
