package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/stmcginnis/gofish/schemas"

	"github.com/clustervision/luna/internal/sleep"
)

const (
	// maxRefusals limits the failed logins of an operation. Many BMCs lock an account or block the client after three.
	maxRefusals = 2
	// sessionGrace is the time to close a session after the end of the operation.
	sessionGrace = 2 * time.Second
)

// find reads the service root, which needs no login (DSP0266, "Resource and operation authentication requirements"). Some BMCs
// demand a login anyway. Then an error in the format of Redfish identifies the service, and the sessions have the standard link.
func (r *redfish) find(ctx context.Context) error {
	err := r.readRoot(ctx)
	if f, ok := errors.AsType[*failure](err); ok && f.status == http.StatusUnauthorized && f.details.Code != "" {
		r.sessions, r.systems = schemas.DefaultServiceRoot+"SessionService/Sessions", schemas.DefaultServiceRoot
		return nil
	}
	return err
}

func (r *redfish) readRoot(ctx context.Context) error {
	root, err := r.get(ctx, schemas.DefaultServiceRoot)
	switch status := statusOf(err); {
	case errors.Is(err, errNoJSON), status == http.StatusNotFound, status/100 == 3, err == nil && root.Systems == "":
		return fmt.Errorf("%w: the web server at %s has no computer system below %s", ErrNoRedfish, r.addr, schemas.DefaultServiceRoot)
	case err != nil:
		return err
	}
	r.root, r.sessions, r.systems = *root, root.Links.Sessions.String(), root.Systems.String()
	return nil
}

// login tries the logins of the target in turn, if the guard trusts the certificate.
func (w *wire) login(ctx context.Context) error {
	if err := w.target.Redfish.Guard.Trust(w.certificate()); err != nil {
		return err
	}
	var first error
	refusals := 0
	for i, l := range w.target.logins() {
		err := w.target.Redfish.Guard.Login(ctx, l, func() error {
			refusals++
			return w.authenticate(ctx, l)
		})
		if w.accepted = i; !errors.Is(err, ErrLogin) {
			return err
		}
		if first = cmp.Or(first, err); refusals == maxRefusals {
			break
		}
	}
	return first
}

// loginAs logs in with a login that has worked before.
func (w *wire) loginAs(ctx context.Context, l Login) error {
	return w.target.Redfish.Guard.Login(ctx, l, func() error { return w.authenticate(ctx, l) })
}

// authenticate opens a session. A service without sessions gets the password with each request.
func (w *wire) authenticate(ctx context.Context, l Login) (err error) {
	if w.sessions != "" {
		err = w.openSession(ctx, l)
	}
	if w.sessions == "" || slices.Contains([]int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}, statusOf(err)) {
		w.basic = &l
		if _, err = w.persist(ctx, request{method: http.MethodGet, link: w.systems}); err != nil { //nolint:bodyclose // in memory
			w.basic = nil
		}
	}
	if f, ok := errors.AsType[*failure](err); ok && f.demand != nil { // the password is right, but opens no session
		w.basic, w.demand = &l, f.demand
		return nil
	}
	// Some BMCs answer a wrong password with the status 400.
	if f, ok := errors.AsType[*failure](err); ok && !f.busy() && f.status/100 == 4 {
		return fmt.Errorf("%w: %s refuses user %q over Redfish (HTTP status %d)", ErrLogin, w.addr, l.User, f.status)
	}
	return err
}

// openSession waits for the answer also after the end of ctx, because only the answer has the token that closes the session.
func (w *wire) openSession(ctx context.Context, l Login) error {
	if ctx.Err() != nil {
		return w.unreachable(ctx, ctx.Err())
	}
	patient, cancel := outlast(ctx, sessionGrace)
	defer cancel()
	resp, err := w.persist(patient, request{method: http.MethodPost, link: w.sessions, body: map[string]string{"UserName": l.User, "Password": l.Password}})
	if err != nil {
		if ctx.Err() != nil && statusOf(err) == 0 {
			return w.unreachable(ctx, ctx.Err())
		}
		return err
	}
	defer resp.Body.Close()
	var session struct {
		ODataID string `json:"@odata.id"`
	}
	content, _ := io.ReadAll(resp.Body) // from memory
	w.demand = demandIn(content)
	_ = json.Unmarshal(content, &session) // the body is only a substitute for the header
	// The header can have the host name of the BMC, so only the path counts. Some BMCs send a relative path with a wrong base.
	for _, link := range []string{session.ODataID, resp.Header.Get("Location")} {
		if at, err := url.Parse(link); err == nil && (w.session == "" || strings.HasPrefix(at.Path, "/")) {
			w.session = at.EscapedPath()
		}
	}
	if w.token = resp.Header.Get("X-Auth-Token"); w.token == "" {
		w.basic = &l
	}
	return nil
}

// outlast returns a context that ends some time after ctx.
func outlast(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		_ = sleep.For(longer, grace) // ends early with the returned function
		cancel()
	})
	return longer, func() { stop(); cancel() }
}

// logout closes the session, because BMCs support only a few sessions. The context of the operation may have ended.
func (w *wire) logout() {
	if w.session != "" {
		ctx, cancel := context.WithTimeout(context.Background(), sessionGrace)
		defer cancel()
		_, _ = w.persist(ctx, request{method: http.MethodDelete, link: w.session}) //nolint:bodyclose // without an answer, the session expires
	}
	w.session, w.token, w.basic = "", "", nil
}

func (w *wire) close() {
	w.logout()
	w.client.CloseIdleConnections()
}
