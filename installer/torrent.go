package installer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
	"github.com/clustervision/luna/swarm"
)

const (
	// torrentTimeout is the time for the first answer of a head on the torrent_if. Spanning tree blocks packets for up to 50 s.
	torrentTimeout = 50 * time.Second
	// torrentStall is the time without data after which the installer checks whether the torrent_if still works.
	torrentStall = 15 * time.Second
)

// torrentInterface returns the torrent_if of the plan, or the reason why the installer cannot use it.
func torrentInterface(p plan.Plan) (plan.Interface, error) {
	at := slices.IndexFunc(p.Interfaces, func(i plan.Interface) bool { return i.Name == p.TorrentIF })
	if at < 0 {
		return plan.Interface{}, errors.New("it is not an interface of the operating system")
	}
	switch i := p.Interfaces[at]; {
	case len(i.Members) > 0 || i.Parent != "":
		return i, errors.New("the installer creates no bonds, bridges, VLANs or partitions")
	case len(i.Addresses) == 0:
		return i, errors.New("the node has no address on it")
	case len(p.TorrentHeads) == 0:
		return i, errors.New("no head has an address in its network")
	default:
		return i, nil
	}
}

// imageSource returns the source of the image. A tracker knows a node by the source address of its requests. So with the
// addresses of the heads in the network of the torrent_if, the node also meets other nodes in this network.
func (in *installation) imageSource(ctx context.Context) swarm.Source {
	if in.torrent = in.plan.TorrentIF != ""; in.torrent {
		if err := in.connectTorrent(ctx); err != nil {
			in.withoutTorrent(err)
		}
	}
	if !in.torrent {
		return in.heads.source(in.heads.list(), in.image)
	}
	in.log.Info("the image comes over the torrent_if", "interface", in.plan.TorrentIF)
	src := in.heads.source(in.plan.TorrentHeads, in.image)
	src.OwnNetwork = true
	return src
}

// connectTorrent configures the torrent_if, and waits for an answer of a head.
func (in *installation) connectTorrent(ctx context.Context) error {
	i, err := torrentInterface(in.plan)
	if err == nil {
		err = in.host.ConnectAlso(ctx, i)
	}
	if err != nil {
		return err
	}
	return reach(ctx, in.plan.TorrentHeads, torrentTimeout)
}

// checkTorrent continues a download without progress on the boot interface, if no head answers on the torrent_if.
func (in *installation) checkTorrent(ctx context.Context) {
	if err := reach(ctx, in.plan.TorrentHeads, 0); err != nil && ctx.Err() == nil {
		in.withoutTorrent(err)
		in.artifact.SetSource(in.heads.source(in.heads.list(), in.image))
	}
}

// withoutTorrent reports why the node uses the boot interface.
func (in *installation) withoutTorrent(err error) {
	in.torrent = false
	in.log.Warn("cannot use the torrent_if: using the boot interface", "interface", in.plan.TorrentIF, "err", err)
	text := fmt.Sprintf("the image came over the boot interface instead of the torrent_if %s: %v", in.plan.TorrentIF, err)
	in.begun.problem(problem.New(problem.Torrent, "", text))
}

// reach waits until one of the heads accepts a connection. Each head gets at least one attempt.
func reach(ctx context.Context, heads []string, timeout time.Duration) error {
	for deadline := time.Now().Add(timeout); ; {
		var err error
		for _, head := range heads {
			var conn net.Conn
			if conn, err = (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", head); err == nil {
				return conn.Close()
			}
		}
		if time.Now().After(deadline) || sleep.For(ctx, time.Second/2) != nil {
			return fmt.Errorf("no head answers in its network (%w)", err)
		}
	}
}
