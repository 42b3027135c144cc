package swarm

import (
	"fmt"
	"os"
	"sync"
)

// keptBytes limits the verified pieces that wait in memory for a reader.
const keptBytes = 16 << 20

// offeredBytes limits the received pieces that wait in memory for their check.
const offeredBytes = 16 << 20

// cache reads whole pieces from the file of an artifact. It passes received pieces to their check, and verified pieces to the
// reader. Both then do not read the file.
type cache struct {
	desc    Descriptor
	file    *os.File
	buffers sync.Pool // for one piece

	mu      sync.Mutex
	offered map[int]*[]byte
	kept    map[int]*[]byte
	next    int // the next piece of the reader, or 0 without a reader
}

// buffer returns a buffer with the size of piece i.
func (c *cache) buffer(i int) *[]byte {
	data, ok := c.buffers.Get().(*[]byte)
	if !ok {
		data = new(make([]byte, c.desc.PieceLength))
	}
	*data = (*data)[:c.desc.pieceSize(i)]
	return data
}

// offer takes the buffer from which the whole piece i was written to the file. The piece stays in memory if there is room.
func (c *cache) offer(i int, data *[]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.desc.offset(len(c.offered)+1) <= offeredBytes {
		c.offered[i] = data
	} else {
		c.buffers.Put(data)
	}
}

// takeOffer removes and returns the offered buffer of piece i, or nil.
func (c *cache) takeOffer(i int) *[]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	data := c.offered[i]
	delete(c.offered, i)
	return data
}

// load reads piece i from the file.
func (c *cache) load(i int) (*[]byte, error) {
	data := c.buffer(i)
	if _, err := c.file.ReadAt(*data, c.desc.offset(i)); err != nil {
		return nil, fmt.Errorf("read piece %d: %w", i, err)
	}
	return data, nil
}

// keep takes the buffer of a verified piece. The piece stays in memory if the reader needs the piece soon.
func (c *cache) keep(i int, data *[]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next > 0 && i >= c.next && c.desc.offset(i+1-c.next) <= keptBytes {
		c.kept[i] = data
	} else {
		c.buffers.Put(data)
	}
}

// take returns a verified piece from memory, or else from the file.
func (c *cache) take(i int) (*[]byte, error) {
	c.mu.Lock()
	data := c.kept[i]
	delete(c.kept, i)
	c.next = i + 1
	c.mu.Unlock()
	if data != nil {
		return data, nil
	}
	return c.load(i)
}
