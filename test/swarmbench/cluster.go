package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/clustervision/luna/boot/racks"
)

// shape has the settings of racks, arrivals and images.
type shape struct {
	rackCount   int     // 0: all nodes are on the switch of the heads
	uplink      int     // Mbit/s in each direction. 0 is unlimited
	spread      float64 // seconds from the first to the last arrival
	extraImages int
	hidesRacks  bool   // the heads do not know the racks, and the addresses follow the racks
	seed        uint64 // of racks and arrivals. All methods of a round have the same seed
}

func (b *bench) checkShape() error {
	switch {
	case b.rackCount < 0 || b.rackCount > b.nodeCount:
		return fmt.Errorf("%d racks: use 0 for one switch, or up to one rack for each node", b.rackCount)
	case b.uplink != 0 && (b.uplink < 5 || b.uplink > 400_000):
		return fmt.Errorf("an uplink of %d Mbit/s: use 5 to 400000, or 0 for no limit", b.uplink)
	case b.uplink > 0 && b.rackCount == 0:
		return errors.New("only racks have uplinks: set the number of racks")
	case !(b.spread >= 0 && b.spread <= 3600):
		return fmt.Errorf("a spread of %g seconds: use 0 to 3600", b.spread)
	case b.extraImages < 0 || b.extraImages >= min(b.nodeCount, 8):
		return errors.New("1 to 8 images are possible, and each image needs a node")
	case b.extraImages > 0 && !slices.Equal(b.methods, []string{"luna"}):
		return errors.New("only the method luna has several images: select this method alone")
	}
	return nil
}

// imageName returns the name of the file of an image.
func imageName(i int) string {
	if i == 0 {
		return "image"
	}
	return fmt.Sprint("image-", i+1)
}

func rackName(i int) string { return fmt.Sprint("rack", i+1) }

// seat is the place of a node in a run.
type seat struct {
	racks.Node        // as the heads know the node
	network    string // of the lab
	arrival    time.Duration
}

// seats distributes the nodes evenly over the racks, the images and the time. Racks, addresses and arrivals are independent.
func (t *transfer) seats() []seat {
	random := rand.New(rand.NewPCG(t.seed, 0))
	slots, turns := random.Perm(t.nodeCount), random.Perm(t.nodeCount)
	if t.hidesRacks {
		slices.Sort(slots)
	}
	spread := time.Duration(t.spread * float64(time.Second))
	if t.fault == lateNodes {
		spread = 20 * time.Second
	}
	seats := make([]seat, t.nodeCount)
	for i, slot := range slots {
		s := &seats[turns[i]] // in the order of arrival, also without a spread
		s.Addr = netip.AddrFrom4([4]byte{10, 99, 2, byte(i + 1)})
		s.Image = imageName(slot % (1 + t.extraImages))
		s.arrival = spread * time.Duration(turns[i]) / time.Duration(t.nodeCount-1)
		if t.rackCount > 0 {
			s.network = rackName(slot * t.rackCount / t.nodeCount)
		}
		if !t.hidesRacks {
			s.Rack = s.network
		}
	}
	return seats
}

// headsOf returns the heads in the order in which a node asks them. Other methods than Luna use all heads equally.
func (t *transfer) headsOf(node int, seats []seat, heads []string) []string {
	if !t.method.usesRacks {
		return slices.Concat(heads[node%len(heads):], heads[:node%len(heads)])
	}
	var nodes []racks.Node
	for _, s := range seats {
		nodes = append(nodes, s.Node)
	}
	return racks.Prefer(racks.New(nodes), nodes[node], heads)
}

// longestChain returns the largest number of nodes that prefer the same head.
func (t *transfer) longestChain() (longest int) {
	counts := map[string]int{}
	for _, n := range t.nodes {
		counts[n.heads[0]]++
		longest = max(longest, counts[n.heads[0]])
	}
	return longest
}

// equip gives a head the images, and the file "racks" with the racks by address.
func (t *transfer) equip(head *peer, seats []seat) error {
	for i := range 1 + t.extraImages {
		if err := os.Link(head.shared(imageName(i)), filepath.Join(head.dir, imageName(i))); err != nil {
			return err
		}
	}
	racks := map[netip.Addr]string{}
	for _, s := range seats {
		racks[s.Addr] = s.Rack
	}
	text, err := json.Marshal(racks)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(head.dir, "racks"), text, 0o644)
}

// connectRacks creates the uplinks.
func (t *transfer) connectRacks(ctx context.Context) error {
	for i := range t.rackCount {
		uplink, err := t.lab.Uplink(ctx, rackName(i), t.uplink)
		if err != nil {
			return err
		}
		t.uplinks = append(t.uplinks, uplink)
	}
	return nil
}

// uplinkCopies returns the bytes in the busiest direction of the busiest uplink, in copies of the image.
func (t *transfer) uplinkCopies(ctx context.Context) (float64, error) {
	var most int64
	for _, uplink := range t.uplinks {
		in, out, err := uplink.Bytes(ctx)
		if err != nil {
			return 0, err
		}
		most = max(most, in, out)
	}
	return float64(most) / float64(t.imageSize), nil
}

// losePackets drops 2 % of the packets from and to a node. The receivers drop the packets, because a sender would notice the loss.
func (t *transfer) losePackets(ctx context.Context, victim *peer) error {
	if err := victim.SplitPackets(ctx); err != nil {
		return err
	}
	for _, p := range slices.Concat(t.heads, t.nodes) {
		side := "--source"
		if p == victim {
			side = "--destination"
		}
		drop := p.Command(ctx, "iptables", "-A", "INPUT", side, victim.addr, "-m", "statistic", "--mode", "random", "--probability", "0.02", "-j", "DROP")
		if out, err := drop.CombinedOutput(); err != nil {
			return fmt.Errorf("drop packets at %s: %w: %s", p.Name(), err, out)
		}
	}
	return nil
}
