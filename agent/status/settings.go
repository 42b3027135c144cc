package status

import (
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

// withSettings completes the field Settings of states.
func withSettings(inv *inventory.Inventory, states []state.NodeState) []state.NodeState {
	settings := outdated.Compare(inv)
	for i, s := range states {
		if n, ok := inv.Node(s.Name); ok {
			states[i].Settings = string(settings.Need(n))
		}
	}
	return states
}

// settingsOf lists the nodes that are not known to have their present settings. It leaves out unknown systems on disks, which would stay
// in the list until somebody erases them.
func settingsOf(inv *inventory.Inventory, states []state.NodeState) (all []api.SettingsStatus) {
	nodes := map[string][]string{}
	settings := outdated.Compare(inv)
	for _, s := range states {
		n, exists := inv.Node(s.Name)
		if !exists || s.Maintenance != "" {
			continue
		}
		for _, need := range settings.Needs(n) {
			if need != outdated.Unknown || !inv.BootsLocally(n) {
				nodes[string(need)] = append(nodes[string(need)], s.Name)
			}
		}
	}
	for _, need := range []string{api.SettingsRestart, api.SettingsReinstall, api.SettingsSync, api.SettingsUnknown, api.SettingsUnchecked} {
		if nodes[need] != nil {
			hostlist.Sort(nodes[need])
			all = append(all, api.SettingsStatus{Settings: need, Nodes: nodes[need]})
		}
	}
	return all
}

// failedChanges describes the failed versions and settings that nobody has corrected.
func failedChanges(inv *inventory.Inventory, now time.Time) []finding.Warning {
	return lists.Map(canary.NewView(inv, now, nil).Warnings(), func(w canary.Warning) finding.Warning { return w.Warning })
}
