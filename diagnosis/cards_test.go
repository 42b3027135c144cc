package diagnosis

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func TestCardOfTheLastBoot(t *testing.T) {
	const first, second = "52:54:00:00:00:01", "52:54:00:00:01:01"
	c := newCluster(t)
	c.change(t, 6*time.Hour, `{"nodes": {"node001": {"other_macs": ["`+second+`"]}}}`)
	c.report(t, 5*time.Hour, inventory.Status{Stage: inventory.StageRequest})
	request := func(mac inventory.MAC, ago time.Duration) api.Event {
		e := offer
		e.MAC, e.Time = mac, now.Add(-ago)
		return e
	}
	ofSystem := request(first, time.Hour)
	ofSystem.Firmware = ""
	unaccepted := request(first, time.Hour)
	unaccepted.Accepted = false
	for name, test := range map[string]struct {
		events []api.Event
		want   string
	}{
		"first card":      {[]api.Event{request(first, 5*time.Hour)}, "node001 last began a boot from the card " + first + " in mac, 5 hours ago"},
		"both in turn":    {[]api.Event{request(first, 5*time.Hour), request(second, 4*time.Hour), ofSystem, unaccepted}, "node001 last began a boot from the card " + second + " in other_macs, 4 hours ago"},
		"an earlier boot": {[]api.Event{request(second, 6*time.Hour)}, ""},
		"no request":      {nil, ""},
	} {
		f := Facts{Now: now, Inventory: c.View(), Selected: []string{"node001", "node002"}}
		f.CardEvents = map[string][]api.Event{"node001": test.events, "node002": test.events}
		got := ""
		for _, note := range Notes(f) {
			got += strings.Join(note.Evidence, "\n")
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
