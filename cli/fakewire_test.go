package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// This file puts the invented answers of a testHead in front of its real API.

// front returns the API of the head with the invented answers.
func (h *testHead) front() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", h.Agent)
	h.inventHeads(mux)
	h.inventImages(mux)
	h.inventNodes(mux)
	mux.HandleFunc("GET /v1/log", h.logAtFixedTime)
	mux.HandleFunc("GET /v1/log/{id}", h.logAtFixedTime)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.mu.Lock()
		stale := h.stale
		h.mu.Unlock()
		isDry := r.URL.Query().Has(api.DryRunParameter)
		readsState := (r.Method == http.MethodGet || isDry) && r.URL.Path != "/v1/head" && r.URL.Path != "/v1/backup"
		if stale != "" && readsState && r.Header.Get(api.ReadHeader) != api.ReadLocal {
			w.Header().Set(api.StaleHeader, stale)
		}
		if isDry { // the real API refuses the dry runs of all invented routes
			h.ServeHTTP(w, r)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

func (h *testHead) inventHeads(mux *http.ServeMux) {
	inventAnswer(mux, "GET /v1/head", h.self)
	inventAnswer(mux, "GET /v1/heads", h.heads)
	inventAnswer(mux, "GET /v1/status", h.status)
	inventAnswer(mux, "GET /v1/heads/{name}/safe", h.safe)
	inventAnswer(mux, "GET /v1/rotation", h.nextRotation)
	inventAnswer(mux, "POST /v1/rotation", h.rotate)
	inventAnswer(mux, "POST /v1/recover", h.recoverAlone)
	inventAnswer(mux, "POST /v1/credentials/{name}", h.issueCredential)
	inventAnswer(mux, "POST /v1/web-links", webLink)
	inventAnswer(mux, "GET /v1/doctor", h.checkNetworks)
	inventAnswer(mux, "GET /v1/zones", h.zones)
	inventAnswer(mux, "POST /v1/zones", h.zones)
	inventAnswer(mux, "GET /v1/dhcpd", dhcpConfig)
	inventAnswer(mux, "POST "+api.PathRestore, restoreBackup)
	inventAnswer(mux, "DELETE /v1/heads/{name}", func(r *http.Request) (any, error) {
		return nil, h.removeHead(r.PathValue("name"), r.FormValue("force") == "true")
	})
	inventChange(mux, "POST /v1/cluster", func(_ string, p inventory.Patch[inventory.ClusterSettings]) (any, error) { return h.initCluster(p) })
	inventChange(mux, "POST /v1/join", func(_ string, r api.JoinRequest) (any, error) { return nil, h.join(r) })
	inventChange(mux, "POST /v1/heads/invite", func(_ string, r api.InviteRequest) (any, error) { return invitation(r.TTL), nil })
	inventChange(mux, "POST /v1/heads/{name}/replace", func(name string, r api.ReplaceRequest) (any, error) {
		return invitation(r.TTL), h.removeHead(name, r.Force)
	})
	inventJob(mux, "POST /v1/heads/{name}/drain", h.drain)
	inventJob(mux, "POST /v1/heads/{name}/leave", leave)
	mux.HandleFunc("GET /v1/backup", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, testBackup+"what there is") })
}

func (h *testHead) inventImages(mux *http.ServeMux) {
	inventAnswer(mux, "GET /v1/osimages/{name}/kernels", h.kernels)
	inventJob(mux, "POST /v1/osimages/{name}/pack", h.build)
	inventJob(mux, "POST /v1/osimages/{name}/clone", h.clone)
	inventJob(mux, "POST /v1/osimages/{name}/grab", h.grab)
}

