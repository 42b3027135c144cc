package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/agent/bootserver"
	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/console"
	"github.com/clustervision/luna/agent/doctor"
	"github.com/clustervision/luna/agent/exports"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/images"
	"github.com/clustervision/luna/agent/leader"
	"github.com/clustervision/luna/agent/membership"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/metrics"
	"github.com/clustervision/luna/agent/observe"
	"github.com/clustervision/luna/agent/power"
	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/agent/redeploy"
	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/agent/switches"
	"github.com/clustervision/luna/agent/web"
	"github.com/clustervision/luna/agent/why"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/inventory"
)

// member has the parts of a head in a cluster.
type member struct {
	machine *fsm.Machine
	api     *netguard.Listener // for people and heads
	http    *netguard.Listener // for nodes

	life     *membership.Lifecycle
	mesh     *mesh.Mesh
	images   *images.Images
	switches *switches.Switches
	events   *observe.Observer
	console  *console.Console
	doctor   *doctor.Doctor
	reporter *status.Reporter
	nodes    *bootserver.Server // nil on a witness
	logins   *power.Logins
	power    *power.Controller
	page     *web.Page
	server   *server.Server
	handler  http.Handler // of server

	leaderTasks []func(context.Context) error

	stop        chan struct{} // closed when replacement is set
	replacement atomic.Pointer[replacement]
}

// openMember opens the ports and files of a member. After an error, openMember closes the ports again.
func openMember(a *Agent, id *identity.Identity) (_ *member, err error) {
	cfg := &a.cfg
	m := &member{machine: fsm.New(), life: a.lifecycle, stop: make(chan struct{})}
	defer func() {
		if err != nil {
			err = errors.Join(err, m.close())
		}
	}()
	if m.api, err = config.Listen(cfg.Bind, cfg.APIPort, "api-port", mesh.IsHead(m.machine.View)); err != nil {
		return nil, err
	}
	if m.http, err = config.Listen(cfg.Bind, cfg.HTTPPort, "http-port", mesh.IsHead(m.machine.View)); err != nil {
		return nil, err
	}
	m.api.Distinguish(mesh.IsMachine(m.machine.View))
	m.mesh, err = mesh.New(cfg, m.machine, mesh.Options{Identity: id, APIPort: config.Port(m.api), HTTPPort: config.Port(m.http)})
	if err != nil {
		return nil, err
	}
	preparer := prepare.New(cfg.DataDir, m.machine)
	if m.images, err = images.New(m.mesh, preparer); err != nil {
		return nil, err
	}
	m.logins = power.NewLogins(m.mesh)
	m.power = power.New(m.mesh, m.logins)
	m.switches = switches.New(m.mesh)
	m.events = observe.New(m.mesh)
	if m.console, err = console.New(m.mesh, m.power); err != nil {
		return nil, err
	}
	m.page = web.New(web.Options{
		View: m.machine.View, Now: cfg.Now, Leaf: func() *x509.Certificate { return m.mesh.Keys.Trust().Leaf },
		Address: netip.AddrPortFrom(m.mesh.Describe().Address, uint16(config.Port(m.api))).String(),
		Cert:    cfg.WebCert, Key: cfg.WebKey, Warn: func(err error) { m.mesh.Warnings.Set("web-cert", err) },
	})
	reporter := status.New(m.mesh)
	m.reporter = reporter
	registry := metrics.New(m.mesh, reporter, m.events, m.images.Sent)
	redeployments := redeploy.New(m.mesh, m.images.Files)
	if !cfg.Witness {
		m.nodes = bootserver.New(m.mesh, m.images, m.logins, m.switches, m.events, registry, m.serveNodes)
		redeployments.Sent = m.nodes.RecordSent
	}
	m.leaderTasks = append(leader.Tasks(m.mesh, reporter), redeployments.EndHolds)
	authority := membership.NewAuthority(m.mesh, reporter)
	m.doctor = doctor.New(m.mesh, m.events, m.switches)
	m.server = &server.Server{
		Config: cfg, Lifecycle: a.lifecycle, Identify: m.caller, Mesh: m.mesh, RecentLog: &a.log,
		Authority: authority, Manager: membership.NewManager(m.mesh, authority), Reporter: reporter, Metrics: registry,
		Preparer: preparer, Images: m.images, Redeploy: redeployments, Exporter: exports.New(m.mesh),
		Power: m.power, Console: m.console, Switches: m.switches, Observer: m.events, Doctor: m.doctor, Page: m.page,
		Explainer: why.New(why.Sources{
			Mesh: m.mesh, Reporter: reporter, Observer: m.events, Switches: m.switches, Power: m.power, Console: m.console, Doctor: m.doctor,
		}),
		Prepare: func(ctx context.Context, c inventory.Command) (inventory.Command, error) {
			m.mesh.RecordAddresses(ctx)
			return preparer.Prepare(ctx, c)
		},
	}
	m.handler = m.server.Handler()
	return m, nil
}

