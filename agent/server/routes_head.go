package server

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/clustervision/luna/agent/images"
	"github.com/clustervision/luna/api"
)

// forwarded is a command of a remote head. The library does not decode a raw body, which saves much memory.
type forwarded struct {
	Term    uint64          `header:"Luna-Term"`
	RawBody json.RawMessage `contentType:"application/json"`
}

func (s *Server) headRoutes() {
	on(s, api.RoleLocal, "POST", api.PathConnect, "Connect this head to the other heads after a change of addresses", func(ctx context.Context, in *body[api.ConnectRequest]) (api.ConnectReply, error) {
		return s.Lifecycle.ConnectHeads(ctx, in.Body)
	})
	on(s, api.RoleReader, "GET", "/v1/heads", "List heads", func(ctx context.Context, _ *none) ([]api.Head, error) {
		return s.Reporter.Heads(ctx)
	})
	on(s, api.RoleReader, "GET", "/v1/head", "Show the state of the answering head", func(context.Context, *none) (api.HeadStatus, error) {
		return s.Mesh.Status(), nil
	})
	register(s, api.RoleReader, "GET", "/metrics", "Show the metrics of the answering head for Prometheus", func(ctx context.Context, _ *none) (*raw, error) {
		b, err := s.Metrics.Metrics(ctx)
		return &raw{"text/plain; version=0.0.4; charset=utf-8", b}, err
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/invite", "Create a join token", func(ctx context.Context, in *body[api.InviteRequest]) (api.InviteReply, error) {
		return s.Authority.Invite(ctx, caller(ctx).Asker(), in.Body)
	})
	register(s, api.RoleAdmin, "DELETE", "/v1/heads/{name}", "Remove a head permanently", func(ctx context.Context, in *struct {
		Name  string `path:"name"`
		Force bool   `query:"force" doc:"remove the head even if the cluster loses the quorum or the only copy of an image"`
	},
	) (*none, error) {
		return nil, s.Manager.RemoveHead(ctx, caller(ctx).Asker(), in.Name, in.Force)
	})
	register(s, api.RoleAdmin, "PATCH", "/v1/heads/{name}", "Change a head", func(ctx context.Context, in *change[api.HeadChange]) (*none, error) {
		return nil, s.Manager.ChangeHead(ctx, caller(ctx).Asker(), in.Name, in.Body)
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/{name}/replace", "Remove a lost head and create a join token for a new head", func(ctx context.Context, in *change[api.ReplaceRequest]) (api.InviteReply, error) {
		return s.Manager.ReplaceHead(ctx, caller(ctx).Asker(), in.Name, in.Body)
	})
	register(s, api.RoleAdmin, "POST", "/v1/heads/{name}/undrain", "Allow a drained head to run services again", func(ctx context.Context, in *named) (*none, error) {
		return nil, s.Manager.Undrain(ctx, caller(ctx).Asker(), in.Name)
	})
	on(s, api.RoleReader, "GET", "/v1/heads/{name}/safe", "Check whether a head can be stopped", func(ctx context.Context, in *named) (api.Safety, error) {
		return s.Manager.Safe(ctx, in.Name)
	})
	on(s, api.RoleReader, "GET", "/v1/status", "Show the state of the cluster", func(ctx context.Context, _ *none) (api.ClusterStatus, error) {
		return recently(ctx, s, "status", func() (api.ClusterStatus, error) { return s.status(ctx) })
	})
	register(s, api.RoleLocal, "GET", "/v1/backup", "Back up the cluster with all secrets, without the images", func(ctx context.Context, _ *none) (*raw, error) {
		reveal(ctx, true)
		b, err := s.Lifecycle.Backup(ctx)
		return &raw{"application/octet-stream", b}, err
	})
	on(s, api.RoleLocal, "POST", "/v1/rotation", "Replace the keys of the cluster", func(ctx context.Context, _ *none) (api.Rotation, error) {
		return s.Authority.Rotate(ctx, caller(ctx).Asker())
	})
	on(s, api.RoleLocal, "GET", "/v1/rotation", "Show the progress of the last replacement of the keys", func(ctx context.Context, _ *none) (api.Rotation, error) {
		return s.Authority.Rotation(ctx)
	})
	on(s, api.RoleLocal, "GET", "/v1/recover", "Show how a recovery would change what the next boots of nodes erase", func(ctx context.Context, _ *none) ([]string, error) {
		return s.recoveryWarnings(ctx)
	})
	register(s, api.RoleLocal, "POST", "/v1/recover", "Continue with this head alone after the permanent loss of the other heads", func(ctx context.Context, _ *none) (*none, error) {
		return nil, s.Lifecycle.Recover(ctx, caller(ctx).Asker())
	})
	on(s, api.RoleNobody, "POST", api.PathAdmissions, "Request membership with a join token", func(ctx context.Context, in *body[api.AdmitRequest]) (api.AdmitReply, error) {
		return s.Authority.Admit(ctx, in.Body)
	})
	on(s, api.RoleHead, "POST", api.PathCommands, "Apply a command received by a different head", func(ctx context.Context, in *forwarded) (api.Applied, error) {
		return s.Mesh.Forwarded(ctx, in.Term, bytes.Clone(in.RawBody)) // the library reuses the buffer
	})
	on(s, api.RoleHead, "GET", "/v1/commands/read-index", "Return the Raft index that a head must have applied for a current answer", func(ctx context.Context, _ *none) (api.Fresh, error) {
		i, err := s.Mesh.ReadIndex(ctx)
		return api.Fresh{Index: i}, err
	})
	job(s, api.RoleAdmin, "/v1/heads/{name}/drain", "Move all services of a head to other heads", s.Manager.Drain)
	job(s, api.RoleAdmin, "/v1/heads/{name}/leave", "Drain this head and remove it", s.Lifecycle.Leave)
}

// status returns the state of the cluster, with advice about kernels. It includes the image directories on the local head.
func (s *Server) status(ctx context.Context) (api.ClusterStatus, error) {
	status, err := s.Reporter.Status(ctx)
	status.Advice = append(status.Advice, s.Preparer.MissingKernels(ctx)...)
	status.Advice = append(status.Advice, images.UnusedKernels(s.Mesh.View())...)
	return status, err
}
