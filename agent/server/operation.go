package server

import (
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
)

// none is an input or output without content.
type none struct{}

// body is an input or output with only a body.
type body[T any] struct{ Body T }

// raw is an output without JSON.
type raw struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

// on registers an operation that answers with JSON, for callers with at least the role min: see Permission.
func on[I, O any](s *Server, min api.Role, method, path, summary string, do func(context.Context, *I) (O, error)) {
	register(s, min, method, path, summary, func(ctx context.Context, in *I) (*body[O], error) {
		out, err := do(ctx, in)
		addExclusionWarning(ctx, out)
		return &body[O]{out}, err
	})
}

// register is on for any output of the library, such as none and raw.
func register[I, O any](s *Server, min api.Role, method, path, summary string, do func(context.Context, *I) (*O, error)) {
	op := s.operation(min, method, path, summary)
	writes := reflect.TypeFor[O]() == reflect.TypeFor[body[*api.Written]]()
	if writes {
		op.Parameters = append(op.Parameters, queryParameter(api.DryRunParameter, huma.TypeBoolean, "change nothing, and return the expected changes"))
	}
	_, op.SkipValidateBody = reflect.TypeFor[I]().FieldByName("RawBody") // the library validates raw JSON as a string
	op.Middlewares = append(op.Middlewares, func(ctx huma.Context, next func(huma.Context)) {
		r, w := humago.Unwrap(ctx)
		if err := checkParameters(r, ctx.Operation()); err != nil {
			writeError(w, err)
			return
		}
		if path == api.PathRestore {
			r.Body = io.NopCloser(backup.Limit(r.Body))
		}
		next(ctx)
	})
	huma.Register(s.api, op, func(ctx context.Context, in *I) (*O, error) {
		if isDryRun(ctx) && !writes && method != http.MethodGet {
			return nil, refuse(errNoDryRun)
		}
		out, err := do(ctx, in)
		return out, refuse(err)
	})
}

var errNoDryRun = inventory.Errorf(inventory.KindInvalid, "", "", "this operation has no dry run: nothing was changed")

// handle registers an operation without the library, which would keep the request and the answer in memory. do can return an error
// until it has begun to answer.
func (s *Server) handle(op huma.Operation, do func(http.ResponseWriter, *http.Request) error) {
	s.api.OpenAPI().AddOperation(&op)
	s.mux.HandleFunc(op.Method+" "+op.Path, func(w http.ResponseWriter, r *http.Request) {
		err := checkParameters(r, &op)
		if err == nil && isDryRun(r.Context()) && op.Method != http.MethodGet {
			err = errNoDryRun
		}
		if err == nil {
			err = do(w, r)
		}
		if err != nil {
			writeError(w, err)
		}
	})
}

// nameParameter describes the name in the path of an operation without the library.
func nameParameter(doc string) *huma.Param {
	return &huma.Param{Name: "name", In: "path", Required: true, Description: doc, Schema: &huma.Schema{Type: huma.TypeString}}
}

func queryParameter(name, kind, doc string) *huma.Param {
	return &huma.Param{Name: name, In: "query", Description: doc, Schema: &huma.Schema{Type: kind}}
}

// checkParameters refuses a change with a query parameter that the operation does not have. Otherwise a misspelt dry_run would
// make the change.
func checkParameters(r *http.Request, op *huma.Operation) error {
	if op.Method == http.MethodGet {
		return nil
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	for name := range query {
		known := func(p *huma.Param) bool { return p.In == "query" && p.Name == name }
		if name != api.DryRunParameter && !slices.ContainsFunc(op.Parameters, known) {
			err = fmt.Errorf("unknown query parameter %q", name)
		}
	}
	if err == nil {
		return nil
	}
	return inventory.Errorf(inventory.KindInvalid, "", "", "%v: nothing was changed. /v1/openapi.yaml lists the parameters", err)
}

// operation sets the permission of an operation, and returns the beginning of its description.
func (s *Server) operation(min api.Role, method, path, summary string) huma.Operation {
	s.mux.permit(method, path, summary, min)
	noun, _, _ := strings.Cut(strings.TrimLeft(strings.TrimPrefix(path, "/v1"), "/"), "/")
	maxBytes, readTimeout := int64(api.MaxRequest), time.Duration(-1)
	switch path {
	case api.PathAdmissions:
		maxBytes, readTimeout = 64<<10, 5*time.Second
	case api.PathRestore:
		maxBytes = -1 // a backup states its size
	}
	return huma.Operation{
		OperationID: strings.ToLower(method) + strings.NewReplacer("/v1/", "-", "/", "-", "{", "", "}", "").Replace(path),
		Method:      method, Path: path, Summary: summary, Description: "Role: " + min.String(), Tags: []string{noun},
		Hidden:       path == api.PathAdmissions || strings.HasPrefix(path, api.PathCommands),
		MaxBodyBytes: maxBytes, BodyReadTimeout: readTimeout,
	}
}

// collect renders every element of a sequence. The JSON of an empty list is [], not null.
func collect[T, W any](seq iter.Seq[T], render func(T) W) []W {
	out := []W{}
	for o := range seq {
		out = append(out, render(o))
	}
	return out
}
