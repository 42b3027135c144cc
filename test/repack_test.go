package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/image/imagetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// repackCases are the packs of a round. limit is for the CPU time, relative to cpio and pigz.
var repackCases = []struct {
	name, change string
	limit        float64
}{
	{"first", "true", 1.1},
	{"file", "echo hello >>/etc/motd", 0.15},
	{"package", "apt-get update && apt-get install -y htop", 0.25},
}

// BenchmarkRepack runs luna osimage pack for the Debian 13 recipe on one of three heads, and compares it with cpio and pigz.
// LUNA_BENCH_TREE selects another Debian tree.
func BenchmarkRepack(b *testing.B) {
	const maxBytes = 0.05 // after the changed file, relative to the first pack
	tree := os.Getenv("LUNA_BENCH_TREE")
	if tree == "" {
		tree = labtest.FirstImageOf(b, recipesPage, "trixie")
	}
	figures := map[string][]float64{}
	note := func(unit string, value float64) { figures[unit] = append(figures[unit], value) }
	for round := 0; b.Loop(); round++ {
		copied := labtest.CopyTree(b, tree)
		peer := commandCost(b, exec.CommandContext(b.Context(), "bash", "-o", "pipefail", "-ec",
			`cd "$0"; find . -xdev | cpio -o -H newc --quiet | pigz >../tree.gz`, copied))
		note("pigz-s", peer.seconds)
		note("pigz-cpu-s", peer.cpu)
		costs := packRound(b, fmt.Sprint("repack", round), copied)
		for name, cost := range costs {
			note(name+"-s", cost.seconds)
			note(name+"-cpu-s", cost.cpu)
			note(name+"-cpu-ratio", cost.cpu/peer.cpu)
		}
		note("bytes-ratio", costs["file"].bytes/costs["first"].bytes)
	}
	limits := map[string]float64{"bytes-ratio": maxBytes}
	for _, c := range repackCases {
		limits[c.name+"-cpu-ratio"] = c.limit
	}
	for unit, values := range figures {
		middle := slices.Sorted(slices.Values(values))[len(values)/2]
		b.ReportMetric(middle, unit)
		if limit, limited := limits[unit]; limited && middle > limit {
			b.Errorf("%s is %.3f, want at most %v. All rounds: %.3v", unit, middle, limit, figures)
		}
	}
}

// packCost has the duration, the CPU seconds, and the bytes at the other head that receives most.
type packCost struct{ seconds, cpu, bytes float64 }

// packRound runs repackCases in a new cluster.
func packRound(b *testing.B, name, tree string) map[string]packCost {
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
	costs := map[string]packCost{}
	for _, c := range repackCases {
		imagetest.Run(b, "chroot", tree, "sh", "-ec", c.change)
		costs[c.name] = measurePack(b, s)
	}
	return costs
}

// measurePack packs the osimage on the first head. The CPU time is that of the command, of the agent, and of its children.
func measurePack(b *testing.B, s *site.Site) packCost {
	h := s.Heads[0]
	before := []float64{receivedBytes(b, s.Heads[1]), receivedBytes(b, s.Heads[2])}
	start := cpuWithChildren(b, h)
	cost := commandCost(b, h.Command(b.Context(), filepath.Join(s.Bin, "luna"), "--server", "unix://"+h.Socket(), "osimage", "pack", "compute"))
	cost.cpu += cpuWithChildren(b, h) - start
	_, err := h.Luna(b.Context(), "osimage", "sync", "compute")
	imagetest.Must(b, err)
	for i, other := range s.Heads[1:] {
		cost.bytes = max(cost.bytes, receivedBytes(b, other)-before[i])
	}
	return cost
}

func commandCost(b *testing.B, cmd *exec.Cmd) packCost {
	start := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return packCost{seconds: time.Since(start).Seconds(), cpu: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()}
}

// cpuWithChildren returns the CPU seconds of an agent and of its finished children.
func cpuWithChildren(b *testing.B, h *site.Head) (seconds float64) {
	stat, err := os.ReadFile(fmt.Sprint("/proc/", h.Agent.Pid(), "/stat"))
	imagetest.Must(b, err)
	for _, field := range strings.Fields(string(stat))[13:17] { // utime, stime, cutime and cstime
		ticks, err := strconv.ParseFloat(field, 64)
		imagetest.Must(b, err)
		seconds += ticks / 100
	}
	return seconds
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
