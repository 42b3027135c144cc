package smallinitrd

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/cavaliergopher/cpio"
	securejoin "github.com/cyphar/filepath-securejoin"
)

// Names of entries in the zip file.
const (
	baseEntry    = "base"
	driversEntry = "drivers"
	phyEntry     = "phy"
)

// Spec describes a small initrd for [Build].
type Spec struct {
	Tree          string // the tree of the image, which is not changed
	KernelVersion string
	Installer     string // the static binary luna-install
	CA            string // PEM certificates that luna-install trusts, in addition to the authorities in the image
	Zstd          bool   // the kernel can decompress an initrd with zstd
	// OmitDrivers are regular expressions for kernel modules that the small initrd must not load.
	OmitDrivers []string
}

// builder writes the zip file.
type builder struct {
	Spec
	out     *zip.Writer
	files   map[string]string // path in the tree by the name of the module
	options map[string]string // parameters by the name of the module
	omitted map[string]bool   // modules that the image does not load, or loads with a command
	read    map[string]module
	written map[string]bool     // entries of the zip file
	cards   map[string][]string // entries by PCI ID
}

// Build writes the small initrd of an image to w. The same specification results in the same bytes.
func Build(spec Spec, w io.Writer) error {
	b := builder{
		Spec: spec, out: zip.NewWriter(w), files: map[string]string{}, options: map[string]string{}, omitted: map[string]bool{},
		read: map[string]module{}, written: map[string]bool{}, cards: map[string][]string{},
	}
	for _, step := range []func() error{b.listModules, b.readConfiguration, b.addBase, b.addDrivers, b.out.Close} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// readFile returns the content of a file in the tree. Links cannot lead out of the tree.
func (b *builder) readFile(name string) ([]byte, error) {
	file, err := securejoin.SecureJoin(b.Tree, name)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(file)
}

// readModule returns the decompressed file of a module.
func (b *builder) readModule(name string) ([]byte, error) {
	content, err := b.readFile(b.files[name])
	if err != nil {
		return nil, err
	}
	return decompress(b.files[name], content)
}

// listModules reads modules.dep, which has a line "PATH: PATHS OF DEPENDENCIES" for each module.
func (b *builder) listModules() error {
	dir := "lib/modules/" + b.KernelVersion
	index, err := b.readFile(dir + "/modules.dep")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(index)) {
		file, _, _ := strings.Cut(line, ":")
		b.files[moduleName(file)] = path.Join(dir, file)
	}
	return nil
}

// readConfiguration reads the configuration of modprobe: see modprobe.d(5).
func (b *builder) readConfiguration() error {
	for _, expression := range b.OmitDrivers {
		pattern, err := regexp.Compile(expression)
		if err != nil {
			return fmt.Errorf("excluded driver: %w", err)
		}
		for name := range b.files {
			b.omitted[name] = b.omitted[name] || pattern.MatchString(name)
		}
	}
	const names = "etc/udev/rules.d/70-persistent-net.rules"
	if _, err := b.readFile(names); err == nil {
		return fmt.Errorf("/%s of the image renames interfaces", names)
	}
	for _, dir := range []string{"usr/lib/modprobe.d", "lib/modprobe.d", "etc/modprobe.d"} {
		files, err := fs.Glob(os.DirFS(b.Tree), dir+"/*.conf")
		if err != nil {
			return err
		}
		for _, file := range files {
			content, err := b.readFile(file)
			if errors.Is(err, fs.ErrNotExist) {
				continue // a broken link
			}
			if err != nil {
				return err
			}
			for line := range strings.Lines(strings.ReplaceAll(string(content), "\\\n", " ")) {
				word := strings.Fields(line)
				if len(word) < 2 {
					continue
				}
				switch name := moduleName(word[1]); word[0] {
				case "options":
					b.options[name] += strings.Join(word[2:], " ") + " "
				case "blacklist", "install":
					b.omitted[name] = true
				}
			}
		}
	}
	return nil
}

// addBase adds the archive for all nodes.
func (b *builder) addBase() error {
	installer, err := os.ReadFile(b.Installer)
	if err != nil {
		return err
	}
	a := newArchive()
	a.add(installerPath[1:], cpio.TypeReg|0o755, installer)
	for _, link := range []string{"init", "sbin/modprobe", "usr/sbin/modprobe"} {
		a.add(link, cpio.TypeSymlink|0o777, []byte(installerPath))
	}
	a.add("etc/initrd-release", cpio.TypeReg|0o644, []byte("NAME=Luna\n"))
	a.add("etc/luna/ca.pem", cpio.TypeReg|0o644, []byte(b.CA))
	for _, file := range []string{"etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/certs/ca-certificates.crt"} {
		if content, err := b.readFile(file); err == nil {
			a.add(file, cpio.TypeReg|0o644, content)
		}
	}
	a.add(newRoot[1:], cpio.TypeDir|0o755, nil)
	if b.files["af_packet"] != "" { // for DHCP; a part of most kernels
		if err := b.addModule(a, "af_packet"); err != nil {
			return err
		}
	}
	return b.write(baseEntry, a)
}

// write adds a compressed archive to the zip file.
func (b *builder) write(name string, a *archive) error {
	content, err := a.compress(b.Zstd)
	if err != nil {
		return err
	}
	return b.store(name, content)
}

