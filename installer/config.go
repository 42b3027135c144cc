package installer

import (
	"cmp"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/installer/network"
)

// Environment is the system in which the installer runs.
type Environment int

// The environments.
const (
	CompleteInitrd Environment = iota // the initrd of dracut, with a shell and all drivers
	SmallInitrd                       // the installer and network drivers; starts the complete initrd if necessary
	Simulation                        // any directory of a running system, for tests; nothing changes outside of Root
)

// Config configures an [Installer].
type Config struct {
	// Boot has the parameters of the kernel command line.
	Boot Boot
	// Environment is the system in which the installer runs.
	Environment Environment
	// TokenFile is the file with Boot.Token. It is removed at the end of the installation. Default: no file.
	TokenFile string
	// Root is the directory to install to. Default: /sysroot, where dracut expects the root file system.
	Root string
	// NoScripts does not run the scripts of the group.
	NoScripts bool
	// Once returns the first error instead of trying again.
	Once bool
	// PlanTimeout is how long an attempt waits for a plan. The next attempt starts with the network. Default: 10
	// minutes, and with Once 70 seconds, which is enough for a switch with spanning tree.
	PlanTimeout time.Duration
	// Backoff is the pause after the first failure. It doubles up to twelve times the first value. Default: 5 seconds.
	Backoff time.Duration
	// Restart restarts the machine if the heads do not accept this boot any more. Default: reboot(2). A simulation tries
	// again instead.
	Restart func() error
	// Console receives the output of scripts. Default: stderr.
	Console io.Writer
	// Logger receives the progress. Default: no logging.
	Logger *slog.Logger
}

// withDefaults returns the configuration with all defaults.
func (c Config) withDefaults() Config {
	timeout := 10 * time.Minute
	if c.Once {
		timeout = 70 * time.Second
	}
	c.Root = cmp.Or(c.Root, "/sysroot")
	c.PlanTimeout = cmp.Or(c.PlanTimeout, timeout)
	c.Backoff = cmp.Or(c.Backoff, 5*time.Second)
	if c.Console == nil {
		c.Console = os.Stderr
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

// host returns the host for the environment.
func (c Config) host() (host.Host, error) {
	if err := os.MkdirAll(c.Root, 0o755); err != nil {
		return nil, err
	}
	cfg := host.Config{
		Root: c.Root, KernelOptions: c.Boot.Options, Terminal: c.Boot.Console, Console: c.Console, Log: c.Logger,
		Network: network.Config{MAC: c.Boot.MAC, Cards: c.Boot.preferredCards(), Address: c.Boot.Address, Gateway: c.Boot.Gateway},
	}
	switch c.Environment {
	case Simulation:
		return host.NewSimulated(cfg)
	case SmallInitrd:
		return host.NewSmall(cfg)
	}
	return host.NewDracut(cfg)
}
