package cli

import (
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
)

// TestGetHasTheKeysOfSet verifies that the answers of the API have each field under the key that set uses. Otherwise get would print
// an empty value.
func TestGetHasTheKeysOfSet(t *testing.T) {
	for object, answer := range map[string]any{
		"cluster": api.Cluster{}, "network": api.Network{}, "osimage": api.OSImage{}, "bmcsetup": api.BMCSetup{}, "group": api.Group{},
		"switch": api.Switch{}, "otherdev": api.OtherDev{}, "node": api.Node{}, "head": api.Head{},
	} {
		fields := view.JSONFields(answer)
		for _, key := range fieldNames(object) {
			if _, ok := fields[key]; !ok {
				t.Errorf("%s has no key %s", object, key)
			}
		}
	}
}
