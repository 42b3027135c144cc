package artifact

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// text returns lines that compress to about a half, and that compress fast.
func text(seed uint64, size int) []byte {
	rng, b := rand.New(rand.NewPCG(seed, 0)), make([]byte, 0, size+10_000)
	line := strings.Repeat(" is a line of the file\n", 180)
	for len(b) < size {
		for range 512 { // the compressor takes larger steps in a long run without matches
			b = binary.LittleEndian.AppendUint64(b, rng.Uint64())
		}
		b = append(b, line...)
	}
	return b[:size]
}

// system returns a tree of 25 MB with many small files and two large files.
func system(t *testing.T) string {
	tree := t.TempDir()
	for i := range 750 {
		path := filepath.Join(tree, fmt.Sprintf("d%02d/f%04d", i/50, i))
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, text(uint64(i), i*7919%32_000), 0o644))
	}
	check(t, os.WriteFile(filepath.Join(tree, "d10/large"), text(1e6, 2<<20), 0o644))
	check(t, os.WriteFile(filepath.Join(tree, "d12/huge"), text(2e6, 12<<20), 0o644))
	return tree
}

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// settle waits until a pack can rely on the change times of all files.
func settle(t *testing.T, tree string) {
	t.Helper()
	r, err := openRoot(tree)
	check(t, err)
	defer r.close()
	entries, err := r.scan(t.Context())
	check(t, err)
	for slices.ContainsFunc(entries, func(e entry) bool { return !e.settled(time.Now()) }) {
		time.Sleep(time.Millisecond)
	}
}

// repack packs a tree into a store that it opens anew, and compares the result with a pack without a store. It returns the
// artifact, the bytes of the files that were read, and the bytes of the frames that were compressed.
func repack(t *testing.T, dir, tree string) (sum Summary, read, compressed int64) {
	t.Helper()
	settle(t, tree)
	s, err := Open(dir)
	check(t, err)
	old := s.indexes.earlier("compute")
	defer old.close()
	p := &packer{earlier: old}
	sum, err = s.pack(t.Context(), "compute", tree, p)
	check(t, err)
	samePack(t, s, tree, sum)
	for _, g := range p.groups {
		if !g.reused {
			read += g.Unpacked
		}
		for _, f := range g.frames {
			if _, ok := old.frames[f.Chunk]; !ok {
				compressed += f.Length
			}
		}
	}
	return sum, read, compressed
}

func samePack(t *testing.T, s *Store, tree string, got Summary) {
	t.Helper()
	want, err := Pack(t.Context(), tree, io.Discard, nil)
	check(t, err)
	stored, err := os.ReadFile(s.Path(got.SHA256))
	check(t, err)
	if sum := fmt.Sprintf("%x", sha256.Sum256(stored)); got != want || sum != want.SHA256 {
		t.Fatalf("the store has %+v with the hash %s, but a first pack gives %+v", got, sum, want)
	}
}

// copyTo adds an artifact to another store, with the parts of base. It returns the number of downloaded bytes.
func copyTo(t *testing.T, to, from *Store, sum Summary, base string) (downloaded int64) {
	t.Helper()
	parts, err := from.Parts(t.Context(), sum.SHA256)
	check(t, err)
	a, err := to.Assemble(parts, sum.Packed)
	check(t, err)
	if base != "" {
		check(t, a.Search(t.Context(), base))
	}
	content, err := os.ReadFile(from.Path(sum.SHA256))
	check(t, err)
	check(t, a.Commit(t.Context(), sum.SHA256, func(w io.Writer, offset, length int64) error {
		downloaded += length
		_, err := w.Write(content[offset : offset+length])
		return err
	}))
	if got, err := os.ReadFile(to.Path(sum.SHA256)); err != nil || !bytes.Equal(got, content) {
		t.Fatalf("the copy differs: %v", err)
	}
	return downloaded
}

