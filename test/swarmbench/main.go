// Swarmbench compares package swarm with different programs that distribute an image: an HTTP server, aria2, libtorrent and
// the prototype of the relay transfer. `make bench-swarm` builds and runs the benchmark.
//
// Heads and nodes are network namespaces on one bridge, or the nodes are in racks with their own bridges and uplinks.
// The rate of each link is limited. By default, image and rate are
// scaled by 1/100: 20 MiB at 10 Mbit/s take as long as 2 GiB at 1 Gbit/s. So timeouts have the correct proportion to the
// transfer, and a measured second is a second of a real cluster, as long as the CPU is not the limit.
//
// The results of a run depend on the load of the machine. A run is discarded and repeated if the hypervisor withheld more
// than 10 % of the CPU time, or if the machine stalled for more than half a second. The methods alternate, so a change of
// the load affects all methods.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"
)

const (
	maxSteal = 0.10                   // share of the CPU time
	maxStall = 500 * time.Millisecond // time without a running benchmark
	maxSize  = 64 << 10               // MiB
	maxTries = 5                      // runs for one valid result
)

// Faults of a run.
const (
	headKilled = "head-killed" // a head loses power at half time
	nodeKilled = "node-killed" // a node loses power at half time
	nodePaused = "node-paused" // the programs of a node stop at half time, and its connections stay open
	slowNode   = "slow-node"   // a node has a fifth of the link rate
	lossyNode  = "lossy-node"  // a node loses 2 % of its packets in each direction
	lateNodes  = "late-nodes"  // nodes arrive over 20 s. A node that has the image leaves
)

var faults = []string{headKilled, nodeKilled, nodePaused, slowNode, lossyNode, lateNodes}

func main() {
	if len(os.Args) > 1 && programs[os.Args[1]] != nil {
		exit(runProgram(os.Args[1], os.Args[2:]))
	}
	var b bench
	size := flag.Int("size", 20, "size of the image in MiB")
	flag.IntVar(&b.rate, "rate", 10, "rate of each link in Mbit/s")
	flag.IntVar(&b.headRate, "head-rate", 0, "rate of the links of heads in Mbit/s (default: like nodes)")
	methodNames := flag.String("methods", "luna", "methods: "+methodList())
	faultNames := flag.String("faults", "", "faults: "+strings.Join(faults, ", "))
	flag.IntVar(&b.nodeCount, "nodes", 36, "number of nodes")
	flag.IntVar(&b.headCount, "heads", 3, "number of heads")
	flag.IntVar(&b.runs, "runs", 3, "valid runs of each measurement")
	flag.StringVar(&b.dir, "dir", "", "directory for the logs of all programs (default: the logs are deleted)")
	flag.IntVar(&b.rackCount, "racks", 0, "number of racks (default: one switch for heads and nodes)")
	flag.IntVar(&b.uplink, "uplink", 0, "rate of the uplink of each rack in Mbit/s (default: unlimited)")
	flag.Float64Var(&b.spread, "spread", 0, "seconds from the first to the last arrival")
	locate := flag.Bool("locate", true, "the heads know the racks. Otherwise the addresses follow the racks")
	images := flag.Int("images", 1, "number of images, mixed in each rack")
	flag.Parse()
	b.hidesRacks, b.extraImages = !*locate, *images-1
	b.methods, b.faults, b.imageSize = strings.Fields(*methodNames), strings.Fields(*faultNames), min(*size, maxSize+1)<<20
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	exit(b.compare(ctx))
}

func methodList() string { return strings.Join(slices.Sorted(maps.Keys(methods)), ", ") }

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "swarmbench:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// bench is a comparison of methods.
type bench struct {
	methods, faults            []string
	nodeCount, headCount, runs int
	imageSize                  int // bytes
	rate, headRate             int // of each link and direction, in Mbit/s. headRate is 0 for the rate of nodes
	dir                        string
	shape

	results map[[2]string][]result // valid runs by method and fault
}

// limit returns the time of one transfer at the full rate of a link, without protocol headers: the L in the results.
func (b *bench) limit() time.Duration {
	return time.Duration(b.imageSize) * 8 * time.Microsecond / time.Duration(min(b.rate, cmp.Or(b.headRate, b.rate)))
}

// compare runs all measurements and prints a table.
func (b *bench) compare(ctx context.Context) error {
	if err := b.check(); err != nil {
		return err
	}
	if b.dir == "" {
		dir, err := os.MkdirTemp("/dev/shm", "swarmbench") // a disk would limit the rate
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		b.dir = dir
	}
	var err error
	if b.dir, err = filepath.Abs(b.dir); err != nil { // each program has its own working directory
		return err
	}
	if err := b.checkSpace(); err != nil {
		return err
	}
	restore := b.enlargeARPCache()
	defer restore()
	if err := b.prepare(ctx); err != nil {
		return err
	}
	b.results = map[[2]string][]result{}
	for range b.runs {
		b.seed = rand.Uint64()
		for _, m := range b.methods {
			for _, fault := range b.cases(m) {
				if err := b.measure(ctx, m, fault); err != nil {
					return err
				}
			}
		}
	}
	return b.print()
}

func (b *bench) check() error {
	for _, m := range b.methods {
		if _, known := methods[m]; !known {
			return fmt.Errorf("unknown method %q: use %s", m, methodList())
		}
	}
	for _, f := range b.faults {
		if !slices.Contains(faults, f) {
			return fmt.Errorf("unknown fault %q: use %s", f, strings.Join(faults, ", "))
		}
	}
	if b.nodeCount < 2 || b.nodeCount > 250 || b.headCount < 1 || b.headCount > 250 || b.runs < 1 {
		return errors.New("2 to 250 nodes, 1 to 250 heads and at least one run are necessary")
	}
	if head := cmp.Or(b.headRate, b.rate); min(b.rate, head) < 5 || max(b.rate, head) > 400_000 || b.imageSize < 1 || b.imageSize > maxSize<<20 {
		return fmt.Errorf("the rate must be 5 to 400000 Mbit/s, and the size 1 to %d MiB", maxSize)
	}
	return b.checkShape()
}

