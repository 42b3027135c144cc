package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
)

func refusalOf(c api.Caller) *inventory.Error {
	if c.Refusal != nil {
		return c.Refusal
	}
	return inventory.Errorf(inventory.KindDenied, "", "", "a client certificate of this cluster is needed: use a credential (`luna credential add NAME --role ROLE` on a head makes one), or the head's own socket as root")
}

// Refusal is the body of every error response. It lets a struct embed the error, whose own name would hide the method Error.
type Refusal = inventory.Error

// refusal is a Refusal with an HTTP status, for the huma library.
type refusal struct {
	Refusal
	status int // 0: the status for the kind
}

func (r *refusal) GetStatus() int {
	if r.status != 0 {
		return r.status
	}
	return api.StatusOf(r.Kind)
}

// ContentType returns the type of plain JSON. The default of the library is the type of problem details (RFC 9457),
// with different fields.
func (*refusal) ContentType(string) string { return "application/json" }

// newHTTPError converts an error of the HTTP layer, for example about invalid JSON or an unknown field.
func newHTTPError(status int, message string, errs ...error) huma.StatusError {
	r := &refusal{Refusal{Kind: inventory.KindInvalid, Text: message}, status}
	if status >= http.StatusInternalServerError {
		r.Kind = inventory.KindInternal
	}
	for _, err := range errs {
		if refused, ok := errors.AsType[*inventory.Error](err); ok {
			return &refusal{Refusal: *refused}
		}
		if d, ok := err.(huma.ErrorDetailer); ok {
			r.Text += fmt.Sprintf("; %s: %s", d.ErrorDetail().Location, d.ErrorDetail().Message)
		} else if err != nil {
			r.Text += "; " + err.Error()
		}
	}
	return r
}

// setErrorFormat makes the library use newHTTPError. The library has only a global setting for the whole process.
var setErrorFormat = sync.OnceFunc(func() { huma.NewError = newHTTPError })

func refuse(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return &refusal{Refusal: *inventory.Errorf(inventory.KindUnavailable, "", "", "gave up waiting: %v", err)}
	}
	return &refusal{Refusal: *inventory.AsError(err)}
}

type callerKey struct{}

// whileAllowed calls end when the caller of a long request no longer has the role, for example because the credential was revoked.
// whileAllowed returns when ctx ends.
func (s *Server) whileAllowed(ctx context.Context, r *http.Request, min api.Role, end func()) {
	for s.Identify(r).Role >= min {
		select {
		case <-ctx.Done():
			return
		case <-time.After(roleInterval):
		}
	}
	end()
}

// roleInterval is the time between two checks of the role during a long request.
const roleInterval = time.Second

// handler identifies the caller of each request, passes the request to its route, and writes the audit log.
func (s *Server) handler() http.Handler {
	auditor := audit.NewAuditor(s.Config.Logger)
	origin := http.NewCrossOriginProtection() // a browser sends the client certificate with requests of every web page
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := origin.Check(r); err != nil {
			writeError(w, inventory.Errorf(inventory.KindDenied, "", "", "the request comes from a web page of another site: %v", err))
			return
		}
		c := s.Identify(r)
		a, out := &audit.Action{}, &audit.Answer{ResponseWriter: w}
		defer func() {
			if cause := recover(); cause != nil {
				a.Fail(inventory.Errorf(inventory.KindInternal, "", "", "the request was aborted"))
				defer panic(cause) // the server reports the panic
			}
			auditor.Record(r, isDry(r), c, a, out)
		}()
		limitRequest(r, c.Role)
		ctx := audit.With(r.Context(), a)
		if isDry(r) {
			ctx = context.WithValue(ctx, dryRunKey{}, true)
		}
		ctx, answered := s.refresh(ctx, out, r, c)
		if answered {
			return
		}
		if isCredential(c.Role) {
			c = s.Identify(r) // the credential may be revoked in the newest state
		}
		if c.Role == api.RoleNobody {
			out.Header().Set("Connection", "close") // also of HTTP/2: a caller without a certificate gets a single answer
			if r.URL.Path != api.PathAdmissions {
				writeError(out, refusalOf(c))
				return
			}
		}
		format, err := clientFormat(r)
		if err != nil {
			writeError(out, inventory.AsError(err))
			return
		}
		ctx = context.WithValue(ctx, formatKey{}, format)
		ctx = context.WithValue(ctx, callerKey{}, c)
		s.mux.ServeHTTP(out, r.WithContext(ctx))
	})
}

// refresh updates the inventory of the local head if the answer or the rights of the caller depend on the newest
// state. answered reports whether refresh has refused the request.
func (s *Server) refresh(ctx context.Context, w http.ResponseWriter, r *http.Request, c api.Caller) (_ context.Context, answered bool) {
	if c.Role == api.RoleNobody || s.Mesh == nil {
		return ctx, false
	}
	if !needsFreshState(r) {
		if r.Method != http.MethodGet && isCredential(c.Role) {
			_ = s.Mesh.Fresh(ctx) // without a leader, the change fails later with a better error
		}
		return mesh.WithStale(ctx, func(why string) { addStale(w, oneLine(why)) }), false
	}
	switch err := s.Mesh.Fresh(ctx).(type) { //nolint:errorlint // a wrapped *inventory.Error is only the cause of a stale state
	case nil:
	case *inventory.Error:
		if r.Method == http.MethodGet { // a dry run continues, and returns the error of the change
			writeError(w, err)
			return ctx, true
		}
	default:
		w.Header().Set(api.StaleHeader, oneLine(err.Error()))
	}
	return ctx, false
}

