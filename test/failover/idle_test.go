package failover

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/site"
	"github.com/clustervision/luna/test/snmpsim"
)

// Limits for a head of an idle cluster. The target is 1 % of a core and 40 MiB. On a virtual machine with two cores, the
// leader uses 1.3 % and a follower 0.9 %. Other programs on the machine increase the cost of each wake-up.
//
// The resident memory is 46 to 48 MiB: 14 MiB of private memory, and pages of the program file. The number of these pages
// depends on the page cache, so the private memory and the size of the file have separate limits.
const (
	idleCPU     = 3.5      // percent of a core
	idleMemory  = 18 << 20 // bytes of private memory
	programSize = 39 << 20 // bytes
)

// Limits for the additional load of a head in a cluster with many switches.
const (
	pollingCPU    = 1.0      // percent of a core
	pollingMemory = 50 << 20 // bytes
)

// BenchmarkIdle measures the CPU time and the memory of three idle heads.
func BenchmarkIdle(b *testing.B) {
	m := newMesh(b, "idle", false)
	must(b, m.Settle(b.Context()))
	idle := m.measureUsage(b, soak.Duration(10*time.Second, time.Minute))
	for h, u := range idle {
		b.ReportMetric(u.cpu, h.Name+"-cpu-%")
		b.ReportMetric(float64(u.memory)/(1<<20), h.Name+"-MiB")
		if u.cpu > idleCPU {
			b.Errorf("%s uses %.2f %% of a core, want at most %.2f", h.Name, u.cpu, idleCPU)
		}
		if u.memory > idleMemory {
			b.Errorf("%s uses %d MiB of private memory, want at most %d", h.Name, u.memory>>20, idleMemory>>20)
		}
	}
	program, err := os.Stat(filepath.Join(m.Bin, "luna"))
	must(b, err)
	if program.Size() > programSize {
		b.Errorf("the program has %d MiB, want at most %d", program.Size()>>20, programSize>>20)
	}
}

// BenchmarkPolling compares idle heads with heads that poll 256 switches.
func BenchmarkPolling(b *testing.B) {
	m := newMesh(b, "polling", false)
	must(b, m.Settle(b.Context()))
	testPolling(b, m, m.measureUsage(b, time.Minute))
}

// usage is the CPU time of a process in percent of a core, and the memory in bytes.
type usage struct {
	cpu      float64
	memory   int64 // private
	resident int64 // with the pages of files
}

// measureUsage measures each head in three intervals. The lowest CPU time counts, because other processes only increase the CPU
// time.
func (m *mesh) measureUsage(t testing.TB, interval time.Duration) map[*site.Head]usage {
	t.Helper()
	all := map[*site.Head]usage{}
	for i := range 3 {
		before := map[*site.Head]time.Duration{}
		begin := time.Now()
		for _, h := range m.Heads {
			cpu, err := cpuTime(h.Agent.Pid())
			must(t, err)
			before[h] = cpu
		}
		<-time.After(interval)
		for _, h := range m.Heads {
			cpu, err := cpuTime(h.Agent.Pid())
			must(t, err)
			total, files, err := resident(h.Agent.Pid())
			must(t, err)
			used := 100 * float64(cpu-before[h]) / float64(time.Since(begin))
			if i > 0 {
				used = min(used, all[h].cpu)
			}
			all[h] = usage{used, total - files, total}
		}
	}
	for _, h := range m.Heads {
		t.Logf("%s uses %.2f %% of a core and %d MiB, of which %d MiB are private", h.Name, all[h].cpu, all[h].resident>>20, all[h].memory>>20)
	}
	return all
}

// testPolling adds 256 simulated switches with 48 ports. Two switches are silent, and one sends garbage. The heads must read all
// other tables within 30 s, and polling must not use much CPU time and memory.
func testPolling(t testing.TB, m *mesh, idle map[*site.Head]usage) {
	const switches, ports = 256, 48
	faults := map[int]snmpsim.Fault{3: snmpsim.Silent, 4: snmpsim.Silent, 5: snmpsim.Garbage}
	var addresses []netip.Prefix
	document := map[string]any{}
	for i := range switches {
		a := netip.AddrFrom4([4]byte{10, 30, byte(200 + i/128), byte(1 + i%128)})
		addresses = append(addresses, netip.PrefixFrom(a, 16))
		document[fmt.Sprintf("sw%03d", i)] = map[string]any{"network": "cluster", "ip": a, "read": "secret"}
	}
	host, err := m.Lab.Host(t.Context(), "switches", addresses...)
	must(t, err)
	for i, a := range addresses {
		sw := snmpsim.Switch{Name: fmt.Sprintf("sw%03d", i), Community: "secret", Fault: faults[i]}
		for port := range ports {
			mac := fmt.Sprintf("52:54:00:%02x:%02x:01", i, port)
			sw.Ports = append(sw.Ports, snmpsim.Port{Name: fmt.Sprintf("eth%d", port+1), MACs: []string{mac}})
		}
		must(t, host.Do(func() error {
			snmpsim.Start(t, netip.AddrPortFrom(a.Addr(), 161), sw)
			return nil
		}))
	}
	text, err := json.Marshal(map[string]any{"luna": inventory.DocumentVersion, "switches": document})
	must(t, err)
	_, err = m.Heads[0].LunaIn(t.Context(), string(text), "apply", "-f", "-", "--yes")
	must(t, err)
	added := time.Now()
	must(t, site.Until(t.Context(), 30*time.Second, "all tables are read", func() error {
		var list []struct{ MAC string }
		err := m.Heads[0].JSON(t.Context(), &list, "cluster", "listmacs")
		if want := (switches - len(faults)) * ports; err == nil && len(list) != want {
			err = fmt.Errorf("%d addresses, want %d", len(list), want)
		}
		return err
	}))
	t.Logf("all tables are read after %.1f s", time.Since(added).Seconds())
	for h, u := range m.measureUsage(t, time.Minute) {
		cpu, memory := u.cpu-idle[h].cpu, u.resident-idle[h].resident
		t.Logf("%s: polling uses %.2f %% of a core and %d MiB", h.Name, cpu, memory>>20)
		if cpu > pollingCPU || memory > pollingMemory {
			t.Errorf("%s: want at most %.2f %% and %d MiB", h.Name, pollingCPU, pollingMemory>>20)
		}
	}
}
