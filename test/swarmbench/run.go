package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// result has the measurements of a run.
type result struct {
	last    time.Duration // from the last arrival to the last complete image, without the faulty node. Without a spread: like longest
	longest time.Duration // the longest time between the arrival of a node and its complete image
	first   time.Duration // the shortest such time
	copies  float64       // copies of the image that the heads sent
	uplink  float64       // copies on the busiest uplink
	chain   int           // the largest number of nodes that prefer the same head
	cpu     time.Duration // of all heads and nodes
	steal   float64       // share of the CPU time that the hypervisor withheld
	stall   time.Duration // the longest time in which the benchmark did not run
	note    string
}

func (r result) valid() bool         { return r.steal <= maxSteal && r.stall <= maxStall }
func (r result) seconds() float64    { return r.last.Seconds() }
func (r result) cpuSeconds() float64 { return r.cpu.Seconds() }

// peer is a head or a node.
type peer struct {
	*lab.Host
	bench   *bench
	addr    string
	dir     string
	image   string   // of a node: the name of the shared file
	heads   []string // addresses in the order of preference, which differs per node
	process *lab.Process
	stdin   io.Writer     // of a node
	arrival time.Duration // time after the start of the run
	started bool
	took    time.Duration // time from the arrival to the complete image; 0 before
}

// shared returns the path of a file from [bench.prepare].
func (p *peer) shared(name string) string { return filepath.Join(p.bench.dir, name) }

func headAddr(i int) string { return fmt.Sprintf("10.99.1.%d", i+1) }

// run distributes the image once.
func (b *bench) run(ctx context.Context, methodName, fault string) (r result, err error) {
	dir, err := os.MkdirTemp(b.dir, methodName+"-"+fault+"-")
	if err != nil {
		return r, err
	}
	l, err := lab.New(ctx, dir, "swarm")
	if err != nil {
		return r, err
	}
	t := &transfer{bench: b, method: methods[methodName], fault: fault, lab: l, victim: -1}
	defer func() {
		err = errors.Join(err, l.Close(), t.removeImages())
	}()
	if err := t.start(ctx); err != nil {
		return r, err
	}
	if err := touchMemory(filepath.Join(t.heads[0].dir, "memory"), int64(b.imageSize+8<<20)*int64(b.nodeCount)); err != nil {
		return r, err
	}
	if r, err = t.distribute(ctx); err != nil {
		return r, err
	}
	return r, t.verify()
}

// transfer is a run.
type transfer struct {
	*bench
	method       method
	fault        string
	lab          *lab.Lab
	heads, nodes []*peer
	uplinks      []*lab.Uplink
	victim       int      // index of the faulty node, or -1
	group        *os.File // control group of all programs
}

// start creates the heads and nodes, and starts their programs.
func (t *transfer) start(ctx context.Context) error {
	var addrs []string
	for i := range t.headCount {
		addrs = append(addrs, headAddr(i))
	}
	if t.fault == nodeKilled || t.fault == nodePaused || t.fault == slowNode || t.fault == lossyNode {
		t.victim = t.nodeCount / 8
	}
	if err := t.connectRacks(ctx); err != nil {
		return err
	}
	seats := t.seats()
	for i, addr := range addrs {
		p, err := t.peer(ctx, "h"+strconv.Itoa(i+1), addr, "", cmp.Or(t.headRate, t.rate))
		if err != nil {
			return err
		}
		p.heads, p.image = addrs, imageName(0)
		if err := t.equip(p, seats); err != nil {
			return err
		}
		if err := t.launch(ctx, p, t.method.head(p)); err != nil {
			return err
		}
		t.heads = append(t.heads, p)
	}
	if err := t.startTracker(addrs); err != nil {
		return err
	}
	for i, seat := range seats {
		rate := t.rate
		if t.fault == slowNode && i == t.victim {
			rate /= 5
		}
		p, err := t.peer(ctx, "n"+strconv.Itoa(i+1), seat.Addr.String(), seat.network, rate)
		if err != nil {
			return err
		}
		p.heads = t.headsOf(i, seats, addrs)
		p.image, p.arrival = seat.Image, seat.arrival
		if err := t.launch(ctx, p, t.method.node(p)); err != nil {
			return err
		}
		t.nodes = append(t.nodes, p)
	}
	if t.fault == lossyNode {
		if err := t.losePackets(ctx, t.nodes[t.victim]); err != nil {
			return err
		}
	}
	return site.Until(ctx, time.Minute, "all programs are ready", t.ready)
}

