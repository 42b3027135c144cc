package api

import (
	"testing"

	"github.com/clustervision/luna/internal/node/canary"
	"github.com/clustervision/luna/internal/node/nodestate"
)

func TestDeploymentInFormatNine(t *testing.T) {
	restored := Deployment{Wanted: "v1", Standing: &canary.Standing{Restored: "v1"}}
	restored.adaptToFormatNine()
	if restored.State.Version != "v1" || restored.Refusal != "" {
		t.Errorf("after a restore: %+v", restored)
	}
	for version, isRefused := range map[string]bool{"good": false, "failed": true} {
		d := Deployment{Wanted: "failed", State: nodestate.NodeState{Version: version, Outdated: isRefused}, Standing: &canary.Standing{Withheld: "failed"}}
		d.adaptToFormatNine()
		if (d.Refusal != "") != isRefused || d.State.Outdated {
			t.Errorf("with the %s version: %+v", version, d)
		}
	}
}
