package nodefiles

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// Options are the options of [Apply].
type Options struct {
	// DryRun only reports the changes.
	DryRun bool
	// Diff, if not nil, returns the difference of two contents of a file. It never gets a secret.
	Diff func(old, wanted []byte) string
	// Reload runs a reload command. After a failure it returns the last output. Nil: the node does not run yet.
	Reload func(command string) (output string, _ error)
	// LoginKey, if not "", is the public key with which the caller has logged in as root: the type, a blank, and the key in base64.
	// Apply leaves out the changes after which the key would not work, and reports them.
	LoginKey string
	// Installed means that the installer has finished. Apply keeps the lines that the installer has added to files.
	Installed bool
	// Held has the reload commands that must not run, each with the path of a failed file.
	Held map[string]string
	// Due has the paths of the files whose reload commands run even if the node already has these files.
	Due map[string]bool
}

// Result is the result of [Apply]. It contains no secrets.
type Result struct {
	Changes []Change
	// Problems name the parts of the Setup that the node does not have, and the reload commands that have failed.
	Problems []string
	// Topics has the kind and the subject for each entry of Problems.
	Topics []problem.Topic
	// Notes name the parts of the Setup that Luna leaves out on purpose, or that have no effect.
	Notes []string
}

// Change is a change of a node.
type Change struct {
	Action string // Add, Update, Remove, Restore or Run
	Type   string // file, user, group, home, keys or reload
	Name   string // a path, the name of an account, or a command
	Detail string // the attributes that differ
	Diff   string // see Options.Diff
}

// The actions of changes.
const (
	Add     = "add"
	Update  = "change"
	Remove  = "remove"
	Restore = "restore" // the file of the image comes back
	Run     = "run"
)

// run is one call of Apply.
type run struct {
	Options
	Result
	*disk
	setup   plan.Setup
	record  *record
	login   login
	tables  tables              // with the accounts of the setup
	users   []user              // of the setup, without the refused ones
	placed  map[string]bool     // the resolved paths of the files of the setup
	refused map[string]error    // accounts, by name
	keys    map[string][]string // of the users, by resolved key file
	held    map[string]string   // see Options.Held
	links   map[string]string   // see planLinks
	queue   []queued

	hasDirectory func() bool // the node also gets users from a directory service
	mountPoints  func() mountPoints
}

// Apply gives a node the files and accounts of a setup, and takes back those of earlier setups. A fault of one file or account is
// a problem in the result. An error means that Apply has stopped: the next call continues the work.
func Apply(sys System, setup plan.Setup, o Options) (Result, error) {
	previewer, _ := sys.(Previewer)
	if o.DryRun {
		sys = dryRun{sys, map[string]Put{}}
	}
	r := &run{Options: o, setup: setup, placed: map[string]bool{}, refused: map[string]error{}, keys: map[string][]string{}}
	r.hasDirectory = sync.OnceValue(func() bool { return hasDirectory(r) })
	r.disk = &disk{sys: sys, previewer: previewer, known: map[string]Info{}, targets: map[string]string{}, made: map[string]bool{}, guard: r.login.guard}
	var err error
	if r.mounts, err = sys.Mounts(); err != nil {
		return Result{}, fmt.Errorf("list the file systems: %w", err)
	}
	paths := append([]string{recordFile}, tablePaths[:]...)
	for _, f := range setup.Files {
		paths = append(paths, f.Path)
	}
	if o.LoginKey != "" {
		paths = append(paths, "/root"+keyFile) // the usual place
	}
	r.prefetch(nil, paths, false)
	if r.record, err = readRecord(r.disk); err != nil {
		return Result{}, err
	}
	r.held = heldAtStart(r)
	r.login = findLogin(r)
	if r.lost != nil {
		return Result{}, r.lost
	}
	h := homes{r}
	steps := []func(){
		r.planLinks, merger{r}.mergeAccounts, r.removeFiles,
		r.planLinks, // a removed link may have been in the path of another link
		h.locateAll, h.leave, r.clearPlaces, h.make, r.writeFiles, h.mergeKeys, r.flush,
		r.login.report, h.checkShells,
		func() { r.prune(func(string) bool { return true }) }, // before a reload command can mount a file system
		r.reload, r.finish,
	}
	for _, step := range steps {
		step()
		if r.lost != nil {
			break
		}
	}
	return r.Result, r.lost
}

// save writes the record. Without the record a later run could not take a change back, so a failure stops the run.
func (r *run) save() {
	if err := r.record.write(r.disk); err != nil {
		r.lost = cmp.Or(r.lost, fmt.Errorf("write %s: %w", recordFile, err))
	}
}

// finish writes the record, or removes its directory.
func (r *run) finish() {
	r.save()
	r.record.removeUnusedCopies(r.disk)
	if r.record.stored == "" {
		_ = r.remove(r.record.dir) // may have files of others
	}
}

func (r *run) changed(c Change) { r.Changes = append(r.Changes, c) }

// problem records a problem, unless the problem is only the result of a failed System.
func (r *run) problem(kind problem.Kind, subject, format string, args ...any) {
	if r.lost == nil {
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
		r.Topics = append(r.Topics, problem.Topic{Kind: kind, Subject: subject})
	}
}
