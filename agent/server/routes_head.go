package server

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// StatusBackend describes the heads and the cluster.
type StatusBackend interface {
	// Self returns the status of the local head.
	Self(ctx context.Context) (api.HeadStatus, error)
	// Heads returns every head, as seen from the local head.
	Heads(ctx context.Context) ([]api.Head, error)
	// Status returns the state of the whole cluster.
	Status(ctx context.Context) (api.ClusterStatus, error)
	// States returns the present states of the nodes. Without names, States returns the states of all nodes.
	States(ctx context.Context, names []string) []state.NodeState
	// Machines returns the unknown machines that have sent DHCP requests to any head.
	Machines(ctx context.Context) []api.Machine
	// Progress returns the running downloads of nodes.
	Progress(ctx context.Context, nodes []string) map[string]state.Progress
}

// LifecycleBackend makes the local head a member of a cluster, and ends the membership.
type LifecycleBackend interface {
	// Init creates a cluster with the local head as the only member, and returns the admin credential.
	Init(ctx context.Context, settings inventory.Patch[inventory.ClusterSettings]) (api.InitReply, error)
	// Join makes the local head a member of the cluster of a remote head.
	Join(ctx context.Context, r api.JoinRequest) error
	// Leave drains the local head, removes the head from the cluster and deletes the identity of the head.
	Leave(ctx context.Context, by inventory.Asker, name string, r api.LeaveRequest, progress func(api.JobEvent)) error
	// Backup returns the state of the cluster with its secrets, without the images.
	Backup(ctx context.Context) ([]byte, error)
	// Restore creates a cluster on the local head from a backup.
	Restore(ctx context.Context, backup []byte) (api.RestoreReply, error)
	// Recover continues the cluster with the local head alone, after the loss of all remaining heads.
	Recover(ctx context.Context, by inventory.Asker) error
}

// AuthorityBackend issues tokens, certificates and credentials.
type AuthorityBackend interface {
	// Invite creates a join token.
	Invite(ctx context.Context, by inventory.Asker, r api.InviteRequest) (api.InviteReply, error)
	// Admit makes a head with a join token a member.
	Admit(ctx context.Context, r api.AdmitRequest) (api.AdmitReply, error)
	// IssueCredential creates a credential in PEM: CA, certificate and key.
	IssueCredential(ctx context.Context, by inventory.Asker, name string, r api.CredentialRequest) (string, error)
	// Rotate starts a rotation of the cluster's keys, unless a rotation is under way.
	Rotate(ctx context.Context, by inventory.Asker) (api.Rotation, error)
	// Rotation returns the progress of the last rotation.
	Rotation(ctx context.Context) (api.Rotation, error)
}

// HeadBackend changes, drains and removes heads.
type HeadBackend interface {
	// ChangeHead changes the weight of a head.
	ChangeHead(ctx context.Context, by inventory.Asker, name string, r api.HeadChange) error
	// Drain moves all duties of a head to other heads, and returns when the head can be stopped.
	Drain(ctx context.Context, by inventory.Asker, name string, r api.DrainRequest, progress func(api.JobEvent)) error
	// Undrain ends a drain.
	Undrain(ctx context.Context, by inventory.Asker, name string) error
	// Safe reports whether a head can be stopped now without harm.
	Safe(ctx context.Context, head string) (api.Safety, error)
	// RemoveHead removes a head from the cluster. Without force, RemoveHead returns an error if the cluster would
	// lose the quorum or the only copy of an image.
	RemoveHead(ctx context.Context, by inventory.Asker, name string, force bool) error
	// ReplaceHead removes a lost head and creates a join token for the new head.
	ReplaceHead(ctx context.Context, by inventory.Asker, name string, r api.ReplaceRequest) (api.InviteReply, error)
}

// forwarded is a command of a remote head. The library does not decode a raw body, which saves much memory.
type forwarded struct {
	RawBody json.RawMessage `contentType:"application/json"`
}

// raw is an output without JSON.
type raw struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

