package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
	"github.com/clustervision/luna/node/state"
)

// SocketBase is the Base of a client with a connection to the local socket.
const SocketBase = "http://luna"

// Client sends requests to a head. Every error is an *inventory.Error. An error of the head is returned unchanged.
// The kind is KindUnavailable if the request did not reach the head, and KindUnknown if a change may have reached
// the head and no answer came.
type Client struct {
	// HTTP sends the requests, with the client certificate or through the socket.
	HTTP *http.Client
	// Base is "https://host:7051", or [SocketBase].
	Base string
	// DryRun asks the head to describe each change without making the change.
	DryRun bool
	// Local asks the head for the local state, even if the state is stale: see [ReadHeader].
	Local bool
	// Term, if not 0, is the term of Raft in which the head must lead to accept a forwarded command.
	Term uint64
	// Stale, if not nil, is called with the reason if an answer may be stale.
	Stale func(reason string)
	// Wrote, if not nil, is called with the answer to each change.
	Wrote func(Written)
}

// do sends in as JSON and decodes the answer into out. Both may be nil.
func (c *Client) do(ctx context.Context, method, path string, in, out any) error {
	resp, err := c.send(ctx, method, path, in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if out == nil || resp.StatusCode == http.StatusNoContent {
		_, _ = io.Copy(io.Discard, resp.Body)
		return nil
	}
	answer, err := readAnswer(resp.Body)
	if err == nil {
		err = json.Unmarshal(answer, out)
	}
	if err != nil {
		return inventory.Errorf(inventory.KindUnavailable, "", "", "the answer of %s broke off: %v", c.Base, err)
	}
	if w, ok := out.(*Written); ok && c.Wrote != nil {
		c.Wrote(*w)
	}
	return nil
}

func (c *Client) send(ctx context.Context, method, path string, in any) (*http.Response, error) {
	req, err := c.request(ctx, method, path, in)
	if err != nil {
		return nil, err
	}
	return c.exchange(req)
}

// request returns a request with in as JSON.
func (c *Client) request(ctx context.Context, method, path string, in any) (*http.Request, error) {
	var content io.Reader
	kind := "application/json"
	if b, ok := in.([]byte); ok {
		content, kind = bytes.NewReader(b), "application/octet-stream"
	} else if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", method, path, err)
		}
		content = bytes.NewReader(b)
	}
	if c.DryRun && method != http.MethodGet {
		sep := "?"
		if strings.Contains(path, "?") {
			sep = "&"
		}
		path += sep + DryRunParameter + "=true"
	}
	req, err := http.NewRequestWithContext(ctx, method, c.Base+path, content)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, path, err)
	}
	if in != nil {
		req.Header.Set("Content-Type", kind)
	}
	req.Header.Set(FormatHeader, strconv.Itoa(inventory.FormatVersion))
	if c.Local {
		req.Header.Set(ReadHeader, ReadLocal)
	}
	if c.Term != 0 {
		req.Header.Set("Luna-Term", strconv.FormatUint(c.Term, 10))
	}
	return req, nil
}

// exchange sends a request, and returns the answer or the error of the head.
func (c *Client) exchange(req *http.Request) (*http.Response, error) {
	kindOfFailure := inventory.KindUnavailable
	req = req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		if req.Method != http.MethodGet {
			kindOfFailure = inventory.KindUnknown // the request may reach the head from now on
		}
	}}))
	resp, err := c.HTTP.Do(req)
	if err != nil {
		if refused, ok := errors.AsType[*inventory.Error](err); ok {
			return nil, refused // an error of the transport, with a better description
		}
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err
		}
		at := " at " + c.Base
		if c.Base == SocketBase {
			at = ""
		}
		return nil, inventory.Errorf(kindOfFailure, "", "", "cannot reach the luna agent%s: %v", at, err)
	}
	if why := resp.Header.Get(StaleHeader); why != "" && c.Stale != nil {
		c.Stale(why)
	}
	if resp.StatusCode >= 300 {
		defer resp.Body.Close()
		return nil, readError(resp)
	}
	return resp, nil
}

// readError returns the error in an answer.
func readError(resp *http.Response) error {
	b, err := bounded.ReadAll(resp.Body, 1<<20)
	if errors.Is(err, bounded.ErrTooLong) {
		b = []byte(err.Error())
	}
	var e inventory.Error
	if json.Unmarshal(b, &e) == nil && e.Kind != "" {
		return &e
	}
	if resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusMethodNotAllowed {
		// The head has no route for the request: an error of the handler has a kind.
		return inventory.Errorf(inventory.KindNotFound, "", "", "the release of Luna on the head does not support this request: upgrade luna on all heads")
	}
	return inventory.Errorf(inventory.KindInternal, "", "", "unexpected answer %s: %s", resp.Status, bytes.TrimSpace(b))
}

