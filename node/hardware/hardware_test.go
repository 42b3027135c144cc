package hardware

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

func server(memoryMiB int64, bios string, slots ...string) plan.Hardware {
	return plan.Hardware{MemoryMiB: memoryMiB, BIOS: bios, DIMMs: []plan.HardwarePart{{Count: len(slots), Name: "DDR5", Size: 32 << 30, Places: slots}}}
}

func TestCompare(t *testing.T) {
	usual := server(96000, "2.4", "A", "B", "C")
	for name, test := range map[string]struct {
		nodes []plan.Hardware
		want  []string
	}{
		"one node":            {nodes: []plan.Hardware{usual}},
		"reserved memory":     {nodes: []plan.Hardware{usual, server(95400, "2.4", "A", "B", "C"), server(96100, "2.4", "A", "B", "C")}},
		"disabled DIMM":       {[]plan.Hardware{usual, server(64000, "2.4", "A", "B", "C"), usual}, []string{"n2 memory 62.5 GiB, not 93.8 GiB []"}},
		"no majority":         {[]plan.Hardware{usual, server(96000, "2.1", "A", "B", "C")}, []string{"n1 bios 2.4, not  []", "n2 bios 2.1, not  []"}},
		"majority at the end": {[]plan.Hardware{server(96000, "1", "A", "B", "C"), server(96000, "2", "A", "B", "C"), usual, usual}, []string{"n1 bios 1, not 2.4 []", "n2 bios 2, not 2.4 []"}},
		"lost DIMMs": {
			[]plan.Hardware{server(64000, "2.4", "A", "C"), server(64010, "2.4", "B", "C"), usual, usual, usual},
			[]string{
				"n1 dimms 2 x 32 GiB DDR5, not 3 x 32 GiB DDR5 [B]", "n2 dimms 2 x 32 GiB DDR5, not 3 x 32 GiB DDR5 [A]",
				"n[1-2] memory 62.5 GiB, not 93.8 GiB []",
			},
		},
	} {
		var machines []machine
		selected := map[string]bool{}
		for i, h := range test.nodes {
			machines = append(machines, machine{name: fmt.Sprint("n", i+1), hardware: h})
			selected[machines[i].name] = true
		}
		var got []string
		for _, d := range compare(machines, selected).Differences {
			got = append(got, fmt.Sprintf("%s %s %s, not %s %v", d.Nodes, d.Fact, d.Value, d.Usual, d.Places))
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestSame(t *testing.T) {
	a := server(96000, "2.4", "A")
	if !Same(a, server(95990, "2.4", "A")) || Same(a, server(94000, "2.4", "A")) || Same(a, server(96000, "2.4", "B")) {
		t.Error("only a small difference of the memory must count as the same hardware")
	}
}

func TestLimited(t *testing.T) {
	card := plan.HardwarePart{Name: strings.Repeat("ä", 100), Places: slices.Repeat([]string{"a\n"}, 1000)}
	h := Limited(plan.Hardware{BIOS: "1\x1b[2J\xff\r\n", Cards: slices.Repeat([]plan.HardwarePart{card}, 1000)})
	if c := h.Cards[0]; h.BIOS != "1[2J" || len(h.Cards) != MaxParts || len(c.Name) > maxText || len(c.Places) != maxPlaces || c.Places[0] != "a" {
		t.Errorf("got the BIOS %q, %d cards, and the card %+v", h.BIOS, len(h.Cards), c)
	}
}

func TestLimitedNamesTheRest(t *testing.T) {
	card := plan.HardwarePart{Count: 2, Name: strings.Repeat("x", 81), Places: make([]string, 130)}
	h := Limited(plan.Hardware{Microcode: strings.Repeat("amd,", 30), Cards: slices.Repeat([]plan.HardwarePart{card}, 70)})
	if c := h.Cards[0]; !strings.HasSuffix(c.Name, "x...") || c.Places[maxPlaces-1] != "and 3 more" {
		t.Errorf("the first card is %+v", c)
	}
	if got := partsText(h.Cards[MaxParts-1:], nil); got != "14 x parts of 7 further kinds" || !strings.HasSuffix(h.Microcode, "...") {
		t.Errorf("got the last card %q and the microcode %q", got, h.Microcode)
	}
}
