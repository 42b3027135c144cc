package sendfile

import (
	"errors"
	"io"
	"net/http"
	"os"
)

// File is content from open files.
type File struct {
	*io.SectionReader
	parts Parts
	files []*os.File
}

// Open returns the content from the files. The result owns the files and their positions.
func (all Parts) Open(files ...*os.File) *File {
	var readers []io.ReaderAt
	for _, file := range files {
		readers = append(readers, file)
	}
	return &File{all.Reader(readers...), all, files}
}

// Close closes the files.
func (f *File) Close() (err error) {
	for _, file := range f.files {
		err = errors.Join(err, file.Close())
	}
	return err
}

// sendNext writes up to limit bytes of the next part. The result is 0 after the last part.
func (f *File) sendNext(w io.Writer, limit int64) (int64, error) {
	position, _ := f.Seek(0, io.SeekCurrent) // fails only for a negative position
	n, err := f.send(w, f.parts.at(position, limit))
	_, _ = f.Seek(n, io.SeekCurrent)
	return n, err
}

func (f *File) send(w io.Writer, p part) (int64, error) {
	if p.data != nil {
		n, err := w.Write(p.data)
		return int64(n), err
	}
	if _, err := f.files[p.file].Seek(p.offset, io.SeekStart); err != nil {
		return 0, err
	}
	n, err := io.CopyN(w, f.files[p.file], p.size)
	return n, unexpected(err)
}

// Response is a response that sends a [File] part by part. Package net uses sendfile only for an os.File, and would copy a File
// through a buffer.
type Response struct{ http.ResponseWriter }

// Unwrap supports Flush of http.ResponseController.
func (w Response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// ReadFrom recognizes a File in the LimitedReader from io.CopyN and http.ServeContent.
func (w Response) ReadFrom(body io.Reader) (int64, error) {
	if rest, ok := body.(*io.LimitedReader); ok {
		if f, ok := rest.R.(*File); ok {
			n, err := w.send(f, rest.N)
			rest.N -= n
			return n, err
		}
	}
	return io.Copy(w.ResponseWriter, body)
}

func (w Response) send(f *File, limit int64) (sent int64, _ error) {
	for sent < limit {
		n, err := f.sendNext(w.ResponseWriter, limit-sent)
		sent += n
		if n == 0 || err != nil {
			return sent, err
		}
	}
	return sent, nil
}
