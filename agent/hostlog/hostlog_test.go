package hostlog

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestJournalHasNoValues(t *testing.T) {
	var journal, want []string
	for _, line := range []string{ // the result ends at the bar
		`luna[7]: level=WARN msg="a stage failed"| output="secret"`,
		`luna[7]: level=INFO msg=audit| result=secret`,
		`luna[7]: {"level":"INFO","msg":"audit"|,"result":"secret"}`,
		`luna[7]: panic:| secret`,
		`luna[7]: |secret`,
		`luna[7]:         github.com/clustervision/luna/fsm/apply.go:12| +0x1d`,
		`systemd[1]: luna.service: Failed with result 'watchdog'.|`,
	} {
		kept, rest, _ := strings.Cut("2026-06-01T12:00:00+0000 h1 "+line, "|")
		journal = append(journal, kept+rest, "     secret")
		want = append(want, kept)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "journalctl"), []byte("#!/bin/sh\n/bin/cat <<'E'\n"+strings.Join(journal, "\n")+"\nE\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	if got, err := Journal(t.Context()); err != nil || got != strings.Join(want, "\n") {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestRecentIsBoundedAndPassesAuditLines(t *testing.T) {
	var recent Recent
	var out strings.Builder
	log := recent.Record(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn})))
	for range maxLines {
		log.Warn("long", "text", strings.Repeat("x", maxLine))
	}
	err := log.Handler().Handle(t.Context(), slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0))
	if err != nil || !strings.HasSuffix(out.String(), "audit\n") || !strings.HasSuffix(recent.String(), "audit") {
		t.Errorf("no audit line: %v", err)
	}
	if len(recent.lines) != maxLines || len(recent.lines[0]) != maxLine {
		t.Errorf("%d lines of %d bytes", len(recent.lines), len(recent.lines[0]))
	}
}
