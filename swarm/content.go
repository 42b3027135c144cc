package swarm

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/released"
)

// errWrongHash is returned by [content.put] and [content.check] if the data does not have the hash in the descriptor.
var errWrongHash = errors.New("the data " + released.WrongHash + " in the descriptor")

// content is the local file of an artifact. It records the complete pieces and wakes goroutines that wait for a
// piece. The file stays open, so the file may be renamed during a download.
type content struct {
	desc   Descriptor
	file   *os.File
	pieces *cache

	// writes protects verified pieces. The relay and the engine write data before it is verified, with a read lock.
	// put and check take the write lock, so that no late data overwrites a piece.
	writes sync.RWMutex

	mu       sync.Mutex
	have     []bool        // verified pieces
	written  []int64       // sum of the sizes of all unverified writes, by piece
	checking map[int]int   // number of running checks, by piece
	streamed int64         // the relay has written the bytes before this offset. They may be unverified
	first    int           // the lowest missing piece, or the number of pieces
	window   int           // pieces to keep before and behind the reader. 0 means all
	read     int           // the next piece of the reader
	hashed   int           // the next piece of verify
	deleted  int           // the pieces before this piece are deleted from the file
	missing  int64         // bytes in all other pieces
	verified bool          // the whole file is right
	err      error         // the first fatal error, such as a full disk
	changed  chan struct{} // closed and replaced when a piece, the window or the result changes
}

// openContent opens the file of an artifact. A complete file is only checked for its size. Otherwise the file is
// created or truncated, and gets its final size as a hole.
func openContent(d Descriptor, path string, complete bool) (*content, error) {
	if err := d.Validate(); err != nil {
		return nil, err
	}
	flags := os.O_RDWR | os.O_CREATE | os.O_TRUNC
	if complete {
		flags = os.O_RDONLY
	}
	f, err := os.OpenFile(path, flags, 0o644)
	if err != nil {
		return nil, err
	}
	c := &content{desc: d, file: f, have: make([]bool, d.count()), checking: map[int]int{}, missing: d.Size, changed: make(chan struct{})}
	c.written = make([]int64, d.count())
	c.pieces = &cache{desc: d, file: f, offered: map[int]*[]byte{}, kept: map[int]*[]byte{}}
	if d.isStrong() {
		c.hashed = d.count() // verify is not needed
	}
	if !complete {
		err = f.Truncate(d.Size)
	} else if st, serr := f.Stat(); serr != nil || !st.Mode().IsRegular() || st.Size() != d.Size {
		err = errors.Join(fmt.Errorf("%s is not a file of %d bytes", path, d.Size), serr)
	} else {
		for i := range c.have {
			c.have[i] = true
		}
		c.first, c.missing, c.verified = len(c.have), 0, true
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return c, nil
}

// unverified calls write, which stores size unverified bytes of piece i. If the piece is verified or being checked, unverified
// returns false instead. An error of write is fatal.
func (c *content) unverified(i, size int, write func() error) (written bool, err error) {
	c.writes.RLock()
	defer c.writes.RUnlock()
	c.mu.Lock()
	isClosed := c.have[i] || c.checking[i] > 0
	if !isClosed {
		c.written[i] += int64(size)
	}
	c.mu.Unlock()
	if isClosed {
		return false, nil
	}
	if err := write(); err != nil {
		return false, c.fail(err)
	}
	return true, nil
}

// writeChunk stores a part of a piece. If the piece is already verified, writeChunk drops the data.
func (c *content) writeChunk(i int, data []byte, off int64) error {
	_, err := c.unverified(i, len(data), func() error {
		_, err := c.file.WriteAt(data, c.desc.offset(i)+off)
		return err
	})
	return err
}

// check verifies piece i in the file. The piece cannot change meanwhile. Checks of different pieces run in parallel.
func (c *content) check(i int) error {
	count := func(n int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.checking[i] += n; c.checking[i] == 0 {
			delete(c.checking, i)
		}
	}
	count(1)
	defer count(-1)
	c.writes.Lock() // waits for the writes that have begun
	isKnown := c.has(i)
	c.writes.Unlock()
	data := c.pieces.takeOffer(i)
	if isKnown {
		return nil
	}
	if data == nil || !c.isWrittenOnce(i) {
		var err error
		if data, err = c.pieces.load(i); err != nil {
			return c.fail(err)
		}
	}
	if err := c.desc.verify(i, *data); err != nil {
		return err
	}
	c.pieces.keep(i, data)
	c.add(i)
	return nil
}

// isWrittenOnce reports whether the writes to piece i add up to its size. Only then an offered buffer must equal the file.
func (c *content) isWrittenOnce(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.written[i] == c.desc.pieceSize(i)
}

// put verifies and stores a whole piece.
func (c *content) put(i int, data []byte) error {
	if err := c.desc.verify(i, data); err != nil {
		return err
	}
	c.writes.Lock()
	defer c.writes.Unlock()
	if c.has(i) {
		return nil
	}
	if _, err := c.file.WriteAt(data, c.desc.offset(i)); err != nil {
		return c.fail(err)
	}
	c.add(i)
	return nil
}

// add records that piece i is verified.
func (c *content) add(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.have[i] {
		c.have[i] = true
		c.missing -= c.desc.pieceSize(i)
		for c.first < len(c.have) && c.have[c.first] {
			c.first++
		}
		c.verified = c.missing == 0 && c.desc.isStrong()
		c.notify()
	}
}

// stream records that the relay has written the file up to an offset.
func (c *content) stream(end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streamed = end
}

// available returns the offset up to which the file has no gap, and the number of whole pieces before this offset. The last
// pieces may be unverified.
func (c *content) available() (end int64, pieces int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if end = max(c.streamed, c.desc.offset(c.first)); end >= c.desc.Size {
		return c.desc.Size, c.desc.count()
	}
	return end, int(end / c.desc.PieceLength)
}

// position returns the index of the lowest missing piece, or the number of pieces.
func (c *content) position() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.first
}

