package artifact_test

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/image/artifact"
	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/test/imagetest"
)

// artifactOf creates an artifact from any tar, without Pack.
func artifactOf(t testing.TB, tarBytes []byte) []byte {
	t.Helper()
	enc, err := zstd.NewWriter(nil)
	must(t, err)
	var out []byte
	for rest := tarBytes; len(rest) > 0; {
		n := min(len(rest), 4<<20)
		frame := enc.EncodeAll(rest[:n], nil)
		for _, word := range []int{0x184D2A50, 4, len(frame)} {
			out = binary.LittleEndian.AppendUint32(out, uint32(word))
		}
		out, rest = append(out, frame...), rest[n:]
	}
	for _, word := range []int{0x184D2A5E, 0} {
		out = binary.LittleEndian.AppendUint32(out, uint32(word))
	}
	return out
}

func tarOf(t testing.TB, headers ...tar.Header) []byte {
	t.Helper()
	var b bytes.Buffer
	tw := tar.NewWriter(&b)
	for _, h := range headers {
		h.Mode = 0o644
		content := "content"
		if h.Typeflag == tar.TypeReg {
			h.Size = int64(len(content))
		}
		must(t, tw.WriteHeader(&h))
		if h.Typeflag == tar.TypeReg {
			_, err := tw.Write([]byte(content))
			must(t, err)
		}
	}
	must(t, tw.Close())
	return b.Bytes()
}

func TestUnpackStaysInDestination(t *testing.T) {
	dir := func(name string) tar.Header { return tar.Header{Typeflag: tar.TypeDir, Name: name} }
	reg := func(name string) tar.Header { return tar.Header{Typeflag: tar.TypeReg, Name: name} }
	sym := func(name, to string) tar.Header {
		return tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: to}
	}
	hard := func(name, to string) tar.Header {
		return tar.Header{Typeflag: tar.TypeLink, Name: name, Linkname: to}
	}
	tests := map[string]struct {
		entries []tar.Header
		want    string
	}{
		"parent":                      {[]tar.Header{reg("../evil")}, "leads out"},
		"parent in the middle":        {[]tar.Header{dir("a/"), reg("a/../../evil")}, "leads out"},
		"absolute":                    {[]tar.Header{reg("/OUTSIDE/evil")}, "leads out"},
		"parent directory":            {[]tar.Header{dir("../")}, "leads out"},
		"through an absolute link":    {[]tar.Header{sym("a", "/OUTSIDE"), reg("a/evil")}, "open 'a': not a directory"},
		"through a relative link":     {[]tar.Header{sym("a", "../outside"), reg("a/evil")}, "open 'a': not a directory"},
		"a large file through a link": {[]tar.Header{sym("a", "../outside"), sym("a/evil", "x")}, "open 'a': not a directory"},
		"a directory over a link":     {[]tar.Header{sym("a", "../outside"), dir("a/"), reg("a/evil")}, "a/: not a directory"},
		"a link over a directory":     {[]tar.Header{dir("a/"), sym("a", "../outside"), reg("a/evil")}, "a: replace the existing file"},
		"a file over a link":          {[]tar.Header{sym("evil", "../outside/evil"), reg("evil")}, ""},
		"a hard link from outside":    {[]tar.Header{hard("a", "../outside/secret")}, "leads out"},
		"a hard link by a link":       {[]tar.Header{sym("l", "../outside"), hard("a", "l/secret")}, "open 'l': not a directory"},
		"a hard link to a link":       {[]tar.Header{sym("l", "../outside/secret"), hard("a", "l")}, ""},
		"a hard link out":             {[]tar.Header{reg("a"), hard("../outside/evil", "a")}, "leads out"},
		"the top as a file":           {[]tar.Header{reg(".")}, "replace the existing file"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			base := t.TempDir()
			outside, dest := filepath.Join(base, "outside"), filepath.Join(base, "dest")
			must(t, os.Mkdir(outside, 0o755))
			must(t, os.Mkdir(dest, 0o755))
			must(t, os.WriteFile(filepath.Join(outside, "secret"), []byte("secret"), 0o600))
			for i := range tt.entries {
				tt.entries[i].Name = strings.Replace(tt.entries[i].Name, "/OUTSIDE", outside, 1)
				tt.entries[i].Linkname = strings.Replace(tt.entries[i].Linkname, "/OUTSIDE", outside, 1)
			}
			before := imagetest.Look(t, outside)
			_, err := artifact.Unpack(t.Context(), bytes.NewReader(artifactOf(t, tarOf(t, tt.entries...))), dest,
				artifact.UnpackOptions{Unprivileged: true})
			if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
			if after := imagetest.Look(t, outside); fmt.Sprint(after) != fmt.Sprint(before) {
				t.Errorf("outside changed:\n%v\n%v", before, after)
			}
			if _, err := os.Lstat(filepath.Join(base, "evil")); err == nil {
				t.Error("a file was created beside the destination")
			}
		})
	}
}

