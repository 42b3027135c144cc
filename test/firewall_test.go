package test

import (
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const packagedServices = "../packaging/firewalld"

// TestDoctorBehindNftables gives two heads the rules that firewalld makes of the packaged services.
func TestDoctorBehindNftables(t *testing.T) {
	t.Parallel()
	ctx, s := behindFirewalls(t, "nftables", 2, func(ctx context.Context, h *site.Head) {
		cmd := h.Command(ctx, "nft", "-f", "-")
		cmd.Stdin = strings.NewReader(`table inet filter { chain input { type filter hook input priority 10
			ct state established,related accept; iifname lo accept; meta l4proto icmp accept
			` + packagedPorts(t) + `reject with icmpx admin-prohibited; }; }`)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("nft: %v: %s", err, out)
		}
	})
	// One run shows both directions: TFTP to h1 must pass, although the firewall of h2 rejects the answers.
	runOn(ctx, t, s.Heads[1].Host, "nft insert rule inet filter input udp dport 69 reject")
	findsOnlyTFTP(ctx, t, s.Heads[0], "h2")
}

// TestDoctorBehindFirewalld runs firewalld with only the packaged services on three heads.
func TestDoctorBehindFirewalld(t *testing.T) {
	soak.Only(t, "starts firewalld three times; TestDoctorBehindNftables has the same rules")
	shells := map[string]func(string){}
	ctx, s := behindFirewalls(t, "firewalld", 3, func(ctx context.Context, h *site.Head) {
		shell := startFirewalld(ctx, t, h.Host)
		shell("firewall-cmd --permanent --add-service=luna --add-service=luna-head && firewall-cmd --reload")
		shells[h.Name] = shell
	})
	wanted := []string{"answers of the heads", "netmasks", "address conflicts", "foreign DHCP servers", "DHCP between heads", "TFTP between heads", "HTTP between heads", "MTU", "spanning tree", "clocks"}
	if r := diagnose(ctx, t, s.Heads[0], 0); !slices.Equal(r.Passed, wanted) || len(r.Unknown) > 0 {
		t.Errorf("with the packaged services: %+v", r)
	}

	shells["h2"](`firewall-cmd --add-rich-rule='rule family=ipv4 port port=69 protocol=udp reject'`)
	findsOnlyTFTP(ctx, t, s.Heads[0], "h2")

	shells["h2"]("firewall-cmd --permanent --remove-service=luna && firewall-cmd --reload")
	foreign, err := s.Lab.Host(ctx, "foreign", netip.MustParsePrefix("10.30.9.9/16"))
	must(t, err)
	server, err := foreign.Serve(ctx, "dnsmasq", lab.Listens("udp", 67),
		"dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--log-facility=-", "--port=0", "--no-ping",
		"--dhcp-range=10.30.9.10,10.30.9.99", "--dhcp-leasefile=/dev/null")
	must(t, err)
	r := diagnose(ctx, t, s.Heads[2], 1)
	address := s.Heads[1].Addr.String()
	finds(t, r, "a foreign DHCP server answers in network cluster: 10.30.9.9", "head h1: the server answers a test request from its MAC address "+foreign.MAC().String())
	finds(t, r, "head h2 receives no DHCP requests in network cluster", "head h2: the test requests of the other heads do not arrive at eth0")
	finds(t, r, "TFTP to head h2 fails in network cluster", "head h3: "+address+", port 69: no answer")
	if len(r.Problems) != 4 { // the fourth is HTTP
		t.Errorf("without the service luna on h2, luna doctor finds %d problems, want 4", len(r.Problems))
	}
	server.Kill9()

	shells["h2"](r.Problems[2].Remedies[0].Command)
	diagnose(ctx, t, s.Heads[1], 0)
	for _, h := range s.Heads {
		_, err := foreign.TFTP(ctx, h.Addr, "undionly.kpxe", io.Discard)
		must(t, err)
		for _, transport := range []string{"+notcp", "+tcp"} {
			runOn(ctx, t, foreign, fmt.Sprintf("dig %s @%s h1.cluster", transport, h.Addr))
		}
	}
}