func fetch[T any](ctx context.Context, c *Client, method, path string, in any) (T, error) {
	var out T
	err := c.do(ctx, method, path, in, &out)
	return out, err
}

func p(format string, names ...string) string {
	args := make([]any, len(names))
	for i, n := range names {
		args[i] = url.PathEscape(n)
	}
	return fmt.Sprintf(format, args...)
}

// Cluster shows the cluster.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	return fetch[Cluster](ctx, c, "GET", "/v1/cluster", nil)
}

// Init creates a cluster with the head behind the client as the only member.
func (c *Client) Init(ctx context.Context, settings map[string]any) (InitReply, error) {
	return fetch[InitReply](ctx, c, "POST", "/v1/cluster", settings)
}

// Credentials lists the accepted credentials.
func (c *Client) Credentials(ctx context.Context) ([]Credential, error) {
	return fetch[[]Credential](ctx, c, "GET", "/v1/credentials", nil)
}

// IssueCredential issues a credential with the name, and returns the credential in PEM.
func (c *Client) IssueCredential(ctx context.Context, name string, r CredentialRequest) (string, error) {
	role := ""
	if r.Role != "" {
		role = "&role=" + url.QueryEscape(r.Role)
	}
	return fetch[string](ctx, c, "POST", p("/v1/credentials/%s", name)+fmt.Sprintf("?days=%d", r.Days)+role, nil)
}

// RevokeCredential revokes all credentials with the name.
func (c *Client) RevokeCredential(ctx context.Context, name string) (Written, error) {
	return fetch[Written](ctx, c, "DELETE", p("/v1/credentials/%s", name), nil)
}

// Rotate starts a rotation of the cluster's keys, and returns the progress. If a rotation is under way, Rotate only
// returns the progress.
func (c *Client) Rotate(ctx context.Context) (Rotation, error) {
	return fetch[Rotation](ctx, c, "POST", "/v1/rotation", nil)
}

// Rotation returns the progress of the last rotation of the keys.
func (c *Client) Rotation(ctx context.Context) (Rotation, error) {
	return fetch[Rotation](ctx, c, "GET", "/v1/rotation", nil)
}

func list[T any](ctx context.Context, c *Client, object string, secrets bool) ([]T, error) {
	return fetch[[]T](ctx, c, "GET", fmt.Sprintf("/v1/%s?secrets=%t", inventory.SectionOf(object), secrets), nil)
}

func show[T any](ctx context.Context, c *Client, object, name string, secrets bool) (T, error) {
	return fetch[T](ctx, c, "GET", p("/v1/"+inventory.SectionOf(object)+"/%s", name)+fmt.Sprintf("?secrets=%t", secrets), nil)
}

// Networks lists the networks.
func (c *Client) Networks(ctx context.Context) ([]Network, error) {
	return list[Network](ctx, c, "network", false)
}

// Network returns a network.
func (c *Client) Network(ctx context.Context, name string) (Network, error) {
	return show[Network](ctx, c, "network", name, false)
}

// OSImages lists the osimages.
func (c *Client) OSImages(ctx context.Context) ([]OSImage, error) {
	return list[OSImage](ctx, c, "osimage", false)
}

// OSImage returns an osimage.
func (c *Client) OSImage(ctx context.Context, name string) (OSImage, error) {
	return show[OSImage](ctx, c, "osimage", name, false)
}

// Groups lists the groups. With secrets, the answer contains the scripts.
func (c *Client) Groups(ctx context.Context, secrets bool) ([]Group, error) {
	return list[Group](ctx, c, "group", secrets)
}

// Group returns a group. With secrets, the answer contains the scripts.
func (c *Client) Group(ctx context.Context, name string, secrets bool) (Group, error) {
	return show[Group](ctx, c, "group", name, secrets)
}

// BMCSetups lists the bmcsetups. With secrets, the answer contains the passwords.
func (c *Client) BMCSetups(ctx context.Context, secrets bool) ([]BMCSetup, error) {
	return list[BMCSetup](ctx, c, "bmcsetup", secrets)
}

// BMCSetup returns a bmcsetup. With secrets, the answer contains the password.
func (c *Client) BMCSetup(ctx context.Context, name string, secrets bool) (BMCSetup, error) {
	return show[BMCSetup](ctx, c, "bmcsetup", name, secrets)
}

