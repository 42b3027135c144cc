package cli

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// dropEmptied removes arguments such as BMC.vlan= from the request if the groups lack the interface, because a request adds each
// interface that it names.
func (ch *fieldChanges) dropEmptied(ctx context.Context, s *session) error {
	if ch.object != "group" {
		return nil
	}
	interfaces, _ := ch.fields["interfaces"].(map[string]any)
	for _, iface := range slices.Sorted(maps.Keys(interfaces)) {
		if !onlyEmpties(interfaces[iface]) {
			continue
		}
		with, without, err := groupsWith(ctx, s, iface)
		switch {
		case err != nil:
			return err
		case with == nil:
			delete(interfaces, iface)
			ch.warnings = append(ch.warnings, fmt.Sprintf("%s has no interface '%s' with a value to remove", s.name, iface))
		case without != nil:
			return inventory.Errorf(inventory.KindNotFound, "group", without[0], "group '%s' has no interface '%s', and nothing was changed: "+
				"repeat the command for %s", without[0], iface, hostlist.Compress(with))
		}
	}
	return nil
}

// onlyEmpties reports whether the request for an interface has settings, and gives none of them a value.
func onlyEmpties(request any) bool {
	fields, _ := request.(map[string]any)
	for key, value := range fields {
		name, removes := strings.CutSuffix(key, "-")
		_, isSetting := findField("interface", name)
		isEmpty := removes || value == nil || reflect.ValueOf(value).IsZero()
		if !isSetting || !isEmpty {
			return false
		}
	}
	return len(fields) > 0
}

// groupsWith returns the existing groups of the command with and without an interface.
func groupsWith(ctx context.Context, s *session, iface string) (with, without []string, err error) {
	names, err := hostlist.Expand(s.name)
	if err != nil {
		return nil, nil, err
	}
	groups, err := s.Groups(ctx, false)
	for _, g := range groups {
		_, exists := g.Interfaces[iface]
		switch {
		case !slices.Contains(names, g.Name):
		case exists:
			with = append(with, g.Name)
		default:
			without = append(without, g.Name)
		}
	}
	return with, without, err
}