// randomTree creates files that do not compress, so the artifact has several frames.
func randomTree(t testing.TB) string {
	tree := t.TempDir()
	source := rand.NewChaCha8([32]byte{})
	rng := rand.New(source)
	for i := range 20 {
		b := make([]byte, rng.IntN(700_000))
		_, _ = source.Read(b) // never fails
		must(t, os.WriteFile(filepath.Join(tree, fmt.Sprint("f", i)), b, 0o644))
	}
	return tree
}

func TestUnpackRefusesTruncatedAndCorrupt(t *testing.T) {
	encoded, _ := imagetest.Pack(t, randomTree(t))
	opts := artifact.UnpackOptions{Unprivileged: true}
	refuse := func(what string, b []byte, want string) {
		t.Helper()
		_, err := artifact.Unpack(t.Context(), bytes.NewReader(b), t.TempDir(), opts)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", what, err, want)
		}
	}
	lengths := []int{0, 1, 11, 12, 13, len(encoded) / 2, len(encoded) - 9, len(encoded) - 8, len(encoded) - 1}
	for at := 0; binary.LittleEndian.Uint32(encoded[at:]) == 0x184D2A50; { // every border between frames
		lengths = append(lengths, at)
		at += 12 + int(binary.LittleEndian.Uint32(encoded[at+8:]))
	}
	for _, n := range lengths {
		refuse(fmt.Sprintf("cut to %d of %d bytes", n, len(encoded)), encoded[:n], "truncated")
	}
	refuse("longer", append(bytes.Clone(encoded), 0), "data after the trailer")
	refuse("a script", []byte("#!/bin/sh -- not an artifact"), "a frame starts with")
	rng := rand.New(rand.NewPCG(3, 4))
	for range 25 {
		b := bytes.Clone(encoded)
		at := rng.IntN(len(b))
		b[at] ^= byte(1 << rng.IntN(8))
		if at >= 4 && at < 8 {
			continue
		}
		refuse(fmt.Sprintf("a bit flipped at %d", at), b, "artifact is")
	}
	// One frame is missing between valid frames.
	second := 12 + int(binary.LittleEndian.Uint32(encoded[8:]))
	third := second + 12 + int(binary.LittleEndian.Uint32(encoded[second+8:]))
	refuse("a frame left out", append(bytes.Clone(encoded[:second]), encoded[third:]...), "artifact is")

	broken := errors.New("the network is down")
	_, err := artifact.Unpack(t.Context(), iotest.ErrReader(broken), t.TempDir(), opts)
	if !errors.Is(err, broken) {
		t.Errorf("got %v, want the reader's error", err)
	}
	if _, err := artifact.Unpack(t.Context(), iotest.HalfReader(bytes.NewReader(encoded)), t.TempDir(), opts); err != nil {
		t.Errorf("in small pieces: %v", err)
	}
}

// The frames are valid, but the tar inside is truncated.
func TestUnpackRefusesATarCutInside(t *testing.T) {
	whole := tarOf(t, tar.Header{Typeflag: tar.TypeReg, Name: "a"}, tar.Header{Typeflag: tar.TypeReg, Name: "b"})
	for _, n := range []int{100, 512, 515, 1024 + 512, 1024 + 515} {
		_, err := artifact.Unpack(t.Context(), bytes.NewReader(artifactOf(t, whole[:n])), t.TempDir(), artifact.UnpackOptions{Unprivileged: true})
		if err == nil {
			t.Errorf("a tar truncated to %d bytes was accepted", n)
		}
	}
}

func TestUnpackToAFullDisk(t *testing.T) {
	needRoot(t)
	encoded, _ := imagetest.Pack(t, randomTree(t))
	dest := t.TempDir()
	must(t, unix.Mount("tmpfs", dest, "tmpfs", 0, "size=2m"))
	t.Cleanup(func() { must(t, unix.Unmount(dest, 0)) })
	_, err := artifact.Unpack(t.Context(), bytes.NewReader(encoded), dest, artifact.UnpackOptions{})
	if !errors.Is(err, unix.ENOSPC) || !strings.Contains(err.Error(), dest) || !strings.Contains(err.Error(), " bytes") {
		t.Errorf("got %v, want no space, the path and the number of bytes", err)
	}
}