func TestSmallChangesCostLittle(t *testing.T) {
	t.Parallel()
	tree, dir := system(t), filepath.Join(t.TempDir(), "store")
	first, err := Open(dir)
	check(t, err)
	second, err := Open(t.TempDir())
	check(t, err)
	last, _, _ := repack(t, dir, tree)
	copyTo(t, second, first, last, "")
	const groups, huge, all = 2 * maxGroup, 13 << 20, 1 << 30
	const frames = 3 << 20 // half of the packed size of the huge file
	for _, tt := range []struct {
		name, change string
		read         int64 // at most
	}{
		{"nothing", "", 0},
		{"added", "echo hello >a", groups},
		{"removed", "rm d05/f0260", groups},
		{"grown", "cat d06/f0301 >>d06/f0302", groups},
		{"same size and time", "cp -p d07/f0351 ../t; printf X | dd of=d07/f0351 conv=notrunc; touch -r ../t d07/f0351", groups},
		{"mode and link", "chmod 600 d08/f0401; ln d08/f0402 d08/link", groups},
		{"becomes large", "cat d09/f04* d09/f04* >../t; cat ../t >d09/f0460", groups},
		{"large renamed", "mv d12/huge d13/huge", huge + groups},
		{"large changed", "printf X | dd of=d13/huge conv=notrunc bs=1 seek=3000000", huge},
		{"large shifted", "(echo line; cat d13/huge) >../t; cat ../t >d13/huge", huge},
		{"large grown", "echo line >>d13/huge", huge},
		{"copy of the tree", `cp -a . ../copy; find . -mindepth 1 -delete; cp -a ../copy/. .`, all},
	} {
		shell(t, tree, tt.change)
		sum, read, compressed := repack(t, dir, tree)
		downloaded := copyTo(t, second, first, sum, last.SHA256)
		t.Logf("%s: read %d of %d, compressed %d and downloaded %d of %d", tt.name, read, sum.Unpacked, compressed, downloaded, sum.Packed)
		if unchanged := tt.change == "" || tt.read == all; unchanged != (sum == last) || unchanged && compressed+downloaded > 0 {
			t.Errorf("%s: the artifact was %+v, and is %+v", tt.name, last, sum)
		}
		if read > tt.read && hasChangeTimes(t, tree) || compressed > frames || downloaded > frames {
			t.Errorf("%s costs too much", tt.name)
		}
		last = sum
	}
}

func hasChangeTimes(t *testing.T, tree string) bool {
	r, err := openRoot(tree)
	check(t, err)
	defer r.close()
	return r.hasChangeTimes()
}

// smallSystem returns a tree with several groups.
func smallSystem(t *testing.T) string {
	tree := t.TempDir()
	for i := range 12 {
		check(t, os.WriteFile(filepath.Join(tree, fmt.Sprintf("f%02d", i)), text(uint64(i), i*110_000), 0o644))
	}
	shell(t, tree, "truncate -s 9M sparse; echo end >>sparse; ln f11 link")
	settle(t, tree)
	return tree
}

