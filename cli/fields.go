package cli

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/internal/input"
	"github.com/clustervision/luna/cli/internal/syntax12"
	"github.com/clustervision/luna/cli/internal/terminal"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/inventory"
)

// fieldChanges has the fields that a command sets. The keys are the field names in documents.
type fieldChanges struct {
	api.Edit
	object string
	fields map[string]any
	texts  []string // fields to edit as text
	editor editor
	// networks has the networks in INTERFACE=NETWORK, by interface.
	networks map[string][]string
	warnings []string
	stdin    io.Reader // for KEY=@-
}

// fieldOption is an option that sets a field.
type fieldOption struct {
	changes *fieldChanges
	field   inventory.Field
}

func (fieldOption) String() string { return "" }

func (o fieldOption) Type() string {
	if o.field.Choices != nil {
		return strings.Join(o.field.Choices, "|")
	}
	return map[string]string{"yes or no": "y|n", "number": "int"}[o.field.Kind()]
}

// Set stores the value. The head checks the value, but a malformed number or boolean is a usage
// error.
func (o fieldOption) Set(text string) error {
	if err := input.CheckUTF8(text, "the value"); err != nil {
		return err
	}
	if o.field.Type == reflect.TypeFor[netip.Addr]() {
		text = o.changes.address(text)
	}
	value, err := o.field.Parse(text)
	o.changes.fields[o.field.Name] = value
	return err
}

// address removes a '+' after an address. The '+' increments the address for each further object.
func (ch *fieldChanges) address(text string) string {
	first, increment := strings.CutSuffix(text, "+")
	ch.Increment = ch.Increment || increment
	return first
}

// declare adds an option for each field, without the fields in except and fields that are objects
// or lists.
func (ch *fieldChanges) declare(c *cobra.Command, except ...string) {
	f := c.Flags()
	known := map[string]string{}
	for _, option := range strings.Fields(syntax12.Options[ch.object]) {
		name, letter, _ := strings.Cut(option, ":")
		known[name] = letter
	}
	for _, field := range inventory.FieldsOf(ch.object) {
		letter, old := known[field.Name]
		kind := field.Kind()
		long := field.Text == "long"
		if kind == "object" || kind == "list" || slices.Contains(except, field.Name) || long && c.Name() == "add" {
			continue
		}
		switch {
		case long:
			f.BoolP(field.Name, letter, false, "edit the "+field.Doc)
		case field.Optional() && c.Name() == "change":
			f.VarP(fieldOption{ch, field}, field.Name, letter, field.Doc+"; '' unsets the field")
		default:
			f.VarP(fieldOption{ch, field}, field.Name, letter, field.Doc)
		}
		if !old {
			syntax12.Modern(c, field.Name)
		}
	}
	if c.Name() == "change" {
		ch.editor.declare(c)
	}
}

// edit lets the user edit the text that the options select. Only one text can be selected.
func (ch *fieldChanges) edit(ctx context.Context, s *session) error {
	for _, field := range inventory.FieldsOf(ch.object) {
		if on, err := s.cmd.Flags().GetBool(field.Name); err == nil && on && field.Text == "long" {
			ch.texts = append(ch.texts, field.Name)
		}
	}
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

// editCommand completes an "add" or "change" command. The command gets an option for each field of
// the object, without the fields in except. translate converts all further options to fields.
func (a *app) editCommand(c *cobra.Command, object, except string, translate func(ctx context.Context, s *session, ch *fieldChanges) error) *cobra.Command {
	ch := &fieldChanges{object: object, fields: map[string]any{}}
	ch.declare(c, strings.Fields(except)...)
	adds := c.Name() == "add"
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
		send := s.Change
		if adds {
			send = s.Add
		}
		w, err := ch.send(ctx, s, send)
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
		c.Short, c.Example = "Delete nodes and release their addresses", "  luna node delete node[001-003]\n  luna node delete @old"
		c.Long = c.Short + ". If one node cannot be deleted, nothing is deleted.\n" + aboutSelections
	case "osimage":
		c.Long += " The trees are not deleted."
	}
	return c
}

func renameCommand(a *app, object string) *cobra.Command {
	var to string
	c := named(&cobra.Command{
		Use:     "rename NAME NEW",
		Short:   "Rename the " + object + "; references stay valid",
		Example: "  luna " + object + " rename old new\n  luna " + object + " rename old --newname new",
	})
	if object == "account" {
		c.Short = "Rename the account; members, primary groups and owners follow its uid and gid"
	}
	run := a.do(func(ctx context.Context, s *session) error {
		if to == "" {
			return usagef("the following arguments are required: --newname")
		}
		if err := input.CheckUTF8(to, "the name %q", to); err != nil {
			return err
		}
		return s.done(s.Rename(ctx, inventory.Rename{Object: object, Name: s.name, NewName: to}))
	})
	check := c.Args
	c.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 && to == "" {
			return nil
		}
		return check(cmd, args)
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 {
			args, to = args[:1], args[1]
		}
		return run(cmd, args)
	}
	c.Flags().StringVar(&to, "newname", "", "new name (alias --nn)")
	return c
}

// withAssignments makes a command accept arguments KEY=VALUE that set fields.
func withAssignments(c *cobra.Command, ch *fieldChanges, run func(*cobra.Command, []string) error) {
	split := func(args []string) (names, assignments []string) {
		for _, arg := range args {
			if strings.Contains(arg, "=") {
				assignments = append(assignments, arg)
			} else {
				names = append(names, arg)
			}
		}
		return names, assignments
	}
	check := c.Args
	c.Args = func(cmd *cobra.Command, args []string) error {
		names, assignments := split(args)
		if len(assignments) > 0 && cmd.Name() == "change" && ch.object != "cluster" { // the word can be the text of an option, such as --comment
			return fmt.Errorf("unrecognized arguments: %s (luna %s set takes KEY=VALUE)", strings.Join(assignments, " "), ch.object)
		}
		if len(assignments) > 0 { // assignments can replace required options, so the command checks the fields
			cmd.Flags().VisitAll(func(f *pflag.Flag) { delete(f.Annotations, cobra.BashCompOneRequiredFlag) })
		}
		return check(cmd, names)
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		names, assignments := split(args)
		ch.stdin = cmd.InOrStdin()
		for _, text := range assignments {
			if err := ch.assign(text); err != nil {
				return err
			}
		}
		return run(cmd, names)
	}
}
