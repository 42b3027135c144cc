package local

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/clustervision/luna/cli/internal/input"
	"github.com/clustervision/luna/internal/text/textfile"
	"github.com/clustervision/luna/inventory"
)

// The limits of a directory.
const (
	maxFiles = 2000
	maxBytes = 16 << 20
)

// templateSuffix marks a source as a template. The path on the nodes has no such suffix.
const templateSuffix = ".tmpl"

// editorFileRE matches the backups and the swap files of editors.
var editorFileRE = regexp.MustCompile(`~$|^\..*\.sw[a-p]$|^#.*#$|^\.#`)

// File is a regular file or a symbolic link.
type File struct {
	Source   string // the local path, for messages
	Path     string // on the nodes
	Content  []byte
	Link     string
	Mode     uint32 // as for chmod; 0 if the source is no regular file
	Template bool
}

// IsPrivate reports whether not all users can read the source.
func (f File) IsPrivate() bool { return f.Mode != 0 && f.Mode&0o004 == 0 }

// ReadFiles returns the file at source, or all files in the directory at source. target is the path on the nodes. The
// source "-" is stdin.
func ReadFiles(source, target string, stdin io.Reader) (files []File, isDir bool, err error) {
	if info, err := os.Stat(source); source != "-" && err == nil && info.IsDir() {
		files, err := readDirectory(source, target)
		return files, true, err
	}
	f, err := ReadFile(source, stdin)
	name, isTemplate := strings.CutSuffix(filepath.Base(source), templateSuffix)
	f.Path, f.Template = target, isTemplate && !strings.HasSuffix(target, templateSuffix)
	if strings.HasSuffix(target, "/") && source != "-" { // as with cp
		f.Path += name
	} else if info, statErr := os.Stat(target); err == nil && statErr == nil && info.IsDir() {
		err = input.BadFile("%s is a directory on this machine, and %s is a file: write the whole path of the file, or end the path with a slash", target, source)
	}
	return []File{f}, false, err
}

// ReadFile returns the unchanged bytes and the mode of a file. The source "-" is stdin.
func ReadFile(source string, stdin io.Reader) (File, error) {
	f, in := File{Source: source}, stdin
	if source != "-" {
		file, err := os.Open(source)
		if err != nil {
			return f, input.BadFile("%v", err)
		}
		defer file.Close()
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			f.Mode = uint32(info.Mode().Perm())
		}
		in = file
	}
	var err error
	switch f.Content, err = io.ReadAll(io.LimitReader(in, inventory.MaxFileSize+1)); {
	case err != nil:
		return f, input.BadFile("%v", err)
	case len(f.Content) > inventory.MaxFileSize:
		return f, input.BadFile("%s has more than %d MiB: put larger files into the osimage", source, inventory.MaxFileSize>>20)
	case source == "-" && len(f.Content) == 0: // probably a failed command before the pipe
		return f, input.BadFile("stdin is empty, and nothing was changed: content= gives an empty file")
	}
	return f, nil
}

func readDirectory(source, target string) (files []File, err error) {
	size, sources := 0, map[string]string{}
	err = fs.WalkDir(os.DirFS(source), ".", func(name string, entry fs.DirEntry, err error) error {
		local := filepath.Join(source, name)
		f := File{Source: local}
		switch {
		case err != nil:
			return input.BadFile("%s: %v", source, err)
		case entry.IsDir() && entry.Name() == ".git":
			return fs.SkipDir
		case entry.IsDir(), editorFileRE.MatchString(entry.Name()):
			return nil
		case entry.Type() == fs.ModeSymlink:
			f.Link, err = os.Readlink(local)
		case entry.Type().IsRegular():
			f, err = ReadFile(local, nil)
			name, f.Template = strings.CutSuffix(name, templateSuffix)
		default:
			return input.BadFile("%s is neither a file, a directory nor a symbolic link: move it out of %s", local, source)
		}
		f.Path, size = path.Join(target, name), size+len(f.Content)
		switch other, twice := sources[f.Path]; {
		case twice:
			return input.BadFile("%s and %s would both be %s: delete one of them", other, local, f.Path)
		case len(files) == maxFiles || size > maxBytes:
			return input.BadFile("%s has more than %d files or %d MiB: put large directories into the osimage", source, maxFiles, maxBytes>>20)
		}
		files, sources[f.Path] = append(files, f), local
		return err
	})
	if err == nil && len(files) == 0 {
		err = input.BadFile("%s has no files", source)
	}
	return files, err
}

// Field returns the field content for a file. A template is text, and gets the encoding and the line ends of Linux. Each
// other file keeps its bytes, and the warning names marks of Windows.
func (f File) Field(template bool) (content, warning string) {
	plain := textfile.Plain(string(f.Content))
	switch {
	case template:
		return inventory.FileContent([]byte(plain)), ""
	case !bytes.Equal([]byte(plain), f.Content) && !strings.ContainsRune(plain, 0) && textfile.Check("", []byte(plain)) == nil:
		warning = fmt.Sprintf("%s has the line ends or the encoding of another operating system, and nodes get the same bytes: dos2unix converts the file", f.Source)
	}
	return inventory.FileContent(f.Content), warning
}
