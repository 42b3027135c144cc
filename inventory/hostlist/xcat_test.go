package hostlist

import (
	"testing"
)

func TestRangesOfXCAT(t *testing.T) {
	for name, want := range map[string]string{
		"node001-node004": "node[001-004]", "node9-node12": "node[9-12]", "n4-n1": "n[1-4]", "n1:n4": "n[1-4]",
		"r1n01-r2n04": "r[1-2]n[01-04]", "r1n01-r1n04": "r1n[01-04]", "gpu-01-gpu-08": "gpu-[01-08]", "n1-ib0-n4-ib0": "n[1-4]-ib0",
		"n1.hpc-n4.hpc": "n[1-4].hpc", "gpu-1:gpu-4": "gpu-[1-4]", "10-20": "node[10-20]",
		"n1-n4.hpc.org": "n[1-4].hpc.org",
		"node10+3":      "node[10-13]", "node098+3": "node[098-101]", "r1n08+2.x": "r1n[08-10].x", "r1n08.hpc+2": "r1n[08-10].hpc",
		"gpu1-ib0": "", "rack1-node2": "", "compute-0-1": "", "node-1": "", "c1-c1": "", "a-b": "", "n1-n2a": "", "n1-n": "", "gpu1-2": "",
		"": "", "-": "", ":": "", "n1-": "", "n1:": "",
	} {
		if got := hostlistOfRange(name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}
