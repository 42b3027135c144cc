package slurm

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
)

const powerJournal = "journalctl -q -o cat -t luna-slurm-power"

// server is an emulated machine behind ipmi_sim.
type server struct {
	*head
	lab      *lab.Lab
	bmc      *bmcsim.Sim
	machine  *lab.Machine
	executed int // number of commands of the BMC
	clean    int // number of shutdowns that the kernel has finished
}

// obey passes new commands of the BMC to the machine, and the end of the machine to the BMC.
func (s *server) obey(ctx context.Context) {
	if s.machine != nil && !s.machine.Running() {
		s.clean += strings.Count(s.machine.Console(), "reboot: Power down")
		s.machine = nil
		s.bmc.SetPower(false)
	}
	for _, call := range s.bmc.Calls()[s.executed:] {
		s.executed++
		err := fmt.Errorf("unexpected command of the BMC: %s", call)
		switch {
		case call == "power 1":
			mac := net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}
			s.machine, err = s.lab.Machine(ctx, lab.MachineConfig{Name: "node001", MAC: mac, MemoryMiB: 2048, Monitor: true})
		case call == "shutdown 1" && s.machine != nil:
			err = s.machine.PressPowerButton(ctx)
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// await runs the machine until a script succeeds. The node must never have a problem.
func (s *server) await(ctx context.Context, script string) {
	s.t.Helper()
	for ; ; time.Sleep(2 * time.Second) { // poll interval
		s.obey(ctx)
		if out := s.run(ctx, "luna node list failed,looping,stalled,down -o json"); out != "[]" {
			s.t.Fatal(s.run(ctx, "luna why; "+powerJournal))
		}
		if _, err := s.try(ctx, script); err == nil {
			s.t.Log(script, "\n", s.run(ctx, powerJournal))
			return
		}
	}
}

// runJob waits for srun hostname.
func (s *server) runJob(ctx context.Context) {
	s.t.Helper()
	s.run(ctx, "cd /home/alice; rm -f out; runuser -u alice -- srun -Q hostname >out 2>&1 </dev/null &")
	s.await(ctx, "test -s /home/alice/out")
	if out := s.run(ctx, "cat /home/alice/out"); out != "node001.cluster" {
		s.t.Fatalf("the job prints %q", out)
	}
}

// TestPowerSaving follows docs/slurm.md, with shorter times.
func TestPowerSaving(t *testing.T) {
	soak.Only(t, "an emulated machine boots three times")
	labtest.RequireRoot(t)
	image := tree(t, "slurm-power", slices.Concat(nodePackages, []string{"linux-image-cloud-amd64"}))
	l, ctx := labtest.New(t, "save"), labtest.Context(t, time.Hour)
	h := newHead(ctx, t, l, debian13)
	archive := l.Dir() + "/compute.tar"
	for _, argv := range [][]string{{"tar", "-C", image, "-cf", archive, "."}, {"ip", "route", "add", "local", "10.31.0.9/32", "dev", "lo"}} {
		if out, err := h.Host.Command(ctx, argv...).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	h.run(ctx, initCluster+"luna osimage import compute "+archive)
	h.configure(ctx, withoutMPI)
	s := &server{head: h, lab: l, bmc: bmcsim.StartOn(t, h.Host, netip.MustParseAddrPort("10.31.0.9:623"), "ladmin", "Secret-1")}
	h.run(ctx, `luna network add bmc network=10.31.0.0/16; luna bmcsetup add base password=Secret-1
luna group set compute bmcsetup=base BMC=bmc; luna node set node001 setupbmc=no BMC=10.31.0.9`)
	setup := labtest.CodeBlocks(t, page, "Switch idle nodes off", 2)
	h.follow(ctx, setup[0])
	h.run(ctx, "runuser -u slurm -- env -i /usr/lib/luna/slurm-resume ghost,node001 || test $? = 1")
	s.await(ctx, powerJournal+" | grep 'ghost: Luna has no such node'")
	s.await(ctx, "sinfo -ho %T | grep -x idle")

	h.follow(ctx, strings.NewReplacer("SuspendTime=1800", "SuspendTime=20", "SuspendTimeout=360", "SuspendTimeout=30").Replace(setup[1]))
	const isSuspended = "scontrol show node node001 | grep POWERED_DOWN"
	s.await(ctx, isSuspended+"; "+powerJournal+" | grep -x 'node001: shutdown'; luna node list off | grep node001")
	if out := h.run(ctx, "luna why || true; luna cluster status || true"); strings.Contains(out, "node001") || s.clean != 1 {
		t.Errorf("after %d clean shutdowns:\n%s", s.clean, out)
	}
	h.run(ctx, "sed -i s,/usr/lib/luna/slurm-suspend,/bin/true, /etc/slurm/slurm.conf; systemctl restart slurmctld")
	s.runJob(ctx)

	s.await(ctx, isSuspended) // but the machine is still on
	s.runJob(ctx)
	if s.clean != 2 {
		t.Errorf("%d clean shutdowns after the commands %q", s.clean, s.bmc.Calls())
	}
}
