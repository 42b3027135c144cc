package test

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// testSwitchPorts boots unknown machines behind two switches with real forwarding tables. Each machine becomes the node of its
// port. The switch of the heads shows the machines on an uplink. The head that polls the switch of the machines fails. Later,
// a machine moves to another port, and a new machine replaces the machine of a node.
func testSwitchPorts(t *testing.T, s *site.Site) {
	ctx := labtest.Context(t, 5*time.Minute)
	_, err := s.Lab.Trunk(ctx, "lan", "rack")
	must(t, err)
	const user = "createUser luna SHA authentication AES encryption\nrouser luna priv\n"
	for network, access := range map[string]string{"lan": "rocommunity secret\n", "rack": user} {
		address := map[string]string{"lan": "10.30.254.1/16", "rack": "10.30.254.2/16"}[network]
		_, err := s.Lab.SNMP(ctx, network, netip.MustParsePrefix(address), access)
		must(t, err)
	}
	h := s.Heads[0]
	luna(t, h, "switch", "add", "lan", "-N", "cluster", "-i", "10.30.254.1", "--read", "secret")
	luna(t, h, "switch", "add", "rack", "-N", "cluster", "-i", "10.30.254.2", "--snmp_user", "luna", "--snmp_auth", "authentication", "--snmp_priv", "encryption")
	const nodes = 4
	luna(t, h, "node", "add", "-g", "compute", "-n", fmt.Sprintf("node[001-%03d]", nodes))
	for i := range nodes {
		luna(t, h, "node", "change", nodeName(i+1), "--switch", "rack", "--port", fmt.Sprintf("m%d.0", i+1))
	}

	// boot boots a machine, and verifies that the machine is the node with the number.
	boot := func(machine lab.NodeConfig, number int) (*lab.Node, error) {
		machine.Network = "rack"
		n, err := s.Lab.Node(ctx, machine)
		if err != nil {
			return nil, err
		}
		booted, err := n.Boot(ctx)
		if want := "luna.node=" + nodeName(number) + " "; err == nil && !strings.Contains(booted.CommandLine, want) {
			err = fmt.Errorf("machine %s boots with %q, want %q", machine.Name, booted.CommandLine, want)
		}
		return n, err
	}
	first, err := boot(lab.NodeConfig{Name: "m1"}, 1)
	must(t, err)
	holder := pollingHead(t, s, "rack")
	holder.Agent.Kill9()
	var booting errgroup.Group
	for i := 2; i <= nodes; i++ {
		booting.Go(func() error {
			_, err := boot(lab.NodeConfig{Name: fmt.Sprintf("m%d", i)}, i)
			return err
		})
	}
	must(t, booting.Wait())
	h = s.Other(holder)
	list := luna(t, h, "cluster", "listmacs")
	t.Logf("\n%s", list)
	if n := strings.Count(list, " yes "); n != nodes {
		t.Errorf("%d nodes are on their ports, want %d", n, nodes)
	}

	show := h.Command(ctx, "sh", "-c", "luna node change node004 --port swp9 && luna switch show rack && luna node change node004 --port m4.0")
	show.Env = append(show.Environ(), "PATH="+s.Bin+":/usr/bin", "LUNA_SOCKET="+h.Socket())
	if out, err := show.CombinedOutput(); err != nil || strings.Count(string(out), "node node004 has port swp9 of switch rack, but the switch shows no such port") != 2 {
		t.Errorf("both commands must name the missing port: %v\n%s", err, out)
	}

	testForeignDHCP(ctx, t, h, first, nodeName(1), "m1.0")

	// A machine on another port stays its node.
	must(t, first.Cut(ctx))
	_, err = boot(lab.NodeConfig{Name: "moved", MAC: first.MAC()}, 1)
	must(t, err)

	// The mainboard of a node was replaced. The new machine is reported, and boots after the administrator has allowed the
	// replacement. All heads must run, because a stopped head could give the address to the old mainboard.
	must(t, holder.Start(ctx))
	must(t, s.Settle(ctx))
	const replaced = nodes + 1
	luna(t, h, "node", "add", "-g", "compute", "-n", nodeName(replaced))
	luna(t, h, "node", "change", nodeName(replaced), "--mac", nodeMAC(replaced).String(), "--switch", "rack", "--port", "new.0")
	booting.Go(func() error {
		_, err := boot(lab.NodeConfig{Name: "new"}, replaced)
		return err
	})
	must(t, site.Until(ctx, time.Minute, "the status contains the new machine", func() error {
		out, err := h.Luna(ctx, "cluster", "status")
		if err == nil && !strings.Contains(out, "port new.0: this is the port of node "+nodeName(replaced)) {
			err = errors.New(out)
		}
		return err
	}))
	luna(t, h, "cluster", "change", "--replace_mac", "y")
	must(t, booting.Wait())
}

// pollingHead returns the head that reads the tables of a switch.
func pollingHead(t *testing.T, s *site.Site, name string) *site.Head {
	t.Helper()
	var w struct{ Holder string }
	must(t, s.Heads[0].JSON(t.Context(), &w, "switch", "show", name))
	h := s.Head(w.Holder)
	if h == nil {
		t.Fatalf("no head polls switch %s", name)
	}
	return h
}
