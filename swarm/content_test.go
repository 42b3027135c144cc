package swarm

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func partial(t *testing.T, d Descriptor) *content {
	t.Helper()
	c, err := openContent(d, filepath.Join(t.TempDir(), "got"), false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.file.Close() })
	return c
}

// A late chunk of a bad peer does not overwrite a verified piece.
func TestVerifiedPieceIsNotOverwritten(t *testing.T) {
	data := randomBytes(2*minPiece, 30)
	d, _ := artifactFile(t, data)
	c := partial(t, d)
	bad := make([]byte, 1000)
	if err := c.writeChunk(1, bad, 0); err != nil {
		t.Fatal(err)
	}
	if err := c.put(1, bad); !errors.Is(err, errWrongHash) {
		t.Errorf("a bad piece: %v", err)
	}
	if err := c.put(1, data[minPiece:]); err != nil {
		t.Fatal(err)
	}
	if err := c.writeChunk(1, bad, 0); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(c.file.Name())
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got[minPiece:], data[minPiece:]) {
		t.Error("the verified piece was overwritten")
	}
	if c.left() != minPiece || len(c.missingPieces()) != 1 || c.missingPieces()[0] != 0 {
		t.Errorf("left %d, missing pieces %v", c.left(), c.missingPieces())
	}
}

// With a descriptor of an older release, right pieces and a wrong SHA-256, the reader returns an error instead of io.EOF.
func TestWrongSHA256(t *testing.T) {
	data := randomBytes(2*minPiece, 31)
	d, _ := artifactFile(t, data)
	d.SHA256, d.PiecesBLAKE3 = strings.Repeat("0", 64), nil
	info, err := d.info()
	if err != nil {
		t.Fatal(err)
	}
	d.InfoHash = sha1Hex(info)
	c := partial(t, d)
	for i := range 2 {
		if err := c.put(i, data[i*minPiece:(i+1)*minPiece]); err != nil {
			t.Fatal(err)
		}
	}
	c.verify(t.Context())
	r := &reader{c: c, ctx: t.Context(), cancel: func() {}, moved: func(int) {}, explain: func(err error) error { return err }}
	var got bytes.Buffer
	_, err = got.ReadFrom(r)
	for _, err := range []error{err, c.waitVerified(t.Context())} {
		if err == nil || !strings.Contains(err.Error(), "sha256 of the file is ") || !strings.Contains(err.Error(), "not "+d.SHA256) {
			t.Errorf("error: %v", err)
		}
	}
	if !bytes.Equal(got.Bytes(), data) {
		t.Error("the pieces were not delivered")
	}
}

// The first error is kept and ends waits that have begun before.
func TestFailureReachesWaiters(t *testing.T) {
	d, _ := artifactFile(t, randomBytes(minPiece, 32))
	c := partial(t, d)
	first := errors.New("first")
	got := make(chan error)
	go func() { got <- c.waitPiece(context.Background(), 0) }()
	if err := c.fail(first); !errors.Is(err, first) {
		t.Error(err)
	}
	if err := c.fail(errors.New("second")); !errors.Is(err, first) {
		t.Errorf("the second error replaced the first: %v", err)
	}
	if err := <-got; !errors.Is(err, first) {
		t.Error(err)
	}
}

// TestReadAfterClose: the engine panics if a read fails after the end of the transfer. Other read errors must
// reach the engine.
func TestReadAfterClose(t *testing.T) {
	d, path := artifactFile(t, randomBytes(1<<20, 1))
	c, err := openContent(d, path, true)
	if err != nil {
		t.Fatal(err)
	}
	p := enginePiece{c, 0}
	b := make([]byte, 100)
	if _, err := p.ReadAt(b, d.Size); !errors.Is(err, io.EOF) {
		t.Errorf("a read beyond the end: %v", err)
	}
	c.file.Close()
	if n, err := p.ReadAt(b, 0); n != len(b) || err != nil {
		t.Errorf("a read after Close: %d bytes, %v", n, err)
	}
}

// A slow reader gets the first pieces from memory and the other pieces from the file.
func TestReaderBehindTheChecks(t *testing.T) {
	data := randomBytes(keptBytes+5*minPiece+7, 33)
	d, _ := artifactFile(t, data)
	c := partial(t, d)
	if _, err := c.file.WriteAt(data, 0); err != nil {
		t.Fatal(err)
	}
	r := &reader{c: c, ctx: t.Context(), moved: func(int) {}, explain: func(err error) error { return err }}
	var got bytes.Buffer
	for i := range d.count() {
		if err := c.check(i); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			if _, err := io.CopyN(&got, r, 100); err != nil {
				t.Fatal(err)
			}
		}
	}
	if kept := d.offset(len(c.pieces.kept)); kept > keptBytes || kept < keptBytes/2 {
		t.Errorf("%d bytes wait in memory, want nearly %d", kept, keptBytes)
	}
	if _, err := c.file.WriteAt(make([]byte, keptBytes/2), 0); err != nil { // the reader must not need this part again
		t.Fatal(err)
	}
	if n, err := r.WriteTo(&got); err != nil || n != d.Size-100 || !bytes.Equal(got.Bytes(), data) || len(c.pieces.kept) > 0 {
		t.Errorf("the reader delivers %d of %d bytes and leaves %d pieces; equal: %v, error: %v", n, d.Size-100, len(c.pieces.kept), bytes.Equal(got.Bytes(), data), err)
	}
}