// caller returns the sender of a request to the API.
func (m *member) caller(r *http.Request) api.Caller {
	if user, ok := localUser(r.Context()); ok {
		return api.Caller{Name: user, From: m.mesh.Name, Role: api.RoleLocal}
	}
	if c, ok := m.page.Caller(r); ok {
		return c
	}
	return m.mesh.Caller(r)
}

// close closes the ports at once.
func (m *member) close() error {
	var errs []error
	if m.mesh != nil { // first: the end of a listener would end Run, which informs the remote heads
		errs = append(errs, m.mesh.Peer.Close())
	}
	for _, l := range []*netguard.Listener{m.api, m.http} {
		if l == nil {
			continue
		}
		if err := l.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// run runs the parts until ctx ends or the member is replaced. The outer group has Raft, gossip and the swarm,
// and stops last.
func (m *member) run(ctx context.Context) error {
	for _, task := range m.leaderTasks {
		m.mesh.Peer.WhileLeader(task)
	}
	outerCtx, stopOuter := context.WithCancel(context.WithoutCancel(ctx))
	defer stopOuter()
	outer, outerCtx := errgroup.WithContext(outerCtx)
	outer.Go(func() error { return m.mesh.Peer.Run(outerCtx) })
	outer.Go(func() error { return m.images.RunSwarm(outerCtx) })

	innerCtx, stopInner := context.WithCancel(context.WithoutCancel(ctx))
	defer stopInner()
	go func() { // ends with the inner group
		select {
		case <-ctx.Done():
		case <-m.stop:
		case <-outerCtx.Done():
		case <-innerCtx.Done():
		}
		m.mesh.Peer.HandOver() // early, so that changes do not wait while the services stop
		stopInner()
	}()
	err := m.runServices(innerCtx)
	stopOuter()
	return errors.Join(err, outer.Wait(), m.close())
}

// runServices runs the inner group: the services for people, heads and nodes.
func (m *member) runServices(ctx context.Context) error {
	services, ctx := errgroup.WithContext(ctx)
	services.Go(func() error { return membership.Begin(ctx, m.mesh) })
	services.Go(func() error { return m.life.FollowAddress(ctx, m.mesh) })
	services.Go(func() error { return m.mesh.Run(ctx) })
	services.Go(func() error { return m.logins.Run(ctx) })
	services.Go(func() error { return m.power.Run(ctx) })
	services.Go(func() error { return m.switches.Run(ctx) })
	services.Go(func() error { return m.events.Run(ctx) })
	services.Go(func() error { return m.console.Run(ctx) })
	services.Go(func() error { return status.FreeCaches(ctx, m.reporter) })
	services.Go(func() error {
		l := tls.NewListener(m.api, m.page.TLS(m.mesh.Keys.Server(func(t *identity.Trust) *tls.Config { return t.API })))
		return serve(ctx, l, m.page.Handler(m.handler), m.mesh.Log)
	})
	if m.nodes != nil {
		services.Go(func() error { return m.nodes.Run(ctx, m.http) })
		services.Go(func() error { return m.images.Run(ctx, m.nodes.Busy) })
		services.Go(func() error { return m.doctor.Run(ctx) })
	}
	return services.Wait()
}

// serveNodes serves nodes over HTTP and HTTPS on the same port.
func (m *member) serveNodes(ctx context.Context, l *netguard.Listener, h http.Handler) error {
	l.Distinguish(mesh.IsMachine(m.machine.View))
	config := m.mesh.Keys.Server(func(t *identity.Trust) *tls.Config { return t.Nodes })
	return serve(ctx, l.WithOptionalTLS(config), h, m.mesh.Log)
}
