package nodefiles

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clustervision/luna/plan/problem"
)

// heldAtStart returns the reload commands of the templates that have failed.
func heldAtStart(r *run) map[string]string {
	held := map[string]string{}
	for _, p := range sortedKeys(r.record.Files) {
		if f := r.record.Files[p]; slices.Contains(r.setup.Unrendered, f.Path) {
			held[f.Reload] = f.Path
		}
	}
	maps.Copy(held, r.Held)
	return held
}

// checkHeld returns an error if the files of a reload command must stay as they are. A running service could not start again with
// only a part of its new files.
func checkHeld(r *run, command string) error {
	if r.Reload == nil || command == "" || r.held[command] == "" {
		return nil
	}
	return fmt.Errorf("the change waits for %s, which has the same reload command", r.held[command])
}

// reload runs each due reload command once. A command waits until the node has all its files: a service must not load a new
// certificate without its key.
func (r *run) reload() {
	if r.Reload == nil {
		return
	}
	due := map[string][]*fileRecord{}
	var commands []string
	for _, p := range sortedKeys(r.record.Files) {
		f := r.record.Files[p]
		if !f.Pending {
			continue
		}
		if due[f.Reload] == nil {
			commands = append(commands, f.Reload)
		}
		due[f.Reload] = append(due[f.Reload], f)
	}
	for _, command := range commands {
		if file := r.held[command]; file != "" {
			r.problem(problem.Reload, command, "reload `%s` has not run, because file %s has failed: correct the file, and sync again", command, file)
			continue
		}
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
			r.problem(problem.Reload, command, "reload `%s`: %v", command, err) // a program may print the line that it cannot read
		} else {
			r.problem(problem.Reload, command, "reload `%s`: %v: %s", command, err, output)
		}
		for _, f := range due[command] {
			f.Pending = err != nil && !f.Gone // nobody could correct the command of a deleted file
		}
	}
}
