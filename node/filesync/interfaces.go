package filesync

import (
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
	"github.com/clustervision/luna/plan/problem"
)

// This file compares the configured interfaces with those of a running node. Only that system knows the names, which udev and
// the drivers of vendors choose.

// Interfaces has the names of the interfaces that a node should have, besides its boot interface.
type Interfaces struct {
	Cards   []string `json:"cards,omitempty"`
	Created []string `json:"created,omitempty" doc:"bonds, bridges, VLANs and partitions, which a node has only after a boot with them"`
}

// Survey is the result of the comparison for a node.
type Survey struct {
	Node    string   `json:"node"`
	Missing []string `json:"missing,omitempty" doc:"configured network cards that the node lacks"`
	Cards   []string `json:"cards,omitempty" doc:"network cards that the node has"`

	Present []string `json:"-"` // configured interfaces that the node has
	Absent  []string `json:"-"` // the other ones, also those that are no cards
	IsEarly bool     `json:"-"` // the system still waits for its interfaces
	Units   Units    `json:"-"` // only from Login.Try
}

// IsFinal reports whether the node has answered, and has had the time to load its drivers.
func (s Survey) IsFinal() bool { return s.Node != "" && !s.IsEarly }

// ProblemsOf describes the missing cards.
func ProblemsOf(s Survey) (all []problem.Problem) {
	for _, name := range s.Missing {
		all = append(all, problem.OfCard(name, s.Cards))
	}
	return all
}

// interfacesOf returns NodeSetup.Interfaces.
func interfacesOf(inv *inventory.Inventory, n *inventory.Node) *Interfaces {
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return nil
	}
	var all Interfaces
	for _, i := range g.Interfaces {
		link := i.Resolve(i.Name)
		device, _, _ := strings.Cut(i.Name, ":") // an alias such as eth0:1 is not a device
		buildsOnIt := func(other inventory.Interface) bool {
			return slices.Contains(other.Members, i.Name) || other.Resolve(other.Name).Parent == i.Name
		}
		isUsed := i.MainNetwork() != 0 || i.Params != "" || slices.ContainsFunc(g.Interfaces, buildsOnIt)
		switch {
		case i.Name == inventory.BootIF, i.Name == inventory.BMC, netconf.IsOptional(i.Params):
		case link.Parent != "", link.Type == plan.TypeBond, link.Type == plan.TypeBridge:
			all.Created = append(all.Created, device)
		case isUsed:
			all.Cards = append(all.Cards, device)
		}
		if _, isListed := g.Interface(link.Parent); link.Parent != "" && !isListed {
			all.Cards = append(all.Cards, link.Parent)
		}
	}
	slices.Sort(all.Cards)
	all.Cards = slices.Compact(all.Cards)
	if all.Cards == nil && all.Created == nil && MissingCards(inv, n.ID) == nil {
		return nil
	}
	return &all
}

// MissingCards returns the interfaces that a node is known to lack in its present boot.
func MissingCards(inv *inventory.Inventory, node inventory.ID) (names []string) {
	for _, t := range inv.StoredStatus(node).Topics {
		if t.Kind == problem.Card {
			names = append(names, t.Subject)
		}
	}
	return names
}

// RecordOf returns the record of a survey. isNews is false if the heads know the result, or if it no longer applies.
func RecordOf(inv *inventory.Inventory, s Survey) (r inventory.CardRecord, isNews bool) {
	n, exists := inv.Node(s.Node)
	if !exists {
		return r, false
	}
	status, wanted := inv.StoredStatus(n.ID), interfacesOf(inv, n)
	if wanted == nil || status.Stage == "" || !status.MayRun() {
		return r, false
	}
	s.Missing = slices.DeleteFunc(slices.Clone(wanted.Cards), func(name string) bool { return !slices.Contains(s.Missing, name) })
	s.Cards = slices.DeleteFunc(slices.Clone(s.Cards), func(name string) bool { return inventory.CheckName("interface", name) != nil })
	known := slices.DeleteFunc(problem.Join(status.Problems, status.Topics), func(p problem.Problem) bool { return p.Kind != problem.Card })
	r = inventory.CardRecord{Node: n.ID, Reported: status.Time}
	r.Problems, r.Topics = problem.Split(ProblemsOf(s))
	return r, !slices.Equal(known, ProblemsOf(s))
}

// deviceName finds the names in the output of network_devices.
var deviceName = regexp.MustCompile(`(?m)(^card|^virtual|\saltname) ([^\s\\]+)`)

// survey returns the zero Survey if there is nothing to compare, or if the node does not show its interfaces.
func (s *shell) survey(n NodeSetup) Survey {
	if n.Interfaces == nil {
		return Survey{}
	}
	output, _ := s.call("network_devices")
	result := compare(n, string(output))
	if result.Absent != nil {
		_, err := s.call("waits_for_network")
		result.IsEarly = err == nil
	}
	return result
}

func compare(n NodeSetup, devices string) Survey {
	names := map[string][]string{}
	exists := map[string]bool{}
	for _, m := range deviceName.FindAllStringSubmatch(devices, -1) {
		names[m[1]] = append(names[m[1]], m[2])
		exists[m[2]] = true
	}
	if len(exists) == 0 {
		return Survey{}
	}
	s := Survey{Node: n.Name, Cards: names["card"]}
	if s.Cards == nil { // as in a container
		s.Cards = names["virtual"]
	}
	for _, name := range slices.Concat(n.Interfaces.Cards, n.Interfaces.Created) {
		if exists[name] {
			s.Present = append(s.Present, name)
			continue
		}
		s.Absent = append(s.Absent, name)
		if slices.Contains(n.Interfaces.Cards, name) {
			s.Missing = append(s.Missing, name)
		}
	}
	return s
}
