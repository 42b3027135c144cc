package console

import (
	"errors"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

// route has the settings that select the serial port of a node.
type route struct {
	addresses inventory.Addresses
	system    string
	ssh       bmc.SSHRoute
}

func routeOf(inv *inventory.Inventory, n *inventory.Node) route {
	r := route{addresses: inv.BMCAddresses(n), system: n.BMCSystem}
	if b, ok := inv.BMCSetupOf(n); ok {
		r.ssh = bmc.SSHRoute{Port: uint16(b.ConsolePort), Command: b.ConsoleCommand}
	}
	return r
}

// checkRoute ends a session over SSH after a change of the route, because the session can belong to another machine. A session
// over IPMI ends only after a change of the system: its BMC keeps the old address until the node boots.
func (p *port) checkRoute(inv *inventory.Inventory, node inventory.ID) {
	p.mu.Lock()
	session, used := p.session, p.route
	p.mu.Unlock()
	if session == nil {
		return
	}
	n, exists := inv.NodeByID(node)
	if exists && (n.BMCSystem != used.system || isSSH(session) && routeOf(inv, n) != used) {
		session.Close()
		p.failed(errors.New("the settings of the BMC have changed"))
	}
}

func isSSH(s bmc.Serial) bool {
	_, ok := s.(*bmc.SSHConsole)
	return ok
}
