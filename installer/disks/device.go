// Package disks prepares the disk layout of a node. It lists the disks of the machine, selects disks, plans their partitions,
// and then creates and mounts the file systems. Selection and planning are pure functions, and nothing is written before both have
// succeeded. DESIGN.md describes the marks on the disks, and the order of the writes.
package disks

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Disk is a disk of the machine.
type Disk struct {
	Name                          string // of the kernel, such as nvme0n1
	Size, Sector                  int64  // bytes
	Transport, Model, Serial, WWN string
	Paths                         []string // names in /dev/disk/by-path
	Rotational, Removable         bool
	Unusable                      string   // why no set can select the disk
	Drivers                       []string // kernel modules that give access to the disk

	// The content, after inspect.
	Inspected  bool
	Foreign    string      // describes data that Luna did not write for this node
	Partitions []Partition // that Luna has created for this node
	others     []Partition // that Luna has created for another owner, with the ID that an adoption gives them
	record     record
	present    table     // with all partitions
	whole      Signature // of the whole disk

	// A new table marks the protective MBR as active. Some BIOSes skip a disk without the flag, and some UEFIs a disk with it.
	active bool
}

func (d Disk) device() string { return "/dev/" + d.Name }

// partitionDevice returns the device of a partition, by the rule of the kernel.
func (d Disk) partitionDevice(number int) string {
	if last := d.Name[len(d.Name)-1]; last >= '0' && last <= '9' {
		return fmt.Sprint(d.device(), "p", number)
	}
	return fmt.Sprint(d.device(), number)
}

// String describes the disk with the properties that a set can match.
func (d Disk) String() string {
	parts := []string{size(d.Size), d.Transport}
	for _, p := range []struct{ name, value string }{{"model", d.Model}, {"serial", d.Serial}, {"wwn", d.WWN}, {"path", cmp.Or(d.Paths...)}} {
		if p.value != "" && len(p.value) <= 48 {
			parts = append(parts, p.name+" "+p.value)
		}
	}
	if d.Rotational {
		parts = append(parts, "rotational")
	}
	return d.Name + " (" + strings.Join(parts, ", ") + ")"
}

// size returns a size with the units of a document.
func size(bytes int64) string {
	if bytes < 1<<30 {
		return fmt.Sprint(bytes/mib, "M")
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(bytes)/(1<<30)), ".0") + "G"
}

// List returns the disks of a machine. root is the directory with sys and dev.
func List(root string) ([]Disk, error) {
	entries, err := os.ReadDir(filepath.Join(root, "sys/block"))
	if err != nil {
		return nil, fmt.Errorf("list the disks: %w", err)
	}
	var all []Disk
	for _, e := range entries {
		if d, ok := read(root, e.Name()); ok {
			all = append(all, d)
		}
	}
	// Without multipathd, each path to a volume of a SAN is a SCSI disk.
	for i, d := range all {
		if d.WWN != "" && strings.HasPrefix(d.Name, "sd") && slices.ContainsFunc(all, func(o Disk) bool { return o.Name != d.Name && o.WWN == d.WWN && o.Serial == d.Serial }) {
			all[i].Unusable = "one of several paths to a volume"
		}
	}
	return all, nil
}

var (
	notADisk = regexp.MustCompile(`^(sr\d|fd\d|mmcblk\d+(boot|rpmb))`)
	// virtualMedia matches the models of BMCs. RAID controllers and hypervisors call real disks "Virtual Disk".
	virtualMedia = regexp.MustCompile(`(?i)virtual[ _]?(cd|dvd|floppy|hdisk|media|flash)|mass storage|lcdrive`)
	scsiHost     = regexp.MustCompile(`/(host\d+)/`)
)

