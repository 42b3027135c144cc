package main

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/agent/config"
)

// fakeServiceManager opens a notification socket like systemd, and returns a function for the next message
// (sd_notify(3)).
func fakeServiceManager(t *testing.T) (next func() string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	return func() string {
		t.Helper()
		b := make([]byte, 4096)
		_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
		n, err := conn.Read(b)
		if err != nil {
			t.Fatal(err)
		}
		return string(b[:n])
	}
}

// TestNotify verifies that systemd receives the status, the readiness and the watchdog signal of the agent.
func TestNotify(t *testing.T) {
	next := fakeServiceManager(t)
	t.Setenv("WATCHDOG_USEC", "60000000")
	dir := t.TempDir()
	c := config.Config{Name: "h1", DataDir: dir, Socket: filepath.Join(dir, "s"), Logger: slog.New(slog.DiscardHandler)}
	c.TFTPPort, c.DHCPPort, c.DNSPort = -1, -1, -1
	a, err := agent.New(c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var tasks sync.WaitGroup
	var state serviceState
	tasks.Go(func() { notify(ctx, &state, slog.New(slog.DiscardHandler)) })
	const moreTime = "EXTEND_TIMEOUT_USEC=30000000"
	for _, want := range []string{"STATUS=reads its data", moreTime, moreTime} {
		if got := next(); got != want {
			t.Errorf("heard %q before the agent has its data, want %q", got, want)
		}
	}
	state.agent.Store(a)
	tasks.Go(func() {
		if err := a.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	status := next()
	for status == moreTime {
		status = next()
	}
	if status != "STATUS=belongs to no cluster: waits for `luna cluster init` or `luna join`" {
		t.Errorf("heard the status %q", status)
	}
	for _, want := range []string{"READY=1", "WATCHDOG=1"} {
		if got := next(); got != want {
			t.Errorf("heard %q, want %q", got, want)
		}
	}
	stop()
	if got := next(); got != "STOPPING=1" {
		t.Errorf("heard %q in the end", got)
	}
	tasks.Wait()
}

// logBuffer collects the output of a logger.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) await(t *testing.T, want string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; {
		l.mu.Lock()
		text := l.text.String()
		l.mu.Unlock()
		if strings.Contains(text, want) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%q was not said:\n%s", want, text)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// TestHangup verifies that SIGHUP changes the log level, lists the settings that need a restart, and rejects an
// invalid configuration.
func TestHangup(t *testing.T) {
	s, flags := newSettings("test"), pflag.NewFlagSet("agent", pflag.ContinueOnError)
	path := filepath.Join(t.TempDir(), "agent.yaml")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("log-level: warn\nipxe-dir: [/a, /b]\n")
	s.flags(flags)
	if err := flags.Parse([]string{"--config", path, "--name", "h1", "--ipxe-dir", "/c,/d"}); err != nil {
		t.Fatal(err)
	}
	if err := s.load(flags); err != nil {
		t.Fatal(err)
	}
	var output logBuffer
	logLevel := &slog.LevelVar{}
	s.agent.Logger = slog.New(slog.NewTextHandler(&output, nil))
	ctx, stop := context.WithCancel(t.Context())
	var done sync.WaitGroup
	signals := make(chan os.Signal)
	done.Go(func() { reloadOnHangup(ctx, signals, flags, s, logLevel) })
	defer done.Wait()
	defer stop()
	hangup := func(want string) {
		t.Helper()
		signals <- syscall.SIGHUP
		output.await(t, want)
	}
	write("log-level: debug\nipxe-dir: [/e]\nname: h2\n") // the command line overrides ipxe-dir and name
	hangup("configuration reloaded")
	if logLevel.Level() != slog.LevelDebug {
		t.Errorf("the level is %s", logLevel.Level())
	}
	write("log-level: error\nhttp-port: 80\nwitness: true\n")
	hangup(`settings="[http-port witness]"`)
	if logLevel.Level() != slog.LevelError {
		t.Errorf("the level is %s", logLevel.Level())
	}
	write("log-level: loud\n")
	hangup("agent.yaml:1: log-level: 'loud' is none of")
}
