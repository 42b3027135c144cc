package disks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestList(t *testing.T) {
	root := t.TempDir()
	link := func(to, name string) {
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.Symlink(to, name))
	}
	// add creates a disk. A file is NAME=CONTENT.
	add := func(name, device string, files ...string) {
		device, dir := filepath.Join(root, "sys/devices", device), filepath.Join(root, "sys/block", name)
		must(t, os.MkdirAll(device, 0o755))
		link(device, dir+"/device")
		for _, f := range append([]string{"size=2097152"}, files...) {
			file, content, _ := strings.Cut(f, "=")
			must(t, os.MkdirAll(filepath.Dir(dir+"/"+file), 0o755))
			must(t, os.WriteFile(dir+"/"+file, []byte(content+"\n"), 0o644))
		}
	}
	add("nvme0n1", "pci0/01/nvme/nvme0", "device/transport=pcie", "device/model=PM9A3   ", "device/serial=S1", "wwid=eui.36AB")
	add("nvme1n1", "virtual/nvme-subsystem/nvme-subsys1", "device/nvme1/transport=rdma")
	add("nvme2c2n1", "pci0/02/nvme/nvme2", "hidden=1", "device/transport=pcie")
	add("nvme2n1", "virtual/nvme-subsystem/nvme-subsys2")
	link(root+"/sys/devices/pci0/02/nvme/nvme2", root+"/sys/devices/virtual/nvme-subsystem/nvme-subsys2/nvme2")
	add("sda", "pci0/17/ata1/host0/target0", "device/vpd_pg80=\x00\x80\x00\x04 Z9X", "queue/rotational=1")
	link("../../sda", root+"/dev/disk/by-path/pci-17-ata-1")
	add("sdb", "pci0/14/usb1/1-1/host1/target1", "removable=1")
	add("sdc", "pci0/14/usb1/1-2/host2/target2", "device/model=Virtual HDisk0")
	add("sdd", "pci0/03/host3/rport-3:0-0/target3")
	add("sde", "platform/host4/session1/target4")
	add("sdf", "pci0/04/host5/port-5:0/end_device-5:0/target5", "device/wwid=naa.6001")
	add("sdg", "pci0/05/host6/port-6:0/end_device-6:0/target6", "device/wwid=naa.6001")
	add("sdh", "pci0/06/host7/target7", "device/model=Virtual Disk")
	add("sdi", "pci0/06/host7/target8", "ro=1")
	add("sdj", "pci0/06/host7/target9", "size=0")
	add("sr0", "pci0/17/ata2/host8/target8")
	add("vda", "pci0/07/virtio1", "serial=v")
	must(t, os.MkdirAll(root+"/sys/block/loop0", 0o755))

	disks, err := List(root)
	must(t, err)
	want := []string{
		"disk nvme0n1 (1G, nvme, model PM9A3, serial S1, wwn 36ab): matches",
		"disk nvme1n1 (1G, nvme-of): not selected: no local disk",
		"disk nvme2n1 (1G, nvme): matches",
		"disk sda (1G, sata, serial Z9X, path pci-17-ata-1, rotational): matches",
		"disk sdb (1G, usb): not selected: no local disk",
		"disk sdc (1G, usb, model Virtual HDisk0): not selected: virtual media of the BMC",
		"disk sdd (1G, fc): not selected: no local disk",
		"disk sde (1G, iscsi): not selected: no local disk",
		"disk sdf (1G, sas, wwn 6001): not selected: one of several paths to a volume",
		"disk sdg (1G, sas, wwn 6001): not selected: one of several paths to a volume",
		"disk sdh (1G, scsi, model Virtual Disk): matches",
		"disk sdi (1G, scsi): not selected: read-only",
		"disk vda (1G, virtio, serial v): matches",
	}
	if diff := cmp.Diff(want, diskLines([]plan.DiskSet{{}}, disks, [][]Disk{nil})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
