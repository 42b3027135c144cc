package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/insomniacslk/dhcp/iana"
	"github.com/pin/tftp/v3"

	"github.com/clustervision/luna/image/qemu"
	"github.com/clustervision/luna/internal/sleep"
)

// NodeConfig describes a simulated node. Only Name is required.
type NodeConfig struct {
	Name     string
	Network  string           // default "lan"
	MAC      net.HardwareAddr // derived from the name if nil
	Firmware Firmware         // BIOS simulates a PXE ROM without iPXE, which loads iPXE by TFTP
	RateMbit int              // rate of the card in each direction, in Mbit/s; 0 is unlimited
	IPv6     bool             // boots by DHCPv6 instead of DHCPv4, which needs UEFI
}

// Node is a host that sends the same packets as a booting machine: the firmware requests an address and loads iPXE, and
// iPXE requests an address, runs the boot script and loads kernel and initrd. Then the installer runs as a program on
// the host, with the command line of the kernel.
type Node struct {
	*Host
	config  NodeConfig
	console *qemu.Console
}

// Booted is the state of a node when the kernel would start.
type Booted struct {
	Lease       Lease    // last lease of iPXE
	Loader      string   // name or URL of the loader that the firmware loaded
	LoaderSize  int64    // in bytes
	Kernel      string   // path of the kernel file
	Initrds     []string // paths of the initrd files
	CommandLine string   // arguments of the kernel
	Token       string   // boot token in the first initrd, or ""
}

// Lease is the answer of a DHCP server.
type Lease struct {
	Address    netip.Prefix
	Router     netip.Addr // zero if missing
	Server     netip.Addr // address of the DHCP server (option 54)
	NextServer netip.Addr // server of the file: siaddr or the DHCP server
	File       string     // from BOOTP or option 67: a file name for TFTP, or a URL
	Hostname   string     // option 12
	Class      string     // option 60
}

