package boottest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/qemu"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

const (
	pollInterval = 200 * time.Millisecond
	// stepTimeout is the default timeout of a step. An emulated machine needs installTimeout to build an initrd.
	stepTimeout    = 10 * time.Minute
	installTimeout = 30 * time.Minute
	// loginGrace is the time for which the test tries to log in after the end of the start.
	loginGrace = 30 * time.Second
)

// run follows one machine through its boots.
type run struct {
	*job
	progress func(api.JobEvent)
	head     head
	node     *inventory.Node
	console  *qemu.Console

	offset int      // of the first console line that is not read yet
	lines  []string // of the present boot
	prefix string   // of the names of checks

	attempts int // boots until the end of the installation
}

// all runs the checks. An error means that the test has no result.
func (r *run) all(ctx context.Context, start StartHead, log io.Writer) (err error) {
	if r.head, err = r.startHead(ctx, start); err != nil {
		return fmt.Errorf("start the temporary head: %w", err)
	}
	r.node, _ = r.head.view().Node(r.Node)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if r.console, err = r.startMachine(ctx, log, stop); err != nil {
		return err
	}
	defer r.console.End()
	r.boots(ctx)
	if err := context.Cause(ctx); !errors.Is(err, errOff) {
		return err
	}
	r.add(failed("power", errOff.Error()))
	return nil
}

func (r *run) boots(ctx context.Context) {
	if !r.install(ctx) {
		return
	}
	sh := r.checkSystem(ctx)
	if _, hasFailed := firstFailed(r.checks); hasFailed || r.Root != plan.RootDisk {
		return
	}
	r.prefix = "disk: "
	r.progress(api.JobEvent{Phase: "restart from the disk"})
	_, _ = sh.run(ctx, "(sleep 1; reboot) >/dev/null 2>&1 &") // the next step notices a missing restart
	isSent := func() (string, bool) {
		s := r.status()
		return "", history.InLocalBoot(r.node, &s)
	}
	if r.await(ctx, "restart", r.timeout(), isSent) {
		r.lines = nil
		r.checkSystem(ctx)
	}
}

func (r *run) timeout() time.Duration { return cmp.Or(r.Timeout, stepTimeout) }

func (r *run) status() inventory.Status { return r.head.view().StoredStatus(r.node.ID) }

func (r *run) add(checks ...api.TestCheck) {
	for _, c := range checks {
		c.Name = r.prefix + c.Name
		r.checks = append(r.checks, c)
	}
}

// readConsole returns the new complete lines.
func (r *run) readConsole() (lines []string) {
	text := r.console.From(r.offset)
	text = text[:strings.LastIndexByte(text, '\n')+1]
	r.offset += len(text)
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	r.lines = append(r.lines, lines...)
	return lines
}

// await waits until poll is done. A new step from poll restarts the timeout. If the boot stops, await adds a failed check.
func (r *run) await(ctx context.Context, name string, timeout time.Duration, poll func() (step string, done bool)) bool {
	last, since := "", time.Now()
	for {
		step, done := poll()
		if done {
			r.readConsole()
			return true
		}
		if step != last {
			last, since = step, time.Now()
		}
		reason := r.stopped(ctx)
		if reason == "" && time.Since(since) > timeout {
			reason = fmt.Sprint("no progress within ", timeout, unfinished(r.lines))
		}
		if reason != "" {
			r.add(r.explain(ctx, name, reason))
			return false
		}
		mesh.Sleep(ctx, pollInterval)
	}
}

// stopped returns why the boot cannot succeed, or "".
func (r *run) stopped(ctx context.Context) string {
	if lines := matching(r.readConsole(), fatal); lines != nil {
		mesh.Sleep(ctx, 2*time.Second) // the next lines and the report of the machine may have the reason
		return lines[0]
	}
	s := r.status()
	allowed := max(1, r.attempts)
	if r.Root == plan.RootDisk {
		allowed += 3 // SELinux and the shim can restart the machine
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx).Error()
	case s.Failed:
		return cmp.Or(inventory.LastLine(s.Message), s.Stage+" has failed")
	case len(s.Boots) > allowed && r.attempts > 0, len(s.Boots) > allowed+2: // the heads try both initrds
		return restarted
	}
	return ""
}

// install waits for the end of the installer.
func (r *run) install(ctx context.Context) bool {
	timeout := r.timeout()
	if !r.Hardware.KVM && len(r.Hardware.Disks) > 0 {
		timeout = cmp.Or(r.Timeout, installTimeout)
	}
	shown := ""
	installed := r.await(ctx, "installation", timeout, func() (string, bool) {
		s := r.status()
		step := cmp.Or(s.Stage, "firmware")
		if self, err := r.head.Self(ctx); err == nil && s.Stage == plan.StageDownload && self.Progress[r.Node].Percent >= 10 {
			step += fmt.Sprintf(" %d%%", int(self.Progress[r.Node].Percent)/10*10)
		}
		if step != shown {
			shown = step
			r.progress(api.JobEvent{Phase: step})
		}
		return step, s.FinishedBoots > 0
	})
	if installed {
		s := r.status()
		r.attempts = len(s.Boots)
		r.add(installationChecks(problem.Join(s.Problems, s.Topics), r.lines)...)
	}
	return installed
}

// installationChecks judges the problems that did not stop the installer.
func installationChecks(problems []problem.Problem, console []string) (checks []api.TestCheck) {
	for _, p := range problems {
		output := messagesOf(p, console)
		var c api.TestCheck
		switch {
		case !p.Kind.IsUnhealthy():
			c = warning("installation", p.Text)
		case matching(output, lacksSite) != nil:
			c = notChecked("installation", "the command needs a server or a device of the site: "+p.Text)
		default:
			c = failed("installation", p.Text)
		}
		c.Output = output
		checks = append(checks, c)
	}
	if checks == nil {
		return []api.TestCheck{ok("installation", "DHCP, boot loader, image, scripts, files and accounts")}
	}
	return checks
}

// messagesOf returns the messages of a failed command, which only the console has.
func messagesOf(p problem.Problem, console []string) []string {
	_, program := p.Command()
	if program == "" {
		return nil
	}
	messages := matching(console, `(^|[ /])`+regexp.QuoteMeta(program)+`: `)
	return lastLines(slices.DeleteFunc(messages, func(line string) bool { return strings.Contains(line, p.Text) }))
}

// logIn waits until root can log in. The result is nil after a failure.
func (r *run) logIn(ctx context.Context) (sh *shell) {
	r.progress(api.JobEvent{Phase: "login"})
	var err error
	var started time.Time
	seen := 0
	ended := r.await(ctx, "login", r.timeout(), func() (string, bool) {
		if started.IsZero() && matching(r.lines[seen:], startEnded) != nil {
			started = time.Now()
		}
		seen = len(r.lines)
		isLast := !started.IsZero() && time.Since(started) > loginGrace
		sh, err = r.dial(ctx)
		return "", err == nil || isLast
	})
	if ended && err != nil {
		r.add(r.explain(ctx, "login", "the system has started, and root cannot log in: "+err.Error()))
	}
	return sh
}
