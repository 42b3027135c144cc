package initrd_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/test/imagetest"
)

func TestKernels(t *testing.T) {
	tests := map[string]struct {
		files []string
		want  []string // version and image, below the image directory
	}{
		"Debian": {
			[]string{"boot/vmlinuz-6.1.0-9-amd64", "boot/vmlinuz-6.1.0-10-amd64", "usr/lib/modules/6.1.0-9-amd64/", "usr/lib/modules/6.1.0-10-amd64/", "lib -> usr/lib"},
			[]string{"6.1.0-10-amd64 boot/vmlinuz-6.1.0-10-amd64", "6.1.0-9-amd64 boot/vmlinuz-6.1.0-9-amd64"},
		},
		"RHEL family": {
			[]string{"usr/lib/modules/5.14.0-70.13.1.el9_0.x86_64/vmlinuz", "usr/lib/modules/5.14.0-427.el9.x86_64/vmlinuz", "lib -> usr/lib", "boot/vmlinuz-0-rescue-abc"},
			[]string{
				"5.14.0-427.el9.x86_64 usr/lib/modules/5.14.0-427.el9.x86_64/vmlinuz",
				"5.14.0-70.13.1.el9_0.x86_64 usr/lib/modules/5.14.0-70.13.1.el9_0.x86_64/vmlinuz",
			},
		},
		"links are of the tree": {
			[]string{"lib -> /usr/lib", "boot/vmlinuz-1 -> /usr/lib/modules/1/vmlinuz", "usr/lib/modules/1/vmlinuz -> ../../../../../../store/k", "store/k"},
			[]string{"1 store/k"},
		},
		"modules without a kernel, a kernel without modules": {
			[]string{"boot/vmlinuz-1", "lib/modules/2/", "boot/vmlinuz-3", "lib/modules/3/", "lib/modules/4/vmlinuz -> /etc/passwd", "lib/modules/file"},
			[]string{"3 boot/vmlinuz-3"},
		},
		"no merged usr, both": {
			[]string{"lib/modules/1/vmlinuz", "usr/lib/modules/2/vmlinuz"},
			[]string{"2 usr/lib/modules/2/vmlinuz", "1 lib/modules/1/vmlinuz"},
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tree := imagetest.Plant(t, tt.files...)
			kernels, err := initrd.Kernels(tree)
			must(t, err)
			var got []string
			for _, k := range kernels {
				rel, err := filepath.Rel(tree, k.Image)
				must(t, err)
				got = append(got, k.Version+" "+rel)
				if info, err := os.Stat(k.Modules); err != nil || !info.IsDir() {
					t.Errorf("the modules of %s: %v", k.Version, err)
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestNoKernels(t *testing.T) {
	tree := imagetest.Plant(t, "lib/modules/2/", "boot/vmlinuz-1")
	_, err := initrd.Kernels(tree)
	want := "no kernels installed in '" + tree + "': install linux-image-amd64 (Debian) or kernel (RHEL family) in the image"
	if !errors.Is(err, initrd.ErrNoKernel) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	for _, tree := range []string{"/nonexistent", "/etc/passwd"} {
		if _, err := initrd.Kernels(tree); err == nil || !strings.Contains(err.Error(), tree) {
			t.Errorf("%s: got %v", tree, err)
		}
	}
}

// Each case lists the kernels of an image directory in the expected order.
func TestKernelToBoot(t *testing.T) {
	for name, want := range map[string][]string{
		"Debian":             {"6.1.0-58-amd64", "6.1.0-9-amd64", "6.1.0-60-cloud-amd64", "6.1.0-58-rt-amd64"},
		"Debian 13":          {"6.12.12+deb13-amd64", "6.12.9+deb13-amd64", "6.12.12+deb13-cloud-amd64"},
		"Debian, backports":  {"6.12.9+bpo-amd64", "6.1.0-9-amd64", "6.1.0-0.deb11.5-amd64", "6.12.9+bpo-cloud-amd64"},
		"Debian on arm64":    {"6.12.12+deb13-arm64", "6.12.12+deb13-arm64-16k", "6.12.12+deb13-cloud-arm64"},
		"Ubuntu":             {"5.15.0-105-generic", "5.15.0-94-generic", "6.5.0-1020-azure", "5.15.0-1060-aws", "5.15.0-107-lowlatency"},
		"Ubuntu on arm64":    {"6.8.0-31-generic", "6.8.0-1005-raspi", "6.8.0-31-generic-64k", "6.8.0-1006-nvidia-64k"},
		"RHEL family 9":      {"5.14.0-427.13.1.el9_4.x86_64", "5.14.0-427.el9.x86_64", "5.14.0-70.30.1.el9_0.x86_64", "5.14.0-503.el9_5.x86_64+rt", "5.14.0-503.el9_5.x86_64+debug", "5.14.0-503.el9_5.x86_64+rt-debug"},
		"RHEL family 8":      {"4.18.0-553.el8_10.x86_64", "4.18.0-80.el8.x86_64", "4.18.0-553.5.1.el8_lustre.x86_64", "4.18.0-553.5.1.rt7.346.el8_10.x86_64"},
		"CentOS 7":           {"3.10.0-1160.el7.x86_64", "3.10.0-1160.99.1.el7.x86_64.debug", "3.10.0-1160.99.1.el7.centos.plus.x86_64"},
		"RHEL on arm64":      {"5.14.0-427.el9.aarch64", "5.14.0-427.el9.aarch64+64k"},
		"ELRepo":             {"5.14.0-427.el9.x86_64", "6.9.1-1.el9.elrepo.x86_64"},
		"Oracle":             {"5.14.0-427.el9.x86_64", "5.15.0-206.153.7.el9uek.x86_64"},
		"Fedora":             {"6.8.9-300.fc40.x86_64", "6.8.0-0.rc1.17.fc40.x86_64", "6.9.1-200.fc40.x86_64+debug"},
		"SUSE":               {"5.14.21-150500.55.62-default", "5.14.21-150500.55.19-default", "5.14.21-150500.33.51-azure", "5.14.21-150500.13.52-rt", "5.14.21-150500.55.62-cray_shasta_c"},
		"Arch":               {"6.9.1-arch1-1", "6.6.31-1-lts", "6.9.1-zen1-1-zen"},
		"unknown names":      {"5.10.0-182.0.0.95.oe2203sp3.x86_64", "5.10.0-182.el0.oe2203sp3.x86_64", "5.10.0-199.oe2203sp3.x86_64.tiny"},
		"only special ones":  {"6.1.0-9-cloud-amd64", "6.1.0-8-cloud-amd64", "6.1.0-9-cloud-rt-amd64"},
		"release candidates": {"6.10.0-1-amd64", "6.10.0", "6.10.0-rc2-amd64", "6.10.0-rc1-amd64", "6.9.0", "6.9.0-rc7"},
		"zeros, long digits": {"6.1.0-0010-amd64", "6.1.0-9-amd64", "6.1.0-007-amd64"},
	} {
		t.Run(name, func(t *testing.T) {
			var files []string
			for _, v := range slices.Sorted(slices.Values(want)) {
				files = append(files, "lib/modules/"+v+"/vmlinuz")
			}
			kernels, err := initrd.Kernels(imagetest.Plant(t, files...))
			must(t, err)
			var got []string
			for _, k := range kernels {
				got = append(got, k.Version)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// If two builds have the same version, the build with more modules is first.
func TestKernelWithMoreModules(t *testing.T) {
	tree := imagetest.Plant(t, "lib/modules/6.6.31-0-lts/vmlinuz", "lib/modules/6.6.31-0-virt/vmlinuz")
	must(t, os.WriteFile(filepath.Join(tree, "lib/modules/6.6.31-0-lts/modules.dep"), []byte("a.ko:\nb.ko:\n"), 0o644))
	must(t, os.WriteFile(filepath.Join(tree, "lib/modules/6.6.31-0-virt/modules.dep"), []byte("a.ko:\n"), 0o644))
	kernels, err := initrd.Kernels(tree)
	must(t, err)
	if kernels[0].Version != "6.6.31-0-lts" {
		t.Errorf("chose %s", kernels[0].Version)
	}
}
