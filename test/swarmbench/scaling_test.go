package main

import (
	"flag"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the tables of docs/reference/large-clusters.md")

// Parameters of the model. docs/reference/large-clusters.md explains how they were measured.
const (
	payload    = 0.96   // share of the link rate that is left for data after the headers of TCP, IP and Ethernet
	nodeDelay  = 0.0011 // seconds by which each node delays its successors
	baseTime   = 20.0   // seconds from the end of the self-test to the login, without kernel, initrd and image
	nodeGbit   = 1.0    // link of a node
	imageMB    = 1000.0
	rackNodes  = 40.0
	uplinkGbit = 10.0

	// Kernel and initrd of the recipe for Debian 13.
	completeMB = 72
	smallMB    = 36 // with all microcode
	knownMB    = 21 // with the microcode of one CPU
)

// cluster has the values that differ between the rows of a table.
type cluster struct {
	nodes, heads int
}

// firstStage returns the seconds until the last node has its kernel and initrd. All nodes start at the same time.
func (c cluster) firstStage(megabytes, headGbit float64) float64 {
	rate := min(nodeGbit, uplinkGbit/rackNodes, headGbit*float64(c.heads)/float64(c.nodes)) // of each node
	return megabytes * 8 / 1000 / rate / payload
}

// image returns the seconds until the last node of a chain has the image. A fast head feeds chains with half of its link.
func (c cluster) image(headGbit float64) float64 {
	chains := max(1, math.Floor(headGbit/2/nodeGbit))
	racks := math.Ceil(float64(c.nodes) / rackNodes / float64(c.heads) / chains) // in the longest chain
	return imageMB*8/1000/nodeGbit/payload + nodeDelay*racks*rackNodes
}

// TestScaling checks the tables of docs/reference/large-clusters.md.
func TestScaling(t *testing.T) {
	const path = "../../docs/reference/large-clusters.md"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	doc := string(text)
	for name, table := range map[string]string{"first stage": firstStageTable(), "login": loginTable()} {
		begin, end := "<!-- "+name+" -->\n", "<!-- end -->"
		before, rest, ok1 := strings.Cut(doc, begin)
		old, after, ok2 := strings.Cut(rest, end)
		if !ok1 || !ok2 {
			t.Fatalf("%s has no table %q", path, name)
		}
		if old != table && !*update {
			t.Errorf("the table %q of %s is old: run this test with -update. Want:\n%s", name, path, table)
		}
		doc = before + begin + table + end + after
	}
	if *update {
		if err := os.WriteFile(path, []byte(doc), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

var headRates = []float64{1, 10, 25} // Gbit/s

func firstStageTable() string {
	var b strings.Builder
	fmt.Fprintf(&b, "| nodes | heads | %d MB; heads with 1 / 10 / 25 Gb/s | %d MB | %d MB |\n|---|---|---|---|---|\n", completeMB, smallMB, knownMB)
	for _, c := range clusters() {
		row := func(megabytes float64) string {
			return perRate(func(rate float64) float64 { return c.firstStage(megabytes, rate) })
		}
		fmt.Fprintf(&b, "| %d | %d | %s | %s | %s |\n", c.nodes, c.heads, row(completeMB), row(smallMB), row(knownMB))
	}
	return b.String()
}

func loginTable() string {
	var b strings.Builder
	b.WriteString("| nodes | heads | image; heads with 1 / 10 / 25 Gb/s | from the end of the self-test to the login; heads with 1 / 10 / 25 Gb/s |\n|---|---|---|---|\n")
	for _, c := range clusters() {
		fmt.Fprintf(&b, "| %d | %d | %s | %s |\n", c.nodes, c.heads, perRate(c.image),
			perRate(func(rate float64) float64 { return baseTime + c.firstStage(knownMB, rate) + c.image(rate) }))
	}
	return b.String()
}

func clusters() (all []cluster) {
	for _, nodes := range []int{300, 1000, 10000} {
		for _, heads := range []int{3, 5, 9} {
			all = append(all, cluster{nodes, heads})
		}
	}
	return all
}

func perRate(seconds func(headGbit float64) float64) string {
	var values []string
	for _, rate := range headRates {
		values = append(values, fmt.Sprintf("%.0f", seconds(rate)))
	}
	return strings.Join(values, " / ")
}
