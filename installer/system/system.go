// Package system turns the unpacked image into the system of one node: host name, network files, time servers, identity, files,
// accounts and SELinux labels. The package also checks that the system can start.
package system

import (
	"log/slog"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// Configure writes the network configuration and the identity of the node into the tree in dir. booted is the boot interface.
// The problems name the settings that have no effect.
func Configure(dir string, p plan.Plan, booted network.Interface, log *slog.Logger) (problems []problem.Problem, err error) {
	t, err := tree.Open(dir)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	if problems, err = setnet(t, p, booted, log); err != nil {
		return nil, err
	}
	if err := addLocalhost(t); err != nil {
		problems = append(problems, problem.New(problem.Localhost, "", "the node may not resolve localhost: "+err.Error()))
	}
	more, err := setTimeServers(t, p)
	if err != nil {
		return nil, err
	}
	if err := identify(t, p, log); err != nil {
		return nil, err
	}
	return append(problems, more...), linkInit(t)
}

// Move gives an installed system the host name and the network of the plan. After an adoption, the system also gets the SSH host keys
// that the heads expect. The machine-id and the storage names stay, because data refers to them.
func Move(dir string, p plan.Plan, booted network.Interface, log *slog.Logger) (problems []problem.Problem, err error) {
	t, err := tree.Open(dir)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	problems, err = setnet(t, p, booted, log)
	if err != nil || p.Identity == nil || !p.Disks.Adopt || hasHostKeys(t, p) {
		return problems, err
	}
	return problems, writeHostKeys(t, p)
}
