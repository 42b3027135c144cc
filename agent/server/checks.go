package server

import (
	"context"

	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/inventory"
)

// checksFor returns the checks of the local head for the commands of a caller.
func checksFor(ctx context.Context, b Backend, by api.Caller) checks.Head {
	return checks.Head{
		Kernels: prepare.KernelNotices,
		Ports:   b.PortNotices,
		Role:    netbootNeedsAdmin(by),
		Absent:  func() []string { return absentHeads(ctx, b) },
	}
}

// netbootNeedsAdmin returns a check that lets only administrators end the localboot of a node with a netboot entry.
func netbootNeedsAdmin(by api.Caller) checks.Check {
	return func(_ inventory.Command, before, after *inventory.Inventory) ([]string, error) {
		if by.Role >= api.RoleAdmin || !erasure.EnablesNetboot(before, after) {
			return nil, nil
		}
		refusal := denied(by, api.RoleAdmin)
		refusal.Text = "without localboot, a node would start its netboot entry. " + refusal.Text
		return nil, refusal
	}
}

// absentHeads returns the heads that miss a change although they can serve nodes.
func absentHeads(ctx context.Context, b StatusBackend) (names []string) {
	heads, _ := b.Heads(ctx) // a missing warning must not stop the change
	for _, h := range heads {
		if h.State != "alive" && !h.Witness {
			names = append(names, h.Name)
		}
	}
	return names
}
