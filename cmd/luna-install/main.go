// Command luna-install installs a node. dracut runs luna-install in the initrd of the node. In the small initrd,
// luna-install is also process 1 and modprobe: see package smallinitrd. Exit status 0 means: the
// operating system is installed and can start. After an error luna-install tries again until a signal ends the process.
// Package installer does the work.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/smallinitrd"
	"github.com/clustervision/luna/installer"
	"github.com/clustervision/luna/internal/buildversion"
	"github.com/clustervision/luna/plan"
)

const usage = `usage: luna-install [flags]

Install this node: request the plan from the heads on the kernel command line, run the
scripts of the group, download the image, unpack it and configure it.
Exit status: 0 the node is installed, 1 the installation failed, 2 wrong flags or command line.

flags:
`

// version replaces the version of the source if the linker sets it: -X main.version=...
var version string

func main() {
	if os.Getpid() == 1 && os.Args[0] == "/init" {
		smallinitrd.Run("--small")
	}
	if filepath.Base(os.Args[0]) == "modprobe" {
		os.Exit(smallinitrd.Modprobe(os.Args))
	}
	os.Exit(run(os.Args[1:], os.Stderr))
}

// run parses the arguments, runs the installer and returns the exit status.
func run(args []string, stderr io.Writer) int {
	flags := flag.NewFlagSet("luna-install", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() {
		fmt.Fprint(stderr, usage)
		flags.PrintDefaults()
	}
	var (
		cmdline   = flags.String("cmdline", "/proc/cmdline", "read the kernel command line from `FILE`")
		tokenFile = flags.String("token", plan.TokenFile, "read the boot token from `FILE`, and remove the file at the end")
		root      = flags.String("root", defaultRoot(), "install to `DIR`, where the partscript mounts the root file system")
		simulated = flags.Bool("no-network", false, "simulate a node: do not configure the network, allow any DIR as root, change no files outside of DIR, run no scripts")
		runAll    = flags.Bool("scripts", false, "run the scripts of the group even with --no-network; $SYSROOT is DIR")
		once      = flags.Bool("once", false, "exit after the first error instead of trying again")
		identify  = flags.Bool("version", false, "print the version, and exit")
		small     = flags.Bool("small", false, "this is the small initrd: start the complete initrd if the installation needs more tools or drivers")
	)
	switch err := flags.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		return 2
	case flags.NArg() > 0:
		fmt.Fprintf(stderr, "luna-install: unexpected argument %q, see --help\n", flags.Arg(0))
		return 2
	case *identify:
		fmt.Println("luna-install version", cmp.Or(version, buildversion.String()))
		return 0
	}
	text, err := os.ReadFile(*cmdline)
	if err != nil {
		fmt.Fprintln(stderr, "luna-install:", err)
		return 2
	}
	b, err := installer.ParseCmdline(string(text))
	if err != nil {
		fmt.Fprintln(stderr, "luna-install:", err)
		return 2
	}
	if _, err := os.Stat(initrdRelease); err != nil && !*simulated {
		fmt.Fprintf(stderr, "luna-install: this is not an initrd (%s does not exist): the installation would overwrite this machine; use --no-network to simulate a node\n", initrdRelease)
		return 2
	}
	token, err := os.ReadFile(*tokenFile)
	if err != nil {
		fmt.Fprintln(stderr, "luna-install: read the boot token:", err)
		return 1
	}
	b.Token = string(token)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	in, err := installer.New(installer.Config{
		Boot: b, TokenFile: *tokenFile, Root: *root, Environment: environment(*simulated, *small), NoScripts: *simulated && !*runAll, Once: *once,
		Console: stderr, Logger: logger(stderr),
	})
	if err == nil {
		err = in.Run(ctx)
	}
	if err != nil {
		fmt.Fprintln(stderr, "luna-install:", err)
		return 1
	}
	return 0
}

// environment returns the environment that the flags select.
func environment(simulated, small bool) installer.Environment {
	switch {
	case simulated:
		return installer.Simulation
	case small:
		return installer.SmallInitrd
	}
	return installer.CompleteInitrd
}

// initrdRelease exists in every initrd, and only there: os-release(5). The kernel command line is no indication, because an
// installed node has the same command line.
const initrdRelease = "/etc/initrd-release"

// defaultRoot returns the root directory that dracut passes to its hooks.
func defaultRoot() string {
	if root := os.Getenv("NEWROOT"); root != "" {
		return root
	}
	return "/sysroot"
}

// logger returns a logger for the console. Like the kernel, the logger prints the seconds since the boot instead of the time, because
// the clock may be wrong.
func logger(w io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{
		ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			switch {
			case len(groups) > 0:
			case a.Key == slog.TimeKey:
				return slog.String("luna", uptime())
			case a.Key == slog.LevelKey && a.Value.Any() == slog.LevelInfo:
				return slog.Attr{}
			}
			return a
		},
	}))
}

// uptime returns the time since the boot in seconds.
func uptime() string {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		return "?"
	}
	return fmt.Sprintf("%.1f", float64(now.Nano())/1e9)
}
