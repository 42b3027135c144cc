package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/internal/sleep"
)

// serviceState is the state of the agent, also before the agent has read its data.
type serviceState struct{ agent atomic.Pointer[agent.Agent] }

// read looks up the agent once, so that all results describe the same stage of the start.
func (s *serviceState) read() (ready, responsive bool, status string) {
	a := s.agent.Load()
	if a == nil {
		return false, false, "reads its data"
	}
	ready, status = a.Readiness()
	return ready, a.Responsive(), status
}

// notify reports the readiness, the status and the watchdog signal of the agent to systemd (sd_notify(3)). notify
// returns if there is no service manager.
func notify(ctx context.Context, state *serviceState, log *slog.Logger) {
	send := func(message string) bool {
		sent, err := daemon.SdNotify(false, message)
		if err != nil {
			log.Warn("cannot report the state to systemd", "err", err)
		}
		return sent
	}
	watchdog, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("cannot notify the watchdog of systemd", "err", err)
	}
	ready, status, lastWatchdog := false, "", time.Time{}
	for {
		agentReady, responsive, newStatus := state.read()
		if newStatus != status && !send("STATUS="+newStatus) {
			return // no service manager
		}
		status = newStatus
		switch {
		case agentReady && !ready:
			ready = send(daemon.SdNotifyReady)
		case !ready:
			send("EXTEND_TIMEOUT_USEC=30000000") // the head loads the local state, or receives newer changes
		}
		if watchdog > 0 && time.Since(lastWatchdog) > watchdog/3 && responsive {
			lastWatchdog = time.Now()
			send(daemon.SdNotifyWatchdog)
		}
		interval := time.Second
		if !ready {
			interval = 100 * time.Millisecond // systemctl start waits
		}
		if sleep.For(ctx, interval) != nil {
			send(daemon.SdNotifyStopping)
			return
		}
	}
}

// reloadOnHangup reads the configuration again after each SIGHUP. Only the log level changes at once. If the
// configuration is invalid, the agent keeps the present settings and logs the error.
func reloadOnHangup(ctx context.Context, hangup <-chan os.Signal, flags *pflag.FlagSet, old *settings, logLevel *slog.LevelVar) {
	log := old.agent.Logger
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangup:
		}
		s, newFlags, err := reload(flags, old)
		if err != nil {
			log.Error("cannot apply the new configuration", "err", err)
			continue
		}
		logLevel.Set(*parseLevel(s.level))
		log.Info("configuration reloaded", "log-level", s.level)
		if changed := changedSettings(flags, newFlags); len(changed) > 0 {
			log.Warn("settings that need a restart of the agent have changed", "settings", changed)
		}
	}
}

// reload reads the configuration again, and keeps the settings from the command line.
func reload(old *pflag.FlagSet, oldSettings *settings) (*settings, *pflag.FlagSet, error) {
	s, flags := newSettings(oldSettings.agent.Version), pflag.NewFlagSet("agent", pflag.ContinueOnError)
	s.flags(flags)
	var errs []error
	old.VisitAll(func(f *pflag.Flag) {
		if oldSettings.source[f.Name] == commandLine {
			errs = append(errs, flags.Set(f.Name, flagText(f.Value)))
		}
	})
	return s, flags, errors.Join(append(errs, s.load(flags))...)
}

// flagText returns the value of a flag in the syntax of the command line.
func flagText(v pflag.Value) string {
	if list, ok := v.(pflag.SliceValue); ok {
		return strings.Join(list.GetSlice(), ",")
	}
	return v.String()
}

// changedSettings returns the names of the settings with different values. The log level is ignored.
func changedSettings(a, b *pflag.FlagSet) (names []string) {
	b.VisitAll(func(f *pflag.Flag) {
		if f.Name != "log-level" && a.Lookup(f.Name).Value.String() != f.Value.String() {
			names = append(names, f.Name)
		}
	})
	return names
}
