package cli

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// loggedTypes are the types of objects in the log.
var loggedTypes = []string{"cluster", "network", "osimage", "version", "bmcsetup", "netboot", "group", "switch", "otherdev", "node", "account", "file", "head", "credential"}

func logCommand(a *app) *cobra.Command {
	var out output
	var limit int
	var differences bool
	c := &cobra.Command{
		Use:         "log [TYPE | TYPE/NAME | NAME]",
		Annotations: arguments(takesLogSubject),
		Short:       "List the changes of the inventory, the newest first",
		Long: `List the changes of the inventory with user, origin and time, the newest first.
Without an argument, all changes are listed. TYPE selects the objects of a type,
TYPE/NAME one object, and NAME all objects with this name. --diff also prints the
changed fields. Luna keeps the last 10,000 changes. The changed fields of older
entries may be deleted earlier.`,
		Example: `  luna log
  luna log node/node001 --diff
  luna log group -n 5`,
		Args: optionalArgument,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if limit < 0 {
				return usagef("argument --limit/-n: it cannot be less than 0")
			}
			object, name, err := parseLogArgument(s.name)
			if err != nil {
				return err
			}
			if node, err := s.nodeName(ctx, name); err == nil && object == "" {
				name = node
			}
			entries, err := s.Log(ctx, object, name, limit)
			if err != nil {
				return err
			}
			if len(entries) == 0 && name != "" {
				s.hint("the log has no change of an object named '%s': `luna log` lists all changes, and `luna events` takes a selection of nodes", name)
			}
			if differences {
				return printDifferences(ctx, s, &out, entries)
			}
			if len(entries) > 0 && out.isPlain() {
				defer s.hint("`luna diff ID` shows the old and the new values of a change")
			}
			return out.print(s.stdout(), nonNil(entries), func() *view.Table { return view.LogTable(entries) })
		}),
	}
	out.list(c)
	c.Flags().IntVarP(&limit, "limit", "n", 50, "maximum number of changes; 0 for all")
	c.Flags().BoolVar(&differences, "diff", false, "show the changed fields")
	return c
}

// parseLogArgument splits the argument of luna log: TYPE, TYPE/NAME or NAME.
func parseLogArgument(s string) (object, name string, err error) {
	object, name, both := strings.Cut(s, "/")
	if both && (object == "" || strings.HasSuffix(object, ":")) {
		return "file", s, nil
	}
	if object == "file" && both && !strings.Contains(name, ":/") {
		name = path.Join("/", name)
	}
	if !both && !slices.Contains(loggedTypes, object) {
		return "", object, nil
	}
	if !slices.Contains(loggedTypes, object) {
		return "", "", inventory.Errorf(inventory.KindInvalid, "log", s, "'%s' is not a type of object: choose from %s", object, strings.Join(loggedTypes, ", "))
	}
	return object, name, nil
}

// printDifferences prints each log entry together with the changes.
func printDifferences(ctx context.Context, s *session, out *output, entries []api.Entry) error {
	for i := range entries {
		e, err := s.Entry(ctx, entries[i].ID, false)
		if err != nil {
			return err
		}
		entries[i] = e
		if !out.isTable() {
			continue
		}
		fmt.Fprintf(s.stdout(), "entry %d, %s, %s from %s: %s\n", e.ID, view.LocalTime(e.At),
			terminal.Printable(cmp.Or(e.By, "-")), terminal.Printable(cmp.Or(e.From, "-")), view.InWords(e))
		if e.Forgotten {
			fmt.Fprintf(s.stdout(), "(what it changed is not kept any more: %s)\n", strings.Join(e.Objects, ", "))
		} else if err := s.showChanges(view.FormatTable, e.Changes); err != nil {
			return err
		}
		fmt.Fprintln(s.stdout())
	}
	if out.isTable() {
		return nil
	}
	return out.print(s.stdout(), nonNil(entries), nil)
}

func undoCommand(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "undo [ID]",
		Short: "Revert a change",
		Long: `Revert the change with this ID in luna log. Without an ID, revert the newest change
that a person has caused, and skip those that Luna has made itself.
An undo is also a change, so a second luna undo reverts the undo. To go further back, run
luna undo ID for each earlier change, the newest first. An undo is refused if a later change affected the same data: undo the
later change first.

A deleted osimage is restored with its versions, so nodes can boot the osimage
at once. The heads keep these versions for seven days, or until the heads need the
disk space.`,
		Example: `  luna undo
  luna undo 17 --dry-run`,
		Args: optionalArgument,
		RunE: a.do(func(ctx context.Context, s *session) error {
			id, err := s.changeID(ctx)
			if err != nil {
				return err
			}
			e, err := s.Entry(ctx, id, false)
			if err != nil {
				return err
			}
			w, err := s.Undo(ctx, id)
			if err != nil {
				return err
			}
			defer explainUndo(ctx, s, e)
			switch {
			case s.DryRun:
				s.notice(w)
				return s.showChanges(out.format, w.Changes)
			case !out.isTable():
				return out.print(s.stdout(), w, nil)
			}
			if !terminal.Is(s.stdout()) { // on a terminal, the summary has the ID
				fmt.Fprintln(s.stdout(), w.Entry)
			}
			s.note("reverted %s", view.Described(e))
			return nil
		}),
	}
	out.list(c)
	return c
}

// explainUndo says how to go further back, because people expect that from a repeated luna undo. e is the reverted entry.
func explainUndo(ctx context.Context, s *session, e api.Entry) {
	const searched = 100
	if s.name != "" && e.Verb != undoVerb {
		return
	}
	further := "to go further back, use `luna undo ID` with an ID from `luna log`"
	entries, _ := s.Log(ctx, "", "", searched) // only for the hint
	isEarlier := func(o api.Entry) bool { return o.ID < e.ID && o.UndoneBy == 0 && !o.Automatic && !reverts(o, entries) }
	if i := slices.IndexFunc(entries, isEarlier); i >= 0 {
		if _, err := s.dry().Undo(ctx, entries[i].ID); err == nil {
			further += "; the one before is " + view.Described(entries[i])
		}
	}
	if e.Verb != undoVerb {
		s.hint("%s", further)
		return
	}
	s.note("change %d was itself an undo, so this command reverts an undo", e.ID)
	s.note("%s", further)
}

const undoVerb = "undo"

// reverts reports whether an entry takes a change back. The undo of an undo makes the change again.
func reverts(e api.Entry, log []api.Entry) bool {
	if e.Verb != undoVerb {
		return false
	}
	i := slices.IndexFunc(log, func(o api.Entry) bool { return o.UndoneBy == e.ID })
	return i < 0 || !reverts(log[i], log)
}