func (t *transfer) peer(ctx context.Context, name, addr, network string, rate int) (*peer, error) {
	// The burst covers 4 ms of a fast link. With less, the timer of the queue would limit the rate.
	card := lab.NIC{Network: network, Addresses: []netip.Prefix{netip.PrefixFrom(netip.MustParseAddr(addr), 16)}, RateMbit: rate, BurstKB: max(20, rate/2)}
	h, err := t.lab.HostWith(ctx, name, card)
	if err != nil {
		return nil, err
	}
	p := &peer{Host: h, bench: t.bench, addr: addr, dir: filepath.Join(t.lab.Dir(), name)}
	return p, errors.Join(h.UseCubic(), os.Mkdir(p.dir, 0o755), os.WriteFile(filepath.Join(p.dir, "link"), []byte(strconv.Itoa(rate)), 0o644))
}

// launch starts the program of a head or node in the control group of the run.
func (t *transfer) launch(ctx context.Context, p *peer, argv []string) (err error) {
	if t.group == nil {
		root := "/sys/fs/cgroup/unified"
		if _, err := os.Stat(root); err != nil {
			root = "/sys/fs/cgroup"
		}
		path := filepath.Join(root, p.Namespace()) // the lab deletes groups with the prefix of its namespaces
		if err := os.Mkdir(path, 0o755); err != nil {
			return err
		}
		if t.group, err = os.Open(path); err != nil {
			return err
		}
	}
	cmd := p.Command(ctx, argv...)
	cmd.Dir, cmd.Env = p.dir, []string{"PATH=" + os.Getenv("PATH")} // without proxies and settings of the Go runtime
	// Each program has its own session, because the scheduler divides the CPU time between sessions: see sched(7), autogroup.
	cmd.SysProcAttr.Setsid, cmd.SysProcAttr.Setpgid = true, false
	cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(t.group.Fd())
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		return err
	}
	p.process, err = p.StartCommand("program", cmd)
	return err
}

// startTracker runs the tracker for aria2 and libtorrent on the first head.
func (t *transfer) startTracker(heads []string) error {
	l, err := t.heads[0].Listen(trackerPort)
	if err != nil {
		return err
	}
	srv := &http.Server{Handler: tracker(heads), ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = srv.Serve(l) }()
	return nil
}

// ready returns nil when the heads serve the image and the nodes wait for the start.
func (t *transfer) ready() error {
	for _, p := range slices.Concat(t.heads, t.nodes) {
		if !p.process.Running() {
			return fmt.Errorf("the program of %s ended: %w", p.Name(), p.process.Wait(context.Background()))
		}
	}
	for _, h := range t.heads {
		c, err := h.Dial(context.Background(), "tcp", net.JoinHostPort(h.addr, strconv.Itoa(t.method.port)))
		if err != nil {
			return err
		}
		c.Close()
	}
	for _, n := range t.nodes {
		if _, err := os.Stat(filepath.Join(n.dir, "ready")); err != nil {
			return err
		}
	}
	return nil
}

// distribute starts the download of each node, causes the fault, and waits until all nodes have the image.
func (t *transfer) distribute(ctx context.Context) (r result, err error) {
	timeout := 5*t.limit() + 10*time.Second
	if t.method.unicast {
		timeout = t.limit() * time.Duration(2*t.nodeCount/t.headCount+2)
	}
	timeout += time.Duration(t.imageSize>>20*t.nodeCount) * 10 * time.Millisecond // the CPUs limit fast links
	if t.uplink > 0 {                                                             // in the worst case, each node needs its own copy on the uplink
		timeout += t.limit() * time.Duration(t.nodeCount*t.rate/t.rackCount/t.uplink)
	}
	lastNode := t.nodes[len(t.nodes)-1]
	timeout += lastNode.arrival
	cpu := t.cpuTime()
	stolen, total := machineTime()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	begin := time.Now()
	for now, faulty := begin, false; ; {
		missing := 0
		for i, n := range t.nodes {
			n.step(begin, now.Sub(begin), t.fault == lateNodes)
			if n.took == 0 && i != t.victim {
				missing++
			}
			if i != t.victim {
				r.longest, r.first = max(r.longest, n.took), cmp.Or(r.first, n.took)
				r.last = max(r.last, n.arrival+n.took-lastNode.arrival)
			}
		}
		if t.fault == lateNodes || t.spread == 0 {
			r.last = r.longest
		}
		if missing == 0 {
			break
		}
		if now.Sub(begin) > timeout {
			r.last, r.note = timeout, fmt.Sprintf("  timeout: %d nodes have no image", missing)
			break
		}
		if !faulty && now.Sub(begin) > t.limit()/2 {
			faulty = true
			if err := t.fail(ctx); err != nil {
				return r, err
			}
		}
		select {
		case <-ctx.Done():
			return r, ctx.Err()
		case <-tick.C:
		}
		r.stall = max(r.stall, time.Since(now))
		now = time.Now()
	}
	r.cpu = t.cpuTime() - cpu
	r.chain = t.longestChain()
	stolenNow, totalNow := machineTime()
	r.steal = float64(stolenNow-stolen) / float64(max(1, totalNow-total))
	if r.uplink, err = t.uplinkCopies(ctx); err != nil {
		return r, err
	}
	r.copies, err = t.copies(ctx)
	return r, err
}

