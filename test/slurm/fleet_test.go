package slurm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/lab/redfishsim"
	"github.com/clustervision/luna/test/site"
)

// makeCluster creates the objects, with a small image in /var/lib/luna/tree. The programs of the nodes are not in the image.
const makeCluster = `mkdir /var/lib/luna/tree; cd /var/lib/luna/tree
mkdir -p boot etc/ssh usr/bin usr/lib/modules/6.1.0
ln -s usr/lib lib
echo kernel | tee boot/vmlinuz-6.1.0 >usr/lib/modules/6.1.0/modules.dep
cp -a /etc/{passwd,group,shadow,gshadow} etc
echo sshd:x:900:65534::/run/sshd:/usr/sbin/nologin >>etc/passwd
ssh-keygen -q -N '' -t ed25519 -f etc/ssh/ssh_host_ed25519_key
printf '#!/bin/sh\n[ "$1" = is-active ] && pidof "$2"\n' >usr/bin/systemctl; chmod +x usr/bin/systemctl
luna osimage add compute -p $PWD
luna osimage build compute
`

// addBMCs gives the nodes of the example their BMCs.
const addBMCs = `luna bmcsetup add base -u admin -p sesame
luna group set compute BMC=cluster bmcsetup=base check='systemctl is-active slurmd' # they mount nothing
luna node delete node001
`

// runSystem starts the installed system $1 of the node $3, on top of the tree $2, with the CgroupPlugin $4.
// A version with /etc/broken has no sshd.
const runSystem = `mkdir "$1.work" "$1.run"
mount -t overlay -o "lowerdir=$2,upperdir=$1,workdir=$1.work" node "$1.run"
cd "$1.run"
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
hostname "$3"
exec chroot . sh -ec 'mkdir -p /run/sshd /run/munge
echo "CgroupPlugin=$1" >/etc/slurm/cgroup.conf
munged --force
[ -e /etc/broken ] || /usr/sbin/sshd
slurmd -D -b & wait' sh "$4"`

// noCgroups returns the CgroupPlugin with which slurmd starts without control groups.
func noCgroups(suite string) string {
	if suite == debian12 {
		return "cgroup/v1"
	}
	return "disabled"
}

// fleet is three heads and simulated nodes. The first head is the Slurm controller.
type fleet struct {
	*head
	site     *site.Site
	suite    string
	programs string // the tree with the programs of the nodes
	machines []*machine
	slots    chan struct{} // limits the concurrent installations
}

// has2605 reports whether the release of Slurm is 26.05 or later.
func (f *fleet) has2605() bool { return f.suite == debianTesting }

// keepsReason reports whether a node that returns to service keeps its reason until the next job, as in Slurm 23.11 to 25.11.
func (f *fleet) keepsReason() bool { return f.suite == debian13 }

// machine boots from the network at each reset by its BMC. It runs the installer, and then munged, sshd and slurmd. It has no kexec.
type machine struct {
	*lab.Node
	resets chan struct{}
	boots  atomic.Int64
	// firmware is locked during a boot, and by stallBoot.
	firmware sync.Mutex
}

// newFleet returns a cluster with the configuration of docs/cluster.md, and idle nodes.
func newFleet(ctx context.Context, t *testing.T, suite string, nodes int) *fleet {
	t.Helper()
	l := labtest.New(t, "fleet")
	f := &fleet{
		head:     newHead(ctx, t, l, suite),
		suite:    suite,
		programs: treeOf(t, suite, "slurm-programs", []string{"slurmd", "munge", "openssh-server"}),
		slots:    make(chan struct{}, 8),
	}
	bin, err := site.Bin()
	f.must(err)
	f.site = &site.Site{Lab: l, Bin: bin}
	f.run(ctx, initCluster)
	for i, name := range []string{"h2", "h3"} {
		h, err := f.site.Add(ctx, name, netip.AddrFrom4([4]byte{10, 30, 255, byte(253 - i)}))
		f.must(err)
		f.must(h.Start(ctx))
		_, err = h.Luna(ctx, "join", "10.30.255.254", "--token", f.run(ctx, "luna head invite"))
		f.must(err)
	}
	f.run(ctx, makeCluster)
	f.configure(ctx, withoutMPI)
	f.run(ctx, addBMCs)
	for i := range nodes {
		f.addMachine(ctx, byte(i+1))
	}
	f.run(ctx, "site/configure-head")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, m := range f.machines {
		running.Go(func() {
			if err := f.operate(ctx, m); ctx.Err() == nil {
				t.Errorf("%s: %v", m.Name(), err)
			}
		})
	}
	f.await(ctx, "sinfo -h -o '%D %T'", fmt.Sprint(nodes, " idle"))
	return f
}

