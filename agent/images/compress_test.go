package images

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/imagetest"
)

// builderWithSquashfs returns a builder for an image directory whose kernel can mount a compressed root.
func builderWithSquashfs(t *testing.T) *builder {
	t.Helper()
	p := builderWithoutDracut(t, "", imagetest.KernelModule(t))
	imagetest.Write(t, p.osimage.Path, map[string]string{
		"lib/modules/1/modules.dep": "kernel/squashfs.ko:\n", "lib/modules/1/kernel/squashfs.ko": imagetest.KernelModule(t),
		"lib/modules/1/modules.builtin": "kernel/loop.ko\nkernel/overlay.ko\n",
	})
	p.compressed = true
	return p
}

func TestBuildCompressed(t *testing.T) {
	p := builderWithSquashfs(t)
	build := func() inventory.ImageVersion {
		t.Helper()
		v, err := p.build(t.Context())
		imagetest.Must(t, err)
		return v
	}
	first := build()
	if again := build(); first.CompressedRoot.Size == 0 || again.ID != first.ID {
		t.Fatalf("the same tree gives the versions %+v and %+v", first, again)
	}
	p.compressed = false
	plain := build()
	if plain.CompressedRoot.SHA256 != "" || plain.Root.SHA256 != first.Root.SHA256 || plain.ID == first.ID {
		t.Errorf("without root=compressed: %+v", plain)
	}

	// With --boot, the compressed root has the files of the earlier version.
	imagetest.Write(t, p.osimage.Path, map[string]string{"new": "file"})
	p.compressed, p.oldImageDir = true, &plain
	if got := build(); got.ID != first.ID {
		t.Errorf("a pack of the boot files gives %+v", got)
	}
	p.earlier = []*inventory.ImageVersion{&plain, &first}
	p.progress = func(e api.JobEvent) {
		if e.Phase == "compress" {
			t.Error("the compressed root of an earlier version is built again")
		}
	}
	if got := build(); got.ID != first.ID {
		t.Errorf("with an earlier version: %+v", got)
	}
}

// Package squashfs tests the cache itself.
func TestIncrementalCompressedRoot(t *testing.T) {
	for name, option := range map[string]func(p *builder, first *inventory.ImageVersion){
		"no option": func(*builder, *inventory.ImageVersion) {},
		"--rebuild": func(p *builder, _ *inventory.ImageVersion) { p.rebuild = true },
		"--image":   func(p *builder, first *inventory.ImageVersion) { p.oldBoot = first },
	} {
		t.Run(name, func(t *testing.T) {
			p := builderWithSquashfs(t)
			imagetest.Write(t, p.osimage.Path, map[string]string{"large": strings.Repeat("line\n", 100_000)})
			first, err := p.build(t.Context())
			imagetest.Must(t, err)
			cache := filepath.Dir(p.store.Path(first.CompressedRoot.SHA256)) + ".index"
			if indexes := imagetest.List(t, cache+"/blocks"); len(indexes) != 1 {
				t.Fatalf("the first build leaves the indexes %v", indexes)
			}
			imagetest.Write(t, p.osimage.Path, map[string]string{"new": "file"})
			p.earlier = []*inventory.ImageVersion{&first}
			option(p, &first)
			incremental, err := p.build(t.Context())
			imagetest.Must(t, err)
			imagetest.Must(t, os.RemoveAll(cache))
			complete, err := p.build(t.Context())
			imagetest.Must(t, err)
			got, want := incremental.CompressedRoot.SHA256, complete.CompressedRoot.SHA256
			if got != want || got == first.CompressedRoot.SHA256 {
				t.Errorf("got %s, want %s; the first build has %s", got, want, first.CompressedRoot.SHA256)
			}
		})
	}
}

func TestCompressorOfKernel(t *testing.T) {
	for config, want := range map[string]byte{"\nCONFIG_SQUASHFS_ZSTD=y\n": 6, "\n# CONFIG_SQUASHFS_ZSTD is not set\n": 1} {
		p := builderWithSquashfs(t)
		imagetest.Write(t, p.osimage.Path, map[string]string{"boot/config-1": config})
		v, err := p.build(t.Context())
		imagetest.Must(t, err)
		const compression = 20 // offset in the superblock
		if file, err := os.ReadFile(p.store.Path(v.CompressedRoot.SHA256)); err != nil || file[compression] != want {
			t.Errorf("with %q, the compressor is not %d (%v)", config, want, err)
		}
	}
}

func TestCannotCompress(t *testing.T) {
	for want, change := range map[string]func(*builder){
		"has no module loop": func(p *builder) {
			imagetest.Write(t, p.osimage.Path, map[string]string{"lib/modules/1/modules.builtin": ""})
		},
		"'install squashfs /bin/false'": func(p *builder) {
			imagetest.Write(t, p.osimage.Path, map[string]string{"etc/modprobe.d/cis.conf": "install squashfs /bin/false\n"})
		},
		"exclude the module squashfs": func(p *builder) { p.osimage.KernModules = "-squash.*" },
	} {
		p := builderWithSquashfs(t)
		change(p)
		if v, err := p.build(t.Context()); err != nil || v.CompressedRoot.SHA256 != "" || !strings.Contains(strings.Join(p.warnings, "\n"), want) {
			t.Errorf("want the warning %q: got %q, %+v, %v", want, p.warnings, v.CompressedRoot, err)
		}
	}
}