func (h *testHead) inventNodes(mux *http.ServeMux) {
	inventAnswer(mux, "GET /v1/machines", h.machines)
	inventAnswer(mux, "GET /v1/macs", h.macs)
	inventAnswer(mux, "GET /v1/nodes/{name}/script/{step}", h.script)
	inventAnswer(mux, "GET /v1/nodes/{name}/console", h.consoleLines)
	inventAnswer(mux, "GET /v1/nodes/{name}/bmc/facts", func(*http.Request) (any, error) { return struct{}{}, nil })
	mux.HandleFunc("POST /v1/nodes/{name}/console", openConsole)
	mux.HandleFunc("GET /v1/why", func(w http.ResponseWriter, r *http.Request) {
		names, err := h.selectNodes(w, r.FormValue("names"))
		reply(w, inventedFindings(names, r.FormValue("notes") == "true"), err)
	})
	mux.HandleFunc("POST /v1/nodes/{name}/power", func(w http.ResponseWriter, r *http.Request) {
		runJob(w, r, func(nodes string, r api.PowerRequest, progress func(api.JobEvent)) error {
			names, err := h.selectNodes(w, nodes)
			if err == nil {
				h.power(names, r, progress)
			}
			return err
		})
	})
}

// selectNodes lets the real API expand a selection, and passes its warning on.
func (h *testHead) selectNodes(w http.ResponseWriter, selection string) (names []string, _ error) {
	if selection == "" {
		return nil, nil
	}
	answer := httptest.NewRecorder()
	h.ServeHTTP(answer, httptest.NewRequestWithContext(context.Background(), http.MethodGet, "/v1/states?brief=true&names="+url.QueryEscape(selection), nil))
	maps.Copy(w.Header(), answer.Header())
	if answer.Code != http.StatusOK {
		refusal := new(inventory.Error)
		return nil, cmp.Or[error](json.NewDecoder(answer.Body).Decode(refusal), refusal)
	}
	var states []state.NodeState
	err := json.NewDecoder(answer.Body).Decode(&states)
	for _, s := range states {
		names = append(names, s.Name)
	}
	return names, err
}

var timeOfEntry = regexp.MustCompile(`"at":"[^"]*"`)

// logAtFixedTime answers with the real change log, in which all entries have the time created.
func (h *testHead) logAtFixedTime(w http.ResponseWriter, r *http.Request) {
	answer := httptest.NewRecorder()
	h.ServeHTTP(answer, r)
	w.WriteHeader(answer.Code)
	_, _ = w.Write(timeOfEntry.ReplaceAll(answer.Body.Bytes(), fmt.Appendf(nil, `"at":%q`, created.Format(time.RFC3339))))
}

// reply writes an answer, or the error.
func reply(w http.ResponseWriter, answer any, err error) {
	if err != nil {
		refusal := inventory.AsError(err)
		w.WriteHeader(api.StatusOf(refusal.Kind))
		answer = refusal
	}
	_ = json.NewEncoder(w).Encode(answer) // fails if the client is gone
}

// inventAnswer adds a route without JSON in its request.
func inventAnswer[T any](mux *http.ServeMux, pattern string, do func(*http.Request) (T, error)) {
	mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		answer, err := do(r)
		reply(w, answer, err)
	})
}

// inventChange adds a route with JSON in its request. do gets the name in the path.
func inventChange[R any](mux *http.ServeMux, pattern string, do func(name string, request R) (any, error)) {
	inventAnswer(mux, pattern, func(r *http.Request) (any, error) {
		var request R
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			return nil, inventory.Errorf(inventory.KindInvalid, "", "", "%v", err)
		}
		return do(r.PathValue("name"), request)
	})
}

// inventJob adds a route whose answer has an event on each line.
func inventJob[R any](mux *http.ServeMux, pattern string, do func(name string, request R, progress func(api.JobEvent)) error) {
	mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { runJob(w, r, do) })
}

func runJob[R any](w http.ResponseWriter, r *http.Request, do func(name string, request R, progress func(api.JobEvent)) error) {
	var request R
	started := false
	progress := func(e api.JobEvent) {
		started = true
		reply(w, e, nil)
		_ = http.NewResponseController(w).Flush()
	}
	err := json.NewDecoder(r.Body).Decode(&request)
	if err == nil {
		err = do(r.PathValue("name"), request, progress)
	}
	switch {
	case err == nil:
	case started:
		progress(api.JobEvent{Error: inventory.AsError(err)})
	default:
		reply(w, nil, err)
	}
}
