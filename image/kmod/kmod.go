// Package kmod reads what the system of an image knows about drivers: the kernel modules, the configuration of modprobe,
// firmware and CPU microcode. All initrds take these parts from this package, so a node behaves the same with each initrd.
//
// The package reads the index files of depmod(8), and runs no program of the image. Links cannot lead out of the image directory.
package kmod

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"
)

// Kernel has the modules of a kernel in an image directory.
type Kernel struct {
	Modules map[string]*Module // by name; without the modules that are built into the kernel
	BuiltIn map[string]bool    // by name
	// Config has the files of modprobe.d that are in effect, by their names.
	Config map[string][]byte

	imageDir      ImageDir
	version       string
	dir           string // of the modules, in the image directory
	onlySupported bool   // SUSE's modprobe refuses modules that SUSE does not support
}

// Module is a kernel module with its configuration. Lists of modules contain names.
type Module struct {
	Name string
	// File is the path in the image directory of the file that modprobe loads. The file may be a vendor's replacement.
	File string
	// Origin is the path of the kernel's own module with this name, such as "drivers/net/virtio_net.ko". Origin is empty
	// if only a vendor has the module.
	Origin string

	Aliases     []string // patterns for the devices of the module
	Depends     []string // must be loaded before the module
	Pre, Post   []string // are loaded before and after the module, if possible
	Weak        []string // may be requested by the module
	Options     string
	Blacklisted bool   // no alias loads the module
	Install     string // a shell command that modprobe runs instead of loading the module
}

// Open reads the index files of a kernel and the configuration of modprobe.
func Open(imageDir ImageDir, version string) (*Kernel, error) {
	k := &Kernel{Modules: map[string]*Module{}, BuiltIn: map[string]bool{}, imageDir: imageDir, version: version}
	k.dir = k.imageDir.lib("modules/" + version)
	dep, err := imageDir.ReadFile(k.dir + "/modules.dep")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("kernel %[1]s has no modules.dep: run 'depmod %[1]s' in the image", version)
	} else if err != nil {
		return nil, err
	}
	for words := range lines(dep) { // "PATH: PATHS OF DEPENDENCIES"
		m := &Module{File: strings.TrimSuffix(words[0], ":")}
		m.Name = Name(m.File)
		if origin, ok := strings.CutPrefix(m.File, "kernel/"); ok {
			m.Origin = origin
		}
		if !path.IsAbs(m.File) {
			m.File = path.Join(k.dir, m.File)
		}
		for _, file := range slices.Backward(words[1:]) { // modprobe loads the last dependency first
			m.Depends = append(m.Depends, Name(file))
		}
		k.Modules[m.Name] = m
	}
	for words := range lines(k.index("order")) { // lists the kernel's own modules, also if a vendor has replaced them
		if m := k.Modules[Name(words[0])]; m != nil && m.Origin == "" {
			m.Origin = strings.TrimPrefix(words[0], "kernel/")
		}
	}
	for words := range lines(k.index("builtin")) {
		k.BuiltIn[Name(words[0])] = true
	}
	return k, k.configure()
}

// index returns the content of an optional index file.
func (k *Kernel) index(name string) []byte {
	content, _ := k.imageDir.ReadFile(k.dir + "/modules." + name)
	return content
}

// In returns the sorted names of the kernel's own modules in a directory such as "drivers/net".
func (k *Kernel) In(dir string) (names []string) {
	for name, m := range k.Modules {
		if strings.HasPrefix(m.Origin, strings.Trim(dir, "/")+"/") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Lookup returns the sorted names of the modules for a name, for an alias, or for a directory with the prefix "=".
func (k *Kernel) Lookup(request string) (names []string) {
	if dir, ok := strings.CutPrefix(request, "="); ok {
		return k.In(dir)
	}
	if name := Name(request); k.Modules[name] != nil {
		return []string{name}
	}
	for name, m := range k.Modules {
		if Matches(m.Aliases, request) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Matches reports whether one of the aliases of a module matches a request.
func Matches(aliases []string, request string) bool {
	return slices.ContainsFunc(aliases, func(pattern string) bool {
		if pattern == "" || request == "" || pattern[0] != request[0] && !strings.Contains("*?[", pattern[:1]) {
			return false // a kernel has tens of thousands of aliases
		}
		ok, _ := path.Match(pattern, request) // an invalid pattern matches nothing
		return ok || strings.ReplaceAll(pattern, "-", "_") == strings.ReplaceAll(request, "-", "_")
	})
}

// Name returns the name of a module from the path of its file. The kernel uses underscores in names, and files can have
// dashes.
func Name(file string) string {
	name, _, _ := strings.Cut(path.Base(file), ".ko")
	return strings.ReplaceAll(name, "-", "_")
}

// lines returns the words of each line that is not empty.
func lines(text []byte) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for line := range strings.Lines(string(text)) {
			if words := strings.Fields(line); len(words) > 0 && !yield(words) {
				return
			}
		}
	}
}
