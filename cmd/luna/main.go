// Command luna is the agent of a head, and the command line for administrators. A link with the name lpower or lchroot
// runs the program of Luna 1.2 with the same name.
package main

import (
	"cmp"
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/cli"
	_ "github.com/clustervision/luna/cmd/luna/firstgc" // for a quick start
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/buildversion"
)

// version replaces the version of the source if the linker sets it: -X main.version=...
var version string

func main() {
	sandbox.ChrootChild()  // for the child process of lchroot and of building
	consensus.CheckChild() // for the child process of the agent, which checks the Raft log
	agent.ImageTestChild() // for the child process of luna osimage test
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	os.Exit(cli.Run(ctx, program(filepath.Base(os.Args[0])), os.Args[1:]))
}

// program returns the root command for the name of the executable.
func program(name string) *cobra.Command {
	build := cmp.Or(version, buildversion.String())
	root := cli.Root(agentCommand(build))
	switch name {
	case "lpower":
		root = cli.Power()
	case "lchroot":
		root = cli.Chroot()
	}
	root.Version = build
	return root
}
