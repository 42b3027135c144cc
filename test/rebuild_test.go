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

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// rebuildCase is a build after a change. The limit is for the CPU time, relative to cpio and pigz. The ratio of a first build
// depends too much on the processor for a limit.
type rebuildCase struct {
	name, change string
	limit        float64
	grows        bool // the tree becomes much larger, so cpio and pigz run again
}

const installHtop = "apt-get update; apt-get install -y htop; apt-get clean; rm -r /var/lib/apt/lists/*"

// rebuildCases are the builds of a round.
var rebuildCases = []rebuildCase{
	{"first", "true", math.Inf(1), true},
	{"file", "echo hello >>/etc/motd", 0.15, false},
	{"package", installHtop, 0.25, false},
	{"lists", "apt-get update; apt-get install -y tmux", 0.25, true},
}

// compressedCases are the builds of a round with root=compressed.
var compressedCases = []rebuildCase{
	{"first", "true", math.Inf(1), true},
	{"package", installHtop, 0.35, false},
}

// developmentPackages enlarge the Debian 13 recipe to about 1.5 GB.
var developmentPackages = []string{"build-essential", "cmake", "gfortran", "libboost-dev", "libopenmpi-dev", "python3-scipy"}

// BenchmarkRebuild runs luna osimage pack for the Debian 13 recipe on one of three heads, and compares it with cpio and pigz.
// LUNA_BENCH_TREE selects another Debian tree.
func BenchmarkRebuild(b *testing.B) {
	const maxBytes = 0.05 // after the changed file, relative to the first build
	tree := os.Getenv("LUNA_BENCH_TREE")
	if tree == "" {
		tree = labtest.FirstImageOf(b, recipesPage, "trixie")
	}
	figures := buildFigures{}
	for round := 0; b.Loop(); round++ {
		costs := buildRound(b, fmt.Sprint("repack", round), labtest.CopyTree(b, tree), rebuildCases)
		figures.noteCosts(costs)
		figures.note("bytes-ratio", costs["file"].bytes/costs["first"].bytes)
	}
	limits := cpuLimits(rebuildCases)
	limits["bytes-ratio"] = maxBytes
	figures.report(b, limits)
}

// BenchmarkRebuildCompressed is like BenchmarkRebuild, for a large image whose group has root=compressed.
func BenchmarkRebuildCompressed(b *testing.B) {
	tree := os.Getenv("LUNA_BENCH_TREE")
	if tree == "" {
		tree = labtest.Recipe{Suite: "trixie", Packages: developmentPackages}.Tree(b, recipesPage)
	}
	b.Log(imagetest.Run(b, "sh", "-ec", `printf "%s bytes in %s files" $(du -sb "$0" | cut -f1) $(find "$0" -type f | wc -l)`, tree))
	addNetwork := []string{"network", "add", "cluster", "-N", "10.30.0.0/16"}
	addGroup := []string{"group", "add", "compute", "osimage=compute", "BOOTIF=cluster", "root=compressed"}
	figures := buildFigures{}
	for round := 0; b.Loop(); round++ {
		costs := buildRound(b, fmt.Sprint("squash", round), labtest.CopyTree(b, tree), compressedCases, addNetwork, addGroup)
		for name, cost := range costs {
			if !strings.Contains(cost.output, "building the compressed root") {
				b.Fatalf("%s has no new compressed root:\n%s", name, cost.output)
			}
		}
		figures.noteCosts(costs)
	}
	figures.report(b, cpuLimits(compressedCases))
}

// cpuLimits returns the limits of the cases by their unit.
func cpuLimits(cases []rebuildCase) map[string]float64 {
	limits := map[string]float64{}
	for _, c := range cases {
		limits[c.name+"-cpu-ratio"] = c.limit
	}
	return limits
}

// buildFigures has the values of all rounds by their unit.
type buildFigures map[string][]float64

func (f buildFigures) note(unit string, value float64) { f[unit] = append(f[unit], value) }

func (f buildFigures) noteCosts(costs map[string]buildCost) {
	for name, cost := range costs {
		f.note(name+"-s", cost.seconds)
		f.note(name+"-cpu-s", cost.cpu)
		f.note(name+"-cpu-ratio", cost.cpu/cost.peerCPU)
		f.note(name+"-pigz-cpu-s", cost.peerCPU)
	}
}

// report reports the medians, and compares them with the limits.
func (f buildFigures) report(b *testing.B, limits map[string]float64) {
	for unit, values := range f {
		middle := slices.Sorted(slices.Values(values))[len(values)/2]
		b.ReportMetric(middle, unit)
		if limit, limited := limits[unit]; limited && middle > limit {
			b.Errorf("%s is %.3f, want at most %v", unit, middle, limit)
		}
	}
}

// buildCost has the duration, the CPU seconds of Luna and of cpio with pigz, and the bytes at the other head that receives most.
type buildCost struct {
	seconds, cpu, peerCPU, bytes float64
	output                       string // of the command
}

// buildRound runs the cases in a new cluster, after the luna commands in setup.
func buildRound(b *testing.B, name, tree string, cases []rebuildCase, setup ...[]string) map[string]buildCost {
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
	for _, command := range setup {
		_, err = h.Luna(ctx, command...)
		imagetest.Must(b, err)
	}
	costs := map[string]buildCost{}
	var peer buildCost
	for _, c := range cases {
		imagetest.Run(b, "chroot", tree, "sh", "-ec", c.change)
		if c.grows {
			const script = `cd "$0"; find . -xdev | cpio -o -H newc --quiet | pigz >../tree.gz`
			peer = commandCost(b, exec.CommandContext(ctx, "bash", "-o", "pipefail", "-ec", script, tree))
		}
		cost := measureBuild(b, s)
		cost.peerCPU = peer.cpu
		b.Logf("%s: %.1f s, CPU time %.1f s, cpio and pigz %.1f s, %.0f bytes to another head", c.name, cost.seconds, cost.cpu, cost.peerCPU, cost.bytes)
		costs[c.name] = cost
	}
	return costs
}

// measureBuild builds the osimage on the first head. The CPU time is that of the command, of the agent, and of its children,
// without the transfer to the other heads.
func measureBuild(b *testing.B, s *site.Site) buildCost {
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

func commandCost(b *testing.B, cmd *exec.Cmd) buildCost {
	start := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return buildCost{seconds: time.Since(start).Seconds(), cpu: cpu.Seconds(), output: string(out)}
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
