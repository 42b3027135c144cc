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
	on(s, api.RoleAdmin, "POST", "/v1/zones", "Write the DNS zones as files for BIND on this head", func(ctx context.Context, _ *none) (api.Exported, error) {
		return s.Exporter.Zones(ctx, true)
	})
	on(s, api.RoleAdmin, "GET", "/v1/zones", "Export the DNS zones as files for BIND", func(ctx context.Context, _ *none) (api.Exported, error) {
		return s.Exporter.Zones(ctx, false)
	})
	on(s, api.RoleAdmin, "GET", "/v1/dhcpd", "Export the inventory as a configuration for ISC dhcpd", func(ctx context.Context, in *struct {
		Failover bool `query:"failover" doc:"return a file for each server of a failover pair"`
	},
	) (api.Exported, error) {
		reveal(ctx, true) // the configuration contains the boot tickets of nodes
		return s.Exporter.DHCPConfig(in.Failover)
	})
}

// job registers a long job for callers with at least the role min. The HTTP status is sent with the first event, so
// the last event reports a later failure. If the answer ends without "done" and without an error, the head has
// failed.
func job[R any](s *Server, min api.Role, path, summary string, do func(context.Context, inventory.Asker, string, R, func(api.JobEvent)) error) {
	op := s.operation(min, "POST", path, summary)
	op.Parameters = []*huma.Param{nameParameter("")}
	registry := s.api.OpenAPI().Components.Schemas
	op.RequestBody = &huma.RequestBody{Content: map[string]*huma.MediaType{"application/json": {Schema: huma.SchemaFromType(registry, reflect.TypeFor[R]())}}}
	op.Responses = map[string]*huma.Response{"200": {
		Description: "one JobEvent on each line; the last JobEvent has the phase done, or an error",
		Content:     map[string]*huma.MediaType{"application/x-ndjson": {Schema: huma.SchemaFromType(registry, reflect.TypeFor[api.JobEvent]())}},
	}}
	s.handle(op, func(w http.ResponseWriter, r *http.Request) error {
		var request R
		if r.ContentLength != 0 {
			if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&request); err != nil {
				return inventory.Errorf(inventory.KindInvalid, "", "", "the request cannot be read: %v", err)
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
		if err == nil || !started {
			return err
		}
		audit.Of(r.Context()).Fail(inventory.AsError(err))
		emit(api.JobEvent{Error: inventory.AsError(err)})
		return nil
	})
}
