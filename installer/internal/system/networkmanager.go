package system

import (
	"slices"

	"github.com/clustervision/luna/installer/internal/network"
	"github.com/clustervision/luna/installer/internal/tree"
	"github.com/clustervision/luna/internal/install/plan"
)

// NetworkManager reads this directory first, so each file of the site in /etc has priority.
const networkManagerDefaults = "usr/lib/NetworkManager/conf.d/00-luna.conf"

// writeNetworkManagerDefaults stops DHCP on the ports without a profile. Such a port would take a lease of the pool, or delay
// network-online.target. carrier-wait-timeout keeps its default: a longer time would delay each boot with an unplugged port, and
// waitUnit already waits for slow links.
func writeNetworkManagerDefaults(t tree.Tree, p plan.Plan, booted network.Interface) error {
	if !t.Has("usr/sbin/NetworkManager", "usr/bin/NetworkManager") {
		return nil
	}
	hasBootProfile := slices.ContainsFunc(settingsOf(p, booted), func(s *settings) bool { return s.Name == bootif || s.Name == booted.Name })
	if !hasBootProfile { // the node may be reachable only through an automatic profile
		return t.RemoveOthers(networkManagerDefaults, nil)
	}
	return t.Write(networkManagerDefaults, header(p)+"[main]\nno-auto-default=*\n", 0o644)
}
