// Package agent runs a head. The package opens, starts, connects and stops the parts of a head. The parts are
// in subpackages.
//
// A new agent belongs to no cluster, and serves only the local socket. After `luna cluster init` or `luna
// join` the head is a member of a cluster, also after a restart. A member stops in two steps. First the member
// hands over leadership and stops the services for nodes and people. Nodes then find remote heads early. Then
// the member stops Raft, gossip and the swarm.
package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/hostlog"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/images"
	"github.com/clustervision/luna/agent/membership"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// Agent is a head. Make an Agent with New and call Run once.
type Agent struct {
	cfg       config.Config
	log       hostlog.Recent
	socket    net.Listener
	lifecycle *membership.Lifecycle
	unjoined  http.Handler // the API before the local head is a member

	mu     sync.Mutex
	member *member       // nil if this head belongs to no cluster
	joined chan struct{} // closed when member is set
}

var (
	// ErrDamaged means damaged data of the local head. The text of the error has the remedy.
	ErrDamaged = errors.New("the data of this head is damaged")
	// ErrMismatch means an invalid configuration, or a configuration different from the data of the local
	// head.
	ErrMismatch = errors.New("the configuration does not fit this head")
)

// explainDamage adds the remedy to errors of damaged data.
func explainDamage(cfg *config.Config, err error) error {
	var raft *consensus.DamagedError
	if !errors.Is(err, identity.ErrDamaged) && !errors.As(err, &raft) {
		return err
	}
	return fmt.Errorf("%w: %w; the other heads have a copy of everything: run `luna head replace %s --force` on another head, empty %s on this head, start the agent, and run `luna join` with the token. If there is no other head, run `luna cluster restore` with a backup", ErrDamaged, err, cfg.Name, cfg.DataDir)
}

// oldDataError is an [ErrMismatch] for a data directory of release e94f7f4.
type oldDataError string

func (oldDataError) Unwrap() error { return ErrMismatch }

func (dir oldDataError) Error() string {
	return fmt.Sprintf(`%s has the data of release e94f7f4 of Luna. The data is intact and was not changed: do not delete it. This release reads the data from a backup (docs/upgrade.md):
1. With the agents of e94f7f4 running, on one head: luna cluster backup /root/luna.backup
2. Stop the agents on all heads.
3. On each head: mv %[1]s %[1]s.e94f7f4 && mkdir -m 700 %[1]s && cp -al %[1]s.e94f7f4/artifacts %[1]s/
4. Start the agents of this release.
5. On the head with the backup: luna cluster restore /root/luna.backup
6. Add each other head with luna head invite and luna join`, filepath.Clean(string(dir)))
}

// New opens the socket and the ports of a member. The caller must call Run or Close.
func New(cfg config.Config) (*Agent, error) {
	if err := cfg.Complete(); err != nil {
		return nil, err
	}
	a := &Agent{cfg: cfg, joined: make(chan struct{})}
	a.cfg.Logger = a.log.Record(cfg.Logger)
	a.lifecycle = membership.New(&a.cfg, a)
	a.unjoined = unjoinedHandler(a)
	if err := os.MkdirAll(cfg.DataDir, 0o700); errors.Is(err, unix.ENOTDIR) {
		return nil, fmt.Errorf("%w: data-dir must be a directory: %w", ErrMismatch, err)
	} else if err != nil {
		return nil, fmt.Errorf("make the data directory: %w", err)
	}
	if consensus.HasSealedLog(filepath.Join(cfg.DataDir, identity.RaftDir)) { // before the first change of a file
		return nil, oldDataError(cfg.DataDir)
	}
	id, err := identity.Load(cfg.DataDir)
	if err != nil {
		return nil, explainDamage(&cfg, err)
	}
	if id != nil {
		if err := matches(&cfg, id); err != nil {
			return nil, err
		}
	}
	identity.AwaitAddress(cfg.Bind)
	if a.socket, err = listenSocket(cfg.Socket); err != nil {
		return nil, err
	}
	removeTemporary(&cfg)
	if id != nil {
		m, err := openMember(a, id)
		if err != nil {
			a.socket.Close()
			return nil, explainDamage(&cfg, err)
		}
		a.setMember(m)
	}
	return a, nil
}

