package pkglist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/clustervision/luna/image/sandbox"
)

const (
	// MaxBytes limits the output of a program, and the size of a list. A package takes about 60 bytes.
	MaxBytes = 8 << 20
	// maxSeconds limits the time of a program. An emulated rpm is the slowest one.
	maxSeconds = 120
)

// Commands returns a command for each package manager of an image directory. An image directory can have both, and either may own its files.
// Each command prints lines with the state, the name, the version and the architecture.
func Commands(imageDir string) (commands [][]string) {
	dpkg := sandbox.CommandIn(imageDir, sandbox.BuildPath, "dpkg-query")
	_, hasDatabase := sandbox.FileIn(imageDir, "/var/lib/dpkg/status")
	if dpkg != "" && hasDatabase {
		commands = append(commands, []string{dpkg, "--show", `--showformat=${db:Status-Status}\t${Package}\t${Version}\t${Architecture}\n`})
	}
	// Only rpm knows the place and the format of its database. The check of the headers would take most of its time.
	if rpm := sandbox.CommandIn(imageDir, sandbox.BuildPath, "rpm"); rpm != "" {
		const format = `installed\t%{NAME}\t%|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\t%{ARCH}\n`
		commands = append(commands, []string{rpm, "--query", "--all", "--nodigest", "--nosignature", "--queryformat", format})
	}
	return commands
}

// Query runs the commands in a sandbox, whose directory Work must exist. It fails if one command fails, because a part of the
// list would look like the whole.
func Query(ctx context.Context, box sandbox.Isolated, commands [][]string) (List, error) {
	var all List
	for _, command := range commands {
		output, err := run(ctx, box, command)
		if err != nil {
			return nil, err
		}
		found, err := parseOutput(output)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", command[0], err)
		}
		all = append(all, found...)
	}
	if len(all) == 0 {
		return nil, errors.New("the package database of the image is empty")
	}
	return all, nil
}

func run(ctx context.Context, box sandbox.Isolated, command []string) (output string, err error) {
	if box.Work, err = os.MkdirTemp(box.Work, ""); err != nil {
		return "", err
	}
	ctx, stop := context.WithTimeoutCause(ctx, maxSeconds*time.Second, fmt.Errorf("%s has not ended after %d seconds", command[0], maxSeconds))
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tooLong := func() { cancel(fmt.Errorf("%s prints more than %d MB", command[0], MaxBytes>>20)) }
	stdout := &limitedBuffer{exceeded: tooLong}
	stderr := &limitedBuffer{exceeded: tooLong}
	box.Stderr = stderr
	err = box.Run(ctx, stdout, command...)
	messages := strings.TrimSpace(stderr.data.String())
	if err == nil && strings.Contains("\n"+messages, "\nerror:") { // rpm skips damaged records, and succeeds
		err = fmt.Errorf("%s reports an error", command[0])
	}
	if err != nil && messages != "" {
		err = fmt.Errorf("%w: %.300q", err, messages)
	}
	return stdout.data.String(), err
}

// limitedBuffer keeps at most MaxBytes.
type limitedBuffer struct {
	data     bytes.Buffer
	exceeded func()
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.data.Len()+len(p) > MaxBytes {
		b.exceeded()
		return len(p), nil
	}
	return b.data.Write(p)
}

// parseOutput returns the packages that have files in the image directory. These include the packages of an interrupted installation.
func parseOutput(output string) (List, error) {
	var kept strings.Builder
	for line := range strings.Lines(output) {
		state, rest, _ := strings.Cut(line, "\t")
		isRemoved := state == "config-files" || state == "not-installed"
		isKey := strings.HasPrefix(rest, "gpg-pubkey\t") // rpm stores trusted keys like packages
		switch {
		case rest == "":
			return nil, notAPackage(line)
		case !isRemoved && !isKey:
			kept.WriteString(rest)
		}
	}
	return Parse(kept.String())
}
