package racks

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
)

// cluster returns nodes whose racks and images alternate along the addresses.
func cluster(count, racks, images int) (nodes []Node) {
	for i := range count {
		n := Node{Image: fmt.Sprint(i / max(racks, 1) % images), Addr: netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})}
		if racks > 0 {
			n.Rack = fmt.Sprint(i % racks)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func TestRacksAndImagesHaveTheirHeads(t *testing.T) {
	all := []string{"a", "b", "c", "d", "e"}
	for shape := range 5 * 8 * 4 {
		heads, racks, images := all[:1+shape%5], 1+shape/5%8, 1+shape/40
		nodes := cluster(12*racks, racks, images)
		m := New(nodes)
		ofRack, ofHead := map[[2]string][]string{}, map[string]string{}
		for _, n := range nodes {
			got, key := Prefer(m, n, heads), [2]string{n.Image, n.Rack}
			if !slices.Equal(slices.Sorted(slices.Values(got)), heads) {
				t.Fatalf("shape %d: %v has the heads %v", shape, n, got)
			}
			if other := ofRack[key]; other != nil && !slices.Equal(other, got) {
				t.Errorf("shape %d: a rack has the heads %v and %v", shape, other, got)
			}
			if other := ofHead[got[0]]; other != "" && other != n.Image && images <= len(heads) {
				t.Errorf("shape %d: head %s sends two images", shape, got[0])
			}
			ofRack[key], ofHead[got[0]] = got, n.Image
		}
		if images == 1 && len(ofHead) != min(racks, len(heads)) {
			t.Errorf("shape %d: %d racks use %d of %d heads", shape, racks, len(ofHead), len(heads))
		}
	}
}

func TestRangesOfAddresses(t *testing.T) {
	nodes := cluster(9, 0, 1)
	slices.Reverse(nodes)
	got := ""
	for _, n := range nodes {
		got += Prefer(New(nodes), n, []string{"a", "b", "c"})[0]
	}
	if got != "cccbbbaaa" {
		t.Errorf("the heads are %s", got)
	}
}

// Images of a few login or storage nodes take no heads from a large image.
func TestLargeImage(t *testing.T) {
	nodes := cluster(9000, 225, 1)
	m := New(append(nodes, Node{Image: "login"}, Node{Image: "storage"}))
	var counts [3]int
	for _, n := range nodes {
		counts[Prefer(m, n, []int{0, 1, 2})[0]]++
	}
	if counts != [3]int{3000, 3000, 3000} {
		t.Errorf("the heads have %v nodes", counts)
	}
}

// After the failure of its head, an image moves to an idle head, and not to the head of another image.
func TestSpareHead(t *testing.T) {
	nodes := cluster(8, 2, 2)
	for _, n := range nodes {
		if got := Prefer(New(nodes), n, []string{"a", "b", "c"}); got[1] != "c" {
			t.Errorf("%v has the heads %v", n, got)
		}
	}
}
