package input

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// setAddresses sets the addresses of an interface.
func (t *tableReader) setAddresses(n *inventory.Patch[inventory.NodeSpec], iface, value string) error {
	var of inventory.Addresses
	for v := range strings.FieldsSeq(value) {
		a, err := t.parseAddress(iface, v)
		if err != nil {
			return err
		}
		to := &of.V4
		if a.Is6() {
			to = &of.V6
		}
		if to.IsValid() {
			return fmt.Errorf("an interface has one address of each family, not %s and %s", to, a)
		}
		*to = a
	}
	interfaces := maps.Clone(n.Value.Interfaces)
	if interfaces == nil {
		interfaces = map[string]inventory.Addresses{}
	}
	interfaces[iface] = of
	b, err := json.Marshal(interfaces)
	if err != nil {
		return err
	}
	return n.Set("interfaces", b)
}

var leadingZeros = regexp.MustCompile(`\b0+([0-9])`)

// parsePadded parses an address that can have leading zeros, such as 010.030.000.001. Other texts give the zero address.
func parsePadded(text string) netip.Addr {
	a, _ := netip.ParseAddr(leadingZeros.ReplaceAllString(text, "$1"))
	return a
}

// parseAddress parses an address of an interface. A prefix length must be that of the network with the address.
func (t *tableReader) parseAddress(iface, text string) (netip.Addr, error) {
	address, length, hasLength := strings.Cut(text, "/")
	a, err := netip.ParseAddr(address)
	if err != nil && parsePadded(address).IsValid() {
		return a, fmt.Errorf("'%s' is not an IP address, because leading zeros can mean octal numbers. If they are decimal, write %s", text, parsePadded(address))
	}
	if err != nil || a.Zone() != "" {
		return a, fmt.Errorf("'%s' is not an IP address", text)
	}
	a = a.Unmap()
	switch network := t.networkOf(iface, a); {
	case !hasLength:
	case !network.IsValid():
		return a, fmt.Errorf("'%s' is in no network of the interface %s: correct the cell, or the network of the group", text, iface)
	case length != strconv.Itoa(network.Bits()):
		return a, fmt.Errorf("'%s' has a different prefix length than its network %s: correct the cell or the network", text, network)
	}
	return a, nil
}

// networkOf returns the network of an interface that has the address, or the zero prefix.
func (t *tableReader) networkOf(iface string, a netip.Addr) netip.Prefix {
	for _, p := range t.networks[iface] {
		if p.Contains(a) {
			return p
		}
	}
	return netip.Prefix{}
}

// unreadColumn has the values of a skipped column.
type unreadColumn struct {
	cells int
	boot  map[netip.Addr]bool // the addresses in boot networks
	is6   bool
}

// countUnread records a cell of a skipped column.
func (t *tableReader) countUnread(column int, cell string) {
	text, _ := cellValue(inventory.BootIF, cell) // a damaged cell has no value
	if !digits.MatchString(text) {               // a word such as tbd says nothing about the column
		return
	}
	if t.unread[column] == nil {
		t.unread[column] = &unreadColumn{boot: map[netip.Addr]bool{}}
	}
	u := t.unread[column]
	u.cells++
	text, _, _ = strings.Cut(strings.ReplaceAll(text, " ", "/"), "/")
	if a := parsePadded(text); t.networkOf(inventory.BootIF, a).IsValid() {
		u.boot[a] = true
		u.is6 = a.Is6()
	}
}

// checkUnread returns an error if a skipped column probably has the boot addresses, because the nodes would get different ones.
// Equal addresses count once, so a column with the gateway is no reason.
func (t *tableReader) checkUnread() error {
	for i, c := range t.columns {
		if u := t.unread[i]; u != nil && c.rank != chosen && 2*len(u.boot) > u.cells && t.lacksBootAddress(u.is6) {
			return t.sheet.header.errorAt(t.name, i, "column '%s' has addresses of the boot network: give --column '%[1]s=ip', or --column '%[1]s=' to skip it", cmp.Or(c.title, columnLetters(i)))
		}
	}
	return nil
}

// lacksBootAddress reports whether a node of the table has no boot address of a family.
func (t *tableReader) lacksBootAddress(is6 bool) bool {
	for _, n := range t.nodes {
		if has := n.Value.Interfaces[inventory.BootIF]; is6 && !has.V6.IsValid() || !is6 && !has.V4.IsValid() {
			return true
		}
	}
	return false
}
