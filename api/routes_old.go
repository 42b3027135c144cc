package api

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/internal/formats/e94f7f4"
	"github.com/clustervision/luna/inventory"
)

// oldRoutes registers the operations that only release e94f7f4 had.
func oldRoutes(s *server) {
	written := s.api.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[Written](), true, "")
	for _, route := range e94f7f4.Routes {
		if route.Successor == "" {
			continue
		}
		op := operation(route.Method, route.Path, "Old form of `"+route.Successor+"`")
		op.Deprecated, op.Description = true, "Role: "+RoleAdmin.String()
		op.Responses = map[string]*huma.Response{"200": {Description: "OK", Content: map[string]*huma.MediaType{"application/json": {Schema: written}}}}
		if strings.Contains(route.Path, "{name}") {
			op.Parameters = []*huma.Param{{Name: "name", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}}}
		}
		s.api.OpenAPI().AddOperation(&op)
		s.mux.permit(op.Method, op.Path, op.Summary, RoleAdmin)
		s.mux.HandleFunc(op.Method+" "+op.Path, http.NotFound) // translating sends every request to the successor
	}
}

// translatedKey marks a translated request. The value has the notices of the translation.
type translatedKey struct{}

// translating returns a handler that also accepts the requests of release e94f7f4. A translated request is routed again, so
// the request passes all checks of the present operation.
func (s *server) translating(pattern string, do http.HandlerFunc) http.HandlerFunc {
	if strings.HasSuffix(pattern, " /v1/document") {
		return e94f7f4.Documents(do)
	}
	at := slices.IndexFunc(e94f7f4.Routes, func(r e94f7f4.Route) bool { return r.Method+" "+r.Path == pattern })
	if at < 0 {
		return do
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Context().Value(translatedKey{}) != nil {
			do(w, r)
		} else if next, err := translate(backend(r.Context()), e94f7f4.Routes[at], r); err != nil {
			writeError(w, inventory.AsError(err))
		} else {
			s.mux.ServeHTTP(w, next)
		}
	}
}

func translate(b StateBackend, route e94f7f4.Route, r *http.Request) (*http.Request, error) {
	content, err := io.ReadAll(r.Body) // see limitRequest
	if err != nil {
		return nil, inventory.Errorf(inventory.KindInvalid, "", "", "%v", err)
	}
	t := e94f7f4.Request{Method: r.Method, Name: r.PathValue("name"), Query: url.Values{}, Body: content}
	t.State = func() *inventory.Inventory {
		_ = b.Fresh(r.Context()) // without a leader, the change fails later with a better error
		return b.View()
	}
	if err := route.Translate(&t); err != nil {
		return nil, err
	}
	next := r.Clone(context.WithValue(r.Context(), translatedKey{}, t.Notices))
	next.Method, next.Body, next.ContentLength = t.Method, io.NopCloser(bytes.NewReader(t.Body)), int64(len(t.Body))
	next.URL.RawQuery = t.Query.Encode() + "&" + r.URL.RawQuery
	if t.Name != "" {
		section, _, _ := strings.Cut(route.Path, "/{name}")
		next.URL.Path = section + "/" + t.Name
		next.URL.RawPath = section + "/" + strings.ReplaceAll(url.PathEscape(t.Name), ".", "%2E") // ".." is a name too
	}
	return next, nil
}

// addNotices adds the notices of a translation to the answer.
func addNotices(ctx context.Context, out any) {
	notices, _ := ctx.Value(translatedKey{}).([]string)
	if w, _ := out.(*body[Written]); w != nil && len(notices) > 0 {
		w.Body.Notice = strings.TrimSpace(strings.Join(notices, "\n") + "\n" + w.Body.Notice)
	}
}

// modeOf returns the mode of a document. Only clients of release e94f7f4 send prune, and this release always replaced the
// interfaces of groups.
func modeOf(mode, prune string) (inventory.Mode, error) {
	switch {
	case prune == "":
		return inventory.Mode(mode), nil
	case mode != "":
		return "", inventory.Errorf(inventory.KindInvalid, "document", "", "the request has the parameters mode and prune: use only mode")
	case prune == "true" || prune == "1":
		return inventory.ModePrune, nil
	}
	return inventory.ModeReplace, nil
}
