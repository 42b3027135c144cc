package api

import (
	"context"
	"net/url"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
)

// File is a file for nodes.
type File struct {
	Name  string `json:"name" doc:"PATH, %GROUP:PATH, @TAG:PATH or NODE:PATH"`
	Path  string `json:"path" doc:"path on the nodes"`
	Scope string `json:"scope" doc:"%GROUP, @TAG or NODE; empty for all nodes"`
	Size  int    `json:"size" doc:"bytes of the decoded content"`
	Draft bool   `json:"draft,omitempty" doc:"booting nodes do not get the file in this state yet"`
	inventory.FileSettings
}

// Account is a user, a group of users, or both.
type Account struct {
	Name string `json:"name"`
	inventory.AccountSettings
}

// Files lists the files that a node gets, or all files if node is empty. Secret contents are masked.
func (c *Client) Files(ctx context.Context, node string) ([]File, error) {
	return fetch[[]File](ctx, c, "GET", "/v1/files?node="+url.QueryEscape(node), nil)
}

// File returns a stored file. With a node, name is a path, and the result has the content for the node.
func (c *Client) File(ctx context.Context, name, node string, secrets bool) (File, error) {
	return c.file(ctx, name, url.Values{"node": {node}}, secrets)
}

// PromotedFile is [Client.File] for the promoted state in place of a draft.
func (c *Client) PromotedFile(ctx context.Context, name, node string, secrets bool) (File, error) {
	return c.file(ctx, name, url.Values{"node": {node}, "promoted": {"true"}}, secrets)
}

func (c *Client) file(ctx context.Context, name string, query url.Values, secrets bool) (File, error) {
	if secrets {
		query.Set("secrets", "true")
	}
	return fetch[File](ctx, c, "GET", p("/v1/files/%s", name)+"?"+query.Encode(), nil)
}

// Accounts lists the accounts, without the hashes of the passwords.
func (c *Client) Accounts(ctx context.Context) ([]Account, error) {
	return list[Account](ctx, c, "account", false)
}

// FileInfo describes a file without its content and its size.
type FileInfo struct {
	Path     string `json:"path"`
	Scope    string `json:"scope" doc:"nodes that get the file; empty for all nodes"`
	Owner    string `json:"owner"`
	Mode     string `json:"mode" doc:"permissions in octal"`
	Secret   bool   `json:"secret"`
	Template bool   `json:"template"`
	Link     bool   `json:"link" doc:"the file is a symbolic link"`
}

// FileDraft is the change of a file that booting nodes do not get yet.
type FileDraft struct {
	Change
	Node    string `json:"node,omitempty" doc:"node that has got the draft, and has not passed"`
	Failure string `json:"failure,omitempty" doc:"why it has failed there; missing while there is no result"`
}

// FileDrafts lists the drafts of a file or a directory, or all drafts for "". Secret contents are masked.
func (c *Client) FileDrafts(ctx context.Context, name string) ([]FileDraft, error) {
	return fetch[[]FileDraft](ctx, c, "GET", "/v1/drafts?name="+url.QueryEscape(name), nil)
}

// FilePromotion selects the drafts to promote.
type FilePromotion struct {
	Names    []string `json:"names,omitempty" doc:"files, or directories with a final slash; by default all drafts"`
	Overrule bool     `json:"overrule,omitempty" doc:"also promote the drafts that have failed on a node, or have no result there"`
}

// PromoteFiles promotes drafts without a canary.
func (c *Client) PromoteFiles(ctx context.Context, p FilePromotion) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/drafts/promote", p)
}

// RecordTrial tells the heads that a node gets drafts, or its result.
func (c *Client) RecordTrial(ctx context.Context, t filesync.SyncTrial) error {
	return c.do(ctx, "POST", "/v1/drafts/trials", t, nil)
}

// RecordSyncs tells the heads which files and accounts a sync has given to nodes.
func (c *Client) RecordSyncs(ctx context.Context, receipts []filesync.Receipt) error {
	return c.do(ctx, "POST", "/v1/syncs", receipts, nil)
}

// RecordSurveys tells the heads which configured network cards running nodes lack.
func (c *Client) RecordSurveys(ctx context.Context, surveys []filesync.Survey) error {
	return c.do(ctx, "POST", "/v1/surveys", surveys, nil)
}

// Setups returns the files and accounts of the selected nodes: see [filesync.Heads].
func (c *Client) Setups(ctx context.Context, nodes, drafts string) (filesync.Setups, error) {
	return fetch[filesync.Setups](ctx, c, "GET", p("/v1/nodes/%s/setup", nodes)+"?drafts="+drafts, nil)
}

// Sync makes the head give the selected nodes their files and accounts. The first event lists the nodes.
func (c *Client) Sync(ctx context.Context, nodes string, r filesync.SyncRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/nodes/%s/sync", nodes), r, progress)
	return err
}
