package agent_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/snmpsim"
)

// switchAddress returns the loopback address of a simulated switch. Other test processes use other addresses.
func switchAddress(i int) netip.Addr {
	pid := os.Getpid()
	return netip.AddrFrom4([4]byte{127, byte(252 + pid%3), byte(pid/3%60*4 + i/250), byte(1 + i%250)})
}

// withSwitches starts three heads and simulated switches, and adds the switches to the inventory.
func withSwitches(t *testing.T, switches ...snmpsim.Switch) (heads []*agenttest.Head, servers []*snmpsim.Server) {
	t.Helper()
	port := uint16(0)
	for i, sw := range switches {
		servers = append(servers, snmpsim.Start(t, netip.AddrPortFrom(switchAddress(i), port), sw))
		port = servers[0].Addr.Port()
	}
	for i := range 3 {
		h := agenttest.Start(t, fmt.Sprintf("h%d", i+1), func(c *config.Config) { c.SNMPPort = int(port) })
		if heads = append(heads, h); i == 0 {
			agenttest.Init(t, h)
		} else {
			h.JoinAt(t, heads[0])
		}
	}
	objects := map[string]any{}
	for i, sw := range switches {
		objects[sw.Name] = map[string]any{"network": "management", "ip": switchAddress(i), "read": sw.Community}
	}
	applyJSON(t, heads[0], map[string]any{
		"networks": map[string]any{"management": map[string]any{"network": netip.PrefixFrom(switchAddress(0), 16).Masked()}},
		"switches": objects,
	})
	return heads, servers
}

func applyJSON(t *testing.T, h *agenttest.Head, document map[string]any) {
	t.Helper()
	document["luna"] = inventory.DocumentVersion
	b, err := json.Marshal(document)
	noError(t, err)
	_, err = h.Client.Apply(t.Context(), b, "")
	noError(t, err)
}

// polling returns the number of switches that a head polls.
func polling(asked *agenttest.Head, name string) (n int) {
	h, _ := asked.View().Head(name)
	for w := range asked.View().Switches() {
		if h != nil && w.Duty.Holder == h.ID {
			n++
		}
	}
	return n
}

// TestSwitchPorts: every head lists the same ports, an unknown machine becomes the node of its port, and other heads take
// over the switches of a drained or failed head.
func TestSwitchPorts(t *testing.T) {
	t.Parallel()
	const first, second, bmc = "52:54:00:00:00:01", "52:54:00:00:00:02", "52:54:00:00:00:99"
	leaf := snmpsim.Switch{Name: "leaf", Community: "secret", Ports: []snmpsim.Port{
		{Name: "eth1", MACs: []string{first, bmc}}, {Name: "eth2", MACs: []string{second}}, {Name: "eth48", Neighbor: "spine"},
	}}
	spine := snmpsim.Switch{Name: "spine", Community: "secret", Ports: []snmpsim.Port{{Name: "eth1", Neighbor: "leaf", MACs: []string{first, second, bmc}}}}
	heads, servers := withSwitches(t, leaf, spine, snmpsim.Switch{Name: "silent", Community: "secret", Fault: snmpsim.Silent})
	applyJSON(t, heads[0], map[string]any{
		"networks": map[string]any{"cluster": map[string]any{"network": "10.77.0.0/24"}},
		"osimages": map[string]any{"compute": map[string]any{"path": t.TempDir(), "kernver": "6.1"}},
		"groups":   map[string]any{"compute": map[string]any{"osimage": "compute", "interfaces": map[string]any{"BOOTIF": map[string]any{"4": "cluster"}}}},
		"nodes": map[string]any{
			"node001": map[string]any{"group": "compute", "switch": "leaf", "port": "eth1"},
			"node002": map[string]any{"group": "compute", "switch": "leaf", "port": "2"},
		},
	})
	list := func(h *agenttest.Head) string {
		t.Helper()
		macs, err := h.MACs(t.Context())
		noError(t, err)
		var lines []string
		for _, m := range macs {
			lines = append(lines, fmt.Sprint(m.Switch, " ", m.Port, " ", m.PortName, " ", m.MAC, " ", m.ConfPort, " ", m.Node))
		}
		return strings.Join(lines, "\n")
	}
	all := func(what, want string) {
		t.Helper()
		for _, h := range heads {
			agenttest.Eventually(t, timeout, h.Name+" lists "+what, func() bool { return list(h) == want })
		}
	}
	// together requires that no head answers from older tables than those that another head has shown.
	together := func(what, want string) {
		t.Helper()
		agenttest.Eventually(t, timeout, "a head lists "+what, func() bool {
			return slices.ContainsFunc(heads, func(h *agenttest.Head) bool { return list(h) == want })
		})
		for _, h := range heads {
			if got := list(h); got != want {
				t.Fatalf("another head has listed %s, but %s lists:\n%s", what, h.Name, got)
			}
		}
	}
	unknown := "leaf 1 eth1 " + first + " false \nleaf 1 eth1 " + bmc + " false \nleaf 2 eth2 " + second + " false "
	together("unknown machines", unknown)
	applyJSON(t, heads[0], map[string]any{"nodes": map[string]any{"node003": map[string]any{"group": "compute", "switch": "leaf", "port": "eth9"}}})
	ports, err := heads[1].Client.NodePorts(t.Context(), "leaf")
	if err != nil || len(ports) != 3 || ports[0].Notice() != "" || ports[1].Name != "eth2" || !strings.Contains(ports[2].Problem, "no such port") {
		t.Errorf("ports of the nodes: %+v, %v", ports, err)
	}
	agenttest.Eventually(t, timeout, "the status names the missing port", func() bool {
		status, err := heads[2].Client.Status(t.Context())
		return err == nil && strings.Contains(fmt.Sprint(status), "node node003 has port eth9 of switch leaf, but the switch shows no such port")
	})

	// boots requests the boot script of a machine, and returns the status of the answer.
	boots := func(h *agenttest.Head, mac inventory.MAC) int {
		t.Helper()
		c, _ := h.View().Cluster()
		url := "http://" + netip.AddrPortFrom(h.Config.Bind, uint16(h.Config.HTTPPort)).String() +
			"/luna?step=discovery&hwdata=" + string(mac) + "&ticket=" + boot.NewTicket(c.Secrets, mac, time.Now())
		r, err := http.Get(url)
		noError(t, err)
		r.Body.Close()
		return r.StatusCode
	}
	for i, mac := range []inventory.MAC{first, second} {
		if status := boots(heads[1+i], mac); status != http.StatusOK {
			t.Errorf("boot of %s at %s: status %d", mac, heads[1+i].Name, status)
		}
	}
	known := "leaf 1 eth1 " + first + " true node001\nleaf 1 eth1 " + bmc + " false \nleaf 2 eth2 " + second + " true node002"
	all("nodes", known)
	if e := lastEntryOf(heads[0], "node001"); e == nil || e.By != "switch leaf" || e.From != "port eth1" {
		t.Errorf("log entry: %+v", e)
	}

	// A third machine replaces the first machine. The new machine is only reported.
	const third = "52:54:00:00:00:03"
	leaf.Ports[0].MACs = []string{third}
	servers[0].Set(leaf)
	spine.Ports[0].MACs = []string{third, second}
	servers[1].Set(spine)
	replaced := "leaf 1 eth1 " + third + " false \nleaf 2 eth2 " + second + " true node002"
	together("the new machine", replaced)
	if status := boots(heads[0], third); status != http.StatusNotFound {
		t.Errorf("boot of the new machine: status %d", status)
	}
	s, err := heads[1].Client.Status(t.Context())
	noError(t, err)
	if text := strings.Join(s.Warnings, "\n"); !strings.Contains(text, "this is the port of node node001") || !strings.Contains(text, "switch silent: no answer by SNMP") {
		t.Errorf("warnings: %s", text)
	}

	_, err = drain(t, heads[0], heads[1].Name)
	noError(t, err)
	if n := polling(heads[0], heads[1].Name); n != 0 {
		t.Errorf("the drained head polls %d switches", n)
	}
	all("the new machine after a drain", replaced)
	heads[0].Kill(t)
	heads = heads[1:]
	all("the new machine after a failure", replaced)
}

