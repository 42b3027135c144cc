package swarm

import (
	"bytes"
	"errors"
	"testing"
)

// arrive stores a part of one piece as a connection does.
func arrive(t *testing.T, c *content, in *incoming, offset int64, data []byte) {
	t.Helper()
	space := in.space(c, offset, offset+int64(len(data)))
	copy(space, data)
	if err := in.store(c, newMover(c.file), offset, len(data)); err != nil {
		t.Fatal(err)
	}
}

func TestCheckOfReceivedPieceReadsNoFile(t *testing.T) {
	data := randomBytes(minPiece, 60)
	d, _ := artifactFile(t, data)
	c := partial(t, d)
	var in incoming
	arrive(t, c, &in, 0, data[:100])
	arrive(t, c, &in, 100, data[100:])
	c.file.Close()
	if err := c.check(0); err != nil {
		t.Error(err)
	}
}

// Right data in the buffer of a connection must not hide wrong data in the file.
func TestChunkOverwritesReceivedPiece(t *testing.T) {
	data := randomBytes(minPiece, 61)
	d, _ := artifactFile(t, data)
	c := partial(t, d)
	arrive(t, c, new(incoming), 0, data)
	if err := c.writeChunk(0, make([]byte, 100), 0); err != nil {
		t.Fatal(err)
	}
	if err := c.check(0); !errors.Is(err, errWrongHash) {
		t.Errorf("the check of an overwritten piece: %v", err)
	}
}

// A connection that begins inside a piece has old bytes in its buffer. The file decides.
func TestPieceFromTwoConnections(t *testing.T) {
	data := randomBytes(minPiece, 62)
	d, _ := artifactFile(t, data)
	c := partial(t, d)
	arrive(t, c, new(incoming), 0, make([]byte, 100))
	old := bytes.Clone(data)
	arrive(t, c, &incoming{data: &old}, 100, data[100:])
	if err := c.check(0); !errors.Is(err, errWrongHash) {
		t.Errorf("the check of a piece with a wrong start: %v", err)
	}
}

// Slow checks get the first pieces from memory and the other pieces from the file.
func TestChecksBehindTheConnection(t *testing.T) {
	data := randomBytes(offeredBytes+5*minPiece+7, 63)
	d, _ := artifactFile(t, data)
	c := partial(t, d)
	var in incoming
	for i := range d.count() {
		start := d.offset(i)
		arrive(t, c, &in, start, data[start:start+d.pieceSize(i)])
	}
	if offered := d.offset(len(c.pieces.offered)); offered != offeredBytes {
		t.Errorf("%d bytes wait in memory, want %d", offered, offeredBytes)
	}
	for i := range d.count() {
		if err := c.check(i); err != nil {
			t.Fatal(err)
		}
	}
	if left := len(c.pieces.offered); left > 0 {
		t.Errorf("%d pieces stay in memory", left)
	}
}
