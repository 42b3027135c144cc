package nodestate

import "github.com/clustervision/luna/inventory"

// NeedsHead reports whether a node is between its start and the end of its installation.
func NeedsHead(s NodeState) bool {
	isInstalled := s.Up || s.Stage == inventory.StageSuccess // a looping node is up between its boots
	return s.State == Booting || s.State == Looping && !isInstalled
}
