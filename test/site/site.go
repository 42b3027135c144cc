// Package site runs a cluster of heads in a lab and controls the heads with the program luna. The black-box tests and
// the demo use the package.
package site

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/lab"
)

// Network is the provisioning network. Heads have the last addresses.
var Network = netip.MustParsePrefix("10.30.0.0/16")

// Network6 replaces Network in a site without IPv4.
var Network6 = netip.MustParsePrefix("fd00:30::/64")

// Site is a set of heads.
type Site struct {
	Lab   *lab.Lab
	Bin   string // directory of luna and luna-install
	Heads []*Head
	IPv6  bool // the site uses Network6
}

// Address returns an address of the provisioning network by its last two bytes.
func (s *Site) Address(high, low byte) netip.Prefix {
	network := Network
	if s.IPv6 {
		network = Network6
	}
	b := network.Addr().AsSlice()
	a, _ := netip.AddrFromSlice(append(b[:len(b)-2], high, low))
	return netip.PrefixFrom(a, network.Bits())
}

// Head is a host that runs an agent.
type Head struct {
	*lab.Host
	Name  string
	Addr  netip.Addr
	Agent *lab.Process
	// Bin is the directory of the programs of the head. The default is Site.Bin. A different directory runs a different
	// release.
	Bin string
	// Around is a command before the command line of the agent, for example unshare(1).
	Around []string
	site   *Site
}

// Bin returns the output directory of make build. The current directory must be inside the source tree.
func Bin() (string, error) {
	dir, err := os.Getwd()
	for err == nil {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("this is not inside Luna's source")
		}
		dir = filepath.Dir(dir)
	}
	bin := filepath.Join(dir, "bin")
	for _, program := range []string{"luna", "luna-install"} {
		if _, err := os.Stat(filepath.Join(bin, program)); err != nil {
			return "", fmt.Errorf("%w: run make build first", err)
		}
	}
	return bin, err
}

// New creates n heads, h1 to hn, and starts the agents. The heads do not form a cluster yet.
func New(ctx context.Context, l *lab.Lab, bin string, n int) (*Site, error) {
	return NewIn(ctx, l, bin, n, Network)
}

