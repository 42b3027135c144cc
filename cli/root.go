package cli

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/internal/spelling"
	"github.com/clustervision/luna/cli/internal/syntax12"
	"github.com/clustervision/luna/cli/internal/terminal"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/inventory"
)

// DefaultServer is the address of the head on the local machine. Commands use DefaultServer unless
// --server, LUNA_SERVER or LUNA_SOCKET is set.
const DefaultServer = "unix:///run/luna/luna.sock"

// app has the global options of a command tree.
type app struct {
	server     string
	credential string
	timeout    time.Duration
	debug      bool
	dryRun     bool
	format     string // output format of a dry run
}

// Root returns the command luna with all subcommands, including extra. The main function starts
// luna with [Run], which implements the grammar of Luna 1.2 and the exit codes.
func Root(extra ...*cobra.Command) *cobra.Command {
	a := &app{format: view.FormatTable}
	root := &cobra.Command{
		Use:   "luna OBJECT ACTION",
		Short: "Provision the nodes of a cluster from operating-system images",
		Long: `Luna provisions the nodes of a cluster from full operating-system images.

To install a node, switch the node on. The node boots from the network:
  lpower node001 on
  luna boot node001         progress of the boot
  luna status               state of the whole cluster

Luna has no central server: every head runs the same agent and accepts all commands.
The commands connect to the agent on this machine, or to the head in --server or
LUNA_SERVER. With several heads, as in https://h1,https://h2, the commands use the
first head that answers. The manual calls this head "the answering head". Results are
printed on stdout, and messages on stderr.

NAME can be an argument, or the value of the option -n or --name. Nodes can be
selected by a hostlist (node[001-100,205]), by group (%compute), or by tag (@gpu): see
luna node show --help. A command that changes several objects changes either all
objects or nothing. Long options can be abbreviated to a unique prefix.

With --dry-run, a command changes nothing and shows the expected changes. luna log
lists all changes, and luna undo reverts a change.

Exit status: 0 success, 1 refused or failed, 2 wrong usage, 130 interrupted, 255 an
object does not exist, an object exists already, or a value is invalid.`,
		Example: `  luna cluster init --frontend_address 10.30.255.254
  luna node list -o json`,
		RunE: overviewOrHelp(a),
	}
	root.PersistentFlags().Var(choice{&a.format, view.Formats}, "output", "output format of --dry-run")
	root.AddCommand(clusterCommand(a), networkCommand(a), addressCommand(a), osimageCommand(a), bmcsetupCommand(a), groupCommand(a), nodeCommand(a),
		fileCommand(a), accountCommand(a), netbootCommand(a), bootCommand(a), switchCommand(a), otherdevCommand(a), headCommand(a), joinCommand(a), leaveCommand(a),
		exportCommand(a), applyCommand(a), diffCommand(a), importCommand(a), logCommand(a), undoCommand(a), inventoryCommand(a), whyCommand(a), doctorCommand(a), webCommand(a))
	root.AddCommand(hidden(powerCommand(a)), hidden(chrootCommand(a)), completionCommand(), docsCommand())
	root.AddCommand(extra...)
	groupByTask(root)
	return a.program(root)
}

// tasks are the sections of luna --help. Commands without a section are listed under "Other
// commands".
var tasks = []struct{ title, commands string }{
	{"Nodes", "node why doctor boot lpower group import"},
	{"Contents of nodes", "osimage lchroot file account"},
	{"Networks and devices", "network address bmcsetup switch otherdev"},
	{"Heads and cluster", "cluster head join leave web agent"},
	{"Changes and documents", "log undo diff export apply inventory"},
}

func groupByTask(root *cobra.Command) {
	for _, t := range tasks {
		root.AddGroup(&cobra.Group{ID: t.title, Title: t.title})
		for _, name := range strings.Fields(t.commands) {
			for _, c := range root.Commands() {
				if c.Name() == name {
					c.GroupID = t.title
				}
			}
		}
	}
}

