package diagnosis

import (
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

func TestInstallerTooOld(t *testing.T) {
	c := newCluster(t)
	packed, _ := c.View().Version("0123456789abcdef")
	old := *packed
	old.Features = []string{boot.InstallerBase}
	c.do(t, time.Hour, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: old})
	c.change(t, time.Hour, `{"networks": {"cluster": {"mtu": 9000}}}`)
	f := ruleFor(t, "installer-too-old", c.explain(api.NodeState{State: api.NodeNew}))
	if got := f.Remedies[0].Command; got != "luna osimage pack compute" {
		t.Errorf("remedy %q", got)
	}
}