// NewIn is like New for Network or Network6.
func NewIn(ctx context.Context, l *lab.Lab, bin string, n int, network netip.Prefix) (*Site, error) {
	s := &Site{Lab: l, Bin: bin, IPv6: network == Network6}
	for i := range n {
		h, err := s.Add(ctx, fmt.Sprintf("h%d", i+1), s.Address(255, byte(254-i)).Addr())
		if err != nil {
			return nil, err
		}
		if err := h.Start(ctx); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Add creates a head without starting the agent.
func (s *Site) Add(ctx context.Context, name string, addr netip.Addr) (*Head, error) {
	return s.AddOn(ctx, "", name, addr)
}

// AddOn is like Add, for a head in a network other than "lan" and with additional cards.
func (s *Site) AddOn(ctx context.Context, network, name string, addr netip.Addr, more ...lab.NIC) (*Head, error) {
	nics := append([]lab.NIC{{Network: network, Addresses: []netip.Prefix{netip.PrefixFrom(addr, s.Address(0, 0).Bits())}}}, more...)
	host, err := s.Lab.HostWith(ctx, name, nics...)
	if err != nil {
		return nil, err
	}
	h := &Head{Host: host, Name: name, Addr: addr, site: s}
	s.Heads = append(s.Heads, h)
	return h, nil
}

// Dir returns the data directory of the head.
func (h *Head) Dir() string { return filepath.Join(h.site.Lab.Dir(), h.Name) }

// Socket returns the path of the agent's socket.
func (h *Head) Socket() string { return filepath.Join(h.site.Lab.Dir(), h.Name+".sock") }

// Start starts or restarts the agent and waits until the agent answers.
func (h *Head) Start(ctx context.Context) error { return h.StartAs(ctx, h.settings()...) }

func (h *Head) settings() []string {
	return []string{"--name", h.Name, "--data-dir", h.Dir(), "--bind", h.Addr.String(), "--socket", h.Socket()}
}

// StartAs is like Start, with different settings. The path of the socket must be the same.
func (h *Head) StartAs(ctx context.Context, settings ...string) (err error) {
	// The agent opens the socket before its ports, but answers only after it has opened them.
	h.Agent, err = h.Serve(ctx, "agent", lab.AnswersHTTP(h.Socket()), h.agentCommand(settings)...)
	return err
}

// Launch starts the agent without waiting. It is for agents that must fail, or that are killed during their start.
func (h *Head) Launch() (err error) {
	h.Agent, err = h.Host.Start("agent", h.agentCommand(h.settings())...)
	return err
}

func (h *Head) agentCommand(settings []string) []string {
	command := slices.Concat(h.Around, []string{h.program(), "agent"}, settings)
	if _, err := os.Stat(stubOf(h.site.Lab)); err == nil {
		command = append(command, "--installer", stubOf(h.site.Lab))
	}
	return command
}

// StubInstaller lets the heads of a lab append a few bytes to initrds in place of the installer. It is for simulated nodes, which run
// their installer from a directory, if the size of their initrd matters. Call it before the heads start.
func StubInstaller(l *lab.Lab) error {
	return os.WriteFile(stubOf(l), []byte(plan.InstallerMark), 0o755)
}

func stubOf(l *lab.Lab) string { return filepath.Join(l.Dir(), "stub-installer") }

func (h *Head) program() string { return filepath.Join(cmp.Or(h.Bin, h.site.Bin), "luna") }

// Failure is the error of a luna command with an exit code other than 0.
type Failure struct {
	Args   []string
	Code   int
	Stderr string
}

func (f *Failure) Error() string {
	return fmt.Sprintf("luna %s: exit %d: %s", strings.Join(f.Args, " "), f.Code, strings.TrimSpace(f.Stderr))
}

// Luna runs a luna command on the head over the socket, and returns the trimmed output. If the command fails, the error
// is a *Failure.
func (h *Head) Luna(ctx context.Context, args ...string) (string, error) {
	return h.LunaIn(ctx, "", args...)
}

// LunaIn is like Luna, with text on stdin.
func (h *Head) LunaIn(ctx context.Context, stdin string, args ...string) (string, error) {
	return run(h.Host.Command(ctx, append([]string{h.program(), "--server", "unix://" + h.Socket()}, args...)...), h.site.Lab.Dir(), stdin, args)
}

// StartLuna starts a luna command on the head, for a test that sends it signals. They arrive also if the test runs under nohup.
func (h *Head) StartLuna(ctx context.Context, args ...string) (*lab.Process, error) {
	cmd := h.Host.Command(ctx, append([]string{"env", "--default-signal", h.program(), "--server", "unix://" + h.Socket()}, args...)...)
	cmd.Env = append(os.Environ(), "HOME="+h.site.Lab.Dir())
	return h.Host.StartCommand("luna", cmd)
}

// LunaFrom runs a luna command on any host over TLS. The credentials are in the directory home. The heads write
// credentials to the directory of the lab.
func (h *Head) LunaFrom(ctx context.Context, from *lab.Host, home string, args ...string) (string, error) {
	return run(from.Command(ctx, append([]string{h.program(), "--server", "https://" + netip.AddrPortFrom(h.Addr, 7051).String()}, args...)...), home, "", args)
}

func run(cmd *exec.Cmd, home, stdin string, args []string) (string, error) {
	cmd.Env = append(os.Environ(), "HOME="+home)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = &Failure{args, exit.ExitCode(), errs.String()}
	}
	return strings.TrimSpace(out.String()), err
}

// JSON runs a luna command with -o json and decodes the output.
func (h *Head) JSON(ctx context.Context, into any, args ...string) error {
	out, err := h.Luna(ctx, append(args, "-o", "json")...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(out), into); err != nil {
		return fmt.Errorf("luna %s: %w in %q", strings.Join(args, " "), err, out)
	}
	return nil
}

// Mesh creates a cluster with all heads: init on the first head, then invite and join.
func (s *Site) Mesh(ctx context.Context) error {
	first := s.Heads[0]
	if _, err := first.Luna(ctx, "cluster", "init", "--frontend_address", first.Addr.String(), "--path", s.Lab.Dir()); err != nil {
		return err
	}
	for _, h := range s.Heads[1:] {
		token, err := first.Luna(ctx, "head", "invite")
		if err != nil {
			return err
		}
		if _, err := h.Luna(ctx, "join", first.Addr.String(), "--token", token); err != nil {
			return err
		}
	}
	return nil
}

// ServeDHCP adds the network "cluster" with a DHCP range, and waits until a head serves DHCP.
func (s *Site) ServeDHCP(ctx context.Context) (holder *Head, err error) {
	h := s.Heads[0]
	for _, args := range [][]string{
		{"network", "add", "-n", "cluster", "-N", s.Address(0, 0).Addr().String(), "-P", fmt.Sprint(s.Address(0, 0).Bits())},
		{"cluster", "makedhcp", "-N", "cluster", "-s", s.Address(128, 1).Addr().String(), "-e", s.Address(140, 255).Addr().String()},
	} {
		if _, err := h.Luna(ctx, args...); err != nil {
			return nil, err
		}
	}
	err = Until(ctx, 10*time.Second, "a head holds DHCP", func() error {
		holder, err = s.Holder(ctx, h)
		return err
	})
	return holder, err
}

// Relay creates a router between the network of the heads and a new network of the lab, and routes on the heads. The router
// forwards DHCP requests to all heads. gateway is the address of the router in the new network.
func (s *Site) Relay(ctx context.Context, network string, gateway netip.Prefix) error {
	inside := netip.MustParsePrefix("10.30.250.1/16")
	router, err := s.Lab.HostWith(ctx, "router", lab.NIC{Addresses: []netip.Prefix{inside}}, lab.NIC{Network: network, Addresses: []netip.Prefix{gateway}})
	if err != nil {
		return err
	}
	forwarding := router.Command(ctx, "sysctl", "-w", "net.ipv4.ip_forward=1")
	if out, err := forwarding.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", forwarding, err, out)
	}
	relay := []string{"dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--log-facility=-", "--log-dhcp", "--port=0"}
	for _, h := range s.Heads {
		relay = append(relay, fmt.Sprintf("--dhcp-relay=%s,%s", gateway.Addr(), h.Addr))
		route := h.Command(ctx, "ip", "route", "add", gateway.Masked().String(), "via", inside.Addr().String())
		if out, err := route.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", route, err, out)
		}
	}
	_, err = router.Serve(ctx, "relay", lab.Listens("udp", 67), relay...)
	return err
}

