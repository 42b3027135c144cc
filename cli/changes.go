package cli

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// tellChanges prints the changes of the command on stderr. Every command calls tellChanges at its
// end. Warnings about losses of other objects are always printed, because the logs of scripts need
// them. The summary and the undo command are printed only on terminals, because successful changes
// of Luna 1.2 print nothing. A dry run has the same warnings, and shows the difference instead of the summary.
func (s *session) tellChanges() {
	s.tellWarnings()
	if s.DryRun {
		return
	}
	s.tellSync()
	if !terminal.Is(s.cmd.ErrOrStderr()) {
		return
	}
	for _, w := range s.wrote {
		if w.Entry != 0 && w.Summary != "" {
			s.note("%s", w.Summary)
		}
		if w.Undoable {
			s.note("`luna undo %d` reverts this", w.Entry)
		}
	}
}

// tellSync says what remains to be done if the command has changed files or accounts.
func (s *session) tellSync() {
	if slices.ContainsFunc(s.wrote, func(w api.Written) bool { return w.Draft }) {
		notices(s, []string{"this is a draft: booting nodes get it after a sync, or after `luna file promote`"})
	}
	var selections []string
	for _, w := range s.wrote {
		if w.Sync != "" && !slices.Contains(selections, w.Sync) {
			selections = append(selections, w.Sync)
		}
	}
	if selections == nil {
		return
	}
	selection := strings.Join(selections, ",")
	if strings.ContainsAny(selection, "[*") {
		selection = "'" + selection + "'"
	}
	notices(s, []string{"running nodes get this change with: luna node sync " + selection})
}

// newest is an alias for the ID of the newest change.
const newest = "last"

// changeID returns the ID in the arguments, or the ID of the newest change that a person has caused.
func (s *session) changeID(ctx context.Context) (uint64, error) {
	if s.name != "" && s.name != newest {
		id, err := strconv.ParseUint(s.name, 10, 64)
		if err != nil || id == 0 {
			return 0, inventory.Errorf(inventory.KindInvalid, "log", s.name, "'%s' is not the ID of a change: luna log lists them", s.name)
		}
		return id, nil
	}
	isCaused := func(e api.Entry) bool { return !e.Automatic && e.Verb != inventory.PromotedByCanary } // after a sync, people mean their edit
	entries, err := s.Log(ctx, "", "", 1)
	if err == nil && len(entries) > 0 && !isCaused(entries[0]) {
		entries, err = s.Log(ctx, "", "", 0)
	}
	if err != nil {
		return 0, err
	}
	i := slices.IndexFunc(entries, isCaused)
	if i < 0 {
		return 0, refusef("log", "", "the log has no change yet that a person has made")
	}
	if i > 0 {
		s.note("skipped %s that Luna has made itself: see `luna log`", plural.Count(i, "newer change", "newer changes"))
	}
	return entries[i].ID, nil
}

// showChanges prints the differences. Without differences showChanges prints a note on stderr.
func (s *session) showChanges(format string, changes []api.Change) error {
	switch {
	case format == view.FormatJSON || format == view.FormatYAML:
		return writeDocument(s.stdout(), format, nonNil(changes))
	case len(changes) == 0:
		s.note("no difference")
		return nil
	}
	return view.PrintChanges(s.stdout(), changes, terminal.Is(s.stdout()) && os.Getenv("NO_COLOR") == "")
}

// tellWarnings prints the warnings of the changes so far, unless they are already printed.
func (s *session) tellWarnings() {
	for _, w := range s.wrote {
		for _, text := range w.Warnings {
			if !slices.Contains(s.told, text) && !s.transport().warnings.hasText(text) {
				s.warn("%s", text)
				s.told = append(s.told, text)
			}
		}
	}
}
