package swarm

import (
	"bytes"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/anacrolix/torrent/bencode"
	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/internal/golden"
)

func TestDescriptorGolden(t *testing.T) {
	data := randomBytes(3*minPiece+1000, 20)
	d, _ := artifactFile(t, data)
	js, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "testdata/descriptor.json", append(js, '\n'))
	tor, err := d.Torrent([]string{"http://10.1.0.1:7050/announce", "http://10.1.0.2:7050/announce"}, []string{"http://10.1.0.1:7050/image"})
	if err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "testdata/image.torrent", tor)
	again, err := d.Torrent([]string{"http://10.1.0.1:7050/announce", "http://10.1.0.2:7050/announce"}, []string{"http://10.1.0.1:7050/image"})
	if err != nil || !bytes.Equal(tor, again) {
		t.Errorf("the same input results in another torrent: %v", err)
	}
	var back Descriptor
	if err := json.Unmarshal(js, &back); err != nil || back.Validate() != nil {
		t.Errorf("after JSON: %v %v", err, back.Validate())
	}
}

// The test decodes the torrent without the types of this package.
func TestTorrentContent(t *testing.T) {
	data := randomBytes(2*minPiece+77, 21)
	d, _ := artifactFile(t, data)
	raw, err := d.Torrent([]string{"http://h1/announce", "http://h2/announce"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var m map[string]any
	if err := bencode.Unmarshal(raw, &m); err != nil {
		t.Fatal(err)
	}
	var pieces string
	for p := data; len(p) > 0; p = p[min(len(p), minPiece):] {
		sum := sha1.Sum(p[:min(len(p), minPiece)])
		pieces += string(sum[:])
	}
	sum := sha256.Sum256(data)
	want := map[string]any{
		"announce":      "http://h1/announce",
		"announce-list": []any{[]any{"http://h1/announce", "http://h2/announce"}},
		"info": map[string]any{
			"name": "image.tar.zst", "length": int64(len(data)), "piece length": int64(minPiece),
			"pieces": pieces, "private": int64(1), "sha256": hex.EncodeToString(sum[:]),
		},
	}
	if diff := cmp.Diff(want, m); diff != "" {
		t.Errorf("torrent (-want +got):\n%s", diff)
	}
	// The info hash is the SHA-1 of the info dictionary as written in the file.
	info := raw[bytes.Index(raw, []byte("4:info"))+len("4:info") : len(raw)-1]
	ih := sha1.Sum(info)
	if hex.EncodeToString(ih[:]) != d.InfoHash {
		t.Errorf("info hash %s, of the bytes %x", d.InfoHash, ih)
	}
}

func TestDescribeKnown(t *testing.T) {
	want, path := artifactFile(t, randomBytes(3*minPiece+1, 21))
	got, err := DescribeKnown(t.Context(), path, want.Name, want.SHA256)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and error %v, want %+v", got, err, want)
	}
	if _, err := DescribeKnown(t.Context(), path, want.Name, "abc"); !errors.Is(err, ErrDescriptor) {
		t.Errorf("a wrong hash: %v", err)
	}
}

func TestPieceLength(t *testing.T) {
	const k, m, g = 1 << 10, 1 << 20, 1 << 30
	for _, c := range []struct{ size, want int64 }{
		{1, 32 * k},
		{20 * m, 32 * k},
		{100 * m, 128 * k},
		{200 * m, 256 * k},
		{851 * m, m},
		{g, m},
		{2 * g, 2 * m},
		{4 * g, 4 * m},
		{5 * g, 4 * m},
		{20 * g, 16 * m},
		{100 * g, 64 * m},
	} {
		if got := pieceLength(c.size); got != c.want {
			t.Errorf("pieceLength(%d) = %d KiB, want %d KiB", c.size, got/k, c.want/k)
		}
	}
}

func TestValidateRefuses(t *testing.T) {
	good, _ := artifactFile(t, randomBytes(3*minPiece, 22))
	if err := good.Validate(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		change func(*Descriptor)
		want   string
	}{
		{"no name", func(d *Descriptor) { d.Name = "" }, "not a file name"},
		{"path as name", func(d *Descriptor) { d.Name = "../etc/passwd" }, "not a file name"},
		{"parent as name", func(d *Descriptor) { d.Name = ".." }, "not a file name"},
		{"binary name", func(d *Descriptor) { d.Name = "\xff" }, "not a file name"},
		{"another name", func(d *Descriptor) { d.Name = "other" }, "damaged"},
		{"no size", func(d *Descriptor) { d.Size = 0 }, "size"},
		{"huge size", func(d *Descriptor) { d.Size = 1 << 62 }, "pieces"},
		{"size of more pieces", func(d *Descriptor) { d.Size++ }, "bytes of piece hashes"},
		{"size within the last piece", func(d *Descriptor) { d.Size-- }, "damaged"},
		{"no piece length", func(d *Descriptor) { d.PieceLength = 0 }, "power of two"},
		{"odd piece length", func(d *Descriptor) { d.PieceLength-- }, "power of two"},
		{"huge piece length", func(d *Descriptor) { d.PieceLength = 1 << 40 }, "power of two"},
		{"a piece hash cut", func(d *Descriptor) { d.Pieces = d.Pieces[:len(d.Pieces)-1] }, "bytes of piece hashes"},
		{"a bit in a piece hash", func(d *Descriptor) { d.Pieces = bytes.Clone(d.Pieces); d.Pieces[25] ^= 4 }, "damaged"},
		{"sha256 cut", func(d *Descriptor) { d.SHA256 = d.SHA256[1:] }, "64 lower-case hex digits"},
		{"sha256 in capitals", func(d *Descriptor) { d.SHA256 = "A" + d.SHA256[1:] }, "64 lower-case hex digits"},
		{"another sha256", func(d *Descriptor) { d.SHA256 = strings.Repeat("0", 64) }, "damaged"},
		{"a bit in a strong hash", func(d *Descriptor) { d.PiecesBLAKE3 = bytes.Clone(d.PiecesBLAKE3); d.PiecesBLAKE3[40] ^= 4 }, "damaged"},
		{"strong hashes cut", func(d *Descriptor) { d.PiecesBLAKE3 = d.PiecesBLAKE3[:40] }, "damaged"},
		{"no info hash", func(d *Descriptor) { d.InfoHash = "" }, "damaged"},
		{"empty", func(d *Descriptor) { *d = Descriptor{} }, "not a file name"},
	} {
		d := good
		c.change(&d)
		err := d.Validate()
		if !errors.Is(err, ErrDescriptor) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
		if _, err := d.Torrent(nil, nil); !errors.Is(err, ErrDescriptor) {
			t.Errorf("%s: a torrent was written: %v", c.name, err)
		}
	}
}

func TestDescribeRefuses(t *testing.T) {
	dir := t.TempDir()
	empty, full := filepath.Join(dir, "empty"), filepath.Join(dir, "full")
	for path, data := range map[string]string{empty: "", full: "x"} {
		if err := os.WriteFile(path, []byte(data), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		name, path, as, want string
		ctx                  context.Context
	}{
		{"missing", filepath.Join(dir, "none"), "a", "no such file", t.Context()},
		{"empty", empty, "a", "not a file with content", t.Context()},
		{"directory", dir, "a", "not a file with content", t.Context()},
		{"bad name", full, "a/b", "not a file name", t.Context()},
		{"context ended", full, "a", "context canceled", ended},
	} {
		if _, err := Describe(c.ctx, c.path, c.as); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// A file that becomes shorter during Describe is an error.
func TestDescribeChangingFile(t *testing.T) {
	d := Descriptor{Name: "a", Size: minPiece + 2, PieceLength: minPiece}
	if err := d.hash(t.Context(), bytes.NewReader(make([]byte, minPiece+1))); err == nil || !strings.Contains(err.Error(), "became shorter") {
		t.Error(err)
	}
}
