package status

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// waitingNetboots describes the selections for one boot that no boot has used yet.
func waitingNetboots(inv *inventory.Inventory) (lines []string) {
	waiting := map[inventory.ID][]string{}
	for n := range inv.Nodes() {
		if n.NetbootOnce != 0 && !n.InMaintenance() {
			waiting[n.NetbootOnce] = append(waiting[n.NetbootOnce], n.Name)
		}
	}
	for entry := range inv.Netboots() {
		if nodes := waiting[entry.ID]; nodes != nil {
			const text = "netboot entry '%s' waits for the next boot of %s. Redeployments and Slurm do not start it: use luna node netboot with --restart or --cancel"
			lines = append(lines, fmt.Sprintf(text, entry.Name, hostlist.Compress(nodes)))
		}
	}
	return lines
}
