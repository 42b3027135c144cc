package input

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// BootFile is a file for a netboot entry.
type BootFile struct {
	inventory.NetbootFile
	Path string // on this machine; "" for a file that is named by its hash
	Size int64
}

// BootSources reads the files for netboot entries, and notes what the user may not expect.
type BootSources struct {
	hidden  []string // left out of directories
	private []string // files and subdirectories that not all users can read
}

// Warnings describes the sources of the files to upload.
func (b *BootSources) Warnings(uploads []BootFile) (warnings []string) {
	leftOut := slices.DeleteFunc(slices.Clone(b.hidden), func(path string) bool {
		return slices.ContainsFunc(uploads, func(f BootFile) bool { return filepath.Clean(f.Path) == path })
	})
	if len(leftOut) > 0 {
		warnings = append(warnings, "hidden files are left out: "+plural.List(leftOut)+". If the program needs one, add it with files+=PATH")
	}
	if b.private != nil {
		warnings = append(warnings, "not all users can read "+plural.List(b.private)+
			", but the heads serve the files of an entry to anyone who reaches their HTTP port: keep passwords and keys out of them")
	}
	return warnings
}

func (b *BootSources) noteAccess(path string, needed fs.FileMode) {
	if info, err := os.Stat(path); err == nil && info.Mode()&needed == 0 {
		b.private = append(b.private, path)
	}
}

// Files returns the files for a list of paths with commas. The files of a directory get their relative paths as names.
// Its hidden files, such as .git, are left out, because the heads would publish them.
func (b *BootSources) Files(list string, takesDirectories bool) ([]BootFile, error) {
	var all []BootFile
	for _, word := range inventory.NetbootFiles(list) {
		if word.SHA256 != "" {
			all = append(all, BootFile{NetbootFile: word})
			continue
		}
		found, err := b.find(strings.TrimPrefix(word.Name, "@"), takesDirectories)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			if err := f.measure(); err != nil {
				return nil, err
			}
			isRepeated := slices.ContainsFunc(all, func(other BootFile) bool { return other.NetbootFile == f.NetbootFile })
			if !isRepeated {
				all = append(all, f)
			}
		}
	}
	return all, nil
}

func (b *BootSources) find(path string, takesDirectories bool) (found []BootFile, err error) {
	add := func(name, path string) {
		b.noteAccess(path, 0o004)
		found = append(found, BootFile{Name: name, Path: path})
	}
	if info, err := os.Stat(path); err != nil || !info.IsDir() || !takesDirectories {
		add(filepath.Base(path), path)
		return found, nil
	}
	err = fs.WalkDir(os.DirFS(path), ".", func(name string, d fs.DirEntry, err error) error {
		isHidden := err == nil && name != "." && strings.HasPrefix(d.Name(), ".")
		local := filepath.Join(path, name)
		if isHidden {
			b.hidden = append(b.hidden, local)
		}
		if isHidden && d.IsDir() {
			return fs.SkipDir
		}
		if err == nil && d.IsDir() && name != "." {
			b.noteAccess(local, 0o001)
		}
		if err != nil || d.IsDir() || isHidden {
			return err
		}
		if len(found) == inventory.MaxNetbootFiles {
			return BadFile("%s has more than %d files, which is the limit of an entry: name only the necessary files, and put package repositories on a web server", path, inventory.MaxNetbootFiles)
		}
		add(name, local)
		return nil
	})
	if err == nil && found == nil {
		return nil, BadFile("the directory %s has no files", path)
	}
	return found, err
}

// measure sets the size and the hash.
func (f *BootFile) measure() error {
	if err := f.CheckName(); err != nil {
		return err
	}
	info, err := os.Stat(f.Path)
	switch {
	case err != nil:
		return BadFile("cannot read %s: %v", f.Path, errors.Unwrap(err))
	case !info.Mode().IsRegular():
		return BadFile("%s is not a regular file", f.Path)
	case info.Size() > inventory.MaxUpload:
		return BadFile("%s is too large: at most %d GiB are possible", f.Path, inventory.MaxUpload>>30)
	}
	content, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer content.Close()
	hash := sha256.New()
	f.Size, err = io.Copy(hash, content)
	f.SHA256 = hex.EncodeToString(hash.Sum(nil))
	return err
}
