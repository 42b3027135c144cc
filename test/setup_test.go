package test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// maxOutage is the longest permitted interruption of writes and DHCP after the failure of a head.
const maxOutage = 3 * time.Second

// suspendedTime measures for how long the test machine does not run, for example because the host
// of a virtual machine is busy. The returned function returns the total time since the start. On a
// busy but running machine, timers are only late by some hundredths of a second, so delays up to
// 100 ms do not count.
func suspendedTime(t *testing.T) (sum func() time.Duration) {
	t.Helper()
	const beat, late = 10 * time.Millisecond, 100 * time.Millisecond
	var total atomic.Int64
	tick := time.NewTicker(beat)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for last := time.Now(); t.Context().Err() == nil; {
			now := <-tick.C
			if gap := now.Sub(last); gap > late {
				total.Add(int64(gap))
			}
			last = now
		}
	}()
	t.Cleanup(func() { <-ended; tick.Stop() })
	return func() time.Duration { return time.Duration(total.Load()) }
}

// newSite returns a lab with n running heads outside of any cluster.
func newSite(t *testing.T, name string, n int) *site.Site {
	t.Helper()
	l := labtest.New(t, name)
	bin, err := site.Bin()
	if err != nil {
		t.Fatal(err)
	}
	s, err := site.New(t.Context(), l, bin, n)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// newMesh returns a lab with a cluster of n heads.
func newMesh(t *testing.T, name string, n int) *site.Site {
	t.Helper()
	s := newSite(t, name, n)
	must(t, s.Mesh(t.Context()))
	must(t, s.Settle(t.Context()))
	return s
}

// must stops the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkMatches verifies that the output of a command matches each pattern.
func checkMatches(t *testing.T, out string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("the output does not match %s:\n%s", pattern, out)
		}
	}
}

// luna runs a luna command on a head and returns the output. The command must succeed.
func luna(t *testing.T, h *site.Head, args ...string) string {
	t.Helper()
	out, err := h.Luna(t.Context(), args...)
	must(t, err)
	return out
}

// addGroup adds the osimage "compute" from the tree and the group "compute" in the existing network
// "cluster".
func addGroup(t *testing.T, h *site.Head, tree string) {
	t.Helper()
	luna(t, h, "osimage", "add", "-n", "compute", "-p", tree)
	luna(t, h, "group", "add", "-n", "compute", "-o", "compute", "-N", "cluster")
}

// kernelTree creates the smallest valid tree of an osimage with a kernel.
func kernelTree(t *testing.T, l *lab.Lab) string {
	t.Helper()
	tree := filepath.Join(l.Dir(), "tree")
	for _, dir := range []string{"boot", "lib/modules/6.1.0"} {
		must(t, os.MkdirAll(filepath.Join(tree, dir), 0o755))
	}
	for _, file := range []string{"boot/vmlinuz-6.1.0", "lib/modules/6.1.0/modules.dep"} {
		must(t, os.WriteFile(filepath.Join(tree, file), []byte("nothing of this kind\n"), 0o644))
	}
	return tree
}

// readInventory returns the complete inventory of a head as JSON.
func readInventory(ctx context.Context, h *site.Head) (string, error) {
	var all strings.Builder
	for _, list := range []string{"cluster show", "network list", "osimage list", "group list", "node list"} {
		out, err := h.Luna(ctx, append(strings.Fields(list), "-o", "json")...)
		if err != nil {
			return "", err
		}
		all.WriteString(list + "\n" + out + "\n")
	}
	return all.String(), nil
}

// refused verifies that a luna command failed with the given exit code and a one-line error with
// the given words. A line ending in a colon may be followed by a list, as in Luna 1.2.
func refused(t *testing.T, err error, code int, words string) {
	t.Helper()
	var failure *site.Failure
	if !errors.As(err, &failure) {
		t.Errorf("%v: want exit code %d and %q", err, code, words)
		return
	}
	var lines []string
	for line := range strings.Lines(failure.Stderr) {
		if strings.HasPrefix(line, "ERROR:") || strings.Contains(line, ": error: ") {
			lines = append(lines, line)
		}
	}
	one := len(lines) == 1 || len(lines) > 1 && strings.HasSuffix(lines[0], ":\n")
	if failure.Code != code || !one || !strings.Contains(strings.Join(lines, ""), words) {
		t.Errorf("%v: want exit code %d and one line with %q", err, code, words)
	}
}
