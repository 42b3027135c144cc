package network

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/clustervision/luna/installer/wait"
	"github.com/clustervision/luna/internal/lists"
)

// This file selects the boot interface of a node with several boot cards. The installer uses one card at a time, without a bond.

// Card is a boot card of the node that the machine has.
type Card struct {
	Name string
	MAC  string
}

// Cards returns the cards of Config.Cards that the machine has, with the boot interface first.
func (n *Network) Cards() (found []Card) {
	links, _ := listLinks() // after an error, no card is known
	for _, mac := range n.cards {
		if link := withMAC(links, mac); link != nil {
			found = append(found, Card{link.Attrs().Name, mac.String()})
		}
	}
	return found
}

// HasCard reports whether the machine has a card with the MAC address. A bond, a script or a rule of udev may have given the card
// another address, so its permanent address counts too.
func HasCard(text string) bool {
	mac, err := net.ParseMAC(text)
	if err != nil {
		return false
	}
	links, _ := listLinks() // after an error, no card is known
	isCard := func(l netlink.Link) bool {
		a := l.Attrs()
		member, isMember := a.Slave.(*netlink.BondSlave) // Linux before 5.6 has no PermHWAddr
		wasItsAddress := bytes.Equal(a.PermHWAddr, mac) || isMember && bytes.Equal(member.PermHardwareAddr, mac)
		return wasItsAddress || bytes.Equal(a.HardwareAddr, mac)
	}
	return withMAC(links, mac) != nil || slices.ContainsFunc(links, isCard)
}

// PreferNextCard lets the next call of Up begin with another card. A link does not prove that the switch forwards packets.
func (n *Network) PreferNextCard() {
	if len(n.cards) > 1 {
		n.cards = slices.Concat(n.cards[1:], n.cards[:1])
	}
}

// chooseCard returns the first card with a link, and prefers it from now on. The other cards stay inactive, because each active card
// would answer ARP requests for the address.
func (n *Network) chooseCard(ctx context.Context) (netlink.Link, error) {
	chosen, err := n.awaitAnyCarrier(ctx)
	if err != nil {
		return nil, err
	}
	n.cards = slices.Concat(n.cards[chosen:], n.cards[:chosen])
	links, err := listLinks()
	if err != nil {
		return nil, err
	}
	for _, mac := range n.cards[1:] {
		if other := withMAC(links, mac); other != nil {
			_ = netlink.LinkSetDown(other) // the card may be defective
		}
	}
	if link := withMAC(links, n.cards[0]); link != nil {
		return link, nil
	}
	return nil, fmt.Errorf("the interface with the MAC address %s has disappeared", n.cards[0])
}

// awaitAnyCarrier activates the cards, and returns the index of one with a link. The first card has a lead.
func (n *Network) awaitAnyCarrier(ctx context.Context) (chosen int, _ error) {
	n.log.Info("waiting for a link", "cards", join(n.cards))
	start := time.Now()
	found, err := wait.For(ctx, n.lead+n.carrier, n.poll, func() (bool, error) {
		links, err := listLinks()
		candidates := n.cards
		if time.Since(start) < n.lead {
			candidates = n.cards[:1]
		}
		chosen = slices.IndexFunc(candidates, func(mac net.HardwareAddr) bool {
			link := withMAC(links, mac)
			return link != nil && netlink.LinkSetUp(link) == nil && hasCarrier(link)
		})
		return chosen >= 0, err
	})
	switch {
	case err != nil || found:
		return chosen, err
	case n.Cards() == nil:
		return 0, errNoCard(join(n.cards))
	}
	return 0, fmt.Errorf("none of the cards %s has a link after %s: check the cables and the ports of the switches", join(n.cards), n.carrier)
}

func join(macs []net.HardwareAddr) string {
	return strings.Join(lists.Map(macs, net.HardwareAddr.String), ",")
}