// matches returns an error if the configuration does not match the identity.
func matches(cfg *config.Config, id *identity.Identity) error {
	switch {
	case id.Name != cfg.Name:
		return fmt.Errorf("%w: %s belongs to head '%s', but the name of this agent is '%s': set name to '%s', or use an empty data-dir", ErrMismatch, cfg.DataDir, id.Name, cfg.Name, id.Name)
	case id.Witness && !cfg.Witness:
		return fmt.Errorf("%w: head '%s' is a witness of its cluster: set witness to true. To serve nodes, the head must leave and join again", ErrMismatch, id.Name)
	case cfg.Witness && !id.Witness:
		return fmt.Errorf("%w: head '%s' is not a witness of its cluster: set witness to false. To become a witness, the head must leave and join again", ErrMismatch, id.Name)
	}
	return nil
}

// temporary matches half-written files of a killed agent.
var temporary = regexp.MustCompile(`^(` + images.WorkDir + `|(identity\.json|addresses\.json|confirmed|join\.key|restore\.snap)\.)[0-9]+$`)

// removeTemporary removes temporary files of a former run.
func removeTemporary(cfg *config.Config) {
	entries, err := os.ReadDir(cfg.DataDir)
	for _, e := range entries {
		if temporary.MatchString(e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(cfg.DataDir, e.Name())))
		}
	}
	if err != nil {
		cfg.Logger.Warn("cannot remove temporary files", "err", err)
	}
}

// listenSocket opens the local socket for root, and removes the old socket of a killed agent.
func listenSocket(path string) (net.Listener, error) {
	if c, err := net.DialTimeout("unix", path, time.Second); err == nil {
		c.Close()
		return nil, fmt.Errorf("another agent listens on %s: stop that agent, or set another --socket and --data-dir", path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("make the directory of the socket: %w", err)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("remove the old socket: %w", err)
	}
	// Linux gives the file the mode of the socket. A later chmod would leave a moment in which other users can connect, and
	// a umask would affect the whole process.
	private := net.ListenConfig{Control: func(_, _ string, socket syscall.RawConn) error {
		var failed error
		err := socket.Control(func(fd uintptr) { failed = unix.Fchmod(int(fd), 0o600) })
		return errors.Join(err, failed)
	}}
	l, err := private.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, fmt.Errorf("open the socket: %w", err)
	}
	return l, nil
}

// Run serves until ctx ends, and then stops the parts in order.
func (a *Agent) Run(ctx context.Context) error {
	parts, ctx := errgroup.WithContext(ctx)
	parts.Go(func() error { return serve(ctx, a.socket, a, a.cfg.Logger) })
	parts.Go(func() error { return a.runMembers(ctx) })
	err := parts.Wait()
	a.cfg.Logger.Info("agent stopped")
	return err
}

// runMembers runs the local head as a member whenever the head belongs to a cluster.
func (a *Agent) runMembers(ctx context.Context) error {
	for {
		m := a.waitMember(ctx)
		if m == nil {
			return nil
		}
		err := m.run(ctx)
		r := m.replacement.Load()
		if err != nil || r == nil {
			return err
		}
		a.setMember(nil)
		if err := a.replace(r); err != nil {
			return err
		}
	}
}

// replacement describes the next member after the present member.
type replacement struct {
	next func() (*identity.Identity, error)
	done chan error
}

func (a *Agent) replace(r *replacement) error {
	id, err := r.next()
	if id == nil {
		r.done <- err
		return err
	}
	m, openErr := openMember(a, id)
	if openErr == nil {
		a.setMember(m)
	}
	r.done <- errors.Join(err, openErr)
	return openErr
}

