package artifact

import (
	"path/filepath"

	"github.com/zeebo/blake3"
)

// Blocks is a cache for an artifact that consists of separately compressed blocks, such as a squashfs. It copies blocks from
// earlier artifacts of this kind, and collects the index of the new one. These indexes have the format and the rules of those
// for frames. The zero value has no earlier blocks, and cannot be saved.
type Blocks struct {
	files   indexes
	image   string
	earlier earlier
	written []frameRecord // the new artifact from its first byte
}

// Block is a block in its stored form.
type Block struct {
	Data   []byte
	record frameRecord
}

// OpenBlocks returns the cache for a new artifact of an image. The caller must close it.
func OpenBlocks(s *Store, image string) *Blocks {
	files := blockIndexes(s)
	return &Blocks{files: files, image: image, earlier: *files.earlier(image)}
}

// blockIndexes has its own directory, so that these indexes and those for frames do not compete for maxIndexes.
func blockIndexes(s *Store) indexes {
	return indexes{filepath.Join(s.indexes.dir, "blocks"), s}
}

// Encode returns the stored form of a block. It calls encode unless an earlier artifact has an intact copy that was made with
// the same method. So the method must name each setting that affects the result of encode. Encode is safe for concurrent use.
func (c *Blocks) Encode(plain []byte, method string, encode func([]byte) []byte) Block {
	content := blake3.Sum256(plain)
	key := blake3.Sum256(append(content[:], method...))
	if stored, ok := c.earlier.frames[key]; ok {
		if data, err := stored.read(nil); err == nil {
			return Block{data, stored.frameRecord}
		}
	}
	data := encode(plain)
	return Block{data, frameRecord{Chunk: key, Length: int64(len(data)), Check: checksum(data)}}
}

// Skip records that the next bytes of the new artifact are no block.
func (c *Blocks) Skip(length int64) {
	c.written = append(c.written, frameRecord{Length: length})
}

// Append records that the next bytes of the new artifact are this block.
func (c *Blocks) Append(b Block) {
	c.written = append(c.written, b.record)
}

// Save writes the index of the new artifact, after the store has committed it with the hash sum.
func (c *Blocks) Save(sum string) {
	all := group{frames: c.written}
	c.files.save(c.image, sum, []group{all})
}

// Close closes the earlier artifacts.
func (c *Blocks) Close() { c.earlier.close() }
