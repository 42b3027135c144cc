package cli

import (
	"context"
	"errors"
	"strings"
	"testing"
)

// TestInterruptWhileBlocked verifies that an interrupt ends a command that ignores the context, for
// example while reading a large file.
func TestInterruptWhileBlocked(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	stay := make(chan struct{})
	defer close(stay)
	err := orInterrupted(ctx, func() error { <-stay; return nil })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want an interruption", err)
	}
}

func TestDeceptiveTextIsReplaced(t *testing.T) {
	text := "a\x1b[31mred\u202etxt.exe\u2066\u009b2J\tb\nü\u200d"
	if got := printable(text); got != "a\ufffd[31mred\ufffdtxt.exe\ufffd\ufffd2J\tb\nü\u200d" {
		t.Errorf("%q", got)
	}
	var out strings.Builder
	if _, err := (&escaper{&out}).Write([]byte("{\"a\": \"ü\u202e\u009b\"}\n")); err != nil || out.String() != "{\"a\": \"ü\\u202e\\u009b\"}\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
}