// usageTemplate differs from the template of cobra in two ways: the actions of an object are listed
// once, and sections include hidden commands, which are separate programs.
//
//go:embed templates/usage
var usageTemplate string

// markFailures wraps the errors of commands in failure. [Run] treats all remaining errors, which
// come from cobra, as usage errors.
func markFailures(c *cobra.Command) {
	if run := c.RunE; run != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			if err := run(cmd, args); err != nil {
				return &failure{err}
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		markFailures(sub)
	}
}

// noun returns the command for a type of objects, with the actions as subcommands.
func noun(use, short, example string, verbs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use + " ACTION", Short: short, Example: example,
		RunE: chooseCommand, DisableFlagsInUseLine: true,
	}
	for _, v := range verbs {
		if short := map[string]string{"list": "ls", "delete": "rm", "rename": "mv"}[v.Name()]; short != "" {
			v.Aliases = []string{short}
		}
	}
	c.AddCommand(verbs...)
	return c
}

// chooseCommand runs a command that only has subcommands. Without an argument, a terminal gets the
// help, and a script gets a usage error as in Luna 1.2.
func chooseCommand(cmd *cobra.Command, args []string) error {
	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && sub.Name() != "completion" {
			names = append(names, sub.Name())
		}
	}
	if len(args) == 0 && terminal.Is(cmd.OutOrStdout()) {
		return cmd.Help()
	}
	if len(args) == 0 {
		return usagef("too few arguments: choose from %s", strings.Join(names, ", "))
	}
	choices := names
	if !cmd.HasParent() {
		choices = slices.Concat(names, []string{"lpower", "lchroot"}, slices.Sorted(maps.Keys(syntax12.Shortcuts)))
	}
	if near := spelling.Nearest(args[0], choices); len(near) > 0 {
		return usagef("invalid choice: '%s' (did you mean %s?)", args[0], strings.Join(near, " or "))
	}
	return usagef("invalid choice: '%s' (choose from %s)", args[0], strings.Join(names, ", "))
}

// session is a single run of a command.
type session struct {
	*api.Client
	cmd    *cobra.Command
	name   string // NAME or --name, if the command has an object
	format string // output format of a dry run
	wrote  []api.Written
}

// do returns the RunE function of a command. RunE connects to a head and then calls fn.
func (a *app) do(fn func(ctx context.Context, s *session) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		s := &session{cmd: cmd, name: strings.Join(args, ""), format: a.format}
		named := len(args) > 0
		if f := cmd.Flags().Lookup("name"); f != nil && !named {
			s.name, named = f.Value.String(), f.Changed
		}
		if named && s.name == "" { // probably an unset variable in a script; must not select all objects
			return inventory.Errorf(inventory.KindInvalid, "", "", "the name is empty: leave it out, or give one")
		}
		if a.timeout < 0 {
			return usagef("argument --timeout: %v is no time to wait: give one such as 90s, or 0 to wait for ever", a.timeout)
		}
		var err error
		if s.Client, err = a.connect(cmd.ErrOrStderr()); err != nil {
			return err
		}
		s.DryRun = a.dryRun
		var warned sync.Once
		s.Stale = func(reason string) { warned.Do(func() { s.warn("%s", reason) }) }
		s.Wrote = func(w api.Written) { s.wrote = append(s.wrote, w) }
		return orInterrupted(cmd.Context(), func() error {
			defer s.tellChanges()
			err := fn(cmd.Context(), s)
			s.explain(cmd.Context(), err)
			return err
		})
	}
}

// cleanup is the grace period of an interrupted command.
const cleanup = 3 * time.Second

// orInterrupted runs fn, and returns at most the grace period after the end of ctx, even if fn
// still runs. The process ends then. Therefore, SIGTERM and Ctrl-C also work while a command reads
// a large file.
func orInterrupted(ctx context.Context, fn func() error) error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(cleanup):
		return context.Cause(ctx)
	}
}

