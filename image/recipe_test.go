package image_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/clustervision/luna/image"
	"github.com/clustervision/luna/test/lab/labtest"
)

// The tree in the documentation has the tools and drivers for an initrd, and a password for root. The tree is Debian 13,
// because the other tests use Debian 12.
func TestFirstImage(t *testing.T) {
	needRoot(t, "mmdebstrap")
	tree := labtest.FirstImageOf(t, "../docs/operating.md", "trixie")
	shadow, err := os.ReadFile(filepath.Join(tree, "etc/shadow"))
	must(t, err)
	if !regexp.MustCompile(`(?m)^root:\$`).Match(shadow) {
		t.Errorf("root has no password: %.20s", shadow)
	}
	kernels, err := image.Kernels(tree)
	must(t, err)
	must(t, image.BuildInitrd(t.Context(), image.InitrdSpec{
		Tree: tree, KernelVersion: kernels[0].Version, Installer: dummyInstaller(t), Out: filepath.Join(t.TempDir(), "initrd"),
		AddDrivers: []string{"ipmi_devintf", "ipmi_si", "ipmi_msghandler", "igb", "mlx5_core", "ixgbe", "virtio_net"},
		Warn:       func(warning string) { t.Error(warning) },
	}))
}
