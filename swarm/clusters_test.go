package swarm

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
)

// TestSimulatedClusters delivers 1 GB to nodes with 1 Gb/s. A link needs 8.4 s.
func TestSimulatedClusters(t *testing.T) {
	for _, c := range []struct {
		name string
		scenario
		limit  time.Duration
		chains int
	}{
		{"10,000 nodes", scenario{nodes: 10000, heads: 3, rack: 40, uplinkMbit: 10000}, 13 * time.Second, 1},
		{"10,000 nodes within 30 s", scenario{nodes: 10000, heads: 3, rack: 40, uplinkMbit: 10000, spread: 30 * time.Second, stay: 2 * time.Second}, 14 * time.Second, 1},
		{"unknown racks", scenario{nodes: 3334, heads: 1, rack: 40, uplinkMbit: 10000, hidesRacks: true, spread: 30 * time.Second, stay: 2 * time.Second}, 14 * time.Second, 1},
		{"unknown racks, no spread", scenario{nodes: 3334, heads: 1, rack: 40, uplinkMbit: 10000, hidesRacks: true}, 14 * time.Second, 1},
		{"a head with 25 Gb/s", scenario{nodes: 3334, heads: 1, headMbit: 25000, rack: 40, uplinkMbit: 10000}, 10 * time.Second, 12},
		{"a head with 25 Gb/s and one switch", scenario{nodes: 3334, heads: 1, headMbit: 25000}, 10 * time.Second, 12},
		{"a failed node", scenario{nodes: 3334, heads: 1, failed: 1}, 14500 * time.Millisecond, 1}, // with a timeout of 1.3 s
		{"a slow node", scenario{nodes: 3334, heads: 1, slow: 1}, 13 * time.Second, 1},
		{"short chains", scenario{nodes: 150, heads: 3, headMbit: 25000}, 9 * time.Second, 1},
		{"a slow link behind a fast card", scenario{nodes: 1000, heads: 1, headMbit: 25000, behindMbit: 1000}, 11 * time.Second, 1},
		{"a single node", scenario{nodes: 1, heads: 3, rack: 40, uplinkMbit: 1000}, 8400 * time.Millisecond, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSimulation(c.scenario, 0)
			last := s.run()
			t.Logf("the last node has the image %s after the last arrival, with %.2f copies on the busiest uplink", last, s.copies())
			if last > c.limit {
				t.Errorf("the limit is %s", c.limit)
			}
			if s.chains != c.chains {
				t.Errorf("the head feeds %d chains, want %d", s.chains, c.chains)
			}
		})
	}
}

// TestSimulatedShapes delivers 1 GB to random clusters, whose uplinks have twice the rate of a node. A link needs 8.4 s.
func TestSimulatedShapes(t *testing.T) {
	shapes := soak.Rounds[uint64](10, 300)
	for _, c := range []struct {
		name            string
		change          func(*scenario)
		seconds, copies float64 // limits. 0 copies: no limit
	}{
		{"no fault", func(*scenario) {}, 8.8, 1.1},
		{"uplinks like the links of nodes", func(s *scenario) { s.uplinkMbit = 1000 }, 8.8, 1.1},
		{"uplinks with half of this rate", func(s *scenario) { s.uplinkMbit = 500 }, 18, 0},
		{"fast heads", func(s *scenario) { s.headMbit = 10000 }, 8.8, 1.1},
		{"nodes leave", func(s *scenario) { s.stay = time.Second }, 9, 0},
		{"unknown racks", func(s *scenario) { s.hidesRacks, s.heads = true, min(s.heads, max(s.nodes/s.rack, 2)) }, 15, 0}, // two heads and their moved nodes can share an uplink
		{"unknown cards", func(s *scenario) { s.hidesCards = true }, 9, 1.9},
		{"a head fails", func(s *scenario) { s.heads, s.headFails = s.heads+1, 4*time.Second }, 10.5, 1.6},
		{"a node fails", func(s *scenario) { s.failed = 1 }, 9.5, 1.5},
		{"a slow node", func(s *scenario) { s.slow = 1 }, 10, 0},
		{"three slow nodes", func(s *scenario) { s.slow, s.heads, s.nodes = 3, 1, s.nodes+8 }, 13, 0}, // shorter chains: see docs/known-issues.md
		{"a poor sender", func(s *scenario) { s.poor = 1 }, 11, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range shapes {
				random := rand.New(rand.NewPCG(seed, 1))
				shape := scenario{heads: 1 + random.IntN(5), rack: 4 + random.IntN(17), uplinkMbit: 2000}
				shape.nodes = 8 + random.IntN(8*shape.rack)
				shape.spread = time.Duration(random.IntN(2)*random.IntN(8000)) * time.Millisecond
				c.change(&shape)
				s := newSimulation(shape, seed)
				if last := s.run(); last.Seconds() > c.seconds || c.copies > 0 && s.copies() > c.copies {
					t.Errorf("seed %d: %s and %.2f copies for %+v", seed, last, s.copies(), shape)
				}
			}
		})
	}
}

// Endless arrivals delay a node by at most one wave. On a single switch, they cause no delay.
func TestSimulatedWaiting(t *testing.T) {
	for rack, limit := range map[int]time.Duration{20: waveTime + 9*time.Second, 0: 9 * time.Second} {
		s := newSimulation(scenario{nodes: 200, heads: 1, rack: rack, uplinkMbit: 2000, spread: 3 * time.Minute, stay: time.Second}, 0)
		if last := s.run(); last > 9*time.Second || s.longest() > limit {
			t.Errorf("racks of %d: the last node needs %s, and the slowest node %s", rack, last, s.longest())
		}
	}
}
