package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Common code of luna, lpower and lchroot, which are the same executable.

// program makes c the root of a command tree, with the global options and shell completion.
func (a *app) program(c *cobra.Command) *cobra.Command {
	p := c.PersistentFlags()
	p.StringVar(&a.server, "server", "", "address of the head: unix:///PATH or https://HOST[:7051],... (default $LUNA_SERVER, or $LUNA_SOCKET, or "+DefaultServer+")")
	p.StringVar(&a.credential, "credential", "", "file with a credential for https (default $LUNA_CREDENTIAL, or all of ~/.luna/*.pem and /etc/luna/admin.pem)")
	p.DurationVar(&a.timeout, "timeout", 30*time.Second, "timeout for each answer of a head; 0 means no timeout")
	p.BoolVar(&a.dryRun, "dry-run", false, "change nothing, and show the expected changes")
	// As in Luna 1.2, --debug is only valid before OBJECT. After OBJECT, -d has different meanings.
	debug := "print the requests to the head on stderr"
	if c.HasSubCommands() {
		debug += " (before OBJECT)"
	}
	c.Flags().BoolVarP(&a.debug, "debug", "d", false, debug)
	c.TraverseChildren = true
	c.SilenceErrors, c.SilenceUsage = true, true
	c.DisableFlagsInUseLine = true
	c.CompletionOptions.DisableDefaultCmd = true
	c.SetHelpFunc(printHelp)
	c.SetFlagErrorFunc(explainFlag)
	c.PersistentPreRun = func(cmd *cobra.Command, _ []string) {
		if cmd.Name() == cobra.ShellCompRequestCmd { // other commands start faster without
			completeAll(a, c)
		}
	}
	markFailures(c)
	return c
}

// explainFlag replaces the error of the option library for a bad value with a text for
// administrators.
func explainFlag(cmd *cobra.Command, err error) error {
	if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 { // the option belongs to an unknown command
		return chooseCommand(cmd, words)
	}
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok && strings.Contains(missing.GetFlag().Value.Type(), "|") {
		return fmt.Errorf("%w %s", err, missing.GetFlag().Value.Type())
	}
	var wrong *pflag.InvalidValueError
	if !errors.As(err, &wrong) {
		return err
	}
	not := map[string]string{"int": "it is not a whole number", "bool": "this option takes no value", "duration": "it is not a duration: give one such as 90s, 10m or 1h"}
	words, ok := not[wrong.GetFlag().Value.Type()]
	_, explainsItself := wrong.GetFlag().Value.(erasePreserved)
	if !ok || explainsItself || wrong.Unwrap() == nil {
		return err
	}
	return errors.New(strings.Replace(err.Error(), wrong.Unwrap().Error(), words, 1))
}

// hidden hides a command from lists of commands. The command is normally called as a separate
// program.
func hidden(c *cobra.Command) *cobra.Command {
	c.Hidden = true
	return c
}
