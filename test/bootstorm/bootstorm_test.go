package bootstorm

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	nodes = 500
	// parallel is the number of machines that load files at the same time. More machines would overload the processors of the
	// simulation, and not the heads.
	parallel = 64
	// maxDelay is the longest time between the moment at which the heads can recognize a fault, and the output of the fault.
	maxDelay = 10 * time.Second
	// maxMemory is the limit for an agent in KiB.
	maxMemory = 300 << 10
)

// TestBootStorm boots 500 nodes at the same time. 20 nodes have faults of six kinds.
func TestBootStorm(t *testing.T) {
	if os.Getenv("LUNA_LIMITS") == "" {
		soak.Only(t, "500 nodes and their timeouts need two minutes; make bench-limits runs the test, too")
	}
	ctx, stop := context.WithCancel(labtest.Context(t, 4*time.Minute))
	defer stop()
	s := newSite(ctx, t)
	machines := newMachines(ctx, t, s)
	before := appliedIndex(ctx, t, s)
	started := time.Now()
	views := watch(ctx, t, s)
	storm, booting := errgroup.WithContext(ctx)
	var boots sync.WaitGroup
	for _, m := range slices.Backward(machines) { // the longest timeout determines the duration of the test
		if m.fault != nil {
			storm.Go(func() error { return m.fault.run(booting, m) })
			continue
		}
		boots.Add(1)
		storm.Go(func() error {
			defer boots.Done()
			err := m.install(booting, plan.StageSuccess)
			m.boots++
			return err
		})
	}
	boots.Wait()
	t.Logf("all nodes without a fault are installed after %.0f s", time.Since(started).Seconds())
	views.wait(booting, t)
	out, _ := s.Heads[2].Luna(booting, "why") // the status is 1
	t.Logf("luna why:\n%s", out)
	stop()
	if err := storm.Wait(); err != nil {
		t.Fatal(err)
	}
	finished := 0
	for _, m := range machines {
		finished += m.boots
	}
	entries := appliedIndex(t.Context(), t, s) - before
	t.Logf("%d Raft entries for %d finished boots", entries, finished)
	if entries > finished {
		t.Error("more Raft entries than finished boots")
	}
	checkMemory(t, s)
}

// newSite starts three heads, and creates an osimage with a version and an osimage without a version.
func newSite(ctx context.Context, t *testing.T) *site.Site {
	l := labtest.New(t, "storm")
	must(t, site.StubInstaller(l))
	s := sitetest.Mesh(ctx, t, l, sitetest.Bin(t), 3)
	must(t, s.Settle(ctx))
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	for _, image := range []string{"compute", "unpacked"} {
		for path, text := range map[string]string{
			"boot/vmlinuz-6.1.0": "a kernel\n", "boot/initramfs-6.1.0.img": "an initrd\n", "lib/modules/6.1.0/modules.dep": "\n",
		} {
			path = filepath.Join(l.Dir(), image, path)
			must(t, os.MkdirAll(filepath.Dir(path), 0o755))
			must(t, os.WriteFile(path, []byte(text), 0o644))
		}
	}
	for _, command := range []string{
		"osimage add -n compute -p " + l.Dir() + "/compute", "osimage add -n unpacked -p " + l.Dir() + "/unpacked",
		"osimage pack compute --copy_boot",
		"group add -n compute -o compute -N cluster", "group add -n unpacked -o unpacked -N cluster",
	} {
		_, err := s.Heads[0].Luna(ctx, strings.Fields(command)...)
		must(t, err)
	}
	return s
}

// newMachines creates the nodes and their machines. The last nodes have the faults.
func newMachines(ctx context.Context, t *testing.T, s *site.Site) []*machine {
	host, err := s.Lab.Host(ctx, "machines", netip.MustParsePrefix("10.30.254.1/16"))
	must(t, err)
	var machines []*machine
	table, slots := "name,mac,group\n", make(chan struct{}, parallel)
	add := func(f *fault, group string) {
		i := len(machines) + 1
		name, mac := fmt.Sprintf("node%03d", i), net.HardwareAddr{0x52, 0x54, 0, 0x17, byte(i >> 8), byte(i)}
		table += fmt.Sprintf("%s,%s,%s\n", name, mac, group)
		machines = append(machines, &machine{Client: host.Client(name, mac), name: name, fault: f, slots: slots})
		if f != nil {
			f.nodes = append(f.nodes, name)
		}
	}
	broken := 0
	for _, f := range faults {
		broken += f.count
	}
	for range nodes - broken {
		add(nil, "compute")
	}
	for _, f := range faults {
		for range f.count {
			if f.group == "" {
				f.group = "compute"
			}
			add(f, f.group)
		}
	}
	_, err = s.Heads[0].LunaIn(ctx, table, "import", "-")
	must(t, err)
	return machines
}

// appliedIndex returns the index of the last Raft entry.
func appliedIndex(ctx context.Context, t *testing.T, s *site.Site) (index int) {
	t.Helper()
	var heads []site.HeadStatus
	must(t, s.Heads[0].JSON(ctx, &heads, "head", "list"))
	for _, h := range heads {
		index = max(index, int(h.Applied))
	}
	return index
}

var peakMemory = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// checkMemory verifies the largest resident set of each agent.
func checkMemory(t *testing.T, s *site.Site) {
	t.Helper()
	for _, h := range s.Heads {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", h.Agent.Pid()))
		must(t, err)
		peak := 0
		if found := peakMemory.FindSubmatch(status); found != nil {
			_, err = fmt.Sscan(string(found[1]), &peak)
			must(t, err)
		}
		if peak == 0 {
			t.Errorf("the status of %s has no VmHWM", h.Name)
		}
		labtest.Limit(t, "KiB of memory of "+h.Name, peak, maxMemory)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