// within returns a client for the same head with a different timeout. A timeout of 0 means no
// timeout.
func (s *session) within(limit time.Duration) *api.Client {
	t := *s.HTTP.Transport.(*transport)
	t.timeout = limit
	return &api.Client{HTTP: &http.Client{Transport: &t}, Base: s.Base, DryRun: s.DryRun, Stale: s.Stale, Wrote: s.Wrote}
}

// dry returns a client for the same head that only simulates changes.
func (s *session) dry() *api.Client {
	return &api.Client{HTTP: s.HTTP, Base: s.Base, DryRun: true, Stale: s.Stale}
}

// done prints the notice of the head about a change, and in a dry run the simulated changes.
func (s *session) done(w api.Written, err error) error {
	if err != nil {
		return err
	}
	s.notice(w)
	if s.DryRun {
		return s.showChanges(s.format, w.Changes)
	}
	return nil
}

// notice prints the notices of a change. Those of a dry run include warnings of the command.
func (s *session) notice(w api.Written) {
	for line := range strings.Lines(w.Notice) {
		line = strings.TrimSuffix(line, "\n")
		isWarning := slices.ContainsFunc(w.Warnings, func(text string) bool { return strings.HasSuffix(line, text) })
		if s.DryRun && isWarning {
			s.warn("%s", line)
		} else {
			notices(s, []string{line})
		}
	}
}

func (s *session) stdout() io.Writer { return s.cmd.OutOrStdout() }

// note prints a message on stderr.
func (s *session) note(format string, args ...any) {
	fmt.Fprintln(s.cmd.ErrOrStderr(), terminal.Printable(fmt.Sprintf(format, args...)))
}

// warn prints a warning on stderr in the log format of Luna 1.2.
func (s *session) warn(format string, args ...any) {
	fmt.Fprintf(s.cmd.ErrOrStderr(), "WARNING:%s:%s\n", logger(s.cmd, ""), terminal.Printable(fmt.Sprintf(format, args...)))
}

// given reports whether the option is on the command line.
func (s *session) given(option string) bool { return s.cmd.Flags().Changed(option) }

// named makes NAME required, as an argument or as the option --name.
func named(c *cobra.Command) *cobra.Command {
	takesName(c, "NAME as an option", true)
	syntax12.Modern(c, "name")
	return c
}

// takesName declares NAME as an argument and as the option --name. The argument meaning is the help
// text of the option.
func takesName(c *cobra.Command, meaning string, required bool) {
	c.Flags().StringP("name", "n", "", meaning)
	c.Args = func(cmd *cobra.Command, args []string) error {
		option := cmd.Flags().Lookup("name")
		switch {
		case len(args) == 0 && required && !option.Changed:
			return errors.New("the following arguments are required: NAME")
		case len(args) == 0:
			return nil
		case option.Changed && option.Value.String() != args[0]:
			return fmt.Errorf("unrecognized arguments: %s (--name is '%s')", strings.Join(args, " "), option.Value)
		}
		return noArgs(cmd, args[1:])
	}
}

// oneArgument makes a single argument required. name is the name of the argument in messages.
func oneArgument(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return errors.New("the following arguments are required: " + name)
		}
		return noArgs(cmd, args[1:])
	}
}

func noArgs(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unrecognized arguments: %s", strings.Join(args, " "))
	}
	return nil
}

// required makes options required.
func required(c *cobra.Command, options ...string) {
	for _, o := range options {
		if err := c.MarkFlagRequired(o); err != nil {
			panic(err) // the option is not declared: every test finds the bug
		}
	}
}

// choice is the value of an option with a fixed list of words.
type choice struct {
	value   *string
	options []string
}

func (c choice) String() string { return *c.value }
func (c choice) Type() string   { return strings.Join(c.options, "|") }

// Set accepts only the words in options.
func (c choice) Set(v string) error {
	if !slices.Contains(c.options, v) {
		return fmt.Errorf("choose from %s", strings.Join(c.options, ", "))
	}
	*c.value = v
	return nil
}
