package migrate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
)

// onePerCard combines the network devices of the same card, because a card is one interface in Luna.
func (w *warewulf) onePerCard(n *node, devices []*netdev) (cards []*netdev) {
	for _, d := range devices {
		at := slices.IndexFunc(cards, d.sharesCardWith)
		if at < 0 {
			cards = append(cards, d)
			continue
		}
		if d.priority() > cards[at].priority() {
			cards[at], d = d, cards[at]
		}
		w.combine(n, cards[at], d)
	}
	return cards
}

func (d *netdev) sharesCardWith(other *netdev) bool {
	hasSameMAC := d.hwaddr.text != "" && strings.EqualFold(d.hwaddr.text, other.hwaddr.text)
	lacksName := d.device.text == "" || other.device.text == ""
	return d.name == other.name || hasSameMAC && lacksName && d.kind() == other.kind()
}

// priority is highest for the device whose settings the card gets.
func (d *netdev) priority() (rank int) {
	for _, applies := range []bool{d.kind() != plan.TypeVLAN, d.primary.text != "", d.hwaddr.text != "", d.network == "default", d.device.text != ""} {
		rank *= 2
		if applies {
			rank++
		}
	}
	return rank
}

// combine gives a card the values of a second device that it lacks.
func (w *warewulf) combine(n *node, card, second *netdev) {
	whole := value{key: "network devices." + second.network, line: cmp.Or(second.line, n.line)}
	w.drop(n.name, whole, "the card also has the device "+card.network+", whose type and routes apply")
	second.device.use()
	second.rest.dropRest(deviceReasons, noField)
	if card.kind() != second.kind() {
		return
	}
	card.device = cmp.Or(card.device, second.device)
	card.name = cmp.Or(card.device.text, card.name)
	card.hwaddr = cmp.Or(card.hwaddr, second.hwaddr)
	card.mtu = cmp.Or(card.mtu, second.mtu)
	if strings.EqualFold(card.hwaddr.text, second.hwaddr.text) && card.hwaddr != second.hwaddr {
		second.hwaddr.use()
	}
	for _, a := range second.addresses {
		if slices.ContainsFunc(card.addresses, func(has address) bool { return has.Is4() == a.Is4() }) {
			w.drop(n.name, a.from, noSecondAddress)
		} else {
			card.addresses = append(card.addresses, a)
		}
	}
}
