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
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/textfile"
)

// editor changes a text: --clear deletes the text, stdin replaces the text, and on a terminal an
// editor opens.
type editor struct{ clear bool }

func (e *editor) declare(c *cobra.Command) {
	c.Flags().BoolVar(&e.clear, "clear", false, "delete the text of an option such as --comment")
	syntax12.Modern(c, "clear")
}

// edit returns the new text. before is the old text, and name is the file name for the editor. A
// script with a syntax error is accepted with a warning, because the script can be unfinished.
func (e *editor) edit(ctx context.Context, s *session, before, name string) (text string, err error) {
	switch {
	case e.clear:
		return "", nil
	case !terminal.Is(s.cmd.InOrStdin()):
		text, err = readText(s)
	default:
		text, err = runEditor(ctx, s, before, name)
	}
	if err != nil {
		return "", err
	}
	if complaint := scriptError(ctx, name, text); complaint != "" {
		s.warn("%s", complaint)
	}
	return text, nil
}

// scriptError returns a warning about a script that cannot run as intended, or "". name is the name of the field.
func scriptError(ctx context.Context, name, text string) string {
	isForIPXE := name == "script"
	if !strings.HasSuffix(name, "script") || isForIPXE {
		return ""
	}
	if complaint := checkSyntax(ctx, text); complaint != "" {
		return fmt.Sprintf("%s is stored, but bash finds an error in it: %s", name, complaint)
	}
	if m := pastedCommand.FindStringIndex(text); m != nil {
		return fmt.Sprintf("%s is stored, but line %d has a code fence, a colour code, a no-break space or a typographic quote outside of quotes: bash reads it as a part of a word",
			name, 1+strings.Count(text[:m[0]], "\n"))
	}
	return ""
}

// pastedCommand matches what comes with a copy from a web page or a terminal, before the first quote or comment of a line.
var pastedCommand = regexp.MustCompile("(?m)^(```|[^#'\"\n]*[\x1b\u00a0“”‘’])")

// checkSyntax returns the errors that bash finds in a script. The result is "" for a valid script
// or without bash. Windows line endings are accepted, because the installer removes them.
func checkSyntax(ctx context.Context, script string) string {
	f, err := os.CreateTemp("", "luna-check-") // a file, because bash reads pipes byte by byte
	if err != nil {
		return ""
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if _, err := f.WriteString(textfile.Plain(script)); err != nil {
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

func readText(s *session) (string, error) {
	text, err := input.ReadLimited(s.cmd.InOrStdin(), "the text on stdin")
	if err != nil {
		return "", err
	}
	if text == "" {
		return "", refusef("", "", "stdin is empty and nothing was changed: give the text there, or --clear to erase the old one")
	}
	return text, nil
}

// runEditor opens a text in $EDITOR, and returns the new text. Editors expect a newline at the end, but stored texts have none.
func runEditor(ctx context.Context, s *session, old, name string) (string, error) {
	offered := old
	if !strings.HasSuffix(old, "\n") && old != "" {
		offered += "\n"
	}
	b, err := editBytes(ctx, s, []byte(offered), name)
	if err != nil {
		return "", err
	}
	if string(b) == offered {
		return old, nil
	}
	if b, err = textfile.Read("the edited text", b); err != nil {
		return "", input.BadFile("%v", err)
	}
	return input.TrimEnd(string(b)), nil
}

// editBytes opens a file with the content in $EDITOR, which may contain arguments. Some editors replace the file, so
// editBytes reads the file by name.
func editBytes(ctx context.Context, s *session, content []byte, name string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "luna-edit-")
	if err != nil {
		return nil, fmt.Errorf("make a place to edit the text: %w", err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		return nil, fmt.Errorf("write the text to edit: %w", err)
	}
	command := cmp.Or(os.Getenv("EDITOR"), "vi")
	ed := exec.CommandContext(ctx, "sh", "-c", command+` "$1"`, "luna", file)
	ed.Stdin, ed.Stdout, ed.Stderr = s.cmd.InOrStdin(), s.cmd.OutOrStdout(), s.cmd.ErrOrStderr()
	if err := ed.Run(); err != nil {
		return nil, refusef("", "", "the editor '%s' failed (%v) and nothing was changed: set EDITOR, or give the text on stdin", command, err)
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("read the edited text: %w", err)
	}
	defer f.Close()
	return input.ReadUpTo(f, "the edited text", input.MaxFile)
}
