// Package backup reads and writes the file format of backups: a header in one line of JSON, and a snapshot of the inventory,
// compressed with zstd.
//
// A backup has no fixed maximum size, because a cluster must be able to restore each of its backups. The header states the
// size. Only the compressed snapshot is kept in memory.
package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/clustervision/luna/inventory"
)

// Header is the first line of a backup.
type Header struct {
	Format  string    `json:"format"`
	Version int       `json:"v"`
	Cluster string    `json:"cluster"` // UUID
	Head    string    `json:"head"`    // that has made the backup
	Release string    `json:"release"` // of that head
	Index   uint64    `json:"index"`   // of the log
	Taken   time.Time `json:"taken"`   // by the clock of that head
	SHA256  string    `json:"sha256"`  // of the snapshot, compressed, in hex
	Size    int64     `json:"size"`    // of the snapshot, compressed, in bytes; missing up to release 033978d
}

const (
	format  = "luna-backup"
	version = 1

	maxHeader   = 4 << 10   // bytes
	maxUnstated = 256 << 20 // bytes of a backup without Header.Size
	maxObject   = 256 << 20 // bytes of a line of the snapshot; an entry of the change log has about 32 MB at most
)

func invalid(format string, args ...any) error {
	return inventory.Errorf(inventory.KindInvalid, "cluster", "general", format, args...)
}

// Make returns a backup. The header needs only the fields that describe the origin.
func Make(h Header, snapshot io.WriterTo) ([]byte, error) {
	var content bytes.Buffer
	z, err := zstd.NewWriter(&content)
	if err != nil {
		return nil, err
	}
	_, err = snapshot.WriteTo(z)
	if err := errors.Join(err, z.Close()); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(content.Bytes())
	h.Format = format
	h.Version = version
	h.SHA256 = hex.EncodeToString(sum[:])
	h.Size = int64(content.Len())
	header, err := json.Marshal(h)
	return append(append(header, '\n'), content.Bytes()...), err
}

// Limit returns a reader for one backup. The reader ends early if the input is no backup, or is longer than its header states.
// [Open] refuses such input.
func Limit(r io.Reader) io.Reader {
	in := bufio.NewReaderSize(r, maxHeader)
	start, err := in.Peek(maxHeader)
	if err != nil { // the input has ended
		return io.MultiReader(bytes.NewReader(start), failed{err})
	}
	h, _, err := split(start)
	switch {
	case err != nil:
		return io.LimitReader(in, maxHeader)
	case h.Size <= 0:
		return io.LimitReader(in, maxHeader+maxUnstated)
	}
	return io.LimitReader(in, maxHeader+h.Size)
}

// failed is a reader that returns an error.
type failed struct{ err error }

func (f failed) Read([]byte) (int, error) { return 0, f.err }

func split(backup []byte) (h Header, content []byte, err error) {
	line, content, found := bytes.Cut(backup, []byte("\n"))
	if !found || json.Unmarshal(line, &h) != nil || h.Format != format {
		return h, nil, invalid("this is not a backup of luna")
	}
	return h, content, nil
}

// Open verifies a backup, and returns the header and the uncompressed snapshot.
func Open(backup []byte) (Header, io.ReadCloser, error) {
	h, content, err := split(backup)
	sum := sha256.Sum256(content)
	switch {
	case err != nil:
		return h, nil, err
	case h.Version > version:
		return h, nil, invalid("the backup was made by luna %s in format %d, but this release reads only formats up to %d", h.Release, h.Version, version)
	case h.Size <= 0 && len(content) > maxUnstated:
		return h, nil, invalid("the backup is invalid: its first line states no size, and it has more than %d MB", maxUnstated>>20)
	case hex.EncodeToString(sum[:]) != h.SHA256:
		return h, nil, invalid("the backup is damaged: it differs from the backup that head '%s' made at %s", h.Head, h.Taken.Format(time.RFC3339))
	}
	z, err := zstd.NewReader(bytes.NewReader(content))
	if err != nil {
		return h, nil, invalid("the backup is damaged: %v", err)
	}
	return h, &objects{ReadCloser: z.IOReadCloser()}, nil
}

// objects reads a snapshot, and limits the size of each object. A small backup can expand to gigabytes.
type objects struct {
	io.ReadCloser
	size int  // bytes since the end of the last object
	last byte // of the previous read
}

func (o *objects) Read(p []byte) (int, error) {
	n, err := o.ReadCloser.Read(p)
	o.size += n
	if n > 0 {
		if end := bytes.LastIndex(p[:n], []byte("}\n")); end >= 0 || o.last == '}' && p[0] == '\n' {
			o.size = n - end
		}
		o.last = p[n-1]
	}
	if o.size > maxObject {
		return 0, fmt.Errorf("an object has more than %d MB", maxObject>>20)
	}
	return n, err
}
