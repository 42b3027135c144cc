package imagetest

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// BenchTree returns LUNA_BENCH_TREE, or the Debian tree of the tests.
func BenchTree(b *testing.B) string {
	b.Helper()
	NeedRoot(b, "tar", "zstd")
	if tree := os.Getenv("LUNA_BENCH_TREE"); tree != "" {
		return tree
	}
	tree, _ := DebianTree(b)
	return tree
}

// cpu returns the CPU time in seconds of this process and its finished children.
func cpu(b testing.TB) float64 {
	var sum float64
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var u unix.Rusage
		Must(b, unix.Getrusage(who, &u))
		sum += float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
	}
	return sum
}

// Measure runs ours and the peer alternately, and reports the CPU time of both and the ratio. Below 1 ours
// needs less CPU time.
func Measure(b *testing.B, ours, peer func()) {
	b.Helper()
	var oursCPU, peerCPU float64
	for b.Loop() {
		start := cpu(b)
		peer()
		middle := cpu(b)
		ours()
		peerCPU += middle - start
		oursCPU += cpu(b) - middle
	}
	n := float64(b.N)
	b.ReportMetric(oursCPU/n, "cpu-s/op")
	b.ReportMetric(peerCPU/n, "peer-cpu-s/op")
	b.ReportMetric(oursCPU/peerCPU, "cpu-ratio")
}
