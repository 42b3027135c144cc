package smallinitrd

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/internal/image/artifact"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// kernelModule returns an ELF file with a section .modinfo.
func kernelModule(t *testing.T, fields ...string) string {
	t.Helper()
	const names = "\x00.modinfo\x00"
	info := strings.Join(fields, "\x00") + "\x00"
	const header, section = 64, 64
	h := elf.Header64{
		Type: uint16(elf.ET_REL), Machine: uint16(elf.EM_X86_64), Version: 1, Shoff: header, Ehsize: header, Shentsize: section, Shnum: 3, Shstrndx: 1,
	}
	copy(h.Ident[:], []byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), 1})
	var b bytes.Buffer
	for _, part := range []any{
		h,
		elf.Section64{},
		elf.Section64{Type: uint32(elf.SHT_STRTAB), Off: header + 3*section, Size: uint64(len(names))},
		elf.Section64{Name: 1, Type: uint32(elf.SHT_PROGBITS), Off: uint64(header + 3*section + len(names)), Size: uint64(len(info))},
		[]byte(names), []byte(info),
	} {
		must(t, binary.Write(&b, binary.LittleEndian, part))
	}
	return b.String()
}

// testTree creates a tree with drivers, their firmware and their configuration.
func testTree(t *testing.T) string {
	t.Helper()
	const modules = "lib/modules/6.1/"
	const pci = "alias=pci:v0000"
	files := map[string]string{
		modules + "kernel/drivers/virtio/virtio_pci.ko":                      kernelModule(t, "depends=virtio", pci+"1AF4d*sv*sd*bc*sc*i*"),
		modules + "kernel/drivers/virtio/virtio.ko":                          kernelModule(t, "depends="),
		modules + "kernel/drivers/net/virtio_net.ko":                         kernelModule(t, "depends=virtio,net_failover", "alias=virtio:d00000001v*"),
		modules + "kernel/drivers/net/net_failover.ko":                       kernelModule(t, "depends="),
		modules + "kernel/drivers/net/ethernet/broadcom/tg3.ko":              kernelModule(t, "depends=libphy", "firmware=tigon/tg3.bin", "firmware=tigon/missing.bin", pci+"14E4d00001644sv*sd*bc*sc*i*", pci+"14E4d00001645sv*sd*bc*sc*i*"),
		modules + "kernel/drivers/net/phy/libphy.ko":                         kernelModule(t, "depends="),
		modules + "kernel/drivers/net/phy/broadcom.ko":                       kernelModule(t, "depends=bcm-phy-lib,libphy", "alias=mdio:0000*"),
		modules + "kernel/drivers/net/phy/bcm-phy-lib.ko":                    kernelModule(t, "depends=libphy"),
		modules + "kernel/drivers/net/ethernet/intel/e1000e/e1000e.ko":       kernelModule(t, "depends=", pci+"8086d0000105Esv*sd*bc*sc*i*"),
		modules + "kernel/drivers/net/ethernet/intel/igb/igb.ko":             kernelModule(t, "depends=", pci+"8086d000010C9sv*sd*bc*sc*i*"),
		modules + "kernel/drivers/net/ethernet/mellanox/mlxsw/mlxsw_core.ko": kernelModule(t, "depends=", pci+"15B3d0000CB84sv*sd*bc*sc*i*"),
		"lib/firmware/tigon/tg3.bin":                                         "firmware",
		"etc/modprobe.d/site.conf":                                           "# comment\noptions tg3 debug=1\noptions e1000e \\\n IntMode=1\nblacklist igb\n",
		"etc/ssl/certs/ca-certificates.crt":                                  "authorities",
		"luna-install":                                                       "installer",
	}
	tree := t.TempDir()
	var index strings.Builder
	for name, content := range files {
		path := filepath.Join(tree, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(content), 0o644))
		if rel, ok := strings.CutPrefix(name, modules); ok {
			index.WriteString(rel + ": \n")
		}
	}
	must(t, os.WriteFile(filepath.Join(tree, modules, "modules.dep"), []byte(index.String()), 0o644))
	return tree
}

