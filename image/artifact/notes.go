package artifact

import (
	"os"
	"path/filepath"
	"strings"
)

// Notes is a cache for facts about the artifacts of a store, such as the inputs of an initrd. Each subject has one note, which
// ends with its artifact. A note only saves time, so errors and power failures do no harm.
type Notes struct{ files indexes }

// NotesOf returns the notes of a store.
func NotesOf(s *Store) Notes {
	return Notes{indexes{filepath.Join(s.indexes.dir, "notes"), s}}
}

// Save replaces the note of a subject with a note about the artifact sum.
func (n Notes) Save(subject, sum string, note []byte) {
	for _, f := range n.of(subject) {
		_ = os.Remove(f.path)
	}
	n.files.write(subject, sum, note)
}

// Load returns the note of a subject, or nil if it is missing, damaged or from another program.
func (n Notes) Load(subject string) []byte {
	files := n.of(subject)
	if len(files) != 1 {
		return nil
	}
	return files[0].read()
}

func (n Notes) of(subject string) (files []indexFile) {
	for _, f := range n.files.prune() {
		if strings.HasSuffix(f.path, indexOwner(subject)) {
			files = append(files, f)
		}
	}
	return files
}
