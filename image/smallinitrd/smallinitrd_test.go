package smallinitrd

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/test/imagetest"
)

var must = imagetest.Must

// layout describes where a distribution has its files.
type layout struct {
	version          string
	lib              string // the directory with modules and firmware
	libLink          bool   // /lib is a link to /usr/lib
	kernel           string
	module, firmware string // suffixes of compressed files
	microcode        string // the directory of Intel's microcode
}

var debian = layout{"6.1", "usr/lib", true, "boot/vmlinuz-6.1", "", "", "usr/lib/firmware/intel-ucode"}

// compressed compresses a file in the format of a suffix.
func compressed(t *testing.T, suffix, content string) string {
	t.Helper()
	var b bytes.Buffer
	var w io.WriteCloser
	var err error
	switch suffix {
	case ".xz":
		w, err = xz.WriterConfig{DictCap: 4096}.NewWriter(&b)
	case ".zst":
		w, err = zstd.NewWriter(&b)
	case ".gz":
		w = gzip.NewWriter(&b)
	default:
		return content
	}
	must(t, err)
	_, err = io.WriteString(w, content)
	must(t, errors.Join(err, w.Close()))
	return b.String()
}

const ethernet = "kernel/drivers/net/ethernet/"

func pci(vendor, device string) string {
	return "alias=pci:v0000" + vendor + "d" + device + "sv*sd*bc*sc*i*"
}

// testModules returns the fields in .modinfo of the kernel's own modules, by the paths of the modules.
func testModules() map[string][]string {
	return map[string][]string{
		"kernel/drivers/virtio/virtio_pci.ko":     {"depends=virtio", pci("1AF4", "*")},
		"kernel/drivers/virtio/virtio.ko":         {},
		"kernel/drivers/net/virtio_net.ko":        {"depends=virtio,net_failover", "alias=virtio:d00000001v*"},
		"kernel/drivers/net/net_failover.ko":      {},
		"kernel/drivers/net/phy/libphy.ko":        {},
		"kernel/drivers/net/phy/broadcom.ko":      {"depends=bcm-phy-lib,libphy", "alias=mdio:0000*"},
		"kernel/drivers/net/phy/bcm-phy-lib.ko":   {"depends=libphy"},
		"kernel/drivers/net/usb/r8152.ko":         {"alias=usb:v0BDAp8152d*", "firmware=rtl.fw"},
		"kernel/drivers/net/hyperv/hv_netvsc.ko":  {},
		"kernel/drivers/scsi/mpt3sas.ko":          {pci("8086", "00000953")},
		"kernel/crypto/crc32c_generic.ko":         {"alias=crc32c"},
		ethernet + "broadcom/tg3.ko":              {"depends=libphy", "firmware=tigon/tg3.bin", "firmware=tigon/missing.bin", pci("14E4", "00001644")},
		ethernet + "intel/e1000e/e1000e.ko":       {pci("8086", "0000105E")},
		ethernet + "intel/igb/igb.ko":             {pci("8086", "000010C9")},
		ethernet + "mellanox/mlx5/mlx5_core.ko":   {pci("15B3", "0000101B")},
		ethernet + "mellanox/mlxsw/mlxsw_core.ko": {pci("15B3", "0000CB84")},
	}
}

// testTree creates an image directory with modules and their index files, and with further files. A module outside of kernel/ replaces the
// module with the same name.
func testTree(t *testing.T, l layout, modules map[string][]string, files map[string]string) Spec {
	t.Helper()
	tree, dir := t.TempDir(), l.lib+"/modules/"+l.version+"/"
	all := map[string]string{l.kernel: "kernel", "etc/ssl/certs/ca-certificates.crt": "authorities"}
	paths := map[string]string{} // by name
	for _, file := range slices.Sorted(maps.Keys(modules)) {
		all[dir+file+l.module] = compressed(t, l.module, imagetest.KernelModule(t, modules[file]...))
		if name := kmod.Name(file); strings.HasPrefix(file, "kernel/") {
			all[dir+"modules.order"] += file + "\n"
			if paths[name] != "" {
				continue
			}
		}
		paths[kmod.Name(file)] = file
	}
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		line := paths[name] + l.module + ":"
		for _, field := range modules[paths[name]] {
			switch key, value, _ := strings.Cut(field, "="); key {
			case "alias":
				all[dir+"modules.alias"] += "alias " + value + " " + name + "\n"
			case "softdep":
				all[dir+"modules.softdep"] += "softdep " + name + " " + value + "\n"
			case "depends":
				for other := range strings.SplitSeq(value, ",") {
					line += " " + paths[kmod.Name(other)] + l.module
				}
			}
		}
		all[dir+"modules.dep"] += line + "\n"
	}
	if l.libLink {
		all["lib"] = "-> usr/lib"
	}
	maps.Copy(all, files)
	imagetest.Write(t, tree, all)
	return Spec{ImageDir: tree, KernelVersion: l.version, CA: "ca"}
}

