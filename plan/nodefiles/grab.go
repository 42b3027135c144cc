package nodefiles

import (
	"encoding/json"
	"fmt"
	"maps"
)

// RecordPath is the file on a node with the record.
const RecordPath = recordFile

// Placed is a file that Luna has written to a node.
type Placed struct {
	Path     string // as in the setup
	Resolved string // without the symbolic links at the time of the write
	Saved    string // the place for the file that Luna has replaced
	Secret   bool
	Gone     bool // Luna has taken the file back
}

// PlacedFiles returns the files in the text of a record.
func PlacedFiles(text []byte) ([]Placed, error) {
	damaged := fmt.Errorf("%s is damaged", recordFile) // the error of the decoder could contain a password hash
	r := &record{dir: RecordDir}
	if json.Unmarshal(text, &r) != nil || r == nil {
		return nil, damaged
	}
	var files []Placed
	for _, p := range sortedKeys(r.Files) {
		f := r.Files[p]
		if f == nil {
			return nil, damaged
		}
		files = append(files, Placed{Path: f.Path, Resolved: p, Saved: r.savedPath(p), Secret: f.Secret, Gone: f.Gone})
	}
	return files, nil
}

// WithoutFiles returns the text of a record without the files at the resolved paths. Fields of later releases stay.
func WithoutFiles(text []byte, resolved map[string]bool) ([]byte, error) {
	var fields, files map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil || fields["files"] != nil && json.Unmarshal(fields["files"], &files) != nil {
		return nil, fmt.Errorf("%s is damaged", recordFile)
	}
	count := len(files)
	maps.DeleteFunc(files, func(p string, _ json.RawMessage) bool { return resolved[p] })
	if len(files) == count {
		return text, nil
	}
	rest, err := json.Marshal(files)
	if err != nil {
		return nil, err
	}
	fields["files"] = rest
	return json.Marshal(fields)
}
