package test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// torrentSite is a head with a second network. The switch of this network is a bridge in the head.
type torrentSite struct {
	*site.Site
	head *site.Head
}

func newTorrentSite(ctx context.Context, t *testing.T, name string) torrentSite {
	s := torrentSite{Site: newSite(t, name, 0)}
	must(t, site.StubInstaller(s.Lab)) // the tests count the bytes on the boot interface
	var err error
	s.head, err = s.Add(ctx, "h1", netip.MustParseAddr("10.30.255.254"))
	must(t, err)
	scriptOn(ctx, t, s.head.Host, "ip link add fast up type bridge && ip address add 10.40.0.254/24 dev fast")
	must(t, s.head.Start(ctx))
	must(t, s.Mesh(ctx))
	_, err = s.ServeDHCP(ctx)
	must(t, err)
	tree := kernelTree(t, s.Lab)
	shell(t, tree, "echo initrd >boot/initramfs-6.1.0.img && head -c 6M /dev/urandom >data")
	addGroup(t, s.head, tree)
	for _, command := range []string{
		"osimage pack compute --copy_boot", "network add -n fast -N 10.40.0.0 -P 24 --ns_ip 10.40.0.254",
		"group change compute -i eth1 --add", "group change compute -i eth1 --setnet fast", "group change compute --torrent_if eth1",
	} {
		luna(t, s.head, strings.Fields(command)...)
	}
	return s
}