// Node creates a simulated node. [Node.Boot] starts the node.
func (l *Lab) Node(ctx context.Context, config NodeConfig) (*Node, error) {
	mac := config.MAC
	if mac == nil {
		mac = generateMAC(config.Name) // the same address as a machine with this name
	}
	host, err := l.HostWith(ctx, config.Name, NIC{Network: config.Network, MAC: mac, RateMbit: config.RateMbit})
	if err != nil {
		return nil, err
	}
	n := &Node{Host: host, config: config}
	if err := os.MkdirAll(n.file(""), 0o750); err != nil {
		return nil, fmt.Errorf("lab: node %s: %w", config.Name, err)
	}
	log, err := os.Create(filepath.Join(l.dir, config.Name+".console"))
	if err != nil {
		return nil, fmt.Errorf("lab: node %s: %w", config.Name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files = append(l.files, log)
	n.console = qemu.NewConsole(log)
	return n, nil
}

// file returns the path of a file of the node, in the directory NAME of the lab.
func (n *Node) file(name string) string { return filepath.Join(n.lab.dir, n.name, name) }

// Console returns the log of the node, with the DHCP answers and the boot scripts. The file NAME.console has the same text.
func (n *Node) Console() string { return n.console.String() }

// Boot boots the node until the kernel would start. After an error, the node restarts. When the context ends, Boot
// returns the last error.
func (n *Node) Boot(ctx context.Context) (Booted, error) {
	for {
		booted, err := n.attempt(ctx)
		if err == nil {
			return booted, nil
		}
		fmt.Fprintf(n.console, "boot failed: %v\n", err)
		if sleep.For(ctx, 3*time.Second) != nil {
			return Booted{}, fmt.Errorf("lab: node %s: %w (%w)", n.name, err, ctx.Err())
		}
	}
}

// attempt boots once.
func (n *Node) attempt(ctx context.Context) (booted Booted, err error) {
	fmt.Fprintf(n.console, "%s %s starts\n", n.config.Firmware, n.MAC())
	lease, err := n.DHCP(ctx, false)
	if err != nil {
		return Booted{}, err
	}
	booted.Loader = lease.File
	if booted.LoaderSize, err = n.loader(ctx, lease); err != nil {
		return Booted{}, err
	}
	x := &ipxe{fetch: n.fetch, out: n.console}
	x.dhcp = func(ctx context.Context) error {
		booted.Lease, err = n.DHCP(ctx, true)
		if err == nil {
			x.settings = n.settings(booted.Lease, x.settings)
		}
		return err
	}
	if err := x.dhcp(ctx); err != nil {
		return Booted{}, err
	}
	if !strings.Contains(booted.Lease.File, "://") {
		return Booted{}, fmt.Errorf("iPXE was told to load %q: a URL is expected", booted.Lease.File)
	}
	if err := x.run(ctx, booted.Lease.File); !errors.Is(err, errBoot) {
		return Booted{}, fmt.Errorf("the script ended without a kernel: %w", err)
	}
	for _, img := range x.images {
		if img.kernel {
			booted.Kernel, booted.CommandLine = img.path, img.args
		} else {
			booted.Initrds = append(booted.Initrds, img.path)
		}
	}
	fmt.Fprintf(n.console, "kernel starts: %s\n", booted.CommandLine)
	if len(booted.Initrds) > 0 {
		booted.Token, err = tokenOf(booted.Initrds[0])
	}
	return booted, err
}

// settings returns the variables of iPXE: the values of card and lease, and older variables with different names.
func (n *Node) settings(lease Lease, before map[string]string) map[string]string {
	platform := "pcbios"
	if n.config.Firmware != BIOS {
		platform = "efi"
	}
	settings := map[string]string{
		"platform": platform, "buildarch": "x86_64", "filename": lease.File,
		"next-server": lease.NextServer.String(), "hostname": lease.Hostname,
	}
	for _, scope := range []string{"", "net0/", "netX/"} {
		settings[scope+"mac"] = n.MAC().String()
		settings[scope+"filename"] = lease.File
		settings[scope+"busid"] = "01:1a:f4:10:00" // the PCI device of virtio-net
		for name, value := range lease.addressSettings() {
			settings[scope+name] = value
		}
	}
	for name, value := range before {
		if _, ours := settings[name]; !ours {
			settings[name] = value
		}
	}
	return settings
}

// DHCP requests a lease as the firmware or as iPXE, and sets the address and the default route of the card. Like
// firmware, DHCP tries four times.
func (n *Node) DHCP(ctx context.Context, asIPXE bool) (Lease, error) {
	const card = "eth0"
	if err := ip(ctx, n.namespace, "address flush dev "+card+" scope global"); err != nil {
		return Lease{}, err
	}
	if n.config.IPv6 {
		return n.dhcp6(ctx, asIPXE)
	}
	var client *nclient4.Client
	err := n.Do(func() (err error) {
		client, err = nclient4.New(card, nclient4.WithTimeout(4*time.Second), nclient4.WithRetry(4))
		return err
	})
	if err != nil {
		return Lease{}, fmt.Errorf("DHCP: %w", err)
	}
	defer client.Close()
	answer, err := client.Request(ctx, dhcpOptions(n.MAC(), n.config.Firmware, asIPXE)...)
	if err != nil {
		return Lease{}, fmt.Errorf("DHCP: %w", err)
	}
	lease, err := readLease(answer.ACK)
	if err != nil {
		return Lease{}, err
	}
	if !asIPXE && n.config.Firmware == UEFIHTTP && !strings.HasPrefix(lease.Class, "HTTPClient") {
		return Lease{}, fmt.Errorf("DHCP: UEFI HTTP Boot ignores an answer without HTTPClient in option 60: it has %q", lease.Class)
	}
	lines := []string{fmt.Sprintf("address replace %s dev %s", lease.Address, card)}
	if lease.Router.IsValid() {
		lines = append(lines, fmt.Sprintf("route replace default via %s dev %s", lease.Router, card))
	}
	fmt.Fprintf(n.console, "DHCP: %s from %s, to load %s\n%s\n", lease.Address, lease.Server, lease.File, answer.ACK.Summary())
	return lease, ip(ctx, n.namespace, lines...)
}

// clientClass returns the values that identify the client: PXE 2.1 and UEFI 2.10 §24.7.
func clientClass(firmware Firmware, asIPXE bool) (arch iana.Arch, class string, undi []byte) {
	arch, class, undi = iana.INTEL_X86PC, "PXEClient:Arch:00000:UNDI:002001", []byte{1, 2, 1}
	switch firmware {
	case UEFI:
		arch, class, undi = iana.EFI_X86_64, "PXEClient:Arch:00007:UNDI:003016", []byte{1, 3, 16}
	case UEFIHTTP:
		arch, class, undi = iana.EFI_X86_64_HTTP, "HTTPClient:Arch:00016:UNDI:003001", []byte{1, 3, 1}
	case BIOS:
	}
	if asIPXE && firmware == UEFIHTTP { // iPXE sends the same options after PXE and after HTTP Boot
		arch, class, undi = iana.EFI_X86_64, "PXEClient:Arch:00007:UNDI:003010", []byte{1, 3, 16}
	}
	return arch, class, undi
}

// dhcpOptions returns the options of clientClass, and the user class of iPXE.
func dhcpOptions(mac net.HardwareAddr, firmware Firmware, asIPXE bool) []dhcpv4.Modifier {
	arch, class, undi := clientClass(firmware, asIPXE)
	uuid := append([]byte{0}, make([]byte, 16)...) // type 0 and a UUID, derived from the MAC address
	copy(uuid[11:], mac)
	modifiers := []dhcpv4.Modifier{
		dhcpv4.WithOption(dhcpv4.OptClientArch(arch)),
		dhcpv4.WithOption(dhcpv4.OptClassIdentifier(class)),
		dhcpv4.WithOption(dhcpv4.OptGeneric(dhcpv4.OptionClientNetworkInterfaceIdentifier, undi)),
		dhcpv4.WithOption(dhcpv4.OptGeneric(dhcpv4.OptionClientMachineIdentifier, uuid)),
		dhcpv4.WithRequestedOptions(dhcpv4.OptionSubnetMask, dhcpv4.OptionRouter, dhcpv4.OptionDomainNameServer,
			dhcpv4.OptionHostName, dhcpv4.OptionVendorSpecificInformation, dhcpv4.OptionClassIdentifier,
			dhcpv4.OptionTFTPServerName, dhcpv4.OptionBootfileName),
	}
	if asIPXE {
		// Option 175 contains the options of iPXE. 177 is the bus: PCI, virtio-net.
		modifiers = append(modifiers, dhcpv4.WithOption(dhcpv4.OptUserClass("iPXE")),
			dhcpv4.WithOption(dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(175), []byte{177, 5, 1, 0x1a, 0xf4, 0x10, 0x00})))
	}
	return modifiers
}

// readLease reads the lease from an ACK packet in the same way as firmware.
func readLease(ack *dhcpv4.DHCPv4) (Lease, error) {
	address, ok := netip.AddrFromSlice(ack.YourIPAddr.To4())
	bits, of := ack.SubnetMask().Size()
	if !ok || of != 32 {
		return Lease{}, fmt.Errorf("DHCP: an answer without address or netmask: %s", ack.Summary())
	}
	lease := Lease{
		Address: netip.PrefixFrom(address, bits), File: ack.BootFileName,
		Hostname: ack.HostName(), Class: ack.ClassIdentifier(),
	}
	if option := strings.TrimRight(ack.BootFileNameOption(), "\x00"); option != "" {
		lease.File = option
	}
	lease.Server, _ = netip.AddrFromSlice(ack.ServerIdentifier().To4())
	if routers := ack.Router(); len(routers) > 0 {
		lease.Router, _ = netip.AddrFromSlice(routers[0].To4())
	}
	lease.NextServer, _ = netip.AddrFromSlice(ack.ServerIPAddr.To4())
	if lease.NextServer.IsUnspecified() || !lease.NextServer.IsValid() {
		lease.NextServer = lease.Server
	}
	return lease, nil
}

// loader downloads the loader and returns the size.
func (n *Node) loader(ctx context.Context, lease Lease) (size int64, err error) {
	switch {
	case lease.File == "":
		return 0, errors.New("DHCP: no file to load was named")
	case n.config.Firmware == UEFIHTTP:
		img, err := n.fetch(ctx, lease.File, "loader", time.Minute)
		if err != nil {
			return 0, err
		}
		info, err := os.Stat(img.path)
		if err != nil {
			return 0, err
		}
		size = info.Size()
	default:
		file := strings.TrimPrefix(lease.File, "tftp://["+lease.NextServer.String()+"]/") // DHCPv6 names a URL
		if size, err = n.TFTP(ctx, lease.NextServer, file, io.Discard); err != nil {
			return 0, err
		}
	}
	fmt.Fprintf(n.console, "loader %s: %d bytes\n", lease.File, size)
	return size, nil
}

// TFTP reads a file from a server like a PXE ROM: mode octet with the options blksize and tsize.
func (h *Host) TFTP(ctx context.Context, server netip.Addr, file string, to io.Writer) (size int64, err error) {
	client, err := tftp.NewClient(netip.AddrPortFrom(server, 69).String())
	if err != nil {
		return 0, fmt.Errorf("TFTP: %w", err)
	}
	client.SetBlockSize(1468) // fits into an Ethernet frame
	client.RequestTSize(true)
	client.SetTimeout(2 * time.Second)
	var from io.WriterTo
	err = h.Do(func() (err error) {
		from, err = client.Receive(file, "octet")
		return err
	})
	if err == nil {
		size, err = from.WriteTo(&contextWriter{ctx, to})
	}
	if err != nil {
		return 0, fmt.Errorf("TFTP: %s from %s: %w", file, server, err)
	}
	return size, nil
}

// contextWriter is a writer with a context. Write returns an error after the end of the context.
type contextWriter struct {
	ctx context.Context
	to  io.Writer
}

func (b *contextWriter) Write(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.to.Write(p)
}

// fetch downloads a file. A file is stored under the given name. A script has no name and is stored in memory. The
// download fails if no data arrives for the time stall. Scripts can also come by TFTP.
func (n *Node) fetch(ctx context.Context, address, as string, stall time.Duration) (image, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := fmt.Errorf("nothing has come for %s", stall)
	timer := time.AfterFunc(stall, func() { cancel(stalled) })
	defer timer.Stop()
	var text bytes.Buffer
	if as == "" && strings.HasPrefix(address, "tftp://") {
		err := n.readTFTP(ctx, address, &text)
		fmt.Fprint(n.console, text.String())
		return image{script: text.String()}, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return image{}, err
	}
	request.Header.Set("User-Agent", "iPXE/1.0.0+git")
	response, err := n.HTTP().Do(request)
	if err != nil {
		return image{}, withCause(ctx, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return image{}, fmt.Errorf("%s: %s", address, response.Status)
	}
	to, img := io.Writer(&text), image{}
	if as != "" {
		img.path = n.file(filepath.Base(as))
		f, err := os.Create(img.path)
		if err != nil {
			return image{}, err
		}
		defer f.Close()
		to = f
	}
	_, err = io.Copy(to, &timedReader{response.Body, timer, stall})
	img.script = text.String()
	fmt.Fprint(n.console, img.script)
	return img, withCause(ctx, err)
}

// timedReader is a reader that resets a timer when data arrives.
type timedReader struct {
	io.Reader
	timer *time.Timer
	stall time.Duration
}

func (a *timedReader) Read(p []byte) (int, error) {
	k, err := a.Reader.Read(p)
	if k > 0 {
		a.timer.Reset(a.stall)
	}
	return k, err
}

// withCause adds the cause of the end of the context to an error.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return fmt.Errorf("%w: %w", err, cause)
	}
	return err
}