func (s *server) heads() {
	connectRoute(s)
	on(s, api.RoleReader, "GET", "/v1/heads", "List heads", func(ctx context.Context, _ *none) (*body[[]api.Head], error) {
		h, err := backend(ctx).Heads(ctx)
		return &body[[]api.Head]{h}, err
	})
	on(s, api.RoleReader, "GET", "/v1/head", "Show the state of the answering head", func(ctx context.Context, _ *none) (*body[api.HeadStatus], error) {
		h, err := backend(ctx).Self(ctx)
		return &body[api.HeadStatus]{h}, err
	})
	on(s, api.RoleReader, "GET", "/metrics", "Show the metrics of the answering head for Prometheus", func(ctx context.Context, _ *none) (*raw, error) {
		b, err := backend(ctx).Metrics(ctx)
		return &raw{"text/plain; version=0.0.4; charset=utf-8", b}, err
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/invite", "Create a join token", func(ctx context.Context, in *body[api.InviteRequest]) (*body[api.InviteReply], error) {
		r, err := backend(ctx).Invite(ctx, caller(ctx).Asker(), in.Body)
		return &body[api.InviteReply]{r}, err
	})
	on(s, api.RoleAdmin, "DELETE", "/v1/heads/{name}", "Remove a head permanently", func(ctx context.Context, in *struct {
		Name  string `path:"name"`
		Force bool   `query:"force" doc:"remove the head even if the cluster loses the quorum or the only copy of an image"`
	},
	) (*none, error) {
		return nil, backend(ctx).RemoveHead(ctx, caller(ctx).Asker(), in.Name, in.Force)
	})
	on(s, api.RoleAdmin, "PATCH", "/v1/heads/{name}", "Change a head", func(ctx context.Context, in *change[api.HeadChange]) (*none, error) {
		return nil, backend(ctx).ChangeHead(ctx, caller(ctx).Asker(), in.Name, in.Body)
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/{name}/replace", "Remove a lost head and create a join token for a new head", func(ctx context.Context, in *change[api.ReplaceRequest]) (*body[api.InviteReply], error) {
		r, err := backend(ctx).ReplaceHead(ctx, caller(ctx).Asker(), in.Name, in.Body)
		return &body[api.InviteReply]{r}, err
	})
	on(s, api.RoleAdmin, "POST", "/v1/heads/{name}/undrain", "Allow a drained head to run services again", func(ctx context.Context, in *named) (*none, error) {
		return nil, backend(ctx).Undrain(ctx, caller(ctx).Asker(), in.Name)
	})
	on(s, api.RoleReader, "GET", "/v1/heads/{name}/safe", "Check whether a head can be stopped", func(ctx context.Context, in *named) (*body[api.Safety], error) {
		r, err := backend(ctx).Safe(ctx, in.Name)
		return &body[api.Safety]{r}, err
	})
	on(s, api.RoleReader, "GET", "/v1/status", "Show the state of the cluster", func(ctx context.Context, _ *none) (*body[api.ClusterStatus], error) {
		return recently(ctx, "status", func() (api.ClusterStatus, error) { return backend(ctx).Status(ctx) })
	})
	on(s, api.RoleLocal, "GET", "/v1/backup", "Back up the cluster with all secrets, without the images", func(ctx context.Context, _ *none) (*raw, error) {
		reveal(ctx, true)
		b, err := backend(ctx).Backup(ctx)
		return &raw{"application/octet-stream", b}, err
	})
	on(s, api.RoleLocal, "POST", api.PathRestore, "Restore a cluster from a backup on this head", func(ctx context.Context, in *struct{ RawBody []byte }) (*body[api.RestoreReply], error) {
		r, err := backend(ctx).Restore(ctx, in.RawBody)
		return &body[api.RestoreReply]{r}, err
	})
	on(s, api.RoleLocal, "POST", "/v1/rotation", "Replace the keys of the cluster", func(ctx context.Context, _ *none) (*body[api.Rotation], error) {
		r, err := backend(ctx).Rotate(ctx, caller(ctx).Asker())
		return &body[api.Rotation]{r}, err
	})
	on(s, api.RoleLocal, "GET", "/v1/rotation", "Show the progress of the last replacement of the keys", func(ctx context.Context, _ *none) (*body[api.Rotation], error) {
		r, err := backend(ctx).Rotation(ctx)
		return &body[api.Rotation]{r}, err
	})
	on(s, api.RoleLocal, "GET", "/v1/recover", "Show how a recovery would change what the next boots of nodes erase", func(ctx context.Context, _ *none) (*body[[]string], error) {
		warnings, err := recoveryWarnings(ctx, backend(ctx))
		return &body[[]string]{warnings}, err
	})
	on(s, api.RoleLocal, "POST", "/v1/recover", "Continue with this head alone after the permanent loss of the other heads", func(ctx context.Context, _ *none) (*none, error) {
		return nil, backend(ctx).Recover(ctx, caller(ctx).Asker())
	})
	on(s, api.RoleLocal, "POST", "/v1/join", "Add this head to a cluster", func(ctx context.Context, in *body[api.JoinRequest]) (*none, error) {
		return nil, backend(ctx).Join(ctx, in.Body)
	})
	on(s, api.RoleNobody, "POST", api.PathAdmissions, "Request membership with a join token", func(ctx context.Context, in *body[api.AdmitRequest]) (*body[api.AdmitReply], error) {
		r, err := backend(ctx).Admit(ctx, in.Body)
		return &body[api.AdmitReply]{r}, err
	})
	on(s, api.RoleHead, "POST", api.PathCommands, "Apply a command received by a different head", func(ctx context.Context, in *forwarded) (*body[api.Applied], error) {
		r, err := backend(ctx).Forwarded(ctx, bytes.Clone(in.RawBody)) // the library reuses the buffer
		return &body[api.Applied]{r}, err
	})
	on(s, api.RoleHead, "GET", "/v1/commands/read-index", "Return the Raft index that a head must have applied for a current answer", func(ctx context.Context, _ *none) (*body[api.Fresh], error) {
		i, err := backend(ctx).ReadIndex(ctx)
		return &body[api.Fresh]{api.Fresh{Index: i}}, err
	})
}

func (s *server) switches() {
	s.nodePorts()
	on(s, api.RoleReader, "GET", "/v1/macs", "List the MAC addresses on the ports of the switches", func(ctx context.Context, _ *none) (*body[[]api.PortMAC], error) {
		r, err := backend(ctx).MACs(ctx)
		return &body[[]api.PortMAC]{r}, err
	})
	on(s, api.RoleHead, "GET", api.PathSwitchTables, "Return the tables of the switches that the head polls", func(ctx context.Context, _ *none) (*body[json.RawMessage], error) {
		r, err := backend(ctx).Tables(ctx)
		return &body[json.RawMessage]{r}, err
	})
}
