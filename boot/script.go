package boot

import (
	"bytes"
	"embed"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"text/template"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/internal/shellword"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/kernopts"
)

//go:embed templates
var templateFiles embed.FS

// scriptTemplates are the boot scripts and the install script. The golden files in testdata show examples of the output.
//
// The iPXE scripts use only commands of the iPXE in Debian 12, a version of 2019 without https, params, imgverify and
// console. The scripts rely on these rules of the syntax:
//   - A failed command ends the script, unless "||" follows. "a || b || c" runs until a command succeeds.
//   - An empty command succeeds, so "command ||" ignores a failure.
//   - A word that begins with '#' starts a comment.
//   - "chain --replace" never returns once the next script has been fetched.
//   - "--timeout" is the time in ms without progress. Without it, iPXE waits for ever for a head that fails
//     in the middle of a transfer.
var scriptTemplates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"quote":   shellword.Quote,
		"netmask": func(p netip.Prefix) string { return net.IP(net.CIDRMask(p.Bits(), p.Addr().BitLen())).String() },
		"comment": func(s string) string { return "#   " + strings.ReplaceAll(strings.TrimSpace(s), "\n", "\n#   ") },
		"join":    strings.Join,
		"next":    func(i int) int { return i + 1 },

		"cannotBoot": func() string { return released.CannotBoot },
	}).ParseFS(templateFiles, "templates/*"))
})

func render(name string, data any) string {
	var b bytes.Buffer
	if err := scriptTemplates().ExecuteTemplate(&b, name, data); err != nil {
		panic(err) // the template does not match its data: a bug that the golden tests find
	}
	return b.String()
}

const (
	// maxCmdline is the longest command line of a Linux kernel on x86 (COMMAND_LINE_SIZE without the final
	// NUL). The kernel cuts off a longer one without a warning.
	maxCmdline = 2047
	// maxListed limits the number of heads in the kernel command line and in the first script, which have
	// little space. The install plan lists all heads.
	maxListed = 8
)

// script has the data of the templates of all boot scripts.
type script struct {
	Scheme, Path   string   // of the URL of the boot menu
	Heads          []string // "address:port", in the order in which the machine asks them
	Ticket         string
	MAC            inventory.MAC
	Node           string // "": the machine is no known node
	Image, Version string // what the node boots
	Args           string // kernel command line
	Reason         string // why the node cannot boot
	SmallInitrd    bool   // the head may send the small initrd
	Microcode      string // the CPUs whose microcode the initrd has; "": all
	Shim           string // path of the shim with which iPXE verifies the kernel; "": none
	Failed         bool   // the last boot of the node did not finish
	overIPv6       bool

	ShowList, HasList bool   // the menu opens with the list of nodes, or contains the list
	Items             string // the list of nodes
}

// script returns the common data of the boot scripts of a machine.
func (s Site) script(mac inventory.MAC, ticket string, at netip.Prefix) script {
	live, _ := s.heads(mac, at, nil)
	return script{Scheme: Scheme(s.Inventory), Path: menuPath(mac, ticket), Heads: live, Ticket: ticket, MAC: mac, overIPv6: at.Addr().Is6()}
}

// FirstScript returns the iPXE script that fetches the boot menu from the first head that answers.
//
// DHCP can name only a single URL. iPXE tries an HTTP URL once, and then returns to the firmware. If the head in the
// URL fails after the DHCP reply, the machine does not boot. Therefore DHCP names the broadcast address of the
// network with TFTP. iPXE repeats a TFTP request for about 15 s, and accepts the reply of any head. RFC 1123 §4.2.3.4
// forbids replies to such requests, because many servers could reply. Here only the head replies that holds the DHCP
// duty.
func (s Site) FirstScript(mac inventory.MAC, ticket string) string {
	data := s.script(mac, ticket, s.At)
	data.Heads = data.Heads[:min(len(data.Heads), maxListed)]
	return render("first.ipxe", data)
}

// Menu returns the iPXE boot menu for the machine. The default item requests the boot script of the machine. A known
// node requests the script at once, unless a user holds the key m. An unknown machine repeats the request every 13 s.
//
// With list, the menu contains the names of the nodes. Unknown machines fetch their menu again and again, so the list
// is left out unless the user wants to see the list, or the request has no MAC address.
//
// Without a boot ticket, the menu can be read but not used to boot.
func (s Site) Menu(mac inventory.MAC, ticket string, list bool) string {
	if s.turnsAway(mac) {
		return render("exit.ipxe", script{MAC: mac})
	}
	data := s.script(mac, ticket, s.At)
	data.ShowList, data.HasList = list, list || mac == ""
	if n, ok := s.Inventory.NodeByMAC(mac); ok && mac != "" {
		data.Node = n.Name
		if status, ok := s.Inventory.Status(n.ID); ok {
			last := status.Reported()
			data.Failed = last.Stage != "" && (last.Failed || last.Stage != plan.StageSuccess && last.Message == "") // a local boot has a message
		}
	}
	if data.HasList {
		var b strings.Builder // a loop in the template takes 0.1 s for 10,000 nodes
		for n := range s.Inventory.Nodes() {
			b.WriteString("item " + n.Name + " " + n.Name + "\n")
		}
		data.Items = b.String()
	}
	return render("menu.ipxe", data)
}

