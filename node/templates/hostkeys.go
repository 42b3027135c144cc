package templates

import (
	"errors"
	"slices"
	"strings"

	"github.com/clustervision/luna/dns"
)

// knownHosts returns the lines of a known_hosts file for nodes.
func (s *site) knownHosts(list any) (string, error) {
	nodes, isList := list.([]*Node)
	if !isList {
		return "", errors.New("the argument must be a list of nodes, such as .Nodes")
	}
	var text strings.Builder
	for _, n := range nodes {
		text.WriteString(s.hostKeys()[n.Name])
	}
	return text.String(), nil
}

// listHostKeys returns the lines of each node, by its name. A line begins with this name.
func (s *site) listHostKeys() map[string]string {
	text, _ := dns.KnownHosts(s.inv, slices.Collect(s.inv.Nodes()))
	lines := map[string]string{}
	for line := range strings.Lines(text) {
		name := line[:strings.IndexAny(line, ", ")]
		lines[name] += line
	}
	return lines
}
