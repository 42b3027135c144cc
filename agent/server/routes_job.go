package server

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// exportRoutes registers the exports for other servers.
func (s *Server) exportRoutes() {
	on(s, api.RoleAdmin, "POST", "/v1/zones", "Write the DNS zones as files for BIND on this head", func(ctx context.Context, _ *none) (*body[api.Exported], error) {
		e, err := s.Exporter.Zones(ctx, true)
		return &body[api.Exported]{e}, err
	})
	on(s, api.RoleAdmin, "GET", "/v1/zones", "Export the DNS zones as files for BIND", func(ctx context.Context, _ *none) (*body[api.Exported], error) {
		e, err := s.Exporter.Zones(ctx, false)
		return &body[api.Exported]{e}, err
	})
	on(s, api.RoleAdmin, "GET", "/v1/dhcpd", "Export the inventory as a configuration for ISC dhcpd", func(ctx context.Context, in *struct {
		Failover bool `query:"failover" doc:"return a file for each server of a failover pair"`
	},
	) (*body[api.Exported], error) {
		reveal(ctx, true) // the configuration contains the boot tickets of nodes
		e, err := s.Exporter.DHCPConfig(in.Failover)
		return &body[api.Exported]{e}, err
	})
}

// job registers a long job for callers with at least the role min. The HTTP status is sent with the first event, so
// the last event reports a later failure. If the answer ends without "done" and without an error, the head has
// failed.
func job[R any](s *Server, min api.Role, path, summary string, do func(context.Context, inventory.Asker, string, R, func(api.JobEvent)) error) {
	op := operation("POST", path, summary)
	op.Description = "Role: " + min.String()
	op.Parameters = []*huma.Param{{Name: "name", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}}}
	registry := s.api.OpenAPI().Components.Schemas
	op.RequestBody = &huma.RequestBody{Content: map[string]*huma.MediaType{"application/json": {Schema: huma.SchemaFromType(registry, reflect.TypeFor[R]())}}}
	op.Responses = map[string]*huma.Response{"200": {
		Description: "one JobEvent on each line; the last JobEvent has the phase done, or an error",
		Content:     map[string]*huma.MediaType{"application/x-ndjson": {Schema: huma.SchemaFromType(registry, reflect.TypeFor[api.JobEvent]())}},
	}}
	s.api.OpenAPI().AddOperation(&op)
	s.mux.permit("POST", path, summary, min)
	s.mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		if refuseUnknownParameters(w, r, &op) || refuseDry(w, r) {
			return
		}
		var request R
		if r.ContentLength != 0 {
			if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&request); err != nil {
				writeError(w, inventory.Errorf(inventory.KindInvalid, "", "", "the request cannot be read: %v", err))
				return
			}
		}
		enc := json.NewEncoder(w)
		started := false
		emit := func(e api.JobEvent) {
			if !started {
				w.Header().Set("Content-Type", "application/x-ndjson")
				started = true
			}
			_ = enc.Encode(e)                         // a closed connection cancels the context, and so the job
			_ = http.NewResponseController(w).Flush() // likewise
		}
		err := do(r.Context(), caller(r.Context()).Asker(), r.PathValue("name"), request, emit)
		switch {
		case err == nil:
		case started:
			audit.Of(r.Context()).Fail(inventory.AsError(err))
			emit(api.JobEvent{Error: inventory.AsError(err)})
		default:
			writeError(w, inventory.AsError(err))
		}
	})
}

// refuseDry refuses a dry run of an operation that cannot be simulated.
func refuseDry(w http.ResponseWriter, r *http.Request) bool {
	dry, _ := r.Context().Value(dryRunKey{}).(bool)
	if dry {
		writeError(w, inventory.Errorf(inventory.KindInvalid, "", "", "this operation has no dry run: nothing was changed"))
	}
	return dry
}
