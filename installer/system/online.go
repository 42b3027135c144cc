package system

import (
	_ "embed" // for the script
	"fmt"
	"strings"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
)

// The number of seconds for which services wait for the boot interface, and for the other interfaces.
const (
	bootLinkWait  = 180
	otherLinkWait = 60
)

const (
	waitUnit       = "luna-wait-online.service"
	waitScriptPath = "etc/systemd/luna-wait-online.sh"
	waitUnitText   = `[Unit]
Description=Wait for the interfaces of the node
DefaultDependencies=no
Conflicts=shutdown.target
After=network.target
Before=network-online.target shutdown.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /%s %s

[Install]
WantedBy=network-online.target
`
)

//go:embed wait-online.sh
var waitScript string

// writeWaitUnit makes network-online.target wait for the interfaces. The units of the managers are not sufficient: ifupdown and
// network-scripts ignore the link, NetworkManager waits only a few seconds for it, and images often mask these units.
func writeWaitUnit(t tree.Tree, p plan.Plan, booted network.Interface) error {
	if !t.Has("usr/lib/systemd/systemd", "lib/systemd/systemd") || t.Masked(waitUnit) {
		return nil
	}
	if err := t.Write(waitScriptPath, waitScript, 0o644); err != nil {
		return err
	}
	arguments := waitArguments(settingsOf(p, booted), booted)
	text := header(p) + fmt.Sprintf(waitUnitText, waitScriptPath, strings.Join(arguments, " "))
	if err := t.Write("etc/systemd/system/"+waitUnit, text, 0o644); err != nil {
		return err
	}
	return t.Enable(waitUnit)
}

// waitArguments returns an argument of the script for each address family of each interface.
func waitArguments(all []*settings, booted network.Interface) (arguments []string) {
	isBoot := map[*settings]bool{}
	for _, s := range all {
		if s.Name == bootif || s.Name == booted.Name {
			isBoot[s.top()] = true
		}
	}
	for _, s := range all {
		if netconf.IsOptional(s.Params) {
			continue
		}
		name, _, _ := strings.Cut(s.Device, ":") // an alias such as eth0:1 is not a device
		if s.ByMAC {
			name = strings.ToLower(s.MAC)
		}
		limit := otherLinkWait
		if isBoot[s] {
			limit = bootLinkWait
		}
		if s.DHCP {
			arguments = append(arguments, fmt.Sprintf("%s,any,%d", name, limit))
		}
		for _, f := range s.Families {
			if len(f.Addresses) > 0 {
				arguments = append(arguments, fmt.Sprintf("%s,%s,%d", name, f.Name, limit))
			}
		}
	}
	return arguments
}
