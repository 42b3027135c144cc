package api

import (
	"context"
	"net/url"
)

// DiagnosisBackend explains the problems of nodes.
type DiagnosisBackend interface {
	// Why returns the problems of the named nodes with their probable causes, the worst problem first. Nil selects the whole
	// cluster, with unknown machines and heads.
	Why(ctx context.Context, nodes []string) []Finding
}

func (s *server) why() {
	on(s, RoleReader, "GET", "/v1/why", "Explain the problems of nodes, unknown machines and heads", func(ctx context.Context, in *struct {
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; the whole cluster by default"`
	},
	) (*body[[]Finding], error) {
		var names []string
		if in.Names != "" {
			nodes, err := selectNodes(s.b.View(), "", in.Names)
			if err != nil {
				return nil, err
			}
			names = make([]string, len(nodes))
			for i, n := range nodes {
				names[i] = n.Name
			}
		}
		findings := s.b.Why(ctx, names)
		if caller(ctx).Role < RoleOperator {
			for i := range findings {
				findings[i].Output = nil
			}
		}
		return &body[[]Finding]{findings}, nil
	})
}

// Why returns the problems of the selected nodes with their probable causes, the worst problem first. An empty selection means
// the whole cluster.
func (c *Client) Why(ctx context.Context, names string) ([]Finding, error) {
	return fetch[[]Finding](ctx, c, "GET", "/v1/why?names="+url.QueryEscape(names), nil)
}
