package bugreport

import (
	"context"
	"net/url"

	"github.com/clustervision/luna/api"
)

// Reduced is like [api.Client.Report], for the role reader, and for a head whose report fails. The client does not know the secrets, so the result has no free text.
func Reduced(ctx context.Context, c *api.Client, names string) api.Report {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	d := NewDraft()
	get := func(name, path string) {
		d.AddPublic(name, func() (any, error) { return c.Get(ctx, path) })
	}
	for _, name := range []string{"head", "status", "why"} {
		get(name+".json", "/v1/"+name)
	}
	for _, name := range []string{"cluster", "networks", "osimages", "bmcsetups", "groups", "switches"} {
		get("settings/"+name+".json", "/v1/"+name)
	}
	d.AddPublic("changes.json", func() (any, error) { return c.Log(ctx, "", "", MaxChanges) })
	d.AddPublic("states.json", func() (any, error) {
		states, err := c.States(ctx, names)
		for _, node := range d.NodesOf(states, names != "") {
			get("nodes/"+node+"/node.json", "/v1/nodes/"+url.PathEscape(node))
			d.AddPublic("nodes/"+node+"/events.json", func() (any, error) {
				events, err := c.Events(ctx, api.EventQuery{Node: node})
				return LastEvents(events), err
			})
		}
		return states, err
	})
	return Of(d.Wait(ctx))
}
