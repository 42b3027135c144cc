package nodefiles

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// RecordDir is the directory on a node with the record and the replaced files of the image. Only root can read it.
const RecordDir = "/var/lib/luna-node"

const recordFile = RecordDir + "/record.json"

// savedPrefix begins the names of the saved files of the image.
const savedPrefix = "saved-"

// record has what Luna has changed on a node. A change is recorded before it is made, so an interrupted run loses nothing.
// Later releases read the records of earlier installers: only add fields.
type record struct {
	Files map[string]*fileRecord `json:"files,omitempty"` // by resolved path
	Lines lineRecords            `json:"lines,omitempty"`
	Homes map[string]string      `json:"homes,omitempty"` // of the users of the setup, by name; NAME:HOME for a former home
	Dirs  map[string]bool        `json:"dirs,omitempty"`  // resolved paths of the directories that Luna has created
	Keys  map[string]keySums     `json:"keys,omitempty"`  // by resolved key file

	dir    string // RecordDir, resolved
	stored string
}

// fileRecord is a file of Luna.
type fileRecord struct {
	Path    string `json:"path"`            // as in the setup
	Saved   bool   `json:"saved,omitempty"` // the image has a file at the path: see record.savedPath
	Secret  bool   `json:"secret,omitempty"`
	Reload  string `json:"reload,omitempty"`
	Pending bool   `json:"pending,omitempty"` // the reload command is due
	Gone    bool   `json:"gone,omitempty"`    // the file was taken back, and only its reload command remains
}

func readRecord(d *disk) (*record, error) {
	r := &record{Files: map[string]*fileRecord{}, Lines: lineRecords{}, Homes: map[string]string{}, Dirs: map[string]bool{}, Keys: map[string]keySums{}}
	p, err := d.resolve(recordFile, false)
	if err == nil {
		r.stored, err = d.read(p, maxRead)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", recordFile, err)
	}
	r.dir = path.Dir(p)
	if d.stat(p).Kind == Missing {
		return r, nil
	}
	if json.Unmarshal([]byte(r.stored), r) != nil || !r.valid() { // the error could contain a password hash
		return nil, fmt.Errorf("%s is damaged: install the node again. Do not remove the file, because deleted users and keys would then stay", recordFile)
	}
	return r, nil
}

func (r *record) valid() bool {
	return r.Files != nil && r.Lines != nil && r.Homes != nil && r.Dirs != nil && r.Keys != nil && !slices.Contains(slices.Collect(maps.Values(r.Files)), nil)
}

// write stores the record if it has changed. A node without changes has no record.
func (r *record) write(d *disk) error {
	maps.DeleteFunc(r.Files, func(_ string, f *fileRecord) bool { return f.Gone && !f.Pending })
	maps.DeleteFunc(r.Keys, func(_ string, s keySums) bool { return len(s) == 0 })
	data, err := json.Marshal(r)
	p := path.Join(r.dir, path.Base(recordFile))
	switch {
	case err != nil || string(data) == r.stored || string(data) == "{}" && r.stored == "":
		return err
	case string(data) == "{}":
		r.stored = ""
		return d.remove(p)
	}
	if err = r.makeDir(d); err == nil {
		err = d.put(Put{Path: p, Kind: Regular, Mode: 0o600, Content: data})
	}
	if err == nil {
		r.stored = string(data)
	}
	return err
}

func (r *record) makeDir(d *disk) error {
	switch info := d.stat(r.dir); {
	case info.Kind == Missing:
		return d.put(Put{Path: r.dir, Kind: Directory, Mode: 0o700})
	case info.Mode&0o077 != 0:
		return fmt.Errorf("users can enter %s: set its mode to 0700", r.dir)
	}
	return nil
}

// hasFile reports whether a file of Luna is at a resolved path.
func (r *record) hasFile(p string) bool { return r.Files[p] != nil && !r.Files[p].Gone }

// savedPath returns the place for the file that the image has at a resolved path.
func (r *record) savedPath(p string) string { return path.Join(r.dir, savedPrefix+sum([]byte(p))[:32]) }

// removeUnusedCopies removes the saved files that an interrupted run has left without an entry.
func (r *record) removeUnusedCopies(d *disk) {
	if d.lost != nil || d.stat(r.dir).Kind != Directory {
		return
	}
	names, err := d.sys.List(r.dir)
	if d.check(err) != nil {
		return
	}
	var used []string
	for p := range r.Files {
		used = append(used, path.Base(r.savedPath(p)))
	}
	for _, name := range further(used, names) {
		if strings.HasPrefix(name, savedPrefix) {
			_ = d.remove(path.Join(r.dir, name)) // the next run tries again
		}
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
