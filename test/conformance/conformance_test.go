package conformance

import (
	"fmt"
	"slices"
	"testing"
)

// Objects that exist before a check. A positive number is a number of nodes in addition to the objects of fixture.
const (
	empty   = -2 // no cluster
	bare    = -1 // a cluster without objects
	fixture = 0  // networks, an osimage, a bmcsetup and a group, without nodes
)

// check verifies one line of CHECKS.md, or a related behaviour.
type check struct {
	name   string
	nodes  int // or empty, bare, fixture
	verify func(d *shell)
}

// agents is the number of agents for the checks. At any time, an agent belongs to one check.
const agents = 2

// TestConformance verifies the checks, bugs and decisions in CHECKS.md with commands on one head.
func TestConformance(t *testing.T) {
	runChecks(t, "conf", slices.Concat(clusterChecks, networkChecks, imageChecks, groupChecks, interfaceChecks, nodeChecks,
		deviceChecks, serveChecks, bootChecks, formChecks, errorChecks, wordChecks, bugChecks, moreBugChecks, nameChecks, textChecks))
}

// runChecks runs the checks in parallel on the agents.
func runChecks(t *testing.T, labName string, checks []check) {
	t.Helper()
	free := make(chan *shell, agents)
	for i := range agents {
		free <- newShell(t, fmt.Sprintf("%s%d", labName, i+1))
	}
	for _, c := range checks {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := <-free
			t.Cleanup(func() { free <- d }) // runs after the cleanup functions of the check
			d.forTest(t).prepare(c.nodes)
			c.verify(d.forTest(t))
		})
	}
}

// prepare creates the objects that must exist before a check.
func (d *shell) prepare(nodes int) {
	d.Helper()
	d.reset()
	if nodes == empty {
		return
	}
	d.ok("luna cluster init --frontend_address " + frontend + " --path $P --user root")
	if nodes == bare {
		return
	}
	d.ok("luna network add -n cluster -N 10.30.0.0 -P 16 --ns_hostname master",
		"luna network add -n ipmi -N 10.31.0.0 -P 24 --ns_hostname master",
		"luna osimage add -n compute -p $IMG",
		"luna bmcsetup add -n base",
		"luna group add -n compute -o compute -N cluster -b base -bn ipmi")
	for range nodes {
		d.ok("luna node add -g compute")
	}
}

// build builds the image with the initrd in the tree, because dracut is slow. Package test verifies that an initrd from
// dracut boots.
func (d *shell) build() {
	d.Helper()
	d.ok("luna osimage pack compute -c")
}
