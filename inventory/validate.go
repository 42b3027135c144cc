package inventory

import (
	"net/netip"
	"regexp"
	"strings"
	"unicode"
)

// MaxScript limits the size of a script and of any other long text, in bytes, because every head keeps the state in
// memory.
const MaxScript = 4 << 20

// CheckPrefix returns an error if a network has no space for two addresses, or no address for the name server.
// Valid prefix lengths are 1..30 for IPv4 and 1..126 for IPv6, as in Luna 1.2.
func CheckPrefix(name string, p netip.Prefix) error {
	top := 30
	if p.Addr().Is6() {
		top = 126
	}
	switch {
	case !p.IsValid():
		return invalid("network", name, "the network needs an address and a prefix, as in 10.30.0.0/16")
	case p.Addr().Is4In6() || p.Addr().Zone() != "":
		return invalid("network", name, "'%s' is not a network address", p.Addr())
	case p.Bits() < 1 || p.Bits() > top:
		return invalid("network", name, "Prefix should be in the range [1..%d]", top)
	}
	return nil
}

// checkIPv4List returns an error if the text is not a comma-separated list of IPv4 addresses.
func checkIPv4List(list string) error {
	for ip := range strings.SplitSeq(list, ",") {
		if a, err := netip.ParseAddr(strings.TrimSpace(ip)); list != "" && (err != nil || !a.Is4()) {
			return invalid(tCluster, "general", "'%s' in cluster_ips is not an IPv4 address", ip)
		}
	}
	return nil
}

// oidRE matches an object identifier for SNMP tools.
var oidRE = regexp.MustCompile(`^\.?[0-9]+(\.[0-9]+)+$`)

// hasBreak reports whether a text contains control characters or line breaks. These characters could change the
// meaning of a command line or of a configuration file.
func hasBreak(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return unicode.IsControl(r) || unicode.In(r, unicode.Zl, unicode.Zp) })
}

// Limits for a single request. Each item needs time or memory for each affected node.
const (
	maxTags       = 100
	maxInterfaces = 100
	maxAddresses  = 10_000
	// maxNameServers is MAXNS in resolv.conf(5).
	maxNameServers = 3
	maxTimeServers = 8
	maxRelays      = 256
)

// MaxCompared is the largest number of networks, and the largest number of osimages. A change compares each of
// these objects with every other object, so the time grows with the square of the number.
const MaxCompared = 1000

// checkCount returns an error if a list has more than most items.
func checkCount(object, name, what string, count, most int) error {
	if count > most {
		return invalid(object, name, "%d %s are too many: at most %d are possible", count, what, most)
	}
	return nil
}

// tagRE matches valid tags. A tag must not contain operators of selections.
var tagRE = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

// checkTags returns an error if a node cannot have the tags.
func checkTags(node string, tags []string) error {
	if err := checkCount("node", node, "tags", len(tags), maxTags); err != nil {
		return err
	}
	for _, t := range tags {
		if err := CheckTag(node, t); err != nil {
			return err
		}
	}
	return nil
}

// CheckTag returns an error if a node cannot have the tag.
func CheckTag(node, tag string) error {
	if len(tag) > MaxName || !tagRE.MatchString(tag) {
		return invalid("node", node, "'%s' cannot be a tag: use letters, digits, '.', '_' and '-', at most %d, and begin with a letter or digit", tag, MaxName)
	}
	return nil
}

// IsSHA256 reports whether a text is a SHA-256 hash in lower case.
func IsSHA256(text string) bool {
	return len(text) == 64 && strings.Trim(text, "0123456789abcdef") == ""
}
