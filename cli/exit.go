package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// Exit codes. The codes 0, 1, 2 and 255 are from Luna 1.2.
const (
	exitOK      = 0
	exitRefused = 1
	exitUsage   = 2
	exitBad     = 255 // an object is missing, exists already, or a value is bad
	exitDiffers = 3   // luna diff --exit-code: there is a difference
	// exitInterrupted is the exit code of shells for a command that was interrupted by Ctrl-C.
	exitInterrupted = 130
)

// noAnswer gives the failure of a request the exit code of a wrong usage, for commands with the exit code 1 for problems of nodes.
func noAnswer(ctx context.Context, err error) error {
	if ctx.Err() == nil && exitCode(inventory.AsError(err).Kind) == exitRefused {
		return &exitError{exitUsage, err}
	}
	return err
}

// failure is an error during the execution of a command, in contrast to a usage error.
type failure struct{ err error }

func (f *failure) Error() string { return f.err.Error() }
func (f *failure) Unwrap() error { return f.err }

// exitError ends a command with a specific exit code. Without err no message is printed.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return fmt.Sprintf("exit code %d: %v", e.code, e.err) }
func (e *exitError) Unwrap() error { return e.err }

// Exit returns an error that makes [Run] print err and return the exit code.
func Exit(code int, err error) error { return &exitError{code, err} }

// usageError is a usage error that a command detects, not cobra.
type usageError string

func (e usageError) Error() string { return string(e) }

func usagef(format string, args ...any) error { return usageError(fmt.Sprintf(format, args...)) }

// refusef returns an error with exit code 1 that the command detects without a head.
func refusef(object, name, format string, args ...any) error {
	return inventory.Errorf(inventory.KindRefused, object, name, format, args...)
}

// Run executes a command line and returns the exit code. Errors are printed on the stderr of root.
func Run(ctx context.Context, root *cobra.Command, args []string) int {
	if len(args) > 0 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) { // the library writes each candidate separately
		out := root.OutOrStdout()
		buffered := bufio.NewWriterSize(out, 64<<10)
		root.SetOut(buffered)
		defer root.SetOut(out)
		defer buffered.Flush()
	}
	cmd, rewritten, err := syntax12.Translate(root, args)
	if err == nil {
		root.SetArgs(nonNil(rewritten)) // with nil, the library reads the arguments of the process
		if cmd, err = root.ExecuteContextC(ctx); cmd == nil {
			cmd = root
		}
	}
	if own, ok := errors.AsType[*exitError](err); ok {
		if own.err != nil {
			report(cmd, own.err)
		}
		return own.code
	}
	switch {
	case err == nil:
		return exitOK
	case context.Cause(ctx) != nil:
		return interrupted(cmd)
	}
	var failed *failure
	if _, usage := errors.AsType[usageError](err); usage || !errors.As(err, &failed) {
		fmt.Fprintf(cmd.ErrOrStderr(), "usage: %s\n%s: error: %s\nhelp: %s -h\n", cmd.UseLine(), cmd.CommandPath(), usageText(cmd, err), cmd.CommandPath())
		return exitUsage
	}
	return report(cmd, failed.err)
}

// interrupted says that a signal has ended a command, and returns the exit code.
func interrupted(cmd *cobra.Command) int {
	fmt.Fprintf(cmd.ErrOrStderr(), "%s: interrupted\n", cmd.CommandPath())
	return exitInterrupted
}

// report prints an error and returns the exit code. In the plain style,
// the objects that prevent a deletion are printed as a hostlist.
func report(cmd *cobra.Command, err error) int {
	e := inventory.AsError(err)
	lines := append(strings.Split(e.Text, "\n"), e.Users...)
	if len(e.Users) > 0 && isPlain(cmd, cmd.ErrOrStderr()) {
		lines = []string{view.UsersText(e)}
	}
	if hint := hostlist.RangeHint(e.Name); hint != "" && e.Kind == inventory.KindNotFound {
		lines = append(lines, hint)
	}
	tell(cmd, levelError, e.Object, lines...)
	return exitCode(e.Kind)
}

// exitCode returns the exit code for a kind of error.
func exitCode(k inventory.Kind) int {
	switch k {
	case inventory.KindNotFound, inventory.KindExists, inventory.KindInvalid:
		return exitBad
	}
	return exitRefused
}
