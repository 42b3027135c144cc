package qemu

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/internal/sleep"
)

// Console stores the serial output of a machine as plain text, and writes a log with the seconds since power-on.
type Console struct {
	start time.Time
	log   io.Writer

	mu     sync.Mutex
	text   bytes.Buffer // without escape sequences and carriage returns
	next   int          // offset where the next WaitFor starts
	line   bytes.Buffer // not yet in the log
	escape escape
	ended  bool
}

// pollInterval is the shortest interval in which WaitFor searches the text. A search after every byte would take too much CPU
// time.
const pollInterval = 100 * time.Millisecond

// NewConsole returns an empty console with its log.
func NewConsole(log io.Writer) *Console { return &Console{start: time.Now(), log: log} }

// Write adds output of the machine.
func (c *Console) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range p {
		if !c.escape.text(b) || b == '\r' || b == 0 {
			continue
		}
		if c.line.Len() == 0 {
			fmt.Fprintf(&c.line, "[%7.2f] ", time.Since(c.start).Seconds())
		}
		c.line.WriteByte(b)
		c.text.WriteByte(b)
		if b == '\n' {
			if _, err := c.line.WriteTo(c.log); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

// End marks the console as complete.
func (c *Console) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	_, _ = c.line.WriteTo(c.log) // an error of the log file does not matter: the text is complete
}

// String returns the text.
func (c *Console) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.String()
}

// From returns the text after an offset.
func (c *Console) From(offset int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return string(c.text.Bytes()[offset:])
}

// WaitFor waits until the pattern matches text after the previous match, and returns the lines with the match.
func (c *Console) WaitFor(ctx context.Context, pattern *regexp.Regexp) (string, error) {
	for {
		began := time.Now()
		line, found, ended := c.match(pattern)
		if found {
			return line, nil
		}
		if ended {
			return "", fmt.Errorf("it is off and has not printed %q; its last lines:\n%s", pattern, lastLines(c.String(), 5))
		}
		pause := min(pollInterval+100*time.Since(began), 5*pollInterval) // the search in a long text must not slow down the machine
		if sleep.For(ctx, pause) != nil {
			return "", fmt.Errorf("it has not printed %q: %w; its last lines:\n%s", pattern, ctx.Err(), lastLines(c.String(), 5))
		}
	}
}

// match searches the pattern once, and stores the end of the match.
func (c *Console) match(pattern *regexp.Regexp) (line string, found, ended bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	text := c.text.Bytes()
	at := pattern.FindIndex(text[c.next:])
	if at == nil {
		return "", false, c.ended
	}
	from, to := c.next+at[0], c.next+at[1]
	c.next = to
	head := bytes.LastIndexByte(text[:from], '\n') + 1
	end := len(text)
	if to > from && text[to-1] == '\n' { // the pattern can include the end of the line
		to--
	}
	if i := bytes.IndexByte(text[to:], '\n'); i >= 0 {
		end = to + i
	}
	return string(text[head:end]), true, c.ended
}

// lastLines returns the last lines of a text, without empty lines.
func lastLines(text string, lines int) string {
	var all []string
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) != "" {
			all = append(all, strings.TrimRight(line, " \n"))
		}
	}
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// escape is the state of a parser for escape sequences of terminals (ECMA-48). Firmware and systemd print such
// sequences for colours and positions.
type escape int

const (
	plain   escape = iota
	escaped        // after ESC
	control        // in a control sequence: ESC [ ... letter
	str            // in a string: ESC ] ... BEL, or ESC P ... ESC \
	charset        // one byte follows: ESC ( B
)

// text reads the next byte and reports whether the byte is text.
func (e *escape) text(b byte) bool {
	was := *e
	switch {
	case b == 0x1b:
		*e = escaped
	case was == plain:
		return true
	case was == escaped && b == '[':
		*e = control
	case was == escaped && (b == ']' || b == 'P' || b == 'X' || b == '^' || b == '_'):
		*e = str
	case was == escaped && (b == '(' || b == ')' || b == '#'):
		*e = charset
	case was == control && (b < '@' || b > '~'): // parameters; the final byte is between @ and ~
	case was == str && b != 0x07:
	default:
		*e = plain
	}
	return false
}
