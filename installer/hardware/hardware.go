// Package hardware reads the hardware of the local machine from /proc and /sys. The package runs no programs and loads no drivers.
package hardware

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/installer/disks"
	"github.com/clustervision/luna/plan"
)

// machine is the directory with proc and sys.
type machine string

// Read returns the hardware of the machine whose proc and sys are in root. A file that cannot be read leaves its value empty.
func Read(root string) plan.Hardware {
	m := machine(root)
	tables := structures([]byte(m.raw("sys/firmware/dmi/tables/DMI")))
	h := plan.Hardware{
		Arch:  runtime.GOARCH,
		Model: strings.TrimSpace(m.text("sys/class/dmi/id/sys_vendor") + " " + m.text("sys/class/dmi/id/product_name")),
		BIOS:  m.text("sys/class/dmi/id/bios_version"),
		DIMMs: dimms(tables), Disks: m.disks(),
	}
	cpus := m.raw("proc/cpuinfo")
	arm := strings.TrimSpace(field(cpus, "CPU implementer") + " " + field(cpus, "CPU part"))
	h.CPU = cmp.Or(field(cpus, "model name"), processorName(tables), arm)
	h.Microcode = m.microcode(cpus)
	h.Sockets, _ = m.distinct("physical_package_id")
	h.Cores, h.Threads = m.distinct("thread_siblings_list")
	kib, _ := strconv.ParseInt(strings.TrimSuffix(field(m.raw("proc/meminfo"), "MemTotal"), " kB"), 10, 64)
	h.MemoryMiB = kib >> 10
	h.Cards, h.DisksIncomplete = m.cards()
	return h
}

func (m machine) raw(path ...string) string {
	content, _ := os.ReadFile(filepath.Join(string(m), filepath.Join(path...)))
	return string(content)
}

func (m machine) text(path ...string) string { return words(m.raw(path...)) }

func (m machine) has(path ...string) bool {
	_, err := os.Lstat(filepath.Join(string(m), filepath.Join(path...)))
	return err == nil
}

// list returns the paths of the entries of a directory.
func (m machine) list(dir string) (paths []string) {
	entries, _ := os.ReadDir(filepath.Join(string(m), dir))
	for _, e := range entries {
		paths = append(paths, dir+"/"+e.Name())
	}
	return paths
}

// words removes the padding that firmware puts around and into names.
func words(text string) string { return strings.Join(strings.Fields(text), " ") }

// field returns the first value of a name in lines of the form "NAME: VALUE".
func field(text, name string) string {
	for line := range strings.Lines(text) {
		if key, value, _ := strings.Cut(line, ":"); strings.TrimSpace(key) == name {
			return words(value)
		}
	}
	return ""
}

// distinct counts the different values of a topology file, and the online CPUs.
func (m machine) distinct(file string) (values, cpus int) {
	seen := map[string]bool{}
	for _, cpu := range m.list("sys/devices/system/cpu") {
		if value := m.text(cpu, "topology", file); value != "" {
			seen[value] = true
			cpus++
		}
	}
	return len(seen), cpus
}

// add counts a part in a list that is sorted by name and size. place can be "".
func add(parts []plan.HardwarePart, name string, size int64, place string) []plan.HardwarePart {
	part := plan.HardwarePart{Name: name, Size: size}
	i, found := slices.BinarySearchFunc(parts, part, func(a, b plan.HardwarePart) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Size, b.Size))
	})
	if !found {
		parts = slices.Insert(parts, i, part)
	}
	if parts[i].Count++; place != "" {
		parts[i].Places = append(parts[i].Places, place)
	}
	return parts
}

// disks returns the local disks, like the default selection of a layout.
func (m machine) disks() (parts []plan.HardwarePart) {
	all, _ := disks.List(string(m)) // without sysfs, the report has no disks
	for _, d := range all {
		if slices.Contains(plan.LocalTransports, d.Transport) && !d.Removable {
			parts = add(parts, cmp.Or(d.Model, "disk"), d.Size, "")
		}
	}
	return parts
}

// classes has the beginnings of PCI class codes. The first match counts.
var classes = [][2]string{
	{"0x0106", "SATA"},
	{"0x0108", "NVMe"},
	{"0x01", "storage"},
	{"0x0200", "Ethernet"},
	{"0x0207", "InfiniBand"},
	{"0x02", "network"},
	{"0x03", "graphics"},
	{"0x0b40", "accelerator"},
	{"0x0c04", "Fibre Channel"},
	{"0x0c06", "InfiniBand"},
	{"0x12", "accelerator"},
}

// cards returns the PCI functions with a class in classes, and whether a disk controller has no driver. The name has the width of
// the link, because a card with a bad contact uses fewer lanes. The speed of the link changes with the load.
// Package boot reads the PCI IDs from names of the form "Ethernet VENDOR:DEVICE".
func (m machine) cards() (parts []plan.HardwarePart, withoutDriver bool) {
	for _, card := range m.list("sys/bus/pci/devices") {
		class := m.text(card, "class")
		i := slices.IndexFunc(classes, func(c [2]string) bool { return strings.HasPrefix(class, c[0]) })
		if i < 0 || m.has(card, "physfn") {
			continue
		}
		id := func(file string) string { return strings.TrimPrefix(m.text(card, file), "0x") }
		name := fmt.Sprintf("%s %s:%s", classes[i][1], id("vendor"), id("device"))
		if lanes, _ := strconv.Atoi(m.text(card, "current_link_width")); lanes > 0 && lanes <= 32 {
			name += fmt.Sprintf(" with %d lanes", lanes)
		}
		parts = add(parts, name, 0, filepath.Base(card))
		withoutDriver = withoutDriver || strings.HasPrefix(class, "0x01") && !m.has(card, "driver")
	}
	return parts, withoutDriver
}
