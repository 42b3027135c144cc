// Package system turns the unpacked image into the system of one node: host name, network files, identity and SELinux labels.
// The package also checks that the system can start.
package system

import (
	"log/slog"

	"github.com/clustervision/luna/installer/internal/network"
	"github.com/clustervision/luna/installer/internal/tree"
	"github.com/clustervision/luna/internal/plan"
)

// Configure writes the network configuration and the identity of the node into the tree in dir. booted is the boot interface.
func Configure(dir string, p plan.Plan, booted network.Interface, log *slog.Logger) error {
	t, err := tree.Open(dir)
	if err != nil {
		return err
	}
	defer t.Close()
	if err := setnet(t, p, booted, log); err != nil {
		return err
	}
	if err := identify(t, p, log); err != nil {
		return err
	}
	return linkInit(t)
}
