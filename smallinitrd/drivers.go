package smallinitrd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// moduleDir is the directory of the kernel modules in the archives: NAME.ko, and NAME.options with the module
	// parameters that the image sets.
	moduleDir     = "lib/luna-modules"
	moduleSuffix  = ".ko"
	optionsSuffix = ".options"
)

// drivers loads the modules of the small initrd. An initrd has the modules for one network card, so the aliases are read
// from the modules, and no index is necessary.
type drivers struct {
	modules map[string]module // by name
	cmdline []string          // parameters of the kernel, such as MODULE.NAME=VALUE
	loaded  map[string]bool
	seen    map[string]bool // the device IDs for which drivers were loaded
}

func newDrivers() (*drivers, error) {
	d := &drivers{modules: map[string]module{}, loaded: map[string]bool{}, seen: map[string]bool{}}
	cmdline, err := os.ReadFile("/proc/cmdline")
	if err != nil {
		return nil, err
	}
	d.cmdline = strings.Fields(string(cmdline))
	files, err := filepath.Glob("/" + moduleDir + "/*" + moduleSuffix)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		m, err := parseModule(content)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		d.modules[moduleName(file)] = m
	}
	return d, nil
}

// detect loads the drivers of new devices, and reports whether there was a new device. A driver can create further
// devices: virtio_pci creates the device of virtio_net.
func (d *drivers) detect() (found bool, err error) {
	files, err := filepath.Glob("/sys/bus/*/devices/*/modalias")
	for _, file := range files {
		id, readErr := os.ReadFile(file)
		if readErr != nil || d.seen[string(id)] {
			continue // the device was removed, or its driver is loaded
		}
		d.seen[string(id)], found = true, true
		err = errors.Join(err, d.request(strings.TrimSpace(string(id))))
	}
	return found, err
}

// request loads the modules with a matching alias or name.
func (d *drivers) request(alias string) (err error) {
	for name, m := range d.modules {
		for _, pattern := range append(m.aliases, name) {
			if ok, _ := path.Match(pattern, alias); ok { // an error means an invalid pattern
				err = errors.Join(err, d.load(name))
				break
			}
		}
	}
	return err
}

// load loads a module after its dependencies. A missing module is built into the kernel.
func (d *drivers) load(name string) error {
	m, ok := d.modules[name]
	if !ok || d.loaded[name] {
		return nil
	}
	d.loaded[name] = true
	for _, other := range m.depends {
		if err := d.load(other); err != nil {
			return err
		}
	}
	file := "/" + moduleDir + "/" + name
	options, err := os.ReadFile(file + optionsSuffix)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parameters := moduleParameters(name, string(options), d.cmdline)
	f, err := os.Open(file + moduleSuffix)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.FinitModule(int(f.Fd()), parameters, 0); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("load the driver %s: %w", name, err)
	}
	return nil
}

// moduleParameters returns the parameters of a module: the options of the image, then the options on the kernel command line.
func moduleParameters(name, options string, cmdline []string) string {
	all := strings.Fields(options)
	for _, p := range cmdline {
		if owner, option, ok := strings.Cut(p, "."); ok && moduleName(owner) == name {
			all = append(all, option)
		}
	}
	return strings.Join(all, " ")
}

// Modprobe is the main function of the program /sbin/modprobe in the small initrd. The kernel starts the program with an
// alias as the last argument when it needs a module, for example the driver of a PHY.
func Modprobe(args []string) (exitStatus int) {
	d, err := newDrivers()
	if err == nil {
		err = d.request(args[len(args)-1])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "modprobe:", err)
		return 1
	}
	return 0
}
