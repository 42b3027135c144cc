package state

import (
	"iter"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// A download is slow if the median speed for the same image version is slowFactor times higher. The median needs minSpeeds nodes.
const (
	slowFactor = 4
	minSpeeds  = 3
)

// Progress is the progress of a node's download.
type Progress struct {
	Percent float64 `json:"percent" doc:"downloaded part in percent, 0 to 100"`
	Age     float64 `json:"age" doc:"seconds since the last report of the node"`
	Queued  float64 `json:"queued,omitempty" doc:"seconds in the queue for the kernel or the initrd: a head sends them to 256 nodes at a time"`
}

// CompareSpeeds takes the median speed of downloads from the nodes. Without this call, no download counts as slow.
func (r *Review) CompareSpeeds(nodes iter.Seq[*inventory.Node]) {
	speeds := map[string][]float64{}
	for n := range nodes {
		s := StatusOf(r.inv, n)
		if v := r.speedOf(n, s); v > 0 {
			speeds[s.Version] = append(speeds[s.Version], v)
		}
	}
	r.speeds = map[string]float64{}
	for version, list := range speeds {
		if len(list) >= minSpeeds {
			slices.Sort(list)
			r.speeds[version] = list[len(list)/2]
		}
	}
}

// slower returns how many times slower than the median a slow download is, or 0.
func (r *Review) slower(n *inventory.Node, s *inventory.Status) float64 {
	v := r.speedOf(n, s)
	if s.Stage != plan.StageDownload || v == 0 || v*slowFactor > r.speeds[s.Version] {
		return 0
	}
	return r.speeds[s.Version] / v
}

// speedOf returns the speed of the last download of a node in percent per second. The result is 0 if the speed is
// unknown, or if the boot began before the last hour.
func (r *Review) speedOf(n *inventory.Node, s *inventory.Status) float64 {
	if s.Stage == plan.StageDownload {
		seconds := r.now.Sub(s.Time).Seconds()
		if seconds < 10 { // the first reports are inaccurate
			return 0
		}
		return r.progress[n.Name].Percent / seconds
	}
	if len(s.Boots) == 0 || r.now.Sub(s.Boots[len(s.Boots)-1].Start) > time.Hour {
		return 0
	}
	stages := s.Boots[len(s.Boots)-1].Stages
	i := slices.IndexFunc(stages, func(s inventory.BootStage) bool { return s.Stage == plan.StageDownload })
	if i < 0 || i+1 == len(stages) {
		return 0
	}
	return 100 / max(1, stages[i+1].After-stages[i].After)
}
