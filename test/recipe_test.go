package test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab/labtest"
)

// The tree in the documentation has the tools and drivers for an initrd, and a password for root.
func TestFirstImage(t *testing.T) {
	tree := labtest.Recipe{Suite: "trixie", Disk: true}.Tree(t, "../docs/first-image.md")
	shadow, err := os.ReadFile(filepath.Join(tree, "etc/shadow"))
	must(t, err)
	if !regexp.MustCompile(`(?m)^root:\$`).Match(shadow) {
		t.Errorf("root has no password: %.20s", shadow)
	}
	h := newMesh(t, "recipe", 1).Heads[0]
	luna(t, h, "osimage", "add", "-n", "compute", "-p", tree)
	luna(t, h, "osimage", "change", "compute", "--kernmodules", "ipmi_devintf,ipmi_si,ipmi_msghandler,igb,mlx5_core,ixgbe,virtio_net")
	out, err := h.Command(t.Context(), "../bin/luna", "--server", "unix://"+h.Socket(), "osimage", "pack", "compute").CombinedOutput()
	if err != nil || strings.Contains(strings.ToLower(string(out)), "warning") {
		t.Errorf("pack: %v\n%s", err, out)
	}
}
