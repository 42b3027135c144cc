package ipv6

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/mdlayher/packet"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// frame returns a multicast frame from an invented machine. It lacks the checksum, which the heads leave to Ethernet.
func frame(from net.HardwareAddr, group string, protocol byte, message []byte) []byte {
	to := net.ParseIP(group)
	header := []byte{0x86, 0xdd, 0x60, 0, 0, 0, 0, byte(len(message)), protocol, 255}
	return slices.Concat[[]byte]([]byte{0x33, 0x33}, to[12:], from, header, net.ParseIP("fe80::bad"), to, message)
}

// flood invents up to 2,000 machines each second until ctx ends. Each sends a router solicitation, a request and a broken request.
func flood(ctx context.Context, conn *packet.Conn, machines *atomic.Uint32) error {
	for ctx.Err() == nil {
		number := machines.Add(1)
		from := net.HardwareAddr(binary.BigEndian.AppendUint32([]byte{2, 0xba}, number))
		solicit, err := dhcpv6.NewSolicit(from, dhcpv6.WithUserClass([]byte("iPXE")))
		if err != nil {
			return err
		}
		udp := append([]byte{2, 0x22, 2, 0x23, 0, 0, 0, 0}, solicit.ToBytes()...) // from port 546 to port 547
		udp[5] = byte(len(udp))
		for _, b := range [][]byte{
			frame(from, "ff02::2", unix.IPPROTO_ICMPV6, []byte{133, 0, 0, 0, 0, 0, 0, 0}),
			frame(from, "ff02::1:2", unix.IPPROTO_UDP, udp),
			frame(from, "ff02::1:2", unix.IPPROTO_UDP, udp[:len(udp)-3]),
		} {
			conn.WriteTo(b, &packet.Addr{HardwareAddr: b[:6]}) // a full queue drops the frame
		}
		if number%100 == 0 {
			time.Sleep(50 * time.Millisecond)
		}
	}
	return nil
}

// logSizes returns the number of entries in the Raft log, and of lines in the log of the agent.
func (c cluster) logSizes(h *site.Head) (entries, lines int) {
	c.t.Helper()
	var status site.HeadStatus
	must(c.t, h.JSON(c.t.Context(), &status, "head", "show", h.Name))
	text, err := os.ReadFile(filepath.Join(c.Lab.Dir(), h.Name+"-agent.log"))
	must(c.t, err)
	return int(status.Applied), strings.Count(string(text), "\n")
}

// TestFlood boots a simulated node while another machine of the lab invents MAC addresses.
func TestFlood(t *testing.T) {
	const pool, invented = 256, 20000
	c := newCluster(t, "flood6", labtest.SmallKexecTree(t))
	c.build()
	c.says("more than 4096 addresses", "network", "set", "cluster", "dhcp_range=fd00:30::1:0-fd00:30::ffff:ffff:ffff")
	c.luna("network", "set", "cluster", "dhcp_range=fd00:30::8000-fd00:30::80ff")
	node, err := c.Lab.Node(t.Context(), lab.NodeConfig{Name: "node001", MAC: mac(1), Firmware: lab.UEFI, IPv6: true})
	must(t, err)
	noisy, err := c.Lab.Host(t.Context(), "noisy")
	must(t, err)
	var conn *packet.Conn
	must(t, noisy.Do(func() error {
		card, err := net.InterfaceByName("eth0")
		if err == nil {
			conn, err = packet.Listen(card, packet.Raw, 0, nil)
		}
		return err
	}))
	defer conn.Close()
	holder := c.holder("cluster")
	entriesBefore, linesBefore := c.logSizes(holder)

	start := time.Now()
	ctx, stop := context.WithCancel(labtest.Context(t, timeout))
	defer stop()
	var machines atomic.Uint32
	var flooding errgroup.Group
	flooding.Go(func() error { return flood(ctx, conn, &machines) })
	must(t, site.Until(ctx, timeout, "the flood fills the range", func() error {
		if entries, _ := c.logSizes(holder); entries-entriesBefore < pool || machines.Load() < invented {
			time.Sleep(time.Second)
			return fmt.Errorf("%d machines have caused %d entries", machines.Load(), entries-entriesBefore)
		}
		return nil
	}))
	powerOn := time.Now()
	booted, err := node.Boot(ctx)
	must(t, err)
	t.Logf("the node has its kernel after %s", time.Since(powerOn))
	if !strings.Contains(booted.CommandLine, "luna.ip=fd00:30::1/64") {
		t.Errorf("the node boots with %s", booted.CommandLine)
	}
	stop()
	must(t, flooding.Wait())

	entries, lines := c.logSizes(holder)
	entries -= entriesBefore
	lines -= linesBefore
	seconds := int(time.Since(start).Seconds())
	t.Logf("%d machines in %d s: %d entries in the Raft log, %d lines in the log", machines.Load(), seconds, entries, lines)
	if entries > 2*pool+seconds || lines > 50+seconds { // with room for an election on a busy host
		t.Error("the logs grow with the number of requests")
	}
}
