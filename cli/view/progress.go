package view

import (
	"fmt"
	"io"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
)

// Progress shows the progress of a long job: on a terminal in a line that changes, in a log in a
// few lines.
type Progress struct {
	w        io.Writer
	job      string // for example "pack compute"
	terminal bool
	now      func() time.Time

	phase string    // of the last line
	tenth int64     // of the last line: progress in tenths
	at    time.Time // of the last line
}

// logEvery is the minimum time between two lines with the same phase in a log.
const logEvery = 5 * time.Second

// NewProgress returns the progress of a job, such as "pack compute".
func NewProgress(w io.Writer, job string) *Progress {
	return &Progress{w: w, job: job, terminal: terminal.Is(w), now: time.Now}
}

// Show prints an event of the job.
func (p *Progress) Show(e api.JobEvent) {
	if e.Done > 0 || e.Total > 0 {
		e.Message = "" // the name of the current file changes too fast to read
	}
	line := fmt.Sprintf("%s: %s", p.job, e.Phase)
	switch {
	case e.Total > 0:
		line += fmt.Sprintf(" %d%% (%s of %s)", e.Done*100/e.Total, size(e.Done), size(e.Total))
	case e.Done > 0:
		line += fmt.Sprintf(" (%s)", size(e.Done))
	}
	if e.Message != "" {
		line += ": " + terminal.Printable(e.Message)
	}
	switch {
	case e.Phase == api.JobDone && e.Message == "":
	case p.terminal && e.Message == "":
		fmt.Fprintf(p.w, "\r%s\x1b[K", line)
		p.phase = e.Phase
	case p.terminal:
		fmt.Fprintf(p.w, "\r%s\x1b[K\n", line)
		p.phase = ""
	case p.due(e):
		fmt.Fprintln(p.w, line)
	}
}

// due reports whether a log needs a new line: at once for a new phase or a message, otherwise after
// another tenth and at least logEvery.
func (p *Progress) due(e api.JobEvent) bool {
	tenth, now := int64(0), p.now()
	if e.Total > 0 {
		tenth = e.Done * 10 / e.Total
	}
	more := (tenth != p.tenth || e.Total == 0) && now.Sub(p.at) >= logEvery
	if e.Message == "" && e.Phase == p.phase && !more {
		return false
	}
	p.phase, p.tenth, p.at = e.Phase, tenth, now
	return true
}

// End finishes the changing line on a terminal.
func (p *Progress) End() {
	if p.terminal && p.phase != "" {
		fmt.Fprintln(p.w)
	}
}
