package packages

import (
	"errors"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestManyNeighbours gives a head 2,000 nodes. The head has its own kernel, because namespaces share the table of neighbours with the
// machine of the lab.
func TestManyNeighbours(t *testing.T) {
	soak.Only(t, "an emulated head pings 2,000 nodes for minutes")
	l := labtest.New(t, "neigh")
	nodes, err := l.Host(t.Context(), "nodes", netip.MustParsePrefix("10.30.255.1/16"))
	must(t, err)
	must(t, nodes.Command(t.Context(), "ip", "route", "add", "local", "10.30.0.0/21", "dev", "lo").Run()) // answers for each address
	config := headOnDisk(t)
	h := bootHead(t, l, config)

	// Without the package luna, the agent runs with the defaults of Debian.
	h.run("systemd-run --quiet --unit=plain --service-type=notify luna agent")
	h.run("luna cluster init --frontend-address 10.30.255.254 --user root")
	h.run("luna network add cluster network=10.30.0.0/16 dhcp=yes")
	h.run("luna osimage add compute path=/srv/compute")
	h.run("luna group add compute osimage=compute BOOTIF=cluster")
	h.run("luna node add 'node[0001-2000]' group=compute")
	h.expectLimits("512 1024 512 1024")
	const problem = "net.ipv4.neigh.default.gc_thresh3 is 1024, but the 2000 addresses in the networks of the head need 2500"
	h.await("an overflow", func() bool { return h.overflows() > 0 })
	h.expectIn(h.doctor(), problem+". The kernel has already dropped packets", "sysctl -w net.ipv4.neigh.default.gc_thresh3=5000")
	h.expectIn(h.run("luna status -o json | grep gc_thresh"), problem)
	t.Logf("with the defaults: %d overflows, and %d nodes are up", h.overflows(), h.nodesUp())

	h.run("systemctl stop plain")
	h.run("echo 500000 >/proc/sys/net/ipv6/neigh/default/gc_thresh3")
	h.run("dpkg --install --force-depends /root/luna.deb")
	h.expectLimits("131072 262144 131072 500000")
	before := h.overflows()
	h.await("an entry for each node", func() bool { return h.number(`grep -c '^10\.30\.[0-7]\..* 0x2 ' /proc/net/arp`) == 2000 })
	h.await("all nodes", func() bool { return h.nodesUp() == 2000 })
	if out := h.doctor(); strings.Contains(out, "kernel-limit") || !strings.Contains(out, "netmasks") {
		t.Errorf("after the installation, the doctor says:\n%s", out)
	}
	if after := h.overflows(); after != before {
		t.Errorf("the overflows have risen from %d to %d", before, after)
	}

	// The unit raises the limits after a boot. The file of the site has the first of all names.
	h.run(`printf 'net.ipv4.neigh.default.gc_thresh%s\n' 2=2048 3=400000 >/etc/sysctl.d/00-a.conf; sync`)
	h.machine.Kill()
	h = bootHead(t, l, config)
	h.await("the agent", func() bool { return h.run("systemctl show --value --property=ActiveState luna") == "active" })
	h.expectLimits("131072 400000 131072 262144")
}

// headOnDisk returns a machine with Debian, the files of luna-client, the package /root/luna.deb, and a kernel in /srv/compute. A reduced
// tree lacks dpkg. The kernel needs no initrd for NVMe and ext4.
func headOnDisk(t *testing.T) lab.MachineConfig {
	dist, tree := t.TempDir(), labtest.CopyTree(t, labtest.Tree(t))
	build(t, dist, "v2.0.0", "deb")
	debs, disk := deb(t, dist, "2.0.0"), filepath.Join(dist, "disk")
	shell(t, `cd "$1"
		dpkg-deb --fsys-tarfile "$2" | tar -x
		cp "$3" root/luna.deb
		mkdir -p srv/compute/usr/lib
		cp -al boot lib srv/compute
		cp -al usr/lib/modules srv/compute/usr/lib
		echo head1 >etc/hostname
		printf '[Match]\nType=ether\n[Network]\nAddress=10.30.255.254/16\n' >etc/systemd/network/lan.network
		mkfs.ext4 -q -d . "$4" 1G`, tree, debs[0], debs[1], disk)
	return lab.MachineConfig{
		Name:        "head1",
		Kernel:      one(t, tree+"/boot/vmlinuz-*"),
		CommandLine: "root=/dev/nvme0n1 rootwait rw " + sitetest.KernOpts + " " + lab.LeanSystem + " loglevel=1",
		Drives:      []string{"if=none,id=root,format=raw,cache=unsafe,file=" + disk},
		Devices:     []string{"nvme,drive=root,serial=root"},
	}
}

// virtualHead is a head in QEMU, with root on its console.
type virtualHead struct {
	t       *testing.T
	machine *lab.Machine
}

func bootHead(t *testing.T, l *lab.Lab, config lab.MachineConfig) virtualHead {
	m := sitetest.SwitchOn(t, l, config)
	must(t, m.Login(labtest.Context(t, 10*time.Minute), "root"))
	h := virtualHead{t, m}
	h.run("export SYSTEMD_PAGER=")
	h.await("the address", func() bool { return strings.Contains(h.run("ip -4 address"), "10.30.255.254") })
	return h
}

func (h virtualHead) run(command string) string {
	h.t.Helper()
	return sitetest.Run(h.t, h.machine, command)
}

func (h virtualHead) await(what string, holds func() bool) {
	h.t.Helper()
	must(h.t, site.Until(h.t.Context(), 5*time.Minute, what, func() error {
		if !holds() {
			return errors.New("not yet")
		}
		return nil
	}))
}

// number returns the output of grep -c, which fails for a count of 0.
func (h virtualHead) number(command string) int {
	h.t.Helper()
	n, err := strconv.Atoi(h.run(command + " || true"))
	must(h.t, err)
	return n
}

func (h virtualHead) nodesUp() int { return h.number("luna node list up -o plain | grep -c ^node") }

// overflows returns table_fulls of IPv4. The file has a heading, and a line for each CPU that the machine can have.
func (h virtualHead) overflows() (sum int64) {
	for line := range strings.Lines(h.run("tail -n +2 /proc/net/stat/arp_cache")) {
		counters := strings.Fields(line)
		n, err := strconv.ParseInt(counters[len(counters)-1], 16, 64)
		must(h.t, err)
		sum += n
	}
	return sum
}

// doctor returns the output of luna doctor, also if it finds a problem.
func (h virtualHead) doctor() string { return h.run("luna doctor -o json | cat") }

func (h virtualHead) expectIn(output string, texts ...string) {
	h.t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			h.t.Errorf("%q is missing in:\n%s", text, output)
		}
	}
}

func (h virtualHead) expectLimits(want string) {
	h.t.Helper()
	if got := h.run(printLimits); got != want {
		h.t.Fatalf("the limits are %s, want %s", got, want)
	}
}
