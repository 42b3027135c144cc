package installer

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/clustervision/luna/image/microcode"
	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

const (
	messageNewCPU      = "the CPU has changed: the machine restarts to load its microcode"
	problemNoMicrocode = "the initrd had the microcode of another CPU: restart the node"
)

// microcodeCheck is the comparison of the CPUs with the microcode of the initrd.
type microcodeCheck struct {
	hardware func() plan.Hardware
	// mark is a file. The file exists if an installer has compared the CPUs since the start of the kernel; "": no file.
	mark    string
	done    bool
	missing bool // the installation continues without the microcode
}

func newMicrocodeCheck(e Environment) microcodeCheck {
	c := microcodeCheck{hardware: func() plan.Hardware { return readHardware(e) }}
	if e != Simulation {
		c.mark = filepath.Join(host.WorkDir, "microcode-missing")
	}
	return c
}

// isFirstOfBoot creates the mark, and reports whether the mark is new.
func (c microcodeCheck) isFirstOfBoot() bool {
	if c.mark == "" {
		return true
	}
	_ = os.MkdirAll(filepath.Dir(c.mark), 0o700) // after an error, OpenFile fails too
	f, err := os.OpenFile(c.mark, os.O_CREATE|os.O_EXCL, 0o600)
	return err == nil && f.Close() == nil
}

// checkMicrocode restarts the machine if its initrd had the microcode of other CPUs. Only the first call in a boot can restart
// the machine, so no step has run before a restart.
func (in *Installer) checkMicrocode(ctx context.Context) {
	c := &in.microcode
	if c.done || microcode.MeansAll(in.cfg.Boot.Microcode) {
		return
	}
	c.done = true
	found := c.hardware()
	if microcode.Covers(in.cfg.Boot.Microcode, found.Microcode) {
		return
	}
	if c.isFirstOfBoot() && in.recordCPUs(ctx, found) {
		in.log.Info(messageNewCPU)
		in.report(plan.Report{Stage: plan.StageRequest, Message: messageNewCPU})
		in.flush(ctx)
		err := in.cfg.Restart() // returns only after a failure
		in.log.Error("the machine does not restart", "err", err)
	}
	in.log.Warn("the installation continues without the microcode", "loaded", in.cfg.Boot.Microcode, "needed", found.Microcode)
	c.missing = true
}

// recordCPUs sends the hardware to the heads, and reports whether this has corrected the microcode of the next boot. If the heads knew
// the CPUs before, the boot script came from an old state, and each restart could get the same script.
func (in *Installer) recordCPUs(ctx context.Context, found plan.Hardware) bool {
	if microcode.Covers(in.plan.Microcode, found.Microcode) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, min(recordTimeout, in.cfg.PlanTimeout))
	defer cancel()
	in.report(plan.Report{Stage: plan.StageRequest, Hardware: &found})
	for sleep.For(ctx, min(in.cfg.Backoff, 2*time.Second)) == nil {
		p, _, err := in.heads.plan(ctx, in.plan.ImageVersion, "", planTimeout)
		if err == nil && microcode.Covers(p.Microcode, found.Microcode) {
			return true
		}
		in.reporter.repeat() // a head may have failed before it has stored the report
	}
	return false
}
