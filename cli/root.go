package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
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
	a := &app{}
	root := &cobra.Command{
		Use:   "luna OBJECT ACTION",
		Short: "Provision the nodes of a cluster from operating-system images",
		Long: `Luna provisions the nodes of a cluster from full operating-system images.

A node belongs to a group, and boots the osimage of that group:
  luna node list                    state, group, image and address of each node
  luna node set node001 group=gpu   change a setting; every object has set
  lpower node001 on
  luna boot node001                 follow the boot
  luna why node001                  explain a problem

Select nodes by hostlist (node[001-100]), pattern ('gpu*'), IP or MAC address, group
(%compute) or tag (@gpu). A command changes either all selected objects or none. --dry-run
shows what it would change, luna log lists all changes, and luna undo reverts one.

A terminal gets plain columns. A pipe gets the tables of Luna 1.2, which scripts parse
and which have other columns, so add -o plain before | grep, or set LUNA_OUTPUT=plain. Results go to stdout, and
messages to stderr.

Luna has no central server: every head accepts all commands. They go to the agent on this
machine, or to the head in --server or LUNA_SERVER. With a list such as https://h1,https://h2,
they go to the first head that answers, "the answering head".

Exit status: 0 success, 1 refused or failed, 2 wrong usage, 130 interrupted, 255 an
object does not exist, an object exists already, or a value is invalid.`,
		Example: `  luna cluster init --frontend-address 10.30.255.254
  luna node list -o json`,
		RunE: overviewOrHelp(a),
	}
	root.PersistentFlags().Var(choice{&a.format, view.Formats}, "output", "output format, also of --dry-run; -o in most commands")
	root.AddCommand(clusterCommand(a), networkCommand(a), addressCommand(a), osimageCommand(a), bmcsetupCommand(a), groupCommand(a), nodeCommand(a),
		fileCommand(a), accountCommand(a), netbootCommand(a), bootCommand(a), switchCommand(a), otherdevCommand(a), headCommand(a), joinCommand(a), leaveCommand(a),
		exportCommand(a), applyCommand(a), diffCommand(a), importCommand(a), logCommand(a), undoCommand(a), inventoryCommand(a), whyCommand(a), doctorCommand(a), webCommand(a),
		statusCommand(a), eventsCommand(a), credentialCommand(a), versionCommand())
	root.AddCommand(hidden(powerCommand(a)), hidden(chrootCommand(a)), completionCommand(), docsCommand())
	root.AddCommand(extra...)
	return a.program(root)
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version of this program",
		Long:    "Print the version of this program. luna status shows the versions of the heads.",
		Example: "  luna version",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return view.WriteText(cmd.OutOrStdout(), "luna version "+cmd.Root().Version)
		},
	}
}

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
	c.AddCommand(verbs...)
	return c
}

// session is a single run of a command.
type session struct {
	mustFinish *atomic.Bool // see orInterrupted
	*api.Client
	cmd    *cobra.Command
	name   string // NAME or --name, if the command has an object
	format string // output format of a dry run
	wrote  []api.Written
	told   []string // warnings of changes that are printed already
}

// do returns the RunE function of a command. RunE connects to a head and then calls fn.
func (a *app) do(fn func(ctx context.Context, s *session) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		s := &session{cmd: cmd, name: strings.Join(args, ","), format: a.format, mustFinish: new(atomic.Bool)}
		named := len(args) > 0
		if f := cmd.Flags().Lookup("name"); f != nil && !named {
			s.name, named = f.Value.String(), f.Changed
		}
		if named && s.name == "" { // probably an unset variable in a script; must not select all objects
			return inventory.Errorf(inventory.KindInvalid, "", "", "the name is empty: leave it out, or give one")
		}
		if a.timeout < 0 {
			return usagef("argument --timeout: %v is not a valid timeout: give one such as 90s, or 0 to wait for ever", a.timeout)
		}
		var err error
		if s.Client, err = a.connect(cmd.ErrOrStderr()); err != nil {
			return err
		}
		s.checkStyle()
		s.DryRun = a.dryRun
		var warned sync.Once
		warnings := &requestWarnings{print: func(text string) { s.warn("%s", text) }, codes: map[string]string{}}
		s.transport().warnings = warnings
		s.Stale = func(reason string) {
			if !warnings.hasText(reason) { // a head of the previous release repeats a warning there
				warned.Do(func() { s.warn("%s", reason) })
			}
		}
		s.Wrote = func(w api.Written) { s.wrote = append(s.wrote, w) }
		return orInterrupted(cmd.Context(), s.mustFinish.Load, func() error {
			defer s.tellChanges()
			err := fn(cmd.Context(), s)
			s.explain(cmd.Context(), err)
			return strayArgument(cmd, args, err)
		})
	}
}

// cleanup is the grace period of an interrupted command.
const cleanup = 3 * time.Second

// orInterrupted runs fn, and returns at most the grace period after the end of ctx, even if fn
// still runs. The process ends then. Therefore, SIGTERM and Ctrl-C also work while a command reads
// a large file. A command that must finish ends only with a second signal.
func orInterrupted(ctx context.Context, mustFinish func() bool, fn func() error) error {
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
	}
	if mustFinish() {
		return <-done
	}
	return context.Cause(ctx)
}

func (s *session) transport() *transport { return s.HTTP.Transport.(*transport) }

// within returns a client for the same head with a different timeout. A timeout of 0 means no
// timeout.
func (s *session) within(limit time.Duration) *api.Client {
	t := *s.transport()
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
		if i := slices.IndexFunc(w.Warnings, func(text string) bool { return strings.HasSuffix(line, text) }); i >= 0 {
			s.told = append(s.told, w.Warnings[i])
			s.warn("%s", line)
		} else {
			notices(s, []string{line})
		}
	}
}

func (s *session) stdout() io.Writer { return s.cmd.OutOrStdout() }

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
		case selectsNodes(cmd), cmd.Name() == "add" && isSeries(args):
			return nil
		case cmd.Name() == "add" && len(args) > 1:
			return fmt.Errorf("%w (write several names as A,B, and settings as KEY=VALUE)", noArgs(cmd, args[1:]))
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

func optionalArgument(cmd *cobra.Command, args []string) error {
	return noArgs(cmd, args[min(1, len(args)):])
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