func (f *fleet) addMachine(ctx context.Context, number byte) {
	name := fmt.Sprintf("node%03d", number)
	mac := net.HardwareAddr{0x52, 0x54, 0, 0, 0, number}
	address := netip.AddrFrom4([4]byte{10, 30, 9, number})
	f.run(ctx, fmt.Sprintf("luna node add %s group=compute mac=%s BMC=%s setupbmc=false", name, mac, address))
	node, err := f.site.Lab.Node(ctx, lab.NodeConfig{Name: name, MAC: mac})
	f.must(err)
	m := &machine{Node: node, resets: make(chan struct{}, 16)}
	f.machines = append(f.machines, m)
	host, err := f.site.Lab.Host(ctx, name+"bmc", netip.PrefixFrom(address, 16))
	f.must(err)
	listener, err := host.Listen(address.String() + ":443")
	f.must(err)
	bmc := redfishsim.Serve(f.t, listener, redfishsim.Config{User: "admin", Password: "sesame", Switch: func(on bool) {
		if on {
			m.resets <- struct{}{}
		}
	}})
	bmc.Change(func(s *redfishsim.State) { s.On = true })
}

// operate runs a machine until the end of ctx.
func (f *fleet) operate(ctx context.Context, m *machine) error {
	for ctx.Err() == nil {
		root := filepath.Join(f.site.Lab.Dir(), fmt.Sprint(m.Name(), "-root", m.boots.Add(1)))
		if err := f.install(ctx, m, root); err != nil {
			return err
		}
		system, err := m.Start("system", "unshare", "--mount", "--uts", "--pid", "--kill-child", "sh", "-ec", runSystem, "sh",
			root, f.programs, m.Name(), noCgroups(f.suite))
		if err != nil {
			return err
		}
		select {
		case <-system.Done():
			return errors.New("the system has ended")
		case <-ctx.Done():
		case <-m.resets:
		}
		system.Kill9()
	}
	return ctx.Err()
}

// stallBoot keeps the machine in its firmware after the next reset, until the call of the result.
func (m *machine) stallBoot(t *testing.T) (proceed func()) {
	m.firmware.Lock()
	proceed = sync.OnceFunc(m.firmware.Unlock)
	t.Cleanup(proceed)
	return proceed
}

func (f *fleet) install(ctx context.Context, m *machine, root string) error {
	m.firmware.Lock()
	defer m.firmware.Unlock()
	f.slots <- struct{}{}
	defer func() { <-f.slots }()
	if err := os.Mkdir(root, 0o755); err != nil {
		return err
	}
	booted, err := m.Boot(ctx)
	if err != nil {
		return err
	}
	installer, err := m.Install(booted, filepath.Join(f.site.Bin, "luna-install"), root, "--once")
	if err != nil {
		return err
	}
	return installer.Wait(ctx)
}

// await repeats a script on the controller until it prints the wanted text.
func (f *fleet) await(ctx context.Context, script, want string) {
	f.t.Helper()
	for end := time.Now().Add(6 * time.Minute); ; time.Sleep(250 * time.Millisecond) { // poll interval
		got, err := f.try(ctx, script)
		if got == want {
			return
		}
		if time.Now().After(end) || f.t.Failed() {
			f.t.Fatalf("%s: %v\ngot:\n%s\nwant:\n%s\n%s", script, err, got, want, f.run(ctx, journal+" -n 60"))
		}
	}
}
