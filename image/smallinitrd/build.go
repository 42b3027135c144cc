package smallinitrd

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/image/squashfs"
)

// Names of entries in the zip file.
const (
	baseEntry      = "base"
	driversEntry   = "drivers"
	phyEntry       = "phy"
	microcodeEntry = "microcode"
)

// Spec describes an initrd for [Build] or [BuildPlain].
type Spec struct {
	ImageDir      string // the image directory, which is not changed
	KernelVersion string
	CA            string // PEM certificates that luna-install trusts, in addition to the authorities in the image
	Zstd          bool   // the kernel can decompress an initrd with zstd
	// OmitDrivers are regular expressions for kernel modules that the initrd must not load.
	OmitDrivers []string
	// AddDrivers are further kernel modules for [BuildPlain]: names, aliases, or directories such as "=drivers/net".
	AddDrivers []string
	// Observer, if not nil, learns what the build reads from the image directory.
	Observer kmod.Observer
}

func (spec Spec) imageDir() kmod.ImageDir {
	return kmod.ImageDir{Dir: spec.ImageDir, Observer: spec.Observer}
}

// builder selects the files of an initrd.
type builder struct {
	Spec
	compressor
	kernel *kmod.Kernel
	omit   []*regexp.Regexp
	files  map[string]kmod.File // by the name of the module
	// plain is set if the image has no initrd with a shell.
	plain bool
}

func newBuilder(spec Spec) (_ *builder, err error) {
	b := &builder{Spec: spec, withZstd: spec.Zstd, files: map[string]kmod.File{}}
	for _, expression := range spec.OmitDrivers {
		pattern, err := regexp.Compile(expression)
		if err != nil {
			return nil, fmt.Errorf("excluded driver: %w", err)
		}
		b.omit = append(b.omit, pattern)
	}
	b.kernel, err = kmod.Open(spec.imageDir(), spec.KernelVersion)
	return b, err
}

// plainDrivers are the modules of a plain initrd, in addition to the drivers of Ethernet cards.
var plainDrivers = []string{
	"=drivers/net/phy", "=drivers/net/mdio", "=drivers/net/usb",
	"xhci_pci", "xhci_plat_hcd", "ehci_pci", "ehci_platform", "ohci_pci", "uhci_hcd",
	"virtio_pci", "virtio_mmio", "virtio_net", "virtio_rng", "vmxnet3", "hv_netvsc", "pci_hyperv", "xen_netfront",
}

// BuildPlain writes an initrd with the drivers of all network cards to w. The initrd replaces the complete
// initrd of an image without dracut. The same specification results in the same bytes.
func BuildPlain(spec Spec, w io.Writer) error {
	b, err := newBuilder(spec)
	if err != nil {
		return err
	}
	b.plain, b.fast = true, true
	a, err := b.base()
	if err != nil {
		return err
	}
	if err := b.addDrivers(a, slices.Concat(b.kernel.EthernetDrivers(), plainDrivers, spec.AddDrivers)); err != nil {
		return err
	}
	microcode, err := b.kernel.MicrocodeArchive()
	if err != nil {
		return err
	}
	content, err := b.compress(a)
	if err == nil {
		_, err = w.Write(append(microcode, content...))
	}
	return err
}

// zipBuilder writes the zip file of a small initrd.
type zipBuilder struct {
	*builder
	out     *zip.Writer
	written map[string]bool // by the name of the entry
}

