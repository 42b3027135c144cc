package slurm

import (
	"context"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// linkDelay is the time from the start of the network manager to the link.
const linkDelay = 20 * time.Second

// TestLateLink boots a Debian 13 with each of its network managers, and with the files of the example. The node must have /home before
// slurmd starts.
func TestLateLink(t *testing.T) {
	soak.Only(t, "two distributions and an emulated machine need minutes")
	labtest.RequireRoot(t)
	packages := []string{"slurmd", "munge", "nfs-common", "linux-image-cloud-amd64", "udev", "openssh-server"}
	t.Run("networkd", func(t *testing.T) { checkLateLink(t, tree(t, "slurm-node13", packages)) })
	packages = append(packages, "ifupdown", "network-manager", "netplan.io")
	for manager, masked := range map[string][]string{
		"ifupdown":       {"NetworkManager", "systemd-networkd"},
		"NetworkManager": {"networking", "systemd-networkd"},
		"netplan":        {"networking", "NetworkManager", "systemd-networkd-wait-online"},
	} {
		t.Run(manager, func(t *testing.T) {
			image := labtest.CopyTree(t, tree(t, "slurm-managers13", packages))
			for _, unit := range masked {
				if err := os.Symlink(os.DevNull, image+"/etc/systemd/system/"+unit+".service"); err != nil {
					t.Fatal(err)
				}
			}
			checkLateLink(t, image)
		})
	}
}

// checkLateLink imports a tree without its /etc/hosts, and boots a node.
func checkLateLink(t *testing.T, image string) {
	l, ctx := labtest.New(t, "late"), labtest.Context(t, time.Hour)
	h := newHead(ctx, t, l, debian13)
	archive := l.Dir() + "/compute.tar"
	if out, err := h.Host.Command(ctx, "tar", "-C", image, "--exclude=./etc/hosts", "-cf", archive, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	h.run(ctx, initCluster+"luna osimage import compute "+archive)
	h.configure(ctx, `printf '[Service]\nExecStartPre=sh -c "stat -f -c %%%%T /home >>/run/home-type"\n' >site/files/etc/systemd/system/slurmd.service.d/test.conf
`+withoutMPI)
	h.run(ctx, "luna file delete /etc/hosts")

	bootWithLateLink(ctx, t, l)
	const ssh = "ssh -o BatchMode=yes -o StrictHostKeyChecking=no 10.30.0.1 "
	h.run(ctx, "until "+ssh+"true; do sleep 1; done")
	t.Log(h.run(ctx, ssh+"journalctl -o short-monotonic -u systemd-networkd -u networking -u '*-wait-online.service' -u network-online.target -u home.mount -u slurmd"))
	for command, want := range map[string]string{
		"head -n 1 /run/home-type":             "nfs",
		"systemctl is-active luna-wait-online": "active",
		"getent ahostsv4 localhost":            "127.0.0.1",
	} {
		if out, err := h.try(ctx, ssh+command); err != nil || !strings.HasPrefix(out, want) {
			t.Errorf("%s prints %q (%v), want %s", command, out, err, want)
		}
	}
}

// bootWithLateLink boots node001. The link goes down after the installer.
func bootWithLateLink(ctx context.Context, t *testing.T, l *lab.Lab) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	mac, _ := net.ParseMAC("52:54:00:00:00:01")
	node, err := l.Machine(ctx, lab.MachineConfig{Name: "node001", MAC: mac, MemoryMiB: 2560, Life: time.Hour, Monitor: true})
	must(err)
	t.Cleanup(node.Kill)
	await := func(pattern string) {
		t.Helper()
		_, err := node.WaitFor(ctx, regexp.MustCompile(pattern))
		must(err)
	}
	await(`Welcome to .*Debian`)
	must(node.SetCarrier(ctx, false))
	await(`Reached target .*network\.target`)
	time.Sleep(linkDelay)
	must(node.SetCarrier(ctx, true))
	await(`Reached target .*multi-user\.target`)
}
