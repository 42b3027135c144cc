package artifact

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// indexFormat must be raised if the bytes of an artifact or the fields of an index change.
	indexFormat = 2
	// indexSuffix is appended to the directory of a store to get the directory of the indexes.
	indexSuffix = ".index"
	// maxIndexes is the number of earlier artifacts from which a pack copies frames.
	maxIndexes = 4
	// clockTick is longer than a tick of the kernel's clock for file times.
	clockTick = 20 * time.Millisecond
)

// errStale is returned if a frame of an earlier artifact is not what its index describes.
var errStale = errors.New("an earlier artifact is damaged")

type digest = [sha256.Size]byte

// record describes the frames of a group. The index of an artifact has the records of all groups in order.
type record struct {
	groupRecord
	frames []frameRecord
}

type groupRecord struct {
	State    digest // see group.state; zero if a later change of the files could have the same state
	Unpacked int64  // see Summary
}

// frameRecord describes a zstd frame with its length frame.
type frameRecord struct {
	Chunk  digest // of the part of the tar
	Length int64
	Check  uint64 // checksum of the frame
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns two CRCs that CPUs compute in hardware. It finds damage, but no intended collision.
func checksum(b []byte) uint64 {
	return uint64(crc32.Checksum(b, castagnoli))<<32 | uint64(crc32.ChecksumIEEE(b))
}

// state returns a hash of the paths and inodes of the group. The kernel sets the change time of an inode after each change
// of the content or of an attribute, and no program can set this time.
func (g *group) state() digest {
	h := sha256.New()
	var b []byte
	for i := range g.entries {
		e, st := &g.entries[i], &g.entries[i].stat
		b = append(append(append(append(b[:0], e.path...), 0), e.first...), 0)
		for _, n := range [...]int64{
			int64(st.Dev), int64(st.Ino), int64(st.Mode), int64(st.Uid), int64(st.Gid), st.Size,
			st.Mtim.Sec, st.Mtim.Nsec, st.Ctim.Sec, st.Ctim.Nsec,
		} {
			b = binary.LittleEndian.AppendUint64(b, uint64(n))
		}
		if e.isFile() && st.Blocks*512 < st.Size {
			b = append(b, 1) // may be sparse
		} else {
			b = append(b, 0)
		}
		h.Write(b)
	}
	return digest(h.Sum(nil))
}

// settled reports whether each change of the entry after now gets another change time. Some file systems store only
// whole seconds.
func (e *entry) settled(now time.Time) bool {
	wait := clockTick
	if e.stat.Ctim.Nsec == 0 {
		wait += time.Second
	}
	return now.Sub(time.Unix(e.stat.Ctim.Unix())) > wait
}

// hasChangeTimes reports whether stat shows each change of a file at once. Network file systems cache attributes, and
// other file systems have no change times.
func (r *root) hasChangeTimes() bool {
	const zfsMagic = 0x2FC12FC1
	var st unix.Statfs_t
	return unix.Fstatfs(int(r.fd.Fd()), &st) == nil && slices.Contains([]uint32{
		unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, zfsMagic, unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC,
	}, uint32(st.Type))
}

// earlier has the frames of earlier artifacts. The zero value has no frames.
type earlier struct {
	groups map[digest]record      // by state
	frames map[digest]storedFrame // by the hash of the chunk
	files  []*os.File
}

type storedFrame struct {
	frameRecord
	file   *os.File
	offset int64
}

// read reads the frame into buf, and verifies the frame.
func (f storedFrame) read(buf []byte) ([]byte, error) {
	buf = slices.Grow(buf[:0], int(f.Length))[:f.Length]
	if _, err := f.file.ReadAt(buf, f.offset); err != nil || checksum(buf) != f.Check {
		return nil, errStale
	}
	return buf, nil
}

func (e *earlier) close() {
	for _, f := range e.files {
		f.Close()
	}
}

// add adds the frames of an artifact.
func (e *earlier) add(file *os.File, records []record) {
	e.files = append(e.files, file)
	var offset int64
	for _, r := range records {
		if r.State != (digest{}) {
			e.groups[r.State] = r
		}
		for _, f := range r.frames {
			e.frames[f.Chunk] = storedFrame{f, file, offset}
			offset += f.Length
		}
	}
}

// build identifies the program. Another release of the compressor could give other frames.
var build = sync.OnceValue(func() string {
	info, _ := debug.ReadBuildInfo()
	return fmt.Sprint(indexFormat, info)
})

// seal returns the checksum of an index. The checksum is wrong for other artifacts and other programs.
func seal(sum string, index []byte) []byte {
	h := sha256.New()
	h.Write([]byte(build() + sum))
	h.Write(index)
	return h.Sum(nil)
}

// indexOwner returns the end of the names of the index files of an image. The names begin with the hash of the artifact.
func indexOwner(image string) string {
	sum := sha256.Sum256([]byte(image))
	return fmt.Sprintf("-%x", sum[:8])
}

// indexes is the directory with the indexes of a store. The directory is beside the store, which has only artifacts.
type indexes struct {
	dir   string
	store *Store
}

// save writes the index of an artifact. An index only saves time, so errors and power failures do no harm.
func (x indexes) save(image, sum string, groups []group) {
	var b []byte
	for _, g := range groups {
		for _, field := range []any{g.groupRecord, uint32(len(g.frames)), g.frames} {
			b, _ = binary.Append(b, binary.LittleEndian, field) // fails only for types without a fixed size
		}
	}
	x.write(image, sum, b)
}

// write writes a file about an artifact, with its seal.
func (x indexes) write(owner, sum string, b []byte) {
	path := filepath.Join(x.dir, sum+indexOwner(owner))
	if os.MkdirAll(x.dir, 0o700) != nil || os.WriteFile(path, append(seal(sum, b), b...), 0o600) != nil {
		_ = os.Remove(path)
	}
}

// read returns the content of a file, or nil if the file is damaged or from another program.
func (f indexFile) read() []byte {
	b, err := os.ReadFile(f.path)
	if err != nil || len(b) < sha256.Size || !bytes.Equal(b[:sha256.Size], seal(f.sum, b[sha256.Size:])) {
		return nil
	}
	return b[sha256.Size:]
}

// load returns the records of an index, or nil if it cannot be used.
func (f indexFile) load() (records []record) {
	for in := bytes.NewReader(f.read()); in.Len() > 0; {
		var r record
		var count uint32
		if binary.Read(in, binary.LittleEndian, &r.groupRecord) != nil || binary.Read(in, binary.LittleEndian, &count) != nil {
			return nil
		}
		r.frames = make([]frameRecord, count)
		if binary.Read(in, binary.LittleEndian, r.frames) != nil {
			return nil
		}
		records = append(records, r)
	}
	return records
}

// indexFile is a file in the directory of the indexes.
type indexFile struct {
	path, sum string
	written   time.Time
}

// prune removes the indexes of artifacts that the store does not have, and returns the other indexes.
func (x indexes) prune() (all []indexFile) {
	entries, _ := os.ReadDir(x.dir)
	for _, e := range entries {
		path := filepath.Join(x.dir, e.Name())
		sum, _, _ := strings.Cut(e.Name(), "-")
		switch info, err := e.Info(); {
		case err != nil || !isHash(sum):
		case x.store.Has(sum):
			all = append(all, indexFile{path, sum, info.ModTime()})
		default:
			_ = os.Remove(path)
		}
	}
	return all
}

// earlier opens the newest artifacts of an image. The remaining places are for other images, because a clone has the same
// files as its original. The caller must close the result.
func (x indexes) earlier(image string) *earlier {
	all, owner := x.prune(), indexOwner(image)
	own := func(f indexFile) int { return strings.Count(filepath.Base(f.path), owner) }
	slices.SortFunc(all, func(a, b indexFile) int { return cmp.Or(own(a)-own(b), a.written.Compare(b.written)) })
	e := &earlier{groups: map[digest]record{}, frames: map[digest]storedFrame{}}
	for _, f := range all[max(0, len(all)-maxIndexes):] { // the best artifact is the last one, and replaces the others
		if file, err := os.Open(x.store.Path(f.sum)); err == nil {
			e.add(file, f.load())
		}
	}
	return e
}
