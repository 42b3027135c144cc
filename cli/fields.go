package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// fieldChanges has the fields that a command sets. The keys are the field names in documents.
type fieldChanges struct {
	api.Edit
	object  string
	fields  map[string]any
	options []string // the options for lists and long texts, as KEY=VALUE
	edits   bool     // the command can open long texts in an editor
	texts   []string // fields to edit as text
	editor  editor
	// networks has the networks in INTERFACE=NETWORK, by interface.
	networks map[string][]string
	warnings []string
	stdin    io.Reader // for KEY=@-
}

// address removes a '+' after an address. The '+' increments the address for each further object.
func (ch *fieldChanges) address(text string) string {
	first, increment := strings.CutSuffix(text, "+")
	ch.Increment = ch.Increment || increment
	return first
}

// edit lets the user edit the text that the options select. Only one text can be selected.
func (ch *fieldChanges) edit(ctx context.Context, s *session) error {
	switch {
	case len(ch.texts) > 1:
		return refusef(ch.object, s.name, "Only one element can be edited")
	case len(ch.texts) == 0 && ch.editor.clear && !s.given("edit"):
		return usagef("argument --clear: it needs the text to erase, such as --comment")
	case len(ch.texts) == 0:
		return nil
	}
	name := ch.texts[0]
	before, err := currentText(ctx, s, ch.object, name)
	if err != nil {
		return err
	}
	text, err := ch.editor.edit(ctx, s, before, name)
	ch.fields[name] = text
	if text == "" && !strings.HasSuffix(name, "script") || ch.editor.clear {
		ch.fields[name] = nil
	}
	return err
}

// currentText returns the text of a field of the first object in the arguments.
func currentText(ctx context.Context, s *session, object, field string) (string, error) {
	name := s.name
	if object == "node" {
		nodes, err := s.NodesNamed(ctx, s.name)
		if err != nil {
			return "", err
		}
		name = nodes[0].Name
	} else if names, err := inventory.ExpandNames(object, s.name); err == nil {
		name = names[0]
	}
	d, err := s.ExportObject(ctx, object, name)
	if err != nil {
		return "", err
	}
	text, _ := fieldsIn(d, object, name)[field].(string)
	return text, nil
}

// fieldsIn returns the fields of an object in a document.
func fieldsIn(d inventory.Document, object, name string) map[string]any {
	sections := view.JSONFields(d)
	if object == "cluster" {
		fields, _ := sections[object].(map[string]any)
		return fields
	}
	objects, _ := sections[inventory.SectionOf(object)].(map[string]any)
	fields, _ := objects[name].(map[string]any)
	return fields
}

// editCommand completes an "add" or "set" command. The command gets an option for each field of
// the object, without the fields in except. translate converts all further options to fields.
func (a *app) editCommand(c *cobra.Command, object, except string, translate func(ctx context.Context, s *session, ch *fieldChanges) error) *cobra.Command {
	adds := c.Name() == "add"
	ch := &fieldChanges{object: object, fields: map[string]any{}, edits: !adds}
	ch.declare(c, strings.Fields(except)...)
	switch {
	case adds:
		takesName(c, "name of the "+object+", or a hostlist", object != "node")
	case object != "cluster":
		named(c)
	default:
		c.Args = noArgs
	}
	withAssignments(c, ch, a.do(func(ctx context.Context, s *session) error {
		if !adds {
			if err := ch.edit(ctx, s); err != nil {
				return err
			}
		}
		if translate != nil {
			if err := translate(ctx, s, ch); err != nil {
				return err
			}
		}
		if len(ch.fields) == 0 && s.cmd.Name() == "set" {
			return usagef("the following arguments are required: KEY=VALUE")
		}
		send := s.Change
		if adds {
			send = s.Add
		}
		w, err := ch.send(ctx, s, send)
		if err == nil && w.Entry == 0 && !s.DryRun {
			s.hint("no difference")
		}
		if err = s.done(w, err); err == nil && adds && object == "node" && !s.DryRun && !(terminal.Is(s.stdout()) && terminal.Is(s.cmd.ErrOrStderr())) {
			return view.WriteText(s.stdout(), strings.Join(w.Names, "\n")) // on a terminal the summary names the nodes
		}
		return err
	}))
	return c
}

