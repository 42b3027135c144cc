package sync

import (
	"os"
	"strings"
	"testing"
)

// TestMissingInterface gives only node002 its ib0. An image with /etc/boot-script renames the card, as a rule of udev would.
func TestMissingInterface(t *testing.T) {
	c := newCluster(t, 1, 2, false)
	machines := c.startMachines()
	on := func(i int, script string) { c.run(c.nodes[i].Command(c.Context(), "sh", "-c", script)) }
	why := func(node string) string {
		out, _ := c.head.Luna(c.Context(), "why", node) // the status is 1 if there are problems
		return out
	}
	const missing = "interface ib0 is missing: the node has only "
	expect := func(isMissing bool, node string) {
		t.Helper()
		if out := c.luna("node", "show", node); strings.Contains(out, missing) != isMissing {
			t.Errorf("want ib0 of %s missing: %t\n%s", node, isMissing, out)
		}
	}
	const addCard = "ip link add ib0 type veth peer name fabric"
	on(1, addCard)
	c.luna("network", "add", "ib", "network=10.60.0.0/16")
	c.luna("group", "set", "compute", "ib0=ib")

	c.contains(c.luna("node", "sync", "node001", "--dry-run"), missing+"eth0")
	expect(false, "node001")
	c.contains(c.luna("node", "sync", "%compute"), missing+"eth0")
	expect(true, "node001")
	expect(false, "node002")
	on(0, addCard)
	if out := why("node001"); strings.Contains(out, missing) {
		t.Errorf("the card is back, but luna why says: %s", out)
	}
	expect(false, "node001")
	on(0, "ip link del ib0")
	c.contains(why("node001"), "a configured interface is missing", missing+"eth0")

	c.contains(c.redeploy(0, "%compute", "--settings"), "note: "+missing)
	expect(true, "node001")

	c.write("tree/etc/boot-script", "ip link set ib0 name ibp65s0 || true")
	c.build("etc/bad")
	before := len(machines[0].bmc.Calls())
	for range 2 {
		c.contains(c.redeploy(1, "%compute", "--timeout", lockoutTimeout), "node002: failed: ", missing, "ibp65s0", "node001: pending")
	}
	if len(machines[0].bmc.Calls()) > before {
		t.Error("node001 has restarted after a failed canary")
	}
	expect(true, "node002")

	c.must(os.Remove(c.path("tree/etc/bad")))
	c.write("tree/etc/boot-script", "ip link set ibp65s0 name ib0 || true")
	c.build("etc/good")
	c.redeploy(0, "%compute")
	expect(false, "node002")
}
