package redfish

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/lab/redfishsim"
	"github.com/clustervision/luna/test/site"
)

var (
	must = imagetest.Must
	// The heads reach the BMCs through a single address. The kernel stores only 1,024 neighbours for the whole host.
	bmcRange = netip.MustParsePrefix("10.30.64.0/20")
	gateway  = netip.MustParseAddr("10.30.200.1")
)

// rack has heads, the nodes of the group "compute", and a host for their BMCs. The host drops all packets of IPMI, and all
// packets for a node without a BMC.
type rack struct {
	*site.Site
	tb     testing.TB
	host   *lab.Host
	logins []login // of the nodes, in order
}

type login struct{ Name, Address, User, Password string }

func newRack(tb testing.TB, name string, heads int, nodes string) *rack {
	tb.Helper()
	ctx := tb.Context()
	bin, err := site.Bin()
	must(tb, err)
	s, err := site.New(ctx, labtest.New(tb, name), bin, heads)
	must(tb, err)
	must(tb, s.Mesh(ctx))
	must(tb, os.Symlink(filepath.Join(bin, "luna"), filepath.Join(s.Lab.Dir(), "lpower")))
	r := &rack{Site: s, tb: tb}
	r.host, err = s.Lab.Host(ctx, "bmcs", netip.PrefixFrom(gateway, site.Network.Bits()))
	must(tb, err)
	r.output(r.host.Command(ctx, "sysctl", "-qw", "net.ipv4.ip_forward=0", "net.ipv4.ip_nonlocal_bind=1"))
	must(tb, r.host.Do(func() error {
		deaf, err := net.ListenPacket("udp4", ":623")
		if err == nil {
			tb.Cleanup(func() { deaf.Close() })
		}
		return err
	}))
	for _, h := range s.Heads {
		r.output(h.Command(ctx, "ip", "route", "add", bmcRange.String(), "via", gateway.String()))
	}
	_, err = s.ServeDHCP(ctx)
	must(tb, err)
	r.ok(0, "luna bmcsetup add base")
	r.ok(0, "luna osimage add compute -p "+labtest.Tree(tb))
	r.ok(0, "luna group add compute -o compute -N cluster --bmcsetup base --bmcnetwork cluster")
	r.ok(0, fmt.Sprintf("luna node add %s group=compute BMC=%s+", nodes, bmcRange.Addr().Next()))
	must(tb, s.Heads[0].JSON(ctx, &r.logins, "node", "show", "%compute", "--bmc"))
	return r
}

// listen opens the HTTPS port of the BMC of a node.
func (r *rack) listen(node int) net.Listener {
	r.tb.Helper()
	l, err := r.host.Listen(r.logins[node].Address + ":443")
	must(r.tb, err)
	r.tb.Cleanup(func() { l.Close() })
	return l
}

// connect lets the addresses of the BMCs of nodes answer.
func (r *rack) connect(nodes ...int) {
	r.tb.Helper()
	var routes strings.Builder
	for _, node := range nodes {
		fmt.Fprintf(&routes, "route replace local %s dev lo\n", r.logins[node].Address)
	}
	cmd := r.host.Command(r.tb.Context(), "ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(routes.String())
	r.output(cmd)
}

// bmc starts the BMC of a node. Without a user, the BMC has the login of the bmcsetup.
func (r *rack) bmc(node int, c redfishsim.Config) *redfishsim.Sim {
	r.tb.Helper()
	if c.User == "" {
		c.User, c.Password = r.logins[node].User, r.logins[node].Password
	}
	r.connect(node)
	return redfishsim.Serve(r.tb, r.listen(node), c)
}

func (r *rack) output(cmd *exec.Cmd) string {
	r.tb.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.tb.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// command returns a command line of luna or lpower on a head.
func (r *rack) command(head int, line string) *exec.Cmd {
	h, words := r.Heads[head], strings.Fields(line)
	program := filepath.Join(r.Bin, "luna")
	if words[0] == "lpower" {
		program = filepath.Join(r.Lab.Dir(), "lpower")
	}
	cmd := h.Command(r.tb.Context(), append([]string{program, "--server", "unix://" + h.Socket()}, words[1:]...)...)
	cmd.Env = append(os.Environ(), "HOME="+r.Lab.Dir())
	return cmd
}

// ok runs a command that must succeed, and must print the texts.
func (r *rack) ok(head int, line string, want ...string) string {
	r.tb.Helper()
	return r.contains(line, r.output(r.command(head, line)), want)
}

// fails runs a command that must have the exit status 1, and must print the texts.
func (r *rack) fails(head int, line string, want ...string) string {
	r.tb.Helper()
	cmd := r.command(head, line)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 {
		r.tb.Errorf("%s: %v, want the exit status 1\n%s", line, err, out)
	}
	return r.contains(line, string(out), want)
}

func (r *rack) contains(line, out string, want []string) string {
	r.tb.Helper()
	if len(want) > 0 {
		r.tb.Logf("$ %s\n%s", line, out)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			r.tb.Errorf("%s does not print %q", line, text)
		}
	}
	return out
}
