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

	"github.com/clustervision/luna/internal/atomicfile"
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

// replace writes a file. With a group, only root and this group can read it.
func replace(f File, group int) error {
	mode := fs.FileMode(0o644)
	if group != 0 {
		mode = 0o640
	}
	err := atomicfile.ReplaceWith(f.Path, mode, func(temp *os.File) error {
		if group != 0 {
			if err := temp.Chown(0, group); err != nil {
				return err
			}
		}
		_, err := temp.WriteString(f.Text)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("write %s: there is no directory %s: install BIND, or name another with luna cluster set named_zone_dir=DIR named_include_file=FILE: %w", f.Path, filepath.Dir(f.Path), err)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path, err)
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
