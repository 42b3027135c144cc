package compressed

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

var runs = flag.Int("runs", 3, "number of boots with each root in BenchmarkRoot")

// software extracts the usual programs of a compute node: compilers, MPI, libraries, Python, R, Octave and Java.
const software = `eval "$(apt-config shell proxy Acquire::http::Proxy)"
[ -z "$proxy" ] || export http_proxy="${http_proxy:-$proxy}"
mmdebstrap --variant=extract --include=g++,gfortran,clang,llvm-dev,cmake,gdb,libopenmpi-dev,libopenblas-dev,libhdf5-dev,libboost-dev \
	--include=python3-scipy,python3-pandas,python3-matplotlib,r-base-core,octave,default-jre-headless \
	bookworm "$1" ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"} >&2`

// boot has the results of one boot. The times are in seconds, from power-on to the login prompt.
type boot struct{ time, cpu, memoryMiB float64 }

// measure boots the node. The measured memory is MemTotal minus MemAvailable, which includes the kernel and the services.
func (c cluster) measure(root, fstype string) (b boot) {
	c.luna("group", "set", "compute", "root="+root)
	start := time.Now()
	m := c.switchOn(6144)
	defer m.Kill()
	m.wait(lab.LoginPrompt(node))
	b.time, b.cpu = time.Since(start).Seconds(), m.CPU().Seconds()
	must(c.tb, m.Send("\n"))
	must(c.tb, m.Login(c.tb.Context(), "root"))
	m.run("dmesg -n 1; until systemctl -q is-active os-ready; do sleep 1; done")
	if got := m.run("findmnt -no FSTYPE /"); got != fstype {
		c.tb.Fatalf("with root=%s, the root is a %s", root, got)
	}
	_, err := fmt.Sscan(m.run(`awk '/^MemTotal/ {t = $2} /^MemAvailable/ {print (t - $2) / 1024}' /proc/meminfo`), &b.memoryMiB)
	must(c.tb, err)
	fmt.Printf("%-10s  %5.0f s to the login prompt, %5.0f s of CPU, %5.0f MiB not available, of which %s MiB in tmpfs\n",
		root, b.time, b.cpu, b.memoryMiB, m.run(`awk '/^Shmem:/ {print int($2 / 1024)}' /proc/meminfo`))
	return b
}

// BenchmarkRoot compares root=compressed with root=tmpfs, for a tree of more than 2 GB.
func BenchmarkRoot(b *testing.B) {
	const minSize, maxMemory, maxTime = 2e9, 0.45, 0.6
	tree := labtest.CopyTree(b, labtest.Tree(b))
	programs, err := lab.ScriptTree(b.Context(), "software12", software, labtest.Log(b))
	must(b, err)
	imagetest.Run(b, "cp", "-a", "--reflink=auto", programs, tree+"/opt/software")
	var size float64
	if _, err := fmt.Sscan(imagetest.Run(b, "du", "-sb", tree), &size); err != nil || size < minSize {
		b.Fatalf("the tree has only %.0f bytes (%v)", size, err)
	}
	c := newCluster(b, tree)
	c.luna("group", "set", "compute", "root=compressed")
	start := time.Now()
	c.luna("osimage", "pack", "compute")
	fmt.Printf("tree of %.2f GB, packed in %.0f s\n", size/1e9, time.Since(start).Seconds())
	ratios := map[string][]float64{}
	for range *runs {
		compressed, tmpfs := c.measure("compressed", "overlay"), c.measure("tmpfs", "tmpfs")
		ratios["time"] = append(ratios["time"], compressed.time/tmpfs.time)
		ratios["cpu"] = append(ratios["cpu"], compressed.cpu/tmpfs.cpu)
		ratios["memory"] = append(ratios["memory"], compressed.memoryMiB/tmpfs.memoryMiB)
	}
	b.ReportMetric(0, "ns/op")
	for name, limit := range map[string]float64{"time": maxTime, "cpu": maxTime, "memory": maxMemory} {
		median := slices.Sorted(slices.Values(ratios[name]))[*runs/2]
		fmt.Printf("%-6s  %.2f of tmpfs, limit %.2f\n", name, median, limit)
		if b.ReportMetric(median, name+"/tmpfs"); median > limit {
			b.Errorf("%s: %.2f of tmpfs, want at most %.2f", name, median, limit)
		}
	}
}
