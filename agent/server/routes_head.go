package server

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/clustervision/luna/api"
)

// forwarded is a command of a remote head. The library does not decode a raw body, which saves much memory.
type forwarded struct {
	RawBody json.RawMessage `contentType:"application/json"`
}

// raw is an output without JSON.
type raw struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

func (s *Server) headRoutes() {
	on(s, api.RoleLocal, "POST", api.PathConnect, "Connect this head to the other heads after a change of addresses", func(ctx context.Context, in *body[api.ConnectRequest]) (*body[api.ConnectReply], error) {
		r, err := s.Lifecycle.ConnectHeads(ctx, in.Body)
		return &body[api.ConnectReply]{r}, err
	})
	on(s, api.RoleReader, "GET", "/v1/heads", "List heads", func(ctx context.Context, _ *none) (*body[[]api.Head], error) {
		h, err := s.Reporter.Heads(ctx)
		return &body[[]api.Head]{h}, err
	})
	on(s, api.RoleReader, "GET", "/v1/head", "Show the state of the answering head", func(context.Context, *none) (*body[api.HeadStatus], error) {
		return &body[api.HeadStatus]{s.Mesh.Status()}, nil
	})
	on(s, api.RoleReader, "GET", "/metrics", "Show the metrics of the answering head for Prometheus", func(ctx context.Context, _ *none) (*raw, error) {
		b, err := s.Metrics.Metrics(ctx)
		return &raw{"text/plain; version=0.0.4; charset=utf-8", b}, err
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/invite", "Create a join token", func(ctx context.Context, in *body[api.InviteRequest]) (*body[api.InviteReply], error) {
		r, err := s.Authority.Invite(ctx, caller(ctx).Asker(), in.Body)
		return &body[api.InviteReply]{r}, err
	})
	on(s, api.RoleAdmin, "DELETE", "/v1/heads/{name}", "Remove a head permanently", func(ctx context.Context, in *struct {
		Name  string `path:"name"`
		Force bool   `query:"force" doc:"remove the head even if the cluster loses the quorum or the only copy of an image"`
	},
	) (*none, error) {
		return nil, s.Manager.RemoveHead(ctx, caller(ctx).Asker(), in.Name, in.Force)
	})
	on(s, api.RoleAdmin, "PATCH", "/v1/heads/{name}", "Change a head", func(ctx context.Context, in *change[api.HeadChange]) (*none, error) {
		return nil, s.Manager.ChangeHead(ctx, caller(ctx).Asker(), in.Name, in.Body)
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/{name}/replace", "Remove a lost head and create a join token for a new head", func(ctx context.Context, in *change[api.ReplaceRequest]) (*body[api.InviteReply], error) {
		r, err := s.Manager.ReplaceHead(ctx, caller(ctx).Asker(), in.Name, in.Body)
		return &body[api.InviteReply]{r}, err
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/{name}/undrain", "Allow a drained head to run services again", func(ctx context.Context, in *named) (*none, error) {
		return nil, s.Manager.Undrain(ctx, caller(ctx).Asker(), in.Name)
	})
	on(s, api.RoleReader, "GET", "/v1/heads/{name}/safe", "Check whether a head can be stopped", func(ctx context.Context, in *named) (*body[api.Safety], error) {
		r, err := s.Manager.Safe(ctx, in.Name)
		return &body[api.Safety]{r}, err
	})
	on(s, api.RoleReader, "GET", "/v1/status", "Show the state of the cluster", func(ctx context.Context, _ *none) (*body[api.ClusterStatus], error) {
		return recently(ctx, s, "status", func() (api.ClusterStatus, error) { return s.status(ctx) })
	})
	on(s, api.RoleLocal, "GET", "/v1/backup", "Back up the cluster with all secrets, without the images", func(ctx context.Context, _ *none) (*raw, error) {
		reveal(ctx, true)
		b, err := s.Lifecycle.Backup(ctx)
		return &raw{"application/octet-stream", b}, err
	})
	on(s, api.RoleLocal, "POST", "/v1/rotation", "Replace the keys of the cluster", func(ctx context.Context, _ *none) (*body[api.Rotation], error) {
		r, err := s.Authority.Rotate(ctx, caller(ctx).Asker())
		return &body[api.Rotation]{r}, err
	})
	on(s, api.RoleLocal, "GET", "/v1/rotation", "Show the progress of the last replacement of the keys", func(ctx context.Context, _ *none) (*body[api.Rotation], error) {
		r, err := s.Authority.Rotation(ctx)
		return &body[api.Rotation]{r}, err
	})
	on(s, api.RoleLocal, "GET", "/v1/recover", "Show how a recovery would change what the next boots of nodes erase", func(ctx context.Context, _ *none) (*body[[]string], error) {
		warnings, err := s.recoveryWarnings(ctx)
		return &body[[]string]{warnings}, err
	})
	on(s, api.RoleLocal, "POST", "/v1/recover", "Continue with this head alone after the permanent loss of the other heads", func(ctx context.Context, _ *none) (*none, error) {
		return nil, s.Lifecycle.Recover(ctx, caller(ctx).Asker())
	})
	on(s, api.RoleNobody, "POST", api.PathAdmissions, "Request membership with a join token", func(ctx context.Context, in *body[api.AdmitRequest]) (*body[api.AdmitReply], error) {
		r, err := s.Authority.Admit(ctx, in.Body)
		return &body[api.AdmitReply]{r}, err
	})
	on(s, api.RoleHead, "POST", api.PathCommands, "Apply a command received by a different head", func(ctx context.Context, in *forwarded) (*body[api.Applied], error) {
		r, err := s.Mesh.Forwarded(ctx, bytes.Clone(in.RawBody)) // the library reuses the buffer
		return &body[api.Applied]{r}, err
	})
	on(s, api.RoleHead, "GET", "/v1/commands/read-index", "Return the Raft index that a head must have applied for a current answer", func(ctx context.Context, _ *none) (*body[api.Fresh], error) {
		i, err := s.Mesh.ReadIndex(ctx)
		return &body[api.Fresh]{api.Fresh{Index: i}}, err
	})
	job(s, api.RoleAdmin, "/v1/heads/{name}/drain", "Move all services of a head to other heads", s.Manager.Drain)
	job(s, api.RoleAdmin, "/v1/heads/{name}/leave", "Drain this head and remove it", s.Lifecycle.Leave)
}

// status returns the state of the cluster, with advice about the image directories on the local head.
func (s *Server) status(ctx context.Context) (api.ClusterStatus, error) {
	status, err := s.Reporter.Status(ctx)
	status.Advice = append(status.Advice, s.Preparer.MissingKernels(ctx)...)
	return status, err
}