// build returns the result of a builder, and checks that a second build has the same result.
func build(t *testing.T, builder func(Spec, io.Writer) error, spec Spec) []byte {
	t.Helper()
	var first, second bytes.Buffer
	must(t, errors.Join(builder(spec, &first), builder(spec, &second)))
	if !bytes.Equal(first.Bytes(), second.Bytes()) {
		t.Error("a second build has a different result")
	}
	return first.Bytes()
}

// forNode returns the initrd of a node, or nil if the card is unknown.
func forNode(t *testing.T, small []byte, busID string) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "small")
	must(t, os.WriteFile(path, small, 0o644))
	f, err := os.Open(path)
	must(t, err)
	defer f.Close()
	parts, err := Parts(f, busID, "")
	if errors.Is(err, ErrUnknownCard) {
		return nil
	}
	must(t, err)
	content, err := io.ReadAll(parts.Reader(f))
	must(t, err)
	if int64(len(content)) != parts.Size() {
		t.Errorf("card '%s': %d bytes, but Size is %d", busID, len(content), parts.Size())
	}
	return content
}

func unpack(t *testing.T, content []byte) (dir string) {
	t.Helper()
	dir = t.TempDir()
	must(t, artifact.UnpackInitrd(bytes.NewReader(content), dir))
	return dir
}

// driversIn returns the names of the modules in an initrd, and the paths and contents of its firmware.
func driversIn(t *testing.T, content []byte) string {
	t.Helper()
	dir := unpack(t, content)
	var modules, firmware []string
	for _, file := range list(t, dir) {
		if name, ok := strings.CutPrefix(file, "lib/firmware/"); ok {
			firmware = append(firmware, name+"="+read(t, dir, file))
		} else if strings.HasSuffix(file, moduleSuffix) {
			modules = append(modules, kmod.Name(file))
		}
	}
	return strings.Join(append(modules, firmware...), " ")
}

func read(t *testing.T, dir, file string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dir, file))
	must(t, err)
	return string(content)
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

// checkCards compares the results of driversIn by the bus ID of a card. An unknown card has no drivers.
func checkCards(t *testing.T, small []byte, cards map[string]string) {
	t.Helper()
	for busID, want := range cards {
		content := forNode(t, small, busID)
		if got := driversIn(t, content); got != want || (content == nil) != (want == "") {
			t.Errorf("card '%s': got '%s' in %d bytes, want '%s'", busID, got, len(content), want)
		}
	}
}

const virtioCard, tg3Card, e1000eCard, igbCard, mlx5Card = "01:1a:f4:10:00", "01:14:E4:16:44", "01:80:86:10:5e", "01:80:86:10:c9", "01:15:b3:10:1b"

func TestSmallInitrd(t *testing.T) {
	spec := testTree(t, debian, testModules(), map[string]string{
		"usr/lib/firmware/tigon/tg3.bin": "firmware",
		"etc/modprobe.d/site.conf":       "# comment\nblacklist igb\nblacklist net_failover\ninstall mlx5_core /bin/true\n",
	})
	for _, spec.Zstd = range []bool{true, false} {
		small := build(t, Build, spec)
		checkCards(t, small, map[string]string{
			virtioCard:       "net_failover virtio virtio_net virtio_pci", // a blacklist does not apply to dependencies
			tg3Card:          "bcm_phy_lib broadcom libphy tg3 tigon/tg3.bin=firmware",
			e1000eCard:       "e1000e",
			igbCard:          "",
			mlx5Card:         "", // only the complete initrd can run the command
			"01:15:b3:cb:84": "", // a switch
			"01:80:86:09:53": "", // a disk
			"01:ff:ff:10:00": "",
			"02:1a:f4:10:00": "", // another bus
			"":               "",
		})
		want := []string{
			"etc/initrd-release", "etc/luna/ca.pem", "etc/ssl/certs/ca-certificates.crt", "init", moduleDir + "/e1000e.json", moduleDir + "/e1000e.ko",
			"sbin/modprobe", "usr/sbin/modprobe",
		}
		if diff := cmp.Diff(want, list(t, unpack(t, forNode(t, small, e1000eCard)))); diff != "" {
			t.Errorf("files (-want +got):\n%s", diff)
		}
	}
}

