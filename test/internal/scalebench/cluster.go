package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// settings is the cluster without the measured nodes. The nodes are behind a router that drops their pings.
const settings = `luna: 1
cluster: {nodeprefix: r1, nodedigits: 6}
networks:
  heads: {network: 10.30.0.0/16}
  cluster: {network: 10.64.0.0/14, gateway: 10.67.255.1, dhcp_range: 10.67.0.1-10.67.0.200}
  ipmi: {network: 10.68.0.0/14}
osimages:
  compute: {path: /opt/luna/os/compute, kernver: "6.1"}
groups:
  compute: {osimage: compute, interfaces: {BOOTIF: {network: cluster}, BMC: {network: ipmi}}}
nodes:
  reporter: {group: compute}
`

// cluster is a site with its measurements.
type cluster struct {
	*site.Site
	nodes    int
	asked    *site.Head // gets the commands; with several heads, it forwards changes to the leader
	reporter installer
	current  result // of the running operation
	results  []result
	passTurn func() error // see measureInTurns
}

func (c *cluster) measurePart(ctx context.Context, bin string, p part) (err error) {
	dir, err := os.MkdirTemp("", "scale")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	l, err := lab.New(ctx, dir, fmt.Sprint("scale", c.nodes))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if c.Site, err = site.New(ctx, l, bin, p.heads); err != nil {
		return err
	}
	c.asked = c.Heads[p.heads/2]
	return p.measure(c)
}

func (c *cluster) setUp(ctx context.Context) error {
	for _, h := range c.Heads {
		router := h.Command(ctx, "ip", "-batch", "-")
		router.Stdin = strings.NewReader("link add sink type veth peer name drain\nlink set sink up\nlink set drain up\n" +
			"neigh add 10.31.0.1 lladdr 02:00:00:00:00:01 dev sink\nroute add 10.64.0.0/13 via 10.31.0.1 dev sink onlink\n")
		if out, err := router.CombinedOutput(); err != nil {
			return fmt.Errorf("add the router: %w: %s", err, out)
		}
	}
	if err := c.Mesh(ctx); err != nil {
		return err
	}
	if err := c.apply(ctx, settings); err != nil {
		return err
	}
	inv, err := c.inventory(ctx)
	if err != nil {
		return err
	}
	n, _ := inv.Node("reporter")
	c.reporter = newInstaller(c.asked, inv, n)
	return nil
}

// inventory returns the inventory with its secrets, from a backup.
func (c *cluster) inventory(ctx context.Context) (*inventory.Inventory, error) {
	if err := c.luna(ctx, "cluster backup first.backup"); err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join(c.Lab.Dir(), "first.backup"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	defer os.Remove(f.Name())
	file := bufio.NewReader(f)
	if _, err := file.ReadString('\n'); err != nil { // the header
		return nil, err
	}
	snapshot, err := zstd.NewReader(file)
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	return inventory.Read(snapshot)
}

func (c *cluster) apply(ctx context.Context, document string) error {
	_, err := c.asked.LunaIn(ctx, document, "--timeout", "10m", "apply", "-f", "-")
	return err
}

// luna runs commands that must succeed.
func (c *cluster) luna(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		if err := c.run(ctx, commandLine{line, 0}); err != nil {
			return err
		}
	}
	return nil
}

// commandLine has the arguments of luna, or lpower with its arguments, and the expected exit status.
type commandLine struct {
	line   string
	status int
}

// run runs a command in the network of the asked head, and adds its cost to the running operation.
func (c *cluster) run(ctx context.Context, o commandLine) error {
	program := filepath.Join(c.Bin, "luna")
	args, isPower := strings.CutPrefix(o.line, "lpower ")
	if isPower {
		program = filepath.Join(c.Lab.Dir(), "lpower")
	}
	common := []string{program, "--server", "unix://" + c.asked.Socket(), "--timeout", "10m"}
	cmd := c.asked.Command(ctx, append(common, strings.Fields(args)...)...)
	var messages bytes.Buffer
	cmd.Dir, cmd.Stderr = c.Lab.Dir(), &messages
	cmd.Env = append(os.Environ(), "HOME="+c.Lab.Dir(), "SSH_AUTH_SOCK=")
	if err := cmd.Run(); cmd.ProcessState == nil {
		return err
	}
	if cmd.ProcessState.ExitCode() != o.status {
		return fmt.Errorf("%s: %s instead of %d: %.1000s", o.line, cmd.ProcessState, o.status, &messages)
	}
	c.current.cli += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	c.current.cliMB = max(c.current.cliMB, int(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss*1024/1e6))
	return nil
}

// cpuTimes returns the CPU time of each agent with its finished children, by the ID of the process.
func (c *cluster) cpuTimes() (map[int]time.Duration, error) {
	times := map[int]time.Duration{}
	for _, h := range c.Heads {
		var t unix.Timespec
		if err := unix.ClockGettime(int32(^h.Agent.Pid()<<3|2), &t); err != nil { // see clock_getcpuclockid(3)
			return nil, fmt.Errorf("CPU time of head %s: %w", h.Name, err)
		}
		children, err := childTime(h.Agent.Pid())
		if err != nil {
			return nil, err
		}
		times[h.Agent.Pid()] = time.Duration(t.Nano()) + children
	}
	return times, nil
}

// childTime returns the sum of cutime and cstime: see proc_pid_stat(5).
func childTime(pid int) (time.Duration, error) {
	const tick = 10 * time.Millisecond
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	var user, system time.Duration
	_, err = fmt.Sscan(strings.Join(strings.Fields(string(stat))[15:17], " "), &user, &system)
	return (user + system) * tick, err
}

// measure returns the cost of an operation and of the pause after the operation. The memory of the heads is the peak since the
// last call.
func (c *cluster) measure(pause time.Duration, operation func() error) (result, error) {
	c.current = result{}
	before, err := c.cpuTimes()
	if err == nil {
		err = operation()
	}
	if err != nil {
		return result{}, err
	}
	time.Sleep(pause)
	after, err := c.cpuTimes()
	for pid, t := range after {
		peak, errPeak := takePeak(pid)
		c.current.heads += t - before[pid]
		c.current.headMB, err = max(c.current.headMB, peak), errors.Join(err, errPeak)
	}
	return c.current, err
}

// takePeak returns the peak of the resident memory of a process in MB, and resets the peak.
func takePeak(pid int) (int, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	if _, err := fmt.Sscan(value, &kib); err != nil {
		return 0, err
	}
	return kib * 1024 / 1e6, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)
}
