// Package images keeps the image versions of the cluster on the disk of the local head. It fetches them from
// remote heads, seeds them to nodes, repairs damaged files, and builds new versions.
package images

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/prepare"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/racks"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/swarm"
)

// Images has the artifacts of the local head: kernels, initrds and root file systems.
type Images struct {
	// Files has what nodes load from this head.
	Files *boot.Files

	mesh     *mesh.Mesh
	preparer *prepare.Preparer
	store    *artifact.Store
	swarm    *swarm.Swarm
	tracker  *swarm.Tracker

	storeMu  sync.Mutex             // held while artifacts are added or removed
	building atomic.Pointer[string] // name of the osimage whose build holds storeMu
	testing  sync.Mutex             // held by a job with a test
	tracked  sync.Map               // SHA-256 by info hash, of the artifacts that this head seeds or fetches
}

// New opens the store and the swarm.
func New(m *mesh.Mesh, preparer *prepare.Preparer) (*Images, error) {
	store, err := artifact.Open(filepath.Join(m.Config.DataDir, "artifacts"))
	if err != nil {
		return nil, err
	}
	i := &Images{mesh: m, preparer: preparer, store: store}
	i.Files = &boot.Files{Path: i.Path, Installers: &boot.Installers{Path: m.Config.Installer, Dir: m.Config.DataDir}, Logger: m.Log}
	i.swarm, err = swarm.New(swarm.Config{
		Listen: m.Config.Bind, PortMin: m.Config.SwarmPortMin, PortMax: m.Config.SwarmPortMax,
		MaxPeers: 64, Logger: m.Log, Authorization: i.authorization, IsMachine: mesh.IsMachine(m.View),
	})
	if err != nil {
		return nil, fmt.Errorf("open the swarm: %w", err)
	}
	i.tracker = swarm.NewTracker(swarm.TrackerConfig{Known: i.isTracked, Swarm: i.swarm, Settings: i.trackerSettings, Location: i.location})
	return i, nil
}

// RunSwarm runs the swarm until ctx ends.
func (i *Images) RunSwarm(ctx context.Context) error { return i.swarm.Run(ctx) }

// Sent returns the number of bytes that the swarm has sent since the start.
func (i *Images) Sent() int64 { return i.swarm.Sent() }

// Tracker returns the tracker for nodes.
func (i *Images) Tracker() *swarm.Tracker { return i.tracker }

// Path returns the file of an artifact, and whether the local head has the artifact.
func (i *Images) Path(sha256 string) (string, bool) { return i.store.Path(sha256), i.store.Has(sha256) }

// Has reports whether the local head has a complete version of the osimage.
func (i *Images) Has(o *inventory.OSImage) bool {
	for v := range i.mesh.View().Versions() {
		missing := func(a inventory.Artifact) bool { return !i.store.Has(a.SHA256) }
		if v.Image == o.ID && !slices.ContainsFunc(v.Artifacts(), missing) {
			return true
		}
	}
	return false
}

// Torrent returns the .torrent of an artifact for external clients, with the given heads as trackers.
func (i *Images) Torrent(sha256 string, heads []string) ([]byte, error) {
	inv := i.mesh.View()
	for v := range inv.Versions() {
		for _, a := range v.Artifacts() {
			if a.SHA256 != sha256 {
				continue
			}
			d, err := descriptor(a)
			if err != nil {
				return nil, err
			}
			var trackers, seeds []string
			for _, h := range heads {
				base := boot.Scheme(inv) + "://" + h
				trackers, seeds = append(trackers, base+"/announce"), append(seeds, base+"/artifacts/"+sha256)
			}
			return d.Torrent(trackers, seeds)
		}
	}
	return nil, fmt.Errorf("artifact %s: %w", sha256, fs.ErrNotExist)
}

// descriptor returns the description of an artifact for the swarm.
func descriptor(a inventory.Artifact) (d swarm.Descriptor, err error) {
	if err = json.Unmarshal(a.Descriptor, &d); err != nil {
		return d, fmt.Errorf("read the descriptor of %s: %w", a.SHA256, err)
	}
	return d, nil
}

// source returns the heads for the download of an artifact: live heads as trackers, and the holders of the
// version as HTTP servers.
func (i *Images) source(v *inventory.ImageVersion, sha256 string) (s swarm.Source) {
	for h := range i.mesh.View().Heads() {
		if h.Name == i.mesh.Name || !i.mesh.IsAlive(h.Name) {
			continue
		}
		base := urlOf(h)
		s.Trackers = append(s.Trackers, base+"/announce")
		if slices.Contains(v.Holders, h.ID) {
			s.HTTP = append(s.HTTP, base+"/artifacts/"+sha256)
		}
	}
	return s
}

func urlOf(h *inventory.Head) string {
	return "http://" + netip.AddrPortFrom(h.Address, uint16(h.HTTPPort)).String()
}

// authorization returns the Authorization header for downloads from remote heads.
func (i *Images) authorization() string {
	c, ok := i.mesh.View().Cluster()
	if !ok {
		return ""
	}
	return "Bearer " + boot.Token{Kind: boot.HeadToken}.String(c.Secrets)
}

// isTracked reports whether the tracker accepts an info hash.
func (i *Images) isTracked(infoHash string) bool {
	_, ok := i.tracked.Load(infoHash)
	return ok
}

// location returns the network and the rack of the node with this address. Both can be "".
func (i *Images) location(a netip.Addr) (network, place string) {
	inv := i.mesh.View()
	if n, ok := inv.NetworkOf(a); ok {
		network = n.Name
	}
	owner, ok := inv.Owner(a)
	if !ok || owner.Type != inventory.OwnerNode {
		return network, ""
	}
	node, ok := inv.NodeByID(owner.ID)
	if !ok {
		return network, ""
	}
	return network, racks.Rack(inv, node)
}

// trackerSettings returns the settings of the tracker. The default interval of Luna 1.2 means the default of
// Luna.
func (i *Images) trackerSettings() (interval time.Duration, neighbours int) {
	c, ok := i.mesh.View().Cluster()
	if !ok {
		return 0, 0
	}
	if s := c.TrackerInterval; s != inventory.DefaultClusterSettings().TrackerInterval {
		interval = time.Duration(s) * time.Second
	}
	return interval, c.TrackerMaxPeers
}

// recordCopy records in the inventory whether the local head holds a version.
func (i *Images) recordCopy(ctx context.Context, version string, held bool) error {
	return i.mesh.Do(ctx, i.mesh.Self(), inventory.RecordHolder{Version: version, Head: i.mesh.Name, Held: held})
}

// held reports whether the inventory lists the local head as a holder of a version, and returns the number of
// remote holders.
func (i *Images) held(version string) (here bool, others int) {
	inv := i.mesh.View()
	v, ok := inv.Version(version)
	if !ok {
		return false, 0
	}
	self, ok := inv.Head(i.mesh.Name)
	if here = ok && slices.Contains(v.Holders, self.ID); here {
		return true, len(v.Holders) - 1
	}
	return false, len(v.Holders)
}

var (
	errNoCopy     = errors.New("no head holds it any more")
	errNotOffered = errors.New("no other live head has it")
)