func TestVendorDrivers(t *testing.T) {
	modules := testModules()
	maps.Copy(modules, map[string][]string{
		"updates/dkms/mlx5_core.ko":  {"depends=mlx_compat", "firmware=ofed.bin", pci("15B3", "0000101B")},
		"updates/dkms/mlx_compat.ko": {},
		"weak-updates/igb/igb.ko":    {pci("8086", "000010C9")},
		"extra/acme.ko":              {pci("ACDE", "00000001"), "register_netdev"},
		"extra/gpu.ko":               {pci("ACDE", "00000002")},
	})
	spec := testTree(t, debian, modules, map[string]string{"usr/lib/firmware/ofed.bin": "vendor"})
	link := filepath.Join(spec.ImageDir, "usr/lib/modules/6.1/weak-updates/igb/igb.ko")
	must(t, errors.Join(os.Rename(link, filepath.Join(spec.ImageDir, "igb.ko")), os.Symlink("/igb.ko", link)))
	checkCards(t, build(t, Build, spec), map[string]string{
		mlx5Card: "mlx5_core mlx_compat ofed.bin=vendor", igbCard: "igb", "01:ac:de:00:01": "acme", "01:ac:de:00:02": "",
	})
}

func TestFirmware(t *testing.T) {
	modules := testModules()
	modules[ethernet+"intel/igb/igb.ko"] = []string{pci("8086", "000010C9"), "firmware=a", "firmware=b", "firmware=c", "firmware=d", "firmware=e", "firmware=f/*/x*"}
	files := map[string]string{}
	for file, content := range map[string]string{
		"updates/6.1/a": "1", "updates/a": "2", "updates/b": "2", "6.1/b": "3", "6.1/c": "3", "c": "4", "updates/5.0/c": "other kernel",
		"updates/d.xz": "compressed", "d": "4", "e.zst": "-> /lib/firmware/real.zst", "real.zst": "5", "f/1/x1": "6", "f/1/y": "other", "updates/f/2/x2.xz": "7",
	} {
		files["usr/lib/firmware/"+file] = content
	}
	checkCards(t, build(t, Build, testTree(t, debian, modules, files)), map[string]string{
		igbCard: "igb 6.1/c=3 d=4 e.zst=5 f/1/x1=6 updates/6.1/a=1 updates/b=2 updates/f/2/x2.xz=7",
	})
}

// earlyFile searches a file as the kernel does before it unpacks an initrd: in the uncompressed archives at the start.
func earlyFile(t *testing.T, content []byte, name string) (file string, offset int) {
	t.Helper()
	const header = 110
	for at := 0; at+header < len(content); {
		if content[at] == 0 {
			at += 4
			continue
		}
		if string(content[at:at+5]) != "07070" {
			break
		}
		size, err := strconv.ParseInt(string(content[at+54:at+62]), 16, 32)
		must(t, err)
		nameSize, err := strconv.ParseInt(string(content[at+94:at+102]), 16, 32)
		must(t, err)
		data := (at + header + int(nameSize) + 3) &^ 3
		if string(content[at+header:at+header+int(nameSize)-1]) == name {
			return string(content[data : data+int(size)]), data
		}
		at = (data + int(size) + 3) &^ 3
	}
	return "", 0
}

const intelFile, amdFile = "kernel/x86/microcode/GenuineIntel.bin", "kernel/x86/microcode/AuthenticAMD.bin"

func TestMicrocode(t *testing.T) {
	spec := testTree(t, debian, testModules(), map[string]string{
		"usr/lib/firmware/updates/intel-ucode/06-55-04":    "new,",
		"usr/lib/firmware/intel-ucode/06-55-04":            "old,",
		"usr/lib/firmware/intel-ucode/06-55-05":            "new,",
		"usr/lib/firmware/intel-ucode/06-4f-01.initramfs":  "early,",
		"usr/lib/firmware/amd-ucode/microcode_amd.bin.zst": compressed(t, ".zst", "amd"),
		"usr/lib/firmware/amd-ucode/microcode_amd.bin.asc": "signature",
		"usr/lib/firmware/amd-ucode/README.zst":            "text",
	})
	small := build(t, Build, spec)
	for name, tt := range map[string]struct {
		content    []byte
		intel, amd string
	}{
		"small": {forNode(t, small, igbCard), "new,early,", "amd"},
		"plain": {build(t, BuildPlain, spec), "new,early,", "amd"},
	} {
		intel, offset := earlyFile(t, tt.content, intelFile)
		if amd, _ := earlyFile(t, tt.content, amdFile); intel != tt.intel || amd != tt.amd || offset%16 != 0 {
			t.Errorf("%s: got '%s' at %d and '%s', want '%s' and '%s'", name, intel, offset, amd, tt.intel, tt.amd)
		}
		if got := read(t, unpack(t, tt.content), "etc/luna/ca.pem"); got != "ca" {
			t.Errorf("%s: the authority is '%s'", name, got)
		}
	}
}

