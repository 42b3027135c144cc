package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
)

// Tables and messages have two styles: plain for people, and that of Luna 1.2 for the scripts that parse them.

// styleVariable is the environment variable that selects the style.
const styleVariable = "LUNA_OUTPUT"

// isPlain reports whether a stream gets the plain style. --output decides first, then the environment, then the kind of stream.
func isPlain(cmd *cobra.Command, stream io.Writer) bool {
	style := os.Getenv(styleVariable)
	if f := cmd.Flag("output"); f != nil && isStyle(f.Value.String()) {
		style = f.Value.String()
	}
	if isStyle(style) {
		return style == view.FormatPlain
	}
	return terminal.Is(stream)
}

func isStyle(format string) bool { return format == view.FormatPlain || format == view.FormatTable }

// checkStyle warns about an unknown style. It is no error, because a script may use the variable for its own purpose.
func (s *session) checkStyle() {
	if style := os.Getenv(styleVariable); style != "" && !isStyle(style) {
		s.warn("%s=%s is ignored: the variable takes plain or table, and -o selects JSON or YAML", styleVariable, style)
	}
}

// The levels of messages.
const (
	levelError   = "ERROR"
	levelWarning = "WARNING"
	levelInfo    = "INFO"
)

// tell prints a message on stderr. object is the type of object that the message is about, or "".
func tell(cmd *cobra.Command, level, object string, lines ...string) {
	w := cmd.ErrOrStderr()
	plain := isPlain(cmd, w)
	for i, line := range lines {
		prefix := ""
		switch {
		case !plain:
			prefix = level + ":" + logger(cmd, object) + ":"
		case level != levelInfo && i == 0:
			prefix = strings.ToLower(level) + ": "
		}
		fmt.Fprintln(w, prefix+terminal.Printable(line))
	}
}

// logger returns the logger name in messages: the type of the object, or the noun of the command.
func logger(cmd *cobra.Command, object string) string {
	if object == "" {
		for object = cmd.Name(); cmd.HasParent() && cmd.Parent().HasParent(); {
			cmd = cmd.Parent()
			object = cmd.Name()
		}
	}
	if object == "status" { // the same command as luna cluster status
		object = "cluster"
	}
	return "luna." + object
}

// note prints a message without a level.
func (s *session) note(format string, args ...any) {
	fmt.Fprintln(s.cmd.ErrOrStderr(), terminal.Printable(fmt.Sprintf(format, args...)))
}

// hint prints a note that only people get.
func (s *session) hint(format string, args ...any) {
	if isPlain(s.cmd, s.cmd.ErrOrStderr()) {
		s.note(format, args...)
	}
}

func (s *session) warn(format string, args ...any) {
	tell(s.cmd, levelWarning, "", fmt.Sprintf(format, args...))
}

func notices(s *session, list []string) { tell(s.cmd, levelInfo, "", list...) }

// waitNotes returns a function that says what the command waits for. It prints nothing in the first second, and no repetition.
func (s *session) waitNotes() func(what string) {
	begin := time.Now()
	told := ""
	return func(what string) {
		if what != told && time.Since(begin) > time.Second {
			s.note("waiting for %s", what)
			told = what
		}
	}
}
