// Package hostlog provides the log of the local agent for reports: recent lines from memory, and an outline of the journal.
package hostlog

import (
	"context"
	"log/slog"
	"strings"
	"sync"
)

const (
	maxLines = 2000
	maxLine  = 4096 // bytes
)

// Recent keeps the last lines of a log. The zero value is ready for use.
type Recent struct {
	mu    sync.Mutex
	lines []string
}

// Write adds one line.
func (r *Recent) Write(b []byte) (int, error) {
	line := strings.TrimSuffix(string(b[:min(len(b), maxLine)]), "\n")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines[max(0, len(r.lines)+1-maxLines):], line)
	return len(b), nil
}

func (r *Recent) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.lines, "\n")
}

// Record returns a logger that writes to log, and keeps the same lines.
func (r *Recent) Record(log *slog.Logger) *slog.Logger {
	return slog.New(tee{log.Handler(), slog.NewTextHandler(r, nil)})
}

// tee does not check the level in Handle, unlike [slog.MultiHandler]: audit lines are written at every level.
type tee struct {
	slog.Handler
	second slog.Handler
}

func (t tee) Handle(ctx context.Context, r slog.Record) error {
	_ = t.second.Handle(ctx, r) // writes to memory
	return t.Handler.Handle(ctx, r)
}

func (t tee) WithAttrs(attrs []slog.Attr) slog.Handler {
	return tee{t.Handler.WithAttrs(attrs), t.second.WithAttrs(attrs)}
}

func (t tee) WithGroup(name string) slog.Handler {
	return tee{t.Handler.WithGroup(name), t.second.WithGroup(name)}
}