// isDry reports whether the request is a dry run.
func isDry(r *http.Request) bool {
	return slices.ContainsFunc(r.URL.Query()[api.DryRunParameter], func(value string) bool { return value != "false" })
}

// addStale adds a text to StaleHeader. Clients read only the first value of the header.
func addStale(w http.ResponseWriter, text string) {
	earlier := w.Header().Get(api.StaleHeader)
	if strings.Contains(earlier, text) {
		return // a request can make several changes
	}
	if earlier != "" {
		text = earlier + "; " + text
	}
	w.Header().Set(api.StaleHeader, text)
}

// needsFreshState reports whether the answer needs the newest state. The status of the head itself and the requests
// between heads do not.
func needsFreshState(r *http.Request) bool {
	local := slices.Contains([]string{"/v1/head", "/v1/backup", "/v1/openapi.yaml", "/v1/openapi.json"}, r.URL.Path) ||
		strings.HasPrefix(r.URL.Path, api.PathCommands) || !strings.HasPrefix(r.URL.Path, "/v1/")
	return (r.Method == http.MethodGet || isDry(r)) && !local && r.Header.Get(api.ReadHeader) != api.ReadLocal
}

// oneLine removes line breaks from the value of a header.
func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

func writeError(w http.ResponseWriter, e *inventory.Error) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(api.StatusOf(e.Kind))
	_ = json.NewEncoder(w).Encode(e) // an error means a closed connection
}

func caller(ctx context.Context) api.Caller {
	c, _ := ctx.Value(callerKey{}).(api.Caller)
	return c
}

// none is an input or output without content.
type none struct{}

// body is an input or output with only a body.
type body[T any] struct{ Body T }

// on registers an operation for callers with at least the role min: see Permission.
func on[I, O any](s *Server, min api.Role, method, path, summary string, do func(ctx context.Context, in *I) (*O, error)) {
	op := operation(method, path, summary)
	writes := reflect.TypeFor[O]() == reflect.TypeFor[body[api.Written]]()
	if writes {
		op.Parameters = append(op.Parameters, &huma.Param{
			Name: api.DryRunParameter, In: "query", Schema: &huma.Schema{Type: huma.TypeBoolean},
			Description: "change nothing, and return the expected changes",
		})
	}
	op.Description = "Role: " + min.String()
	_, op.SkipValidateBody = reflect.TypeFor[I]().FieldByName("RawBody") // the library validates raw JSON as a string
	if method != http.MethodGet {
		op.Middlewares = append(op.Middlewares, func(ctx huma.Context, next func(huma.Context)) {
			if r, w := humago.Unwrap(ctx); !refuseUnknownParameters(w, r, ctx.Operation()) {
				next(ctx)
			}
		})
	}
	if path == api.PathRestore {
		op.MaxBodyBytes = -1
		op.Middlewares = append(op.Middlewares, func(ctx huma.Context, next func(huma.Context)) {
			r, _ := humago.Unwrap(ctx)
			r.Body = io.NopCloser(backup.Limit(r.Body))
			next(ctx)
		})
	}
	s.mux.permit(method, path, summary, min)
	huma.Register(s.api, op, func(ctx context.Context, in *I) (*O, error) {
		if dry, _ := ctx.Value(dryRunKey{}).(bool); dry && !writes && method != http.MethodGet {
			return nil, refuse(inventory.Errorf(inventory.KindInvalid, "", "", "this operation has no dry run: nothing was changed"))
		}
		out, err := do(ctx, in)
		addExclusionWarning(ctx, out)
		return out, refuse(err)
	})
}

// refuseUnknownParameters refuses a request with a query parameter that the operation does not have. Otherwise a misspelt
// dry_run would make the change.
func refuseUnknownParameters(w http.ResponseWriter, r *http.Request, op *huma.Operation) (refused bool) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	for name := range query {
		known := func(p *huma.Param) bool { return p.In == "query" && p.Name == name }
		if name != api.DryRunParameter && !slices.ContainsFunc(op.Parameters, known) {
			err = fmt.Errorf("unknown query parameter %q", name)
		}
	}
	if err != nil {
		writeError(w, inventory.Errorf(inventory.KindInvalid, "", "", "%v: nothing was changed. /v1/openapi.yaml lists the parameters", err))
	}
	return err != nil
}

func operation(method, path, summary string) huma.Operation {
	noun, _, _ := strings.Cut(strings.TrimLeft(strings.TrimPrefix(path, "/v1"), "/"), "/")
	maxBytes, readTimeout := int64(api.MaxRequest), time.Duration(-1)
	if path == api.PathAdmissions {
		maxBytes, readTimeout = 64<<10, 5*time.Second
	}
	return huma.Operation{
		OperationID: strings.ToLower(method) + strings.NewReplacer("/v1/", "-", "/", "-", "{", "", "}", "").Replace(path),
		Method:      method, Path: path, Summary: summary, Tags: []string{noun},
		Hidden:       path == api.PathAdmissions || strings.HasPrefix(path, api.PathCommands),
		MaxBodyBytes: maxBytes, BodyReadTimeout: readTimeout,
	}
}

// collect renders every element of a sequence. The JSON of an empty list is [], not null.
func collect[T, W any](seq func(func(*T) bool), render func(*T) W) *body[[]W] {
	out := &body[[]W]{Body: []W{}}
	for o := range seq {
		out.Body = append(out.Body, render(o))
	}
	return out
}
