package main

import (
	"cmp"
	"fmt"
	"slices"
)

// sizes are in bytes.
type sizes struct{ kernel, initrd, image, unpacked int64 }

// result is a boot of all nodes. Times are seconds since the start of the first node.
type result struct {
	kernels float64 // all nodes have kernel and initrd
	total   float64 // all nodes have unpacked the image
	cores   float64 // mean number of busy cores of the host
	uplink  int64   // bytes in the busiest direction of the busiest uplink
}

// comparison is the result of a run.
type comparison struct {
	sizes       sizes
	luna, nginx result
	ipv6        result // Luna without IPv4
}

// seconds returns the time of a number of bytes on a link, without headers.
func (o options) seconds(size int64) float64 { return float64(size) * 8 / 1e6 / float64(o.rate) }

// uplinkSeconds is like seconds for an uplink.
func (o options) uplinkSeconds(size int64) float64 {
	if o.racks == 0 || o.uplink == 0 {
		return 0
	}
	return float64(size) * 8 / 1e6 / float64(o.uplink)
}

// idealKernels returns the time of all kernels and initrds on the links of the heads, or on slower uplinks. The last node needs at least the time of
// its own copy, after its start.
func (o options) idealKernels(s sizes) float64 {
	one := o.seconds(s.kernel + s.initrd)
	all := one * float64(o.nodes) / float64(o.heads)
	rack := o.uplinkSeconds(s.kernel+s.initrd) * float64(o.nodes) / float64(max(o.racks, 1))
	return max(all, rack, o.startOf(o.nodes-1)+one)
}

// idealImage returns the time of one copy of the image on the slowest link.
func (o options) idealImage(s sizes) float64 {
	return max(o.seconds(s.image), o.uplinkSeconds(s.image))
}

// ideal returns the time of all kernels and initrds, and of one copy of the image.
func (o options) ideal(s sizes) float64 { return o.idealKernels(s) + o.idealImage(s) }

// median returns the boot with the median time for each method. Of two middle values, it takes the slower one.
func median(runs []comparison) comparison {
	var luna, nginx, ipv6 []result
	for _, c := range runs {
		luna = append(luna, c.luna)
		nginx = append(nginx, c.nginx)
		ipv6 = append(ipv6, c.ipv6)
	}
	byTime := func(a, b result) int { return cmp.Compare(a.total, b.total) }
	slices.SortFunc(luna, byTime)
	slices.SortFunc(nginx, byTime)
	slices.SortFunc(ipv6, byTime)
	return comparison{runs[0].sizes, luna[len(runs)/2], nginx[len(runs)/2], ipv6[len(runs)/2]}
}

func megabytes(size int64) float64 { return float64(size) / 1e6 }

func printHeader(o options, s sizes) {
	fmt.Printf("kernel %.1f MB, initrd %.1f MB, image %.1f MB, unpacked %.0f MB\n", megabytes(s.kernel), megabytes(s.initrd), megabytes(s.image), megabytes(s.unpacked))
	fmt.Printf("ideal: %.1f s = kernels and initrds %.1f s + L %.1f s\n\n", o.ideal(s), o.idealKernels(s), o.idealImage(s))
	fmt.Printf("%-13s %10s %12s %14s %16s %12s\n", "", "kernels", "unpacked", "time / ideal", "busiest uplink", "busy cores")
}

func (c comparison) print(o options, title string) {
	row := func(method string, r result) {
		fmt.Printf("%-7s %-5s %8.1f s %10.1f s %14.2f %13.0f MB %12.1f\n", title, method, r.kernels, r.total, r.total/o.ideal(c.sizes), megabytes(r.uplink), r.cores)
	}
	row("luna", c.luna)
	if o.ipv6 {
		row("IPv6", c.ipv6)
	}
	if o.nginx {
		row("nginx", c.nginx)
	}
}
