package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
)

// editor changes a text: --clear deletes the text, stdin replaces the text, and on a terminal an
// editor opens.
type editor struct{ clear bool }

func (e *editor) declare(c *cobra.Command) {
	c.Flags().BoolVar(&e.clear, "clear", false, "delete the text")
	modern(c, "clear")
}

// edit returns the new text. before is the old text, and name is the file name for the editor. A
// script with a syntax error is accepted with a warning, because the script can be unfinished.
func (e *editor) edit(ctx context.Context, s *session, before, name string) (text string, err error) {
	switch {
	case e.clear:
		return "", nil
	case !isTerminal(s.cmd.InOrStdin()):
		text, err = readText(s)
	default:
		text, err = runEditor(ctx, s, before, name)
	}
	if err != nil || !strings.HasSuffix(name, "script") {
		return text, err
	}
	if complaint := checkSyntax(ctx, text); complaint != "" {
		s.warn("%s is stored, but bash finds an error in it: %s", name, complaint)
	}
	return text, nil
}

// checkSyntax returns the errors that bash finds in a script. The result is "" for a valid script
// or without bash. Windows line endings are accepted, because the installer removes them.
func checkSyntax(ctx context.Context, script string) string {
	f, err := os.CreateTemp("", "luna-check-") // a file, because bash reads pipes byte by byte
	if err != nil {
		return ""
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if _, err := f.WriteString(strings.ReplaceAll(script, "\r\n", "\n")); err != nil {
		return ""
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return ""
	}
	bash := exec.CommandContext(ctx, "bash", "-n")
	bash.Stdin = f
	out, err := bash.CombinedOutput()
	if _, complained := errors.AsType[*exec.ExitError](err); complained {
		return strings.TrimSpace(string(out))
	}
	return ""
}

// trimEnd removes the newlines at the end of a text. After a carriage return one newline stays:
// otherwise the carriage return would be a part of the last command of a script.
func trimEnd(text string) string {
	text = strings.TrimRight(text, "\n")
	if strings.HasSuffix(text, "\r") {
		text += "\n"
	}
	return text
}

// readLimited returns a text of at most inventory.MaxScript bytes. The name of the source is for errors.
func readLimited(r io.Reader, source string) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, inventory.MaxScript+1))
	switch {
	case err != nil:
		return "", badFile("read %s: %v", source, err)
	case len(b) > inventory.MaxScript:
		return "", badFile("%s is longer than %d bytes", source, inventory.MaxScript)
	case !utf8.Valid(b):
		return "", badFile("%s is no text in UTF-8", source)
	}
	return trimEnd(string(b)), nil
}

func readText(s *session) (string, error) {
	text, err := readLimited(s.cmd.InOrStdin(), "the text on stdin")
	if err != nil {
		return "", err
	}
	if text == "" {
		return "", refusef("", "", "stdin is empty and nothing was changed: give the text there, or --clear to erase the old one")
	}
	return text, nil
}

// runEditor opens a text in $EDITOR, which may contain arguments, and returns the new text. Some
// editors replace the file, so runEditor reads the file by name. Editors expect a newline at the
// end, but stored texts have none.
func runEditor(ctx context.Context, s *session, old, name string) (string, error) {
	dir, err := os.MkdirTemp("", "luna-edit-")
	if err != nil {
		return "", fmt.Errorf("make a place to edit the text: %w", err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, name)
	offered := old
	if !strings.HasSuffix(old, "\n") && old != "" {
		offered += "\n"
	}
	if err := os.WriteFile(file, []byte(offered), 0o600); err != nil {
		return "", fmt.Errorf("write the text to edit: %w", err)
	}
	command := cmp.Or(os.Getenv("EDITOR"), "vi")
	ed := exec.CommandContext(ctx, "sh", "-c", command+` "$1"`, "luna", file)
	ed.Stdin, ed.Stdout, ed.Stderr = s.cmd.InOrStdin(), s.cmd.OutOrStdout(), s.cmd.ErrOrStderr()
	if err := ed.Run(); err != nil {
		return "", refusef("", "", "the editor '%s' failed (%v) and nothing was changed: set EDITOR, or give the text on stdin", command, err)
	}
	f, err := os.Open(file)
	if err != nil {
		return "", fmt.Errorf("read the edited text: %w", err)
	}
	defer f.Close()
	b, err := readUpTo(f, "the edited text", maxFile)
	if err != nil {
		return "", err
	}
	if string(b) == offered {
		return old, nil
	}
	return trimEnd(string(b)), nil
}

// isTerminal reports whether a stream is a terminal.
func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// terminalSize returns the number of columns and lines of a terminal, or 0 if the size is unknown.
func terminalSize(stream any) (columns, lines int) {
	f, ok := stream.(*os.File)
	if !ok {
		return 0, 0
	}
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0, 0
	}
	return int(size.Col), int(size.Row)
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
