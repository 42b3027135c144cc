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
func (s *Server) checksFor(ctx context.Context, by api.Caller) checks.Head {
	return checks.Head{
		Kernels: prepare.KernelNotices,
		Ports:   s.Switches.PortNotices,
		Role:    netbootNeedsAdmin(by),
		Absent:  func() []string { return s.absentHeads(ctx) },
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
func (s *Server) absentHeads(ctx context.Context) (names []string) {
	heads, _ := s.Reporter.Heads(ctx) // a missing warning must not stop the change
	for _, h := range heads {
		if h.State != "alive" && !h.Witness {
			names = append(names, h.Name)
		}
	}
	return names
}
