package cli

import (
	"context"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
)

// getValueSources requests all objects of each type. The number of requests does not depend on the
// number of nodes.
func getValueSources(ctx context.Context, s *session) (*view.ValueSources, error) {
	var t view.ValueSources
	var err error
	if t.Cluster, err = s.Cluster(ctx); err != nil {
		return nil, err
	}
	if t.OSImages, err = byName(func(o api.OSImage) string { return o.Name })(s.OSImages(ctx)); err != nil {
		return nil, err
	}
	if t.BMCSetups, err = byName(func(b api.BMCSetup) string { return b.Name })(s.BMCSetups(ctx, false)); err != nil {
		return nil, err
	}
	t.Groups, err = byName(func(g api.Group) string { return g.Name })(unlessDenied(func(secrets bool) ([]api.Group, error) { return s.Groups(ctx, secrets) }))
	return &t, err
}

func byName[T any](name func(T) string) func([]T, error) (map[string]T, error) {
	return func(list []T, err error) (map[string]T, error) {
		m := make(map[string]T, len(list))
		for _, o := range list {
			m[name(o)] = o
		}
		return m, err
	}
}

func printNodeOrigins(ctx context.Context, s *session, out *output, nodes []api.Node) error {
	t, err := getValueSources(ctx, s)
	if err != nil {
		return err
	}
	all := make([]view.Origins, len(nodes))
	for i, n := range nodes {
		all[i] = t.OfNode(n)
	}
	return printSelected(s, out, all, view.Origins.Table)
}

func printGroupOrigins(ctx context.Context, s *session, out *output, g api.Group) error {
	t, err := getValueSources(ctx, s)
	if err != nil {
		return err
	}
	o := t.OfGroup(g)
	return out.print(s.stdout(), o, o.Table)
}
