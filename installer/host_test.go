package installer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/sys/mountinfo"

	"github.com/clustervision/luna/installer/bmc"
	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// TestWholeNode installs a node as in the initrd, with network interfaces and mounts in namespaces. At the end
// only the tree must be left.
func TestWholeNode(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Cable(t)
	s := newSite(t, 0)
	h := s.start(t)
	l, err := net.Listen("tcp", nodetest.HeadPort)
	if err != nil {
		t.Fatal(err)
	}
	go h.Config.Serve(l) // it ends with the process
	s.plan.Heads = []string{nodetest.HeadPort}
	s.plan.Interfaces = []plan.Interface{{Name: "BOOTIF", MAC: nodetest.BootMAC.String(), Addresses: []netip.Prefix{netip.MustParsePrefix("10.141.0.1/16")}}}
	const root = "/mnt/sysroot"
	// The script fails once after mounting. The second attempt must start without the mounts.
	s.plan.PartScript = `if mountpoint -q $NEWROOT; then echo "still mounted"; exit 1; fi
mount -t tmpfs -o size=1m tmpfs $NEWROOT && mkdir $NEWROOT/boot && mount -t tmpfs tmpfs $NEWROOT/boot
if [ ! -e /run/again ]; then touch /run/again; exit 7; fi`
	s.plan.PreScript = `test "$(hostname)" = node001 || test -e /run/again`
	s.plan.PostScript = `echo "$LUNA_BOOTIF $(hostname)" >$NEWROOT/etc/fstab`
	cfg := s.config(t)
	cfg.Root, cfg.Environment = root, CompleteInitrd
	cfg.Boot = Boot{Node: "node001", Hostname: "node001", MAC: nodetest.BootMAC, Address: netip.MustParsePrefix("10.141.0.1/16"), Heads: []string{nodetest.HeadPort}, Token: testToken}
	if err := install(t, cfg); err != nil {
		t.Fatal(err)
	}
	checkTree(t, root)
	for path, want := range map[string]string{
		"/etc/fstab": "boot0 node001.cluster\n",
		"/etc/systemd/network/10-luna-BOOTIF.network": "# Written by luna-install for node node001. The next installation replaces this file.\n" +
			"[Match]\nMACAddress=52:54:00:00:00:0a\nType=ether\n\n[Network]\nAddress=10.141.0.1/16\n",
	} {
		if got, err := os.ReadFile(root + path); err != nil || string(got) != want {
			t.Errorf("%s is %q (%v), want %q", path, got, err, want)
		}
	}
	if name, _ := os.Hostname(); name != "node001.cluster" {
		t.Errorf("the kernel's hostname is %q", name)
	}
	if got := nodetest.Addresses(t, "boot0"); len(got) > 0 {
		t.Errorf("the operating system finds the addresses %v", got)
	}
	if got := s.stages(); len(got) < 3 || got[2] != "partscript!" || got[len(got)-1] != "success" {
		t.Errorf("stages: %v", got)
	}
	if left, _ := os.ReadDir("/run/luna"); len(left) > 0 {
		t.Errorf("left in /run/luna: %v", left)
	}
}

func planBMC() plan.BMC {
	return plan.BMC{
		NetChannel: 1, MgmtChannel: 1, UserID: 3, User: "ladmin", Password: "it's \"S3cret\"",
		Address: netip.MustParsePrefix("10.148.0.1/16"), Gateway: netip.MustParseAddr("10.148.255.254"),
	}
}

