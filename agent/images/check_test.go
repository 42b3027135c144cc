package images

import (
	"debug/elf"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

// A tree for an architecture without an installer can be packed only with the initrd of the tree, which has its own installer.
func TestPackChecksTheTree(t *testing.T) {
	tree := t.TempDir()
	p := packer{Images: &Images{mesh: &mesh.Mesh{Config: &config.Config{}}}, osimage: &inventory.OSImage{Name: "compute"}}
	p.osimage.Path, p.kernel.Image, p.mesh.Config.Installer = tree, filepath.Join(tree, "vmlinuz"), filepath.Join(tree, "luna-install")
	for file, machine := range map[string]elf.Machine{p.kernel.Image: elf.EM_PPC64, p.mesh.Config.Installer: elf.EM_X86_64} {
		if err := os.WriteFile(file, append([]byte(elf.ELFMAG+strings.Repeat("\x01", 14)), byte(machine)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := p.pack(t.Context()); err == nil || !strings.Contains(err.Error(), "is for ppc64le") {
		t.Errorf("a kernel for another architecture: %v", err)
	}
	p.copyBoot = true
	if err := p.check(); err != nil || !strings.Contains(strings.Join(p.warnings, "\n"), "/sbin/init") {
		t.Errorf("with the initrd of the tree: got %v and the warnings %q, want a warning about init", err, p.warnings)
	}
}
