package sendfile

import (
	"errors"
	"io"
)

// Reader returns the content of the parts, with the ranges from the files.
func (all Parts) Reader(files ...io.ReaderAt) *io.SectionReader {
	return io.NewSectionReader(content{all, files}, 0, all.Size())
}

type content struct {
	parts Parts
	files []io.ReaderAt
}

// ReadAt relies on its SectionReader, which reads nothing after the last part.
func (c content) ReadAt(b []byte, position int64) (done int, _ error) {
	for done < len(b) {
		p := c.parts.at(position+int64(done), int64(len(b)-done))
		if p.data != nil {
			done += copy(b[done:], p.data)
			continue
		}
		n, err := c.files[p.file].ReadAt(b[done:][:p.size], p.offset)
		done += n
		if int64(n) < p.size {
			return done, unexpected(err)
		}
	}
	return done, nil
}

// unexpected keeps the end of a truncated file from looking like the end of the content.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
