package inventory

import (
	"encoding/base64"
	"iter"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// File is a file that nodes get in addition to their osimage. The name is PATH for all nodes, %GROUP:PATH, @TAG:PATH or
// NODE:PATH. A file follows the rename and the deletion of its group or node.
type File struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
	FileSettings
}

// FileSettings are the settings of a file.
type FileSettings struct {
	Content  string  `json:"content" text:"long" doc:"text of the file, or any bytes as base64:DATA"`
	Link     *string `json:"link" maxLength:"1024" doc:"target of a symbolic link, instead of a content"`
	Owner    *string `json:"owner" doc:"USER or USER:GROUP on the node, as names or numbers; root by default"`
	Mode     *string `json:"mode" doc:"permissions as an octal number; 0644 by default, and 0600 for a secret file"`
	Template bool    `json:"template" doc:"the content is a Go template, which the heads render for each node"`
	Secret   bool    `json:"secret" doc:"the content is masked like a password"`
	Reload   *string `json:"reload" maxLength:"4096" doc:"shell command that luna node sync runs on a node after a change of the file"`
	Comment  *string `json:"comment" text:"long" doc:"comment"`
}

// The limits of a file, in bytes.
const (
	MaxFileSize = 1 << 20
	maxFilePath = 1024
	maxFileName = 255 // NAME_MAX of Linux
)

// base64Mark begins a content that is no plain text.
const base64Mark = "base64:"

// FileContent returns the field Content for the bytes of a file.
func FileContent(b []byte) string {
	text := string(b)
	binary := strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && isControl(r) })
	if binary || !utf8.Valid(b) || strings.HasPrefix(text, base64Mark) || text == Masked || text == maskedOther {
		return base64Mark + base64.StdEncoding.EncodeToString(b)
	}
	return text
}

// Bytes returns the decoded content. Only a content that was never stored can have an error.
func (f FileSettings) Bytes() ([]byte, error) {
	if data, ok := strings.CutPrefix(f.Content, base64Mark); ok {
		return base64.StdEncoding.DecodeString(data)
	}
	return []byte(f.Content), nil
}

// Permissions returns the mode as a number.
func (f FileSettings) Permissions() uint32 {
	switch {
	case f.Mode != nil:
		mode, _ := strconv.ParseUint(*f.Mode, 8, 12) // a stored mode is valid
		return uint32(mode)
	case f.Secret:
		return 0o600
	}
	return 0o644
}

// WithOwnerRenamed returns the file with the new name of an account as its owner or group, or else f, which may be nil.
func (f *File) WithOwnerRenamed(old *Account, name string) *File {
	if f == nil || f.Owner == nil {
		return f
	}
	ids := []*int{old.UID, old.GID}
	parts := strings.SplitN(*f.Owner, ":", len(ids))
	for i, part := range parts {
		if part == old.Name && ids[i] != nil {
			parts[i] = name
		}
	}
	changed := *f
	if changed.Owner = new(strings.Join(parts, ":")); *changed.Owner == *f.Owner {
		return f
	}
	return &changed
}

// SplitFileName returns the parts of the name of a file. The scope is "", %GROUP, @TAG or NODE.
func SplitFileName(name string) (scope, path string) {
	if scope, path, ok := strings.Cut(name, ":"); ok && !strings.Contains(scope, "/") {
		return scope, path
	}
	return "", name
}

// FileName returns the name of the file with a scope and a path.
func FileName(scope, path string) string {
	if scope == "" {
		return path
	}
	return scope + ":" + path
}

// File returns the file with the given name.
func (inv *Inventory) File(name string) (*File, bool) {
	return get[File](inv, tFile, "name", nameKey(name))
}

// Files returns all files, sorted by name.
func (inv *Inventory) Files() iter.Seq[*File] { return each[File](inv, tFile, "name") }

// FilesIn returns the files with a scope, sorted by path.
func (inv *Inventory) FilesIn(scope string) iter.Seq[*File] {
	return each[File](inv, tFile, "name", []byte(FileName(scope, "/"))...)
}

// accountFiles are the files in which nodes merge the accounts.
var accountFiles = []string{"/etc/passwd", "/etc/group", "/etc/shadow", "/etc/gshadow"}

// checkFileName returns an error if a new file cannot have the name.
func checkFileName(name string) error {
	scope, p := SplitFileName(name)
	top, _, _ := strings.Cut(strings.TrimPrefix(p, "/"), "/")
	switch {
	case len(p) > maxFilePath || slices.ContainsFunc(strings.Split(p, "/"), func(part string) bool { return len(part) > maxFileName }):
		return invalid(tFile, shorten(name), "the path '%s' is too long: at most %d bytes are possible, and %d between two slashes", shorten(p), maxFilePath, maxFileName)
	case hasBreak(name) || !utf8.ValidString(name):
		return invalid(tFile, name, "the path %q must be one line of UTF-8 without control characters", name)
	case !path.IsAbs(p) || path.Clean(p) != p || p == "/" || FileName(scope, p) != name:
		return invalid(tFile, name, "'%s' cannot name a file: write an absolute path without '..', '//' and a final '/', such as /etc/motd, %%GROUP:/etc/motd, @TAG:/etc/motd or NODE:/etc/motd", name)
	case slices.Contains(accountFiles, p):
		return invalid(tFile, name, "%s would replace the accounts of the image: `luna account add NAME` adds a user or a group", p)
	case slices.Contains([]string{"proc", "sys", "dev", "run"}, top):
		return invalid(tFile, name, "%s cannot be a file: a booting node mounts another file system on /%s", p, top)
	case strings.HasPrefix(scope, "@"):
		return CheckTag(name, scope[1:])
	}
	return nil
}

var (
	modeRE  = regexp.MustCompile(`^0?[0-7]{3,4}$`)
	ownerRE = regexp.MustCompile(`^` + accountName + `(:` + accountName + `)?$`)
)

// check checks each field alone. No error contains the content.
func (f FileSettings) check(name string) error {
	b, err := f.Bytes()
	switch {
	case err != nil:
		return invalid(tFile, name, "the content of file '%s' begins with %s, but is not valid base64: %v", name, base64Mark, err)
	case len(b) > MaxFileSize:
		return invalid(tFile, name, "file '%s' has %d bytes: at most %d are possible. Put larger files into the osimage", name, len(b), MaxFileSize)
	case f.Mode != nil && *f.Mode != "" && !modeRE.MatchString(*f.Mode):
		return invalid(tFile, name, "'%s' cannot be the mode of file '%s': write an octal number, such as 0644", shorten(*f.Mode), name)
	case f.Owner != nil && *f.Owner != "" && !ownerRE.MatchString(*f.Owner):
		return invalid(tFile, name, "'%s' cannot be the owner of file '%s': write USER or USER:GROUP", shorten(*f.Owner), name)
	}
	return nil
}
