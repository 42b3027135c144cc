package inputs

import (
	"sync"

	"golang.org/x/sys/unix"
)

// Recorder notes the inputs of one build. The build must call Lookup or List before it reads. A Recorder is safe for
// concurrent use.
type Recorder struct {
	imageDir string
	progress func(bytes int64)

	mu      sync.Mutex
	record  Record
	changed map[string]unix.Timespec // change times of the regular files
}

// NewRecorder returns a Recorder that passes the size of each new input to progress.
func NewRecorder(imageDir string, progress func(bytes int64)) *Recorder {
	r := &Recorder{
		imageDir: imageDir, progress: progress, changed: map[string]unix.Timespec{},
		record: Record{Files: map[string]File{}, Lists: map[string][]string{}},
	}
	r.doubt(checkMounts(imageDir))
	return r
}

// Lookup notes a file of any type, or its absence.
func (r *Recorder) Lookup(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.record.Files[name]; known {
		return
	}
	f, changed, err := readFile(r.imageDir, name)
	r.doubt(err)
	r.record.Files[name] = f
	if f.Mode&unix.S_IFMT == unix.S_IFREG {
		r.changed[name] = changed
		r.progress(f.Size)
	}
}

// List notes the names in a directory.
func (r *Recorder) List(dir string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.record.Lists[dir]; known {
		return
	}
	names, err := readNames(r.imageDir, dir)
	r.doubt(err)
	r.record.Lists[dir] = names
}

// Doubt notes why the build has inputs that the Recorder does not know.
func (r *Recorder) Doubt(reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.doubt(reason)
}

func (r *Recorder) doubt(reason error) {
	if reason != nil && r.record.Doubt == "" {
		r.record.Doubt = reason.Error()
	}
}

// Complete reports whether the Recorder knows all inputs so far.
func (r *Recorder) Complete() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.record.Doubt == ""
}

// Finish returns the record after the build. If an input has changed meanwhile, the build may have read either state, so
// the record fits no image directory.
func (r *Recorder) Finish() Record {
	const unstable = "the image directory has changed during the last build"
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.record.Doubt != "" {
		return Record{Doubt: "the last build was not recorded (" + r.record.Doubt + ")"}
	}
	if r.record.Change(r.imageDir) != "" {
		return Record{Doubt: unstable}
	}
	for name, changed := range r.changed { // shows a change that was taken back
		var st unix.Stat_t
		if unix.Lstat(r.imageDir+name, &st) != nil || st.Ctim != changed {
			return Record{Doubt: unstable}
		}
	}
	return r.record
}
