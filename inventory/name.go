package inventory

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory/hostlist"
)

// nameRE matches names that need no quotes in host names, file names, shell scripts and iPXE scripts. Luna 1.2
// accepted any text.
var nameRE = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

const (
	// MaxName is the longest name.
	MaxName = hostlist.MaxName
	// MaxInterface is the longest name of a network interface in Linux (IFNAMSIZ).
	MaxInterface = 15
	// maxHostname is the longest host name in Linux (HOST_NAME_MAX).
	maxHostname = 64
)

// hostnames are the types of objects whose names are host names or DNS zones.
var hostnames = []string{"node", "switch", "otherdev", "network", "name server", "head"}

// CheckName returns an error if a new object of the type cannot have the name. Existing objects keep their names,
// even if an earlier release accepted more names.
func CheckName(object, name string) error {
	longest := MaxName
	if object == "interface" {
		longest = MaxInterface
	}
	switch {
	case name == "":
		return invalid(object, name, "a name for the %s is needed", object)
	case object == tFile:
		return checkFileName(name)
	case object == tAccount:
		return checkAccountName(name, name)
	case len(name) > longest:
		return invalid(object, shorten(name), "'%s' is too long for a %s name: at most %d characters", shorten(name), object, longest)
	case !nameRE.MatchString(name) && hostlist.RangeHint(name) != "":
		return invalid(object, name, "'%s' cannot name %s. %s", name, plural.One(object), hostlist.RangeHint(name))
	case !nameRE.MatchString(name):
		return invalid(object, name, "'%s' cannot name %s: use letters, digits, '.', '_' and '-', and begin with a letter or digit", name, plural.One(object))
	case slices.Contains(hostnames, object) && !hasValidLabels(name):
		return invalid(object, name, "'%s' cannot name %s: in a host name, no part between dots is empty or begins or ends with '-'", name, plural.One(object))
	}
	return nil
}

// hasValidLabels reports whether every part between dots is a valid label of a host name (RFC 1123 §2.1).
// Underscores are accepted, as in Luna 1.2.
func hasValidLabels(name string) bool {
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || label[0] == '-' || label[len(label)-1] == '-' {
			return false
		}
	}
	return true
}

// FullName returns a host name with the domain. FullName returns only the name if the name already ends with the
// domain, or if the result would exceed the limit of Linux.
func FullName(name, domain string) string {
	full := name + "." + domain
	if domain == "" || ShortName(name, domain) != name || len(full) > maxHostname {
		return name
	}
	return full
}

// ShortName returns a host name without the domain.
func ShortName(name, domain string) string {
	cut := len(name) - len(domain) - 1
	if domain == "" || cut <= 0 || name[cut] != '.' || !strings.EqualFold(name[cut+1:], domain) {
		return name
	}
	return name[:cut]
}

// Hosts returns the first and the last assignable address of a network. The lowest and the highest address are not
// assignable, as in Luna 1.2 (also for IPv6).
func Hosts(p netip.Prefix) (first, last netip.Addr) {
	first = p.Masked().Addr().Next()
	b := p.Masked().Addr().AsSlice()
	for i := p.Bits(); i < len(b)*8; i++ {
		b[i/8] |= 1 << (7 - i%8)
	}
	top, _ := netip.AddrFromSlice(b)
	return first, top.Prev()
}

// After returns the address a + n, or the zero Addr after an overflow.
func After(a netip.Addr, n int) netip.Addr {
	b := a.AsSlice()
	for i := len(b) - 1; i >= 0; i-- {
		n += int(b[i])
		b[i], n = byte(n), n>>8
	}
	if n > 0 {
		return netip.Addr{}
	}
	sum, _ := netip.AddrFromSlice(b)
	return sum
}

// Move returns the address in the network to with the same offset as a in the network from. ok is false if the
// offset does not fit.
func Move(a netip.Addr, from, to netip.Prefix) (_ netip.Addr, ok bool) {
	if !a.IsValid() || a.BitLen() != to.Addr().BitLen() {
		return netip.Addr{}, false
	}
	b, base, dst := a.AsSlice(), from.Masked().Addr().AsSlice(), to.Masked().Addr().AsSlice()
	borrow, carry := 0, 0
	for i := len(b) - 1; i >= 0; i-- {
		off := int(b[i]) - int(base[i]) - borrow
		borrow = 0
		if off < 0 {
			off, borrow = off+256, 1
		}
		sum := int(dst[i]) + off + carry
		dst[i], carry = byte(sum), sum>>8
	}
	r, _ := netip.AddrFromSlice(dst)
	first, last := Hosts(to)
	return r, borrow == 0 && carry == 0 && first.Compare(r) <= 0 && r.Compare(last) <= 0
}

// shorten truncates a long text for an error message.
func shorten(list string) string {
	if len(list) <= 80 {
		return list
	}
	return strings.ToValidUTF8(list[:77], "") + "..."
}