// deleteCommand returns the command that deletes objects of a type.
func deleteCommand(a *app, object string) *cobra.Command {
	c := named(&cobra.Command{
		Use:     "delete NAME",
		Short:   "Delete " + inventory.SectionOf(object) + " that are not in use",
		Long:    "Delete " + inventory.SectionOf(object) + ". NAME can be a hostlist.\nIf one of the " + inventory.SectionOf(object) + " is in use, nothing is deleted.",
		Example: "  luna " + object + " delete old",
		RunE: a.do(func(ctx context.Context, s *session) error {
			return s.done(s.Delete(ctx, object, s.name))
		}),
	})
	switch object {
	case "node":
		c.Short, c.Example = "Delete nodes", "  luna node delete node[001-003]\n  luna node delete @old"
		c.Long = c.Short + ". If one node cannot be deleted, nothing is deleted.\n"
		annotate(c, annotationSelects, "yes")
	case "osimage":
		c.Long += " Their directories are not deleted."
	}
	return c
}

func renameCommand(a *app, object string) *cobra.Command {
	var to string
	c := named(&cobra.Command{
		Use:     "rename NAME NEW",
		Short:   "Rename the " + object + "; references stay valid",
		Example: "  luna " + object + " rename old new",
	})
	if object == "account" {
		c.Short = "Rename the account; members, primary groups and owners follow its uid and gid"
	}
	c.RunE = a.do(ofOneObject(object, func(ctx context.Context, s *session) error {
		if to == "" {
			return usagef("the following arguments are required: --newname")
		}
		if err := input.CheckUTF8(to, "the name %q", to); err != nil {
			return err
		}
		return s.done(s.Rename(ctx, inventory.Rename{Object: object, Name: s.name, NewName: to}))
	}))
	c.Flags().StringVar(&to, "newname", "", "NEW as an option")
	return secondArgument(c, "newname")
}

// secondArgument lets a command take the value of an option as the argument after NAME.
func secondArgument(c *cobra.Command, option string) *cobra.Command {
	check, run := c.Args, c.RunE
	c.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) < 2 || cmd.Flags().Changed(option) {
			return check(cmd, args)
		}
		if err := noArgs(cmd, args[2:]); err != nil {
			return fmt.Errorf("%w (change settings afterwards, with luna %s set)", err, nounOf(cmd))
		}
		return cmd.Flags().Set(option, args[1])
	}
	c.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, args[:min(1, len(args))]) }
	return c
}

// splitAssignments separates the arguments KEY=VALUE from the others.
func splitAssignments(args []string) (names, assignments []string) {
	for _, arg := range args {
		if strings.Contains(arg, "=") {
			assignments = append(assignments, arg)
		} else {
			names = append(names, arg)
		}
	}
	return names, assignments
}

// split is like splitAssignments, but the prefix of a new network needs no key.
func (ch *fieldChanges) split(args []string) (names, assignments []string) {
	names, assignments = splitAssignments(args)
	addsNetwork := ch.object == "network" && !ch.edits
	if addsNetwork && len(names) == 2 && strings.Contains(names[1], "/") {
		return names[:1], append(assignments, "network="+names[1])
	}
	return names, assignments
}

// withAssignments makes a command accept arguments KEY=VALUE that set fields.
func withAssignments(c *cobra.Command, ch *fieldChanges, run func(*cobra.Command, []string) error) {
	annotate(c, annotationKeys, ch.object)
	check := c.Args
	c.Args = func(cmd *cobra.Command, args []string) error {
		wantsHelp := slices.Equal(args, []string{"help"}) && cmd.Flags().NFlag() == 0
		if wantsHelp && cmd.Name() == "add" {
			return errors.New("--help prints the help, and --name help adds an object with this name")
		}
		names, assignments := ch.split(args)
		if len(assignments)+len(ch.options) > 0 { // assignments can replace required options, so the command checks the fields
			cmd.Flags().VisitAll(func(f *pflag.Flag) { delete(f.Annotations, cobra.BashCompOneRequiredFlag) })
		}
		return check(cmd, names)
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		names, assignments := ch.split(args)
		ch.stdin = cmd.InOrStdin()
		for _, text := range slices.Concat(ch.options, assignments) {
			if err := ch.assign(text); err != nil {
				return err
			}
		}
		return run(cmd, names)
	}
}

// extend adds words to a list of the request, such as tags+.
func (ch *fieldChanges) extend(key string, words []string) {
	if earlier, _ := ch.fields[key].([]string); len(words) > 0 {
		ch.fields[key] = append(earlier, words...)
	}
}
