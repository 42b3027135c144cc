package compressed

import (
	"context"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/image/imagetest"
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
	bin, err := site.Bin()
	must(tb, err)
	s, err := site.New(tb.Context(), labtest.New(tb, "squash"), bin, 1)
	must(tb, err)
	must(tb, s.Mesh(tb.Context()))
	_, err = s.ServeDHCP(tb.Context())
	must(tb, err)
	c := cluster{s, tb}
	c.luna("osimage", "add", "compute", "-p", tree)
	// On a busy host, systemd would give up the serial port after 90 seconds.
	c.luna("osimage", "set", "compute", "kernopts=console=ttyS0 quiet systemd.default_device_timeout_sec=1800")
	c.luna("group", "add", "compute", "-o", "compute", "-N", "cluster")
	c.luna("node", "add", node, "-g", "compute")
	c.luna("node", "set", node, "mac="+mac.String())
	return c
}

// luna runs a command that must succeed, and returns the output with the warnings.
func (c cluster) luna(args ...string) string {
	c.tb.Helper()
	h := c.Heads[0]
	out, err := h.Command(c.tb.Context(), append([]string{filepath.Join(c.Bin, "luna"), "--server", "unix://" + h.Socket()}, args...)...).CombinedOutput()
	if err != nil {
		c.tb.Fatalf("luna %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// machine is the running node.
type machine struct {
	*lab.Machine
	tb testing.TB
}

func (c cluster) switchOn(memoryMiB int) machine {
	c.tb.Helper()
	m, err := c.Lab.Machine(c.tb.Context(), lab.MachineConfig{Name: node, MAC: mac, MemoryMiB: memoryMiB, Life: life})
	must(c.tb, err)
	c.tb.Cleanup(m.Kill)
	return machine{m, c.tb}
}

// wait returns the next text on the console that matches a pattern.
func (m machine) wait(pattern string) string {
	m.tb.Helper()
	ctx, cancel := context.WithTimeout(m.tb.Context(), life)
	defer cancel()
	text, err := m.WaitFor(ctx, regexp.MustCompile(pattern))
	must(m.tb, err)
	return text
}

// run runs a command on the console that must succeed, after a login.
func (m machine) run(command string) string {
	m.tb.Helper()
	out, err := m.Run(m.tb.Context(), command)
	must(m.tb, err)
	return strings.TrimSpace(out)
}
