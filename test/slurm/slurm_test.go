package slurm

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

const (
	page      = "../../docs/slurm.md"
	reference = "../../docs/reference/slurm.md"
	// journal and isWorking are commands about the service behind the RebootProgram.
	journal   = "journalctl -q -o cat -t luna-slurm-reboot"
	isWorking = "systemctl -q is-active luna-slurm-reboot.service"
)

// The suites of Debian.
const (
	debian12      = "bookworm"
	debian13      = "trixie"
	debianTesting = "testing"
)

// slurmOf is the oldest release of Slurm that a suite may have. The names of releases sort like strings.
var slurmOf = map[string]string{debian12: "22.05", debian13: "24.11", debianTesting: "26.05"}

// tree returns a Debian 13 with systemd and the packages.
func tree(t *testing.T, name string, packages []string) string {
	t.Helper()
	return treeOf(t, debian13, name, packages)
}

// forTesting has further options of mmdebstrap. The systemd of testing does not depend on mount. The index of testing soon expires, so
// a mirror that lags behind needs the setting of this machine's apt.
const forTesting = `--include=mount --aptopt="$(apt-config dump Acquire::Check-Valid-Until)" `

// imageDirOf returns a release of Debian with systemd and the packages.
func treeOf(t *testing.T, suite, name string, packages []string) string {
	t.Helper()
	options := ""
	if suite == debianTesting {
		options = forTesting
	}
	root, err := lab.ScriptTree(t.Context(), name, `export INITRD=No LC_ALL=C
mmdebstrap `+options+`--variant=apt --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr --dpkgopt=force-unsafe-io \
	--include=systemd-sysv,dbus,iproute2,`+strings.Join(packages, ",")+` `+suite+` "$1" ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"} >&2 &&
: >"$1"/etc/machine-id && rm -f "$1"/etc/hostname "$1"/etc/resolv.conf
`, labtest.Log(t))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// nodePackages are the packages of the example's Containerfile that a node needs for jobs without MPI.
var nodePackages = []string{"slurmd", "slurm-client", "munge", "chrony", "nfs-common", "kexec-tools", "udev", "openssh-server"}

// TestPage runs jobs on an emulated node, and lets Slurm reboot it. The image comes from a registry, and has two kernels.
func TestPage(t *testing.T) {
	soak.Only(t, "two distributions and an emulated machine need minutes")
	labtest.RequireRoot(t)
	image := tree(t, "slurm-node", slices.Concat(nodePackages, []string{"linux-image-amd64", "linux-image-cloud-amd64", "libpam-systemd", "ifupdown"}))
	l, ctx := labtest.New(t, "slurm"), labtest.Context(t, 90*time.Minute)
	h := newHead(ctx, t, l, debian13)
	registry, err := h.StartRegistry(ctx, "127.0.0.1:5000")
	h.must(err)
	source, err := registry.Push(ctx, "hpc/compute:1", image)
	h.must(err)
	h.run(ctx, initCluster+"luna osimage import compute "+source)
	h.configure(ctx, withoutMPI)

	mac, _ := net.ParseMAC("52:54:00:00:00:01")
	node, err := l.Machine(ctx, lab.MachineConfig{Name: "node001", MAC: mac, MemoryMiB: 2560, Life: 90 * time.Minute})
	h.must(err)
	t.Cleanup(node.Kill)
	job := func(script string) string {
		h.must(h.Write(ctx, "/home/alice/job", script, 0o644))
		return h.run(ctx, "cd /home/alice; runuser -u alice -- srun bash job")
	}
	if out := job("id -un; echo shared >result; chronyc waitsync 120 >/dev/null; chronyc -n tracking"); !strings.HasPrefix(out, "alice\n") || !strings.Contains(out, "(10.30.255.254)") {
		t.Errorf("the job does not run as alice with the time of the head:\n%s", out)
	}
	if out := h.run(ctx, "cat /home/alice/result"); out != "shared" {
		t.Errorf("the head reads %q from the shared home", out)
	}
	checkKeyIsSecret(ctx, t, h, job)
	if out := h.run(ctx, "luna node show node001 -o json"); strings.Contains(out, `"problems"`) {
		t.Errorf("the boot had problems:\n%s", out)
	}
	checkRedeploy(ctx, h, node, job)
}

// checkKeyIsSecret verifies that a user gets the munge key neither from the node nor from the head.
func checkKeyIsSecret(ctx context.Context, t *testing.T, h *head, job func(string) string) {
	t.Helper()
	sum, encoded := h.run(ctx, "sha256sum </etc/munge/munge.key"), h.run(ctx, "base64 -w0 /etc/munge/munge.key | head -c 40")
	out := job(fmt.Sprintf(`places='/etc /run /var /tmp /root /dev/shm'
find $places -type f -readable -size -3k -exec sha256sum {} + 2>/dev/null | grep %[1]s
grep -rlsF -D skip -e %[2]q $places /proc/cmdline
cat /etc/munge/munge.key 2>&1
exec 3<>/dev/tcp/10.30.255.254/7050 && printf 'GET /plan?node=node001 HTTP/1.0\r\n\r\n' >&3 && head -n 1 <&3
`, strings.Fields(sum)[0], encoded))
	if want := "cat: /etc/munge/munge.key: Permission denied\nHTTP/1.0 401 Unauthorized"; out != want {
		t.Errorf("a job finds:\n%s\nwant:\n%s", out, want)
	}
	if out, err := h.try(ctx, "runuser -u alice -- luna file show /etc/munge/munge.key"); err == nil || out != "" {
		t.Errorf("a user on the head gets %d bytes of the key (%v)", len(out), err)
	}
	if out := h.run(ctx, "luna export; luna log --diff; luna file list -o json"); strings.Contains(out, encoded) {
		t.Error("the export, the log or the list of files has the key")
	}
}