// read returns the properties of a block device. ok is false for devices such as loop, md and drives without a medium.
func read(root, name string) (d Disk, ok bool) {
	dir := filepath.Join(root, "sys/block", name)
	text := func(file string) string { return attribute(filepath.Join(dir, file)) }
	number := func(file string) int64 {
		n, _ := strconv.ParseInt(text(file), 10, 64) // 0 for a missing file
		return n
	}
	device, err := filepath.EvalSymlinks(filepath.Join(dir, "device"))
	if err != nil || notADisk.MatchString(name) || number("size") == 0 || number("hidden") == 1 {
		return d, false
	}
	d = Disk{
		Name: name, Size: number("size") * 512, Sector: max(512, number("queue/logical_block_size")),
		Model: cmp.Or(text("device/model"), text("device/name")), Serial: cmp.Or(text("device/serial"), text("serial"), pageSerial(dir)),
		Rotational: number("queue/rotational") == 1, Removable: number("removable") == 1,
	}
	if wwn := cmp.Or(text("wwid"), text("device/wwid")); !strings.HasPrefix(wwn, "t10.") && !strings.HasPrefix(wwn, "nvme.") { // made of model and serial
		d.WWN = plainWWN(wwn)
	}
	// With native multipath, the device of an NVMe namespace is a subsystem with links to its controllers.
	if links, _ := filepath.Glob(filepath.Join(device, "nvme*/transport")); len(links) > 0 {
		if controller, err := filepath.EvalSymlinks(filepath.Dir(links[0])); err == nil {
			device = controller
		}
	}
	d.Transport, d.Drivers = transport(root, name, device), drivers(root, device)
	switch {
	case number("ro") == 1:
		d.Unusable = "read-only"
	case text("queue/zoned") == "host-managed":
		d.Unusable = "a zoned disk"
	case virtualMedia.MatchString(d.Model):
		d.Unusable = "virtual media of the BMC"
	}
	links, _ := filepath.Glob(filepath.Join(root, "dev/disk/by-path/*")) // the pattern is valid
	for _, link := range links {
		if to, _ := os.Readlink(link); filepath.Base(to) == name {
			d.Paths = append(d.Paths, filepath.Base(link))
		}
	}
	return d, true
}

// attribute returns a file of sysfs as one printable line, or "".
func attribute(file string) string {
	b, _ := os.ReadFile(file) // each driver has different files
	return printable(b)
}

func printable(b []byte) string {
	return strings.Join(strings.FieldsFunc(string(b), func(r rune) bool { return r <= ' ' || r > '~' }), " ")
}

// pageSerial returns the serial number of a SCSI or SATA disk, which follows the header of the VPD page 0x80.
func pageSerial(dir string) string {
	page, _ := os.ReadFile(filepath.Join(dir, "device/vpd_pg80")) // the page is optional
	return printable(page[min(4, len(page)):])
}

// plainWWN removes the prefixes that sysfs, udev and lsblk give to the same name.
func plainWWN(wwn string) string {
	wwn = strings.ToLower(wwn)
	for _, prefix := range []string{"wwn-", "naa.", "eui.", "uuid.", "0x"} {
		wwn = strings.TrimPrefix(wwn, prefix)
	}
	return wwn
}

// transport returns the connection of a disk, from the path of its device in sysfs.
func transport(root, name, device string) string {
	if host := scsiHost.FindStringSubmatch(device); host != nil && attribute(filepath.Join(root, "sys/class/scsi_host", host[1], "proc_name")) == "ib_srp" {
		return "srp"
	}
	device = strings.TrimPrefix(device, filepath.Join(root, "sys"))
	if strings.HasPrefix(name, "nvme") && !strings.Contains(device, "/usb") {
		if kind := attribute(filepath.Join(root, "sys", device, "transport")); kind != "pcie" && kind != "" || strings.HasPrefix(device, "/devices/virtual/") {
			return "nvme-of"
		}
		return "nvme"
	}
	for _, t := range [][2]string{
		{"/usb", "usb"}, {"/rport-", "fc"}, {"/session", "iscsi"}, {"/ndbus", "pmem"}, {"/end_device-", "sas"}, {"/ata", "sata"}, {"/mmc", "mmc"}, {"/host", "scsi"},
	} {
		if strings.Contains(device, t[0]) {
			return t[1]
		}
	}
	if strings.HasPrefix(name, "vd") || strings.HasPrefix(name, "xvd") {
		return "virtio"
	}
	return "unknown"
}

// drivers returns the loadable modules of a device and of its parents.
func drivers(root, device string) (modules []string) {
	for ; len(device) > len(filepath.Join(root, "sys/devices")); device = filepath.Dir(device) {
		module, err := filepath.EvalSymlinks(filepath.Join(device, "driver/module"))
		if err == nil && attribute(filepath.Join(module, "initstate")) != "" {
			modules = append(modules, filepath.Base(module))
		}
	}
	return modules
}
