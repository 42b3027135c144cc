package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/agenttest"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/image/imagetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// BenchmarkRepack packs a Debian tree on one of three heads, restarts the head, adds a file of 6 bytes, and packs again. It
// reports the medians of two ratios between the second and the first pack: the CPU time of the agent for the tar
// artifact, and the bytes at the network interface of the other head that receives most. LUNA_BENCH_TREE selects another tree.
func BenchmarkRepack(b *testing.B) {
	const maxCPU, maxBytes = 0.15, 0.05
	tree := filepath.Join(b.TempDir(), "tree")
	imagetest.Run(b, "cp", "-a", imagetest.BenchTree(b), tree)
	var cpu, bytes []float64
	for b.Loop() {
		first, second := packTwice(b, fmt.Sprint("repack", len(cpu)), tree)
		b.Logf("first pack: %.2f s, %.1f MB; second pack: %.2f s, %.2f MB", first.cpu, first.bytes/1e6, second.cpu, second.bytes/1e6)
		cpu, bytes = append(cpu, second.cpu/first.cpu), append(bytes, second.bytes/first.bytes)
	}
	slices.Sort(cpu)
	slices.Sort(bytes)
	c, n := cpu[len(cpu)/2], bytes[len(bytes)/2]
	b.ReportMetric(c, "cpu-ratio")
	b.ReportMetric(n, "bytes-ratio")
	if c > maxCPU || n > maxBytes {
		b.Errorf("the second pack needs %.3f of the CPU time and %.3f of the bytes, want at most %v and %v", c, n, maxCPU, maxBytes)
	}
}

// packCost has CPU seconds and bytes.
type packCost struct{ cpu, bytes float64 }

func packTwice(b *testing.B, name, tree string) (first, second packCost) {
	ctx := b.Context()
	bin, err := site.Bin()
	imagetest.Must(b, err)
	s, err := site.New(ctx, labtest.New(b, name), bin, 3)
	imagetest.Must(b, err)
	defer func() {
		for _, h := range s.Heads {
			h.Agent.Kill9()
		}
	}()
	imagetest.Must(b, s.Mesh(ctx))
	imagetest.Must(b, s.Settle(ctx))
	h := s.Heads[0]
	_, err = h.Luna(ctx, "osimage", "add", "compute", "-p", tree)
	imagetest.Must(b, err)
	first = measurePack(ctx, b, s)

	h.Agent.Kill9()
	imagetest.Must(b, h.Start(ctx))
	imagetest.Must(b, s.Settle(ctx))
	added := filepath.Join(tree, "etc", "added")
	imagetest.Must(b, os.WriteFile(added, []byte("hello\n"), 0o644))
	defer os.Remove(added)
	return first, measurePack(ctx, b, s)
}

// measurePack packs the osimage on the first head, and waits until all heads hold the version.
func measurePack(ctx context.Context, b *testing.B, s *site.Site) (cost packCost) {
	h := s.Heads[0]
	before := []float64{receivedBytes(b, s.Heads[1]), receivedBytes(b, s.Heads[2])}
	var start float64
	_, err := agenttest.Client(h.Socket()).Pack(ctx, "compute", api.PackRequest{}, func(e api.JobEvent) {
		switch {
		case e.Phase == "tree" && start == 0:
			start = cpuSeconds(b, h)
		case e.Phase == "publish":
			cost.cpu = cpuSeconds(b, h) - start
		}
	})
	imagetest.Must(b, err)
	_, err = h.Luna(ctx, "osimage", "sync", "compute")
	imagetest.Must(b, err)
	for i, other := range s.Heads[1:] {
		cost.bytes = max(cost.bytes, receivedBytes(b, other)-before[i])
	}
	return cost
}

func cpuSeconds(b *testing.B, h *site.Head) float64 {
	var t unix.Timespec
	imagetest.Must(b, unix.ClockGettime(int32(^h.Agent.Pid()<<3|2), &t)) // as clock_getcpuclockid(3)
	return time.Duration(t.Nano()).Seconds()
}

// receivedBytes returns the bytes that the network interfaces of a head have received, with all protocols and headers.
func receivedBytes(b *testing.B, h *site.Head) (sum float64) {
	table, err := os.ReadFile(fmt.Sprint("/proc/", h.Agent.Pid(), "/net/dev"))
	imagetest.Must(b, err)
	for line := range strings.Lines(string(table)) {
		if name, counters, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) != "lo" {
			n, err := strconv.ParseFloat(strings.Fields(counters)[0], 64)
			imagetest.Must(b, err)
			sum += n
		}
	}
	return sum
}