// TestInstallSetsUpBMC: the BMC is configured once, between prescript and partscript. A failure does not stop
// the installation.
func TestInstallSetsUpBMC(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	p := planBMC()
	s.plan.BMC = &p
	// The partscript fails once, so the installation needs two attempts.
	flag := filepath.Join(t.TempDir(), "flag")
	s.plan.PartScript = fmt.Sprintf("test -e %s || { touch %s; exit 1; }", flag, flag)
	for _, tt := range []struct {
		name  string
		login bool
		err   error
		want  []string // problems
	}{
		{"good", true, nil, nil},
		{"bad", false, errors.New("there is no /dev/ipmi0\nnowhere"), []string{"cannot configure the BMC: there is no /dev/ipmi0; nowhere"}},
	} {
		_ = os.Remove(flag) // it is there but for the first
		s.mu.Lock()
		s.reports = nil
		s.mu.Unlock()
		in, err := New(s.config(t))
		if err != nil {
			t.Fatal(err)
		}
		sets := 0
		in.host = hostWith{Host: in.host, bmc: func(got plan.BMC) (bmc.Result, error) {
			if got != p {
				t.Errorf("%s: got %+v, want %+v", tt.name, got, p)
			}
			sets++
			return bmc.Result{Login: tt.login, VLAN: new(11)}, tt.err
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
		if err := in.Run(ctx); err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		cancel()
		want := append([]string{"request", "prescript", "setupbmc", "partscript!"}, goodStages[2:]...)
		if diff := cmp.Diff(want, s.stages()); diff != "" || sets != 1 {
			t.Errorf("%s: the BMC was set up %d times; stages (-want +got):\n%s", tt.name, sets, diff)
		}
		last := s.reports[len(s.reports)-1]
		if tt.login != (last.BMC != nil) || tt.login && *last.BMC != p.Login() {
			t.Errorf("%s: the last report has the login %+v", tt.name, last.BMC)
		}
		if last.BMCVLAN == nil || *last.BMCVLAN != 11 {
			t.Errorf("%s: the last report lacks the VLAN", tt.name)
		}
		if diff := cmp.Diff(tt.want, last.Problems); diff != "" {
			t.Errorf("%s: problems (-want +got):\n%s", tt.name, diff)
		}
	}
}

// TestInstallLeavesBMC: a simulated node reports the stage, but does not change the BMC of the machine.
func TestInstallLeavesBMC(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	p := planBMC()
	s.plan.BMC = &p
	cfg := s.config(t)
	in, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := in.host.SetupBMC(t.Context(), p); got.Login || err != nil {
		t.Fatalf("a simulated node has a BMC: %v", err)
	}
	if err := install(t, cfg); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(slices.Insert(slices.Clone(goodStages), 2, "setupbmc"), s.stages()); diff != "" {
		t.Errorf("stages (-want +got):\n%s", diff)
	}
}

// hostWith replaces the shell or the BMC of a host.
type hostWith struct {
	host.Host
	shell func(ctx context.Context, env []string) error
	bmc   func(plan.BMC) (bmc.Result, error)
}

func (h hostWith) Shell(ctx context.Context, _ string, env []string) error { return h.shell(ctx, env) }

func (h hostWith) SetupBMC(_ context.Context, p plan.BMC) (bmc.Result, error) { return h.bmc(p) }

// smallNode returns the heads and the configuration of a node without scripts that has booted the small initrd.
func smallNode(t *testing.T) (*site, Config) {
	t.Helper()
	nodetest.Cable(t)
	s := newSite(t, 0)
	l, err := net.Listen("tcp", nodetest.HeadPort)
	if err != nil {
		t.Fatal(err)
	}
	go s.start(t).Config.Serve(l) // it ends with the process
	s.plan.Heads = []string{nodetest.HeadPort}
	s.plan.RootType, s.plan.PartScript, s.plan.PostScript, s.plan.DefaultPostScript = "tmpfs", "false", "false", true
	cfg := s.config(t)
	cfg.Root, cfg.Environment, cfg.Once = "/mnt/sysroot", SmallInitrd, true
	cfg.Boot.MAC, cfg.Boot.Address = nodetest.BootMAC, netip.MustParsePrefix("10.141.0.1/16")
	return s, cfg
}

// TestSmallInitrd installs to a tmpfs without a shell.
func TestSmallInitrd(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	s, cfg := smallNode(t)
	cfg.Boot.Options = "quiet rootflags=noatime,size=123m"
	t.Setenv("PATH", "") // as in the small initrd
	if err := install(t, cfg); err != nil {
		t.Fatal(err)
	}
	checkTree(t, cfg.Root)
	if diff := cmp.Diff(goodStages, s.stages()); diff != "" {
		t.Errorf("stages (-want +got):\n%s", diff)
	}
	if got, err := os.ReadFile(cfg.Root + "/etc/fstab"); string(got) != inventory.DefaultFstab {
		t.Errorf("the fstab is %q (%v), but the default postscript writes %q", got, err, inventory.DefaultFstab)
	}
	mounts, err := mountinfo.GetMounts(mountinfo.PrefixFilter(cfg.Root))
	if err != nil || len(mounts) != 1 {
		t.Fatalf("mounted: %v (%v)", mounts, err)
	}
	_, noNUMA := os.Stat("/proc/self/numa_maps")
	if o := mounts[0].VFSOptions; !strings.Contains(o, "size=125952k") || strings.Contains(o, "mpol=interleave") != (noNUMA == nil) {
		t.Errorf("the root has the options %s", o)
	}
}

// TestFailedHandOver: the heads get a failure instead of a success if the system could not start.
func TestFailedHandOver(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	s, cfg := smallNode(t)
	cfg.Environment = CompleteInitrd
	s.plan.PostScript, s.plan.DefaultPostScript = "rm $SYSROOT/usr/lib/systemd/systemd", false
	if err := install(t, cfg); err == nil {
		t.Fatal("the installation has succeeded")
	}
	want := "cannot start the system of osimage 'compute': /sbin/init: no such file or directory. The node waits until a script, the image or the group changes"
	if got := s.last(); !got.Failed || got.Stage != "install.handover" || got.Message != want || slices.Contains(s.stages(), "success") {
		t.Errorf("the heads have the stages %v, and at last %+v", s.stages(), got)
	}
}

// TestDevicesSettle: udev has handled all events before each script.
func TestDevicesSettle(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	s, cfg := smallNode(t)
	cfg.Environment = CompleteInitrd
	// This udev renames the boot interface late.
	nodetest.Plant(t, "/mnt", []string{"bin/udevadm = #!/bin/sh\necho \"$*\" >>/mnt/calls\n[ -e /mnt/late ] && ip link set boot0 down name late0 && ip link set late0 up\nexit 0\n"})
	os.Chmod("/mnt/bin/udevadm", 0o755)
	t.Setenv("PATH", "/mnt/bin:"+os.Getenv("PATH"))
	s.plan.PreScript, s.plan.DefaultPostScript = "echo pre >>/mnt/calls; touch /mnt/late", false
	s.plan.PostScript = "echo post $LUNA_BOOTIF >>/mnt/calls"
	if err := install(t, cfg); err != nil {
		t.Fatal(err)
	}
	got, _ := os.ReadFile("/mnt/calls")
	if calls := strings.Join(slices.Compact(strings.Split(string(got), "\n")), ";"); calls != "settle;pre;settle;post late0;" {
		t.Errorf("the order is %s", calls)
	}
}
