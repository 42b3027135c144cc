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
	"syscall"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/internal/textfile"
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
	Template bool

	IsRegular bool   // otherwise the next fields have no value
	Mode      uint32 // as for chmod
	Owner     string // USER:GROUP; "": root. See SetAccess
	Author    int    // if not 0, the uid of another person whose file becomes a file of root
}

// IsPrivate reports whether not all users can read the source.
func (f File) IsPrivate() bool { return f.IsRegular && f.Mode&0o004 == 0 }

// Source is a file or a directory on this machine.
type Source struct {
	Files   []File
	IsDir   bool
	LeftOut []string // empty directories and the files of editors
}

// ReadFiles returns the file at source, or all files in the directory at source. target is the path on the nodes. The
// source "-" is stdin.
func ReadFiles(source, target string, stdin io.Reader) (Source, error) {
	if info, err := os.Stat(source); source != "-" && err == nil && info.IsDir() {
		files, leftOut, err := readDirectory(source, target)
		return Source{files, true, leftOut}, err
	}
	f, err := ReadFile(source, stdin)
	name, isTemplate := strings.CutSuffix(filepath.Base(source), templateSuffix)
	f.Path, f.Template = target, isTemplate && !strings.HasSuffix(target, templateSuffix)
	if strings.HasSuffix(target, "/") && source != "-" { // as with cp
		f.Path += name
	} else if info, statErr := os.Stat(target); err == nil && statErr == nil && info.IsDir() {
		err = input.BadFile("%s is a directory on this machine, and %s is a file: write the whole path of the file, or end the path with a slash", target, source)
	}
	return Source{Files: []File{f}}, err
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
			f.IsRegular = true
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

func readDirectory(source, target string) (files []File, leftOut []string, err error) {
	size, sources := 0, map[string]string{}
	err = fs.WalkDir(os.DirFS(source), ".", func(name string, entry fs.DirEntry, err error) error {
		local := filepath.Join(source, name)
		f := File{Source: local}
		switch {
		case err != nil:
			return input.BadFile("%s: %v", source, err)
		case entry.IsDir() && entry.Name() == ".git":
			return fs.SkipDir
		case entry.IsDir():
			if inside, _ := os.ReadDir(local); len(inside) == 0 { // the walk reports an error
				leftOut = append(leftOut, local+"/")
			}
			return nil
		case editorFileRE.MatchString(entry.Name()):
			leftOut = append(leftOut, local)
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
	return files, leftOut, err
}

// IsPrivateFile reports whether an input is a file that not all users can read. The file of a here-document has no name, and does not count.
func IsPrivateFile(in io.Reader) bool {
	var st syscall.Stat_t
	file, ok := in.(*os.File)
	return ok && syscall.Fstat(int(file.Fd()), &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFREG && st.Nlink > 0 && st.Mode&0o004 == 0
}

// CheckWarewulf returns an error if the source has templates of Warewulf. A single file passes as a template with a path of its
// own, because the heads then check its text.
func (s Source) CheckWarewulf(asTemplate bool) error {
	var names []string
	for _, f := range s.Files {
		if strings.HasSuffix(f.Source, ".ww") && (!asTemplate || s.IsDir || strings.HasSuffix(f.Path, ".ww")) || f.Source == "-" && strings.HasSuffix(f.Path, ".ww") {
			names = append(names, f.Source)
		}
	}
	if names == nil {
		return nil
	}
	return input.BadFile("nothing was changed, because nodes would get these templates of Warewulf as plain text: %s. Translate each file as "+
		"docs/from-warewulf-xcat.md describes, and rename NAME.ww to NAME.tmpl. Or move the file out of the source", strings.Join(names, ", "))
}

// Field returns the field content for a file. A template is text, and gets the encoding and the line ends of Linux. Each
// other file keeps its bytes, and the warning names marks of Windows.
func (f File) Field(template bool) (content, warning string, err error) {
	text, err := textfile.Read(f.Source, f.Content)
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	switch {
	case template && err != nil:
		return "", "", input.BadFile("%v", err)
	case template:
		return inventory.FileContent(text), "", nil
	case err == nil && !bytes.Equal(text, f.Content):
		warning = fmt.Sprintf("%s has the line ends or the encoding of another operating system, and nodes get the same bytes: dos2unix converts the file", f.Source)
	}
	return inventory.FileContent(f.Content), warning, nil
}