// The test passes device IDs to the drivers of an unpacked initrd, and records the modules that the kernel would get.
func TestLoadDrivers(t *testing.T) {
	const device = "pci:v00008086d000010C9sv00008086sd0000A03Cbc02sc00i00"
	for name, tt := range map[string]struct {
		files         map[string]string
		cmdline, want string
	}{
		"options in the order of file names": {
			files: map[string]string{
				"etc/modprobe.d/20.conf": "options igb \\\n\tb=\"x  y\"\n", "usr/lib/modprobe.d/10.conf": "options igb a=1\n",
				"usr/local/lib/modprobe.d/30.conf": "options igb c=1\n", "etc/modprobe.d/40.conf.old": "options igb d=1\n",
			},
			cmdline: `quiet igb.c=2 e1000e.debug=1 luna.mac=1.2 x=igb.y igb.e="1 2" "igb.f=3 4"`,
			want:    `igb(a=1 b="x  y" c=1 c=2 e="1 2" f="3 4")`,
		},
		"hidden files": {
			files: map[string]string{
				"etc/modprobe.d/a.conf": "options igb a=1\n", "usr/lib/modprobe.d/a.conf": "options igb b=1\n",
				"etc/modprobe.d/b.conf": "-> /dev/null", "usr/lib/modprobe.d/b.conf": "blacklist igb\n",
			},
			want: "igb(a=1)",
		},
		"softdep": {
			files:   map[string]string{"etc/modprobe.d/a.conf": "softdep igb pre: crc32c nosuch post: e1000e\nsoftdep igb pre: tg3\ninstall igb /bin/false\n"},
			cmdline: "crc32c-generic.a=1 modprobe.blacklist=e1000e",
			want:    "crc32c_generic(a=1) igb() e1000e()",
		},
		"modprobe.blacklist":  {cmdline: "modprobe.blacklist=a,igb modprobe.blacklist=b"},
		"rd.driver.blacklist": {cmdline: "rd.driver.blacklist=igb"},
	} {
		spec := testTree(t, debian, testModules(), tt.files)
		for _, content := range [][]byte{forNode(t, build(t, Build, spec), igbCard), build(t, BuildPlain, spec)} {
			var inserted []string
			d, err := readDrivers(unpack(t, content), tt.cmdline, func(name, parameters string) error {
				if inserted = append(inserted, name+"("+parameters+")"); name == "crc32c_generic" {
					return errors.New("no such device")
				}
				return nil
			})
			must(t, err)
			must(t, d.request(device))
			if got := strings.Join(inserted, " "); got != tt.want || d.modules["igb"] == nil {
				t.Errorf("%s: got '%s', want '%s'", name, got, tt.want)
			}
		}
	}
}

