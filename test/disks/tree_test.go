package disks

import (
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// diskTree returns the small Debian tree of the lab with the packages for disks. The tree has the standard kernel, because the
// cloud kernel has no USB. The initrd in /boot has the drivers of the emulated disks, and RAID.
func diskTree(t *testing.T) string {
	t.Helper()
	labtest.RequireRoot(t)
	base, err := os.ReadFile("../lab/mkimage.sh")
	if err != nil {
		t.Fatal(err)
	}
	script := "LUNA_LAB_PACKAGES=openssh-server,kexec-tools,mdadm,dosfstools,xfsprogs,efibootmgr,grub2-common,grub-pc-bin,grub-efi-amd64-bin,grub-efi-amd64-signed,shim-signed\n" +
		strings.NewReplacer(
			"linux-image-cloud-amd64", "linux-image-amd64",
			"drivers/net/ethernet", "drivers/nvme drivers/md drivers/usb/core drivers/usb/common drivers/usb/host drivers/usb/storage",
		).Replace(string(base)) + `
echo LOAD_KEXEC=false >"$tree"/etc/default/kexec
version=$(ls "$tree"/lib/modules)
for d in proc dev sys; do mount --bind /$d "$tree"/$d; done
chroot "$tree" dracut --no-hostonly --no-early-microcode --compress 'zstd -3' --modules 'bash base udev-rules rootfs-block fs-lib mdraid' \
	--omit 'systemd systemd-initrd dracut-systemd ifcfg' --drivers 'nvme virtio_pci virtio_blk ext4 xfs crc32c_generic raid0 raid1' \
	/boot/initrd.img-"$version" "$version"
umount "$tree"/sys "$tree"/dev "$tree"/proc
`
	tree, err := lab.ScriptTree(t.Context(), "raid12", script, labtest.Log(t))
	if err != nil {
		t.Fatal(err)
	}
	return tree
}
