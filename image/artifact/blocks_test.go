package artifact

import (
	"bytes"
	"testing"
)

// storeBlock adds an artifact with a header and one block to a store, and reports whether the block had to be encoded.
func storeBlock(t *testing.T, s *Store) (encoded bool) {
	t.Helper()
	const header = "header"
	cache := OpenBlocks(s, "compute")
	defer cache.Close()
	block := cache.Encode([]byte("plain"), "upper case", func(plain []byte) []byte {
		encoded = true
		return bytes.ToUpper(plain)
	})
	if string(block.Data) != "PLAIN" {
		t.Fatalf("the block is %q", block.Data)
	}
	draft, err := s.Create()
	check(t, err)
	_, err = draft.WriteString(header + string(block.Data))
	check(t, err)
	cache.Skip(int64(len(header)))
	cache.Append(block)
	sum, err := s.Commit(t.Context(), draft)
	check(t, err)
	cache.Save(sum)
	return encoded
}

// Another release of Luna, of Go or of the compressor can give other bytes.
func TestBlocksOfAnotherProgramAreNotCopied(t *testing.T) {
	s, err := Open(t.TempDir())
	check(t, err)
	storeBlock(t, s)
	if storeBlock(t, s) {
		t.Error("the same program encodes the block again")
	}
	original := build
	defer func() { build = original }()
	build = func() string { return "another release" }
	if !storeBlock(t, s) {
		t.Error("the block of another program is copied")
	}
}

func TestBlocksLeaveTheFramesTheirIndexes(t *testing.T) {
	tree := smallSystem(t)
	s, err := Open(t.TempDir())
	check(t, err)
	repack(t, s.dir, tree)
	for i := range maxIndexes {
		draft, err := s.Create()
		check(t, err)
		_, err = draft.Write(text(uint64(i), 100))
		check(t, err)
		sum, err := s.Commit(t.Context(), draft)
		check(t, err)
		cache := OpenBlocks(s, "compute")
		cache.Save(sum)
		cache.Close()
	}
	if _, _, compressed := repack(t, s.dir, tree); compressed > 0 {
		t.Errorf("compressed %d bytes", compressed)
	}
}