// Switches lists the switches. With secrets, the answer contains the SNMP communities.
func (c *Client) Switches(ctx context.Context, secrets bool) ([]Switch, error) {
	return list[Switch](ctx, c, "switch", secrets)
}

// MACs lists the MAC addresses on the ports of the switches.
func (c *Client) MACs(ctx context.Context) ([]PortMAC, error) {
	return fetch[[]PortMAC](ctx, c, "GET", "/v1/macs", nil)
}

// SwitchTables returns the tables of the switches that a remote head polls.
func (c *Client) SwitchTables(ctx context.Context) (json.RawMessage, error) {
	return fetch[json.RawMessage](ctx, c, "GET", PathSwitchTables, nil)
}

// OtherDevs lists the otherdevs.
func (c *Client) OtherDevs(ctx context.Context) ([]OtherDev, error) {
	return list[OtherDev](ctx, c, "otherdev", false)
}

// Edit contains the options of a change.
type Edit struct {
	Increment bool // give each further object the next address
	Force     bool // for reservedips-: take the address from a node
}

func (e Edit) query() string { return fmt.Sprintf("?increment=%t&force=%t", e.Increment, e.Force) }

// Add adds the objects of a hostlist. The keys of fields are the field names of documents. A node without a name
// gets an automatic name.
func (c *Client) Add(ctx context.Context, object, names string, fields map[string]any, e Edit) (Written, error) {
	path := "/v1/" + inventory.SectionOf(object)
	if names != "" {
		path += p("/%s", names) + e.query()
	}
	return fetch[Written](ctx, c, "POST", path, fields)
}

// Change changes fields of the cluster, or of the objects of a hostlist. Nodes can also be selected by group and
// tag.
func (c *Client) Change(ctx context.Context, object, names string, fields map[string]any, e Edit) (Written, error) {
	if object == "cluster" {
		return fetch[Written](ctx, c, "PATCH", "/v1/cluster", fields)
	}
	return fetch[Written](ctx, c, "PATCH", "/v1/"+inventory.SectionOf(object)+p("/%s", names)+e.query(), fields)
}

// Delete deletes the objects of a hostlist. Nodes can also be selected by group and tag.
func (c *Client) Delete(ctx context.Context, object, names string) (Written, error) {
	return fetch[Written](ctx, c, "DELETE", "/v1/"+inventory.SectionOf(object)+p("/%s", names), nil)
}

// Rename changes the name of an object.
func (c *Client) Rename(ctx context.Context, r inventory.Rename) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/rename", r)
}

// DeleteCluster deletes the cluster. Without force, DeleteCluster returns an error if objects exist. The heads stay
// members.
func (c *Client) DeleteCluster(ctx context.Context, force bool) (Written, error) {
	return fetch[Written](ctx, c, "DELETE", fmt.Sprintf("/v1/cluster?force=%t", force), nil)
}

// Nodes lists the nodes of a group, or all nodes if group is empty.
func (c *Client) Nodes(ctx context.Context, group string) ([]Node, error) {
	return fetch[[]Node](ctx, c, "GET", "/v1/nodes?group="+url.QueryEscape(group), nil)
}

// NodesNamed lists the nodes of a selection: a hostlist, @tag or %group.
func (c *Client) NodesNamed(ctx context.Context, names string) ([]Node, error) {
	return fetch[[]Node](ctx, c, "GET", "/v1/nodes?names="+url.QueryEscape(names), nil)
}

// Node returns a node with the history of its boots.
func (c *Client) Node(ctx context.Context, name string) (Node, error) {
	return fetch[Node](ctx, c, "GET", p("/v1/nodes/%s", name), nil)
}

// States returns the present states of the nodes in a selection. An empty selection means all nodes.
func (c *Client) States(ctx context.Context, names string) ([]state.NodeState, error) {
	return fetch[[]state.NodeState](ctx, c, "GET", "/v1/states?names="+url.QueryEscape(names), nil)
}

// KnownHosts returns the SSH host keys of the nodes in both the group and the selection. An empty group or
// selection means all nodes.
func (c *Client) KnownHosts(ctx context.Context, group, names string) (KnownHosts, error) {
	return fetch[KnownHosts](ctx, c, "GET", "/v1/known-hosts?group="+url.QueryEscape(group)+"&names="+url.QueryEscape(names), nil)
}

// Machines lists the unknown machines, in the order of their first requests.
func (c *Client) Machines(ctx context.Context) ([]Machine, error) {
	return fetch[[]Machine](ctx, c, "GET", "/v1/machines", nil)
}

// Script returns the script of a node for the step "boot" or "install".
func (c *Client) Script(ctx context.Context, node, step string) (string, error) {
	return fetch[string](ctx, c, "GET", p("/v1/nodes/%s/script/%s", node, step), nil)
}

