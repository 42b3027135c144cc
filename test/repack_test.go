package test

import (
	"fmt"
	"math"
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

// repackCases are the packs of a round. The limit is for the CPU time, relative to cpio and pigz. The ratio of the first pack
// depends too much on the processor for a limit.
var repackCases = []struct {
	name, change string
	limit        float64
	grows        bool // the tree becomes much larger, so cpio and pigz run again
}{
	{"first", "true", math.Inf(1), true},
	{"file", "echo hello >>/etc/motd", 0.15, false},
	{"package", "apt-get update; apt-get install -y htop; apt-get clean; rm -r /var/lib/apt/lists/*", 0.25, false},
	{"lists", "apt-get update; apt-get install -y tmux", 0.25, true},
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
		costs := packRound(b, fmt.Sprint("repack", round), labtest.CopyTree(b, tree))
		for name, cost := range costs {
			note(name+"-s", cost.seconds)
			note(name+"-cpu-s", cost.cpu)
			note(name+"-cpu-ratio", cost.cpu/cost.peerCPU)
			note(name+"-pigz-cpu-s", cost.peerCPU)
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
			b.Errorf("%s is %.3f, want at most %v", unit, middle, limit)
		}
	}
}

// packCost has the duration, the CPU seconds of Luna and of cpio with pigz, and the bytes at the other head that receives most.
type packCost struct{ seconds, cpu, peerCPU, bytes float64 }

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
	var peer packCost
	for _, c := range repackCases {
		imagetest.Run(b, "chroot", tree, "sh", "-ec", c.change)
		if c.grows {
			const script = `cd "$0"; find . -xdev | cpio -o -H newc --quiet | pigz >../tree.gz`
			peer = commandCost(b, exec.CommandContext(ctx, "bash", "-o", "pipefail", "-ec", script, tree))
		}
		cost := measurePack(b, s)
		cost.peerCPU = peer.cpu
		b.Logf("%s: %+v", c.name, cost)
		costs[c.name] = cost
	}
	return costs
}

// measurePack packs the osimage on the first head. The CPU time is that of the command, of the agent, and of its children,
// without the transfer to the other heads.
func measurePack(b *testing.B, s *site.Site) packCost {
	h := s.Heads[0]
	before := []float64{receivedBytes(b, s.Heads[1]), receivedBytes(b, s.Heads[2])}
	start := cpuWithChildren(b, h)
	cost := commandCost(b, h.Command(b.Context(), filepath.Join(s.Bin, "luna"), "--server", "unix://"+h.Socket(), "osimage", "pack", "compute", "--wait=false"))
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
