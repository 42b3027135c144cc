package fsm_test

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// fixture returns a site with networks, an osimage, a bmcsetup, a group and n nodes.
func fixture(t *testing.T, n int) *site {
	t.Helper()
	s := newSite(t)
	s.must(t,
		kit.AddNetwork{Name: "cluster", Prefix: prefix("10.30.0.0/16"), NSHostname: "master"},
		kit.AddNetwork{Name: "ipmi", Prefix: prefix("10.31.0.0/24"), NSHostname: "master"},
		kit.AddOSImage{Name: "compute", Path: "/images/compute", KernVer: "6.1"},
		kit.AddBMCSetup{Name: "base"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster", BMCSetup: "base", BMCNetwork: "ipmi"},
	)
	for range n {
		s.must(t, kit.AddNodes{Group: "compute"})
	}
	return s
}

type commands []inventory.Command

// check verifies a line of test/conformance/CHECKS.md, without the parts for the command line.
type check struct {
	name    string // starts with the number in CHECKS.md
	nodes   int
	do      commands // accepted, except the last command if refused is set
	refused string   // "kind: a part of the text"
	is      string   // values in the exported document: "path=JSON path=JSON"
}

// Short forms of commands for the table.
func network(name, p string) inventory.Command {
	return kit.AddNetwork{Name: name, Prefix: prefix(p)}
}

func nodes(names ...string) inventory.Command {
	return kit.AddNodes{Group: "compute", Names: names}
}

func address(node, iface, a string) inventory.Command {
	return kit.ChangeNodes{Names: []string{node}, Addresses: []kit.SetAddress{{Interface: iface, Addr: addr(a)}}}
}

func mac(node, m string) inventory.Command {
	return kit.ChangeNodes{Names: []string{node}, MAC: new(inventory.MAC(m))}
}

func iface(name string, action inventory.InterfaceAction, arg ...string) inventory.Command {
	c := inventory.InterfaceChange{Interface: name, Action: action}
	if len(arg) > 0 {
		c.Network, c.NewName = arg[0], arg[0]
	}
	return kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{c}}
}

func device(name, network, a string) inventory.Command {
	return kit.AddOtherDevs{Names: []string{name}, Network: network, Addr: addr(a)}
}

func toSwitch(name, network, a string) inventory.Command {
	return kit.AddSwitches{Names: []string{name}, Network: network, Addr: addr(a)}
}

func makedhcp(network, first, last string) inventory.Command {
	return kit.SetRange{Network: network, Range: addrRange(first, last)}
}

func reserve(a string) inventory.Command {
	return kit.ChangeNetwork{Name: "cluster", Reserve: []netip.Addr{addr(a)}}
}

func release(a string) inventory.Command {
	return kit.ChangeNetwork{Name: "cluster", Release: []netip.Addr{addr(a)}}
}

// numbered returns a command for the switches sw1 to swN with free addresses.
func numbered(n int, network string) inventory.Command {
	c := kit.AddSwitches{Network: network}
	for i := range n {
		c.Names = append(c.Names, fmt.Sprintf("sw%d", i+1))
	}
	return c
}

const (
	add    = inventory.InterfaceAdd
	setnet = inventory.InterfaceSetNet
	delnet = inventory.InterfaceDelNet
)

