// Package hardware describes the hardware that nodes have reported, and finds the nodes that differ from their group.
package hardware

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/clustervision/luna/plan"
)

// sameMemory reports whether two sizes differ by at most 1 %. The firmware and the kernel reserve different amounts at each boot.
func sameMemory(a, b int64) bool { return max(a, b)-min(a, b) <= max(a, b)/100 }

// Same reports whether two reports describe the same hardware.
func Same(a, b plan.Hardware) bool {
	same := sameMemory(a.MemoryMiB, b.MemoryMiB)
	a.MemoryMiB = b.MemoryMiB
	return same && reflect.DeepEqual(a, b)
}

// Fact is one property of a machine as text. Equal machines have equal facts, except for a small difference of the memory.
type Fact struct {
	Name  string `json:"name" enum:"model,bios,cpu,memory,dimms,disks,cards"`
	Value string `json:"value"`

	parts []plan.HardwarePart
}

// Facts returns the same list of facts for each machine.
func Facts(h plan.Hardware) []Fact {
	known := func(text string) string {
		if text == "" {
			return "unknown"
		}
		return text
	}
	disks := partsText(h.Disks, diskSize)
	if h.DisksIncomplete {
		disks += "; a controller had no driver in the initrd"
	}
	return []Fact{
		{Name: "model", Value: known(h.Model)},
		{Name: "bios", Value: known(h.BIOS)},
		{Name: "cpu", Value: fmt.Sprintf("%d x %s (%s), cores: %d, threads: %d", h.Sockets, known(h.CPU), h.Arch, h.Cores, h.Threads)},
		{Name: "memory", Value: fmt.Sprintf("%.1f GiB", float64(h.MemoryMiB)/1024)},
		{"dimms", partsText(h.DIMMs, func(size int64) string { return fmt.Sprintf("%g GiB", float64(size)/(1<<30)) }), h.DIMMs},
		{"disks", disks, h.Disks},
		{"cards", partsText(h.Cards, nil), h.Cards},
	}
}

// partsText lists parts without their places. size can be nil for parts without a size.
func partsText(parts []plan.HardwarePart, size func(int64) string) string {
	if len(parts) == 0 {
		return "none"
	}
	var list []string
	for _, p := range parts {
		name := p.Name
		if p.Size > 0 && size != nil {
			name = size(p.Size) + " " + name
		}
		list = append(list, fmt.Sprintf("%d x %s", p.Count, name))
	}
	return strings.Join(list, ", ")
}

// diskSize uses the decimal units of the vendors.
func diskSize(size int64) string {
	if size >= 999.5e9 {
		return fmt.Sprintf("%.3g TB", float64(size)/1e12)
	}
	return fmt.Sprintf("%.3g GB", float64(size)/1e9)
}
