package initrd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/test/imagetest"
)

func TestOwnInitrd(t *testing.T) {
	tests := map[string]struct {
		files []string
		want  string // below the image directory
	}{
		"RHEL family":         {[]string{"boot/initramfs-5.14.img", "boot/initramfs-5.14kdump.img"}, "boot/initramfs-5.14.img"},
		"Debian":              {[]string{"boot/initrd.img-5.14", "boot/initrd.img-5.15"}, "boot/initrd.img-5.14"},
		"SUSE":                {[]string{"boot/initrd-5.14 -> /usr/lib/initrd", "usr/lib/initrd"}, "usr/lib/initrd"},
		"none":                {[]string{"boot/initramfs-5.15.img"}, ""},
		"a link out of it":    {[]string{"boot/initramfs-5.14.img -> ../../../../../../../../etc/passwd"}, ""},
		"a directory with it": {[]string{"boot/initramfs-5.14.img/"}, ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tree := imagetest.Plant(t, tt.files...)
			got, err := initrd.OwnInitrd(tree, "5.14")
			if tt.want != "" && (err != nil || got != filepath.Join(tree, tt.want)) {
				t.Errorf("got %s, %v", got, err)
			}
			if want := tree + " has no initrd for kernel '5.14': build /boot/initramfs-5.14.img in the image"; tt.want == "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("got %s, %v", got, err)
			}
		})
	}
}
