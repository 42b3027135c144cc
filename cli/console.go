package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/terminal"
)

func nodeConsole(a *app) *cobra.Command {
	var lines int
	var take bool
	c := named(&cobra.Command{
		Use:   "console NAME",
		Short: "Connect to the serial console of a node",
		Long: `Connect to the serial console of a node over its BMC (IPMI or SSH). The command
needs a credential with the role admin. Several users can use the same console.

To end the session, type ~. at the beginning of a line. In a session of ssh, type ~~.
because ssh has the same escape character. To send ~ at the beginning of a line, type
~~ (in ssh: ~~~). A session without a terminal ends with Ctrl-C or SIGTERM.

With --lines, print the last lines and exit. Luna keeps the last 500 lines of nodes
whose group has console=yes, also if the node has failed. In other groups, Luna connects
to the BMC only while users are connected.

A BMC accepts one console session. If another program has the session, for example
ipmitool, the command is refused. --take ends the session of the program (only IPMI).`,
		Example: `  luna node console node001
  luna node console node001 --lines 200
  luna group set compute console=yes`,
		RunE: a.do(ofOneObject("node", func(ctx context.Context, s *session) error {
			if s.given("lines") {
				return printConsole(ctx, s, lines)
			}
			return runConsole(ctx, s, take)
		})),
	})
	f := c.Flags()
	f.IntVar(&lines, "lines", 0, "print the last lines, at most 500, and exit")
	f.BoolVar(&take, "take", false, "end the session of another program with the BMC")
	syntax12.Modern(c, "lines", "take")
	c.MarkFlagsMutuallyExclusive("lines", "take")
	return c
}

// printConsole prints the last lines of the console.
func printConsole(ctx context.Context, s *session, count int) error {
	if count < 1 {
		return usagef("argument --lines: it cannot be less than 1")
	}
	lines, err := s.ConsoleLines(ctx, s.name)
	if err != nil {
		return err
	}
	if len(lines) == 0 {
		s.note("no recorded output of node '%s'. Luna records the consoles of groups with console=yes. `luna node console %s` shows whether the BMC can be reached", s.name, s.name)
	}
	for _, l := range lines[max(0, len(lines)-count):] {
		if _, err := fmt.Fprintln(s.stdout(), terminal.Printable(l)); err != nil {
			return err
		}
	}
	return nil
}

// reconnectTimeout is the time in which another head must take over the console of a failed head.
const reconnectTimeout = 30 * time.Second

// errEscape ends a session after ~.
var errEscape = errors.New("the user has ended the session")

// runConsole connects the terminal with the console of the node. If the head fails, runConsole connects again.
func runConsole(ctx context.Context, s *session, take bool) error {
	console, err := s.within(0).OpenConsole(ctx, s.name, take)
	if err != nil {
		return err
	}
	input := s.cmd.InOrStdin()
	terminal := terminal.Is(input)
	if terminal {
		s.note("connected to the console of node '%s'; ~. ends the session", s.name)
		fd := int(input.(*os.File).Fd())
		old, err := term.MakeRaw(fd)
		if err != nil {
			return fmt.Errorf("change the mode of the terminal: %w", err)
		}
		defer func() {
			_ = term.Restore(fd, old) // an error means a closed terminal
			s.note("")
		}()
	}
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var current consoleInput
	current.Store(&console)
	go func() {
		err := copyInput(&current, input)
		// The end of a file with input does not end the session, so that a script can record the output.
		if terminal || !errors.Is(err, io.EOF) {
			end(cmp.Or(err, errEscape))
		}
	}()
	for err == nil {
		copyOutput(ctx, s.stdout(), *current.Load())
		if ctx.Err() != nil {
			break
		}
		fmt.Fprint(s.cmd.ErrOrStderr(), "\r\n[luna: the head has closed the connection; connecting again]\r\n")
		var next io.ReadWriteCloser
		if next, err = reopenConsole(ctx, s); err == nil {
			current.Store(&next)
		}
	}
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if errors.Is(err, errEscape) {
		return nil
	}
	return err
}

// copyOutput copies the output of the console until the connection or ctx ends, and closes the connection.
func copyOutput(ctx context.Context, to io.Writer, console io.ReadCloser) {
	defer console.Close()
	defer context.AfterFunc(ctx, func() { console.Close() })()
	_, _ = io.Copy(to, console)
}

// reopenConsole connects to the console after the failure of a head.
func reopenConsole(ctx context.Context, s *session) (console io.ReadWriteCloser, err error) {
	_, interrupted := await(ctx, reconnectTimeout, time.Second, func(ctx context.Context) (bool, error) {
		console, err = s.within(0).OpenConsole(ctx, s.name, false)
		return err == nil, nil
	})
	return console, cmp.Or(interrupted, err)
}

// consoleInput sends input to the current connection.
type consoleInput struct {
	atomic.Pointer[io.ReadWriteCloser]
}

// Write sends input to the console. During a reconnection, the input is lost.
func (c *consoleInput) Write(b []byte) (int, error) {
	_, _ = (*c.Load()).Write(b)
	return len(b), nil
}

// copyInput sends input to the console until the input ends, or contains ~. at the beginning of a line. In the second
// case, the error is nil.
func copyInput(console io.Writer, input io.Reader) error {
	buffer := make([]byte, 1024)
	lineStart, tilde, end := true, false, false
	for {
		n, err := input.Read(buffer)
		var out []byte
		for _, b := range buffer[:n] {
			if !tilde && lineStart && b == '~' {
				tilde = true
				continue
			}
			if end = tilde && b == '.'; end {
				break
			}
			if tilde && b != '~' {
				out = append(out, '~')
			}
			out = append(out, b)
			tilde, lineStart = false, b == '\r' || b == '\n'
		}
		if _, failed := console.Write(out); failed != nil || end {
			return failed
		}
		if err != nil {
			return err
		}
	}
}
