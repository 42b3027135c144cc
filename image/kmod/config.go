package kmod

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// configDirs are the directories of modprobe.d(5). A file hides the files with the same name in later directories.
var configDirs = []string{"etc/modprobe.d", "usr/local/lib/modprobe.d", "usr/lib/modprobe.d", "lib/modprobe.d"}

// directive matches a line of modprobe.d. The submatches are the command, its first argument and the remaining text.
var directive = regexp.MustCompile(`^\s*(\w+)\s+(\S+)\s*(.*?)\s*$`)

// configure applies the configuration of modprobe to the modules. As modprobe does, configure reads the files in the order
// of their names, and treats the index files as further files.
func (k *Kernel) configure() error {
	k.Config = map[string][]byte{}
	for _, dir := range configDirs {
		for _, name := range k.imageDir.list(dir) {
			if _, hidden := k.Config[name]; hidden || !strings.HasSuffix(name, ".conf") || name[0] == '.' {
				continue
			}
			content, err := k.imageDir.ReadFile(dir + "/" + name)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // a link to /dev/null is an empty file
				return err
			}
			k.Config[name] = content
		}
	}
	files := maps.Clone(k.Config)
	for _, name := range []string{"alias", "softdep", "weakdep"} {
		files["modules."+name] = k.index(name)
	}
	var dependencies [][]string // can name aliases, so they are resolved last
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for line := range strings.Lines(strings.ReplaceAll(string(files[name]), "\\\n", "")) {
			switch d := directive.FindStringSubmatch(line); {
			case d == nil:
			case d[1] == "softdep" || d[1] == "weakdep":
				dependencies = append(dependencies, d[1:])
			default:
				k.apply(d[1], d[2], d[3])
			}
		}
	}
	for _, d := range slices.Backward(dependencies) { // the first softdep of a module is in effect
		if m := k.Modules[Name(d[1])]; m != nil {
			k.depend(m, d[0], strings.Fields(d[2]))
		}
	}
	return nil
}

// apply applies one line of the configuration.
func (k *Kernel) apply(command, argument, rest string) {
	switch m := k.Modules[Name(argument)]; {
	case command == "alias":
		if m := k.Modules[Name(rest)]; m != nil {
			m.Aliases = append(m.Aliases, argument)
		}
	case command == "allow_unsupported_modules":
		k.onlySupported = argument == "0"
	case m == nil:
	case command == "options":
		m.Options = strings.TrimSpace(m.Options + " " + rest)
	case command == "blacklist":
		m.Blacklisted = true
	case command == "install":
		m.Install = cmp.Or(m.Install, rest)
	}
}

// depend applies a line "softdep NAME pre: A B post: C" or "weakdep NAME A B".
func (k *Kernel) depend(m *Module, command string, words []string) {
	to := &m.Weak
	if command == "softdep" {
		m.Pre, m.Post, to = nil, nil, new([]string) // modprobe ignores names before "pre:" and "post:"
	}
	for _, word := range words {
		switch word {
		case "pre:":
			to = &m.Pre
		case "post:":
			to = &m.Post
		default:
			*to = append(*to, k.Lookup(word)...)
		}
	}
}

// Command returns the shell command that modprobe runs instead of loading the module, or "". A softdep has priority over
// the command.
func (m *Module) Command() string {
	if len(m.Pre)+len(m.Post) > 0 {
		return ""
	}
	return m.Install
}
