// Command bootbench measures the boot of a cluster with racks, from the first DHCP request to the last unpacked image. It compares
// luna and luna-install with dnsmasq, nginx, curl and tar. Heads and nodes are network namespaces, so the command needs root.
// docs/performance.md describes the method.
package main

import (
	"context"
	"flag"
	"fmt"
	"math"
	"os"
	"os/signal"
	"syscall"
)

// ipv6Limit is the permitted time of a boot over IPv6, as a multiple of the time over IPv4.
const ipv6Limit = 1.1

// options describe the cluster and the measurement.
type options struct {
	nodes, racks, heads int
	rate, uplink        int     // Mbit/s
	spread              float64 // seconds
	scale               float64
	runs                int
	nginx, ipv6         bool
	limit               float64
	bin                 string
	keep                bool
}

func main() {
	var o options
	flag.IntVar(&o.nodes, "nodes", 24, "number of nodes")
	flag.IntVar(&o.racks, "racks", 3, "number of racks; 0: the nodes are at the switch of the heads")
	flag.IntVar(&o.heads, "heads", 3, "number of heads")
	flag.IntVar(&o.rate, "rate", 10, "link rate of heads and nodes in Mbit/s")
	flag.IntVar(&o.uplink, "uplink", 30, "rate of the uplink of a rack in Mbit/s; 0: unlimited")
	flag.Float64Var(&o.spread, "spread", 0, "seconds between the start of the first and the last node")
	flag.Float64Var(&o.scale, "scale", 0.1, "factor for the sizes: kernel 12 MB, initrd 9 MB, image about 300 MB")
	flag.IntVar(&o.runs, "runs", 3, "number of runs")
	flag.BoolVar(&o.nginx, "nginx", true, "compare with nginx")
	flag.BoolVar(&o.ipv6, "ipv6", false, "compare with a cluster without IPv4; all nodes then have UEFI")
	flag.Float64Var(&o.limit, "limit", 1.2, "fail if Luna needs more than this multiple of the ideal time")
	flag.StringVar(&o.bin, "bin", "bin", "directory of luna and luna-install")
	flag.BoolVar(&o.keep, "keep", false, "keep the logs")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bootbench:", err)
		os.Exit(1)
	}
}

// check returns an error for the first value outside its range.
func (o options) check() error {
	for _, v := range []struct {
		name            string
		value, min, max float64
	}{
		{"NODES", float64(o.nodes), 1, 250},
		{"RACKS", float64(o.racks), 0, float64(o.nodes)},
		{"HEADS", float64(o.heads), 1, 9},
		{"RATE", float64(o.rate), 1, 400_000},
		{"UPLINK", float64(o.uplink), 0, 400_000},
		{"SPREAD", o.spread, 0, 3600},
		{"SCALE", o.scale, 0.001, 10},
		{"RUNS", float64(o.runs), 1, 1000},
	} {
		if math.IsNaN(v.value) || v.value < v.min || v.value > v.max {
			return fmt.Errorf("%s is %g: use %g to %g", v.name, v.value, v.min, v.max)
		}
	}
	return nil
}

func run(ctx context.Context, o options) error {
	if err := o.check(); err != nil {
		return err
	}
	fmt.Printf("%d nodes, %d racks, %d heads; links %d Mbit/s, uplinks %d Mbit/s; starts within %g s\n", o.nodes, o.racks, o.heads, o.rate, o.uplink, o.spread)
	var runs []comparison
	for i := range o.runs {
		c, err := compare(ctx, o, uint64(i))
		if err != nil {
			return err
		}
		if i == 0 {
			printHeader(o, c.sizes)
		}
		c.print(o, fmt.Sprint("run ", i+1))
		runs = append(runs, c)
	}
	middle := median(runs)
	middle.print(o, "median")
	return middle.checkLimits(o)
}

func (c comparison) checkLimits(o options) error {
	if ratio := c.ipv6.total / c.luna.total; ratio > ipv6Limit {
		return fmt.Errorf("the boot over IPv6 needs %.2f times as long as over IPv4, want at most %g", ratio, ipv6Limit)
	}
	// The ideal leaves out the boot loader, so its limit holds only for the small loader of a BIOS.
	if ratio := c.luna.total / o.ideal(c.sizes); ratio > o.limit && !o.ipv6 {
		return fmt.Errorf("the boot needs %.2f times the ideal time, want at most %g", ratio, o.limit)
	}
	return nil
}
