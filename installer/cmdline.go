package installer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/image/microcode"
	"github.com/clustervision/luna/plan/kernopts"
)

// Boot has the parameters that a head writes on the kernel command line. Most have the names of Luna 1.2.
type Boot struct {
	// Node is the node's name in the inventory (luna.node).
	Node string
	// Hostname is the name with its domain (luna.hostname). Default: the name of the node.
	Hostname string
	// MAC is the hardware address of the boot interface (luna.mac, or BOOTIF from PXELINUX); nil: unknown.
	MAC net.HardwareAddr
	// MACs are the hardware addresses of a node with several boot cards (luna.macs). The first one identifies the machine.
	MACs []net.HardwareAddr
	// BootMAC is the card from which the firmware has booted (luna.bootmac); nil: MAC, or unknown.
	BootMAC net.HardwareAddr
	// Address is the address of the boot interface (luna.ip). The zero value means DHCP.
	Address netip.Prefix
	// Gateway is the router to heads in other networks (luna.gateway). The zero value means none.
	Gateway netip.Addr
	// Heads are the addresses of the heads with port, in the order for this node (luna.heads, or the host of
	// luna.url).
	Heads []string
	// HTTPS selects TLS for requests to the heads (the scheme of luna.url).
	HTTPS bool
	// Version is the version of the osimage with the running kernel (luna.version).
	Version string
	// Token authenticates the node during this boot. It comes from plan.TokenFile, because all users can read the command line.
	Token string
	// Service opens a shell before the installation (luna.service=1).
	Service bool
	// Console is the terminal of the shell (luna.ctty). Default: /dev/console.
	Console string
	// Microcode has the CPUs whose microcode the initrd has (luna.microcode). "" means all CPUs.
	Microcode string
	// Options are the kernel options of the osimage: the command line without the parameters of Luna.
	Options string
}

// ParseCmdline parses the content of /proc/cmdline. If a parameter occurs twice, the last value is used, as in
// the kernel.
func ParseCmdline(line string) (Boot, error) {
	args := map[string]string{}
	for _, word := range kernopts.Split(line) {
		name, value, _ := kernopts.Parse(word)
		args[name] = value
	}
	if args["root"] != "luna" {
		return Boot{}, fmt.Errorf("kernel command line: root=%s is not root=luna: no boot script of Luna started this kernel", args["root"])
	}
	b := Boot{
		Node:     args["luna.node"],
		Hostname: args["luna.hostname"],
		Version:  args["luna.version"],
		HTTPS:    strings.HasPrefix(args["luna.url"], "https://"),
		Service:  args["luna.service"] == "1",
		Console:  args["luna.ctty"],
		Options:  options(line),
	}
	b.Microcode = args[microcode.Option]
	if b.Node == "" {
		return Boot{}, errors.New("kernel command line: luna.node is missing")
	}
	b.Hostname = cmp.Or(b.Hostname, b.Node)
	b.Console = "/dev/" + path.Base(cmp.Or(b.Console, "console")) // "ttyS1" is valid, too
	var err error
	if b.Heads, err = parseHeads(args["luna.heads"], args["luna.url"]); err != nil {
		return Boot{}, fmt.Errorf("kernel command line: %w", err)
	}
	if b.MAC, err = parseMAC(args["luna.mac"], args["BOOTIF"]); err != nil {
		return Boot{}, fmt.Errorf("kernel command line: %w", err)
	}
	if b.MACs, b.BootMAC, err = parseCards(args["luna.macs"], args["luna.bootmac"]); err != nil {
		return Boot{}, fmt.Errorf("kernel command line: %w", err)
	}
	switch proto := args["luna.bootproto"]; proto {
	case "dhcp", "":
	case "static":
		if b.Address, err = netip.ParsePrefix(args["luna.ip"]); err != nil {
			return Boot{}, fmt.Errorf("kernel command line: luna.bootproto=static needs luna.ip=ADDRESS/PREFIX: %w", err)
		}
		if b.MAC == nil {
			return Boot{}, errors.New("kernel command line: luna.bootproto=static needs luna.mac")
		}
		if gateway := args["luna.gateway"]; gateway != "" {
			if b.Gateway, err = netip.ParseAddr(gateway); err != nil {
				return Boot{}, fmt.Errorf("kernel command line: luna.gateway: %w", err)
			}
		}
	default:
		return Boot{}, fmt.Errorf("kernel command line: luna.bootproto=%s is neither static nor dhcp", proto)
	}
	return b, nil
}

// options returns the words of a command line that do not come from Luna or from a boot loader. iPXE puts the name of the
// kernel before root=luna.
func options(line string) string {
	_, line, _ = strings.Cut(line, "root=luna")
	return strings.Join(slices.DeleteFunc(kernopts.Split(line), func(word string) bool {
		return strings.HasPrefix(word, "luna.") || strings.HasPrefix(word, "initrd=") || strings.HasPrefix(word, "BOOTIF=")
	}), " ")
}

// parseHeads parses luna.heads. A boot script of Luna 1.2 has only luna.url, with one head.
func parseHeads(list, lunaURL string) ([]string, error) {
	if list == "" {
		u, err := url.Parse(lunaURL)
		if err != nil || u.Host == "" {
			return nil, fmt.Errorf("neither luna.heads=ADDRESS:PORT,... nor luna.url names a head (luna.url=%q)", lunaURL)
		}
		list = u.Host
	}
	heads := strings.Split(list, ",")
	for _, head := range heads {
		if host, port, err := net.SplitHostPort(head); err != nil || host == "" || port == "" {
			return nil, fmt.Errorf("head %q is not ADDRESS:PORT", head)
		}
	}
	return heads, nil
}

// parseMAC parses luna.mac, or the parameter BOOTIF=01-aa-bb-cc-dd-ee-ff of PXELINUX and petitboot. The first
// octet of BOOTIF is the hardware type.
func parseMAC(mac, bootif string) (net.HardwareAddr, error) {
	name := "luna.mac"
	if mac == "" && bootif != "" {
		name = "BOOTIF"
		_, mac, _ = strings.Cut(bootif, "-")
	}
	if mac == "" {
		return nil, nil
	}
	hw, err := net.ParseMAC(mac)
	if err != nil || len(hw) != 6 {
		return nil, fmt.Errorf("%s: %q is not a hardware address of six octets", name, mac)
	}
	return hw, nil
}

// parseCards parses luna.macs and luna.bootmac.
func parseCards(list, booted string) (all []net.HardwareAddr, bootMAC net.HardwareAddr, _ error) {
	bootMAC, _ = net.ParseMAC(booted) // nil without the option
	if list == "" {
		return nil, bootMAC, nil
	}
	for text := range strings.SplitSeq(list, ",") {
		mac, err := net.ParseMAC(text)
		if err != nil || len(mac) != 6 {
			return nil, nil, fmt.Errorf("luna.macs: %q is not a hardware address of six octets", text)
		}
		all = append(all, mac)
	}
	return all, bootMAC, nil
}

// preferredCards returns MACs with the card of the firmware first, because this card has reached a head.
func (b Boot) preferredCards() []net.HardwareAddr {
	at := max(0, slices.IndexFunc(b.MACs, func(mac net.HardwareAddr) bool { return bytes.Equal(mac, b.BootMAC) }))
	return slices.Concat(b.MACs[at:], b.MACs[:at])
}
