package api

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// StatusBackend describes the heads and the cluster.
type StatusBackend interface {
	// Self returns the status of the local head.
	Self(ctx context.Context) (HeadStatus, error)
	// Heads returns every head, as seen from the local head.
	Heads(ctx context.Context) ([]Head, error)
	// Status returns the state of the whole cluster.
	Status(ctx context.Context) (ClusterStatus, error)
	// States returns the present states of the nodes. Without names, States returns the states of all nodes.
	States(ctx context.Context, names []string) []state.NodeState
	// Machines returns the unknown machines that have sent DHCP requests to any head.
	Machines(ctx context.Context) []Machine
	// Progress returns the running downloads of nodes.
	Progress(ctx context.Context, nodes []string) map[string]state.Progress
}

// LifecycleBackend makes the local head a member of a cluster, and ends the membership.
type LifecycleBackend interface {
	// Init creates a cluster with the local head as the only member, and returns the admin credential.
	Init(ctx context.Context, settings inventory.Patch[inventory.ClusterSettings]) (InitReply, error)
	// Join makes the local head a member of the cluster of a remote head.
	Join(ctx context.Context, r JoinRequest) error
	// Leave drains the local head, removes the head from the cluster and deletes the identity of the head.
	Leave(ctx context.Context, by inventory.Asker, name string, r LeaveRequest, progress func(JobEvent)) error
	// Backup returns the state of the cluster with its secrets, without the images.
	Backup(ctx context.Context) ([]byte, error)
	// Restore creates a cluster on the local head from a backup.
	Restore(ctx context.Context, backup []byte) (RestoreReply, error)
	// Recover continues the cluster with the local head alone, after the loss of all remaining heads.
	Recover(ctx context.Context, by inventory.Asker) error
}

// AuthorityBackend issues tokens, certificates and credentials.
type AuthorityBackend interface {
	// Invite creates a join token.
	Invite(ctx context.Context, by inventory.Asker, r InviteRequest) (InviteReply, error)
	// Admit makes a head with a join token a member.
	Admit(ctx context.Context, r AdmitRequest) (AdmitReply, error)
	// IssueCredential creates a credential in PEM: CA, certificate and key.
	IssueCredential(ctx context.Context, by inventory.Asker, name string, r CredentialRequest) (string, error)
	// Rotate starts a rotation of the cluster's keys, unless a rotation is under way.
	Rotate(ctx context.Context, by inventory.Asker) (Rotation, error)
	// Rotation returns the progress of the last rotation.
	Rotation(ctx context.Context) (Rotation, error)
}

// HeadBackend changes, drains and removes heads.
type HeadBackend interface {
	// ChangeHead changes the weight of a head.
	ChangeHead(ctx context.Context, by inventory.Asker, name string, r HeadChange) error
	// Drain moves all duties of a head to other heads, and returns when the head can be stopped.
	Drain(ctx context.Context, by inventory.Asker, name string, r DrainRequest, progress func(JobEvent)) error
	// Undrain ends a drain.
	Undrain(ctx context.Context, by inventory.Asker, name string) error
	// Safe reports whether a head can be stopped now without harm.
	Safe(ctx context.Context, head string) (Safety, error)
	// RemoveHead removes a head from the cluster. Without force, RemoveHead returns an error if the cluster would
	// lose the quorum or the only copy of an image.
	RemoveHead(ctx context.Context, by inventory.Asker, name string, force bool) error
	// ReplaceHead removes a lost head and creates a join token for the new head.
	ReplaceHead(ctx context.Context, by inventory.Asker, name string, r ReplaceRequest) (InviteReply, error)
}

