package dhcp

import (
	"net/netip"
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// Observation describes a request of a machine, and the response of this head.
type Observation struct {
	Machine  boot.Machine
	Node     *inventory.Node // nil: the machine is no known node
	Network  string
	Address  netip.Addr // in the reply; zero: the machine gets no address
	File     string     // boot file in the reply, with TICKET instead of the boot ticket
	Accepted bool       // the machine has accepted the address
	Foreign  netip.Addr // the foreign DHCP server whose offer the machine has accepted; zero: none
	Problem  string     // reason why the machine gets no address or cannot boot
}

func (s *Server) observe(o Observation) {
	if s.Observe != nil {
		s.Observe(o)
	}
}

// observation describes the response. ok is false if a different head responds to the machine, or if the request needs no
// reply.
func (v response) observation() (o Observation, ok bool) {
	if v.reply6 != nil && v.kind == dhcpv4.MessageTypeRelease { // UEFI releases its address in the middle of a boot
		return o, false
	}
	if v.network == nil { // the relay is in no network
		return Observation{Machine: v.machine, Problem: v.problem}, v.problem != ""
	}
	o = Observation{Machine: v.machine, Node: v.spec.Node, Network: v.network.Name, Problem: v.problem}
	switch {
	case v.foreign:
		o.Foreign = v.serverID
	case v.hasReply():
		o.Address = v.granted
		o.Accepted = v.accepted
		o.File = v.spec.File + v.spec.Config // at most one of them is set
		if v.machine.Ticket != "" {
			o.File = strings.Replace(o.File, v.machine.Ticket, "TICKET", 1)
		}
		if v.spec.NoLoader {
			o.Problem = "this head has no loader for " + v.machine.Arch.Describe() + ": " + v.machine.Arch.InstallHint()
		}
	case !v.commit && v.problem == "" && !v.spec.Address.IsValid() && v.network.Range.IsZero():
		o.Problem = "the network has no DHCP range for unknown machines"
	}
	return o, v.foreign || v.hasReply() || v.commit || o.Problem != ""
}
