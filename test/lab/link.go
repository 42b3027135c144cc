package lab

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
)

// NIC describes a network card of a host.
type NIC struct {
	// Network is the name of the network. The default is "lan". A new name creates a network.
	Network string
	// MAC is the hardware address. The default is derived from the names of host and card.
	MAC net.HardwareAddr
	// Addresses of the card, with prefix lengths. Each address adds the route to its prefix.
	Addresses []netip.Prefix
	// RateMbit limits the rate in each direction, in Mbit/s (10^6 bit/s). 0 is unlimited.
	RateMbit int
	// BurstKB is the amount of data in kB that exceeds the rate after a pause. The default is 128. A small burst simulates
	// a slow link exactly, but needs more CPU time.
	BurstKB int
}

// link is a card of a host, or the tap of a machine, with the port of the bridge.
type link struct {
	lab       *Lab
	namespace string // of the card; "" for a tap, because the card is inside QEMU
	card      string // for example eth0
	port      string // name of the interface at the bridge
	mac       net.HardwareAddr
	rate      int
	burst     int
}

// connect creates a card of a host and the port on the bridge, and sets the rate.
func (l *Lab) connect(ctx context.Context, h *Host, index int, nic NIC) (*link, error) {
	bridge, err := l.network(ctx, nic.Network)
	if err != nil {
		return nil, err
	}
	k := &link{
		lab: l, namespace: h.namespace, card: fmt.Sprintf("eth%d", index),
		port: fmt.Sprintf("%s.%d", h.name, index), mac: nic.MAC, rate: nic.RateMbit,
		burst: cmp.Or(nic.BurstKB, 128),
	}
	if k.mac == nil {
		k.mac = generateMAC(k.port)
	}
	maxPacket := 1 << 16 // of the TCP stack, before segmentation
	if nic.BurstKB > 0 {
		maxPacket = min(maxPacket, 800*nic.BurstKB) // the queue would split larger packets, which takes CPU time
	}
	err = ip(ctx, l.bridges(),
		fmt.Sprintf("link add %s type veth peer name %s address %s netns %s", k.port, k.card, k.mac, k.namespace),
		fmt.Sprintf("link set %s gso_max_size %d master %s up", k.port, maxPacket, bridge))
	if err != nil {
		return nil, err
	}
	lines := []string{fmt.Sprintf("link set %s gso_max_size %d up", k.card, maxPacket)}
	for _, address := range nic.Addresses {
		line := fmt.Sprintf("address add %s dev %s", address, k.card)
		if address.Addr().Is6() {
			line += " nodad" // without duplicate address detection, the address works at once
		}
		lines = append(lines, line)
	}
	if err := ip(ctx, k.namespace, lines...); err != nil {
		return nil, err
	}
	return k, k.restore(ctx)
}

// generateMAC returns an address derived from the name.
func generateMAC(of string) net.HardwareAddr {
	sum := sha256.Sum256([]byte(of))
	return net.HardwareAddr{0x02, sum[0], sum[1], sum[2], sum[3], sum[4]} // 02: locally administered
}

// cut sets the port down. The card loses its link, as if the cable was disconnected.
func (k *link) cut(ctx context.Context) error {
	return ip(ctx, k.lab.bridges(), "link set "+k.port+" down")
}

// restore sets the port up and removes the drops of queue.
func (k *link) restore(ctx context.Context) error {
	err := ip(ctx, k.lab.bridges(), "link set "+k.port+" up")
	if err != nil || k.namespace == "" {
		return err
	}
	return errors.Join(k.queue(ctx, k.lab.bridges(), k.port, true), k.queue(ctx, k.namespace, k.card, true))
}

// queue sets the queueing discipline of a device: with the rate of the link if open is true, otherwise packets are
// dropped.
func (k *link) queue(ctx context.Context, namespace, device string, open bool) error {
	// "del" fails for the default discipline, so "replace" runs first.
	lines := []string{"qdisc replace dev " + device + " root pfifo", "qdisc del dev " + device + " root"}
	switch {
	case !open:
		lines = append(lines, "qdisc add dev "+device+" root blackhole")
	case k.rate > 0:
		lines = append(lines, fmt.Sprintf("qdisc add dev %s root tbf rate %dmbit burst %dkb latency 30ms", device, k.rate, k.burst))
	}
	return tc(ctx, namespace, lines...)
}

// SplitPackets makes the links of the host carry packets of their real size. By default, a virtual link carries many TCP segments
// as one packet, so a filter drops all of them or none.
func (h *Host) SplitPackets(ctx context.Context) (err error) {
	for _, k := range h.links {
		err = errors.Join(err, ip(ctx, k.lab.bridges(), "link set "+k.port+" gso_max_segs 1"))
		err = errors.Join(err, ip(ctx, k.namespace, "link set "+k.card+" gso_max_segs 1"))
	}
	return err
}