// Replace stops the present member and continues with the identity from next: see [membership.Host].
func (a *Agent) Replace(ctx context.Context, next func() (*identity.Identity, error)) error {
	r := &replacement{next: next, done: make(chan error, 1)}
	m := a.current()
	if m == nil || !m.replacement.CompareAndSwap(nil, r) {
		return inventory.Errorf(inventory.KindUnavailable, "head", a.cfg.Name, "this head is about to leave the cluster")
	}
	close(m.stop)
	select {
	case err := <-r.done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Open makes the local head a member and stores the identity.
func (a *Agent) Open(id *identity.Identity) (*mesh.Mesh, error) {
	m, err := openMember(a, id)
	if err != nil {
		return nil, inventory.Errorf(inventory.KindRefused, "head", a.cfg.Name, "%v", err)
	}
	if err := id.Save(a.cfg.DataDir); err != nil {
		return nil, errors.Join(err, m.close())
	}
	a.setMember(m)
	return m.mesh, nil
}

// setMember sets the member for Run. Nil means an unjoined head.
func (a *Agent) setMember(m *member) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.member = m
	if m == nil {
		a.joined = make(chan struct{})
	} else {
		close(a.joined)
	}
}

func (a *Agent) current() *member {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.member
}

// waitMember waits until the local head is a member. At the end of ctx, the result is nil only for an unjoined head,
// because a member must run to close its ports.
func (a *Agent) waitMember(ctx context.Context) *member {
	a.mu.Lock()
	joined := a.joined
	a.mu.Unlock()
	select {
	case <-joined:
	case <-ctx.Done():
	}
	return a.current()
}

// Mesh returns the local head as a member, or nil for an unjoined head.
func (a *Agent) Mesh() *mesh.Mesh {
	if m := a.current(); m != nil {
		return m.mesh
	}
	return nil
}

// Server returns the server of the API, or nil for an unjoined head.
func (a *Agent) Server() *server.Server {
	if m := a.current(); m != nil {
		return m.server
	}
	return nil
}

// HasImage reports whether the local head has the files of a version of the osimage.
func (a *Agent) HasImage(o *inventory.OSImage) bool {
	m := a.current()
	return m != nil && m.images.Has(o)
}

// Close closes an agent without Run. Remote heads see the end of a running agent as a crash.
func (a *Agent) Close() error {
	var err error
	if m := a.current(); m != nil { // before the socket: see member.close
		err = m.close()
	}
	return errors.Join(err, a.socket.Close())
}

// Responsive reports whether the agent works. The timeout is long, because a restart does not help a slow
// machine.
func (a *Agent) Responsive() bool {
	m := a.Mesh()
	return m == nil || m.Monitor.Responsive(20*time.Second)
}

// Readiness reports whether the start of the local head is complete, and describes the state in a line. An
// unjoined head is ready, and a head without a leader too.
func (a *Agent) Readiness() (ready bool, text string) {
	m := a.current()
	if m == nil {
		return true, mesh.Unjoined.Rights().Text
	}
	if err := m.mesh.Monitor.Excluded(); err != nil {
		return true, err.Error()
	}
	if m.nodes != nil && m.nodes.Starting() {
		return false, "opens its services for nodes"
	}
	state := m.mesh.State()
	list := []string{state.Rights().Text}
	if err := m.mesh.Peer.DiskError(); err != nil {
		list = append(list, "does not vote, its disk cannot be written: "+err.Error())
	}
	inv := m.mesh.View()
	if self, ok := inv.Head(a.cfg.Name); ok {
		if self.Drained {
			list = append(list, "is drained")
		}
		if on := status.NetworksOf(inv, self); len(on) > 0 {
			list = append(list, "answers DHCP on "+strings.Join(on, ", "))
		}
	}
	if n := len(m.mesh.Warnings.List()); n > 0 {
		list = append(list, fmt.Sprintf("has %s: luna head show %s", plural.Count(n, "warning", "warnings"), a.cfg.Name))
	}
	return state != mesh.CatchingUp, strings.Join(list, "; ")
}
