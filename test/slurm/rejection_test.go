package slurm

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab/labtest"
)

// littleMemory is a library with which all programs of a node see 256 MiB, as after a wrong kernel option.
const littleMemory = `#include <unistd.h>
long __sysconf(int name);
long sysconf(int name) { return name == _SC_PHYS_PAGES ? (256 << 20) / getpagesize() : __sysconf(name); }
`

// TestRejection builds a version with which slurmd runs, and reports too little memory. After the correction, the other nodes
// restart with an upgraded socket unit. Before Slurm 23.02, only the log has the cause of a rejection.
func TestRejection(t *testing.T) {
	soak.Only(t, "the trees with Slurm need minutes")
	t.Run("Debian12", func(t *testing.T) { checkRejection(t, debian12) })
	t.Run("Debian13", func(t *testing.T) { checkRejection(t, debian13) })
	t.Run("Testing", func(t *testing.T) { checkRejection(t, debianTesting) })
}

func checkRejection(t *testing.T, suite string) {
	ctx := labtest.Context(t, 30*time.Minute)
	f := newFleet(ctx, t, suite, 4)
	f.run(ctx, "sed -i 's/NodeAddr=/RealMemory=512 NodeAddr=/' site/files/etc/slurm/slurm.conf.tmpl")
	f.follow(ctx, labtest.CodeBlocks(t, page, "Set up reboots through Slurm", 2)...)
	f.run(ctx, "test -p /run/luna-slurm-reboot; rm /run/luna-slurm-reboot") // enforcing SELinux forbids the link

	f.build(ctx, "cp "+f.compile(ctx, littleMemory)+" usr/lib/little.so; echo /usr/lib/little.so >etc/ld.so.preload")
	f.rebootEach(ctx, 4)
	const reason = "luna: failed: Slurm has rejected the node: Low RealMemory (reported:256 < 100.00% of configured:512)"
	const rejected = "node001 down+drain+invalid_reg+reboot_issued " + reason
	f.expect(ctx, 1, rejected)
	f.run(ctx, "scontrol reboot ASAP nextstate=RESUME node[002-004]")
	f.expect(ctx, 1, rejected)
	f.job(ctx, "-N3", "test ! -e /etc/ld.so.preload")

	f.build(ctx, "mv etc/ld.so.preload etc/good")
	f.follow(ctx, labtest.CodeBlocks(t, reference, "If Slurm rejects a node", 1)...)
	if f.keepsReason() {
		f.expect(ctx, 2, "node001 idle "+reason)
		f.job(ctx, "-w node001", "true")
	}
	f.expect(ctx, 2)

	f.upgradeSocket(ctx)
	f.run(ctx, "scontrol reboot ASAP nextstate=RESUME node[002-004]")
	f.expect(ctx, 5)
	f.job(ctx, "-N4", "test -e /etc/good")
}

// upgradeSocket starts the socket unit of Luna 2.0, and replaces the unit as the package does.
func (f *fleet) upgradeSocket(ctx context.Context) {
	script, err := os.ReadFile("../../packaging/slurm/move-pipe")
	f.must(err)
	f.must(f.Write(ctx, "/root/move-pipe", string(script), 0o755))
	f.run(ctx, `unit=/usr/lib/systemd/system/luna-slurm-reboot.socket
systemctl stop luna-slurm-reboot.socket
sed -i.new '/^Symlinks=/d; s,^ListenFIFO=.*,ListenFIFO=/run/luna-slurm-reboot,' $unit
systemctl daemon-reload
systemctl start luna-slurm-reboot.socket
./move-pipe
mv $unit.new $unit
systemctl daemon-reload`)
}

// compile returns the path of a shared library, which the controller can read.
func (f *fleet) compile(ctx context.Context, source string) string {
	f.t.Helper()
	library := filepath.Join(f.site.Lab.Dir(), "library.so")
	gcc := exec.CommandContext(ctx, "gcc", "-shared", "-fPIC", "-xc", "-o", library, "-")
	gcc.Stdin = strings.NewReader(source)
	if out, err := gcc.CombinedOutput(); err != nil {
		f.t.Fatalf("%v\n%s", err, out)
	}
	return library
}
