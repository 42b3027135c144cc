package squashfs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/test/imagetest"
)

var must = imagetest.Must

// noise returns incompressible bytes.
func noise(seed, size int) string {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(b)
	return string(b)
}

// text returns bytes that compress well.
func text(seed, size int) string {
	const line = 1000
	return strings.Repeat(noise(seed, line), size/line+1)[:size]
}

// head has a tree and a store.
type head struct {
	t           *testing.T
	tree, dir   string
	image       string
	withZstd    bool
	all, last   int    // blocks of data that the first and the last build have compressed
	first, made string // hashes of the first and of the last squashfs
}

// newHead returns a head that has built a tree with fragments, and with compressible and incompressible blocks.
func newHead(t *testing.T, withZstd bool) *head {
	t.Helper()
	h := &head{t: t, tree: t.TempDir(), dir: t.TempDir(), image: "compute", withZstd: withZstd}
	files := map[string]string{"large/text": text(200, 5*blockSize+100), "large/noise": noise(201, 3*blockSize+100)}
	for i := range 60 {
		files[fmt.Sprintf("small/%02d", i)] = text(i, i*7919%90_000)
	}
	imagetest.Write(t, h.tree, files)
	h.build()
	h.all = h.last
	h.first = h.made
	return h
}

// store opens the store anew, as after a restart.
func (h *head) store() *artifact.Store {
	h.t.Helper()
	s, err := artifact.Open(filepath.Join(h.dir, "store"))
	must(h.t, err)
	return s
}

func (h *head) compressor() compressor {
	h.t.Helper()
	z, err := newCompressor(h.withZstd)
	must(h.t, err)
	return z
}

// shell runs a script in the directory that contains the store. The tree is $0.
func (h *head) shell(script string) {
	h.t.Helper()
	imagetest.Run(h.t, "sh", "-ec", `cd "$1"; `+script, h.tree, h.dir)
}

// build stores the squashfs of the tree, and compares it with the result of a conversion without a cache.
func (h *head) build() {
	h.t.Helper()
	tar, _ := imagetest.Pack(h.t, h.tree)
	z := h.compressor()
	compress := z.compress
	var blocks atomic.Int32
	z.compress = func(b []byte) []byte {
		if len(b) > metadataSize {
			blocks.Add(1)
		}
		return compress(b)
	}
	s := h.store()
	sum, err := store(h.t.Context(), bytes.NewReader(tar), s, h.image, z)
	must(h.t, err)
	h.made = sum
	h.last = int(blocks.Load())
	complete, err := os.Create(filepath.Join(h.t.TempDir(), "complete"))
	must(h.t, err)
	defer complete.Close()
	must(h.t, Convert(h.t.Context(), bytes.NewReader(tar), complete, h.withZstd))
	imagetest.Run(h.t, "cmp", complete.Name(), s.Path(sum))
}

// wantBuild builds the tree, and verifies the number of blocks that are compressed.
func (h *head) wantBuild(after string, least, most int) {
	h.t.Helper()
	h.build()
	if h.last < least || h.last > most {
		h.t.Errorf("after %s, %d of %d blocks are compressed, want %d to %d", after, h.last, h.all, least, most)
	}
}

func TestSmallChangesCompressLittle(t *testing.T) {
	for name, withZstd := range map[string]bool{"zstd": true, "zlib": false} {
		t.Run(name, func(t *testing.T) {
			h := newHead(t, withZstd)
			h.wantBuild("no change", 0, 0)
			for _, tt := range []struct {
				change      string
				least, most int
			}{
				{"chmod 600 small/10; mv large/noise large/renamed", 0, 0},
				{"echo hello >small/20a", 1, 1},
				{"seq 15000 >small/30a", 1, 4},
				{"rm small/41", 1, 4},
				{"printf X | dd of=large/text conv=notrunc bs=1 seek=200000", 1, 1},
				{"cp large/renamed large/copy", 0, 0},
			} {
				h.shell(`cd "$0"; ` + tt.change)
				h.wantBuild(tt.change, tt.least, tt.most)
			}
		})
	}
}