// Install starts the installer luna-install on the booted node. The installer unpacks the image to the directory root
// and does not change the network. flags are additional flags. The process exits with 0 after the image is complete.
// The output is written to NAME-install.log.
func (n *Node) Install(booted Booted, installer, root string, flags ...string) (*Process, error) {
	cmdline := n.file("cmdline")
	if err := os.WriteFile(cmdline, []byte(booted.CommandLine+"\n"), 0o600); err != nil {
		return nil, fmt.Errorf("lab: node %s: %w", n.name, err)
	}
	argv := []string{installer, "--cmdline", cmdline, "--root", root, "--no-network"}
	if booted.Token != "" {
		token := n.file("token")
		if err := os.WriteFile(token, []byte(booted.Token), 0o600); err != nil {
			return nil, fmt.Errorf("lab: node %s: %w", n.name, err)
		}
		argv = append(argv, "--token", token)
	}
	argv = append(argv, flags...)
	return n.startNow("install", n.Command(context.Background(), argv...))
}

// tokenOf reads the boot token from the file of an initrd.
func tokenOf(initrd string) (string, error) {
	f, err := os.Open(initrd)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return readToken(f)
}

// readToken reads the boot token from the first file in an initrd.
func readToken(initrd io.Reader) (string, error) {
	const header, name = 110, "luna.token\x00" // header of the cpio format "newc": 6 bytes, then fields of 8 hex digits
	b := make([]byte, 4<<10)
	k, err := io.ReadFull(initrd, b)
	if b = b[:k]; err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return "", err
	}
	if !bytes.HasPrefix(b[min(header, k):], []byte(name)) {
		return "", nil
	}
	size, err := strconv.ParseUint(string(b[54:62]), 16, 10)
	start := (header + len(name) + 3) &^ 3
	return string(b[start : start+int(size)]), err
}