// Heads lists the heads, as seen from the head behind the client.
func (c *Client) Heads(ctx context.Context) ([]Head, error) {
	return fetch[[]Head](ctx, c, "GET", "/v1/heads", nil)
}

// Self returns the status of the head behind the client.
func (c *Client) Self(ctx context.Context) (HeadStatus, error) {
	return fetch[HeadStatus](ctx, c, "GET", "/v1/head", nil)
}

// Invite creates a join token.
func (c *Client) Invite(ctx context.Context, r InviteRequest) (InviteReply, error) {
	return fetch[InviteReply](ctx, c, "POST", "/v1/heads/invite", r)
}

// Join makes the head behind the client a member of a cluster.
func (c *Client) Join(ctx context.Context, r JoinRequest) error {
	return c.do(ctx, "POST", "/v1/join", r, nil)
}

// Admit asks a member to accept the local head as a new member.
func (c *Client) Admit(ctx context.Context, r AdmitRequest) (AdmitReply, error) {
	return fetch[AdmitReply](ctx, c, "POST", PathAdmissions, r)
}

// Forward sends a command to the leader of the term in c.Term.
func (c *Client) Forward(ctx context.Context, command []byte) (Applied, error) {
	return fetch[Applied](ctx, c, "POST", PathCommands, json.RawMessage(command))
}

// Kernels lists the kernels in the image directory of an osimage on the head behind the client.
func (c *Client) Kernels(ctx context.Context, image string) ([]string, error) {
	return fetch[[]string](ctx, c, "GET", p("/v1/osimages/%s/kernels", image), nil)
}

// Build builds an osimage on the head behind the client, and returns the ID of the new version.
func (c *Client) Build(ctx context.Context, image string, r BuildRequest, progress func(JobEvent)) (version string, err error) {
	return c.job(ctx, jobPath(image, "pack", r.Test), r, progress)
}

// Clone copies an osimage and its image directory on the head behind the client.
func (c *Client) Clone(ctx context.Context, image string, r CloneRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/osimages/%s/clone", image), r, progress)
	return err
}

// Grab copies the file systems of a running host into the image directory of an osimage on the head behind the client.
func (c *Client) Grab(ctx context.Context, image string, r GrabRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/osimages/%s/grab", image), r, progress)
	return err
}

// job starts a long job, passes the events to progress, and returns at the end of the job.
func (c *Client) job(ctx context.Context, path string, in any, progress func(JobEvent)) (version string, err error) {
	resp, err := c.send(ctx, "POST", path, in)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	dec := json.NewDecoder(resp.Body)
	for {
		var e JobEvent
		if err := dec.Decode(&e); err != nil {
			return "", inventory.Errorf(inventory.KindUnknown, "", "", "the head stopped answering in the middle of the job: %v", err)
		}
		if e.Error != nil {
			return "", e.Error
		}
		progress(e)
		if e.Written != nil && c.Wrote != nil {
			c.Wrote(*e.Written)
		}
		if e.Phase == JobDone {
			return e.Version, nil
		}
	}
}

// Zones returns the DNS zones as files for BIND. With write, Zones also installs the files on the head behind the
// client.
func (c *Client) Zones(ctx context.Context, write bool) (Exported, error) {
	method := http.MethodGet
	if write {
		method = http.MethodPost
	}
	return fetch[Exported](ctx, c, method, "/v1/zones", nil)
}

// DHCPConfig returns the inventory as a configuration of ISC's dhcpd. With failover, the answer has a file for each
// server of a failover pair.
func (c *Client) DHCPConfig(ctx context.Context, failover bool) (Exported, error) {
	return fetch[Exported](ctx, c, "GET", fmt.Sprintf("/v1/dhcpd?failover=%t", failover), nil)
}

// Log lists changes, newest first. An empty object or name means all objects. A limit of 0 means all changes.
func (c *Client) Log(ctx context.Context, object, name string, limit int) ([]Entry, error) {
	q := url.Values{"object": {object}, "name": {name}, "limit": {strconv.Itoa(limit)}}
	return fetch[[]Entry](ctx, c, "GET", "/v1/log?"+q.Encode(), nil)
}

// Entry returns a change with the states before and after the change.
func (c *Client) Entry(ctx context.Context, id uint64, secrets bool) (Entry, error) {
	return fetch[Entry](ctx, c, "GET", fmt.Sprintf("/v1/log/%d?secrets=%t", id, secrets), nil)
}

// Undo reverts a change.
func (c *Client) Undo(ctx context.Context, id uint64) (Written, error) {
	return fetch[Written](ctx, c, "POST", fmt.Sprintf("/v1/log/%d/undo", id), nil)
}

