package bootstorm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/lab"
)

// fault is a fault of several nodes.
type fault struct {
	name  string
	count int
	group string // compute by default
	run   func(context.Context, *machine) error

	nodes []string
	mu    sync.Mutex
	known time.Time // from this time on, the heads can recognize the fault of all nodes
}

var faults = []*fault{
	{name: "disk missing", count: 5, run: failInPartscript},
	{name: "TFTP blocked", count: 4, run: repeatDHCP},
	{name: "download stopped", count: 3, run: stopInDownload},
	{name: "foreign DHCP server", count: 3, run: acceptForeignServer},
	{name: "reboots", count: 3, run: rebootRepeatedly},
	{name: "no image version", count: 2, group: "unpacked", run: requestScript},
}

// Timeouts of the stages, as in package agent/status.
const (
	addressTimeout  = time.Minute
	downloadTimeout = 2 * time.Minute
)

// knownAfter records that the heads can recognize the fault of a node after a time.
func (f *fault) knownAfter(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if at := time.Now().Add(d); at.After(f.known) {
		f.known = at
	}
}

// machine is a simulated machine.
type machine struct {
	*lab.Client
	name    string
	fault   *fault        // nil: the machine boots
	slots   chan struct{} // limits the number of machines without a fault that load files
	version string        // of the image
	run     string        // of the installer
	reports int           // of the run
	boots   int           // finished boots
}

// loadKernel sends the requests of the firmware and of iPXE.
func (m *machine) loadKernel(ctx context.Context) (err error) {
	if m.fault == nil { // the delay of a fault must not contain the time until a slot is free
		m.slots <- struct{}{}
		defer func() { <-m.slots }()
	}
	if err = m.DHCP(ctx, false); err == nil {
		err = m.LoadIPXE(ctx)
	}
	if err == nil {
		err = m.DHCP(ctx, true)
	}
	if err == nil {
		m.version, err = m.LoadKernel(ctx)
	}
	m.run, m.reports = fmt.Sprintf("%016x", rand.Uint64()), 0
	return err
}

// report sends a report of the installer. The end of an installation is reported to two heads.
func (m *machine) report(ctx context.Context, r plan.Report) error {
	m.reports++
	r.Run, r.Number, r.Version = m.run, m.reports, m.version
	heads := 1
	if r.Stage == plan.StageSuccess {
		heads = 2
	}
	if err := m.Report(ctx, r, heads); err != nil {
		return fmt.Errorf("%s, %s: %w", m.name, r.Stage, err)
	}
	return nil
}

var stages = []string{
	plan.StageRequest, plan.StagePreScript, plan.StagePartScript, plan.StageDownload, plan.StageUnpack, plan.StageSetNet, plan.StagePostScript, plan.StageSuccess,
}

// install boots the machine, and installs the image until the start of the last stage.
func (m *machine) install(ctx context.Context, last string) error {
	if err := m.loadKernel(ctx); err != nil {
		return fmt.Errorf("%s: %w", m.name, err)
	}
	for _, stage := range stages {
		if err := m.report(ctx, plan.Report{Stage: stage}); err != nil || stage == last {
			return err
		}
		if stage == plan.StageDownload {
			if err := m.download(ctx, 100); err != nil {
				return err
			}
		}
		_ = sleep.For(ctx, rand.N(time.Second))
	}
	return nil
}

// download reports the progress of a download until a percentage.
func (m *machine) download(ctx context.Context, end float64) error {
	speed := 5 + 10*rand.Float64() // in percent per second
	for percent := 0.0; percent < end; percent += 2 * speed {
		if err := m.report(ctx, plan.Report{Stage: plan.StageDownload, Percent: percent}); err != nil {
			return err
		}
		_ = sleep.For(ctx, 2*time.Second)
	}
	return nil
}

func failInPartscript(ctx context.Context, m *machine) error {
	if err := m.install(ctx, plan.StagePartScript); err != nil {
		return err
	}
	m.fault.knownAfter(0)
	message := fmt.Sprintf("mkfs.ext4: /dev/disk/by-id/nvme-eui.%016x does not exist\nthe partscript failed: exit status 1", rand.Uint64())
	return m.report(ctx, plan.Report{Stage: plan.StagePartScript, Failed: true, Message: message})
}

// repeatDHCP repeats the requests of the firmware, because TFTP is blocked.
func repeatDHCP(ctx context.Context, m *machine) error {
	for first := true; ctx.Err() == nil; first = false {
		if err := m.DHCP(ctx, false); err != nil && ctx.Err() == nil {
			return err
		}
		if first {
			m.fault.knownAfter(addressTimeout)
		}
		_ = sleep.For(ctx, 20*time.Second)
	}
	return nil
}

func stopInDownload(ctx context.Context, m *machine) error {
	if err := m.install(ctx, plan.StageDownload); err != nil {
		return err
	}
	err := m.download(ctx, 10+20*rand.Float64())
	m.fault.knownAfter(downloadTimeout)
	return err
}

// acceptForeignServer repeats the requests of a machine that receives no boot file from a foreign DHCP server.
func acceptForeignServer(ctx context.Context, m *machine) error {
	if err := m.Discover(ctx); err != nil {
		return err
	}
	m.fault.knownAfter(addressTimeout)
	for ctx.Err() == nil {
		if err := m.AcceptOffer(m.MAC(), netip.MustParseAddr("10.30.9.9"), netip.MustParseAddr("10.30.0.99")); err != nil {
			return err
		}
		_ = sleep.For(ctx, 4*time.Second)
	}
	return nil
}

// rebootRepeatedly restarts the machine soon after each installation. Three boots are a loop.
func rebootRepeatedly(ctx context.Context, m *machine) error {
	for ctx.Err() == nil {
		if m.boots == 2 {
			m.fault.knownAfter(0)
		}
		if err := m.install(ctx, plan.StageSuccess); err != nil && ctx.Err() == nil {
			return err
		}
		m.boots++
		_ = sleep.For(ctx, 3*time.Second)
	}
	return nil
}

// requestScript requests the boot script of an osimage without a version.
func requestScript(ctx context.Context, m *machine) error {
	if err := m.loadKernel(ctx); err == nil {
		return fmt.Errorf("%s received a kernel", m.name)
	}
	m.fault.knownAfter(0)
	return nil
}