func TestPlainInitrd(t *testing.T) {
	spec := testTree(t, debian, testModules(), map[string]string{
		"usr/lib/firmware/rtl.fw":                  "usb",
		"etc/udev/rules.d/70-persistent-net.rules": "rules",
		"etc/modprobe.d/site.conf":                 "install e1000e /bin/true\ninstall mlx5_core /sbin/modprobe --ignore-install mlx5_core && setup\n",
	})
	spec.AddDrivers, spec.OmitDrivers = []string{"=drivers/scsi"}, []string{"^igb$"}
	const want = "bcm_phy_lib broadcom hv_netvsc libphy mlx5_core mpt3sas net_failover r8152 tg3 virtio virtio_net virtio_pci rtl.fw=usb"
	if got := driversIn(t, build(t, BuildPlain, spec)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// The kernels of the RHEL family and of Ubuntu have some of the usual modules built in.
func TestBuiltInModules(t *testing.T) {
	modules := testModules()
	delete(modules, "kernel/drivers/virtio/virtio_pci.ko")
	delete(modules, "kernel/drivers/net/phy/libphy.ko")
	modules["kernel/drivers/net/phy/broadcom.ko"], modules["kernel/drivers/net/phy/bcm-phy-lib.ko"] = nil, nil
	modules[ethernet+"broadcom/tg3.ko"] = []string{pci("14E4", "00001644"), "phy_connect"}
	builtIn := map[string]string{"usr/lib/modules/6.1/modules.builtin": "kernel/drivers/virtio/virtio_pci.ko\nkernel/drivers/net/phy/libphy.ko\n"}
	checkCards(t, build(t, Build, testTree(t, debian, modules, builtIn)), map[string]string{
		virtioCard: "net_failover virtio virtio_net", tg3Card: "bcm_phy_lib broadcom tg3", igbCard: "igb",
	})
	delete(modules, "kernel/drivers/net/virtio_net.ko")
	if forNode(t, build(t, Build, testTree(t, debian, modules, builtIn)), virtioCard) == nil {
		t.Error("a card whose drivers are all built in is unknown")
	}
}

func TestLayoutsOfDistributions(t *testing.T) {
	const rhelMicrocode, microcode = "usr/share/microcode_ctl/ucode_with_caveats/intel/intel-ucode", "usr/lib/firmware/intel-ucode"
	for name, l := range map[string]layout{
		"RHEL 8":        {"4.18.0-553.el8_10.x86_64", "usr/lib", true, "usr/lib/modules/4.18.0-553.el8_10.x86_64/vmlinuz", ".xz", "", rhelMicrocode},
		"RHEL 9":        {"5.14.0-570.el9_6.x86_64", "usr/lib", true, "usr/lib/modules/5.14.0-570.el9_6.x86_64/vmlinuz", ".xz", ".xz", rhelMicrocode},
		"RHEL 10":       {"6.12.0-55.el10_0.x86_64", "usr/lib", true, "usr/lib/modules/6.12.0-55.el10_0.x86_64/vmlinuz", ".xz", ".xz", rhelMicrocode},
		"Ubuntu 22.04":  {"5.15.0-105-generic", "usr/lib", true, "boot/vmlinuz-5.15.0-105-generic", "", "", microcode},
		"Ubuntu 24.04":  {"6.8.0-31-generic", "usr/lib", true, "boot/vmlinuz-6.8.0-31-generic", ".zst", ".zst", microcode},
		"SUSE 15":       {"6.4.0-150600.21-default", "lib", false, "boot/vmlinuz-6.4.0-150600.21-default", ".zst", ".xz", "lib/firmware/intel-ucode"},
		"SUSE 15 arm64": {"5.3.18-150300.59-default", "lib", false, "boot/Image-5.3.18-150300.59-default", ".xz", ".xz", "lib/firmware/intel-ucode"},
		"without /lib":  {"6.1", "usr/lib", false, "usr/lib/modules/6.1/Image", ".gz", "", microcode},
	} {
		t.Run(name, func(t *testing.T) {
			modules, igb := testModules(), "igb"
			files := map[string]string{
				l.lib + "/firmware/tigon/tg3.bin" + l.firmware: "firmware", l.microcode + "/06-55-04": "intel",
				l.lib + "/modprobe.d/dist-blacklist.conf": "blacklist e1000e\n",
			}
			if strings.HasPrefix(name, "SUSE") {
				files["lib/modprobe.d/10-unsupported-modules.conf"], igb = "allow_unsupported_modules 0\n", ""
				for file := range modules {
					if kmod.Name(file) != "igb" {
						modules[file] = append(modules[file], "supported=yes")
					}
				}
			}
			spec := testTree(t, l, modules, files)
			kernels, err := initrd.Kernels(spec.ImageDir)
			if err != nil || len(kernels) != 1 || kernels[0].Image != filepath.Join(spec.ImageDir, l.kernel) {
				t.Fatalf("kernels: %v, %v", kernels, err)
			}
			small := build(t, Build, spec)
			checkCards(t, small, map[string]string{
				tg3Card: "bcm_phy_lib broadcom libphy tg3 tigon/tg3.bin" + l.firmware + "=firmware", e1000eCard: "", igbCard: igb,
			})
			content := forNode(t, small, mlx5Card)
			if got, _ := earlyFile(t, content, intelFile); got != "intel" {
				t.Errorf("the microcode is '%s'", got)
			}
			if got := read(t, unpack(t, content), moduleDir+"/mlx5_core.ko"); !strings.HasPrefix(got, "\x7fELF") {
				t.Error("the module is compressed")
			}
		})
	}
}

// The files of release 033978d have no entries for microcode.
func TestOpenFileOfEarlierRelease(t *testing.T) {
	var b bytes.Buffer
	z := zipBuilder{out: zip.NewWriter(&b), written: map[string]bool{}}
	must(t, errors.Join(z.store("base", []byte("A")), z.store("igb", []byte("B")), z.store("drivers", []byte("8086:10c9 igb\n")), z.out.Close()))
	if got := forNode(t, b.Bytes(), igbCard); string(got) != "AB" {
		t.Errorf("got '%s'", got)
	}
}
