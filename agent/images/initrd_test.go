package images

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/imagetest"
)

// builderWithoutDracut returns a builder for an image directory with a compressed kernel, one driver, and no dracut.
func builderWithoutDracut(t *testing.T, installer, driver string) *builder {
	t.Helper()
	var kernel bytes.Buffer
	w := gzip.NewWriter(&kernel)
	_, err := io.WriteString(w, "kernel")
	imagetest.Must(t, errors.Join(err, w.Close()))
	tree := t.TempDir()
	imagetest.Write(t, tree, map[string]string{
		"boot/vmlinuz-1": kernel.String(), "luna-install": installer + plan.InstallerMark,
		"lib/modules/1/modules.dep": "kernel/drivers/net/usb/r8152.ko:\n", "lib/modules/1/kernel/drivers/net/usb/r8152.ko": driver,
	})
	kernels, err := initrd.Kernels(tree)
	imagetest.Must(t, err)
	store, err := artifact.Open(t.TempDir())
	imagetest.Must(t, err)
	m := &mesh.Mesh{Config: &config.Config{}, Keys: &mesh.Keys{File: identity.Open(t.TempDir(), &identity.Identity{})}}
	m.Config.Installer = filepath.Join(tree, "luna-install")
	p := &builder{Images: &Images{mesh: m, store: store}, osimage: &inventory.OSImage{Name: "compute"}, kernel: kernels[0], progress: func(api.JobEvent) {}}
	p.Files = &boot.Files{Installers: &boot.Installers{Path: m.Config.Installer}}
	p.osimage.Path = tree
	return p
}

func TestBuildWithoutDracut(t *testing.T) {
	p := builderWithoutDracut(t, "", imagetest.KernelModule(t))
	v, err := p.build(t.Context())
	imagetest.Must(t, err)
	if !v.NoShell || !v.TokenInInitrd || v.SmallInitrd.Size == 0 || !strings.Contains(strings.Join(p.warnings, "\n"), "install dracut in the image") {
		t.Errorf("got %+v and the warnings %q", v, p.warnings)
	}
	if kernel, err := os.ReadFile(p.store.Path(v.Kernel.SHA256)); string(kernel) != "kernel" {
		t.Errorf("the kernel is %q, want the decompressed file: %v", kernel, err)
	}
	content, err := os.ReadFile(p.store.Path(v.Initrd.SHA256))
	dir := t.TempDir()
	imagetest.Must(t, errors.Join(err, artifact.UnpackInitrd(bytes.NewReader(content), dir)))
	if _, err := os.Stat(filepath.Join(dir, "lib/luna-modules/r8152.ko")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "usr/bin/luna-install")); err == nil || v.Compression != inventory.CompressionGzip {
		t.Errorf("the version has an installer, or the compression %q", v.Compression)
	}
	p.oldBoot = &v
	if next, err := p.build(t.Context()); err != nil || !next.NoShell || next.Compression != v.Compression {
		t.Errorf("a pack of only the tree: NoShell is %v: %v", next.NoShell, err)
	}
}

func TestBuildRefusesBootFiles(t *testing.T) {
	var dynamic bytes.Buffer
	header := elf.Header64{Version: 1, Phoff: 64, Phentsize: 56, Phnum: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	imagetest.Must(t, errors.Join(
		binary.Write(&dynamic, binary.LittleEndian, header),
		binary.Write(&dynamic, binary.LittleEndian, elf.Prog64{Type: uint32(elf.PT_INTERP)}),
	))
	for want, p := range map[string]*builder{
		"is dynamically linked.*CGO_ENABLED=0":                builderWithoutDracut(t, dynamic.String(), imagetest.KernelModule(t)),
		"has no dracut.*cannot be built.*r8152.ko: bad magic": builderWithoutDracut(t, "", "this file is not a kernel module"),
	} {
		if _, err := p.build(t.Context()); err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestFIPSNeedsDracut(t *testing.T) {
	p := builderWithoutDracut(t, "", imagetest.KernelModule(t))
	p.osimage.KernOpts, p.osimage.DracutModules = "fips=1", "fips"
	if _, err := p.build(t.Context()); err == nil || !strings.Contains(err.Error(), "fips=1 needs dracut") {
		t.Errorf("got %v", err)
	}
}
