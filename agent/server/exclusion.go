package server

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// selectionOf returns the selection of existing nodes in the URL of a request, or "". A new route that follows these forms needs
// no further code for its warning.
func selectionOf(r *http.Request) string {
	_, path, _ := strings.Cut(r.Pattern, " ")
	switch {
	case r.Pattern == "POST /v1/nodes/{name}": // names of new nodes
		return ""
	case strings.HasPrefix(path, "/v1/nodes/{name}"), path == "/v1/turns/{name}":
		return r.PathValue("name")
	case path == api.PathEvents:
		return r.URL.Query().Get("node")
	case r.Method == http.MethodGet && needsFreshState(r.Context(), r): // a head without a cluster answers other requests, and has no inventory
		return r.URL.Query().Get("names")
	}
	return ""
}

// unknownExclusions returns the excluded names that no node has. Such a name is probably mistyped, but is no error, because scripts
// may exclude deleted nodes. An unknown group or tag, and a pattern or an address without a node, are errors of the selection.
func unknownExclusions(inv *inventory.Inventory, list string) (unknown []string) {
	terms := hostlist.Excluded(list)
	if terms == nil {
		return nil
	}
	if _, err := inv.SelectNodes(list); err != nil {
		return nil // the route refuses the selection. This also applies the limits of a selection to the work below
	}
	for _, term := range terms {
		names, _ := inv.SelectNodes(term) // fails only for a group without nodes
		for _, name := range names {
			if _, exists := inv.Node(name); !exists {
				unknown = append(unknown, name)
			}
		}
	}
	slices.Sort(unknown)
	return slices.Compact(unknown)
}

func excludesNothing(names []string) string {
	return hostlist.ExcludesNothing(hostlist.Compress(names), len(names))
}

// exclusionKey has the warning that the body of the answer repeats, if it has a list of warnings.
type exclusionKey struct{}

// checkingExclusions returns a handler that warns about the unknown exclusions of a request. The warning is a header, because lists
// and streams have no place for it.
func (s *Server) checkingExclusions(do http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		list := selectionOf(r)
		if list == "" {
			do(w, r)
			return
		}
		unknown := unknownExclusions(s.Mesh.View(), list)
		if len(unknown) > 0 {
			text := excludesNothing(unknown)
			w.Header().Set(api.WarningHeader, hostlist.UnknownExclusion+": "+text)
			r = r.WithContext(context.WithValue(r.Context(), exclusionKey{}, text))
		}
		do(w, r)
	}
}

// addExclusionWarning repeats the warning of checkingExclusions in the answer to a change.
func addExclusionWarning(ctx context.Context, out any) {
	text, _ := ctx.Value(exclusionKey{}).(string)
	if w, _ := out.(*api.Written); w != nil && text != "" {
		w.Warnings = append(w.Warnings, text)
	}
}
