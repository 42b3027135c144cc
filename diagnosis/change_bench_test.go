package diagnosis

import (
	"fmt"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/outdated"
	"github.com/clustervision/luna/test/kit"
)

// BenchmarkWhyAfterChanges measures luna why for a group after 1,000 changes. Each node has a variable, and a template lists the
// nodes. One node has booted after the changes, and has no SSH server.
func BenchmarkWhyAfterChanges(b *testing.B) {
	logs := map[string]string{
		"scripts":   `{"groups": {"compute": {"postscript": "echo %d"}}}`,
		"unused":    `{"nodes": {"n%05d": {"comment": "x"}}}`,
		"variables": `{"nodes": {"n%05d": {"vars": {"rack": "2"}}}}`,
		"new-nodes": `{"nodes": {"new%d": {"group": "compute", "vars": {"rack": "2"}}}}`,
	}
	for _, nodes := range []int{1000, 10_000} {
		for name, document := range logs {
			b.Run(fmt.Sprint(nodes, "/", name), func(b *testing.B) {
				f := afterChanges(b, nodes, document)
				for b.Loop() {
					outdated.Of(inventory.Empty()) // forgets the digests
					Explain(f)
					Notes(f)
				}
			})
		}
	}
}

func afterChanges(b *testing.B, nodes int, document string) Facts {
	c := newCluster(b)
	d := kit.Document(`{"nodes": {}, "cluster": {"vars": {"rack": "0"}}, "files": {
		"/etc/racks": {"template": true, "content": "{{range .Nodes}}{{.IP}} {{.Name}} {{.Vars.rack}}\n{{end}}"}}}`)
	for i := range nodes {
		kit.Set(d.Nodes, fmt.Sprintf("n%05d", i), "group", "compute", "vars", map[string]string{"rack": "1"})
	}
	c.do(b, 45*time.Hour, inventory.Apply{Document: d})
	f := Facts{Now: now, RefusesSSH: map[string]bool{"node001": true}}
	var all []*inventory.Node
	for n := range c.View().Nodes() {
		all = append(all, n)
		f.Selected = append(f.Selected, n.Name)
		f.States = append(f.States, state.NodeState{Name: n.Name, State: state.Up})
	}
	c.install(b, 44*time.Hour, all...)
	for i := range 1000 {
		c.change(b, 10*time.Hour-time.Duration(i)*time.Second, fmt.Sprintf(document, i))
	}
	broken, _ := c.View().Node("node001")
	c.install(b, 5*time.Minute, broken)
	f.Inventory = c.View()
	return f
}

// install plays a boot of nodes until they are up.
func (c *cluster) install(t testing.TB, ago time.Duration, nodes ...*inventory.Node) {
	at := now.Add(-ago)
	for _, s := range []inventory.Status{
		{Stage: inventory.StageRequest, Time: at},
		{Stage: plan.StageSuccess, Time: at.Add(time.Second), Version: firstVersion},
		{Up: true, UpSince: at.Add(2 * time.Second)},
	} {
		var r inventory.RecordStatus
		for _, n := range nodes {
			switch s.Stage {
			case inventory.StageRequest:
				r.Sent = append(r.Sent, outdated.Record(c.View(), n, inventory.SentPlan, at))
			case plan.StageSuccess:
				s.FinishedBoots = c.View().FinishedBoots(n.ID) + 1
			}
			r.Statuses = append(r.Statuses, inventory.NodeStatus{Name: n.Name, Status: s})
		}
		c.do(t, ago, r)
	}
}