func TestStoreSurvivesDamage(t *testing.T) {
	const one, some, all = "one", "some", "all"
	for name, tt := range map[string]struct{ damage, compressed string }{
		"squashfs changed":   {"printf damage | dd of=$(echo store/*) conv=notrunc bs=1 seek=200", one},
		"squashfs truncated": {"truncate -s 200000 store/*", some},
		"squashfs empty":     {"truncate -s 0 store/*", all},
		"squashfs missing":   {"rm store/*", all},
		"index changed":      {"printf damage | dd of=$(echo store.index/blocks/*) conv=notrunc bs=1 seek=200", all},
		"index truncated":    {"truncate -s -48 store.index/blocks/*", all},
		"index empty":        {"truncate -s 0 store.index/blocks/*", all},
		"index missing":      {"rm -r store.index", all},
		"no directory":       {"rm -r store.index; touch store.index", all},
		"index of another":   {"f=$(echo store/*); mv $f store/$(printf %064d 0); cd store.index/blocks; i=$(ls); mv $i $(printf %064d 0)-${i#*-}", all},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHead(t, true)
			h.shell(tt.damage)
			h.shell(`chmod 600 "$0"/small/10`)
			want := map[string][2]int{one: {1, 1}, some: {2, h.all - 1}, all: {h.all, h.all}}[tt.compressed]
			h.wantBuild("the damage", want[0], want[1])
			s := h.store()
			sums, err := s.List()
			must(t, err)
			for _, sum := range sums {
				must(t, s.Remove(sum))
			}
			if left := imagetest.Run(t, "find", h.dir, "-mindepth", "2", "-type", "f"); left != "" {
				t.Errorf("left behind: %s", left)
			}
		})
	}
}

func TestStoreCopiesNoBlockOfAnotherCompressor(t *testing.T) {
	h := newHead(t, true)
	h.withZstd = false
	h.wantBuild("a build with zstd", h.all, h.all)

	h.shell("rm -r store store.index")
	tar, _ := imagetest.Pack(t, h.tree)
	otherLevel := compressor{h.compressor().id, "zlib with level 0", bytes.Clone}
	_, err := store(t.Context(), bytes.NewReader(tar), h.store(), h.image, otherLevel)
	must(t, err)
	h.wantBuild("a build with another level", h.all, h.all)
}

func TestStoreAfterAnInterruption(t *testing.T) {
	h := newHead(t, true)
	h.shell(`echo hello >"$0"/small/20a`)
	tar, _ := imagetest.Pack(t, h.tree)
	files := func() string { return imagetest.Run(t, "find", h.dir, "-type", "f", "-printf", "%p %s %T@\n") }
	before := files()
	broken := errors.New("broken")
	half := io.MultiReader(bytes.NewReader(tar[:len(tar)/2]), iotest.ErrReader(broken))
	if _, err := Store(t.Context(), half, h.store(), h.image, true); !errors.Is(err, broken) {
		t.Errorf("with half of the tar: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Store(ctx, bytes.NewReader(tar), h.store(), h.image, true); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	if after := files(); after != before {
		t.Errorf("the files were\n%s\nand are\n%s", before, after)
	}
	h.wantBuild("failed builds", 1, 1)

	// A power cut leaves a draft, or a squashfs without its index.
	h.shell("head -c 100000 store/" + h.made + " >store/draft-1; rm store.index/blocks/" + h.made + "-*")
	h.wantBuild("a power cut", 1, 1)
}

func TestStoreAfterARollback(t *testing.T) {
	h := newHead(t, true)
	h.shell(`cp -a "$0" saved; rm -r "$0"/large`)
	h.build()
	h.tree = filepath.Join(h.dir, "saved")
	h.wantBuild("a rollback", 0, 0)
	if h.made != h.first {
		t.Errorf("the first tree gives %s, and gave %s", h.made, h.first)
	}
}

func TestStoreForARenamedOrClonedImage(t *testing.T) {
	h := newHead(t, true)
	h.image = "renamed"
	h.wantBuild("a new name", 0, 0)
	h.shell(`cp -a "$0" clone; echo hello >clone/small/20a`)
	h.image = "clone"
	h.tree = filepath.Join(h.dir, "clone")
	h.wantBuild("a change of a clone", 1, 1)
}

// Another head has the artifacts, but no indexes. The first head does not know the blocks of the other one.
func TestStoreOnAnotherHead(t *testing.T) {
	h := newHead(t, true)
	other := *h
	other.dir = t.TempDir()
	other.shell("cp -r '" + h.dir + `'/store .; echo hello >"$0"/small/20a`)
	other.wantBuild("a download", h.all, h.all)
	h.shell("cp '" + other.dir + "'/store/* store")
	h.wantBuild("a build on another head", 1, 1)
	if h.made != other.made {
		t.Errorf("the heads have built %s and %s", h.made, other.made)
	}
}
