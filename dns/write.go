package dns

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Write installs the files of Files, and then removes old zone files of Luna from zoneDir. Files are replaced
// atomically. The file for named.conf is written last, so BIND can read the configuration at any time. Write creates
// no directories.
//
// If BIND has a group (named, or bind on Debian), only root and this group can read the files.
func Write(files []File, zoneDir string) error {
	return write(files, zoneDir, bindGroup())
}

// InPlace reports whether the installed file has the same content, except for the serial number of the zone. The
// number also grows with changes of other objects.
func (f File) InPlace() bool {
	has, err := os.ReadFile(f.Path)
	return err == nil && zoneSerial.ReplaceAllString(string(has), "$1") == zoneSerial.ReplaceAllString(f.Text, "$1")
}

// zoneSerial matches the SOA record in the text of [Zone.Master] up to the serial number.
var zoneSerial = regexp.MustCompile(`(?m)^(@\tIN\tSOA\t\S+ \S+ )\d+`)

func write(files []File, zoneDir string, group int) error {
	for _, f := range files {
		if err := replace(f, group); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(zoneDir)
	if err != nil {
		return fmt.Errorf("search for old zone files: %w", err)
	}
	for _, e := range entries {
		path := filepath.Join(zoneDir, e.Name())
		if e.IsDir() || !strings.HasSuffix(path, zoneSuffix) || slices.ContainsFunc(files, func(f File) bool { return f.Path == path }) {
			continue
		}
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove an old zone file: %w", err)
		}
	}
	return nil
}

// replace writes a temporary file and renames it.
func replace(f File, group int) error {
	dir := filepath.Dir(f.Path)
	temp, err := os.CreateTemp(dir, ".luna-*")
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("write %s: there is no directory %s: install BIND, or name another with luna cluster set named_zone_dir=DIR named_include_file=FILE: %w", f.Path, dir, err)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path, err)
	}
	mode := fs.FileMode(0o644)
	if group != 0 {
		mode = 0o640
		err = temp.Chown(0, group)
	}
	_, errWrite := temp.WriteString(f.Text)
	if err = errors.Join(err, temp.Chmod(mode), errWrite, temp.Sync(), temp.Close()); err == nil {
		err = os.Rename(temp.Name(), f.Path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path, errors.Join(err, os.Remove(temp.Name())))
	}
	return nil
}

// bindGroup returns the ID of BIND's group. The result is 0 without such a group, or without root permissions.
func bindGroup() int {
	if os.Geteuid() != 0 {
		return 0
	}
	for _, name := range []string{"named", "bind"} {
		if g, err := user.LookupGroup(name); err == nil {
			if id, err := strconv.Atoi(g.Gid); err == nil {
				return id
			}
		}
	}
	return 0
}
