package smallinitrd

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/clustervision/luna/image/kmod"
)

// diskDrivers let the installer report the disks of a diskless node. These drivers need no firmware files.
var diskDrivers = append([]string{"nvme", "virtio_blk", "sd_mod"}, scsiDrivers...)

// scsiDrivers are the diskDrivers whose disks get the names sda, sdb and so on.
var scsiDrivers = []string{"ahci", "virtio_scsi"}

// keepDiskNames removes scsiDrivers if the machine has a disk controller that needs another driver. Otherwise the disks of this
// controller would get the last names, and a partscript or a fstab with /dev/sda would use another disk. dir has the PCI devices.
func (d *drivers) keepDiskNames(dir string) {
	devices, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, device := range devices {
		content, _ := os.ReadFile(filepath.Join(device, "modalias"))
		id := strings.TrimSpace(string(content))
		if _, err := os.Lstat(filepath.Join(device, "driver")); err == nil || !strings.Contains(id, "bc01") && !strings.Contains(id, "bc0Csc04") {
			continue // has a built-in driver, or is no controller for storage or Fibre Channel
		}
		if !d.hasDriver(id) {
			for _, name := range scsiDrivers {
				delete(d.modules, name)
			}
			return
		}
	}
}

// hasDriver reports whether the initrd has a driver for a device.
func (d *drivers) hasDriver(id string) bool {
	for _, m := range d.modules {
		if kmod.Matches(m.Aliases, id) {
			return true
		}
	}
	return false
}
