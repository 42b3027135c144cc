package hardware

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

// memoryDevice returns a structure of SMBIOS 2.8 with the length 0x28.
func memoryDevice(size uint16, extendedMiB uint32, kind byte, slot, bank string) string {
	b := make([]byte, 0x28)
	b[0], b[1], b[0x10], b[0x11], b[0x12] = 17, 0x28, 1, 2, kind
	binary.LittleEndian.PutUint16(b[0x0c:], size)
	binary.LittleEndian.PutUint16(b[0x15:], 5600)
	binary.LittleEndian.PutUint32(b[0x1c:], extendedMiB)
	binary.LittleEndian.PutUint16(b[0x20:], 4800)
	return string(b) + slot + "\x00" + bank + "\x00\x00"
}

var table = "\x20\x04\x00\x00\x00\x00" + // a structure without strings
	"\x04\x11" + strings.Repeat("\x00", 14) + "\x01Neoverse  V2 \x00\x00" +
	memoryDevice(0x7fff, 65536, 0x22, "DIMM 0", "CHANNEL A") + memoryDevice(0, 0, 0x22, "DIMM 0", "CHANNEL B") +
	memoryDevice(16384, 0, 0x22, "C1", "P1") + memoryDevice(16384, 0, 0x22, "D1", "P1") + memoryDevice(0x8000|16384, 0, 0x09, "ROM", "BIOS") +
	"\x7f\x04\x00\x00\x00\x00"

func write(t *testing.T, files map[string]string) (root string) {
	t.Helper()
	root = t.TempDir()
	for name, content := range files {
		path := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if target, isLink := strings.CutPrefix(content, "-> "); err == nil && isLink {
			err = os.Symlink(target, path)
		} else if err == nil {
			err = os.WriteFile(path, []byte(content), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestRead(t *testing.T) {
	files := map[string]string{
		"sys/firmware/dmi/tables/DMI": table, "proc/meminfo": "MemTotal:       98566144 kB\n",
		"proc/cpuinfo":                "processor\t: 0\nmodel\t\t: 143\nmodel name\t: Example  9000\n",
		"sys/class/dmi/id/sys_vendor": "Example\n", "sys/class/dmi/id/product_name": "R100   \n", "sys/class/dmi/id/bios_version": "2.4\n",
		"sys/devices/system/cpu/cpu8/online": "0\n", "sys/devices/system/cpu/possible": "0-8\n",
	}
	for cpu := range 8 {
		dir := fmt.Sprintf("sys/devices/system/cpu/cpu%d/topology/", cpu)
		files[dir+"physical_package_id"], files[dir+"thread_siblings_list"] = fmt.Sprintln(cpu%2), fmt.Sprintf("%d,%d\n", cpu%4, cpu%4+4)
	}
	for name, d := range map[string]struct{ path, flag string }{
		"nvme0n1": {"virtual/nvme-subsys0", ""}, "nvme1n1": {"pci0/nvme1", ""}, "nvme0c0n1": {"pci0/nvme0", "hidden"},
		"sda": {"pci0/usb2/2-1/host1", ""}, "sdb": {"pci0/host2/rport-2:0-0", ""}, "sr0": {"pci0/ata1", "removable"},
	} {
		dir := "devices/" + d.path + "/" + name
		files["sys/block/"+name], files["sys/"+dir+"/size"], files["sys/"+dir+"/device/model"] = "-> ../"+dir, "2000\n", "Fast   \n"
		if d.flag != "" {
			files["sys/"+dir+"/"+d.flag] = "1\n"
		}
	}
	files["sys/devices/virtual/nvme-subsys0/nvme0n1/device/nvme0"], files["sys/devices/pci0/nvme0/transport"] = "-> ../../../../pci0/nvme0", "pcie\n"
	files["sys/block/loop0/size"] = "2000\n"
	for address, c := range map[string][3]string{
		"01:00.0": {"0x020700", "16", "driver"}, "02:00.0": {"0x020700", "8", "driver"}, "02:00.1": {"0x020700", "8", "physfn"},
		"03:00.0": {"0x010400", "0", "enable"}, "04:00.0": {"0x060400", "4", "driver"},
	} {
		dir := "sys/bus/pci/devices/" + address + "/"
		files[dir+"class"], files[dir+"current_link_width"], files[dir+c[2]], files[dir+"vendor"], files[dir+"device"] = c[0], c[1], "", "0x15b3\n", "0x1021\n"
	}
	want := plan.Hardware{
		Arch: runtime.GOARCH, Model: "Example R100", BIOS: "2.4", CPU: "Example 9000", Sockets: 2, Cores: 4, Threads: 8, MemoryMiB: 96256,
		DIMMs: []plan.HardwarePart{
			{Count: 2, Name: "DDR5 4800 MT/s", Size: 16 << 30, Places: []string{"C1", "D1"}},
			{Count: 1, Name: "DDR5 4800 MT/s", Size: 64 << 30, Places: []string{"CHANNEL A DIMM 0"}},
		},
		Disks: []plan.HardwarePart{{Count: 2, Name: "Fast", Size: 1024000}}, DisksIncomplete: true,
		Cards: []plan.HardwarePart{
			{Count: 1, Name: "InfiniBand 15b3:1021 with 16 lanes", Places: []string{"01:00.0"}},
			{Count: 1, Name: "InfiniBand 15b3:1021 with 8 lanes", Places: []string{"02:00.0"}},
			{Count: 1, Name: "storage 15b3:1021", Places: []string{"03:00.0"}},
		},
	}
	if diff := cmp.Diff(want, Read(write(t, files))); diff != "" {
		t.Error(diff)
	}
}

func TestProcessorOfARM(t *testing.T) {
	const cpuinfo = "CPU implementer\t: 0x41\nCPU part\t: 0xd4f\n"
	for table, want := range map[string]string{table: "Neoverse V2", "": "0x41 0xd4f"} {
		if got := Read(write(t, map[string]string{"proc/cpuinfo": cpuinfo, "sys/firmware/dmi/tables/DMI": table})).CPU; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A table that ends early, or has a wrong byte, gives no more modules than the whole table has slots.
func TestDamagedTable(t *testing.T) {
	for i := range len(table) {
		for _, damaged := range []string{table[:i], table[:i] + "\xff" + table[i+1:], table[:i] + "\x04" + table[i+1:]} {
			count := 0
			for _, p := range dimms(structures([]byte(damaged))) {
				count += p.Count
			}
			if count > 5 {
				t.Errorf("byte %d: %d modules", i, count)
			}
		}
	}
}
