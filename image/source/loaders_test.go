package source_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/test/imagetest"
)

// The EFI system partition is a separate file system. It can have the remains of an earlier system.
func TestGrabCopiesPackagedLoaders(t *testing.T) {
	h := startNode(t)
	esp := filepath.Join(h.root, "boot/efi")
	must(t, os.Mkdir(esp, 0o700))
	must(t, unix.Mount("tmpfs", esp, "tmpfs", 0, "mode=700"))
	t.Cleanup(func() { must(t, unix.Unmount(esp, unix.MNT_DETACH)) })
	const grub, shim, own = "rocky/grubx64.efi", "rocky/shimx64.efi", "site/own.efi"
	for _, file := range []string{grub, shim, "rocky/grub.cfg", "centos/shimx64.efi", "Linux/host.efi"} {
		h.write(t, "boot/efi/EFI/"+file, "of the host")
	}
	h.write(t, "boot/efi/EFI/rocky/secret.efi", secretMark)
	check := func(name string, change func(*source.GrabSpec), want ...string) {
		t.Helper()
		spec := h.spec(imagetest.Plant(t, "boot/efi/EFI/"+own))
		change(&spec)
		must(t, source.GrabWithout(t.Context(), spec, source.Secrets{Contents: [][]byte{[]byte(secretMark)}}, unexpected(t)))
		if _, err := os.Stat(spec.ImageDir + "/etc/passwd"); err != nil && !spec.DryRun {
			t.Errorf("%s: %v", name, err)
		}
		got, err := filepath.Glob(spec.ImageDir + "/boot/efi/EFI/*/*")
		must(t, err)
		for i := range got {
			got[i] = strings.TrimPrefix(got[i], spec.ImageDir+"/boot/efi/EFI/")
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	check("without rpm", func(*source.GrabSpec) {}, own)

	h.write(t, "usr/bin/rpm", `echo answer; case "$*" in "-qf /boot/efi/EFI/rocky/"*) ;; *) exit 1 ;; esac`)
	h.shell(t, "chmod +x usr/bin/rpm; mkdir -p bin; test -e bin/sh || cp /bin/sh bin/sh")
	check("defaults", func(*source.GrabSpec) {}, grub, shim, own)
	check("dry run", func(s *source.GrabSpec) { s.DryRun = true }, own)
	check("excluded file", func(s *source.GrabSpec) { s.Exclude += "shim*.efi" }, grub, own)
	check("excluded directory", func(s *source.GrabSpec) { s.Exclude += "/boot/efi/EFI\n" }, own)
	check("excluded parent", func(s *source.GrabSpec) { s.Exclude += "/boot\n" }, own)
	check("only /etc", func(s *source.GrabSpec) { s.Filesystems = []string{"/etc"} }, own)
}