// behindFirewalls returns a cluster that serves DHCP. Each head gets its firewall before the heads join.
func behindFirewalls(t *testing.T, name string, heads int, firewall func(context.Context, *site.Head)) (context.Context, *site.Site) {
	t.Helper()
	l := labtest.New(t, name)
	ctx := labtest.Context(t, 5*time.Minute)
	bin, err := site.Bin()
	must(t, err)
	s, err := site.New(ctx, l, bin, heads)
	must(t, err)
	for _, h := range s.Heads {
		firewall(ctx, h)
	}
	must(t, s.Mesh(ctx))
	must(t, s.Settle(ctx))
	_, err = s.ServeDHCP(ctx)
	must(t, err)
	return ctx, s
}

// findsOnlyTFTP verifies that luna doctor reports TFTP to one head, with advice for this head, and no other problem.
func findsOnlyTFTP(ctx context.Context, t *testing.T, asked *site.Head, blocked string) {
	t.Helper()
	r := diagnose(ctx, t, asked, 1)
	if len(r.Problems) != 1 || len(r.Unknown) > 0 {
		t.Fatalf("want one problem: %+v", r)
	}
	p := r.Problems[0]
	if p.Problem != "TFTP to head "+blocked+" fails in network cluster" || !strings.HasSuffix(p.Remedies[0].Effect, "on head "+blocked) {
		t.Errorf("the problem is not about %s: %+v", blocked, p)
	}
}

// packagedPorts returns rules of nftables that accept the ports of the packaged services.
func packagedPorts(t *testing.T) (rules string) {
	t.Helper()
	for _, name := range []string{"luna.xml", "luna-head.xml"} {
		text, err := os.ReadFile(filepath.Join(packagedServices, name))
		must(t, err)
		var service struct {
			Ports []struct {
				Protocol string `xml:"protocol,attr"`
				Port     string `xml:"port,attr"`
			} `xml:"port"`
		}
		must(t, xml.Unmarshal(text, &service))
		for _, p := range service.Ports {
			rules += fmt.Sprintf("%s dport %s accept\n", p.Protocol, p.Port)
		}
	}
	return rules
}

// firewalldScript runs in a mount namespace, so D-Bus, the settings and the log are private. Kernel modules belong to the whole
// machine, and must stay loaded.
const firewalldScript = `for dir in /run /var/log /etc/firewalld; do mount -t tmpfs none $dir; done
mkdir /run/dbus /etc/firewalld/services
cp "$1"/*.xml /etc/firewalld/services
printf 'DefaultZone=public\nCleanupModulesOnExit=no\n' >/etc/firewalld/firewalld.conf
dbus-daemon --system --nofork --nopidfile &
until [ -S /run/dbus/system_bus_socket ]; do sleep 0.1; done
exec firewalld --nofork --nopid`

// startFirewalld starts firewalld on a host, and returns a function that runs a command line in its namespaces.
func startFirewalld(ctx context.Context, t *testing.T, h *lab.Host) (shell func(line string)) {
	t.Helper()
	services, err := filepath.Abs(packagedServices)
	must(t, err)
	run := func(p *lab.Process, line string) error {
		out, err := h.Command(ctx, "nsenter", "--mount", "--target", strconv.Itoa(p.Pid()), "sh", "-ec", line).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s: %w: %s", line, err, out)
		}
		return nil
	}
	// Until the script has mounted its directories, firewall-cmd would reach the D-Bus of the machine.
	ready := func(p *lab.Process) error {
		return run(p, "grep -q '^none /etc/firewalld ' /proc/self/mounts; firewall-cmd --state")
	}
	p, err := h.Serve(ctx, "firewalld", ready, "unshare", "--mount", "--propagation", "private", "sh", "-ec", firewalldScript, "sh", services)
	must(t, err)
	return func(line string) {
		t.Helper()
		must(t, run(p, line))
	}
}
