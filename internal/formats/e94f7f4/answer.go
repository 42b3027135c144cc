package e94f7f4

import (
	"bytes"
	"context"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/clustervision/luna/internal/text/lazyregexp"
)

type connectionKey struct{}

// WithConnection returns the context of a new connection, for [Documents].
func WithConnection(ctx context.Context) context.Context {
	return context.WithValue(ctx, connectionKey{}, new(atomic.Bool))
}

// oneRange matches a single DHCP range in JSON. A text cannot match, because the quotes in a text are escaped.
var oneRange = lazyregexp.New(`"dhcp_range":"([0-9a-f.:]+)-([0-9a-f.:]+)"`)

// Documents wraps a handler of /v1/document, so that "luna apply" and "luna diff" of e94f7f4 work.
//
// These commands send a dry run with the parameter prune, and then read the export on the same connection. The request for the
// export is the same in both releases, but the type of dhcp_range differs. So only an export after such a dry run has the old
// form.
func Documents(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		afterDryRun, known := r.Context().Value(connectionKey{}).(*atomic.Bool)
		dryRun := r.Method == http.MethodPost && r.URL.RawQuery == "prune=false&dry_run=true"
		export := known && afterDryRun.Swap(dryRun) && r.Method == http.MethodGet
		if !dryRun && !export {
			h(w, r)
			return
		}
		a := &answer{ResponseWriter: w, status: http.StatusOK}
		h(a, r)
		// The old client keeps the connection only if the answer has a length, and ends with the JSON value.
		b := oneRange.ReplaceAll(bytes.TrimSpace(a.body.Bytes()), []byte(`"dhcp_range":{"start":"$1","end":"$2"}`))
		w.Header().Set("Content-Length", strconv.Itoa(len(b)))
		w.WriteHeader(a.status)
		_, _ = w.Write(b) // fails if the client is gone
	}
}

// answer keeps an answer in memory.
type answer struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (a *answer) WriteHeader(status int)      { a.status = status }
func (a *answer) Write(b []byte) (int, error) { return a.body.Write(b) }
