package secureboot

import (
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	node = "node001"
	life = time.Hour // of a machine, on a busy host
)

var (
	must = imagetest.Must
	mac  = net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}
)

// cluster has the osimage and the group "compute" with secureboot=grub, and a node without a MAC address.
type cluster struct {
	*site.Site
	t    *testing.T
	tree string
}

// newCluster returns a cluster whose osimage is not built yet.
func newCluster(t *testing.T, name string, heads int) cluster {
	t.Helper()
	requireSoak(t)
	tree, err := lab.SecureBootTree(t.Context(), labtest.Log(t))
	must(t, err)
	return newClusterOf(t, name, heads, tree)
}

func requireSoak(t *testing.T) {
	t.Helper()
	soak.Only(t, "an emulated machine with Secure Boot needs minutes")
	labtest.RequireRoot(t)
}

// newClusterOf is like newCluster, with a copy of the given tree.
func newClusterOf(t *testing.T, name string, heads int, tree string) cluster {
	t.Helper()
	l := labtest.New(t, name)
	s := sitetest.Mesh(t.Context(), t, l, sitetest.Bin(t), heads)
	c := cluster{s, t, labtest.CopyTree(t, tree)}
	sitetest.AddCompute(t, s, c.tree, sitetest.KernOpts)
	c.luna("group", "set", "compute", "secureboot=grub")
	c.luna("node", "add", node, "-g", "compute")
	return c
}

// try runs a command on a running head, and returns the output with the warnings.
func (c cluster) try(args ...string) (string, error) {
	return sitetest.Try(c.t, c.Site, args...)
}

// luna runs a command that must succeed.
func (c cluster) luna(args ...string) string {
	c.t.Helper()
	return sitetest.Luna(c.t, c.Site, args...)
}

// says waits until a command prints the text, and returns the output. luna why fails if it finds a problem.
func (c cluster) says(text string, args ...string) (out string) {
	c.t.Helper()
	must(c.t, site.Until(c.t.Context(), 10*time.Minute, text, func() error {
		if out, _ = c.try(args...); strings.Contains(out, text) {
			return nil
		}
		time.Sleep(2 * time.Second) // leaves the processor to the machine
		return fmt.Errorf("luna %s prints:\n%s", args, out)
	}))
	return out
}

// waitForInstaller waits until the installer has used its token for a report.
func (c cluster) waitForInstaller() {
	c.t.Helper()
	c.says(`"stage": "install.`, "node", "show", node, "-o", "json")
}

// events returns the events of the node on all running heads.
func (c cluster) events() (all []api.Event) {
	for line := range strings.Lines(imagetest.Run(c.t, "curl", "-sS", "--unix-socket", c.Other(nil).Socket(), "http://luna/v1/events?node="+node)) {
		var e api.Event
		must(c.t, json.Unmarshal([]byte(line), &e))
		all = append(all, e)
	}
	return all
}

// kernel returns the path of the kernel in the tree.
func (c cluster) kernel() string {
	c.t.Helper()
	files, err := filepath.Glob(c.tree + "/boot/vmlinuz-*")
	if err != nil || len(files) != 1 {
		c.t.Fatalf("kernels: %v, %v", files, err)
	}
	return files[0]
}

// machine is the running node.
type machine struct {
	*lab.Machine
	t *testing.T
}

// switchOn starts the node with empty NVMe disks of these names. A disk keeps its content for the next start.
func (c cluster) switchOn(firmware lab.Firmware, disks ...string) machine {
	c.t.Helper()
	config := lab.MachineConfig{Name: node, MAC: mac, Firmware: firmware, SecureBoot: true, MemoryMiB: 1536, Life: life, NVMe: disks}
	return machine{sitetest.SwitchOn(c.t, c.Lab, config), c.t}
}

// wait returns the next text on the console that matches a pattern.
func (m machine) wait(pattern string) string {
	m.t.Helper()
	return sitetest.Wait(m.t, m.Machine, 20*time.Minute, pattern)
}

// run runs a command on the console that must succeed, after a login.
func (m machine) run(command string) string {
	m.t.Helper()
	return sitetest.Run(m.t, m.Machine, command)
}

// login logs in, and checks that the firmware and the kernel enforce Secure Boot.
func (m machine) login() {
	m.t.Helper()
	must(m.t, m.Login(m.t.Context(), "root"))
	m.enforcesSecureBoot()
}

func (m machine) enforcesSecureBoot() {
	m.t.Helper()
	m.run("dmesg -n 1; bind 'set enable-bracketed-paste off'")
	if got := m.run("mokutil --sb-state; cat /sys/kernel/security/lockdown"); !strings.Contains(got, "SecureBoot enabled") || !strings.Contains(got, "[integrity]") {
		m.t.Errorf("the node does not enforce Secure Boot: %s", got)
	}
}
