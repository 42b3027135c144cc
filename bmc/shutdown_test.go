package bmc_test

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

// TestRedfishShutdown verifies that a shutdown neither cuts the power nor switches a machine on.
func TestRedfishShutdown(t *testing.T) {
	t.Parallel()
	for offered, want := range map[string]string{"GracefulShutdown": "On GracefulShutdown", "Off": "On Off", "PushPowerButton": "On"} {
		s, target := redfishBMC(t, redfishsim.Config{ResetTypes: []string{"On", "ForceOff", offered}})
		for _, op := range []bmc.Op{bmc.Shutdown, bmc.On} {
			if r, err := bmc.Do(t.Context(), target, op); err != nil || !r.Verified {
				t.Fatalf("%s of a machine that is off: %+v, %v", op, r, err)
			}
		}
		r, err := bmc.Do(t.Context(), target, bmc.Shutdown)
		if offered == "PushPowerButton" {
			wantError(t, err, "run poweroff")
		} else if err != nil || r.Verified {
			t.Errorf("got %+v, %v", r, err)
		}
		if got := strings.Join(s.State().Resets, " "); got != want {
			t.Errorf("the BMC has executed %q, want %q", got, want)
		}
	}
}
