// Package labtest creates labs for tests. A lab is closed at the end of the test. If the test has failed, the last
// lines of the logs are printed.
//
// The functions are not in package lab, because the demo uses package lab without package testing.
package labtest

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
)

// New creates a lab for a test. The test is skipped if the user is not root, and fails if programs are missing.
func New(tb testing.TB, name string) *lab.Lab {
	tb.Helper()
	RequireRoot(tb)
	l, err := lab.New(tb.Context(), tb.TempDir(), name)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := l.Close(); err != nil {
			tb.Error(err)
		}
		if tb.Failed() {
			showLogs(tb, l.Dir())
		}
	})
	return l
}

// RequireRoot skips the test if the user is not root.
func RequireRoot(tb testing.TB) {
	tb.Helper()
	if os.Geteuid() != 0 {
		tb.Skip("needs root: makes network namespaces and starts emulated machines in them")
	}
}

// Context returns the context of the test with a timeout.
func Context(tb testing.TB, timeout time.Duration) context.Context {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), timeout)
	tb.Cleanup(cancel)
	return ctx
}

// Log returns a logger that writes to the log of the test.
func Log(tb testing.TB) *slog.Logger {
	tb.Helper()
	return slog.New(slog.NewTextHandler(tb.Output(), nil))
}

// showLogs prints the last lines of the logs and consoles in the directory.
func showLogs(tb testing.TB, dir string) {
	tb.Helper()
	for _, pattern := range []string{"*.log", "*.console"} {
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			tb.Error(err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				tb.Error(err)
				continue
			}
			tb.Logf("end of %s:\n%s", filepath.Base(path), endOfLog(string(text)))
		}
	}
}

// endOfLog returns the last lines of a log. After a crash of a Go program, it returns the reason and the top of the stack instead.
func endOfLog(text string) string {
	const shown = 30
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	crash := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
	})
	if crash >= 0 {
		return strings.Join(lines[crash:min(crash+2*shown, len(lines))], "\n")
	}
	return strings.Join(lines[max(0, len(lines)-shown):], "\n")
}

// Tree returns the Debian tree, see [lab.DebianTree].
func Tree(tb testing.TB) string {
	tb.Helper()
	RequireRoot(tb)
	root, err := lab.DebianTree(tb.Context(), Log(tb))
	if err != nil {
		tb.Fatal(err)
	}
	return root
}

// HeadTree returns the tree for containers, see [lab.HeadTree].
func HeadTree(tb testing.TB) string {
	tb.Helper()
	RequireRoot(tb)
	root, err := lab.HeadTree(tb.Context(), Log(tb))
	if err != nil {
		tb.Fatal(err)
	}
	return root
}

// CopyTree returns a copy of a tree, which the test can change. The copy is removed at the end of the test.
func CopyTree(tb testing.TB, tree string) string {
	tb.Helper()
	root := filepath.Join(tb.TempDir(), "tree")
	if out, err := exec.CommandContext(tb.Context(), "cp", "-a", "--reflink=auto", tree, root).CombinedOutput(); err != nil {
		tb.Fatalf("copy %s: %v: %s", tree, err, out)
	}
	return root
}
