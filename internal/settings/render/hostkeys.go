package render

import (
	"errors"
	"slices"
	"strings"

	"github.com/clustervision/luna/dns"
)

// formatKnownHosts is the first format whose heads all have the function knownhosts.
const formatKnownHosts = 11

// knownHosts returns the lines of a known_hosts file for nodes.
func (s *site) knownHosts(list any) (string, error) {
	nodes, isList := list.([]*Node)
	switch {
	case !isList:
		return "", errors.New("the argument must be a list of nodes, such as .Nodes")
	case s.inv.Format() < formatKnownHosts:
		return "", errors.New("heads before Luna 2.2 lack this function: upgrade all heads first")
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
