package compressed

import (
	"net"
	"testing"
	"time"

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

// cluster has one head, the osimage and the group "compute", and one node.
type cluster struct {
	*site.Site
	tb testing.TB
}

func newCluster(tb testing.TB, tree string) cluster {
	tb.Helper()
	s := sitetest.Mesh(tb.Context(), tb, labtest.New(tb, "squash"), sitetest.Bin(tb), 1)
	c := cluster{s, tb}
	sitetest.AddCompute(tb, s, tree, sitetest.KernOpts)
	c.luna("node", "add", node, "-g", "compute")
	c.luna("node", "set", node, "mac="+mac.String())
	return c
}

// luna runs a command that must succeed, and returns the output with the warnings.
func (c cluster) luna(args ...string) string {
	c.tb.Helper()
	return sitetest.Luna(c.tb, c.Site, args...)
}

// machine is the running node.
type machine struct {
	*lab.Machine
	tb testing.TB
}

func (c cluster) switchOn(memoryMiB int) machine {
	c.tb.Helper()
	return machine{sitetest.SwitchOn(c.tb, c.Lab, lab.MachineConfig{Name: node, MAC: mac, MemoryMiB: memoryMiB, Life: life}), c.tb}
}

// wait returns the next text on the console that matches a pattern.
func (m machine) wait(pattern string) string {
	m.tb.Helper()
	return sitetest.Wait(m.tb, m.Machine, life, pattern)
}

// run runs a command on the console that must succeed, after a login.
func (m machine) run(command string) string {
	m.tb.Helper()
	return sitetest.Run(m.tb, m.Machine, command)
}
