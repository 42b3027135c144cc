package bmc

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"strings"
)

// This file finds the way to the serial console of a machine.

const (
	defaultSSHPort = 22
	// systemVariable in a command stands for the ID of the computer system.
	systemVariable = "{system}"
)

// Serial is a connection to the serial port of a machine: a [Console] or an [SSHConsole].
type Serial interface {
	// Send takes input without blocking, and returns the number of accepted bytes.
	Send(input []byte) int
	Close()
	Closed() bool
}

// SSHRoute is the way to a serial console over SSH.
type SSHRoute struct {
	// Port is a TCP port of the BMC.
	Port uint16
	// Command has the lines for the shell of the BMC, separated by semicolons. "": the login leads to the console.
	Command string
}

// ConsoleRequest has the arguments of [Consoles.Connect].
type ConsoleRequest struct {
	// Take, Output and Ended are the arguments of [Consoles.Open]. Take has no effect over SSH.
	Take   bool
	Output func([]byte)
	Ended  func(error)
	// Route replaces the route that the BMC announces, unless Route is empty.
	Route SSHRoute
	// Guard decides whether the SSH server gets a password. Trust gets the fingerprint of the host key in the format of OpenSSH.
	Guard Guard
}

// Connect is like [Consoles.Open], but uses SSH if the BMC works only with Redfish. The SSH server gets only the login that
// Redfish has just accepted. The end of Run does not close an [SSHConsole].
func (a *Consoles) Connect(ctx context.Context, t Target, request ConsoleRequest) (Serial, error) {
	c, err := open(ctx, t, openConsole)
	if err != nil {
		return nil, err
	}
	if s, ok := c.controller.(*session); ok {
		console, err := a.attach(ctx, s, request.Take, request.Output, request.Ended)
		if err != nil {
			return nil, err
		}
		return console, nil
	}
	request.Route, err = c.controller.(*redfish).consoleRoute(ctx, request.Route)
	c.close()
	if err != nil {
		return nil, err
	}
	return openSSH(ctx, t.Addr.Addr(), t.logins()[c.login], request)
}

// consoleRoute returns the route to the console of the machine. The route of a blade must not fit another blade.
func (r *redfish) consoleRoute(ctx context.Context, given SSHRoute) (SSHRoute, error) {
	if _, err := r.system(ctx); err != nil {
		return SSHRoute{}, err
	}
	isBlade := r.target.Redfish.System != "" && len(r.siblings) > 0
	ambiguous := fmt.Errorf("%s has several computer systems, and the console could belong to another one: give the bmcsetup a console_command with %s", r.addr.Addr(), systemVariable)
	if given != (SSHRoute{}) {
		if isBlade && !strings.Contains(given.Command, systemVariable) {
			return SSHRoute{}, ambiguous
		}
		return SSHRoute{cmp.Or(given.Port, defaultSSHPort), strings.ReplaceAll(given.Command, systemVariable, printable(path.Base(r.path)))}, nil
	}
	route, err := r.announcedRoute(ctx, request{method: http.MethodGet, link: r.path})
	switch {
	case err != nil:
		return SSHRoute{}, err
	case route == SSHRoute{}:
		return route, fmt.Errorf("%w: Luna reaches %s only over Redfish, which announces no console over SSH: set the console_command or the console_port of the bmcsetup", ErrNoSOL, r.addr.Addr())
	case isBlade && !r.isOwnRoute(ctx, route):
		return SSHRoute{}, ambiguous
	}
	return route, nil
}

// announcedRoute reads the route of a system. The route is empty if the system has none, or if it could end in the shell of the BMC.
func (r *redfish) announcedRoute(ctx context.Context, get request) (SSHRoute, error) {
	var system struct {
		SerialConsole struct {
			SSH struct {
				ServiceEnabled       bool
				Port                 uint16
				ConsoleEntryCommand  string
				SharedWithManagerCLI *bool
			}
		}
	}
	_, err := r.decode(ctx, get, &system)
	s := system.SerialConsole.SSH
	route := SSHRoute{cmp.Or(s.Port, defaultSSHPort), printable(s.ConsoleEntryCommand)}
	hasShell := route.Port == defaultSSHPort
	if s.SharedWithManagerCLI != nil {
		hasShell = *s.SharedWithManagerCLI
	}
	if !s.ServiceEnabled || hasShell && route.Command == "" {
		return SSHRoute{}, err
	}
	return route, err
}

// isOwnRoute reports whether no other system has the route. With an unreadable system, another route must show that the BMC
// distinguishes its systems.
func (r *redfish) isOwnRoute(ctx context.Context, route SSHRoute) bool {
	allRead, distinguishes := true, false
	for _, link := range r.siblings {
		other, err := r.announcedRoute(ctx, request{method: http.MethodGet, link: link, once: true})
		switch {
		case err != nil:
			allRead = false
		case other == route:
			return false
		case other != SSHRoute{}:
			distinguishes = true
		}
	}
	return allRead || distinguishes
}
