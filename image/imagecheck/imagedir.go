package imagecheck

import (
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	securejoin "github.com/cyphar/filepath-securejoin"
)

// maxRead is the number of bytes that are read from a text file.
const maxRead = 8 << 20

// imageDir is the root directory of an image. A file that cannot be read counts as missing: the build reports the error.
type imageDir string

// find resolves a path inside the image directory, and returns the path on this machine. The info is nil for a missing file.
func (t imageDir) find(name string) (file string, info fs.FileInfo) {
	file, err := securejoin.SecureJoin(string(t), name)
	if err != nil {
		return "", nil
	}
	if info, err = os.Stat(file); err != nil { // only the path of the image directory itself can still be a link
		return "", nil
	}
	return file, info
}

// hasProgram reports whether one of the paths is an executable file.
func (t imageDir) hasProgram(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, info := t.find(name)
		return info != nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
	})
}

func (t imageDir) hasSystemd() bool {
	return t.hasProgram("/usr/lib/systemd/systemd", "/lib/systemd/systemd")
}

// unitIs asks a function of netconf about a unit of systemd.
func (t imageDir) unitIs(state func(fs.FS, string) bool, unit string) bool {
	root, err := os.OpenRoot(string(t))
	if err != nil {
		return false
	}
	defer root.Close()
	return state(root.FS(), unit)
}

// hasCommand reports whether one of the commands is in a usual directory of programs.
func (t imageDir) hasCommand(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return t.hasProgram("/usr/sbin/"+name, "/sbin/"+name, "/usr/bin/"+name, "/usr/local/sbin/"+name)
	})
}

// read returns the text of the first file that is not missing or empty.
func (t imageDir) read(names ...string) string {
	for _, name := range names {
		file, _ := t.find(name)
		if text := readStart(file, maxRead); len(text) > 0 {
			return string(text)
		}
	}
	return ""
}

// withPrefix returns the regular files in one directory whose paths start with the prefix.
func (t imageDir) withPrefix(prefix string) (names []string) {
	dir, start := path.Split(prefix)
	file, _ := t.find(dir)
	entries, _ := os.ReadDir(file)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), start) {
			continue
		}
		if _, info := t.find(dir + e.Name()); info != nil && info.Mode().IsRegular() {
			names = append(names, dir+e.Name())
		}
	}
	return names
}

// readStart returns the first bytes of a regular file on this machine. Devices and FIFOs are never opened.
func readStart(file string, limit int64) []byte {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	start, _ := io.ReadAll(io.LimitReader(f, limit))
	return start
}
