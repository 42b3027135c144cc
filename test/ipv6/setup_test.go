package ipv6

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	page    = "../../docs/ipv6.md"
	timeout = 12 * time.Minute // of one step, on a busy host
	reason  = "an emulated machine needs minutes, and TestPXE covers the common steps"
)

var must = imagetest.Must

// mac returns the MAC address that the manual gives to a node.
func mac(number byte) net.HardwareAddr { return net.HardwareAddr{0x52, 0x54, 0, 0, 0, number} }

// cluster has three heads without IPv4 addresses.
type cluster struct {
	*site.Site
	t    *testing.T
	keys string // directory with root/.ssh
}

// newCluster returns a cluster with the network, the group and the node of the manual. The osimage is not built.
func newCluster(t *testing.T, name, tree string) cluster {
	t.Helper()
	s, err := site.NewIn(t.Context(), labtest.New(t, name), sitetest.Bin(t), 3, site.Network6)
	must(t, err)
	must(t, s.Mesh(t.Context()))
	c := cluster{s, t, t.TempDir()}
	c.luna("osimage", "add", "compute", "-p", tree)
	c.luna("osimage", "set", "compute", "kernopts="+sitetest.KernOpts)
	c.shell(labtest.CodeBlocks(t, page, "Boot a node", 1)[0])
	return c
}

// build builds the osimage, and gives root an SSH key.
func (c cluster) build() {
	c.t.Helper()
	key := filepath.Join(c.keys, "root/.ssh/id_ed25519")
	must(c.t, os.MkdirAll(filepath.Dir(key), 0o700))
	imagetest.Run(c.t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	c.luna("account", "add", "root", "uid=", "ssh_keys=@"+key+".pub")
	c.luna("osimage", "pack", "compute")
}

func (c cluster) luna(args ...string) string {
	c.t.Helper()
	return sitetest.Luna(c.t, c.Site, args...)
}

func (c cluster) shell(script string) {
	c.t.Helper()
	c.t.Log(sitetest.Shell(c.t, c.Site, c.Other(nil), script))
}

// run runs a shell command on a host.
func (c cluster) run(h *lab.Host, command string) {
	c.t.Helper()
	if out, err := h.Command(c.t.Context(), "sh", "-ec", command).CombinedOutput(); err != nil {
		c.t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// says waits until the output of a command matches a pattern.
func (c cluster) says(pattern string, args ...string) {
	c.t.Helper()
	must(c.t, site.Until(c.t.Context(), timeout, pattern, func() error {
		out, _ := sitetest.Try(c.t, c.Site, args...) // luna cluster status fails if it finds a problem
		if regexp.MustCompile(pattern).MatchString(out) {
			return nil
		}
		time.Sleep(time.Second) // leaves the processor to the machine
		return fmt.Errorf("luna %s prints:\n%s", args, out)
	}))
}

// waitForEvent waits until the events of node001, from which luna why draws its conclusions, contain a text.
func (c cluster) waitForEvent(h *site.Head, text string) {
	c.t.Helper()
	must(c.t, site.Until(c.t.Context(), timeout, text, func() error {
		events := imagetest.Run(c.t, "curl", "-sS", "--unix-socket", h.Socket(), "http://luna/v1/events?node=node001")
		if !strings.Contains(events, text) {
			return fmt.Errorf("the events are:\n%s", events)
		}
		return nil
	}))
}

// holder waits for the head that answers DHCP in a network.
func (c cluster) holder(network string) (h *site.Head) {
	c.t.Helper()
	must(c.t, site.Until(c.t.Context(), timeout, "a head answers DHCP", func() (err error) {
		h, err = c.HolderOf(c.t.Context(), c.Other(nil), network)
		return err
	}))
	return h
}

// fail stops a head like a power cut, after which its address answers nothing.
func (c cluster) fail(h *site.Head) {
	c.t.Helper()
	h.Agent.Kill9()
	must(c.t, h.Cut(c.t.Context()))
}

// machine is a running machine.
type machine struct {
	*lab.Machine
	cluster cluster
	start   time.Time
}

func (c cluster) switchOn(config lab.MachineConfig) machine {
	c.t.Helper()
	return machine{sitetest.SwitchOn(c.t, c.Lab, config), c, time.Now()}
}

// node001 is the machine of the manual.
func node001(firmware lab.Firmware) lab.MachineConfig {
	return lab.MachineConfig{Name: "node001", MAC: mac(1), Firmware: firmware, OnlyIPv6: true}
}

// wait waits for a pattern on the console, and returns the seconds since power-on.
func (m machine) wait(pattern string) float64 {
	t := m.cluster.t
	t.Helper()
	sitetest.Wait(t, m.Machine, timeout, pattern)
	seconds := time.Since(m.start).Seconds()
	t.Logf("%5.1f s: %s", seconds, pattern)
	return seconds
}

// login logs in by SSH from a head, and returns the output of a command. The node must have its name and only the given address,
// which must not depend on a lease.
func (m machine) login(address, command string) string {
	c := m.cluster
	c.t.Helper()
	m.wait(lab.LoginPrompt(m.Name()))
	out := labtest.SSH(labtest.Context(c.t, timeout), c.t, c.Other(nil).Host, c.keys, address, "hostname; ip -oneline address show scope global; "+command)
	c.t.Logf("%5.1f s: %s", time.Since(m.start).Seconds(), out)
	isFixed := strings.Contains(out, " inet6 "+address+"/64 ") && strings.Contains(out, "valid_lft forever")
	if !strings.HasPrefix(out, m.Name()) || !isFixed || strings.Count(out, " inet") != 1 {
		c.t.Errorf("want %s with only the fixed address %s, got:\n%s", m.Name(), address, out)
	}
	return out
}
