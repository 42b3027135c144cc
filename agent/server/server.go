// Package server answers the requests of the API. Each route states its permission, and calls a part of the agent.
// Package api has the types and the client.
package server

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/console"
	"github.com/clustervision/luna/agent/doctor"
	"github.com/clustervision/luna/agent/exports"
	"github.com/clustervision/luna/agent/hostlog"
	"github.com/clustervision/luna/agent/images"
	"github.com/clustervision/luna/agent/membership"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/metrics"
	"github.com/clustervision/luna/agent/observe"
	"github.com/clustervision/luna/agent/power"
	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/agent/redeploy"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/agent/switches"
	"github.com/clustervision/luna/agent/web"
	"github.com/clustervision/luna/agent/why"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
)

// Server has the parts of a head that answer requests. Set the fields, and then call either Handler or UnjoinedHandler once.
type Server struct {
	Config    *config.Config
	Lifecycle *membership.Lifecycle
	// Identify returns the caller of a request, by the connection and the present inventory of the head.
	Identify func(*http.Request) api.Caller

	// Only a member of a cluster has the following parts.
	Mesh      *mesh.Mesh
	Authority *membership.Authority
	Preparer  *prepare.Preparer
	Console   *console.Console
	Doctor    *doctor.Doctor
	Explainer *why.Explainer
	Exporter  *exports.Exporter
	Images    *images.Images
	Manager   *membership.Manager
	Metrics   *metrics.Registry
	Observer  *observe.Observer
	Page      *web.Page
	Power     *power.Controller
	RecentLog *hostlog.Recent
	Redeploy  *redeploy.Steps
	Reporter  *status.Reporter
	Switches  *switches.Switches
	// Prepare completes a command with the facts of this machine: its addresses, name, directories, kernels and users. Tests
	// replace it to invent a machine.
	Prepare func(context.Context, inventory.Command) (inventory.Command, error)

	api huma.API
	mux *routes

	followers atomic.Int64 // clients that follow events
	undos     undoChecks
	renderers templates.Cache
	recent    sync.Map // key to *recentAnswer: see recently
}

// Handler returns the API of a member.
func (s *Server) Handler() http.Handler {
	s.newAPI()
	s.lifecycleRoutes()
	s.clusterRoutes()
	s.credentialRoutes()
	s.objectRoutes()
	s.fileRoutes()
	s.netbootRoutes()
	s.nodeRoutes()
	s.stateRoutes()
	s.versionRoutes()
	s.headRoutes()
	s.eventRoutes()
	s.switchRoutes()
	s.historyRoutes()
	s.documentRoutes()
	s.exportRoutes()
	s.buildRoutes()
	s.bmcRoutes()
	s.syncRoutes()
	s.redeployRoutes()
	s.diskRoutes()
	s.addressRoutes()
	s.consoleRoutes()
	s.whyRoutes()
	s.webRoutes()
	s.reportRoutes()
	return s.handler()
}

// newAPI creates an API without operations.
func (s *Server) newAPI() {
	setErrorFormat()
	s.mux = &routes{ServeMux: http.NewServeMux(), wrap: s.checkingExclusions}
	s.api = humago.New(s.mux, describe(s.Config.Version))
}
