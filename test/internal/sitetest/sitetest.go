// Package sitetest has the setup that tests with heads and machines in the lab share. An error ends the test.
package sitetest

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// KernOpts are kernel options for emulated machines. On a busy host, systemd would give up the serial port after 90 seconds.
const KernOpts = "console=ttyS0 quiet systemd.default_device_timeout_sec=1800 " + lab.FastKernel

var must = imagetest.Must

// Bin returns the directory with the programs of `make build`.
func Bin(tb testing.TB) string {
	tb.Helper()
	labtest.RequireRoot(tb)
	bin, err := site.Bin()
	must(tb, err)
	return bin
}

// Mesh starts heads with the programs in bin, and joins the heads to a cluster.
func Mesh(ctx context.Context, tb testing.TB, l *lab.Lab, bin string, heads int) *site.Site {
	tb.Helper()
	s, err := site.New(ctx, l, bin, heads)
	must(tb, err)
	must(tb, s.Mesh(ctx))
	return s
}

// AddCompute starts DHCP, and adds the osimage and the group "compute". The osimage is not built.
func AddCompute(tb testing.TB, s *site.Site, tree, kernOpts string) {
	tb.Helper()
	_, err := s.ServeDHCP(tb.Context())
	must(tb, err)
	Luna(tb, s, "osimage", "add", "compute", "-p", tree)
	Luna(tb, s, "osimage", "set", "compute", "kernopts="+kernOpts)
	Luna(tb, s, "group", "add", "compute", "-o", "compute", "-N", "cluster")
}

// Try runs luna on the first running head, and returns the output with the warnings.
func Try(tb testing.TB, s *site.Site, args ...string) (string, error) {
	tb.Helper()
	h := s.Other(nil)
	if h == nil {
		return "", errors.New("no head runs")
	}
	argv := append([]string{filepath.Join(s.Bin, "luna"), "--server", "unix://" + h.Socket()}, args...)
	out, err := h.Command(tb.Context(), argv...).CombinedOutput()
	return string(out), err
}

// Luna is like [Try] for a command that must succeed.
func Luna(tb testing.TB, s *site.Site, args ...string) string {
	tb.Helper()
	out, err := Try(tb, s, args...)
	if err != nil {
		tb.Fatalf("luna %s: %v\n%s", args, err, out)
	}
	return out
}

// SwitchOn starts a machine, which is killed at the end of the test.
func SwitchOn(tb testing.TB, l *lab.Lab, config lab.MachineConfig) *lab.Machine {
	tb.Helper()
	m, err := l.Machine(tb.Context(), config)
	must(tb, err)
	tb.Cleanup(m.Kill)
	return m
}

// Wait returns the next text on the console that matches a pattern.
func Wait(tb testing.TB, m *lab.Machine, timeout time.Duration, pattern string) string {
	tb.Helper()
	text, err := m.WaitFor(labtest.Context(tb, timeout), regexp.MustCompile(pattern))
	must(tb, err)
	return text
}

// Run runs a command on the console after a login, and returns the trimmed output. The command must succeed.
func Run(tb testing.TB, m *lab.Machine, command string) string {
	tb.Helper()
	out, err := m.Run(tb.Context(), command)
	must(tb, err)
	return strings.TrimSpace(out)
}
