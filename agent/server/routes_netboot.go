package server

import (
	"cmp"
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
)

func netbootOf(inv *inventory.Inventory, entry *inventory.Netboot) api.Netboot {
	out := api.Netboot{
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

func (s *Server) netbootRoutes() {
	readObjects(s, "netboot", netbootOf)
	writeObjects[inventory.NetbootSettings](s, "netboot", api.RoleAdmin)
	s.uploadRoute()
	on(s, api.RoleAdmin, "POST", "/v1/nodes/{name}/netboot", "Select a netboot entry for the next boot of nodes", func(ctx context.Context, in *change[api.NetbootOnce]) (*api.Written, error) {
		_ = s.Mesh.Fresh(ctx) // without a leader, the change fails later with a better error
		inv := s.Mesh.View()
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
			out.Undoable = false
		}
		return out, err
	})
}

func (s *Server) uploadRoute() {
	op := s.operation(api.RoleAdmin, "PUT", api.PathUploads+"{name}", "Upload a file for netboot entries")
	op.Parameters = []*huma.Param{nameParameter("SHA-256 of the file")}
	op.RequestBody = &huma.RequestBody{Content: map[string]*huma.MediaType{"application/octet-stream": {}}}
	op.Responses = map[string]*huma.Response{"204": {Description: "entries can name the file as NAME@sha256:HASH"}}
	s.handle(op, func(w http.ResponseWriter, r *http.Request) error {
		if r.ContentLength < 0 || r.ContentLength > inventory.MaxUpload {
			return inventory.Errorf(inventory.KindInvalid, "netboot", "", "an upload needs a Content-Length of at most %d GiB", inventory.MaxUpload>>30)
		}
		if err := s.Images.Upload(r.Context(), r.PathValue("name"), r.ContentLength, r.Body); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	})
}
