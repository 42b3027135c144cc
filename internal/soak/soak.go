// Package soak decides what runs only in `make soak`, which sets LUNA_SOAK. A test leaves a case out with [Only], so the
// results show the omission. It repeats a case less often with [Rounds], [Size] or [Duration]. Only tests import the package.
package soak

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// Skipped begins the message of a test that [Only] has skipped.
const Skipped = "only in make soak: "

func setting() string { return os.Getenv("LUNA_SOAK") }

// IsOn reports whether this run is a soak. A test can then use another version of a program.
func IsOn() bool { return setting() != "" }

// Only skips a test or a subtest outside the soak. The reason says why the test does not run for each change.
func Only(tb testing.TB, reason string) {
	tb.Helper()
	if !IsOn() {
		tb.Skip(Skipped + reason)
	}
}

// Size returns long in the soak, and short otherwise: a number of objects or of bytes.
func Size[T ~int | ~int64 | ~uint64](short, long T) T {
	if IsOn() {
		return long
	}
	return short
}

// Rounds is like [Size] for repetitions. A number in the variable, such as LUNA_SOAK=10, multiplies long.
func Rounds[T ~int | ~int64 | ~uint64](short, long T) T {
	factor, _ := strconv.Atoi(setting())
	return Size(short, long*T(max(1, factor)))
}

// Duration is like [Rounds] for the length of a test. A duration in the variable, such as LUNA_SOAK=5m, replaces long.
func Duration(short, long time.Duration) time.Duration {
	if given, err := time.ParseDuration(setting()); err == nil {
		return given
	}
	return Rounds(short, long)
}
