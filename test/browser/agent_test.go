package browser

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	_ "github.com/clustervision/luna/internal/isolated"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestAgent opens each view at a real agent. No view may have an error.
func TestAgent(t *testing.T) {
	h := agenttest.Mesh(t, 1)[0]
	h.Do(t,
		kit.AddNetwork{Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16"), NSHostname: "h1", NSIP: netip.MustParseAddr("10.30.255.254")},
		kit.AddOSImage{Name: "compute", Path: h.Config.DataDir},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster"},
		kit.AddNodes{Group: "compute", Names: []string{"node00001", nameOf(1)}},
		inventory.RecordStatus{Statuses: []inventory.NodeStatus{{
			Name:  nameOf(1),
			Stage: "install.partscript", Time: time.Now(), Head: "h1", Failed: true, Message: markup,
		}}},
	)
	link, err := h.Client.WebLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b := open(t, link.URL)
	for _, v := range views {
		evaluate[string](t, b, fmt.Sprintf("location.hash = %q", v.hash))
		b.wait(t, `document.querySelector("#source").textContent !== "" && !document.querySelector(".loading")`)
		if text := evaluate[string](t, b, `document.querySelector("#alarm").textContent`); text != "" {
			t.Errorf("%s: the page shows the error %q", v.name, text)
		}
		b.noErrors(t, v.name)
	}
}