// An error must end a blocked Read of the source.
func TestUnpackEndsBlockedRead(t *testing.T) {
	needRoot(t)
	encoded, _ := imagetest.Pack(t, randomTree(t))
	full := t.TempDir()
	must(t, unix.Mount("tmpfs", full, "tmpfs", 0, "size=1m"))
	t.Cleanup(func() { must(t, unix.Unmount(full, 0)) })
	// stalled returns a source that lacks its end, and calls then when the rest has been read.
	stalled := func(then func()) io.Reader {
		r, w := io.Pipe()
		go func() {
			if _, err := w.Write(encoded[:len(encoded)-20]); err == nil {
				then()
			}
		}()
		return r
	}
	if _, err := artifact.Unpack(t.Context(), stalled(func() {}), full, artifact.UnpackOptions{}); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("on a full disk: got %v, want %v", err, unix.ENOSPC)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := artifact.Unpack(ctx, stalled(cancel), t.TempDir(), artifact.UnpackOptions{}); !errors.Is(err, context.Canceled) {
		t.Errorf("after a cancellation: got %v, want %v", err, context.Canceled)
	}
}

// ramfs has no extended attributes. Lost attributes are counted and are not an error.
func TestUnpackCountsLostAttributes(t *testing.T) {
	tree := imagetest.EveryKind(t)
	must(t, os.Remove(filepath.Join(tree, "a/lastlog")))
	encoded, _ := imagetest.Pack(t, tree)
	dest := t.TempDir()
	must(t, unix.Mount("ramfs", dest, "ramfs", 0, ""))
	t.Cleanup(func() { must(t, unix.Unmount(dest, 0)) })
	sum, err := artifact.Unpack(t.Context(), bytes.NewReader(encoded), dest, artifact.UnpackOptions{})
	if err != nil || sum.LostXattrs == 0 {
		t.Errorf("got %v and %d lost attributes", err, sum.LostXattrs)
	}
}

func TestPackUnpackRandomTrees(t *testing.T) {
	needRoot(t)
	name := rapid.StringMatching(`[-a-zA-Z0-9._ =%\\\n\x80-\xff]{1,60}`).Filter(func(s string) bool { return s != "." && s != ".." })
	rapid.Check(t, func(rt *rapid.T) {
		base, err := os.MkdirTemp(t.TempDir(), "")
		must(t, err)
		defer os.RemoveAll(base)
		tree, dest := filepath.Join(base, "tree"), filepath.Join(base, "dest")
		must(t, os.Mkdir(tree, 0o755))
		must(t, os.Mkdir(dest, 0o755))
		dirs, files := []string{tree}, []string{}
		for range rapid.IntRange(0, 40).Draw(rt, "entries") {
			path := filepath.Join(rapid.SampledFrom(dirs).Draw(rt, "in"), name.Draw(rt, "name"))
			if _, err := os.Lstat(path); err == nil {
				continue
			}
			switch kind := rapid.IntRange(0, 5).Draw(rt, "kind"); {
			case kind == 0:
				must(t, os.Mkdir(path, 0o755))
				dirs = append(dirs, path)
			case kind == 1:
				must(t, os.Symlink(name.Draw(rt, "target"), path))
			case kind == 2 && len(files) > 0:
				must(t, os.Link(rapid.SampledFrom(files).Draw(rt, "twin"), path))
				continue
			case kind == 3:
				size := rapid.Int64Range(0, 1<<20).Draw(rt, "size")
				pieces := map[int64]string{}
				for range rapid.IntRange(0, 4).Draw(rt, "pieces") {
					if size > 1 {
						pieces[rapid.Int64Range(0, size-1).Draw(rt, "at")] = "!"
					}
				}
				imagetest.Sparse(t, path, size, pieces)
			default:
				b := bytes.Repeat(rapid.SliceOfN(rapid.Byte(), 0, 2000).Draw(rt, "content"), rapid.IntRange(1, 300).Draw(rt, "times"))
				must(t, os.WriteFile(path, b, 0o644))
				files = append(files, path)
				must(t, unix.Chmod(path, rapid.Uint32Range(0, 0o7777).Draw(rt, "mode")))
			}
			times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, {
				Sec:  rapid.Int64Range(-1<<31, 1<<33).Draw(rt, "sec"),
				Nsec: rapid.Int64Range(0, 999_999_999).Draw(rt, "nsec"),
			}}
			must(t, unix.UtimesNanoAt(unix.AT_FDCWD, path, times, unix.AT_SYMLINK_NOFOLLOW))
		}
		encoded, packed := imagetest.Pack(t, tree)
		unpacked, err := artifact.Unpack(t.Context(), bytes.NewReader(encoded), dest, artifact.UnpackOptions{})
		if err != nil || packed != unpacked {
			rt.Fatalf("%v: %+v and %+v", err, packed, unpacked)
		}
		imagetest.SameTree(t, tree, dest)
		if t.Failed() {
			rt.FailNow()
		}
	})
}