func TestRebuildSurvivesDamage(t *testing.T) {
	t.Parallel()
	tree := smallSystem(t)
	for name, damage := range map[string]string{
		"artifact changed":   "printf damage | dd of=$(echo store/*) conv=notrunc bs=1 seek=900000",
		"artifact truncated": "truncate -s 900000 store/*",
		"artifact missing":   "rm store/*",
		"index changed":      "printf damage | dd of=$(echo store.index/*) conv=notrunc bs=1 seek=200",
		"index empty":        "truncate -s 0 store.index/*",
		"no directory":       "rm -r store.index; touch store.index",
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s, err := Open(filepath.Join(dir, "store"))
			check(t, err)
			_, err = s.Pack(t.Context(), "compute", tree, nil)
			check(t, err)
			shell(t, dir, damage)
			sum, err := s.Pack(t.Context(), "compute", tree, nil)
			check(t, err)
			samePack(t, s, tree, sum)
			check(t, s.Remove(sum.SHA256))
			if left, _ := filepath.Glob(dir + "/*/*"); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

func TestRebuildOfACloneCompressesNothing(t *testing.T) {
	tree := smallSystem(t)
	s, err := Open(t.TempDir())
	check(t, err)
	_, err = s.Pack(t.Context(), "original", tree, nil)
	check(t, err)
	shell(t, tree, "cp -a . ../clone")
	if _, _, compressed := repack(t, s.dir, tree+"/../clone"); compressed > 0 {
		t.Errorf("compressed %d bytes", compressed)
	}
}

func TestRebuildNoticesAChangeAfterTheScan(t *testing.T) {
	tree := smallSystem(t)
	s, err := Open(t.TempDir())
	check(t, err)
	_, err = s.Pack(t.Context(), "compute", tree, nil)
	check(t, err)
	_, err = s.Pack(t.Context(), "compute", tree, func(_, _ int64) { _ = os.Truncate(filepath.Join(tree, "sparse"), 1) })
	if !errors.Is(err, errChanged) || !strings.Contains(err.Error(), "/sparse: ") {
		t.Errorf("got %v", err)
	}
}

// A second change within the same tick of the clock would have the same change time.
func TestRecentChangeIsNotSettled(t *testing.T) {
	for _, tt := range []struct {
		nsec int64
		age  time.Duration
		want bool
	}{{1, 10 * time.Millisecond, false}, {1, 50 * time.Millisecond, true}, {0, time.Second, false}, {0, 2 * time.Second, true}, {1, -time.Hour, false}} {
		e := entry{stat: unix.Stat_t{Ctim: unix.Timespec{Sec: 1e9, Nsec: tt.nsec}}}
		if got := e.settled(time.Unix(1e9, tt.nsec).Add(tt.age)); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

// The installer of an image can be from any release. Those releases read length frames until the trailer, and decode each
// frame to at most 4 MiB. They split the tar every 4 MiB.
func TestFramesOfOlderReleases(t *testing.T) {
	tree := t.TempDir()
	check(t, os.WriteFile(filepath.Join(tree, "zeros"), make([]byte, 9<<20), 0o644))
	check(t, os.WriteFile(filepath.Join(tree, "text"), text(1, 9<<20), 0o644))
	var packed bytes.Buffer
	_, err := Pack(t.Context(), tree, &packed, nil)
	check(t, err)
	dec, err := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(4<<20))
	check(t, err)
	defer dec.Close()
	const length, trailer = "\x50\x2a\x4d\x18\x04\x00\x00\x00", "\x5e\x2a\x4d\x18\x00\x00\x00\x00"
	var tar, old []byte
	rest := packed.Bytes()
	for bytes.HasPrefix(rest, []byte(length)) {
		end := 12 + binary.LittleEndian.Uint32(rest[8:])
		chunk, err := dec.DecodeAll(rest[12:end], nil)
		check(t, err)
		tar, rest = append(tar, chunk...), rest[end:]
	}
	if string(rest) != trailer {
		t.Fatalf("%d bytes follow the frames", len(rest))
	}
	compress, err := compressor()
	check(t, err)
	for chunk := range slices.Chunk(tar, 4<<20) {
		old = append(old, compress(chunk, make([]byte, 12))...)
	}
	for _, b := range [][]byte{packed.Bytes(), append(old, trailer...)} {
		if sum, err := TarSum(t.Context(), bytes.NewReader(b)); err != nil || sum != fmt.Sprintf("%x", sha256.Sum256(tar)) {
			t.Errorf("TarSum: %s, %v", sum, err)
		}
	}
}

func TestAssemblySurvivesDamage(t *testing.T) {
	tree := smallSystem(t)
	from, err := Open(t.TempDir())
	check(t, err)
	to, err := Open(t.TempDir())
	check(t, err)
	old, _, _ := repack(t, from.dir, tree)
	copyTo(t, to, from, old, "")
	_, err = to.Parts(t.Context(), old.SHA256) // stays in memory
	check(t, err)
	shell(t, to.dir, "cp -p * ../t; printf damage | dd of=$(echo *) conv=notrunc bs=1 seek=2000000; touch -r ../t *")
	shell(t, tree, "echo hello >a")
	sum, _, _ := repack(t, from.dir, tree)
	copyTo(t, to, from, sum, old.SHA256)
	check(t, to.Remove(sum.SHA256))

	parts, err := from.Parts(t.Context(), sum.SHA256)
	check(t, err)
	if int64(len(parts)) > MaxParts(sum.Packed) {
		t.Errorf("the list has %d bytes", len(parts))
	}
	for _, wrong := range []Parts{nil, parts[partSize:], []byte("<html>an error page of a proxy</html>")} {
		if _, err := to.Assemble(wrong, sum.Packed); err == nil {
			t.Errorf("accepted a wrong list of %d bytes", len(wrong))
		}
	}
	a, err := to.Assemble(parts, sum.Packed)
	check(t, err)
	check(t, a.Search(t.Context(), old.SHA256))
	err = a.Commit(t.Context(), sum.SHA256, func(w io.Writer, _, length int64) error {
		_, err := w.Write(make([]byte, length))
		return err
	})
	if left, _ := os.ReadDir(to.dir); !errors.Is(err, ErrMismatch) || len(left) != 1 || to.Writing() {
		t.Errorf("wrong data: got %v and the files %v", err, left)
	}
}
