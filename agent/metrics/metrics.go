// Package metrics provides the metrics of the local head for Prometheus.
//
// Metrics with the prefix luna_cluster_ describe the cluster. The heads with the newest state export the same values, and the
// remaining heads export no such metric. Metrics without the prefix describe the local head, or the cluster as seen by the local
// head.
//
// A scrape sends no request to remote heads. Therefore a dead head delays no scrape.
package metrics

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/observe"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// Registry has the metrics of the local head. The services for nodes update ForeignServers.
type Registry struct {
	ForeignServers atomic.Int64

	requests, replies atomic.Int64 // of DHCP
	finished, failed  atomic.Int64 // boots
	durations         prometheus.Histogram

	mesh       *mesh.Mesh
	status     *status.Reporter
	events     *observe.Observer
	swarmBytes func() int64
	registry   *prometheus.Registry
}

// New returns a Registry. swarmBytes returns the number of bytes sent by the swarm.
func New(m *mesh.Mesh, s *status.Reporter, events *observe.Observer, swarmBytes func() int64) *Registry {
	r := &Registry{
		mesh: m, status: s, events: events, swarmBytes: swarmBytes, registry: prometheus.NewRegistry(),
		durations: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "luna_boot_duration_seconds",
			Help:    "Time from the first request of the firmware to the end of the installation, for boots that finished at this head.",
			Buckets: []float64{15, 30, 45, 60, 90, 120, 180, 300, 600, 1200, 3600},
		}),
	}
	r.registry.MustRegister(collector{r}, r.durations, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// Metrics returns the present metrics in the text format of Prometheus.
func (r *Registry) Metrics(context.Context) ([]byte, error) {
	families, err := r.registry.Gather()
	if err != nil {
		return nil, fmt.Errorf("collect the metrics: %w", err)
	}
	var text bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return nil, fmt.Errorf("encode the metric %s: %w", f.GetName(), err)
		}
	}
	return text.Bytes(), nil
}

// CountDHCP counts a DHCP request, or a sent reply.
func (r *Registry) CountDHCP(reply bool) {
	if reply {
		r.replies.Add(1)
	} else {
		r.requests.Add(1)
	}
}

// CountBoots counts finished and failed boots among the recorded reports. The arguments before and after are the inventories
// without and with the reports. A node repeats the request for its boot script until the node can boot: this is a single failure.
func (r *Registry) CountBoots(before, after *inventory.Inventory, recorded []inventory.NodeStatus) {
	for _, report := range recorded {
		n, ok := after.Node(report.Name)
		if !ok {
			continue
		}
		last, known := before.Status(n.ID)
		s, ok := after.Status(n.ID)
		switch {
		case report.Failed && known && last.Failed && last.Stage == report.Stage:
		case report.Failed:
			r.failed.Add(1)
		case report.Stage == plan.StageSuccess && ok && len(s.Boots) > 0:
			b := s.Boots[len(s.Boots)-1]
			if end, ok := b.At(plan.StageSuccess); ok {
				r.finished.Add(1)
				r.durations.Observe(end.Sub(b.Start).Seconds())
			}
		}
	}
}
