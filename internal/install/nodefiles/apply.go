package nodefiles

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clustervision/luna/internal/install/plan"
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
}

// Result is the result of [Apply]. It contains no secrets.
type Result struct {
	Changes []Change
	// Problems name the parts of the Setup that the node does not have, and the reload commands that have failed.
	Problems []string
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
	setup    plan.Setup
	record   *record
	login    login
	tables   tables          // with the accounts of the setup
	users    []user          // of the setup, without the refused ones
	placed   map[string]bool // the resolved paths of the files of the setup
	nsswitch *string         // see hasDirectory
	failed   map[string]bool // the resolved paths of files that could not be written
}

// Apply gives a node the files and accounts of a setup, and takes back those of earlier setups. A fault of one file or account is
// a problem in the result. An error means that Apply has stopped: the next call continues the work.
func Apply(sys System, setup plan.Setup, o Options) (Result, error) {
	if o.DryRun {
		sys = dryRun{sys, map[string]Put{}}
	}
	r := &run{Options: o, setup: setup, placed: map[string]bool{}, failed: map[string]bool{}}
	r.disk = &disk{sys: sys, known: map[string]Info{}, targets: map[string]string{}, guard: r.login.guard}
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
	r.prefetch(paths, false)
	if r.record, err = readRecord(r.disk); err != nil {
		return Result{}, err
	}
	r.login = findLogin(r)
	if r.lost != nil {
		return Result{}, r.lost
	}
	for _, step := range []func(){r.mergeAccounts, r.removeFiles, r.leaveHomes, r.makeHomes, r.writeFiles, r.mergeKeys, r.login.report, func() { checkShells(r) }, r.reload, r.finish} {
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

// finish removes what Luna no longer needs, and writes the record.
func (r *run) finish() {
	r.prune(func(string) bool { return true })
	r.save()
	if r.record.stored == "" {
		_ = r.remove(r.record.dir) // may have files of others
	}
}

func (r *run) changed(c Change) { r.Changes = append(r.Changes, c) }

// problem records a problem, unless the problem is only the result of a failed System.
func (r *run) problem(format string, args ...any) {
	if r.lost == nil {
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
	}
}

// reload runs each due reload command once.
func (r *run) reload() {
	if r.Reload == nil {
		return
	}
	due := map[string][]*fileRecord{}
	var commands []string
	for _, p := range sortedKeys(r.record.Files) {
		if f := r.record.Files[p]; f.Pending && !r.failed[p] {
			if due[f.Reload] == nil {
				commands = append(commands, f.Reload)
			}
			due[f.Reload] = append(due[f.Reload], f)
		}
	}
	for _, command := range commands {
		var output string
		var err error
		if !r.DryRun {
			output, err = r.Reload(command)
		}
		if r.check(err) != nil && r.lost != nil {
			r.lost = fmt.Errorf("reload `%s`: %w", command, r.lost)
			return
		}
		if err == nil {
			r.changed(Change{Action: Run, Type: "reload", Name: command})
		} else if output == "" || slices.ContainsFunc(due[command], func(f *fileRecord) bool { return f.Secret }) {
			r.problem("reload `%s`: %v", command, err) // a program may print the line that it cannot read
		} else {
			r.problem("reload `%s`: %v: %s", command, err, output)
		}
		for _, f := range due[command] {
			f.Pending = err != nil && !f.Gone // nobody could correct the command of a deleted file
		}
	}
}
