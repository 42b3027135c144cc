package ipv6

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestPXE boots a node whose DHCP server fails while iPXE still waits for DHCPv4. Another head must then send the first script.
func TestPXE(t *testing.T) {
	c := newCluster(t, "pxe6", labtest.SmallKexecTree(t))
	c.build()
	m := c.switchOn(node001(lab.UEFI))
	m.wait(`(?s)Start PXE over IPv6.*NBP file downloaded successfully.*Configuring`)
	holder := c.holder("cluster")
	c.waitForEvent(holder, `"accepted":true,"firmware":"iPXE`)
	c.fail(holder)
	m.wait(`Luna: node001 boots compute`)
	if out := m.login("fd00:30::1", "ip -6 route"); strings.Contains(out, "default") {
		t.Errorf("the node takes a head for a router:\n%s", out)
	}
}

// TestHTTPBoot boots a node whose DHCP server fails when iPXE starts. Another head must then send the advertisement and the address.
func TestHTTPBoot(t *testing.T) {
	soak.Only(t, reason)
	c := newCluster(t, "http6", labtest.SmallKexecTree(t))
	c.build()
	holder := c.holder("cluster")
	m := c.switchOn(node001(lab.UEFIHTTP))
	m.wait(`(?s)URI: http://\[fd00:30::\S+\.efi\s.*iPXE initialising`)
	c.fail(holder)
	m.wait(`Luna: node001 boots compute`)
	m.login("fd00:30::1", "")
}

// TestUnknownMachine enters the name of a node in the boot menu, which works only from a leased address.
func TestUnknownMachine(t *testing.T) {
	soak.Only(t, reason)
	c := newCluster(t, "unknown6", labtest.SmallKexecTree(t))
	c.build()
	c.shell(labtest.CodeBlocks(t, page, "Unknown machines", 1)[0])
	m := c.switchOn(lab.MachineConfig{Name: "node002", MAC: mac(2), Firmware: lab.UEFI, OnlyIPv6: true})
	m.wait(`Enter the name of this node`)
	must(t, m.Send("e"))
	m.wait(`Name of this node:`)
	must(t, m.Send("node002\r"))
	m.wait(`Luna: node002 boots compute`)
	c.says(mac(2).String(), "node", "get", "node002", "mac")
	m.login("fd00:30::2", "")
}

func TestSecureBoot(t *testing.T) {
	soak.Only(t, reason)
	labtest.RequireRoot(t)
	tree, err := lab.SecureBootTree(t.Context(), labtest.Log(t))
	must(t, err)
	for _, firmware := range []lab.Firmware{lab.UEFI, lab.UEFIHTTP} {
		t.Run(firmware.String(), func(t *testing.T) {
			c := newCluster(t, "secure6", tree)
			c.luna("group", "set", "compute", "secureboot=grub")
			c.build()
			config := node001(firmware)
			config.SecureBoot = true
			config.MemoryMiB = 1536
			failAt := `Luna: node001 boots compute`
			if firmware == lab.UEFIHTTP {
				config.HTTPOverIPv6 = true
				config.OnlyIPv6 = false      // GRUB finds the card only through the IPv4 driver of the firmware, which gets no address here
				failAt = `received the plan` // with either family, a download by the firmware can hang if its head fails
			}
			m := c.switchOn(config)
			m.wait(`(?s)over IPv6.*` + failAt)
			c.fail(c.holder("cluster"))
			if out := m.login("fd00:30::1", "mokutil --sb-state"); !strings.Contains(out, "SecureBoot enabled") {
				t.Errorf("the node does not enforce Secure Boot:\n%s", out)
			}
		})
	}
}

func TestNetbootEntry(t *testing.T) {
	soak.Only(t, reason)
	c := newCluster(t, "entry6", labtest.SmallKexecTree(t))
	c.shell(`printf '#!ipxe\nchain memtest86+x64.efi console=ttyS0\n' | luna netboot add memtest script=@- files=/boot/memtest86+x64.efi`)
	c.luna("node", "netboot", "node001", "memtest")
	config := node001(lab.UEFI)
	config.Devices = []string{"VGA"}
	c.switchOn(config).wait(`Memtest86\+ v\d`)
}

// addIPv4 adds the network "four" with DHCP to the wire.
func (c cluster) addIPv4(settings ...string) {
	c.t.Helper()
	for i, h := range c.Heads {
		address := fmt.Sprintf("10.30.255.%d", 254-i)
		c.run(h.Host, "ip address add "+address+"/16 dev eth0")
		c.says(address, "head", "show", h.Name, "-o", "json")
	}
	c.luna(append([]string{"network", "add", "four", "-N", "10.30.0.0/16", "dhcp=yes"}, settings...)...)
	c.holder("four")
}

// TestBothFamilies has DHCP and DHCPv6 on one wire. A node with both addresses gets its scripts over IPv4, whatever its firmware uses.
func TestBothFamilies(t *testing.T) {
	soak.Only(t, reason)
	c := newCluster(t, "both", labtest.SmallKexecTree(t))
	c.build()
	c.addIPv4("dhcp_range=10.30.128.1-10.30.128.99")
	c.luna("group", "add", "both", "-o", "compute", "-N", "four")
	c.luna("group", "set", "both", "BOOTIF.6=cluster")
	c.luna("node", "add", "node002", "-g", "both", "mac="+mac(2).String())
	for _, test := range []struct {
		config lab.MachineConfig
		want   string
	}{
		{lab.MachineConfig{Name: "bios", MAC: mac(2)}, `(?s)node002 boots compute.*http://10\.30\.255.*the network is up.*10\.30\.0\.1/16`},
		{lab.MachineConfig{Name: "uefi", MAC: mac(2), Firmware: lab.UEFI, OnlyIPv6: true}, `(?s)node002 boots compute.*http://10\.30\.255`},
		{node001(lab.BIOS), `(?s)node001 boots compute.*the network is up.*fd00:30::1/64.*received the plan`},
	} {
		m := c.switchOn(test.config)
		m.wait(test.want)
		m.Kill()
	}
}

// TestBootTimes prints how long the same machine needs with each family.
func TestBootTimes(t *testing.T) {
	soak.Only(t, "a measurement with two boots")
	c := newCluster(t, "times", labtest.SmallKexecTree(t))
	c.build()
	table := "seconds after power-on:\nfamily   iPXE  script  installer  login\n"
	measure := func(family string, config lab.MachineConfig) {
		m := c.switchOn(config)
		defer m.Kill()
		m.wait(`Start PXE over ` + family)
		loader := m.wait(`iPXE initialising`)
		script := m.wait(`boots compute`)
		installer := m.wait(`received the plan`)
		login := m.wait(lab.LoginPrompt(m.Name()))
		table += fmt.Sprintf("%-6s %6.1f %7.1f %10.1f %6.1f\n", family, loader, script, installer, login)
	}
	measure("IPv6", node001(lab.UEFI))

	c.luna("network", "set", "cluster", "dhcp=no")
	c.addIPv4()
	c.luna("group", "add", "four", "-o", "compute", "-N", "four")
	c.luna("node", "add", "node002", "-g", "four", "mac="+mac(2).String())
	measure("IPv4", lab.MachineConfig{Name: "node002", MAC: mac(2), Firmware: lab.UEFI})
	t.Log(table)
}
