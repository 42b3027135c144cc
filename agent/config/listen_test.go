package config

import (
	"errors"
	"net/netip"
	"os/exec"
	"syscall"
	"testing"
)

// TestListenBesideNewProcesses: a join and a recovery open the ports again, while the agent may start programs.
func TestListenBesideNewProcesses(t *testing.T) {
	address := netip.MustParseAddr("127.254.0.1")
	l, err := Listen(address, 0, "api-port", nil)
	if err != nil {
		t.Fatal(err)
	}
	port := Port(l)
	done := make(chan error, 1)
	go func() {
		var err error
		for range 200 {
			err = errors.Join(err, exec.CommandContext(t.Context(), "true").Run())
		}
		done <- err
	}()
	for len(done) == 0 {
		l.Close()
		if l, err = Listen(address, port, "api-port", nil); err != nil {
			t.Fatal(err)
		}
	}
	defer l.Close()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if _, err := Listen(address, port, "api-port", nil); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a second listener: %v", err)
	}
}