func (b *builder) store(name string, content []byte) error {
	b.written[name] = true
	entry, err := b.out.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
	if err == nil {
		_, err = entry.Write(content)
	}
	return err
}

// companions lists further modules for a network card, by the driver of the PCI device.
var companions = map[string][]string{
	"virtio_pci": {"virtio_net", "virtio_rng"},
	"mlx4_core":  {"mlx4_en"},
	"bnx2x":      {"crc32c_generic"}, // requested by libcrc32c
	"liquidio":   {"crc32c_generic"},
}

// isDriver reports whether a module is the driver of a PCI network card. Drivers of switch chips need tens of megabytes of
// firmware.
func isDriver(name, file string) bool {
	return (strings.Contains(file, "/drivers/net/ethernet/") || name == "virtio_pci" || name == "vmxnet3") &&
		!strings.HasPrefix(name, "mlxsw") && !strings.HasPrefix(name, "prestera")
}

// pciAlias matches the alias of a driver for a PCI device. The submatches are the IDs of the vendor and the device.
var pciAlias = regexp.MustCompile(`^pci:v0000([0-9A-F]{4})d(?:0000([0-9A-F]{4})|\*)sv`)

// addDrivers adds the archives of all drivers for network cards, and the table of the cards. A card without a line in the
// table needs the complete initrd.
func (b *builder) addDrivers() error {
	for _, name := range slices.Sorted(maps.Keys(b.files)) {
		if !isDriver(name, b.files[name]) {
			continue
		}
		m, err := b.module(name)
		if err != nil {
			return err
		}
		var ids []string
		for _, alias := range m.aliases {
			if id := pciAlias.FindStringSubmatch(alias); id != nil {
				ids = append(ids, strings.ToLower(id[1]+":"+id[2]))
			}
		}
		if len(ids) == 0 {
			continue // loaded only for another module
		}
		entries, err := b.addDriver(name)
		if err != nil {
			return err
		}
		for _, id := range ids {
			for _, e := range entries {
				if !slices.Contains(b.cards[id], e) {
					b.cards[id] = append(b.cards[id], e)
				}
			}
		}
	}
	var table strings.Builder
	for _, id := range slices.Sorted(maps.Keys(b.cards)) {
		fmt.Fprintln(&table, id, strings.Join(b.cards[id], " "))
	}
	return b.store(driversEntry, []byte(table.String()))
}

// addDriver adds the archives for a driver and returns their names. The result is empty if the image does not load one of the
// modules.
func (b *builder) addDriver(name string) (entries []string, err error) {
	all, err := b.withDependencies(append([]string{name}, companions[name]...))
	if err != nil || slices.ContainsFunc(all, func(n string) bool { return b.omitted[n] }) {
		return nil, err
	}
	for _, n := range all {
		if !b.written[n] {
			a := newArchive()
			if err := b.addModule(a, n); err != nil {
				return nil, err
			}
			if err := b.write(n, a); err != nil {
				return nil, err
			}
		}
	}
	if slices.Contains(all, "libphy") {
		return append(all, phyEntry), b.addPHYs()
	}
	return all, nil
}

// addPHYs adds an archive with the drivers of all PHYs. The kernel requests a driver when a PHY is found.
func (b *builder) addPHYs() error {
	if b.written[phyEntry] {
		return nil
	}
	var names []string
	for name, file := range b.files {
		if strings.Contains(file, "/drivers/net/phy/") && !b.omitted[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	all, err := b.withDependencies(names)
	if err != nil {
		return err
	}
	a := newArchive()
	for _, name := range all {
		if err := b.addModule(a, name); err != nil {
			return err
		}
	}
	return b.write(phyEntry, a)
}

// withDependencies returns modules with all dependencies. Built-in modules are left out.
func (b *builder) withDependencies(names []string) (all []string, err error) {
	for i := 0; i < len(names); i++ {
		if slices.Contains(all, names[i]) || b.files[names[i]] == "" {
			continue
		}
		m, err := b.module(names[i])
		if err != nil {
			return nil, err
		}
		all, names = append(all, names[i]), append(names, m.depends...)
	}
	return all, nil
}

// module returns the properties of a module.
func (b *builder) module(name string) (module, error) {
	if m, ok := b.read[name]; ok {
		return m, nil
	}
	content, err := b.readModule(name)
	if err != nil {
		return module{}, err
	}
	m, err := parseModule(content)
	if err != nil {
		return module{}, fmt.Errorf("%s: %w", b.files[name], err)
	}
	b.read[name] = m
	return m, nil
}

// addModule adds a module to an archive, with parameters and firmware.
func (b *builder) addModule(a *archive, name string) error {
	content, err := b.readModule(name)
	if err != nil {
		return err
	}
	m, err := b.module(name)
	if err != nil {
		return err
	}
	a.add(moduleDir+"/"+name+moduleSuffix, cpio.TypeReg|0o644, content)
	if options := b.options[name]; options != "" {
		a.add(moduleDir+"/"+name+optionsSuffix, cpio.TypeReg|0o644, []byte(options))
	}
	for _, firmware := range m.firmware {
		// Most modules name firmware for many versions of a card. The image has some of these files.
		for _, suffix := range []string{"", ".xz", ".zst"} {
			file := path.Join("lib/firmware", firmware+suffix)
			if content, err := b.readFile(file); err == nil {
				a.add(file, cpio.TypeReg|0o644, content)
			}
		}
	}
	return nil
}
