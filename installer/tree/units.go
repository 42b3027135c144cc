package tree

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/plan/netconf"
)

// Enabled reports whether systemd starts the unit at boot.
func (t Tree) Enabled(unit string) bool { return netconf.Enabled(t.Root.FS(), unit) }

// Masked reports whether the image forbids the start of the unit.
func (t Tree) Masked(unit string) bool { return netconf.Masked(t.Root.FS(), unit) }

// Enable enables a unit and the units in its Also=, as `systemctl enable` does. Masked and missing units are skipped.
// If the unit names no target, multi-user.target starts the unit.
func (t Tree) Enable(unit string) error {
	units := []string{unit}
	for i := 0; i < len(units); i++ {
		file := netconf.UnitFile(t.Root.FS(), units[i])
		if file == "" || t.Masked(units[i]) {
			continue
		}
		install := t.installSection(file)
		if i == 0 && install["WantedBy"] == nil {
			install["WantedBy"] = []string{"multi-user.target"}
		}
		if err := t.linkUnit(file, install); err != nil {
			return fmt.Errorf("enable %s: %w", units[i], err)
		}
		units = lists.AppendNew(units, install["Also"]...)
	}
	return nil
}

// installSection returns the lists in the section [Install] of a unit file: systemd.unit(5).
func (t Tree) installSection(file string) map[string][]string {
	text, _ := t.Root.ReadFile(file) // an unreadable unit has no settings
	lists := map[string][]string{}
	section := ""
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		key = strings.TrimSpace(key)
		switch {
		case strings.HasPrefix(key, "["):
			section = key
		case section == "[Install]":
			lists[key] = append(lists[key], strings.Fields(value)...)
		}
	}
	return lists
}

// linkUnit creates the links of an enabled unit.
func (t Tree) linkUnit(file string, install map[string][]string) error {
	links := slices.Clone(install["Alias"])
	for _, target := range install["WantedBy"] {
		links = append(links, target+".wants/"+path.Base(file))
	}
	for _, target := range install["RequiredBy"] {
		links = append(links, target+".requires/"+path.Base(file))
	}
	for _, link := range links {
		if err := t.Link("etc/systemd/system/"+link, "/"+file); err != nil {
			return err
		}
	}
	return nil
}

// Link creates a symbolic link, unless the name exists.
func (t Tree) Link(name, target string) error {
	err := t.Root.MkdirAll(path.Dir(name), 0o755)
	if err == nil {
		err = t.Root.Symlink(target, name)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create the link /%s: %w", name, err)
	}
	return nil
}
