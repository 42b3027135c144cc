package terminal

import (
	"fmt"
	"io"
	"strings"
)

// Redraw replaces the text on a terminal.
type Redraw struct {
	w     io.Writer
	lines int // of the last text
}

// Show replaces the last text. Lines that do not fit on the terminal are printed only in the final text.
func (r *Redraw) Show(text string, final bool) {
	if _, height := Size(r.w); height > 1 && !final {
		lines := strings.SplitAfter(text, "\n")
		text = strings.Join(lines[:min(len(lines), height-1)], "")
	}
	up := ""
	if r.lines > 0 {
		up = fmt.Sprintf("\x1b[%dA", r.lines)
	}
	r.lines = strings.Count(text, "\n")
	_, _ = io.WriteString(r.w, up+strings.ReplaceAll(text, "\n", "\x1b[K\n")+"\x1b[J") // the next text has the same error
}

// NewRedraw returns a Redraw for a terminal.
func NewRedraw(w io.Writer) *Redraw { return &Redraw{w: w} }
