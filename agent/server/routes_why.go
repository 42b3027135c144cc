package server

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
)

func (s *Server) whyRoutes() {
	on(s, api.RoleReader, "GET", "/v1/why", "Explain the problems of nodes, unknown machines and heads", func(ctx context.Context, in *struct {
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; the whole cluster by default"`
		Notes bool   `query:"notes" doc:"also return hints about the selected nodes that are not problems"`
	},
	) ([]api.Finding, error) {
		if in.Names == "" {
			return recently(ctx, s, fmt.Sprint("why, notes ", in.Notes), func() ([]api.Finding, error) { return s.findingsOf(ctx, nil, in.Notes), nil })
		}
		names, err := s.selectNames(in.Names)
		if err != nil {
			return nil, err
		}
		return s.findingsOf(ctx, names, in.Notes), nil
	})
	on(s, api.RoleOperator, "GET", "/v1/doctor", "Check the networks of the heads with test packets", func(ctx context.Context, _ *none) (api.Checkup, error) {
		return s.Doctor.CheckNetworks(ctx), nil
	})
	on(s, api.RoleHead, "GET", api.PathNetworkTests, "Test the networks of the answering head", func(ctx context.Context, _ *none) (json.RawMessage, error) {
		return s.Doctor.TestNetworks(ctx)
	})
}

// findingsOf returns the findings that the caller may see.
func (s *Server) findingsOf(ctx context.Context, names []string, withNotes bool) []api.Finding {
	if !withNotes {
		ctx = finding.WithoutNotes(ctx)
	}
	findings := slices.DeleteFunc(s.Explainer.Why(ctx, names), func(f api.Finding) bool { return f.Note && !withNotes })
	if caller(ctx).Role < api.RoleOperator {
		for i := range findings {
			findings[i].Output = nil
		}
	}
	return findings
}
