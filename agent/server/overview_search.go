package server

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// searchTerm matches a term of a search. Blanks and commas separate the terms, except in the brackets of a hostlist.
var searchTerm = regexp.MustCompile(`(?:[^\s,\[]|\[[^\]]*\]?)+`)

// rowTest reports whether a search finds a row.
type rowTest func(*api.NodeRow) bool

// parseSearch returns a test for the rows that match any term of a search, or have the whole text in a remark. Unlike a selection of
// nodes, a search ignores the case, accepts a part of a name or an address, and may find nothing.
func parseSearch(text string) (rowTest, error) {
	terms := searchTerm.FindAllString(strings.ToLower(text), -1)
	if len(terms) == 0 {
		return func(*api.NodeRow) bool { return true }, nil
	}
	phrase := strings.ToLower(strings.TrimSpace(text))
	hasPhrase := func(remark string) bool { return strings.Contains(strings.ToLower(remark), phrase) }
	tests := []rowTest{func(r *api.NodeRow) bool { return hasPhrase(r.Maintenance) || hasPhrase(r.Comment) }}
	var hostlists []string
	for _, term := range terms {
		test, isAddress := addressTest(term)
		switch {
		case isAddress:
			tests = append(tests, test)
		case strings.ContainsAny(term, "*?"):
			if _, err := path.Match(term, ""); err != nil {
				return nil, fmt.Errorf("'%s' is not a valid pattern", term)
			}
			tests = append(tests, textTest(term, matchesPattern))
		case len(terms) > 1 || strings.Contains(term, "["):
			hostlists = append(hostlists, term)
		default:
			tests = append(tests, textTest(term, strings.Contains))
		}
	}
	if len(hostlists) > 0 {
		test, err := hostlistTest(strings.Join(hostlists, ","))
		if err != nil {
			return nil, err
		}
		tests = append(tests, test)
	}
	return func(r *api.NodeRow) bool {
		return slices.ContainsFunc(tests, func(test rowTest) bool { return test(r) })
	}, nil
}

// addressTest returns the test for a term that is a whole IP address, a subnet or a MAC address.
func addressTest(term string) (_ rowTest, ok bool) {
	if address, err := netip.ParseAddr(term); err == nil {
		return subnetTest(netip.PrefixFrom(address, address.BitLen())), true
	}
	if subnet, err := netip.ParsePrefix(term); err == nil {
		return subnetTest(subnet), true
	}
	if parsed, err := net.ParseMAC(term); err == nil {
		mac := inventory.MAC(parsed.String())
		return func(r *api.NodeRow) bool { return slices.Contains(r.MACs, mac) }, true
	}
	return nil, false
}

func subnetTest(subnet netip.Prefix) rowTest {
	return func(r *api.NodeRow) bool {
		return slices.ContainsFunc(r.Addresses, func(a api.NodeRowAddress) bool { return subnet.Contains(a.Address) })
	}
}

func hostlistTest(list string) (rowTest, error) {
	names, err := hostlist.Expand(list)
	if err != nil {
		return nil, err
	}
	listed := make(map[string]bool, len(names))
	for _, name := range names {
		listed[name] = true
	}
	return func(r *api.NodeRow) bool { return listed[strings.ToLower(r.Name)] }, nil
}

// textTest compares a term with the name. It also compares the addresses if the term has a dot or a colon: digits alone would match most of them.
func textTest(term string, matches func(text, term string) bool) rowTest {
	mayBeAddress := strings.ContainsAny(term, ".:")
	matchesIP := func(a api.NodeRowAddress) bool { return matches(a.Address.String(), term) }
	matchesMAC := func(mac inventory.MAC) bool { return matches(string(mac), term) }
	return func(r *api.NodeRow) bool {
		if matches(strings.ToLower(r.Name), term) {
			return true
		}
		return mayBeAddress && (slices.ContainsFunc(r.Addresses, matchesIP) || slices.ContainsFunc(r.MACs, matchesMAC))
	}
}

func matchesPattern(text, pattern string) bool {
	ok, _ := path.Match(pattern, text) // parseSearch has checked the pattern
	return ok
}
