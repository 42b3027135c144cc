package server

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// eventQuery reads the query of a request.
func (s *Server) eventQuery(v url.Values) (q api.EventQuery, err error) {
	q.Node = v.Get("node")
	q.Local, _ = strconv.ParseBool(v.Get("local"))
	if mac := v.Get("mac"); mac != "" {
		if q.MAC, err = inventory.ParseMAC(mac); err != nil {
			return q, err
		}
	}
	if since := v.Get("since"); since != "" {
		if q.Since, err = time.Parse(time.RFC3339, since); err != nil {
			return q, inventory.Errorf(inventory.KindInvalid, "", "", "since='%s' is not a time in the format 2006-01-02T15:04:05Z", since)
		}
	}
	if q.Node != "" && !q.Local { // a remote head may not have new nodes yet
		_, err = selectNodes(s.Mesh.View(), "", q.Node)
	}
	return q, err
}

// maxFollowers limits the clients that follow events. A head asks all heads for the events of each of these clients every second.
const maxFollowers = 20

// eventRoutes registers the list of events. The answer has one Event in JSON on each line.
func (s *Server) eventRoutes() {
	op := s.operation(api.RoleReader, "GET", api.PathEvents, "List what the heads have observed of nodes and unknown machines")
	op.Parameters = []*huma.Param{
		queryParameter("node", huma.TypeString, "selection of nodes: a hostlist, @tag or %group; all machines by default"),
		queryParameter("mac", huma.TypeString, "MAC address of a machine"),
		queryParameter("since", huma.TypeString, "time of the oldest event, for example 2026-06-01T12:00:00Z; by default, all events of the selected machines, or the last hour of all machines"),
		queryParameter("follow", huma.TypeBoolean, "continue with new events until the client closes the connection; a changed event is sent again"),
		queryParameter("local", huma.TypeBoolean, "only the DHCP requests to the answering head, and the files that the head has sent"),
	}
	schema := huma.SchemaFromType(s.api.OpenAPI().Components.Schemas, reflect.TypeFor[api.Event]())
	op.Responses = map[string]*huma.Response{"200": {
		Description: "one Event on each line, the newest last", Content: map[string]*huma.MediaType{"application/x-ndjson": {Schema: schema}},
	}}
	s.handle(op, func(w http.ResponseWriter, r *http.Request) error {
		q, err := s.eventQuery(r.URL.Query())
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", "application/x-ndjson")
		out := json.NewEncoder(w)
		emit := func(list []api.Event) error {
			for _, e := range list {
				if err := out.Encode(e); err != nil {
					return err
				}
			}
			return http.NewResponseController(w).Flush()
		}
		if follow, _ := strconv.ParseBool(r.URL.Query().Get("follow")); follow {
			defer s.followers.Add(-1)
			if s.followers.Add(1) > maxFollowers && caller(r.Context()).Role < api.RoleAdmin { // readers cannot lock out administrators
				return inventory.Errorf(inventory.KindRefused, "", "", "%d clients already follow the events on this head: use a different head", maxFollowers)
			}
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			go s.whileAllowed(ctx, r, api.RoleReader, cancel)
			s.Observer.Follow(ctx, q, emit)
			return nil
		}
		_ = emit(s.Observer.Events(r.Context(), q)) // an error means a closed connection
		return nil
	})
}