// Build writes the small initrd of an image to w. The same specification results in the same bytes.
func Build(spec Spec, w io.Writer) error {
	const names = "etc/udev/rules.d/70-persistent-net.rules"
	if rules, _ := spec.imageDir().ReadFile(names); len(rules) > 0 {
		return fmt.Errorf("/%s of the image renames interfaces", names)
	}
	b, err := newBuilder(spec)
	if err != nil {
		return err
	}
	z := zipBuilder{builder: b, out: zip.NewWriter(w), written: map[string]bool{}}
	for _, step := range []func() error{z.writeBase, z.writeMicrocode, z.writeCards, z.out.Close} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (z zipBuilder) writeBase() error {
	a, err := z.base()
	if err != nil {
		return err
	}
	return z.write(baseEntry, a)
}

func (z zipBuilder) writeMicrocode() error {
	content, err := z.kernel.MicrocodeArchive()
	if err != nil {
		return err
	}
	return z.store(microcodeEntry, content)
}

// write adds a compressed archive to the zip file.
func (z zipBuilder) write(name string, a *archive) error {
	content, err := z.compress(a)
	if err != nil {
		return err
	}
	return z.store(name, content)
}

func (z zipBuilder) store(name string, content []byte) error {
	z.written[name] = true
	entry, err := z.out.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
	if err == nil {
		_, err = entry.Write(content)
	}
	return err
}

// companions lists further modules for a network card, by the driver of the PCI device. The first module creates the
// interface.
var companions = map[string][]string{
	"virtio_pci": {"virtio_net", "virtio_rng"},
	"mlx4_core":  {"mlx4_en"},
}

// pciAlias matches the alias of a driver for a PCI device. The submatches are the IDs of the vendor and the device.
var pciAlias = regexp.MustCompile(`^pci:v0000([0-9A-F]{4})d(?:0000([0-9A-F]{4})|\*)sv`)

// cardIDs returns the PCI IDs of the cards of a driver.
func (b *builder) cardIDs(name string) (ids []string) {
	if name == "virtio_pci" && b.kernel.BuiltIn[name] { // RHEL family and Ubuntu; depmod lists no aliases of such modules
		return []string{"1af4:"}
	}
	if m := b.kernel.Modules[name]; m != nil && !m.Blacklisted {
		for _, alias := range m.Aliases {
			if id := pciAlias.FindStringSubmatch(alias); id != nil {
				ids = append(ids, strings.ToLower(id[1]+":"+id[2]))
			}
		}
	}
	return ids
}

// writeCards adds the archives of all drivers for network cards, and the table of the cards. A card without a line in the
// table needs the complete initrd.
func (z zipBuilder) writeCards() error {
	cards := map[string][]string{} // entries by PCI ID
	for _, name := range append(z.kernel.EthernetDrivers(), "virtio_pci", "vmxnet3") {
		ids := z.cardIDs(name)
		if len(ids) == 0 {
			continue // loaded only for another module
		}
		entries, err := z.writeDriver(name)
		if errors.Is(err, errCannotLoad) {
			continue
		} else if err != nil {
			return err
		}
		for _, id := range ids {
			cards[id] = append(cards[id], entries...)
		}
	}
	var table strings.Builder
	for _, id := range slices.Sorted(maps.Keys(cards)) {
		fmt.Fprintln(&table, id, strings.Join(slices.Compact(slices.Sorted(slices.Values(cards[id]))), " "))
	}
	return z.store(driversEntry, []byte(table.String()))
}

// writeDriver adds the archives for a driver and returns their names.
func (z zipBuilder) writeDriver(name string) (entries []string, err error) {
	if err := z.collect(name, &entries); err != nil {
		return nil, err
	}
	for i, companion := range companions[name] {
		if err := z.collect(companion, &entries); err != nil && (i == 0 || !errors.Is(err, errCannotLoad)) {
			return nil, err
		}
	}
	for _, module := range entries {
		if !z.written[module] {
			a := newArchive()
			if err := errors.Join(z.addModule(a, module), z.write(module, a)); err != nil {
				return nil, err
			}
		}
	}
	if !z.needsPHY(entries) {
		return entries, nil
	}
	if !z.written[phyEntry] { // the kernel requests the driver of a PHY when the PHY is found
		a := newArchive()
		err = errors.Join(z.addDrivers(a, []string{"=drivers/net/phy"}), z.write(phyEntry, a))
	}
	return append(entries, phyEntry), err
}

// phySymbol matches the functions that search a PHY, in the names of a module's symbols.
var phySymbol = regexp.MustCompile(`mdiobus_register\x00|\x00(phy_connect|phy_attach|phylink_create)`)

// needsPHY reports whether one of the modules needs the driver of a PHY. Ubuntu's kernel has libphy built in.
func (b *builder) needsPHY(modules []string) bool {
	return slices.Contains(modules, "libphy") ||
		b.kernel.BuiltIn["libphy"] && slices.ContainsFunc(modules, func(name string) bool { return phySymbol.Match(b.files[name].Content) })
}

// base returns the archive for all nodes.
func (b *builder) base() (*archive, error) {
	a := newArchive()
	for _, link := range []string{"init", "sbin/modprobe", "usr/sbin/modprobe"} {
		a.add(link, cpio.TypeSymlink|0o777, []byte(installerPath))
	}
	a.add("etc/initrd-release", cpio.TypeReg|0o644, []byte("NAME=Luna\n"))
	a.add("etc/luna/ca.pem", cpio.TypeReg|0o644, []byte(b.CA))
	for _, file := range []string{"etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/certs/ca-certificates.crt"} {
		if content, err := b.imageDir().ReadFile(file); err == nil {
			a.add(file, cpio.TypeReg|0o644, content)
		}
	}
	a.add(newRoot[1:], cpio.TypeDir|0o755, nil)
	// af_packet is for DHCP, and efivarfs for the report about Secure Boot.
	return a, b.addDrivers(a, slices.Concat([]string{"af_packet", "efivarfs"}, squashfs.Modules, diskDrivers))
}

// addDrivers adds modules with their dependencies to an archive. Modules that luna-install cannot load are left out.
func (b *builder) addDrivers(a *archive, requests []string) error {
	var all []string
	for _, request := range requests {
		for _, name := range b.kernel.Lookup(request) {
			if err := b.collect(name, &all); err != nil && !errors.Is(err, errCannotLoad) {
				return err
			}
		}
	}
	for _, name := range all {
		if err := b.addModule(a, name); err != nil {
			return err
		}
	}
	return nil
}

// errCannotLoad means that luna-install cannot load a module in the same way as the modprobe of the image.
var errCannotLoad = errors.New("the module is excluded or needs modprobe")

// loadsModule matches an install command that loads its module.
var loadsModule = regexp.MustCompile(`\bmodprobe\b.*\s(--ignore-install|-i)\b|\binsmod\b`)

// collect appends a module and all its dependencies to a list. Built-in modules are left out. After an error, the list
// is unchanged.
func (b *builder) collect(name string, all *[]string) (err error) {
	m := b.kernel.Modules[name]
	if m == nil || slices.Contains(*all, name) {
		return nil
	}
	// Only the complete initrd can run a command. Without that initrd, loading the module is the best approximation.
	needsShell := m.Command() != "" && !(b.plain && loadsModule.MatchString(m.Command()))
	if needsShell || slices.ContainsFunc(b.omit, func(r *regexp.Regexp) bool { return r.MatchString(name) }) {
		return errCannotLoad
	}
	if _, ok := b.files[name]; !ok {
		if b.files[name], err = b.kernel.Read(m); err != nil {
			return err
		}
	}
	if b.files[name].Refused {
		return errCannotLoad
	}
	before := len(*all)
	*all = append(*all, name)
	for i, other := range slices.Concat(m.Depends, m.Pre, m.Post, m.Weak) {
		err := b.collect(other, all)
		if optional := i >= len(m.Depends); err == nil || optional && b.plain && errors.Is(err, errCannotLoad) {
			continue
		}
		*all = (*all)[:before]
		return err
	}
	return nil
}

// addModule adds a collected module to an archive, with its description and its firmware.
func (b *builder) addModule(a *archive, name string) error {
	description, err := json.Marshal(b.kernel.Modules[name])
	if err != nil {
		return err
	}
	a.add(moduleDir+"/"+name+moduleSuffix, cpio.TypeReg|0o644, b.files[name].Content)
	a.add(moduleDir+"/"+name+descriptionSuffix, cpio.TypeReg|0o644, description)
	for _, pattern := range b.files[name].Firmware {
		files, err := b.kernel.Firmware(pattern)
		if err != nil {
			return err
		}
		for _, file := range slices.Sorted(maps.Keys(files)) {
			a.add("lib/firmware/"+file, cpio.TypeReg|0o644, files[file])
		}
	}
	return nil
}