var conformance = []check{
	{name: "check 7: the name server has the last address", do: commands{network("n", "172.16.1.0/24"), numbered(253, "n")}, is: `networks.n.ns_ip="172.16.1.254" switches.sw253.ip="172.16.1.253"`},
	{name: "check 7: there is no address for a 254th switch", do: commands{network("n", "172.16.1.0/24"), numbered(254, "n")}, refused: "invalid: no free address"},
	{name: "check 8: the same network again", do: commands{network("n", "172.16.1.0/24"), network("m", "172.16.1.1/24")}, refused: "exists: is defined already"},
	{name: "check 8: the same IPv6 network again", do: commands{network("n", "fd00:1::/64"), network("m", "fd00:1::1/64")}, refused: "exists: is defined already"},
	{name: "check 9: the base of an address", do: commands{network("n", "10.50.4.1/16")}, is: `networks.n.network="10.50.0.0/16"`},
	{name: "check 10: prefix 31", do: commands{network("n", "10.50.0.0/31")}, refused: "invalid: [1..30]"},
	{name: "check 10: prefix 0", do: commands{network("n", "10.50.0.0/0")}, refused: "invalid: [1..30]"},
	{name: "check 10: IPv6 prefix 127", do: commands{network("n", "fd00:1::/127")}, refused: "invalid: [1..126]"},
	{name: "check 11: another name server frees the address", do: commands{network("n", "172.16.1.0/24"), kit.ChangeNetwork{Name: "n", NSIP: new(addr("172.16.1.253"))}, toSwitch("s", "n", "172.16.1.254")}, is: `networks.n.ns_ip="172.16.1.253" switches.s.ip="172.16.1.254"`},
	{name: "check 11: the new address of the name server is used", do: commands{network("n", "172.16.1.0/24"), kit.ChangeNetwork{Name: "n", NSIP: new(addr("172.16.1.253"))}, toSwitch("s", "n", "172.16.1.253")}, refused: "invalid: the name server of network 'n'"},
	{name: "check 12: a reserved address is skipped", do: commands{reserve("10.30.0.3"), nodes("a", "b", "c")}, is: `nodes.c.interfaces.BOOTIF.4="10.30.0.4" nodes.c.interfaces.BMC.4="10.31.0.3"`},
	{name: "check 12: a released address is used again", do: commands{reserve("10.30.0.1"), nodes("a"), release("10.30.0.1"), nodes("b")}, is: `nodes.a.interfaces.BOOTIF.4="10.30.0.2" nodes.b.interfaces.BOOTIF.4="10.30.0.1"`},
	{name: "check 12: an address reserved twice", do: commands{reserve("10.30.0.3"), reserve("10.30.0.3")}, refused: "refused: taken by a reservation"},
	{name: "check 12: a release of an address without a reservation", do: commands{release("10.30.0.3")}, refused: "refused: is not reserved"},
	{name: "check 12, bug 7: a release of an address in use", nodes: 1, do: commands{release("10.30.0.1")}, refused: "refused: --force"},
	{name: "check 15: a network with a device", do: commands{device("pdu", "ipmi", "10.31.0.9"), network("n", "10.50.0.0/16"), device("box", "n", "10.50.0.1"), kit.Delete("network", "n")}, refused: "in-use: [otherdev/box]"},
	{name: "check 15: a network after the device is deleted", do: commands{network("n", "10.50.0.0/16"), device("box", "n", "10.50.0.1"), kit.Delete("otherdev", "box"), kit.Delete("network", "n")}, is: `networks.n=`},
	{name: "check 16: an IPv6 network with a device", do: commands{network("n", "fd00:1::/64"), device("box", "n", "fd00:1::1"), kit.Delete("network", "n")}, refused: "in-use: [otherdev/box]"},
	{name: "check 16: an IPv6 network after the device is deleted", do: commands{network("n", "fd00:1::/64"), device("box", "n", "fd00:1::1"), kit.Delete("otherdev", "box"), kit.Delete("network", "n")}, is: `networks.n=`},
	{name: "check 17: the defaults of an osimage", is: `osimages.compute.kernmodules="ipmi_devintf,ipmi_si,ipmi_msghandler" osimages.compute.dracutmodules="luna,-i18n,-plymouth" osimages.compute.grab_filesystems="/,/boot" osimages.compute.kernopts=""`},
	{name: "check 18: the same path", do: commands{kit.AddOSImage{Name: "o", Path: "/images/compute"}}, refused: "invalid: Path belongs to osimage 'compute'"},
	{name: "check 18: a change to the same path", do: commands{kit.AddOSImage{Name: "o", Path: "/images/o"}, kit.ChangeOSImage{Name: "o", Path: new("/images/compute")}}, refused: "invalid: Path belongs to osimage 'compute'"},
	{name: "check 18: a link to the same path", do: commands{kit.AddOSImage{Name: "o", Path: "/images/link"}}, is: `osimages.o.path="/images/link"`},
	{name: "check 23: the defaults of a bmcsetup", is: `bmcsetups.base={"user":"ladmin","password":"","userid":3,"netchannel":1,"mgmtchannel":1,"comment":null,"initial_user":"","initial_password":"","keep_ipmi":false,"console_command":"","console_port":0}`},
	{name: "check 25: the defaults of a group", is: `groups.compute.domain="cluster" groups.compute.prescript=null groups.compute.partscript="mount\u0020-t\u0020tmpfs\u0020tmpfs\u0020/sysroot" groups.compute.interfaces.BOOTIF={"4":"cluster"} groups.compute.torrent_if=null`},
	{name: "check 26: no such osimage", do: commands{kit.AddGroup{Name: "g", OSImage: "x", Network: "cluster"}}, refused: "not-found: Object 'x' of type 'osimage'"},
	{name: "check 26: no such network", do: commands{kit.AddGroup{Name: "g", OSImage: "compute", Network: "x"}}, refused: "not-found: Object 'x' of type 'network'"},
	{name: "check 26: no such bmcsetup", do: commands{kit.AddGroup{Name: "g", OSImage: "compute", Network: "cluster", BMCSetup: "x"}}, refused: "not-found: Object 'x' of type 'bmcsetup'"},
	{name: "check 26: no such network of BMCs", do: commands{kit.AddGroup{Name: "g", OSImage: "compute", Network: "cluster", BMCNetwork: "x"}}, refused: "not-found: Object 'x' of type 'network'"},
	{name: "check 27: an interface twice", do: commands{iface("eth1", add), iface("eth1", add)}, refused: "refused: already exists"},
	{name: "check 27: an implicit interface can be added once", do: commands{iface("BMC", add), iface("BMC", add)}, refused: "refused: already exists"},
	{name: "check 28: a network on an unknown interface", do: commands{iface("eth1", setnet, "ipmi")}, refused: "refused: No such interface 'eth1'"},
	{name: "check 29: a second IPv4 network", do: commands{iface("BOOTIF", setnet, "ipmi")}, refused: "refused: Network IPv4 is already defined for interface 'BOOTIF'"},
	{name: "check 29: an IPv6 network too", do: commands{network("six", "fd00:1::/64"), iface("BOOTIF", setnet, "six")}, is: `groups.compute.interfaces.BOOTIF={"4":"cluster","6":"six"}`},
	{name: "check 29: the same network again", do: commands{iface("BOOTIF", setnet, "cluster")}, is: `groups.compute.interfaces.BOOTIF={"4":"cluster"}`},
	{name: "check 30: nodes get addresses by name", do: commands{nodes("c", "a", "b"), iface("eth1", add), iface("eth1", setnet, "ipmi")}, is: `nodes.a.interfaces.eth1.4="10.31.0.4" nodes.b.interfaces.eth1.4="10.31.0.5" nodes.c.interfaces.eth1.4="10.31.0.6"`},
	{name: "check 31: delnet releases the addresses", nodes: 2, do: commands{iface("BMC", delnet), toSwitch("s", "ipmi", "10.31.0.1")}, is: `nodes.node001.interfaces={"BOOTIF":{"4":"10.30.0.1"}}`},
	{name: "check 31, bug 19: delnet on an interface without a network", do: commands{iface("eth1", add), iface("eth1", delnet)}, refused: "refused: has no network"},
	{name: "check 31: delnet needs the name of one of two networks", do: commands{network("six", "fd00:1::/64"), iface("BOOTIF", setnet, "six"), iface("BOOTIF", delnet)}, refused: "refused: Need to specify network name"},
	{name: "check 32: a new name for an interface", nodes: 1, do: commands{iface("BMC", inventory.InterfaceRename, "ipmi0")}, is: `nodes.node001.interfaces.ipmi0.4="10.31.0.1"`},
	{name: "check 32: an existing name for an interface", do: commands{iface("BMC", inventory.InterfaceRename, "BOOTIF")}, refused: "refused: Interface 'BOOTIF' already exists"},
	{name: "check 32: a new name for an unknown interface", do: commands{iface("eth1", inventory.InterfaceRename, "eth2")}, refused: "refused: No such interface 'eth1'"},
	{name: "check 33: a new osimage", do: commands{kit.AddOSImage{Name: "o", Path: "/o"}, kit.ChangeGroup{Name: "compute", OSImage: new("o")}}, is: `groups.compute.osimage="o"`},
	{name: "check 33: no bmcsetup", do: commands{kit.ChangeGroup{Name: "compute", BMCSetup: new("")}}, is: `groups.compute.bmcsetup=null`},
	{name: "check 34: the domain", nodes: 1, do: commands{kit.ChangeGroup{Name: "compute", Domain: new("ipmi")}}, is: `hostname.node001="node001.ipmi"`},
	{name: "check 34: a group without a domain", nodes: 1, do: commands{kit.ChangeGroup{Name: "compute", Domain: new("")}}, is: `hostname.node001="node001"`},
	{name: "check 35: an interface and no action", do: commands{iface("BOOTIF", "")}, refused: "invalid: is not an action"},
	{name: "check 35: a change without fields", do: commands{kit.ChangeGroup{Name: "compute"}}},
	{name: "check 38: the first node", do: commands{kit.AddNodes{Group: "compute"}}, is: `nodes.node001.group="compute" nodes.node001.mac=null
		nodes.node001.interfaces={"BMC":{"4":"10.31.0.1"},"BOOTIF":{"4":"10.30.0.1"}} nodes.node001.switch=null nodes.node001.port=null
		nodes.node001.localboot=false nodes.node001.setupbmc=true nodes.node001.service=false nodes.node001.tags=[]
		nodes.node001.bmc_mac=null nodes.node001.comment=null`},
	{name: "check 39: three nodes", do: commands{nodes("node001", "node002", "node003")}, is: `nodes.node003.interfaces.BOOTIF.4="10.30.0.3"`},
	{name: "check 39: an existing node again", nodes: 2, do: commands{nodes("node003", "node002")}, refused: "exists: 'node002' is already created"},
	{name: "check 40: the next name and the freed address", do: commands{nodes("node001", "node002", "node003"), kit.AddNodes{Group: "compute"}, kit.Delete("node", "node002"), kit.AddNodes{Group: "compute"}}, is: `nodes.node005.interfaces.BOOTIF.4="10.30.0.2"`},
	{name: "check 40, bug 13: similar names do not count", do: commands{nodes("done77", "nodes9", "node0x"), kit.AddNodes{Group: "compute"}}, is: `nodes.node001.interfaces.BOOTIF.4="10.30.0.4"`},
	{name: "new nodes with given addresses", do: commands{kit.AddNodes{Group: "compute", Names: []string{"a", "b"}, Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.1.1"), Increment: true}}}}, is: `nodes.b.interfaces={"BMC":{"4":"10.31.0.2"},"BOOTIF":{"4":"10.30.1.2"}}`},
	{name: "check 40: a number with more digits", do: commands{nodes("node999"), kit.AddNodes{Group: "compute"}, kit.AddNodes{Group: "compute"}}, is: `nodes.node1001.interfaces.BOOTIF.4="10.30.0.3"`},
	{name: "check 41, bug 4: no address left", do: commands{network("small", "10.50.0.0/30"), iface("eth1", add), iface("eth1", setnet, "small"), nodes("a"), nodes("b")}, refused: "invalid: Unable to allocate IP address for interface 'eth1'"},
	{name: "check 42: a new address", nodes: 1, do: commands{address("node001", "BOOTIF", "10.30.0.77")}, is: `nodes.node001.interfaces.BOOTIF.4="10.30.0.77"`},
	{name: "check 42: a used address", nodes: 2, do: commands{address("node001", "BOOTIF", "10.30.0.2")}, refused: "refused: taken by node 'node002'"},
	{name: "check 42: an address of a different network", nodes: 1, do: commands{address("node001", "BOOTIF", "10.31.0.9")}, refused: "refused: is not an address of network 'cluster'"},
	{name: "check 42: an address on an unknown interface", nodes: 1, do: commands{address("node001", "eth1", "10.30.0.9")}, refused: "refused: No such interface 'eth1'"},
	{name: "check 42: an IPv6 address on an IPv4 interface", nodes: 1, do: commands{address("node001", "BOOTIF", "fd00::1")}, refused: "refused: has no network for fd00::1"},
	{name: "check 43: a MAC address", nodes: 1, do: commands{mac("node001", "52:54:00:00:00:01")}, is: `nodes.node001.mac="52:54:00:00:00:01"`},
	{name: "check 43: a MAC address moves to a new node", nodes: 2, do: commands{mac("node001", "52:54:00:00:00:01"), mac("node002", "52:54:00:00:00:01")}, is: `nodes.node001.mac=null nodes.node002.mac="52:54:00:00:00:01"`},
	{name: "check 43: a MAC address is cleared", nodes: 1, do: commands{mac("node001", "52:54:00:00:00:01"), mac("node001", "")}, is: `nodes.node001.mac=null`},
	{name: "check 46: a group with the same network", nodes: 2, do: commands{kit.CloneGroup{Name: "compute", To: "g"}, kit.ChangeNodes{Names: []string{"node002"}, Group: new("g")}}, is: `nodes.node002.group="g" nodes.node002.interfaces={"BMC":{"4":"10.31.0.2"},"BOOTIF":{"4":"10.30.0.2"}}`},
	{name: "check 46: the same network on a different interface", nodes: 2, do: commands{kit.AddGroup{Name: "g", OSImage: "compute", Network: "ipmi"}, kit.ChangeNodes{Names: []string{"node002"}, Group: new("g")}}, is: `nodes.node002.interfaces={"BOOTIF":{"4":"10.31.0.2"}}`},
	{name: "check 48: a group and an address", nodes: 1, do: commands{kit.ChangeNodes{Names: []string{"node001"}, Group: new("compute"), Addresses: []kit.SetAddress{{Interface: "BOOTIF", Addr: addr("10.30.0.9")}}}}, is: `nodes.node001.interfaces.BOOTIF.4="10.30.0.9"`},
	{name: "check 49: a new name is visible", nodes: 1, do: commands{inventory.Rename{Object: "network", Name: "cluster", NewName: "lan"}, inventory.Rename{Object: "osimage", Name: "compute", NewName: "os"}, inventory.Rename{Object: "group", Name: "compute", NewName: "g"}}, is: `groups.g.osimage="os" groups.g.domain="lan" nodes.node001.group="g" hostname.node001="node001.lan"`},
	{name: "check 49: an existing name", do: commands{inventory.Rename{Object: "network", Name: "cluster", NewName: "ipmi"}}, refused: "refused: Object 'ipmi' exists already"},
	{name: "check 50: a network in use", do: commands{kit.Delete("network", "ipmi")}, refused: "in-use: [group/compute]"},
	{name: "check 50: a network with a range", do: commands{kit.ChangeGroup{Name: "compute", Domain: new("")}, iface("BOOTIF", delnet), makedhcp("cluster", "10.30.128.1", "10.30.128.9"), kit.Delete("network", "cluster")}, refused: "in-use: [cluster/general]"},
	{name: "check 50: an osimage in use", do: commands{kit.Delete("osimage", "compute")}, refused: "in-use: [group/compute]"},
	{name: "check 50: a bmcsetup in use", do: commands{kit.Delete("bmcsetup", "base")}, refused: "in-use: [group/compute]"},
	{name: "check 50: a group in use", nodes: 1, do: commands{kit.Delete("group", "compute")}, refused: "in-use: [node/node001]"},
	{name: "check 50: a switch in use", nodes: 1, do: commands{toSwitch("s", "ipmi", "10.31.0.9"), kit.ChangeNodes{Names: []string{"node001"}, Switch: new("s")}, kit.Delete("switch", "s")}, refused: "in-use: [node/node001]"},
	{name: "check 50, bug 2: a group whose interfaces shared a network", do: commands{iface("eth1", add), iface("eth1", setnet, "ipmi"), kit.Delete("group", "compute"), kit.Delete("network", "ipmi")}, is: `networks.ipmi=`},
	{name: "check 51: a switch outside the network", do: commands{toSwitch("s", "ipmi", "10.30.0.9")}, refused: "invalid: is not an address of network 'ipmi'"},
	{name: "check 51: a switch at a used address", nodes: 1, do: commands{toSwitch("s", "ipmi", "10.31.0.1")}, refused: "invalid: taken by node 'node001'"},
	{name: "check 51: the defaults of a switch", do: commands{toSwitch("s", "ipmi", "10.31.0.9")}, is: `switches.s={"network":"ipmi","ip":"10.31.0.9","read":"","rw":"","oid":".1.3.6.1.2.1.17.7.1.2.2.1.2","snmp_user":"","snmp_auth":"","snmp_priv":"","snmp_auth_type":null,"snmp_priv_type":null,"snmp_context":"","comment":null}`},
	{name: "check 51, bug 6: a switch changed to a used address", nodes: 1, do: commands{toSwitch("s", "ipmi", "10.31.0.9"), kit.ChangeSwitches{Names: []string{"s"}, Addr: new(addr("10.31.0.1"))}}, refused: "refused: taken by node 'node001'"},
	{name: "check 51, bug 18: two switches at one address", do: commands{kit.AddSwitches{Names: []string{"s", "t"}, Network: "ipmi", Addr: addr("10.31.0.9")}}, refused: "invalid: 2 objects cannot have the same address"},
	{name: "check 52: a switch keeps the offset of its address", do: commands{toSwitch("s", "ipmi", "10.31.0.11"), kit.ChangeSwitches{Names: []string{"s"}, Network: new("cluster")}}, is: `switches.s.network="cluster" switches.s.ip="10.30.0.11"`},
	{name: "check 52: network and address", do: commands{toSwitch("s", "ipmi", "10.31.0.11"), kit.ChangeSwitches{Names: []string{"s"}, Network: new("cluster"), Addr: new(addr("10.30.7.7"))}}, is: `switches.s.network="cluster" switches.s.ip="10.30.7.7"`},
	{name: "check 52: an address outside the new network", do: commands{toSwitch("s", "ipmi", "10.31.0.11"), kit.ChangeSwitches{Names: []string{"s"}, Network: new("cluster"), Addr: new(addr("10.31.0.11"))}}, refused: "refused: is not an address of network 'cluster'"},
	{name: "check 52: the same network again", do: commands{toSwitch("s", "ipmi", "10.31.0.11"), kit.ChangeSwitches{Names: []string{"s"}, Network: new("ipmi")}}, is: `switches.s.ip="10.31.0.11"`},
	{name: "check 53: a device in two networks", do: commands{device("box", "ipmi", "10.31.0.9"), kit.ChangeOtherDevs{Names: []string{"box"}, Network: "cluster", Addr: addr("10.30.0.9")}}, is: `otherdevs.box.connected={"cluster":"10.30.0.9","ipmi":"10.31.0.9"}`},
	{name: "check 53: a device detached from one network", do: commands{device("box", "ipmi", "10.31.0.9"), kit.ChangeOtherDevs{Names: []string{"box"}, Network: "cluster", Addr: addr("10.30.0.9")}, kit.ChangeOtherDevs{Names: []string{"box"}, Network: "ipmi", Detach: true}}, is: `otherdevs.box.connected={"cluster":"10.30.0.9"}`},
	{name: "check 53, bug 6: a device at a used address", nodes: 1, do: commands{device("box", "ipmi", "10.31.0.9"), kit.ChangeOtherDevs{Names: []string{"box"}, Network: "ipmi", Addr: addr("10.31.0.1")}}, refused: "refused: taken by node 'node001'"},
	{name: "check 54: a network without an address", do: commands{device("box", "ipmi", "10.31.0.9"), kit.ChangeOtherDevs{Names: []string{"box"}, Network: "ipmi"}}, is: `otherdevs.box.connected={"ipmi":"10.31.0.9"}`},
	{name: "check 55: a network without a head", do: commands{makedhcp("ipmi", "10.31.0.100", "10.31.0.110")}, refused: "refused: neither a head nor the frontend has an address"},
	{name: "check 55: a reversed range", do: commands{makedhcp("cluster", "10.30.128.9", "10.30.128.1")}, refused: "refused: Wrong range definition"},
	{name: "check 55: the first address is outside the network", do: commands{makedhcp("cluster", "10.29.128.1", "10.30.128.9")}, refused: "refused: is not an address of network 'cluster'"},
	{name: "check 55: the last address is outside the network", do: commands{makedhcp("cluster", "10.30.128.1", "10.31.0.9")}, refused: "refused: is not an address of network 'cluster'"},
	{name: "check 55: a range with the address of a node", nodes: 2, do: commands{makedhcp("cluster", "10.30.0.2", "10.30.0.9")}, refused: "refused: taken by node 'node002'"},
	{name: "check 55: an IPv6 range without a head", do: commands{network("six", "fd00:1::/64"), makedhcp("six", "fd00:1::1", "fd00:1::9")}, refused: "refused: none could answer DHCP there"},
	{name: "check 55: the old range is kept", do: commands{makedhcp("cluster", "10.30.0.1", "10.30.0.9"), nodes("a"), makedhcp("cluster", "10.30.0.10", "10.30.0.19")}, refused: "refused: taken by node 'a'"},
	{name: "check 56: no node gets an address in the range", do: commands{makedhcp("cluster", "10.30.0.1", "10.30.0.9"), nodes("a")}, is: `nodes.a.interfaces.BOOTIF.4="10.30.0.10" networks.cluster.dhcp_range="10.30.0.1-10.30.0.9"`},
	{name: "check 56: no node can be set to an address in the range", nodes: 1, do: commands{makedhcp("cluster", "10.30.128.1", "10.30.129.254"), address("node001", "BOOTIF", "10.30.129.1")}, refused: "refused: the DHCP range of network 'cluster'"},
	{name: "check 57: the same range again", do: commands{makedhcp("cluster", "10.30.128.1", "10.30.129.254"), makedhcp("cluster", "10.30.128.1", "10.30.129.254")}, is: `networks.cluster.dhcp_range="10.30.128.1-10.30.129.254"`},
	{name: "check 80: a cluster with objects", nodes: 1, do: commands{inventory.DeleteCluster{}}, refused: "in-use: [network/cluster] [network/ipmi] [osimage/compute] [bmcsetup/base] [group/compute] [node/node001]"},
	{name: "check 80: a forced delete", nodes: 1, do: commands{inventory.DeleteCluster{Force: true}}, is: `networks= osimages= bmcsetups= groups= nodes= cluster=`},
	{name: "check 80: a command after the cluster is deleted", do: commands{inventory.DeleteCluster{Force: true}, network("n", "10.50.0.0/16")}, refused: "not-found: Object 'general' of type 'cluster' does not exist"},
	{name: "bug 3: a network grows", nodes: 1, do: commands{kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.31.0.0/16"))}}, is: `networks.ipmi.ns_ip="10.31.0.254"`},
	{name: "bug 3: its name server keeps its address", do: commands{kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.31.0.0/16"))}, toSwitch("s", "ipmi", "10.31.0.254")}, refused: "invalid: the name server of network 'ipmi'"},
	{name: "bug 5: a name server at a used address", nodes: 1, do: commands{kit.ChangeNetwork{Name: "ipmi", NSIP: new(addr("10.31.0.1"))}}, refused: "invalid: taken by node 'node001'"},
	{name: "bug 5: a name server outside the network", do: commands{kit.AddNetwork{Name: "n", Prefix: prefix("10.50.0.0/16"), NSIP: addr("10.51.0.1")}}, refused: "invalid: is not an address of network 'n'"},
	{name: "bug 16: a clone has the parameters", do: commands{kit.ChangeGroup{Name: "compute", Interfaces: []inventory.InterfaceChange{{Interface: "BOOTIF", Action: inventory.InterfaceParams, Params: "MTU=9000"}}}, kit.CloneGroup{Name: "compute", To: "g"}}, is: `groups.g.interfaces.BOOTIF={"4":"cluster","params":"MTU=9000"}`},
	{name: "bug 17: overlapping networks", do: commands{network("n", "10.30.128.0/24")}, refused: "invalid: overlaps network 'cluster'"},
	{name: "bug 18: a hostlist with an unknown node", nodes: 1, do: commands{kit.ChangeNodes{Names: []string{"node001", "node002"}, Service: new(true)}}, refused: "not-found: Object 'node002'"},
	{name: "a new network address keeps the offsets", nodes: 1, do: commands{device("box", "ipmi", "10.31.0.9"), kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.41.0.0/24"))}}, is: `nodes.node001.interfaces.BMC.4="10.41.0.1" otherdevs.box.connected={"ipmi":"10.41.0.9"} networks.ipmi.ns_ip="10.41.0.254"`},
	{name: "a smaller network without a used address", do: commands{device("box", "ipmi", "10.31.0.200"), kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("10.31.0.0/25")), NSIP: new(addr("10.31.0.126"))}}, refused: "invalid: has no place in 10.31.0.0/25"},
	{name: "an IPv4 network in use cannot become an IPv6 network", do: commands{kit.ChangeNetwork{Name: "ipmi", Prefix: new(prefix("fd00:1::/64")), NSIP: new(addr("fd00:1::1"))}}, refused: "refused: group 'compute'"},
	{name: "an unused IPv4 network can become an IPv6 network", do: commands{network("n", "10.50.0.0/24"), kit.ChangeNetwork{Name: "n", Prefix: new(prefix("fd00:1::/64")), NSIP: new(addr("fd00:1::1"))}}, is: `networks.n.network="fd00:1::/64"`},
	{name: "a lease without a DHCP range", do: commands{inventory.LeaseAddress{Network: "ipmi", MAC: "52:54:00:00:00:01", TTL: 1}}, refused: "refused: no DHCP range"},
	{name: "a node with only an IPv6 address", do: commands{network("six", "fd00:1::/64"), kit.AddGroup{Name: "g", OSImage: "compute", Network: "six"}, kit.AddNodes{Group: "g", Names: []string{"a"}}}, is: `nodes.a.interfaces={"BOOTIF":{"6":"fd00:1::1"}}`},
}

// TestConformance verifies the checks and bugs in test/conformance/CHECKS.md that concern the inventory. Check 22 belongs to
// the command line: a command can set the kernel and the kernel options of an osimage together.
func TestConformance(t *testing.T) {
	for _, c := range conformance {
		t.Run(c.name, func(t *testing.T) {
			s := fixture(t, c.nodes)
			last := len(c.do)
			if c.refused != "" {
				last--
			}
			s.must(t, c.do[:last]...)
			if c.refused != "" {
				before := dump(t, s.View())
				kind, part, _ := strings.Cut(c.refused, ": ")
				if r := s.do(c.do[last]); r.Error == nil || string(r.Error.Kind) != kind || !strings.Contains(r.Error.Error(), part) {
					t.Errorf("got %#v, want %s", r.Error, c.refused)
				}
				if dump(t, s.View()) != before {
					t.Error("a refused command changed the state")
				}
			}
			s.checkState(t)
			for want := range strings.FieldsSeq(c.is) {
				path, value, _ := strings.Cut(want, "=")
				value = strings.ReplaceAll(value, `\u0020`, " ")
				if got := s.at(t, path); got != value {
					t.Errorf("%s is %s, want %s", path, got, value)
				}
			}
		})
	}
}

// at returns the JSON value at a path of the exported document, or an empty string. The path "hostname.NODE" returns
// the full name of the node.
func (s *site) at(t *testing.T, path string) string {
	t.Helper()
	if node, ok := strings.CutPrefix(path, "hostname."); ok {
		n, _ := s.View().Node(node)
		return `"` + s.View().Hostname(n) + `"`
	}
	d := inventory.DocumentOf(s.View())
	raw, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	for step := range strings.SplitSeq(path, ".") {
		var parts map[string]json.RawMessage
		if err := json.Unmarshal(raw, &parts); err != nil {
			t.Fatalf("%s at %s: %v", path, raw, err)
		}
		raw = parts[step]
	}
	return string(raw)
}
