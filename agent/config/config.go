// Package config defines the settings of an agent.
package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/inventory"
)

// Config has the settings of one machine. Settings of the whole cluster are in the inventory. Two
// agents can share a machine if Name, DataDir, Bind and Socket differ.
type Config struct {
	// Name is the unique name of the head. The name cannot change while DataDir is kept.
	Name string
	// DataDir holds the identity, the Raft log and the artifacts. The mode is 0700.
	DataDir string
	// Socket is the path of the unix socket for the local command line. Only root can open the socket.
	Socket string
	// Bind is the address to listen on, and the address of the local head for the remote heads. With the zero
	// address, the agent listens on every address. The remote heads then use the frontend address, or the
	// source address of the join.
	Bind netip.Addr

	PortSettings

	// WebCert and WebKey are the files with a certificate of the site and its private key, in PEM. Browsers receive
	// this certificate if they connect to a name in the certificate. Empty means the certificate of the cluster.
	WebCert, WebKey string

	// IPXEDirs are the directories with iPXE loaders. Empty means the directories of the distributions.
	IPXEDirs []string
	// Installer is the path of the static luna-install for initrds.
	Installer string

	// Witness makes the local head the third voter of a site with two heads. A witness holds no images,
	// serves no nodes and has no duties.
	Witness bool

	// Version is the release of this agent.
	Version string
	// Timing is the timing of Raft and gossip. Zero means consensus.DefaultTiming.
	Timing consensus.Timing
	// Logger is slog.Default() if nil.
	Logger *slog.Logger
	TestSettings
}

// PortSettings are the ports of the local head.
type PortSettings struct {
	// APIPort serves people and heads (TLS), HTTPPort serves nodes. 0 means any free port.
	APIPort, HTTPPort int
	// RaftPort and GossipPort serve the remote heads. 0 means any free port.
	RaftPort, GossipPort int
	// TFTPPort and DHCPPort must be 69 and 67 for real firmware. -1 disables the service.
	TFTPPort, DHCPPort int
	// DNSPort is the UDP and TCP port of DNS. Clients use only port 53. -1 disables the service.
	DNSPort int
	// SwarmPortMin and SwarmPortMax are the range of the swarm's ports. 0 means any free port.
	SwarmPortMin, SwarmPortMax int
}

// TestSettings are settings that only tests change.
type TestSettings struct {
	// Now is the clock of the machine. Nil means time.Now.
	Now func() time.Time
	// SNMPPort is the port of the switches. 0 means 161.
	SNMPPort int
	// InstallDelay is the time after its start for which a head without a leader begins no installation. 0 means three minutes.
	InstallDelay time.Duration
}

// Defaults returns the configuration of the only agent on a machine.
func Defaults() Config {
	return Config{
		DataDir: "/var/lib/luna", Socket: "/run/luna/luna.sock",
		APIPort: 7051, HTTPPort: 7050, RaftPort: 8300, GossipPort: 7946,
		TFTPPort: 69, DHCPPort: 67, DNSPort: 53, SwarmPortMin: 7052, SwarmPortMax: 7200,
		Installer: "/usr/lib/luna/luna-install",
	}
}

// Complete validates the configuration and replaces zero values by their defaults.
func (c *Config) Complete() error {
	if c.Timing == (consensus.Timing{}) {
		c.Timing = consensus.DefaultTiming()
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if len(c.IPXEDirs) == 0 {
		c.IPXEDirs = []string{"/usr/lib/ipxe", "/usr/share/ipxe", "/boot"}
	}
	return c.Validate()
}

// Specific reports whether Bind is a single address of the machine.
func (c *Config) Specific() bool { return c.Bind.IsValid() && !c.Bind.IsUnspecified() }

// maxConnections is the number of HTTP connections that may be open at one port. Each uses up to two of the
// 65,536 file descriptors of the agent.
const maxConnections = 16384

// Listen opens a TCP port at an address of the local head. The key names the setting in errors. The limit of
// connections does not apply to addresses for which exempt returns true.
func Listen(addr netip.Addr, port int, key string, exempt func(netip.Addr) bool) (*netguard.Listener, error) {
	host := ""
	if addr.IsValid() && !addr.IsUnspecified() {
		host = addr.String()
	}
	l, err := netguard.WhenFree(func() (*netguard.Listener, error) {
		return netguard.Listen(net.JoinHostPort(host, strconv.Itoa(port)), maxConnections, exempt)
	})
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return nil, fmt.Errorf("%s: %w: this machine lacks the address %s. If the head has a new address, change bind in agent.yaml", key, err, addr)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return l, nil
}

// Port returns the port of a TCP listener.
func Port(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }

// Wrong is an invalid setting.
type Wrong struct {
	// Key is the name of the setting in the configuration file.
	Key string
	// Beside is the name of a second setting in conflict with the first. Either of the two may be the mistake.
	// Empty without a conflict.
	Beside string
	Err    error
}

// Validate returns all errors of the configuration.
func (c *Config) Validate() error {
	var errs []error
	for _, w := range c.Check() {
		errs = append(errs, fmt.Errorf("%s: %w", w.Key, w.Err))
	}
	return errors.Join(errs...)
}

// Check returns the invalid settings.
func (c *Config) Check() (all []Wrong) {
	conflict := func(key, beside, format string, args ...any) {
		all = append(all, Wrong{key, beside, fmt.Errorf(format, args...)})
	}
	wrong := func(key, format string, args ...any) { conflict(key, "", format, args...) }
	if err := inventory.CheckName("head", c.Name); err != nil {
		wrong("name", "%v", err)
	}
	for _, p := range []struct{ key, path string }{{"data-dir", c.DataDir}, {"socket", c.Socket}} {
		if !filepath.IsAbs(p.path) {
			wrong(p.key, "must be an absolute path, not '%s'", p.path)
		}
	}
	if len(c.Socket) > 107 {
		wrong("socket", "'%s' is longer than the 107 bytes that the kernel allows", c.Socket)
	}
	if (c.WebCert == "") != (c.WebKey == "") {
		conflict("web-cert", "web-key", "web-cert and web-key must be set together")
	}
	taken := map[int]string{}
	for _, p := range []struct {
		key       string
		min, port int
	}{
		{"api-port", 0, c.APIPort},
		{"http-port", 0, c.HTTPPort},
		{"raft-port", 0, c.RaftPort},
		{"gossip-port", 0, c.GossipPort},
		{"tftp-port", -1, c.TFTPPort},
		{"dhcp-port", -1, c.DHCPPort},
		{"dns-port", -1, c.DNSPort},
		{"swarm-port-min", 0, c.SwarmPortMin},
		{"swarm-port-max", 0, c.SwarmPortMax},
	} {
		switch other := taken[p.port]; {
		case p.port < p.min || p.port > 65535:
			wrong(p.key, "%d is not a port", p.port)
		case other != "" && p.port > 0 && p.key != "swarm-port-max":
			conflict(p.key, other, "%d is %s already", p.port, other)
		default:
			taken[p.port] = p.key
		}
	}
	if c.SwarmPortMax < c.SwarmPortMin {
		conflict("swarm-port-max", "swarm-port-min", "%d is below swarm-port-min %d", c.SwarmPortMax, c.SwarmPortMin)
	}
	return all
}