// turnsAway reports whether the machine must not wait in the network of its request. It may have got its boot file before the
// first group existed, or from dhcpd.
func (s Site) turnsAway(mac inventory.MAC) bool {
	n, ok := s.Inventory.NetworkOf(s.At.Addr())
	inServedNetwork := ok && n.ServesDHCP()
	isMachine := mac != "" // people read the menu without a MAC address
	return inServedNetwork && isMachine && !mayBoot(s.Inventory, mac, n.ID)
}

// BootScript returns the iPXE script that boots the node from a netboot entry, its own disk or its
// osimage. If the node cannot boot, the script prints the reason and asks again later. ticket is the machine's boot
// ticket, or "masked" in a script for display.
func (s Site) BootScript(n *inventory.Node, ticket string) string {
	if entry, ok := netbootOf(s.Inventory, n, ticket); ok {
		return s.netbootScript(n, entry, ticket)
	}
	if s.Inventory.BootsLocally(n) {
		return render("localboot.ipxe", script{Node: n.Name})
	}
	data, err := s.kernel(n, ticket)
	if err != nil {
		data.Reason = err.Error()
		return render("wait.ipxe", data)
	}
	return render("boot.ipxe", data)
}

// OtherNICScript returns the iPXE script for a machine that has booted from another NIC than the NIC of its
// node. The script sends a DHCP request from the right NIC, and gets the boot ticket of the node.
func (s Site) OtherNICScript(n *inventory.Node, ticket string) string {
	data := s.script(n.MAC, ticket, s.networkOf(n))
	data.Node, data.Path = n.Name, menuPath("", ticket)
	return render("othernic.ipxe", data)
}

// Syslinux returns the pxelinux configuration that boots the node, for petitboot on OpenPOWER. A configuration
// cannot name alternatives, so all files come from the first head. The error says why the node cannot boot.
func (s Site) Syslinux(n *inventory.Node, ticket string) (string, error) {
	if s.sendsToDisk(n) {
		return render("syslinux.cfg", script{Node: n.Name}), nil
	}
	data, err := s.kernel(n, ticket)
	if err != nil {
		return "", err
	}
	return render("syslinux.cfg", data), nil
}

// kernel returns the data of the scripts that boot the node's osimage. The error says why the node cannot boot.
func (s Site) kernel(n *inventory.Node, ticket string) (script, error) {
	at := s.networkOf(n)
	data := s.script(n.MAC, ticket, at)
	data.Node = n.Name
	if entry, ok := netbootOf(s.Inventory, n, ticket); ok {
		return data, fmt.Errorf(released.OfEntry+"%s' is selected, and only iPXE can start it", entry.Name)
	}
	image, version, err := s.version(n)
	if err == nil {
		err = checkProcessor(s.processor, n, image, version)
	}
	if err != nil {
		return data, err
	}
	path := installation{s, n, image, version}.path()
	if path.Refusal != nil {
		data.Heads, _ = s.heads(n.MAC, at, version)
		data.Image, data.Version = image.Name, version.ID
		return data, path.Refusal
	}
	data.SmallInitrd = path.StartsSmall()
	return installation{s, n, image, version}.completeScript(data)
}

// completeScript adds the files and the kernel command line to the data of a boot script.
func (in installation) completeScript(data script) (_ script, err error) {
	s, n, image, version := in.site, in.node, in.image, in.version
	data.Heads, _ = s.heads(n.MAC, s.networkOf(n), version)
	data.Image, data.Version = image.Name, version.ID
	if g, ok := s.Inventory.GroupByID(n.Group); ok && g.Chain() != "" && version.SecureBoot.Shim.SHA256 != "" {
		data.Shim = "/boot/" + version.ID + "/shim.efi"
	}
	data.Args, err = s.kernelArgs(n, image, version, data.Ticket)
	if err == nil {
		data.selectMicrocode(microcodeOf(s.Inventory, n, version.ID))
	}
	return data, err
}

