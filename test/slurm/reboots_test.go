package slurm

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

var (
	size = flag.Int("nodes", 100, "number of nodes that TestReboots/Debian13 restarts, from 5 to 250")
	keep = flag.Bool("keep", false, "TestReboots only starts the cluster, and keeps it while the controller has the file /root/keep")
)

const (
	// fewNodes is the smallest number for the checks.
	fewNodes = 5
	// notIdle prints the nodes that take no jobs.
	notIdle = `sinfo -hN -O 'NodeList:8,StateComplete: ,Reason:300' | sed 's/ *$//; s/ luna: returned to service$/ none/' | grep -v ' idle none$'`
	// held prints the number of nodes that wait for Luna.
	held    = "sinfo -hN -o %E | grep -c 'luna: restart .* is \\(pending\\|in progress\\)'"
	drained = "node002 idle+drain bad DIMM"
)

// TestReboots follows docs/slurm.md. The first node is the canary, the second is drained, and a further node runs a job.
func TestReboots(t *testing.T) {
	soak.Only(t, "100 nodes need minutes")
	t.Run("Debian13", func(t *testing.T) { followReboots(t, debian13, *size) })
	t.Run("Testing", func(t *testing.T) { followReboots(t, debianTesting, fewNodes) })
}

func followReboots(t *testing.T, suite string, nodes int) {
	ctx := labtest.Context(t, 2*time.Hour)
	f := newFleet(ctx, t, suite, nodes+1)
	f.run(ctx, "systemctl start luna-slurm-reboot.socket; test ! -e /run/luna-slurm-reboot; test ! -e /run/systemd/luna-slurm-reboot")
	f.follow(ctx, labtest.CodeBlocks(t, page, "Set up reboots through Slurm", 2)...)
	if *keep {
		t.Log("a shell on the controller:", f.Command(ctx, "bash"))
		f.run(ctx, "touch keep; while test -e keep; do sleep 1; done")
		return
	}
	f.run(ctx, "! runuser -u alice -- /usr/lib/luna/slurm-reboot node001")
	f.run(ctx, "sed -i s,/usr/lib/luna/slurm-reboot,/usr/local/sbin/luna-reboot, site/files/etc/slurm/slurm.conf.tmpl /etc/slurm/slurm.conf")
	f.follow(ctx, labtest.CodeBlocks(t, reference, "Replace the script luna-reboot", 1)...)
	f.run(ctx, "scontrol update NodeName=node002 State=DRAIN Reason='bad DIMM'")
	f.await(ctx, notIdle, drained)
	checks := []func(context.Context){
		f.checkNoHead, f.checkOldReason, f.checkNoGap, f.checkReserved,
		f.checkBroken, f.checkGood, f.checkJobReboot, f.checkStop, f.checkUnknown, f.checkCrash,
	}
	if !f.has2605() { // this release refuses the command that makes the node idle
		checks = append(checks, f.checkIdle)
	}
	for i, check := range checks {
		begin := time.Now()
		check(ctx)
		t.Logf("check %d has taken %v", i+1, time.Since(begin))
	}
}

// size returns the number of nodes that the checks restart. One more node runs a job.
func (f *fleet) size() int { return len(f.machines) - 1 }

// secondsPerCall returns the interval in which Slurm calls the RebootProgram.
func (f *fleet) secondsPerCall() int {
	if f.has2605() {
		return 10
	}
	return 1
}

// setOptions adds options to those of the page.
func (f *fleet) setOptions(ctx context.Context, options string) {
	f.run(ctx, `sed -i "s,slurmd'.*,slurmd' `+options+`\"," /etc/luna/slurm-reboot.conf`)
}

// build changes the tree, and waits until the nodes want the new version. Slurm's reboots would not try a draft.
func (f *fleet) build(ctx context.Context, change string) {
	f.run(ctx, `wanted() { luna node show node001 -o json | grep wanted_version; }
old=$(wanted); cd /var/lib/luna/tree; `+change+`; luna osimage build compute --promote
while test "$(wanted)" = "$old"; do sleep 0.2; done`)
}

// rebootCanary asks for the reboot of the first node, and waits for its reset.
func (f *fleet) rebootCanary(ctx context.Context) {
	before := f.machines[0].boots.Load()
	f.run(ctx, "scontrol reboot ASAP nextstate=RESUME node001")
	f.must(site.Until(ctx, 2*time.Minute, "the canary restarts", func() error {
		if f.machines[0].boots.Load() == before {
			return errors.New(f.run(ctx, journal+" -n 20"))
		}
		return nil
	}))
}