func scriptOn(ctx context.Context, t *testing.T, h *lab.Host, script string) string {
	t.Helper()
	out, err := h.Command(ctx, "sh", "-c", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// boot adds a node with a second card at the switch, limits the rate to this card, and returns a function that starts the installer.
// The test sets the address of the card, because a simulated installer does not change the network.
func (s torrentSite) boot(ctx context.Context, t *testing.T, i, mbit int) (*lab.Node, func() *lab.Process) {
	t.Helper()
	n, err := s.Lab.Node(ctx, lab.NodeConfig{Name: nodeName(i), MAC: nodeMAC(i)})
	must(t, err)
	luna(t, s.head, "node", "add", "-g", "compute", "-n", n.Name(), "--mac", n.MAC().String())
	scriptOn(ctx, t, s.head.Host, fmt.Sprintf("ip link add %s up master fast type veth peer name eth1 netns %s && tc qdisc add dev %[1]s root tbf rate %[3]dmbit burst 128kb latency 50ms",
		n.Name(), n.Namespace(), mbit))
	scriptOn(ctx, t, n.Host, fmt.Sprintf("ip link set eth1 up && ip address add 10.40.0.%d/24 dev eth1", i))
	booted, err := n.Boot(ctx)
	must(t, err)
	return n, func() *lab.Process {
		p, err := n.Install(booted, filepath.Join(s.Bin, "luna-install"), filepath.Join(s.Lab.Dir(), n.Name()+"-root"), "--once")
		must(t, err)
		return p
	}
}

// traffic returns the bytes that a card has received and sent.
func traffic(ctx context.Context, t *testing.T, n *lab.Node, card string) (received, sent int) {
	t.Helper()
	var links []struct {
		Stats64 struct{ RX, TX struct{ Bytes int } }
	}
	must(t, json.Unmarshal([]byte(scriptOn(ctx, t, n.Host, "ip -j -s link show "+card)), &links))
	return links[0].Stats64.RX.Bytes, links[0].Stats64.TX.Bytes
}

// hasProblem waits until a node is installed with the problem, or without problems for "". The initrd of the test has no
// installer, so the heads add the problem that the installer is too old.
func (s torrentSite) hasProblem(ctx context.Context, t *testing.T, n *lab.Node, want string) {
	t.Helper()
	must(t, site.Until(ctx, 10*time.Second, n.Name()+" is installed", func() error {
		var node struct {
			Status struct {
				Stage    string
				Problems []string
			}
		}
		err := json.Unmarshal([]byte(luna(t, s.head, "node", "show", n.Name(), "-o", "json")), &node)
		own := slices.DeleteFunc(node.Status.Problems, func(p string) bool { return strings.Contains(p, "is too old") })
		if got := strings.Join(own, "\n"); err == nil && (node.Status.Stage != "install.success" || !strings.Contains(got, want) || want == "" && got != "") {
			err = fmt.Errorf("the status is %+v", node.Status)
		}
		return err
	}))
}

const megabyte = 1 << 20

// TestTorrentInterface verifies that nodes relay the image over their torrent_if, and that a node without an address
// on this card uses its boot interface.
func TestTorrentInterface(t *testing.T) {
	ctx := labtest.Context(t, 3*time.Minute)
	s := newTorrentSite(ctx, t, "torrent")
	first, startFirst := s.boot(ctx, t, 1, 20)
	second, startSecond := s.boot(ctx, t, 2, 20)
	for _, p := range []*lab.Process{startFirst(), startSecond()} {
		must(t, p.Wait(ctx))
	}
	relayed := 0
	for _, n := range []*lab.Node{first, second} {
		s.hasProblem(ctx, t, n, "")
		fast, sent := traffic(ctx, t, n, "eth1")
		if boot, _ := traffic(ctx, t, n, "eth0"); fast < 3*megabyte || boot > megabyte {
			t.Errorf("%s has received %d bytes on the torrent_if, and %d on the boot interface", n.Name(), fast, boot)
		}
		relayed += sent
	}
	if relayed < megabyte {
		t.Errorf("the nodes have relayed %d bytes on the torrent_if", relayed)
	}

	out, err := s.head.Command(ctx, "sh", "-c", fmt.Sprintf("LUNA_SOCKET=%s %s/luna group change compute -i eth1 --delnet fast", s.head.Socket(), s.Bin)).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "the torrent_if eth1 has no network") {
		t.Errorf("no warning about a torrent_if without a network: %v: %s", err, out)
	}
	third, startThird := s.boot(ctx, t, 3, 20)
	must(t, startThird().Wait(ctx))
	s.hasProblem(ctx, t, third, "instead of the torrent_if eth1: the node has no address on it")
}

// TestTorrentInterfaceFails verifies that nodes use their boot interface if the switch of the torrent_if forwards nothing, from
// the start or during the transfer.
func TestTorrentInterfaceFails(t *testing.T) {
	soak.Only(t, "takes more than a minute")
	ctx := labtest.Context(t, 5*time.Minute)
	s := newTorrentSite(ctx, t, "torrentcut")
	early, startEarly := s.boot(ctx, t, 1, 2)
	late, startLate := s.boot(ctx, t, 2, 2)
	scriptOn(ctx, t, s.head.Host, "ip link set "+early.Name()+" nomaster")
	installers := []*lab.Process{startEarly(), startLate()}
	must(t, site.Until(ctx, time.Minute, "the transfer starts", func() error {
		if received, _ := traffic(ctx, t, late, "eth1"); received < megabyte {
			return fmt.Errorf("%d bytes", received)
		}
		return nil
	}))
	scriptOn(ctx, t, s.head.Host, "ip link set "+late.Name()+" nomaster")
	for i, n := range []*lab.Node{early, late} {
		must(t, installers[i].Wait(ctx))
		s.hasProblem(ctx, t, n, "instead of the torrent_if eth1: no head answers in its network")
	}
}

// TestTorrentInterfaceOfMachine boots a machine whose second card is the torrent_if. The installer must configure the card.
func TestTorrentInterfaceOfMachine(t *testing.T) {
	soak.Only(t, "an emulated machine needs minutes for a complete distribution")
	ctx := labtest.Context(t, cellTimeout)
	d := newDistribution(t, labtest.Recipe{Suite: "trixie", Disk: true}.Tree(t, recipesPage))
	scriptOn(ctx, t, d.head.Host, "ip address add 10.40.0.254/24 dev eth0")
	d.build(t)
	config := d.addNode(t, 1, lab.BIOS, "", "")
	config.SecondCard = true
	for _, command := range []string{
		"network add -n fast -N 10.40.0.0 -P 24 --ns_ip 10.40.0.254", "group change group1 -i enp0s16 --add",
		"group change group1 -i enp0s16 --setnet fast", "group change group1 --torrent_if enp0s16",
	} {
		luna(t, d.head, strings.Fields(command)...)
	}
	run := d.boot(ctx, t, 1, config)
	var received int
	if _, err := fmt.Sscan(run("cat /sys/class/net/enp0s16/statistics/rx_bytes"), &received); err != nil || received < 100*megabyte {
		t.Errorf("the torrent_if has received %d bytes: %v", received, err)
	}
	if out := run("ip -4 -brief address show enp0s16"); !strings.Contains(out, "10.40.0.1/24") {
		t.Errorf("the system has not configured the torrent_if: %s", out)
	}
	t.Logf("the torrent_if has received %d MiB", received/megabyte)
}
