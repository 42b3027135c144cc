// Package audit writes the audit log. It has a line for each request that changes the inventory, reads secrets or is refused for lack of
// rights. The head that receives the request writes the line to the local log, outside of the replicated state.
// Therefore no request can remove a line.
package audit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Action collects the audit data of a request. The methods accept a nil receiver.
type Action struct {
	mu        sync.Mutex
	operation string // method and path of the API
	target    string // the name in the path
	secrets   bool   // the answer contains secrets
	entries   []uint64
	objects   []string
	failure   *inventory.Error // error of a long job, after the HTTP status was sent
}

type actionKey struct{}

// With returns the context of a request with its action.
func With(ctx context.Context, a *Action) context.Context {
	return context.WithValue(ctx, actionKey{}, a)
}

// Of returns the action of a request, or nil outside of a request.
func Of(ctx context.Context) *Action {
	a, _ := ctx.Value(actionKey{}).(*Action)
	return a
}

func (a *Action) update(do func()) {
	if a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		do()
	}
}

// Begin names the operation, and the object in its path.
func (a *Action) Begin(operation, target string) {
	a.update(func() { a.operation, a.target = operation, target })
}

// Reveal notes that the answer contains secrets.
func (a *Action) Reveal() { a.update(func() { a.secrets = true }) }

// Fail notes an error that the HTTP status does not show.
func (a *Action) Fail(err *inventory.Error) { a.update(func() { a.failure = err }) }

// LogChange adds a change of the inventory by the local head to the audit log. A change during a request becomes
// part of the line of the request. A change without a request, for example the choice of a node in the boot menu,
// gets a separate line.
func LogChange(ctx context.Context, log *slog.Logger, e *inventory.Entry) {
	if a := Of(ctx); a != nil {
		a.update(func() { a.entries, a.objects = append(a.entries, e.ID), append(a.objects, e.Objects...) })
		return
	}
	writeLine(log, line{user: e.By, role: "none", from: e.From, operation: e.Verb, objects: e.Objects, result: "ok", entries: []uint64{e.ID}})
}

// line is a line of the audit log.
type line struct {
	user, role, from, operation, result string
	objects                             []string
	entries                             []uint64 // numbers of the entries in luna log
}

// writeLine writes a line at every log level.
func writeLine(log *slog.Logger, l line) {
	r := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	r.AddAttrs(slog.String("user", l.user), slog.String("role", l.role), slog.String("from", l.from),
		slog.String("operation", l.operation), slog.String("objects", strings.Join(l.objects, " ")), slog.String("result", l.result))
	if len(l.entries) > 0 {
		r.AddAttrs(slog.Any("log", l.entries))
	}
	_ = log.Handler().Handle(context.Background(), r) // an error means a closed stderr
}

// Auditor writes the audit lines of requests.
type Auditor struct {
	log *slog.Logger
	// unauthenticated limits the lines about callers without an accepted certificate.
	unauthenticated rate.Sometimes
}

// NewAuditor returns an Auditor that writes to log.
func NewAuditor(log *slog.Logger) *Auditor {
	return &Auditor{log: log, unauthenticated: rate.Sometimes{First: 20, Interval: time.Second}}
}

// maxResult is the maximum length of an error in a line, in bytes.
const maxResult = 300

// Record writes the line of a request, if the audit log needs a line.
func (l *Auditor) Record(r *http.Request, isDry bool, c api.Caller, a *Action, w *Answer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	refusal := cmp.Or(a.failure, w.refusal())
	refused := refusal != nil && refusal.Kind == inventory.KindDenied
	changes := r.Method != http.MethodGet && !isDry && !strings.HasPrefix(r.URL.Path, api.PathRollouts) // a rollout repeats its progress every few seconds
	isRoutine := c.Role == api.RoleHead || !changes && !a.secrets
	if isRoutine && !refused {
		return
	}
	out := line{
		user: c.Name, role: c.Role.String(), from: c.From, operation: cmp.Or(a.operation, r.Method+" "+r.URL.Path),
		result: "ok", objects: a.objects, entries: a.entries,
	}
	if len(out.objects) == 0 && a.target != "" {
		noun, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/"), "/")
		out.objects = []string{cmp.Or(inventory.ObjectOf(noun), strings.TrimSuffix(noun, "s")) + "/" + a.target}
	}
	if refusal != nil {
		out.result = string(refusal.Kind) + ": " + refusal.Text
		if len(out.objects) == 0 && refusal.Name != "" {
			out.objects = []string{refusal.Object + "/" + refusal.Name}
		}
	}
	if len(out.result) > maxResult {
		out.result = strings.ToValidUTF8(out.result[:maxResult], "") + "..."
	}
	out.objects = slices.Compact(out.objects)
	if c.Role == api.RoleNobody {
		l.unauthenticated.Do(func() { writeLine(l.log, out) })
		return
	}
	writeLine(l.log, out)
}

// Answer is a ResponseWriter that keeps the error of the response for the audit log.
type Answer struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer // only of an error
}

// Unwrap supports Flush of http.ResponseController.
func (w *Answer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader records the status of the answer.
func (w *Answer) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

func (w *Answer) Write(b []byte) (int, error) {
	if w.status >= http.StatusBadRequest && w.body.Len() < 1<<20 {
		w.body.Write(b)
	}
	return w.ResponseWriter.Write(b)
}

func (w *Answer) refusal() *inventory.Error {
	if w.status < http.StatusBadRequest {
		return nil
	}
	var e inventory.Error
	if json.Unmarshal(w.body.Bytes(), &e) != nil || e.Kind == "" {
		return inventory.Errorf(inventory.KindInvalid, "", "", "%s", http.StatusText(w.status))
	}
	return &e
}
