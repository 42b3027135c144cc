package system

import (
	"context"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/wait"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

const (
	advertisedPrefix = "2001:db8:1:2"
	// presentManager is a program with the name of the option.
	presentManager = "usr/sbin/NetworkManager = keep-configuration"
)

func TestAdvertisementsWithNetworkManager(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	dir := installDuringAdvertisements(t, presentManager, enabledNM)
	await(t, "an address from the router", func() bool { return hasAdvertisedAddress(t, "boot0") })
	nodetest.Command(t, "sh", "-ec", "ip link add docker0 type bridge; ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up")
	startNetworkManager(t, dir)
	awaitAddresses(t)
	if !slices.Contains(nodetest.Addresses(t, "docker0"), "172.17.0.1/16") {
		t.Error("the bridge of another program has lost its address")
	}
}

// TestAdvertisementsWithOldNetworkManager imitates a version before 1.34, which ignores keep-configuration.
func TestAdvertisementsWithOldNetworkManager(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	dir := installDuringAdvertisements(t, "usr/sbin/NetworkManager", enabledNM)
	nodetest.Command(t, "sh", "-ec", "sed -i /^keep-configuration/d $0/"+networkManagerDefaults+"; ip -6 route flush dev boot0 proto ra", dir)
	await(t, "another advertisement", func() bool {
		return nodetest.Command(t, "ip", "-6", "route", "show", "dev", "boot0", "proto", "ra") != ""
	})
	startNetworkManager(t, dir)
	awaitAddresses(t)
}

// TestAdvertisementsWithNetworkd also stands for netplan, which writes files for networkd.
func TestAdvertisementsWithNetworkd(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	const networkd = "/lib/systemd/systemd-networkd"
	nodetest.Needs(t, networkd)
	dir := installDuringAdvertisements(t, networkd[1:])
	await(t, "an address from the router", func() bool { return hasAdvertisedAddress(t, "boot0") })
	nodetest.Command(t, "sh", "-ec", "mkdir /run/systemd; mount --bind $0/etc/systemd/network /etc/systemd/network", dir)
	startBus(t)
	start(t, networkd)
	awaitAddresses(t)
}

func TestAdvertisementsWithIfupdown(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Needs(t, "ifup")
	dir := installDuringAdvertisements(t, "sbin/ifup", "etc/network/")
	await(t, "an address from the router", func() bool { return hasAdvertisedAddress(t, "boot0") })
	nodetest.Command(t, "ifup", "-a", "-i", dir+"/etc/network/interfaces.d/luna")
	awaitAddresses(t)
}

// installDuringAdvertisements does the steps of an installation into a tree with the files. Each card has a link and a router. The
// bridge stands for all devices with members, because not every kernel has bonds.
func installDuringAdvertisements(t *testing.T, files ...string) (dir string) {
	nodetest.Cable(t)
	nodetest.Command(t, "sh", "-ec", `mount -t sysfs -o ro sysfs /sys # managers wait for udev only if /sys is writable
		for i in 1 2; do ip link add head$i type veth peer name card$i; ip link set head$i up; ip link set card$i up; done`)
	for _, port := range []string{"head0", "head1", "head2"} {
		advertise(t, port)
	}
	address := netip.MustParsePrefix("10.141.0.1/16")
	n := network.New(network.Config{MAC: nodetest.BootMAC, Address: address}, nodetest.Quiet())
	booted, err := n.Up(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	await(t, "addresses from the routers", func() bool {
		return hasAdvertisedAddress(t, "boot0") && hasAdvertisedAddress(t, "card1") && hasAdvertisedAddress(t, "card2")
	})
	p := goodPlan()
	p.Interfaces = []plan.Interface{
		{Name: "BOOTIF", MAC: nodetest.BootMAC.String(), Addresses: []netip.Prefix{address, netip.MustParsePrefix("fd00:141::1/64")}, Gateway6: netip.MustParseAddr("fd00:141::fffe")},
		{Name: "card1", Addresses: []netip.Prefix{netip.MustParsePrefix("10.142.0.1/16")}},
		{Name: "br0", Type: plan.TypeBridge, Members: []string{"card2"}, Addresses: []netip.Prefix{netip.MustParsePrefix("10.143.0.1/16")}},
	}
	dir = t.TempDir()
	nodetest.Plant(t, dir, files)
	if _, err := Configure(dir, p, booted, nodetest.Quiet()); err != nil {
		t.Fatal(err)
	}
	if err := HandOverNetwork(dir, n, booted); err != nil {
		t.Fatal(err)
	}
	return dir
}

// advertise sends router advertisements with a prefix until the end of the test: RFC 4861, sections 4.2 and 4.6.2.
func advertise(t *testing.T, port string) {
	link, err := netlink.LinkByName(port)
	if err == nil {
		err = netlink.AddrAdd(link, &netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP("fe80::1"), Mask: net.CIDRMask(64, 128)}, Flags: unix.IFA_F_NODAD})
	}
	if err != nil {
		t.Fatal(err)
	}
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_ICMPV6)
	if err == nil {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_HOPS, 255)
	}
	if err == nil {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_LOOP, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	header := []byte{134, 0, 0, 0, 64, 0, 7, 8, 0, 0, 0, 0, 0, 0, 0, 0}
	option := []byte{3, 4, 64, 0xc0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0}
	packet := slices.Concat(header, option, net.ParseIP(advertisedPrefix+"::"))
	allNodes := &unix.SockaddrInet6{Addr: netip.IPv6LinkLocalAllNodes().As16(), ZoneId: uint32(link.Attrs().Index)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer unix.Close(fd)
		for sleep.For(t.Context(), 50*time.Millisecond) == nil {
			_ = unix.Sendto(fd, packet, 0, allNodes) // fails while the card has no link
		}
	}()
	t.Cleanup(func() { <-done })
}

