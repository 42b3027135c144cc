package status

import (
	"context"

	"github.com/clustervision/luna/api"
)

// Health returns the heads and the warnings about the heads: the part of Status that does not read the nodes.
func (r *Reporter) Health(ctx context.Context) (api.ClusterStatus, error) {
	heads, err := r.Heads(ctx)
	if err != nil {
		return api.ClusterStatus{}, err
	}
	s := api.ClusterStatus{Asked: r.mesh.Name, Heads: heads, Leader: r.mesh.Leader()}
	setWarnings(&s, r.headWarnings(s), fullPools(r.mesh.View()))
	return s, nil
}