// Holder returns the head that serves DHCP in the network "cluster", according to the head asked.
func (s *Site) Holder(ctx context.Context, asked *Head) (*Head, error) {
	return s.HolderOf(ctx, asked, "cluster")
}

// HolderOf is like Holder for any network.
func (s *Site) HolderOf(ctx context.Context, asked *Head, network string) (*Head, error) {
	var n struct {
		Holder string `json:"dhcp_holder"`
	}
	if err := asked.JSON(ctx, &n, "network", "show", network); err != nil {
		return nil, err
	}
	if h := s.Head(n.Holder); h != nil {
		return h, nil
	}
	return nil, errors.New("no head holds DHCP")
}

// Settle waits until each running head reports that all running heads are alive, are voters and have applied the log.
func (s *Site) Settle(ctx context.Context) error {
	return Until(ctx, 20*time.Second, "all heads are alive and agree", func() error {
		for _, asked := range s.Heads {
			if !asked.Agent.Running() {
				continue
			}
			var list []HeadStatus
			if err := asked.JSON(ctx, &list, "head", "list"); err != nil {
				return err
			}
			for _, seen := range list {
				h := s.Head(seen.Name)
				if h != nil && h.Agent.Running() && (seen.State != "alive" || seen.Role != "voter" || seen.Applied == 0) {
					return fmt.Errorf("%s sees %+v", asked.Name, seen)
				}
			}
		}
		return nil
	})
}

// NeverDiverged returns an error if the log of an agent reports a state that differs from the state of the other heads.
func (s *Site) NeverDiverged() error {
	logs, err := filepath.Glob(filepath.Join(s.Lab.Dir(), "*agent*.log"))
	if len(logs) == 0 {
		return errors.Join(errors.New("no agent has a log"), err)
	}
	for _, log := range logs {
		text, err := os.ReadFile(log)
		if err != nil {
			return err
		}
		for line := range bytes.Lines(text) {
			if bytes.Contains(line, []byte("has diverged")) {
				return fmt.Errorf("%s: %s", filepath.Base(log), line)
			}
		}
	}
	return nil
}

// HeadStatus is a head in the output of `luna head list`.
type HeadStatus struct {
	Name     string   `json:"name"`
	Address  string   `json:"address"`
	State    string   `json:"state"`
	Role     string   `json:"role"`
	Leader   bool     `json:"leader"`
	Applied  uint64   `json:"applied_index"`
	Networks []string `json:"networks"`
}

// Head returns the head with the name, or nil.
func (s *Site) Head(name string) *Head {
	for _, h := range s.Heads {
		if h.Name == name {
			return h
		}
	}
	return nil
}

// Other returns a running head that is not h.
func (s *Site) Other(h *Head) *Head {
	for _, o := range s.Heads {
		if o != h && o.Agent.Running() {
			return o
		}
	}
	return nil
}

// NodeStatus is the boot status in the output of `luna node show`.
type NodeStatus struct {
	Name    string `json:"name"`
	Version string `json:"osimage_version"`
	Status  *struct {
		Stage   string    `json:"stage"`
		Percent float64   `json:"percent"`
		Head    string    `json:"head"`
		Time    time.Time `json:"time"`
	} `json:"status"`
}

// Stage returns the last reported stage of a node and the percentage of the download. The stage is "" without a report.
func (h *Head) Stage(ctx context.Context, node string) (stage string, percent float64, err error) {
	var n NodeStatus
	if err := h.JSON(ctx, &n, "node", "show", node); err != nil || n.Status == nil {
		return "", 0, err
	}
	return n.Status.Stage, n.Status.Percent, nil
}

// Until calls ok until ok returns nil. After the time within, Until returns the last error. During a long wait, the pause between two
// calls grows from 50 ms to half a second, because most calls start a program, which takes the CPU from the awaited work.
func Until(ctx context.Context, within time.Duration, what string, ok func() error) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	start := time.Now()
	for {
		err := ok()
		if err == nil {
			return nil
		}
		pause := max(50*time.Millisecond, min(time.Since(start)/10, 500*time.Millisecond))
		select {
		case <-ctx.Done():
			return fmt.Errorf("not within %s: %s: %w", within, what, err)
		case <-time.After(pause):
		}
	}
}