// changes returns a channel that is closed at the next change of a piece or the window.
func (c *content) changes() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}

// oldest returns the index of the first piece that is not deleted.
func (c *content) oldest() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.deleted
}

// hasRoom reports whether piece i may be stored.
func (c *content) hasRoom(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isInWindow(i)
}

// waitRoom returns when piece i may be stored.
func (c *content) waitRoom(ctx context.Context, i int) error {
	return c.wait(ctx, func() bool { return c.isInWindow(i) })
}

func (c *content) isInWindow(i int) bool { return c.window == 0 || i < min(c.read, c.hashed)+c.window }

// advance calls record, which changes read or hashed, and deletes the pieces before the window from the file.
func (c *content) advance(record func()) {
	c.mu.Lock()
	record()
	first, last := c.deleted, min(c.read, c.hashed)-c.window
	if c.window == 0 || last <= first {
		last = first
	}
	c.deleted = last
	if c.window > 0 {
		c.notify()
	}
	c.mu.Unlock()
	if last > first { // a disk first writes the pieces, so the lock is not held
		from, to := c.desc.offset(first), c.desc.offset(last)
		// If the file system does not support holes, the file keeps its size.
		_ = unix.Fallocate(int(c.file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, from, to-from)
	}
}

func (c *content) has(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.have[i]
}

// missingPieces returns the indexes of the missing pieces, lowest first.
func (c *content) missingPieces() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	var missing []int
	for i, have := range c.have {
		if !have {
			missing = append(missing, i)
		}
	}
	return missing
}

// left returns the number of missing bytes.
func (c *content) left() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.missing
}

// fail records a fatal error, ends all waiting, and returns the first fatal error.
func (c *content) fail(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
		c.notify()
	}
	return c.err
}

// failed returns the fatal error, or nil.
func (c *content) failed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// notify wakes all waiting goroutines. The caller holds mu.
func (c *content) notify() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// waitPiece returns when piece i is verified.
func (c *content) waitPiece(ctx context.Context, i int) error {
	return c.wait(ctx, func() bool { return c.have[i] })
}

// waitVerified returns when the whole file is verified.
func (c *content) waitVerified(ctx context.Context) error {
	return c.wait(ctx, func() bool { return c.verified })
}

// wait returns nil as soon as done returns true. It returns early after a fatal error or when ctx ends. wait
// calls done with mu held.
func (c *content) wait(ctx context.Context, done func() bool) error {
	for {
		c.mu.Lock()
		ok, err, changed := done(), c.err, c.changed
		c.mu.Unlock()
		if ok {
			return nil
		}
		if err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// verify computes the SHA-256 of the file for a descriptor of an older release. It hashes the pieces in order during the
// download, so that little work is left after the last piece. A wrong hash is a fatal error.
func (c *content) verify(ctx context.Context) {
	h := sha256.New()
	for i := range c.desc.count() {
		if err := c.waitPiece(ctx, i); err != nil {
			return
		}
		if _, err := copyBlocks(h, io.NewSectionReader(c.file, c.desc.offset(i), c.desc.pieceSize(i))); err != nil {
			_ = c.fail(fmt.Errorf("read piece %d: %w", i, err))
			return
		}
		c.advance(func() { c.hashed = i + 1 })
	}
	if got := hex.EncodeToString(h.Sum(nil)); got != c.desc.SHA256 {
		_ = c.fail(fmt.Errorf(released.WrongSum+" %s, not %s, although all pieces are right: the descriptor is wrong: build the image again",
			got, c.desc.SHA256))
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.verified = true
	c.notify()
}
