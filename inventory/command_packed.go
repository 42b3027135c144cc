package inventory

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
)

// packAbove is the size above which a command is compressed. A document with 100,000 nodes has 24 MB. Raft keeps several
// copies of an entry in memory, and the log store writes the entry again with each of the next entries.
const packAbove = 1 << 20

// pack compresses a large command.
func (w *wireEnvelope) pack() error {
	if len(w.Body) <= packAbove {
		return nil
	}
	var packed bytes.Buffer
	z, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	if err != nil {
		return err
	}
	_, err = z.Write(w.Body)
	err = errors.Join(err, z.Close())
	w.Body, w.Packed = nil, packed.Bytes()
	return err
}

// body returns the JSON of the command.
func (w *wireEnvelope) body() (io.Reader, error) {
	if w.Packed == nil {
		return bytes.NewReader(w.Body), nil
	}
	return gzip.NewReader(bytes.NewReader(w.Packed))
}
