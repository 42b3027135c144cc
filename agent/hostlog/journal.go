package hostlog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"
)

const journalTimeout = 3 * time.Second

// harmless matches the beginning of a line of the journal, as far as the text comes from source code.
var harmless = regexp.MustCompile(`^\d\S+ \S+ (?:systemd\[1\]: .*|luna\[\d+\]: (?:` + strings.Join([]string{
	`level=\w+ msg=(?:"[^"]*"|\w+)`,
	`\{"level":"\w+","msg":"[^"]*"`,
	`panic:(?: runtime error: .*)?`,
	`fatal error: .*`,
	`goroutine \d+ .*`,
	`\s*\S+\.(?:go|s):\d+`,
}, "|") + `)?)`)

// Journal returns the end of the journal of the service without values: messages, positions of crashes, and the lines of systemd.
// The journal outlives the inventory, so nobody knows the secrets in its values.
func Journal(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "journalctl", "--unit=luna", "--lines="+strconv.Itoa(maxLines), "--output=short-iso", "--quiet", "--no-pager")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("journalctl: %w", err)
	}
	var lines []string
	for line := range strings.Lines(string(out)) {
		if start := harmless.FindString(line); start != "" {
			lines = append(lines, start)
		}
	}
	if lines == nil {
		return "", errors.New("the journal has no lines of the service luna that this user may read")
	}
	return strings.Join(lines, "\n"), nil
}

var prettyName = regexp.MustCompile(`(?m)^PRETTY_NAME="?([^"\n]*)`)

// System names the distribution, the kernel and the architecture of the local machine.
func System() string {
	name := "unknown distribution"
	release, _ := os.ReadFile("/etc/os-release") // optional
	if match := prettyName.FindSubmatch(release); match != nil {
		name = string(match[1])
	}
	kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease") // optional
	return fmt.Sprintf("%s, Linux %s, %s, %s", name, strings.TrimSpace(string(kernel)), runtime.GOARCH, runtime.Version())
}
