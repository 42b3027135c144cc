package smallinitrd

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/plan/kernopts"
)

const (
	// moduleDir is the directory of the kernel modules in the archives: NAME.ko, and NAME.json with the [kmod.Module].
	moduleDir         = "lib/luna-modules"
	moduleSuffix      = ".ko"
	descriptionSuffix = ".json"
)

// drivers loads the modules of the initrd as udev and modprobe would.
type drivers struct {
	modules map[string]*kmod.Module // by name
	insert  func(name, parameters string) error
	loaded  map[string]bool
	seen    map[string]bool // the device IDs for which drivers were loaded
}

func newDrivers() (*drivers, error) {
	cmdline, err := os.ReadFile("/proc/cmdline")
	if err != nil {
		return nil, err
	}
	d, err := readDrivers("/", string(cmdline), insertModule)
	if err == nil {
		d.keepDiskNames("/sys/bus/pci/devices")
	}
	return d, err
}

// readDrivers reads the descriptions of the modules below root, and applies the command line of the kernel.
func readDrivers(root, cmdline string, insert func(name, parameters string) error) (*drivers, error) {
	d := &drivers{modules: map[string]*kmod.Module{}, insert: insert, loaded: map[string]bool{}, seen: map[string]bool{}}
	files, err := filepath.Glob(filepath.Join(root, moduleDir, "*"+descriptionSuffix))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		m := new(kmod.Module)
		content, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(content, m)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		d.modules[m.Name] = m
	}
	for _, word := range kernopts.Split(cmdline) {
		if word[0] == '"' { // "MODULE.NAME=VALUE" means MODULE.NAME="VALUE"
			word = strings.Replace(word[1:], "=", `="`, 1)
		}
		key, value, _ := strings.Cut(word, "=")
		if key == "modprobe.blacklist" || key == "rd.driver.blacklist" {
			for name := range strings.SplitSeq(strings.Trim(value, `"`), ",") {
				if m := d.modules[kmod.Name(name)]; m != nil {
					m.Blacklisted = true
				}
			}
		} else if owner, option, ok := strings.Cut(word, "."); ok && d.modules[kmod.Name(owner)] != nil && len(owner) < len(key) {
			m := d.modules[kmod.Name(owner)]
			m.Options = strings.TrimSpace(m.Options + " " + option) // the last value of an option is in effect
		}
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

// request loads the module with a name, and the modules with a matching alias that are not blacklisted.
func (d *drivers) request(alias string) (err error) {
	for _, name := range slices.Sorted(maps.Keys(d.modules)) {
		if m := d.modules[name]; name == strings.ReplaceAll(alias, "-", "_") || !m.Blacklisted && kmod.Matches(m.Aliases, alias) {
			err = errors.Join(err, d.load(name))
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
	for _, other := range m.Depends {
		if err := d.load(other); err != nil {
			return err
		}
	}
	d.loadOptional(m.Pre)
	if err := d.insert(name, m.Options); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("load the driver %s: %w", name, err)
	}
	d.loadOptional(m.Post)
	return nil
}

// loadOptional loads the modules of a softdep. Errors are normal: a module may need instructions that the CPU lacks.
func (d *drivers) loadOptional(names []string) {
	for _, name := range names {
		_ = d.load(name)
	}
}

// insertModule gives a module to the kernel.
func insertModule(name, parameters string) error {
	f, err := os.Open("/" + moduleDir + "/" + name + moduleSuffix)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.FinitModule(int(f.Fd()), parameters, 0)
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
