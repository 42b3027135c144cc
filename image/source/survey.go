package source

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/shellword"
)

//go:embed survey.sh
var surveyScript string

// ask calls functions of survey.sh on the host. It returns the answers as rows with the given number of fields.
func (spec *GrabSpec) ask(ctx context.Context, width int, calls ...[]string) ([][]string, error) {
	if len(calls) == 0 {
		return nil, nil
	}
	script := bytes.NewBufferString(surveyScript + "printf 'begin\\0'\n")
	for _, call := range calls {
		for _, word := range call {
			script.WriteString(shellword.Quote(word) + " ")
		}
		script.WriteString("\n")
	}
	script.WriteString("printf end\n")
	var out, said bytes.Buffer
	cmd := exec.CommandContext(ctx, "ssh", append(spec.sshOptions(), "-l", "root", "--", spec.Host, "sh")...)
	cmd.Stdin = script
	cmd.Stdout = &out
	cmd.Stderr = &said
	cmd.WaitDelay = 5 * time.Second
	err := sandbox.Start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case cmd.ProcessState.ExitCode() == rsyncNoShell:
		return nil, fmt.Errorf("check that 'ssh root@%s true' works on this machine without a password: %s", spec.Host, lastLines(said.String()))
	case err != nil:
		return nil, fmt.Errorf("%w: %s", err, lastLines(said.String()))
	}
	fields := strings.Split(out.String(), "\x00")
	last := len(fields) - 1
	if fields[0] != "begin" || fields[last] != "end" || (last-1)%width != 0 {
		return nil, errors.New("the answer of the host is unreadable: check that root gets a shell there, and that its login prints nothing")
	}
	return slices.Collect(slices.Chunk(fields[1:last], width)), nil
}
