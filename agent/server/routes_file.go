package server

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
)

func fileOf(inv *inventory.Inventory, f *inventory.File) api.File {
	out := api.File{Name: f.Name, FileSettings: f.FileSettings}
	out.Scope, out.Path = inventory.SplitFileName(f.Name)
	content, _ := f.Bytes() // a stored content is valid
	out.Size = len(content)
	_, out.Draft = inv.FileDraft(f.Name)
	return out
}

func accountOf(_ *inventory.Inventory, a *inventory.Account) api.Account {
	out := api.Account{Name: a.Name, AccountSettings: a.AccountSettings}
	if out.Members == nil {
		out.Members = []string{}
	}
	return out
}

func (s *Server) fileRoutes() {
	readObjects(s, "account", accountOf)
	writeObjects[inventory.AccountSettings](s, "account", api.RoleAdmin)
	on(s, api.RoleReader, "GET", "/v1/files", "List files", func(ctx context.Context, in *struct {
		Node string `query:"node" doc:"only the files that this node gets"`
		SecretsQuery
	},
	) ([]api.File, error) {
		inv := s.Mesh.View()
		files, _, err := filesFor(inv, in.Node)
		return collect(slices.Values(files), func(f *inventory.File) api.File { return hiddenFile(ctx, fileOf(inv, f), in.Secrets) }), err
	})
	on(s, api.RoleReader, "GET", "/v1/files/{name}", "Show one file", func(ctx context.Context, in *struct {
		Name     string `path:"name" doc:"name of the file, with %2F for each slash"`
		Node     string `query:"node" doc:"the name is a path: show the file that this node gets there, with the rendered content"`
		Promoted bool   `query:"promoted" doc:"show the promoted state in place of a draft"`
		SecretsQuery
	},
	) (api.File, error) {
		inv := s.Mesh.View()
		if in.Promoted {
			if d, isDraft := inv.FileDraft(in.Name); isDraft && d.Promoted == nil && in.Node == "" {
				return api.File{}, inventory.Errorf(inventory.KindNotFound, "", "", "file '%s' is only a draft, so booting nodes do not get it yet", in.Name)
			}
			inv = inv.Promoted()
		}
		f, err := findFile(inv, &s.renderers, in.Name, in.Node)
		return hiddenFile(ctx, f, in.Secrets), err
	})
	writeObjects[inventory.FileSettings](s, "file", api.RoleAdmin)
	s.draftRoutes()
}

// hiddenFile returns a file with a masked content, if the file is secret and the caller gets no secrets.
func hiddenFile(ctx context.Context, f api.File, secrets bool) api.File {
	if !reveal(ctx, secrets) {
		inventory.Hide(&f)
	}
	return f
}

// maskLaterSecrets masks the files in the rendered changes of a log entry that have become secret after the entry.
func maskLaterSecrets(inv *inventory.Inventory, e *inventory.Entry, rendered []api.Change) {
	if !e.Touches("file", "") {
		return
	}
	secret := map[inventory.ID]bool{}
	for later := range inv.Entries() {
		if later.ID <= e.ID {
			break
		}
		for _, c := range later.Changes {
			if c.Object == "file" && bytes.Contains(slices.Concat(c.Before, c.After), []byte(`,"secret":true`)) { // a quote in a text has a backslash
				secret[c.ID] = true
			}
		}
	}
	for i, c := range e.Changes {
		if c.Object == "file" && secret[c.ID] {
			rendered[i].Before, rendered[i].After = inventory.MaskContents(c.Docs(inv, inv))
		}
	}
}

// filesFor returns the files of a node, or all files for "".
func filesFor(inv *inventory.Inventory, node string) ([]*inventory.File, *inventory.Node, error) {
	if node == "" {
		return slices.Collect(inv.Files()), nil, nil
	}
	n, ok := inv.Node(node)
	if !ok {
		return nil, nil, inventory.NotFound("node", node)
	}
	return templates.FilesOf(inv, n), n, nil
}

// findFile returns a stored file, or with a node the rendered file at a path.
func findFile(inv *inventory.Inventory, renderers *templates.Cache, name, node string) (api.File, error) {
	if node == "" {
		f, ok := inv.File(name)
		if !ok {
			return api.File{}, inventory.NotFound("file", name)
		}
		return fileOf(inv, f), nil
	}
	files, n, err := filesFor(inv, node)
	if err != nil {
		return api.File{}, err
	}
	for _, f := range files {
		if _, path := inventory.SplitFileName(f.Name); path != name && f.Name != name {
			continue
		}
		content, err := renderers.For(inv).Content(f, n)
		if err != nil {
			return api.File{}, inventory.Errorf(inventory.KindRefused, "file", f.Name, "%v", err)
		}
		out := fileOf(inv, f)
		out.Content, out.Size = inventory.FileContent(content), len(content)
		return out, nil
	}
	return api.File{}, inventory.Errorf(inventory.KindNotFound, "file", name, "node '%s' gets no file '%s': `luna file list --node %[1]s` lists its files", node, name)
}

func fileInfoOf(f *inventory.File) api.FileInfo {
	info := api.FileInfo{Owner: "root", Mode: fmt.Sprintf("%04o", f.Permissions()), Secret: f.Secret, Template: f.Template, Link: f.Link != nil}
	info.Scope, info.Path = inventory.SplitFileName(f.Name)
	if f.Owner != nil {
		info.Owner = *f.Owner
	}
	return info
}