func TestSmallInitrd(t *testing.T) {
	tree := testTree(t)
	base := []string{
		"etc/initrd-release", "etc/luna/ca.pem", "etc/ssl/certs/ca-certificates.crt", "init", "sbin/modprobe", "usr/bin/luna-install", "usr/sbin/modprobe",
	}
	for _, withZstd := range []bool{true, false} {
		spec := Spec{Tree: tree, KernelVersion: "6.1", Installer: filepath.Join(tree, "luna-install"), CA: "ca", Zstd: withZstd}
		var first, second bytes.Buffer
		must(t, Build(spec, &first))
		must(t, Build(spec, &second))
		if !bytes.Equal(first.Bytes(), second.Bytes()) {
			t.Error("a second build has a different result")
		}
		path := filepath.Join(t.TempDir(), "small")
		must(t, os.WriteFile(path, first.Bytes(), 0o644))
		for busID, want := range map[string][]string{
			"01:1a:f4:10:00": {"net_failover.ko", "virtio.ko", "virtio_net.ko", "virtio_pci.ko"},
			"01:14:E4:16:44": {"bcm_phy_lib.ko", "broadcom.ko", "libphy.ko", "tg3.ko", "tg3.options", "lib/firmware/tigon/tg3.bin"},
			"01:80:86:10:5e": {"e1000e.ko", "e1000e.options"},
			"01:80:86:10:c9": nil, // excluded by the configuration of the image
			"01:15:b3:cb:84": nil, // a switch
			"01:ff:ff:10:00": nil,
			"02:1a:f4:10:00": nil, // another bus
			"":               nil,
		} {
			f, err := os.Open(path)
			must(t, err)
			initrd, err := Open(f, busID)
			if want == nil {
				if !errors.Is(err, ErrUnknownCard) {
					t.Errorf("card '%s': got the error %v, want ErrUnknownCard", busID, err)
				}
				f.Close()
				continue
			}
			must(t, err)
			content, err := io.ReadAll(initrd)
			must(t, errors.Join(err, initrd.Close()))
			if int64(len(content)) != initrd.Size {
				t.Errorf("card '%s': %d bytes, but Size is %d", busID, len(content), initrd.Size)
			}
			dir := t.TempDir()
			must(t, artifact.UnpackInitrd(bytes.NewReader(content), dir))
			all := slices.Clone(base)
			for _, name := range want {
				if !strings.Contains(name, "/") {
					name = moduleDir + "/" + name
				}
				all = append(all, name)
			}
			slices.Sort(all)
			if diff := cmp.Diff(all, list(t, dir)); diff != "" {
				t.Errorf("card '%s': files (-want +got):\n%s", busID, diff)
			}
		}
	}
}

// list returns the sorted paths of all files in a directory, without directories.
func list(t *testing.T, dir string) (files []string) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files = append(files, path)
		}
		return err
	}))
	slices.Sort(files)
	return files
}

func TestModuleParameters(t *testing.T) {
	cmdline := []string{"quiet", "mlx5_core.prof_sel=3", "e1000e.debug=1", "mlx5-core.other=4", "luna.mac=1.2"}
	if got, want := moduleParameters("mlx5_core", "prof_sel=2 \n", cmdline), "prof_sel=2 prof_sel=3 other=4"; got != want {
		t.Errorf("got '%s', want '%s'", got, want)
	}
}

func TestParameter(t *testing.T) {
	parameters := []string{"root=luna", "init=/bin/sh", "quiet", "init=/sbin/other"}
	if got := parameter(parameters, "init"); got != "/sbin/other" {
		t.Errorf("init is '%s', want the last value", got)
	}
	if got := parameter(parameters, "quiet"); got != "" {
		t.Errorf("quiet is '%s', want no value", got)
	}
}
