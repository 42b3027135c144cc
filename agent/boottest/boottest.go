// Package boottest boots an image version in a virtual machine, for luna osimage test.
//
// The agent copies the settings of one node into the backup of a small cluster. A child process restores the backup in a
// temporary head, starts QEMU, and runs the checks. The child has its own network, mounts and processes. So the kernel removes
// the machine, its disks and all secrets when the child ends, and the child ends with the agent.
package boottest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Test has the input of a test.
type Test struct {
	Config    *config.Config
	Path      func(sha256 string) string // of an artifact
	Inventory *inventory.Inventory
	OSImage   inventory.OSImage // may be missing in Inventory
	api.TestOptions
}

// Check returns the reasons against a test that are known before a build.
func (t Test) Check() error {
	if err := t.checkOptions(); err != nil {
		return inventory.Errorf(inventory.KindInvalid, "osimage", t.OSImage.Name, "%v", err)
	}
	subjects, err := t.subjects()
	if err != nil {
		return err
	}
	smallest := inventory.ImageVersion{Arch: runtime.GOARCH}
	if v, ok := inventory.NewestVersion(t.Inventory, &t.OSImage); ok {
		smallest.Arch = v.Arch
	}
	return t.checkHead(subjects, smallest)
}

func (t Test) checkOptions() error {
	for _, pattern := range t.AllowFailed {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("'%s' is not a pattern for units: write a name with * and ?, such as 'gpu-*'", pattern)
		}
	}
	switch {
	case t.Group != "" && t.Node != "":
		return errors.New("a test takes its settings from a group or from a node: name only one of them")
	case !slices.Contains([]string{"", api.FirmwareBIOS, api.FirmwareUEFI, api.FirmwareInsecure}, t.Firmware):
		return fmt.Errorf("'%s' is not a firmware type: choose bios, uefi or uefi-insecure", t.Firmware)
	case t.MemoryMiB != 0 && (t.MemoryMiB < 256 || t.MemoryMiB > 1<<30):
		return fmt.Errorf("a machine cannot have %d MiB of memory: write a number of MiB from 256 on, such as 8192", t.MemoryMiB)
	case t.Port < 0 || t.Port > 65535:
		return fmt.Errorf("%d is not a port: write a number from 1 to 65535", t.Port)
	case t.Timeout < 0:
		return errors.New("the timeout cannot be negative")
	case slices.ContainsFunc(t.Checks, func(c string) bool { return strings.TrimSpace(c) == "" }):
		return errors.New("a check is empty, and would always pass: write a shell command")
	}
	return nil
}

// checkHead refuses a test if the head cannot run one of the machines.
func (t Test) checkHead(subjects []subject, v inventory.ImageVersion) error {
	for _, s := range subjects {
		h, err := hardwareFor(s.group, v, t.TestOptions)
		if err == nil {
			err = cmp.Or(h.Check(), checkMemory(h.MemoryMiB), checkSpace(t.Config.DataDir, h.written))
		}
		if err != nil {
			return t.refuse("head '%s' cannot test osimage '%s': %v", t.Config.Name, t.OSImage.Name, err)
		}
	}
	return nil
}

func (t Test) refuse(format string, args ...any) error {
	return inventory.Errorf(inventory.KindRefused, "osimage", t.OSImage.Name, format, args...)
}

// Run tests a version, and sends the report as an event. A failed test has a report and an error. A test that could not
// run to its end has only an error.
func (t Test) Run(ctx context.Context, v inventory.ImageVersion, progress func(api.JobEvent)) (*api.TestReport, error) {
	subjects, err := t.subjects()
	if err == nil {
		err = t.checkHead(subjects, v)
	}
	if err != nil {
		return nil, err
	}
	report := &api.TestReport{OSImage: t.OSImage.Name, Version: v.ID, Head: t.Config.Name}
	var failure error
	for _, s := range subjects {
		m, err := t.runMachine(ctx, s, v, progress)
		if err != nil {
			return nil, t.refuse("the test of osimage '%s' has no result: %v", t.OSImage.Name, err)
		}
		report.Machines = append(report.Machines, m)
		if c, ok := firstFailed(m.Checks); ok {
			failure = t.refuse("version %s of osimage '%s' has failed the check '%s': %s", v.ID, t.OSImage.Name, c.Name, c.Detail)
			break
		}
	}
	report.Passed = failure == nil
	progress(api.JobEvent{Phase: "test", Test: report})
	return report, failure
}

func (t Test) runMachine(ctx context.Context, s subject, v inventory.ImageVersion, progress func(api.JobEvent)) (m api.TestMachine, _ error) {
	start := time.Now()
	h, err := hardwareFor(s.group, v, t.TestOptions)
	if err != nil {
		return m, err
	}
	if err := h.selectCPU(ctx, v.KernVer); err != nil {
		return m, err
	}
	j, err := t.newJob(s, v, h)
	if err != nil {
		return m, err
	}
	log, err := newLog(t.Config.DataDir, t.OSImage.Name)
	if err != nil {
		return m, err
	}
	defer log.Close()
	m = api.TestMachine{Groups: s.groups, Node: j.Node, Description: h.describe(j.Root), Unproven: j.unproven, Log: log.Name()}
	progress(api.JobEvent{Phase: "machine", Message: fmt.Sprintf("%s, %s; console in %s", m.Node, m.Description, m.Log)})
	checks, err := j.runInChild(ctx, log, progress)
	m.Checks = slices.Concat(j.checks, checks)
	m.Seconds = time.Since(start).Round(time.Millisecond).Seconds()
	return m, err
}

func firstFailed(checks []api.TestCheck) (api.TestCheck, bool) {
	for _, c := range checks {
		if c.Result == api.TestFailed {
			return c, true
		}
	}
	return api.TestCheck{}, false
}

// Results returns the records of a report, one for each group.
func Results(report *api.TestReport, now time.Time) (all []inventory.TestResult) {
	for _, m := range slices.Backward(report.Machines) {
		c, hasFailed := firstFailed(m.Checks)
		r := inventory.TestResult{Version: report.Version, Time: now, Passed: !hasFailed, Failed: c.Name, Head: report.Head, Log: m.Log}
		for _, c := range m.Checks {
			if c.Result == api.TestWarning {
				r.Warnings++
			}
		}
		if len(m.Groups) == 0 {
			all = append(all, r)
		}
		for _, r.Group = range m.Groups {
			all = append(all, r)
		}
	}
	return all
}
