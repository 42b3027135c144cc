package server

import (
	"context"
	"net/http"
	"sync"

	"github.com/clustervision/luna/agent/membership"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// UnjoinedHandler returns the API of a head that belongs to no cluster.
func (s *Server) UnjoinedHandler() http.Handler {
	s.newAPI()
	s.lifecycleRoutes()
	on(s, api.RoleReader, "GET", "/v1/head", "Show the state of the answering head", func(context.Context, *none) (api.HeadStatus, error) {
		return api.HeadStatus{
			Name: s.Config.Name, Version: s.Config.Version, Format: inventory.FormatVersion,
			Warnings: []string{}, Progress: map[string]state.Progress{}, Booting: []string{}, Voters: []string{},
		}, nil
	})
	own := s.handler()
	// The description lists the routes of a member, whose registration is expensive.
	description := sync.OnceValue((&Server{Config: s.Config, Identify: s.Identify}).Handler)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method + " " + r.URL.Path {
		case "GET /v1/head", "POST /v1/cluster", "POST /v1/join", "POST " + api.PathRestore:
			own.ServeHTTP(w, r)
		case "GET /v1/openapi.yaml", "GET /v1/openapi.json":
			description().ServeHTTP(w, r)
		default:
			writeError(w, membership.ErrUnjoined())
		}
	})
}

// lifecycleRoutes registers the operations that make the local head a member.
func (s *Server) lifecycleRoutes() {
	on(s, api.RoleLocal, "POST", "/v1/cluster", "Create a cluster with this head as the first member", func(ctx context.Context, in *clusterInput) (api.InitReply, error) {
		p, err := readPatch[inventory.ClusterSettings]("cluster", "general", in.RawBody)
		if err != nil {
			return api.InitReply{}, err
		}
		return s.Lifecycle.Init(ctx, p)
	})
	register(s, api.RoleLocal, "POST", "/v1/join", "Add this head to a cluster", func(ctx context.Context, in *body[api.JoinRequest]) (*none, error) {
		return nil, s.Lifecycle.Join(ctx, in.Body)
	})
	on(s, api.RoleLocal, "POST", api.PathRestore, "Restore a cluster from a backup on this head", func(ctx context.Context, in *struct{ RawBody []byte }) (api.RestoreReply, error) {
		return s.Lifecycle.Restore(ctx, in.RawBody)
	})
}
