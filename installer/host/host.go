// Package host has the environments in which the installer runs: the small initrd, the complete initrd of dracut, and a
// simulation in a directory. The steps of an installation are the same in all environments.
package host

import (
	"context"
	"errors"
	"io"
	"log/slog"

	"github.com/clustervision/luna/installer/bmc"
	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/root"
	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// Host is the environment of the installer: everything that an installation does outside of the tree.
type Host interface {
	// Target returns the directory to install to.
	Target() *root.Target
	// HasTools reports whether the host has a shell, tools and the drivers of disks.
	HasTools() bool
	// Kernel returns the release of the kernel that will run the installed system, or "".
	Kernel() string

	// Begin removes what an earlier installer has mounted on the target.
	Begin() error
	// Connect configures the boot interface. The error wraps ErrRestart if another attempt would be useless.
	Connect(context.Context) error
	// ConnectAlso configures a further network card until Leave, without routes.
	ConnectAlso(context.Context, plan.Interface) error
	// Interface returns the boot interface. After Prepare, the interface has its name in the installed system.
	Interface() network.Interface
	// Cards returns the cards of a node with several boot cards, as far as the machine has them. The boot interface is first.
	// After Prepare, they have their names in the installed system.
	Cards() []network.Card
	// HasCard reports whether the kernel shows a card with the MAC address, with or without a link.
	HasCard(mac string) bool
	// PreferNextCard lets the next Connect of such a node begin with another card.
	PreferNextCard()
	// SetHostname sets the host name, which only scripts and logs show.
	SetHostname(string)
	// Run runs a script of the group.
	Run(context.Context, Script) (script.Result, error)
	// Shell prints the hint and runs a shell on the console. A host without a shell returns errors.ErrUnsupported.
	Shell(ctx context.Context, hint string, env []string) error
	// SetupBMC configures the BMC, and returns what the BMC has confirmed. A host without tools needs the unpacked tree.
	SetupBMC(context.Context, plan.BMC) (bmc.Result, error)

	// MountTmpfs mounts a tmpfs on the target, with mount options.
	MountTmpfs(options string) error
	// LoadModules loads kernel modules that the initrd has, or that are built into the kernel.
	LoadModules(context.Context, []string) error
	// CheckRoot returns an error if the target cannot become the root of a system.
	CheckRoot() error
	// ReleaseRoot releases the disks, so that the partscript can run again.
	ReleaseRoot()
	// Prepare adapts the unpacked system and the machine to each other: the name of the boot interface, and the fstab.
	Prepare(context.Context) error
	// Finish completes the system after the postscript: the fstab and the labels of SELinux. A problem does not prevent the start.
	Finish(context.Context, plan.Plan) (problems []problem.Problem, _ error)
	// CheckStart returns an error if the machine cannot start the first existing program in the target.
	CheckStart(ctx context.Context, programs ...string) error
	// Sync writes the target to its disks.
	Sync() error
	// Leave removes the addresses of the installation.
	Leave()
	// Restart restarts the machine.
	Restart() error
}

// ErrRestart means that the installation is only possible after a new boot, for example with other boot parameters.
var ErrRestart = errors.New("the machine must restart")

// Config configures a host.
type Config struct {
	Root          string // the directory to install to
	Network       network.Config
	KernelOptions string
	Terminal      string    // for the shell
	Console       io.Writer // receives the output of scripts
	Log           *slog.Logger
}

// Script is a script of the group.
type Script struct {
	Name, Text string
	Env        []string // NAME=value
	Unpacked   bool     // the target has the tree
}
