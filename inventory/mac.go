package inventory

import (
	"encoding/json"
	"net"
	"slices"
	"strings"
)

// MAC is a hardware address in lower case with colons, or empty.
type MAC string

// ParseMAC parses the address of a network card: six octets in any common notation.
func ParseMAC(s string) (MAC, error) {
	m, err := normalizeMAC(s)
	if err != nil {
		return "", err
	}
	return m, m.check("")
}

// normalizeMAC returns six octets in the canonical notation.
func normalizeMAC(s string) (MAC, error) {
	hw, err := net.ParseMAC(strings.TrimSpace(s))
	if err == nil && len(hw) == 6 {
		return MAC(hw.String()), nil
	}
	if first, others, isList := cutMACs(s); isList {
		return "", invalid("node", "", "Invalid MAC address '%s': it is a list. A node with several boot cards has mac=%s other_macs=%s", shorten(s), first, others)
	}
	return "", invalid("node", "", "Invalid MAC address '%s'", shorten(s))
}

// cutMACs splits a list of MAC addresses after the first one.
func cutMACs(s string) (first, others string, isList bool) {
	words := strings.FieldsFunc(s, isListSeparator)
	isInvalid := func(word string) bool {
		_, err := net.ParseMAC(word)
		return err != nil
	}
	const shown = 8 // limits the message
	if len(words) < 2 || len(words) > shown || slices.ContainsFunc(words, isInvalid) {
		return "", "", false
	}
	return words[0], strings.Join(words[1:], ","), true
}

// check returns an error if no network card can have the address: zeros and group addresses, including broadcast
// (IEEE 802, §8.2.2). An empty address is accepted.
func (m MAC) check(node string) error {
	switch {
	case m == "":
		return nil
	case m == "00:00:00:00:00:00":
		return invalid("node", node, "Invalid MAC address '%s': no network card has an address of zeros", m)
	case strings.IndexByte("13579bdf", m[1]) >= 0:
		return invalid("node", node, "Invalid MAC address '%s': it is the address of a group (broadcast or multicast), not of a network card", m)
	}
	return nil
}

// UnmarshalJSON accepts any common notation, and stores the canonical notation. UnmarshalJSON also accepts
// addresses that no network card can have, because a stored inventory can contain them. Commands refuse these
// addresses.
func (m *MAC) UnmarshalJSON(b []byte) error {
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return err
	}
	if s == "" {
		*m = ""
		return nil
	}
	p, err := normalizeMAC(s)
	*m = p
	return err
}

// MACs returns the addresses of all boot cards of the node. The first one identifies the machine.
func (n *Node) MACs() []MAC {
	if n.MAC == "" {
		return nil
	}
	return append([]MAC{n.MAC}, n.OtherMACs...)
}

// HasMAC reports whether the machine of the node has a boot card with the address.
func (n *Node) HasMAC(mac MAC) bool {
	return mac != "" && (mac == n.MAC || slices.Contains(n.OtherMACs, mac))
}

// JoinMACs returns the addresses with commas, as the command line reads them.
func JoinMACs(macs []MAC) string { return strings.Join(MACTexts(macs), ",") }

// MACTexts returns the addresses as strings.
func MACTexts(macs []MAC) []string {
	texts := make([]string, len(macs))
	for i, mac := range macs {
		texts[i] = string(mac)
	}
	return texts
}

// checkMACs returns an error if a list of further boot cards has an unusable address.
func checkMACs(node string, macs []MAC) error {
	for _, mac := range macs {
		if mac == "" {
			return invalid(tNode, node, "other_macs has an empty element: write only MAC addresses")
		}
		if err := mac.check(node); err != nil {
			return err
		}
	}
	return nil
}