// step starts the download of a node at its arrival, and reads the time at which the image was complete. If leave is true,
// the node leaves after the download.
func (p *peer) step(begin time.Time, elapsed time.Duration, leave bool) {
	if !p.started && elapsed >= p.arrival {
		p.started = true
		p.arrival = time.Since(begin)
		_, _ = io.WriteString(p.stdin, "\n") // an error means that the program ended: the run reaches its timeout
	}
	if p.took > 0 {
		return
	}
	if done, err := os.Stat(filepath.Join(p.dir, "done")); err == nil {
		p.took = max(1, done.ModTime().Sub(begin.Add(p.arrival)))
		if leave {
			_ = syscall.Kill(-p.process.Pid(), syscall.SIGTERM)
		}
	}
}

// fail causes the fault of the run at half time.
func (t *transfer) fail(ctx context.Context) error {
	powerOff := func(p *peer) error {
		err := p.Cut(ctx)
		p.process.Kill9()
		return err
	}
	switch t.fault {
	case headKilled:
		used := slices.IndexFunc(t.heads, func(h *peer) bool { return h.addr == t.nodes[0].heads[0] })
		return powerOff(t.heads[used])
	case nodeKilled:
		return powerOff(t.nodes[t.victim])
	case nodePaused:
		t.nodes[t.victim].process.Pause()
	}
	return nil
}

// copies returns the bytes that the heads sent, in copies of the image.
func (t *transfer) copies(ctx context.Context) (copies float64, err error) {
	for _, h := range t.heads {
		out, err := h.Command(ctx, "tc", "-s", "-j", "qdisc", "show", "dev", "eth0").Output()
		if err != nil {
			return 0, fmt.Errorf("read the sent bytes of %s: %w", h.Name(), err)
		}
		var queues [1]struct{ Bytes float64 }
		if err := json.Unmarshal(out, &queues); err != nil {
			return 0, fmt.Errorf("read the sent bytes of %s: %w", h.Name(), err)
		}
		copies += queues[0].Bytes / float64(t.imageSize)
	}
	return copies, nil
}

// verify compares the files of the nodes with the image.
func (t *transfer) verify() error {
	for _, n := range t.nodes {
		if n.took == 0 {
			continue
		}
		if out, err := exec.Command("cmp", n.shared(n.image), filepath.Join(n.dir, "image")).CombinedOutput(); err != nil {
			return fmt.Errorf("the image of node %s is damaged: %w: %s", n.Name(), err, out)
		}
	}
	return nil
}

// removeImages deletes the images of the run. Logs stay.
func (t *transfer) removeImages() (err error) {
	if t.group != nil {
		err = t.group.Close()
	}
	for _, p := range slices.Concat(t.heads, t.nodes) {
		err = errors.Join(err, os.RemoveAll(p.dir))
	}
	return err
}

// cpuTime returns the CPU time of all programs in the run.
func (t *transfer) cpuTime() time.Duration {
	text, _ := os.ReadFile(filepath.Join(t.group.Name(), "cpu.stat"))
	var microseconds int64
	_, _ = fmt.Sscanf(string(text), "usage_usec %d", &microseconds)
	return time.Duration(microseconds) * time.Microsecond
}

// machineTime returns the CPU time that the hypervisor withheld, and the total CPU time, in ticks since the start of the
// machine.
func machineTime() (stolen, total int64) {
	text, _ := os.ReadFile("/proc/stat")
	line, _, _ := strings.Cut(string(text), "\n")
	for i, field := range strings.Fields(line)[1:9] { // user, nice, system, idle, iowait, irq, softirq, steal
		n, _ := strconv.ParseInt(field, 10, 64)
		total += n
		if i == 7 {
			stolen = n
		}
	}
	return stolen, total
}

// writeRandom writes a file with random bytes.
func writeRandom(path string, size int) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.CopyN(f, rand.Reader, int64(size))
	return errors.Join(err, f.Close())
}

// touchMemory writes a file in memory, and frees all pages except one in each MiB. A hypervisor may take large free ranges of memory
// from its guest. The first access to such memory costs more CPU time than the whole transfer, and a real node does not have this cost.
func touchMemory(path string, size int64) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	zeros, page := make([]byte, 1<<20), int64(os.Getpagesize())
	for at := int64(0); at < size && err == nil; at += 1 << 20 {
		_, err = f.Write(zeros)
	}
	for at := int64(0); at < size && err == nil; at += 1 << 20 {
		err = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, at+page, 1<<20-page)
	}
	return errors.Join(err, f.Close())
}