// Export returns the whole inventory, without the fields of later releases. With secrets, the passwords are not masked.
func (c *Client) Export(ctx context.Context, secrets bool) (inventory.Document, error) {
	return fetchDocument(ctx, c, fmt.Sprintf("secrets=%t", secrets))
}

// ExportObject returns the document of one object.
func (c *Client) ExportObject(ctx context.Context, object, name string) (inventory.Document, error) {
	return fetchDocument(ctx, c, url.Values{"object": {object}, "name": {name}}.Encode())
}

// ExportObjectJSON is like ExportObject, but keeps the fields that only a newer head knows.
func (c *Client) ExportObjectJSON(ctx context.Context, object, name string) (json.RawMessage, error) {
	return fetch[json.RawMessage](ctx, c, "GET", "/v1/document?"+url.Values{"object": {object}, "name": {name}}.Encode(), nil)
}

// Apply applies a document. The document is raw JSON, so that the head can refuse unknown fields.
func (c *Client) Apply(ctx context.Context, document json.RawMessage, mode inventory.Mode) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/document?mode="+string(mode), document)
}

// RemoveHead removes a head from the cluster.
func (c *Client) RemoveHead(ctx context.Context, name string, force bool) error {
	return c.do(ctx, "DELETE", p("/v1/heads/%s", name)+fmt.Sprintf("?force=%t", force), nil, nil)
}

// ReplaceHead removes a lost head and creates a join token for the new head.
func (c *Client) ReplaceHead(ctx context.Context, name string, r ReplaceRequest) (InviteReply, error) {
	return fetch[InviteReply](ctx, c, "POST", p("/v1/heads/%s/replace", name), r)
}

// ChangeHead changes a head.
func (c *Client) ChangeHead(ctx context.Context, name string, r HeadChange) error {
	return c.do(ctx, "PATCH", p("/v1/heads/%s", name), r, nil)
}

// Drain moves all duties of a head to other heads, and returns when the head can be stopped.
func (c *Client) Drain(ctx context.Context, name string, r DrainRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/heads/%s/drain", name), r, progress)
	return err
}

// Undrain ends a drain.
func (c *Client) Undrain(ctx context.Context, name string) error {
	return c.do(ctx, "POST", p("/v1/heads/%s/undrain", name), nil, nil)
}

// Leave drains the head behind the client and removes the head from the cluster. The name must be the name of the
// head.
func (c *Client) Leave(ctx context.Context, name string, r LeaveRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/heads/%s/leave", name), r, progress)
	return err
}

// Safe reports whether a head can be stopped now without harm.
func (c *Client) Safe(ctx context.Context, name string) (Safety, error) {
	return fetch[Safety](ctx, c, "GET", p("/v1/heads/%s/safe", name), nil)
}

// Status returns the status of the whole cluster.
func (c *Client) Status(ctx context.Context) (ClusterStatus, error) {
	return fetch[ClusterStatus](ctx, c, "GET", "/v1/status", nil)
}

// ReadIndex asks the leader for the index of the newest state.
func (c *Client) ReadIndex(ctx context.Context) (uint64, error) {
	f, err := fetch[Fresh](ctx, c, "GET", "/v1/commands/read-index", nil)
	return f.Index, err
}

// Backup returns the state of the cluster with the secrets, without the images.
func (c *Client) Backup(ctx context.Context) ([]byte, error) {
	resp, err := c.send(ctx, "GET", "/v1/backup", nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(backup.Limit(resp.Body))
	if n, _ := resp.Body.Read(make([]byte, 1)); err == nil && n > 0 {
		err = errors.New("it is not a backup, or is longer than its first line states")
	}
	if err != nil {
		return nil, inventory.Errorf(inventory.KindUnavailable, "", "", "the answer of %s broke off: %v", c.Base, err)
	}
	return b, nil
}

// Restore creates a cluster on the head behind the client from a backup.
func (c *Client) Restore(ctx context.Context, backup []byte) (RestoreReply, error) {
	return fetch[RestoreReply](ctx, c, "POST", PathRestore, backup)
}

// RecoveryWarnings returns the side effects that [Client.Recover] would have on the disks of nodes.
func (c *Client) RecoveryWarnings(ctx context.Context) ([]string, error) {
	return fetch[[]string](ctx, c, "GET", "/v1/recover", nil)
}

// Recover continues the cluster with the head behind the client alone.
func (c *Client) Recover(ctx context.Context) error {
	return c.do(ctx, "POST", "/v1/recover", nil, nil)
}
