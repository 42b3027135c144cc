package agent

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/api"
)

// idleTime is the time after which a head closes an idle connection.
const idleTime = 2 * time.Minute

// serve answers HTTP requests on a listener until ctx ends. Open requests then have two seconds to finish.
func serve(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger) error {
	s := &http.Server{
		Handler: reportPanics(h, log), ReadHeaderTimeout: 5 * time.Second, IdleTimeout: idleTime,
		BaseContext: func(net.Listener) context.Context { return context.WithoutCancel(ctx) }, // Close ends open requests
		ConnContext: withUser,
		ErrorLog:    slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	select {
	case err := <-done:
		s.Close() // open connections
		return fmt.Errorf("serve %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	if s.Shutdown(grace) != nil {
		s.Close()
	}
	<-done //nolint:errcheck // http.ErrServerClosed
	return nil
}

// ServeHTTP serves the API on the local socket.
func (a *Agent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if m := a.current(); m != nil {
		m.handler.ServeHTTP(w, r)
		return
	}
	a.unjoined.ServeHTTP(w, r)
}

// unjoinedHandler returns the API of an unjoined head.
func unjoinedHandler(a *Agent) http.Handler {
	s := &server.Server{Config: &a.cfg, Lifecycle: a.lifecycle, Identify: func(r *http.Request) api.Caller {
		return api.Caller{Name: a.User(r.Context()), From: a.cfg.Name, Role: api.RoleLocal}
	}}
	return s.UnjoinedHandler()
}

type userKey struct{}

// withUser adds the client user of a unix socket to the context of a connection.
func withUser(ctx context.Context, c net.Conn) context.Context {
	s, ok := c.(*net.UnixConn)
	if !ok {
		return ctx
	}
	name := "root" // only root can open the socket
	if raw, err := s.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
				name = loginName(cred)
			}
		})
	}
	return context.WithValue(ctx, userKey{}, name)
}

// loginName returns the login user from the audit system of the kernel, or else the user of the process.
// Behind sudo, the user of the process is always root.
func loginName(cred *unix.Ucred) string {
	uid := strconv.FormatUint(uint64(cred.Uid), 10)
	const unset = "4294967295"
	if b, err := os.ReadFile("/proc/" + strconv.Itoa(int(cred.Pid)) + "/loginuid"); err == nil {
		if login := strings.TrimSpace(string(b)); login != unset && login != "" {
			uid = login
		}
	}
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return "uid " + uid
}

// localUser returns the user behind a request over the local socket.
func localUser(ctx context.Context) (string, bool) {
	name, ok := ctx.Value(userKey{}).(string)
	return name, ok
}

// User returns the local user behind a request.
func (a *Agent) User(ctx context.Context) string {
	name, _ := localUser(ctx)
	return name
}
