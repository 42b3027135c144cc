// Package release takes the source of a release from the history of the repository, and builds its programs.
package release

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Release is a released commit with its newest format.
type Release struct {
	Commit string
	Format int
}

// All has the releases whose data directories this source opens, the oldest first. The data of e94f7f4, which is older still,
// arrives through a backup.
var All = []Release{{"033978d", 1}, {"0b8a2b7", 8}, {"6c9c6288", 9}, {"c251b9e7", 10}, {"cf4eb6f9", 11}}

// Newest returns the last release. Its heads are upgraded one at a time, and only the soak builds the programs of another release.
func Newest() Release { return All[len(All)-1] }

// Older returns the releases before the newest one.
func Older() []Release { return All[:len(All)-1] }

// InParallel runs a parallel subtest for each of the releases, and makes t parallel too. It is for tests that mostly wait.
func InParallel(t *testing.T, releases []Release, test func(t *testing.T, r Release)) {
	t.Helper()
	t.Parallel()
	for _, r := range releases {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// Root returns the root directory of the present source.
func Root(tb testing.TB) string {
	tb.Helper()
	return filepath.Dir(Run(tb, ".", "go", "env", "GOMOD"))
}

// Source returns a directory with the source of a commit. Tests share the directory, and must not change it.
func Source(tb testing.TB, commit string) string {
	tb.Helper()
	return cached(tb, commit, func(dir string) {
		root, archive := Root(tb), filepath.Join(tb.TempDir(), "source.tar")
		if exec.CommandContext(tb.Context(), "git", "-C", root, "cat-file", "-e", commit).Run() != nil {
			tb.Fatalf("the test needs commit %s: use a clone with the whole history (git fetch --unshallow)", commit)
		}
		Run(tb, root, "git", "archive", "-o", archive, commit)
		Run(tb, dir, "tar", "-xf", archive)
	})
}

// withoutSelfChecks is a file for package main that postpones the checks of the BitTorrent library for 2^62 calls. Before 2.1.0,
// such a check crashes a head by chance, if the last piece of an image arrives by HTTP. A release cannot be corrected, and
// TestRequestedPieceArrivesOtherwise in package swarm covers the present source.
const withoutSelfChecks = `package main

import (
	"sync/atomic"
	_ "unsafe"
)

//go:linkname selfChecks github.com/anacrolix/torrent/internal/amortize.global
var selfChecks struct {
	calls    atomic.Int64
	exponent atomic.Int32
}

func init() { selfChecks.exponent.Store(62) }
`

// Programs returns a directory with luna and luna-install of a commit. The version of the programs is the commit.
func Programs(tb testing.TB, commit string) string {
	tb.Helper()
	return cached(tb, commit+"-programs", func(dir string) {
		source := Source(tb, commit)
		overlay := Overlay(tb, source, map[string]string{"cmd/luna/selfchecks.go": withoutSelfChecks, "cmd/luna-install/selfchecks.go": withoutSelfChecks})
		Run(tb, source, "go", "build", "-trimpath", "-buildvcs=false", "-overlay", overlay, "-ldflags", "-s -w -X main.version="+commit, "-o", dir, "./cmd/...")
	})
}

// Overlay returns the argument of "go build -overlay" that replaces or adds files below root.
func Overlay(tb testing.TB, root string, files map[string]string) string {
	tb.Helper()
	dir := tb.TempDir()
	write := func(name string, content []byte) string {
		file := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(file, content, 0o644); err != nil {
			tb.Fatal(err)
		}
		return file
	}
	replace := map[string]string{}
	for name, text := range files {
		replace[filepath.Join(root, name)] = write(name, []byte(text))
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		tb.Fatal(err)
	}
	return write("overlay.json", list)
}

// Result returns the path of a file that is made from a commit, such as an analysis. If the cache lacks the file, write creates it.
// The key must contain everything else that the result depends on, such as the version of a tool.
func Result(tb testing.TB, commit, key string, write func(file string)) string {
	tb.Helper()
	name := fmt.Sprintf("%s-%.8x", commit, sha256.Sum256([]byte(key)))
	dir := cached(tb, name, func(dir string) { write(filepath.Join(dir, "result")) })
	return filepath.Join(dir, "result")
}

// cached returns a directory in the cache of the user. If the directory is missing, fill writes the content.
func cached(tb testing.TB, name string, fill func(dir string)) string {
	tb.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		tb.Fatal(err)
	}
	dir := filepath.Join(cache, "luna-releases", name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		tb.Fatal(err)
	}
	incomplete, err := os.MkdirTemp(filepath.Dir(dir), "incomplete")
	if err != nil {
		tb.Fatal(err)
	}
	defer os.RemoveAll(incomplete)
	fill(incomplete)
	if err := os.Rename(incomplete, dir); err != nil && !os.IsExist(err) { // a parallel test can be faster
		tb.Fatal(err)
	}
	return dir
}

// Run runs a command in a directory, and returns the trimmed output. The command must succeed. Go builds static
// programs.
func Run(tb testing.TB, dir string, argv ...string) string {
	tb.Helper()
	cmd := exec.CommandContext(tb.Context(), argv[0], argv[1:]...)
	var errs bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &errs
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0", "GOGC=400") // compiles faster
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("%s: %v\n%s%s", strings.Join(argv, " "), err, out, &errs)
	}
	return strings.TrimSpace(string(out))
}
