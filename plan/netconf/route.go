package netconf

import (
	"net/netip"
	"strings"
)

// ParseRoute splits a route of the form NETWORK=ROUTER. An invalid part is zero, but the heads accept only valid routes.
func ParseRoute(text string) (to netip.Prefix, router netip.Addr) {
	network, via, _ := strings.Cut(text, "=")
	to, _ = netip.ParsePrefix(network)
	router, _ = netip.ParseAddr(via)
	return to, router
}