// Withheld returns the reason why the node must not use its address yet: the previous machine still runs with the address, or a head
// may still give the address to that machine. Withheld returns "" if the node may use the address.
func Withheld(inv *inventory.Inventory, n *inventory.Node, address netip.Addr) string {
	if u, ok := inv.EarlierMachine(n); ok {
		return fmt.Sprintf("another machine runs at the address of the node: %s still has %s. Switch that machine off, or run `luna address release %[2]s`", u.MAC, address)
	}
	switch had, ok := inv.RetiredFrom(address, n.MAC); {
	case !ok:
		return ""
	case had.Until.After(inv.Clock()):
		return fmt.Sprintf("%s is leased to %s for up to %s more: node '%s' gets it then", address, had.MAC, had.Until.Sub(inv.Clock()).Round(time.Second), n.Name)
	case had.Node == "" || !inv.Held():
		return fmt.Sprintf("%s was the address of %s until lately: node '%s' gets it as soon as all heads know this", address, had.MAC, n.Name)
	default:
		return fmt.Sprintf("%s was the address of %s until lately, and a head that is away may still give it to that machine: %s", address, had.MAC, inventory.RemedyForRetired(n.Name))
	}
}

// version returns the osimage and the version that the node boots. The error says why the node cannot boot.
func (s Site) version(n *inventory.Node) (*inventory.OSImage, *inventory.ImageVersion, error) {
	refused := func(kind, name, format string, args ...any) (*inventory.OSImage, *inventory.ImageVersion, error) {
		return nil, nil, inventory.Errorf(inventory.KindRefused, kind, name, format, args...)
	}
	if address := s.bootAddress(n); address.IsValid() {
		if why := Withheld(s.Inventory, n, address.Addr()); why != "" {
			return refused("node", n.Name, "%s", why)
		}
	}
	g, ok := s.Inventory.GroupByID(n.Group)
	if !ok {
		return refused("node", n.Name, "node '%s' is in no group", n.Name)
	}
	if why := inventory.Unreachable(s.Inventory, g); why != "" {
		return refused("group", g.Name, "%s", why)
	}
	version, err := s.Inventory.TargetVersion(g, n)
	image, _ := s.Inventory.OSImageByID(g.OSImage) // exists if a version does
	return image, version, err
}

// kernelArgs returns the kernel command line: the arguments of Luna 1.2 in their order, then the new arguments of
// luna-install, then the options of the osimage, the group and the node. A later option can override an earlier one.
func (s Site) kernelArgs(n *inventory.Node, image *inventory.OSImage, version *inventory.ImageVersion, ticket string) (string, error) {
	args := []string{"root=luna"}
	var at netip.Prefix
	var gateway []string // DHCP has the gateway too
	if address := s.bootAddress(n); address.IsValid() && n.MAC != "" {
		at = address.Masked() // the kernel configures only this network, and iPXE may have used another one
		args = append(args, "luna.bootproto=static", "luna.mac="+string(n.MAC), "luna.ip="+address.String())
		if network, ok := s.Inventory.NetworkOf(address.Addr()); ok && network.Gateway != nil && *network.Gateway != address.Addr() {
			gateway = []string{"luna.gateway=" + network.Gateway.String()}
		}
	} else {
		var err error
		if at, err = s.leaseNetwork(n); err != nil {
			return "", err
		}
		args = append(args, "luna.bootproto=dhcp")
		if n.OtherMACs != nil && !s.isOutline {
			args = append(args, "luna.mac="+string(n.MAC))
		}
	}
	service := 0
	if n.Service {
		service = 1
	}
	_, heads := s.heads(n.MAC, at, nil)
	args = append(args,
		"luna.url="+Scheme(s.Inventory)+"://"+heads[0]+"/luna",
		"luna.node="+n.Name,
		"luna.hostname="+s.Inventory.Hostname(n),
		fmt.Sprintf("luna.service=%d", service),
		"initrd=initrd.img", // a kernel with an EFI stub finds the initrd by the name that the script gave to iPXE
		"luna.version="+version.ID)
	args = append(args, gateway...)
	args = append(args, s.cardArgs(n, ticket, args)...)
	args = append(args, "luna.heads="+strings.Join(heads[:min(len(heads), maxListed)], ","))
	g, _ := s.Inventory.GroupByID(n.Group) // exists, because the node has a version
	line := strings.Join(append(args, kernopts.Split(s.Inventory.KernelOptions(g, n))...), " ")
	if len(line) > maxCmdline {
		return "", inventory.Errorf(inventory.KindRefused, "osimage", image.Name,
			"the kernel command line of node '%s' would be %d bytes long and the kernel takes %d: shorten the kernel options of osimage '%s', of the group or of the node", n.Name, len(line), maxCmdline, image.Name)
	}
	return line, nil
}

// cardArgs returns the kernel options with the cards that luna.mac does not name. An outline lacks them,
// because they change nothing in a system that runs.
func (s Site) cardArgs(n *inventory.Node, ticket string, before []string) (args []string) {
	if s.isOutline {
		return nil
	}
	if n.OtherMACs != nil {
		args = append(args, "luna.macs="+inventory.JoinMACs(n.MACs()))
	}
	// With luna.bootproto=dhcp, the installer can use any card. So only the firmware may have seen the card of the node.
	booted := cardOf(ticket)
	if n.HasMAC(booted) && !slices.Contains(before, "luna.mac="+string(booted)) {
		args = append(args, "luna.bootmac="+string(booted))
	}
	return args
}
