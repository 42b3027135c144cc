package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/coreos/go-systemd/v22/journal"
	"github.com/spf13/cobra"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/cli"
	"github.com/clustervision/luna/inventory"
)

// agentCommand returns the command `luna agent`.
func agentCommand(version string) *cobra.Command {
	s := newSettings(version)
	var check bool
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Run the agent of this head",
		Long: `Run the agent of this head in the foreground, until SIGTERM or SIGINT.

Every option is also a key of the configuration file and an environment variable. For
example, --data-dir is "data-dir: /path" in the file, and LUNA_DATA_DIR in the
environment. An option overrides the variable, and the variable overrides the file.

The default configuration file is /etc/luna/agent.yaml, if the file exists. --check
prints the errors of the configuration and does not start the agent.

After SIGHUP, the agent reads the configuration again. A new log-level takes effect at
once. All remaining settings take effect after a restart, and the agent logs their
names. Under systemd, the agent reports the end of the start and its state
(systemctl status luna).

Exit status 78 means that a restart cannot help: the configuration is invalid, or the
data are damaged or belong to a newer release.`,
		Example: `  luna agent
  luna agent --name h1 --data-dir /var/lib/luna --bind 10.30.255.254
  luna agent --check`,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.load(cmd.LocalNonPersistentFlags()); err != nil {
				return cli.Exit(exitConfig, err)
			}
			if check {
				return nil
			}
			return runAgent(cmd, s)
		},
	}
	s.flags(cmd.Flags())
	cmd.Flags().BoolVar(&check, "check", false, "only check the configuration")
	return cmd
}

// exitConfig is the exit status if a restart cannot help: the configuration is invalid, or the data are damaged or too new
// (EX_CONFIG in sysexits.h). systemd does not restart the agent then.
const exitConfig = 78

func runAgent(cmd *cobra.Command, s *settings) error {
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	logLevel := &slog.LevelVar{}
	logLevel.Set(*parseLevel(s.level))
	s.agent.Logger = newLogger(s.format, logLevel)
	relaxTimers()
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	var state serviceState
	go notify(running, &state, s.agent.Logger) // the data of a large cluster can take minutes on a slow disk
	a, err := agent.New(s.agent)
	if err != nil {
		return withExitStatus(err)
	}
	state.agent.Store(a)
	go reloadOnHangup(running, hangup, cmd.LocalNonPersistentFlags(), s, logLevel)
	return withExitStatus(a.Run(ctx))
}

// withExitStatus marks the errors after which a restart cannot help.
func withExitStatus(err error) error {
	if errors.Is(err, agent.ErrDamaged) || errors.Is(err, agent.ErrMismatch) || errors.Is(err, inventory.ErrFormat) {
		return cli.Exit(exitConfig, err)
	}
	return err
}

// newLogger returns a logger for stderr. If stderr is the journal, the lines have the format of the journal.
func newLogger(format string, level *slog.LevelVar) *slog.Logger {
	newHandler := func(w io.Writer, o *slog.HandlerOptions) slog.Handler { return slog.NewTextHandler(w, o) }
	if format == "json" {
		newHandler = func(w io.Writer, o *slog.HandlerOptions) slog.Handler { return slog.NewJSONHandler(w, o) }
	}
	if isJournal, err := journal.StderrIsJournalStream(); err == nil && isJournal {
		return slog.New(newJournalHandler(os.Stderr, newHandler, level))
	}
	return slog.New(newHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
}