// rebootEach causes a separate call of the RebootProgram for each of the first nodes.
func (f *fleet) rebootEach(ctx context.Context, nodes int) {
	f.rebootCanary(ctx)
	for _, m := range f.machines[1:nodes] {
		f.run(ctx, "scontrol reboot ASAP nextstate=RESUME "+m.Name())
		f.await(ctx, "scontrol show node "+m.Name()+" | grep -c REBOOT_REQUESTED", "0")
	}
}

// expect waits for the end of the service. It checks the sum of all restarts, and the nodes that take no jobs.
func (f *fleet) expect(ctx context.Context, restarts int, lines ...string) {
	f.t.Helper()
	f.await(ctx, isWorking+" && echo working; "+notIdle, strings.Join(lines, "\n"))
	got := 0
	for _, m := range f.machines {
		got += int(m.boots.Load()) - 1
	}
	if got != restarts {
		f.t.Fatalf("the nodes have restarted %d times, want %d\n%s", got, restarts, f.run(ctx, journal+" -n 60"))
	}
}

// job runs a command on a number of nodes, or on named nodes.
func (f *fleet) job(ctx context.Context, nodes, command string) {
	f.t.Helper()
	f.run(ctx, "timeout 120 srun "+nodes+" "+command)
}

func (f *fleet) checkNoHead(ctx context.Context) {
	f.setOptions(ctx, "--server unix:///run/luna/absent.sock")
	f.follow(ctx, labtest.CodeBlocks(f.t, page, "Reboot nodes between jobs", 1)...)
	f.expect(ctx, 0, drained)
}

// checkOldReason asks for the reboot of a node that was drained and resumed. Luna has no head, and so only releases the node.
func (f *fleet) checkOldReason(ctx context.Context) {
	resumeAndReboot := func(option string) {
		f.run(ctx, "scontrol update NodeName=node003 State=DRAIN Reason=fan")
		f.run(ctx, "scontrol update NodeName=node003 State=RESUME "+option)
		f.await(ctx, "sinfo -h -n node003 -o %T", "idle")
		f.run(ctx, "scontrol reboot ASAP nextstate=RESUME node003")
	}
	resumeAndReboot("")
	if f.keepsReason() {
		f.expect(ctx, 0, drained, "node003 idle+drain fan")
	} else {
		f.expect(ctx, 0, drained)
	}
	resumeAndReboot("Reason='luna: returned to service'")
	f.expect(ctx, 0, drained)
}

// slowScontrol tries to start a job on node002 after a RESUME, as soon as the node responds.
const slowScontrol = `#!/bin/sh
/usr/bin/scontrol "$@" || exit
[ "$3" = State=RESUME ] || exit 0
while /usr/bin/scontrol show node node002 | grep -q NOT_RESPONDING; do sleep 0.2; done
srun --immediate=3 -w node002 echo started >/root/job 2>/dev/null || echo refused >/root/job
`

// checkNoGap verifies that a drained node gets no job between the two commands that end its reboot.
func (f *fleet) checkNoGap(ctx context.Context) {
	f.must(f.Write(ctx, "/usr/local/bin/scontrol", slowScontrol, 0o755))
	f.run(ctx, "scontrol reboot ASAP nextstate=RESUME node002")
	f.expect(ctx, 0, drained)
	if job := f.run(ctx, "rm /usr/local/bin/scontrol; cat job"); job != "refused" {
		f.t.Fatalf("the job on the drained node has %s", job)
	}
	f.await(ctx, "scontrol show reservation", "No reservations in the system")
}

// checkReserved verifies that a reservation of the site does not prevent the drain, and remains.
func (f *fleet) checkReserved(ctx context.Context) {
	const state = "scontrol show node node002 | grep -o ' State=[^ ]*' | cut -d= -f2"
	f.run(ctx, "scontrol create ReservationName=repair Nodes=node002 Users=alice Flags=MAINT StartTime=now Duration=60")
	f.run(ctx, "scontrol reboot ASAP nextstate=RESUME node002")
	f.await(ctx, isWorking+" || "+state, "IDLE+DRAIN+MAINTENANCE+RESERVED")
	f.run(ctx, "scontrol delete ReservationName=repair")
	f.expect(ctx, 0, drained)
}

