package labtest

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
)

// SSH runs a shell command as root on a node that has booted the tree of a [Recipe], and returns the standard output.
// The connection goes from a host of the lab to the address of the node. SSH waits until the node accepts the login or
// the context ends. The command must succeed.
func SSH(ctx context.Context, tb testing.TB, from *lab.Host, tree, address, command string) string {
	tb.Helper()
	return SSHAs(ctx, tb, from, tree, "root", address, command)
}

// SSHAs is like [SSH], for a user who accepts the key of root.
func SSHAs(ctx context.Context, tb testing.TB, from *lab.Host, tree, user, address, command string) string {
	tb.Helper()
	const noConnection = 255 // exit code of ssh
	for {
		cmd := from.Command(ctx, "ssh", "-i", filepath.Join(tree, keyFile), "-F", "none", "-o", "BatchMode=yes", "-o", "ConnectTimeout=60",
			"-o", "KexAlgorithms=curve25519-sha256", // the default takes seconds in an emulator
			"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR", user+"@"+address, "--", command)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err == nil {
			return string(out)
		}
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == noConnection {
			select {
			case <-time.After(time.Second):
				continue
			case <-ctx.Done():
			}
		}
		tb.Fatalf("ssh %s %s: %v\n%s%s", address, command, err, out, &stderr)
	}
}
