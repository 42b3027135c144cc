package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

const (
	// requestTimeout is the longest time between two requests of the firmware during a normal boot.
	requestTimeout = 10 * time.Second
	// kernelTimeout is the longest time between the boot script and the first report of the installer.
	kernelTimeout = 3 * time.Minute
)

// requestRules find the step after which the machine has sent no further request.
var requestRules = []rule{
	{
		name: "power-off", system: true, node: isOff,
		heading:  "the machine is off",
		cause:    "the machine is off",
		remedies: remedies{try("lpower {nodes} on", "switch the machine on", restarts, needsBMC)},
	},
	about(finding.ForeignDHCP, rule{node: usesForeignServer}),
	{
		name: "address-in-use", fields: "interfaces", apart: true, node: foundAddressInUse,
		heading: "the machine declines an address that is in use",
		cause:   "another machine uses the address {address} of the node",
		remedies: remedies{
			try("luna node set {node} BOOTIF=ADDRESS", "give the node a free address"),
			try("luna network set {network} reservedips+={address}", "then reserve the old address for the other machine"),
		},
	},
	about(finding.NoLoader, rule{node: lacksLoader}),
	{
		name: "unknown-relay", fields: "network", node: usesUnknownRelay,
		heading: "the DHCP relay is unknown",
		cause:   "the heads refuse the DHCP request: {reason}",
		remedies: remedies{
			try("luna network add NAME network=ADDRESS/PREFIX", "add the network of the DHCP relay"),
			try("luna cluster listmacs", "if the machine belongs to network {network}: find the switch port of the machine"),
		},
	},
	{
		name: "wrong-network", fields: networkFields, node: isInWrongNetwork,
		heading: "the machine is in the wrong network",
		cause:   "the machine is connected to network {seen}, but group {group} boots from network {network}: the VLAN of the switch port, the cable or the DHCP relay is wrong",
		remedies: remedies{
			try("luna cluster listmacs", "find the switch port of the machine"),
			try("luna group set {group} BOOTIF={seen}", "if the group belongs to network {seen}"),
		},
	},
	{
		name: "dhcp-refused", fields: "mac interfaces network", node: isRefused,
		heading: "the heads refuse the DHCP request",
		cause:   "the heads refuse the DHCP request: {reason}",
		remedies: remedies{
			try("luna network show {network} --all", "check the addresses of the network", ofSettings),
			try("luna events {node}", "see whether the machine still asks. If you have removed the cause and it has given up, restart it"),
		},
	},
	{
		name: "loader-not-started", node: lacksIPXE,
		manual:  "restart the machine after the change of the group or of the firmware settings",
		heading: "the boot loader does not start",
		cause:   "the machine has read the boot loader {file}, and the boot loader does not start: Secure Boot is on and refuses a boot loader without a signature, or the boot loader has no driver for the network card",
		remedies: remedies{
			try("luna group set {group} secureboot=grub", "boot with the signed shim and GRUB of the osimage, or disable Secure Boot in the firmware settings"),
			try("lpower {nodes} reset", "restart the machine", restarts, needsBMC),
		},
	},
	{
		name: "offer-ignored", node: ignoresOffers,
		heading: "DHCP offers do not reach the machine",
		cause:   "the machine requests an address again and again, and does not accept the offers of the heads: the answers do not reach the machine, because of a DHCP relay, a firewall or DHCP snooping on the switch",
		remedies: remedies{
			try("luna cluster listmacs", "find the switch port of the machine"),
			try("luna network show {network} --all", "check the gateway, which forwards the answers to a DHCP relay", ofSettings),
		},
	},
	{
		name: "loader-not-requested", node: waitsForLoader,
		heading: "a firewall probably blocks TFTP",
		cause:   "the machine received the address {address}, and has not requested the boot loader: something blocks TFTP (UDP port 69) between the machine and the heads",
		remedies: remedies{
			try("luna doctor", "check TFTP and the firewalls between the heads"),
			try("luna cluster listmacs", "find the switch port of the machine"),
			try("firewall-cmd --permanent --add-service=luna && firewall-cmd --reload", "open the ports for nodes (with --zone=ZONE if the interface is not in the default zone), on each head"),
		},
	},
	{
		name: "file-refused", fields: softwareFields, node: isFileRefused,
		heading: "the heads refuse a boot file",
		cause:   "the heads refuse the request for {file}: {reason}",
		remedies: remedies{
			try("luna status", "check the heads and the osimages"),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: "file-incomplete", fields: "mtu", node: stoppedReading,
		heading: "packet loss interrupts a download",
		cause:   "the machine has not read the whole file {file}: packets are lost, or large packets do not pass (MTU)",
		remedies: remedies{
			try("luna network show {network}", "compare the MTU of the network with the switches", ofSettings),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: "script-not-requested", node: waitsForScript,
		heading: "a firewall probably blocks HTTP",
		cause:   "iPXE received an address, and has not requested its boot script: the port {port} of the heads must be open",
		remedies: remedies{
			try("firewall-cmd --permanent --add-service=luna && firewall-cmd --reload", "open the ports for nodes (with --zone=ZONE if the interface is not in the default zone), on each head"),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: "installer-silent", fields: softwareFields, node: waitsForInstaller,
		heading: "the installer does not reach the heads",
		cause:   "the kernel has started, and the installer sends no reports: the initrd has no driver for the network card, the kernel stops, or the switch port drops the packets of the installer, which have no VLAN tag and no LACP",
		remedies: remedies{
			try("luna osimage show {image}", "check the kernel modules and the kernel options of the osimage", ofImage, ofSettings),
			try("luna osimage build {image}", "make a new initrd", ofImage),
			try("luna cluster listmacs", "find the switch port. "+portSettings),
		},
	},
}

// portSettings is the remedy for a switch port that drops plain packets.
const portSettings = "The boot network must be the native VLAN of the port, because Luna cannot boot in a tagged VLAN. A port of a bond needs LACP fallback"

// isOff also applies to a machine that was switched off during a boot.
func isOff(n *node) *match {
	if n.state.State == state.Off && n.power() != "on" {
		return because("an administrator switched the machine off " + n.site.ago(n.state.Since))
	}
	if !n.probablyHas("off") {
		return nil
	}
	m := because("the BMC reports that the machine is off")
	if n.status.Stage != "" {
		m.evidence = append(m.evidence, fmt.Sprintf("the last report was %s, %s", n.status.Stage, n.site.ago(n.status.Time)))
	}
	return m
}

// waits returns the last step of a machine that has sent no different request for the timeout. A machine that has sent a
// report of the installer since then does not wait.
func (n *node) waits(timeout time.Duration) (last api.Event, ok bool) {
	last, since := n.step()
	if last.Time.IsZero() || since < timeout || n.status.Time.After(n.site.end(last).Add(requestTimeout)) {
		return api.Event{}, false
	}
	return last, true
}

// request returns a match for the last step, with the values address, file and firmware.
func (n *node) request(e api.Event) *match {
	m := because(n.site.describe(e))
	m = m.with("address", e.Address.String()).with("file", fileName(e.File)).with("firmware", e.Firmware).with("seen", e.Network).with("reason", e.Message)
	return n.withGroup(m)
}

// usesForeignServer finds a foreign DHCP server after the last file and report. A machine sends its first request to all servers,
// so requests to the heads can follow.
func usesForeignServer(n *node) *match {
	for _, e := range slices.Backward(n.events) {
		switch e.Type {
		case api.EventForeign:
			return n.request(e).with("server", e.Server.String()).with("network", e.Network)
		case api.EventFile, api.EventReport:
			return nil
		}
	}
	return nil
}

func foundAddressInUse(n *node) *match {
	last, _ := n.step()
	if last.Type != api.EventDHCP || !last.Failed || !strings.Contains(last.Message, released.AddressInUse) {
		return nil
	}
	return n.request(last).with("address", n.address())
}

// address returns the address of the node on its boot network.
func (n *node) address() string {
	if n.network != nil {
		if a, ok := n.site.Inventory.BootAddress(n.Node, n.network.ID); ok {
			return a.String()
		}
	}
	return "of the node"
}

func isRefused(n *node) *match {
	last, _ := n.step()
	if last.Type != api.EventDHCP || !last.Failed || last.Message == "" {
		return nil
	}
	return n.request(last)
}

// usesUnknownRelay finds a refused request without a network.
func usesUnknownRelay(n *node) *match {
	last, _ := n.step()
	if last.Network != "" {
		return nil
	}
	return isRefused(n)
}

// isInWrongNetwork uses the last DHCP request, because a machine in the wrong network can read files.
func isInWrongNetwork(n *node) *match {
	var last api.Event
	for _, e := range n.events {
		if e.Type == api.EventDHCP {
			last = e
		}
	}
	if last.Network == "" || n.network == nil || last.Network == n.network.Name {
		return nil
	}
	seen, ok := n.site.Inventory.Network(last.Network)
	if !ok {
		return nil
	}
	if _, has := n.site.Inventory.BootAddress(n.Node, seen.ID); has {
		return nil // a further interface of the node
	}
	return n.request(last)
}

func lacksLoader(n *node) *match {
	last, _ := n.step()
	if last.Type != api.EventDHCP || last.File != "" || last.Firmware == "" || !last.Address.IsValid() {
		return nil
	}
	return n.request(last)
}

func ignoresOffers(n *node) *match {
	last, ok := n.waits(requestTimeout)
	if !ok || last.Type != api.EventDHCP || !last.Address.IsValid() {
		return nil
	}
	for _, e := range slices.Backward(n.events) {
		if kind(e) != kind(last) {
			break
		}
		if e.Accepted {
			return nil
		}
	}
	return n.request(last)
}

func waitsForLoader(n *node) *match {
	last, ok := n.waits(requestTimeout)
	if !ok || last.Type != api.EventDHCP || isIPXE(last) {
		return nil
	}
	return n.request(last)
}

func isFileRefused(n *node) *match {
	last, ok := n.waits(requestTimeout)
	if !ok || last.Type != api.EventFile || !last.Failed || last.Size > 0 {
		return nil
	}
	return n.request(last)
}

func stoppedReading(n *node) *match {
	last, ok := n.waits(requestTimeout)
	if !ok || last.Type != api.EventFile || !last.Failed && (!isLoader(last.File) || last.Sent >= last.Size) {
		return nil
	}
	return n.request(last)
}

// lacksIPXE finds a boot loader of the present boot that was read completely, and has sent no request. The firmware may try its
// further network entries in the meantime.
func lacksIPXE(n *node) *match {
	var read api.Event
	for _, e := range slices.Backward(n.events) {
		isFile := e.Type == api.EventFile
		if e.Type == api.EventReport || isIPXE(e) || isFile && (!isLoader(e.File) || strings.Contains(e.File, boot.SignedPrefix)) || n.site.end(e).Before(n.state.Boot) {
			break
		}
		if isFile && !e.Failed && e.Sent >= e.Size {
			read = e
		}
	}
	if read.Time.IsZero() || n.site.Now.Sub(firstRead(n, read)) < requestTimeout || n.status.Stage != inventory.StageAddress && n.status.Time.After(read.Time) {
		return nil
	}
	return n.request(read)
}

// firstRead returns the first time of an event in the present boot: the head counts equal requests of two boots as one event.
func firstRead(n *node, e api.Event) time.Time {
	if e.Time.Before(n.state.Boot) {
		return n.site.end(e)
	}
	return e.Time
}

// isLoader reports whether a file is a boot loader.
func isLoader(file string) bool {
	return slices.ContainsFunc([]string{".kpxe", ".pxe", ".efi", ".0"}, func(end string) bool { return strings.HasSuffix(file, end) })
}

// isFirstScript reports whether iPXE has read the first script by TFTP.
func isFirstScript(e api.Event) bool {
	return e.Type == api.EventFile && strings.Contains(e.File, "first/")
}

// waitsForScript names the port of the missing request. The first script by TFTP contains the address of the boot script by HTTP.
func waitsForScript(n *node) *match {
	last, ok := n.waits(requestTimeout)
	if !ok || last.Type == api.EventReport || last.Type == api.EventFile && !isFirstScript(last) {
		return nil
	}
	port := "69/udp"
	if slices.ContainsFunc(n.events, isFirstScript) || strings.HasPrefix(last.File, "http") {
		port = "7050/tcp"
	}
	return n.request(last).with("port", port)
}

// waitsForInstaller leaves out looping nodes whose installer has started in the previous boot.
func waitsForInstaller(n *node) *match {
	if n.status.SwitchedOn.After(n.status.Time) { // the restart has ended that boot
		return nil
	}
	if loop := n.loop(); len(loop) >= 2 && !strings.HasPrefix(state.LastStage(loop[len(loop)-2]), "boot.") {
		return nil
	}
	if n.status.Stage != inventory.StageRequest || n.status.MayRun() || n.state.Queued > 0 || n.state.State == state.Booting && n.site.Now.Sub(n.status.Time) < kernelTimeout {
		return nil
	}
	m := because(fmt.Sprintf("the machine received its boot script from head %s %s", n.status.Head, n.site.ago(n.status.Time)))
	if n.status.Message == released.Kexec {
		m = because("luna node redeploy began a kexec " + n.site.ago(n.status.Time) + ": some network cards work only after a reset")
	} else if last, _ := n.step(); last.Type == api.EventFile {
		m.evidence = append(m.evidence, n.site.describe(last))
	}
	return n.withGroup(m)
}
