package agent

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"runtime/debug"

	"github.com/clustervision/luna/inventory"
)

// reportPanics logs a panic of a handler as an error, and answers the request with an error. If the answer has begun, the
// connection is aborted, so that the client cannot take a part of the answer for the whole answer.
func reportPanics(h http.Handler, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := &response{ResponseWriter: w}
		defer func() {
			cause := recover()
			if cause == nil {
				return
			}
			if cause == http.ErrAbortHandler { //nolint:errorlint // net/http compares in the same way
				panic(cause)
			}
			// The stack names the handler. The path may contain a boot ticket.
			log.Error("panic in the handler of a request", "method", r.Method, "from", r.RemoteAddr, "panic", cause, "stack", string(debug.Stack()))
			if out.begun {
				panic(http.ErrAbortHandler)
			}
			clear(w.Header())
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusInternalServerError)
			err := inventory.Errorf(inventory.KindInternal, "", "", "the request failed because of a bug in Luna, and a change may have been made or not: `journalctl -u luna` on the head shows the details for a bug report")
			_ = json.NewEncoder(w).Encode(err) // fails if the client is gone
		}()
		h.ServeHTTP(out, r)
	})
}

// response records whether an answer has begun.
type response struct {
	http.ResponseWriter
	begun bool
}

// Unwrap supports http.ResponseController.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *response) WriteHeader(status int) {
	w.begun = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *response) Write(b []byte) (int, error) {
	w.begun = true
	return w.ResponseWriter.Write(b)
}

// ReadFrom lets the server send files with sendfile(2).
func (w *response) ReadFrom(r io.Reader) (int64, error) {
	w.begun = true
	return io.Copy(w.ResponseWriter, r)
}