func (f *fleet) checkBroken(ctx context.Context) {
	timeout := time.Duration(30+f.size()*f.secondsPerCall()*3/2) * time.Second
	f.setOptions(ctx, "--timeout "+timeout.String())
	f.build(ctx, "touch etc/broken")
	f.rebootEach(ctx, f.size())
	f.await(ctx, held, fmt.Sprint(f.size()))
	f.job(ctx, "-N1", "test ! -e /etc/broken")
	f.run(ctx, "systemctl restart slurmctld")
	f.await(ctx, "sinfo -h -n node001 -O StateComplete", "idle+fail") // its slurmd has registered
	f.run(ctx, "! srun --immediate=2 -w node001 true")
	f.await(ctx, held, fmt.Sprint(f.size()))
	f.t.Log(f.run(ctx, "grep VmHWM /proc/$(systemctl show -P MainPID luna-slurm-reboot.service)/status"))
	failed := fmt.Sprintf("node001 idle+drain luna: failed: not back within %v: installed, but the SSH server does not answer", timeout)
	f.expect(ctx, 1, failed, drained)

	f.run(ctx, "scontrol reboot ASAP nextstate=RESUME node[002-005]")
	f.expect(ctx, 1, failed, drained)
	f.job(ctx, fmt.Sprint("-N", f.size()-1), "test ! -e /etc/broken")
}

func (f *fleet) checkGood(ctx context.Context) {
	f.setOptions(ctx, "")
	f.build(ctx, "mv etc/broken etc/good")
	f.rebootEach(ctx, f.size())
	f.expect(ctx, f.size()+1, drained)
	f.job(ctx, fmt.Sprintf("-w node[001,003-%03d]", f.size()), "test -e /etc/good")
}

func (f *fleet) checkJobReboot(ctx context.Context) {
	f.run(ctx, "timeout 300 sbatch --wait --reboot -w node003 --wrap true")
	f.expect(ctx, f.size()+2, drained)
}

// interrupt ends the service before the slurmd of the canary has registered, while three nodes wait. The drain of the canary must
// outlast the registration.
func (f *fleet) interrupt(ctx context.Context, command string, restarts int) {
	const slurmdStart = "scontrol show node node001 | grep -o 'SlurmdStartTime=[0-9].*'"
	oldStart := strings.TrimSpace(f.run(ctx, slurmdStart))
	f.build(ctx, "echo interrupted >>etc/changes")
	proceed := f.machines[0].stallBoot(f.t)
	f.rebootCanary(ctx)
	f.run(ctx, "scontrol reboot nextstate=RESUME node[002-004]")
	f.await(ctx, held, "4")
	f.run(ctx, command)
	f.await(ctx, held, "0")
	proceed()
	f.await(ctx, slurmdStart+" | grep -cvxF "+oldStart, "1")
	f.expect(ctx, restarts, "node001 idle+drain luna: restarted, but not verified", drained)
	// Slurm compares whole seconds, and takes a boot in the second of a request for its reboot. The lab's boot time is the start of slurmd.
	const bootTime = `$(date +%s -d "$(scontrol show node node001 | sed -n 's/.*BootTime=\([^ ]*\).*/\1/p')")`
	f.await(ctx, "echo $(($(date +%s) > "+bootTime+"))", "1")
}

func (f *fleet) checkStop(ctx context.Context) {
	f.interrupt(ctx, labtest.CodeBlocks(f.t, reference, "After a failure", 1)[0], f.size()+3)
}

// checkCrash verifies that a crash of the service ends like a stop.
func (f *fleet) checkCrash(ctx context.Context) {
	f.interrupt(ctx, "systemctl kill --signal=KILL luna-slurm-reboot.service", f.size()+5)
}

func (f *fleet) checkUnknown(ctx context.Context) {
	f.run(ctx, "luna node delete node005; scontrol reboot ASAP node[001,005]")
	f.expect(ctx, f.size()+4, drained)
	f.run(ctx, journal+" | grep 'node005: warning: skipped, because Luna has no such node'")
}

// checkIdle makes the canary idle during its reboot, as slurmctld does when an answer of the old slurmd arrives late.
// The registration of the new slurmd then leaves the flag REBOOT_ISSUED.
func (f *fleet) checkIdle(ctx context.Context) {
	const state = "scontrol show node node001 | grep -o ' State=[^ ]*'"
	f.must(f.machines[0].Cut(ctx))
	f.rebootCanary(ctx)
	f.run(ctx, `reason=$(sinfo -hN -n node001 -o %E)
scontrol update NodeName=node001 State=IDLE
scontrol update NodeName=node001 State=FAIL Reason="$reason"`)
	f.await(ctx, state+" | cut -d= -f2", "IDLE+FAIL+REBOOT_ISSUED")
	f.must(f.machines[0].Heal(ctx))
	f.expect(ctx, f.size()+6, drained)
}
