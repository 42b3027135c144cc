package api

import (
	"cmp"
	"context"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
)

// UploadBackend stores the files of netboot entries.
type UploadBackend interface {
	// Upload stores a file, which must have the hash and the size.
	Upload(ctx context.Context, sha256 string, size int64, content io.Reader) error
}

// Netboot is a netboot entry: a program that nodes can boot in place of their osimage.
type Netboot struct {
	Name string `json:"name"`
	inventory.NetbootSettings
	Size    int64    `json:"size" doc:"bytes of all files"`
	Heads   []string `json:"heads" doc:"heads that have all files"`
	Ready   bool     `json:"ready" doc:"as many heads have the files as the setting replicas demands"`
	Missing []string `json:"missing" doc:"files that no head has"`
	Groups  []string `json:"groups" doc:"groups with this entry in their field netboot"`
	Nodes   []string `json:"nodes" doc:"nodes with this entry in their field netboot"`
	Once    []string `json:"once" doc:"nodes that start this entry only at their next boot"`
}

// NetbootOnce selects a netboot entry for one boot.
type NetbootOnce struct {
	Entry string `json:"entry" doc:"name of the entry; an empty name cancels the selection"`
}

const uploads = "/v1/uploads/"

func netbootOf(inv *inventory.Inventory, entry *inventory.Netboot) Netboot {
	out := Netboot{
		Name: entry.Name, NetbootSettings: entry.NetbootSettings,
		Heads: []string{}, Missing: []string{}, Groups: []string{}, Nodes: []string{}, Once: []string{},
	}
	files := entry.AllFiles()
	for _, f := range files {
		if u, ok := inv.Upload(f.SHA256); ok {
			out.Size += u.Size
		}
		if len(inv.HoldersOf(f)) == 0 {
			out.Missing = append(out.Missing, f.Name)
		}
	}
	for _, h := range inv.HoldersOf(files...) {
		out.Heads = append(out.Heads, h.Name)
	}
	out.Ready = len(out.Heads) >= inv.Replicas()
	for g := range inv.Groups() {
		if g.Netboot == entry.ID {
			out.Groups = append(out.Groups, g.Name)
		}
	}
	for n := range inv.Nodes() {
		if n.Netboot == entry.ID {
			out.Nodes = append(out.Nodes, n.Name)
		}
		if n.NetbootOnce == entry.ID {
			out.Once = append(out.Once, n.Name)
		}
	}
	return out
}

func netbootRoutes(s *server) {
	readObjects(s, "netboot", netbootOf)
	writeObjects[inventory.NetbootSettings](s, "netboot", RoleAdmin)
	uploadRoute(s)
	on(s, RoleAdmin, "POST", "/v1/nodes/{name}/netboot", "Select a netboot entry for the next boot of nodes", func(ctx context.Context, in *change[NetbootOnce]) (*body[Written], error) {
		_ = backend(ctx).Fresh(ctx) // without a leader, the change fails later with a better error
		inv := backend(ctx).View()
		nodes, err := selectNodes(inv, "", in.Name)
		if err != nil {
			return nil, err
		}
		c := inventory.SelectNetboot{Entry: in.Body.Entry}
		entry, exists := inv.Netboot(c.Entry)
		checked := map[inventory.ID]bool{}
		for _, n := range nodes {
			c.Nodes = append(c.Nodes, n.Name)
			if !exists || checked[n.Group] {
				continue
			}
			checked[n.Group] = true
			g, _ := inv.GroupByID(n.Group)
			if err := cmp.Or(method.CheckNetbootChain(inv, g, entry), method.CheckNetbootFiles(inv, entry)); err != nil {
				return nil, inventory.Errorf(inventory.KindRefused, "node", n.Name, "%v", err)
			}
		}
		out, err := s.write(ctx, c)
		if err == nil && c.Entry == "" {
			out.Body.Undoable = false
		}
		return out, err
	})
}

// uploadRoute registers an operation without the library, which would read the whole file into memory.
func uploadRoute(s *server) {
	const path, summary = uploads + "{name}", "Upload a file for netboot entries"
	op := operation("PUT", path, summary)
	op.Description = "Role: " + RoleAdmin.String()
	op.Parameters = []*huma.Param{{Name: "name", In: "path", Required: true, Description: "SHA-256 of the file", Schema: &huma.Schema{Type: huma.TypeString}}}
	op.RequestBody = &huma.RequestBody{Content: map[string]*huma.MediaType{"application/octet-stream": {}}}
	op.Responses = map[string]*huma.Response{"204": {Description: "entries can name the file as NAME@sha256:HASH"}}
	s.api.OpenAPI().AddOperation(&op)
	s.mux.permit("PUT", path, summary, RoleAdmin)
	s.mux.HandleFunc("PUT "+path, func(w http.ResponseWriter, r *http.Request) {
		if refuseUnknownParameters(w, r, &op) || refuseDry(w, r) {
			return
		}
		if err := upload(backend(r.Context()), r); err != nil {
			writeError(w, inventory.AsError(err))
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}

func upload(b UploadBackend, r *http.Request) error {
	if r.ContentLength < 0 || r.ContentLength > inventory.MaxUpload {
		return inventory.Errorf(inventory.KindInvalid, "netboot", "", "an upload needs a Content-Length of at most %d GiB", inventory.MaxUpload>>30)
	}
	return b.Upload(r.Context(), r.PathValue("name"), r.ContentLength, r.Body)
}

// Netboots lists the netboot entries.
func (c *Client) Netboots(ctx context.Context) ([]Netboot, error) {
	return list[Netboot](ctx, c, "netboot", false)
}

// NetbootOnce selects an entry for the next boot of a selection of nodes. An empty name withdraws the selection.
func (c *Client) NetbootOnce(ctx context.Context, nodes, entry string) (Written, error) {
	return fetch[Written](ctx, c, "POST", p("/v1/nodes/%s/netboot", nodes), NetbootOnce{entry})
}

// Upload sends a file for netboot entries.
func (c *Client) Upload(ctx context.Context, sha256 string, size int64, content io.ReaderAt) error {
	req, err := c.request(ctx, "PUT", p(uploads+"%s", sha256), []byte{})
	if err != nil {
		return err
	}
	if size > 0 {
		req.ContentLength = size
		req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(io.NewSectionReader(content, 0, size)), nil }
		req.Body, _ = req.GetBody()
	}
	resp, err := c.exchange(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