// checkSpace returns an error if the directory cannot hold the image and a copy for each node.
func (b *bench) checkSpace() error {
	var st syscall.Statfs_t
	if err := syscall.Statfs(b.dir, &st); err != nil {
		return fmt.Errorf("%s: %w", b.dir, err)
	}
	if need, free := int64(b.imageSize+9<<20)*int64(b.nodeCount+1+b.extraImages), int64(st.Bavail)*st.Bsize; need > free {
		return fmt.Errorf("the images of %d nodes need %d MiB, and %s has %d MiB: use fewer nodes or a smaller size", b.nodeCount, need>>20, b.dir, free>>20)
	}
	return nil
}

// cases returns the faults to measure with a method. The first case is "", a run without a fault.
func (b *bench) cases(methodName string) []string {
	if methods[methodName].unicast {
		return []string{""} // each run takes minutes
	}
	return append([]string{""}, b.faults...)
}

// measure repeats a run until the run is valid.
func (b *bench) measure(ctx context.Context, methodName, fault string) error {
	for range maxTries {
		r, err := b.run(ctx, methodName, fault)
		if err != nil {
			return fmt.Errorf("%s %s: %w", methodName, fault, err)
		}
		verdict := ""
		if !r.valid() {
			verdict = "  discarded: the machine is overloaded"
		}
		fmt.Printf("%-10s %-11s %6.2f s  first %6.2f s  longest %6.2f s  copies %5.2f  uplink %5.2f  CPU %5.1f s  steal %4.1f %%  stall %4.2f s%s%s\n", methodName, fault,
			r.last.Seconds(), r.first.Seconds(), r.longest.Seconds(), r.copies, r.uplink, r.cpu.Seconds(), 100*r.steal, r.stall.Seconds(), r.note, verdict)
		if r.valid() {
			key := [2]string{methodName, fault}
			b.results[key] = append(b.results[key], r)
			return nil
		}
	}
	return nil
}

// print prints the medians of the valid runs. An error reports measurements with too few valid runs.
func (b *bench) print() error {
	fmt.Printf("\n%d MiB, %d Mbit/s, %d nodes, %d heads, medians of %d valid runs, L = %.1f s\n",
		b.imageSize>>20, b.rate, b.nodeCount, b.headCount, b.runs, b.limit().Seconds())
	fmt.Printf("racks: %d, uplink: %d Mbit/s, known to the heads: %t, spread: %g s, images: %d\n", b.rackCount, b.uplink, !b.hidesRacks, b.spread, 1+b.extraImages)
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "method\ttime s\tL/time\tluna/method\tcopies\tuplink copies\tms per node\tCPU s\tCPU luna/method\t%s\t\n", strings.Join(b.faults, "\t"))
	missing := 0
	for _, m := range b.methods {
		row := func(fault string, value func(result) float64) float64 {
			return median(b.results[[2]string{m, fault}], value)
		}
		seconds := row("", result.seconds)
		luna := median(b.results[[2]string{"luna", ""}], result.seconds)
		cells := []string{
			m, cell("%.1f", seconds), cell("%.2f", b.limit().Seconds()/seconds), cell("%.2f", luna/seconds),
			cell("%.1f", row("", func(r result) float64 { return r.copies })),
			cell("%.2f", row("", func(r result) float64 { return r.uplink })),
			cell("%.2f", row("", func(r result) float64 {
				return 1e3 * (r.longest - r.first).Seconds() / float64(max(r.chain-1, 1))
			})),
			cell("%.1f", row("", result.cpuSeconds)), cell("%.2f", median(b.results[[2]string{"luna", ""}], result.cpuSeconds)/row("", result.cpuSeconds)),
		}
		for _, fault := range b.faults {
			t := row(fault, result.seconds)
			if fault == lateNodes {
				cells = append(cells, cell("%.2f L", t/b.limit().Seconds()))
			} else {
				cells = append(cells, cell("%+.0f %%", 100*(t/seconds-1)))
			}
		}
		fmt.Fprintln(w, strings.Join(cells, "\t")+"\t")
		for _, fault := range b.cases(m) {
			missing += b.runs - len(b.results[[2]string{m, fault}])
		}
	}
	w.Flush()
	fmt.Println("time: from the last arrival until the last node has the image. Faults: slowdown of the remaining nodes; late-nodes: time since the arrival of a node")
	fmt.Println("ms per node: time from the first to the last node, divided by the nodes of a head. copies: sent by the heads")
	fmt.Println("uplink copies: in the busiest direction of the busiest uplink. Copies include 5 % of headers")
	if missing > 0 {
		return fmt.Errorf("%d valid runs are missing: repeat the benchmark on an idle machine", missing)
	}
	return nil
}

// cell formats a median. Measurements without valid runs have the value NaN.
func cell(format string, value float64) string {
	if math.IsNaN(value) {
		return "-"
	}
	return fmt.Sprintf(format, value)
}

// median returns the median of a value, or NaN without results.
func median(results []result, value func(result) float64) float64 {
	values := make([]float64, 0, len(results))
	for _, r := range results {
		values = append(values, value(r))
	}
	slices.Sort(values)
	n := len(values)
	if n == 0 {
		return math.NaN()
	}
	return (values[(n-1)/2] + values[n/2]) / 2
}
