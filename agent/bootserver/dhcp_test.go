package bootserver

import (
	"testing"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/boot/dhcp"
)

func TestDHCPDuty(t *testing.T) {
	for name, tt := range map[string]struct {
		state                 mesh.State
		isHolder, holderAlive bool
		want                  dhcp.Duty
	}{
		"the holder":                             {mesh.Current, true, true, dhcp.Everyone},
		"another head":                           {mesh.Current, false, true, dhcp.Silent},
		"another head, the holder has failed":    {mesh.Current, false, false, dhcp.Silent},
		"the holder, catching up":                {mesh.CatchingUp, true, true, dhcp.Silent},
		"the holder, leader silent":              {mesh.LeaderSilent, true, true, dhcp.Silent},
		"returned without the holder":            {mesh.Returned, false, false, dhcp.KnownNodes},
		"the holder, cut off":                    {mesh.CutOff, true, true, dhcp.KnownNodes},
		"cut off from the holder too":            {mesh.CutOff, false, false, dhcp.KnownNodes},
		"cut off, but the holder is alive":       {mesh.CutOff, false, true, dhcp.Silent},
		"the holder, others have new keys":       {mesh.KeysReplaced, true, true, dhcp.Silent},
		"the holder, cut off for three days":     {mesh.Expired, true, true, dhcp.Silent},
		"the holder, after its removal":          {mesh.Removed, true, true, dhcp.Silent},
		"the holder, after a recovery elsewhere": {mesh.Superseded, true, true, dhcp.Silent},
	} {
		if got := dutyOf(tt.state.Rights(), tt.isHolder, tt.holderAlive); got != tt.want {
			t.Errorf("%s: duty %d, want %d", name, got, tt.want)
		}
	}
}