// Fresh is the answer of the leader to ReadIndex: a head with the Raft log applied up to Index has the newest
// state.
type Fresh struct {
	Index uint64 `json:"index"`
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
	on(s, RoleReader, "GET", "/v1/heads", "List heads", func(ctx context.Context, _ *none) (*body[[]Head], error) {
		h, err := backend(ctx).Heads(ctx)
		return &body[[]Head]{h}, err
	})
	on(s, RoleReader, "GET", "/v1/head", "Show the state of the answering head", func(ctx context.Context, _ *none) (*body[HeadStatus], error) {
		h, err := backend(ctx).Self(ctx)
		return &body[HeadStatus]{h}, err
	})
	on(s, RoleReader, "GET", "/metrics", "Show the metrics of the answering head for Prometheus", func(ctx context.Context, _ *none) (*raw, error) {
		b, err := backend(ctx).Metrics(ctx)
		return &raw{"text/plain; version=0.0.4; charset=utf-8", b}, err
	})
	on(s, RoleAdmin, "POST", "/v1/heads/invite", "Create a join token", func(ctx context.Context, in *body[InviteRequest]) (*body[InviteReply], error) {
		r, err := backend(ctx).Invite(ctx, caller(ctx).asker(), in.Body)
		return &body[InviteReply]{r}, err
	})
	on(s, RoleAdmin, "DELETE", "/v1/heads/{name}", "Remove a head permanently", func(ctx context.Context, in *struct {
		Name  string `path:"name"`
		Force bool   `query:"force" doc:"remove the head even if the cluster loses the quorum or the only copy of an image"`
	},
	) (*none, error) {
		return nil, backend(ctx).RemoveHead(ctx, caller(ctx).asker(), in.Name, in.Force)
	})
	on(s, RoleAdmin, "PATCH", "/v1/heads/{name}", "Change a head", func(ctx context.Context, in *change[HeadChange]) (*none, error) {
		return nil, backend(ctx).ChangeHead(ctx, caller(ctx).asker(), in.Name, in.Body)
	})
	on(s, RoleAdmin, "POST", "/v1/heads/{name}/replace", "Remove a lost head and create a join token for a new head", func(ctx context.Context, in *change[ReplaceRequest]) (*body[InviteReply], error) {
		r, err := backend(ctx).ReplaceHead(ctx, caller(ctx).asker(), in.Name, in.Body)
		return &body[InviteReply]{r}, err
	})
	on(s, RoleAdmin, "POST", "/v1/heads/{name}/undrain", "Allow a drained head to run services again", func(ctx context.Context, in *named) (*none, error) {
		return nil, backend(ctx).Undrain(ctx, caller(ctx).asker(), in.Name)
	})
	on(s, RoleReader, "GET", "/v1/heads/{name}/safe", "Check whether a head can be stopped", func(ctx context.Context, in *named) (*body[Safety], error) {
		r, err := backend(ctx).Safe(ctx, in.Name)
		return &body[Safety]{r}, err
	})
	on(s, RoleReader, "GET", "/v1/status", "Show the state of the cluster", func(ctx context.Context, _ *none) (*body[ClusterStatus], error) {
		return recently(ctx, "status", func() (ClusterStatus, error) { return backend(ctx).Status(ctx) })
	})
	on(s, RoleLocal, "GET", "/v1/backup", "Back up the cluster with all secrets, without the images", func(ctx context.Context, _ *none) (*raw, error) {
		reveal(ctx, true)
		b, err := backend(ctx).Backup(ctx)
		return &raw{"application/octet-stream", b}, err
	})
	on(s, RoleLocal, "POST", restore, "Restore a cluster from a backup on this head", func(ctx context.Context, in *struct{ RawBody []byte }) (*body[RestoreReply], error) {
		r, err := backend(ctx).Restore(ctx, in.RawBody)
		return &body[RestoreReply]{r}, err
	})
	on(s, RoleLocal, "POST", "/v1/rotation", "Replace the keys of the cluster", func(ctx context.Context, _ *none) (*body[Rotation], error) {
		r, err := backend(ctx).Rotate(ctx, caller(ctx).asker())
		return &body[Rotation]{r}, err
	})
	on(s, RoleLocal, "GET", "/v1/rotation", "Show the progress of the last replacement of the keys", func(ctx context.Context, _ *none) (*body[Rotation], error) {
		r, err := backend(ctx).Rotation(ctx)
		return &body[Rotation]{r}, err
	})
	on(s, RoleLocal, "GET", "/v1/recover", "Show how a recovery would change what the next boots of nodes erase", func(ctx context.Context, _ *none) (*body[[]string], error) {
		warnings, err := recoveryWarnings(ctx, backend(ctx))
		return &body[[]string]{warnings}, err
	})
	on(s, RoleLocal, "POST", "/v1/recover", "Continue with this head alone after the permanent loss of the other heads", func(ctx context.Context, _ *none) (*none, error) {
		return nil, backend(ctx).Recover(ctx, caller(ctx).asker())
	})
	on(s, RoleLocal, "POST", "/v1/join", "Add this head to a cluster", func(ctx context.Context, in *body[JoinRequest]) (*none, error) {
		return nil, backend(ctx).Join(ctx, in.Body)
	})
	on(s, RoleNobody, "POST", admissions, "Request membership with a join token", func(ctx context.Context, in *body[AdmitRequest]) (*body[AdmitReply], error) {
		r, err := backend(ctx).Admit(ctx, in.Body)
		return &body[AdmitReply]{r}, err
	})
	on(s, RoleHead, "POST", commands, "Apply a command received by a different head", func(ctx context.Context, in *forwarded) (*body[Applied], error) {
		r, err := backend(ctx).Forwarded(ctx, bytes.Clone(in.RawBody)) // the library reuses the buffer
		return &body[Applied]{r}, err
	})
	on(s, RoleHead, "GET", "/v1/commands/read-index", "Return the Raft index that a head must have applied for a current answer", func(ctx context.Context, _ *none) (*body[Fresh], error) {
		i, err := backend(ctx).ReadIndex(ctx)
		return &body[Fresh]{Fresh{i}}, err
	})
}

func (s *server) switches() {
	s.nodePorts()
	on(s, RoleReader, "GET", "/v1/macs", "List the MAC addresses on the ports of the switches", func(ctx context.Context, _ *none) (*body[[]PortMAC], error) {
		r, err := backend(ctx).MACs(ctx)
		return &body[[]PortMAC]{r}, err
	})
	on(s, RoleHead, "GET", switchTables, "Return the tables of the switches that the head polls", func(ctx context.Context, _ *none) (*body[json.RawMessage], error) {
		r, err := backend(ctx).Tables(ctx)
		return &body[json.RawMessage]{r}, err
	})
}
