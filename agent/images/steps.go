package images

import (
	"bytes"
	"encoding/gob"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/zeebo/blake3"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/inventory"
)

// step is a slow part of a build, such as the build of an initrd. Its result depends only on its settings, on what it reads
// from the image directory, and on this program. So the head keeps the last result of each step of an osimage, with these inputs.
type step struct {
	name     string // for example "small initrd"
	settings []setting
	run      func(*inputs.Recorder) (stepResult, error)
}

// setting is an input that does not come from the image directory. Name completes the sentence "... has changed".
type setting struct{ Name, Value string }

type stepResult struct {
	Artifact inventory.Artifact // the result is kept as long as this artifact
	Findings []string
}

// stepNote is the stored result of a step.
type stepNote struct {
	Program  string
	Settings []setting
	Inputs   inputs.Record
	Result   stepResult
	Stored   string // hashFile of the artifact, which is several times faster than its SHA-256
}

// program returns a hash of the running program. Two builds can have the same version.
var program = sync.OnceValues(func() (string, error) { return hashFile("/proc/self/exe") })

func hashFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := blake3.New()
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), err
}

func (p *builder) subject(s step) string { return p.osimage.Name + "/" + s.name }

// keptResult returns the last result of a step if it is still valid. Otherwise the reason tells what has changed. The reason is
// "" if the head has no result, or if the user wants a rebuild.
func (p *builder) keptResult(s step) (kept *stepResult, reason string) {
	var last stepNote
	stored := artifact.NotesOf(p.store).Load(p.subject(s))
	if p.rebuild || gob.NewDecoder(bytes.NewReader(stored)).Decode(&last) != nil {
		return nil, ""
	}
	if self, err := program(); err != nil || self != last.Program {
		return nil, ""
	}
	for i, now := range s.settings {
		if i >= len(last.Settings) || now != last.Settings[i] {
			return nil, now.Name + " has changed"
		}
	}
	if change := last.Inputs.Change(p.osimage.Path); change != "" {
		return nil, change
	}
	if sum, err := hashFile(p.store.Path(last.Result.Artifact.SHA256)); err != nil || sum != last.Stored {
		return nil, "the stored file is damaged"
	}
	return &last.Result, ""
}

// quietResult returns the kept or the new result of a step, without telling the user which.
func (p *builder) quietResult(s step) (stepResult, error) {
	if kept, _ := p.keptResult(s); kept != nil {
		return *kept, nil
	}
	return p.runStep(s, func(int64) {})
}

// runStep runs a step, and keeps its result. progress receives the size of each file that the step reads.
func (p *builder) runStep(s step, progress func(bytes int64)) (stepResult, error) {
	recorder := inputs.NewRecorder(p.osimage.Path, progress)
	self, err := program()
	recorder.Doubt(err)
	result, err := s.run(recorder)
	if err != nil {
		return result, err
	}
	note := stepNote{Program: self, Settings: s.settings, Inputs: recorder.Finish(), Result: result}
	if note.Stored, err = hashFile(p.store.Path(result.Artifact.SHA256)); err != nil {
		return result, err
	}
	var stored bytes.Buffer
	if err := gob.NewEncoder(&stored).Encode(note); err != nil {
		return result, fmt.Errorf("record the inputs of the %s: %w", s.name, err)
	}
	artifact.NotesOf(p.store).Save(p.subject(s), result.Artifact.SHA256, stored.Bytes())
	return result, nil
}
