package system

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

// NetworkManager reads this directory first, so each file of the site in /etc has priority.
const networkManagerDefaults = "usr/lib/NetworkManager/conf.d/00-luna.conf"

// keepOption decides whether NetworkManager leaves an interface alone that has an address at its start. It exists since version 1.34.
const keepOption = "keep-configuration"

var networkManagerPrograms = []string{"usr/sbin/NetworkManager", "usr/bin/NetworkManager"}

// writeNetworkManagerDefaults stops DHCP on the ports without a profile. Such a port would take a lease of the pool, or delay
// network-online.target. carrier-wait-timeout keeps its default: a longer time would delay each boot with an unplugged port, and
// waitUnit already waits for slow links.
//
// The installer leaves links up, so a router advertisement can give a card an address before NetworkManager starts. The cards
// of the plan get their profiles nevertheless. The devices of other programs, such as the bridge of Docker, keep their addresses.
func writeNetworkManagerDefaults(t tree.Tree, p plan.Plan, booted network.Interface) error {
	if !t.Has(networkManagerPrograms...) {
		return nil
	}
	all := settingsOf(p, booted)
	text := header(p)
	// Without a profile for the boot interface, the node may be reachable only through an automatic profile.
	if slices.ContainsFunc(all, func(s *settings) bool { return s.Name == bootif || s.Name == booted.Name }) {
		text += "[main]\nno-auto-default=*\n"
	}
	var devices []string
	for _, s := range all {
		if s.ByMAC {
			devices = append(devices, "mac:"+s.MAC)
		}
		if s.Device != "" {
			devices = append(devices, "interface-name:="+s.Device)
		}
	}
	if devices != nil {
		text += "[device-luna]\nmatch-device=" + strings.Join(devices, ",") + "\n" + keepOption + "=no\n"
	}
	return t.Write(networkManagerDefaults, text, 0o644)
}

// HandOverNetwork leaves the interfaces in the state that the network manager of the tree in dir needs at its start.
func HandOverNetwork(dir string, n *network.Network, booted network.Interface) error {
	var err error
	if hasOldNetworkManager(dir) {
		err = network.StopAutoconfiguration()
	}
	return errors.Join(err, n.Down(booted.Name))
}

// hasOldNetworkManager reports whether the tree has a NetworkManager without keepOption.
func hasOldNetworkManager(dir string) bool {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer root.Close()
	return slices.ContainsFunc(networkManagerPrograms, func(name string) bool {
		program, err := fs.ReadFile(root.FS(), name)
		return err == nil && !bytes.Contains(program, []byte(keepOption))
	})
}
