package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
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
		isDry, badDryRun := parseDryRun(r)
		a, out := &audit.Action{}, &audit.Answer{ResponseWriter: w}
		defer func() {
			if cause := recover(); cause != nil {
				a.Fail(inventory.Errorf(inventory.KindInternal, "", "", "the request was aborted"))
				defer panic(cause) // the server reports the panic
			}
			auditor.Record(r, isDry, c, a, out)
		}()
		limitRequest(r, c.Role)
		ctx := audit.With(r.Context(), a)
		ctx = context.WithValue(ctx, dryRunKey{}, isDry)
		ctx = s.refresh(ctx, out, r, c)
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
		if err = cmp.Or(err, badDryRun); err != nil {
			writeError(out, err)
			return
		}
		ctx = context.WithValue(ctx, formatKey{}, format)
		ctx = context.WithValue(ctx, callerKey{}, c)
		s.mux.ServeHTTP(out, r.WithContext(ctx))
	})
}

// refresh updates the inventory of the local head if the answer or the rights of the caller depend on the newest state.
func (s *Server) refresh(ctx context.Context, w http.ResponseWriter, r *http.Request, c api.Caller) context.Context {
	if c.Role == api.RoleNobody || s.Mesh == nil {
		return ctx
	}
	if !needsFreshState(ctx, r) {
		if r.Method != http.MethodGet && isCredential(c.Role) {
			_ = s.Mesh.Fresh(ctx) // without a leader, the change fails later with a better error
		}
		return mesh.WithStale(ctx, func(why string) { addStale(w, oneLine(why)) })
	}
	if err := s.Mesh.Fresh(ctx); err != nil {
		w.Header().Set(api.StaleHeader, oneLine(err.Error()))
	}
	return ctx
}

type dryRunKey struct{}

// isDryRun reports whether the request of a context is a dry run.
func isDryRun(ctx context.Context) bool { return ctx.Value(dryRunKey{}) == true }

// parseDryRun reports whether the request asks for a dry run. The parameter alone means true.
func parseDryRun(r *http.Request) (isDry bool, _ error) {
	for _, value := range r.URL.Query()[api.DryRunParameter] {
		isTrue, err := strconv.ParseBool(cmp.Or(value, "true"))
		if err != nil {
			return false, inventory.Errorf(inventory.KindInvalid, "", "", "%s must be true or false: nothing was changed", api.DryRunParameter)
		}
		isDry = isDry || isTrue
	}
	return isDry, nil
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
func needsFreshState(ctx context.Context, r *http.Request) bool {
	isAboutHead := slices.Contains([]string{"/v1/head", "/v1/backup", "/v1/openapi.yaml", "/v1/openapi.json"}, r.URL.Path)
	isForClients := strings.HasPrefix(r.URL.Path, "/v1/") && !strings.HasPrefix(r.URL.Path, api.PathCommands)
	onlyReads := r.Method == http.MethodGet || isDryRun(ctx)
	readsInventory := onlyReads && isForClients && !isAboutHead
	acceptsLocalState := r.Header.Get(api.ReadHeader) == api.ReadLocal
	return readsInventory && !acceptsLocalState
}

// oneLine removes line breaks from the value of a header.
func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

func writeError(w http.ResponseWriter, err error) {
	e := inventory.AsError(err)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(api.StatusOf(e.Kind))
	_ = json.NewEncoder(w).Encode(e) // an error means a closed connection
}

func caller(ctx context.Context) api.Caller {
	c, _ := ctx.Value(callerKey{}).(api.Caller)
	return c
}