// lastEntryOf returns the newest log entry about a node.
func lastEntryOf(h *agenttest.Head, node string) *inventory.Entry {
	for e := range h.View().Entries() {
		if e.Touches("node", node) {
			return e
		}
	}
	return nil
}

// TestManySwitches: three heads read the tables of 256 switches with 48 ports within 30 s. Two switches are silent, and one
// answers with garbage. The short test has 32 switches. The log contains the memory of the heads and the simulated switches
// together.
func TestManySwitches(t *testing.T) {
	count := soak.Size(32, 256)
	switches := make([]snmpsim.Switch, count)
	for i := range switches {
		switches[i] = snmpsim.Switch{Name: fmt.Sprintf("sw%03d", i), Community: "secret"}
		for port := range 48 {
			mac := fmt.Sprintf("52:54:00:%02x:%02x:01", i, port)
			switches[i].Ports = append(switches[i].Ports, snmpsim.Port{Name: fmt.Sprintf("eth%d", port+1), MACs: []string{mac}})
		}
	}
	switches[3].Fault, switches[4].Fault, switches[5].Fault = snmpsim.Silent, snmpsim.Silent, snmpsim.Garbage
	before := memory()
	heads, _ := withSwitches(t, switches...)
	start := time.Now()
	var macs []api.PortMAC
	agenttest.Eventually(t, 30*time.Second, "all tables are read", func() bool {
		var err error
		macs, err = heads[2].MACs(t.Context())
		noError(t, err)
		return len(macs) == (count-3)*48
	})
	t.Logf("%d addresses after %s", len(macs), time.Since(start))
	for _, h := range heads {
		if n := polling(h, h.Name); n < count/3 || n > count/3+1 {
			t.Errorf("%s polls %d of %d switches", h.Name, n, count)
		}
	}
	agenttest.Eventually(t, 30*time.Second, "the status names the faulty switches", func() bool {
		s, err := heads[0].Client.Status(t.Context())
		noError(t, err)
		text := strings.Join(s.Warnings, "\n")
		return strings.Contains(text, "switch sw003: ") && strings.Contains(text, "switch sw004: ") && strings.Contains(text, "switch sw005: ")
	})
	t.Logf("%d MiB for three heads and the simulated switches", (memory()-before)>>20)
}

// memory returns the size of the heap.
func memory() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