func hasAdvertisedAddress(t *testing.T, name string) bool {
	return strings.Contains(strings.Join(nodetest.Addresses(t, name), " "), advertisedPrefix)
}

func awaitAddresses(t *testing.T) {
	await(t, "the addresses of the plan", func() bool {
		all := nodetest.Command(t, "ip", "-brief", "address")
		hasPort := strings.Contains(nodetest.Command(t, "ip", "link", "show", "card2"), "master br0")
		hasRoute := strings.Contains(nodetest.Command(t, "ip", "-6", "route"), "via fd00:141::fffe")
		isMissing := func(address string) bool { return !strings.Contains(all, address) }
		return hasPort && hasRoute && !slices.ContainsFunc([]string{"10.141.0.1/16", "fd00:141::1/64", "10.142.0.1/16", "10.143.0.1/16"}, isMissing)
	})
}

func await(t *testing.T, what string, isDone func() bool) {
	t.Helper()
	done, err := wait.For(t.Context(), 40*time.Second, 50*time.Millisecond, func() (bool, error) { return isDone(), nil })
	if !done {
		t.Fatalf("the node does not get %s (%v):\n%s", what, err, nodetest.Command(t, "ip", "-brief", "address"))
	}
}

// startNetworkManager runs NetworkManager with the files of a tree. It leaves the files of this machine alone.
func startNetworkManager(t *testing.T, dir string) {
	nodetest.Needs(t, "NetworkManager")
	const settings = "[main]\nplugins=keyfile\ndns=none\nrc-manager=unmanaged\nhostname-mode=none\n[keyfile]\nunmanaged-devices=interface-name:head*\n"
	nodetest.Plant(t, dir, []string{"etc/NetworkManager/NetworkManager.conf = " + settings})
	nodetest.Command(t, "sh", "-ec", "mount --bind $0/etc/NetworkManager /etc/NetworkManager; mount -t tmpfs tmpfs /var/lib/NetworkManager", dir)
	startBus(t)
	start(t, "NetworkManager", "--debug", "--system-config-dir", dir+"/usr/lib/NetworkManager/conf.d")
}

// startBus starts a system bus in the private /run. The bus starts no services.
func startBus(t *testing.T) {
	nodetest.Needs(t, "dbus-daemon")
	nodetest.Plant(t, "/run", []string{`dbus/bus.conf = <busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">` +
		`<allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>`})
	start(t, "dbus-daemon", "--nofork", "--config-file=/run/dbus/bus.conf")
	await(t, "a system bus", func() bool {
		_, err := os.Stat("/run/dbus/system_bus_socket")
		return err == nil
	})
}

// start runs a program until the end of the test.
func start(t *testing.T, program string, args ...string) {
	ctx, cancel := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout = nodetest.Log(t)
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Second
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // killed
	})
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
}
