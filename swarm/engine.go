package swarm

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/anacrolix/torrent"
	"github.com/anacrolix/torrent/metainfo"
	pp "github.com/anacrolix/torrent/peer_protocol"
	"github.com/anacrolix/torrent/storage"
	"golang.org/x/time/rate"
)

const (
	// maxChunk is the size in bytes of a request between our own clients. The standard size of 16 KiB takes twice the
	// CPU time. Other clients may request smaller chunks.
	maxChunk = 256 << 10
	// maxRequests is the number of outstanding requests per peer. With more requests, chunks would wait in the
	// queue of a busy peer although an idle peer has the same chunks.
	maxRequests = 2
	// keepAlive is the interval of keep-alive messages. It also limits how long the engine can stall: see "A lost
	// wake-up" in DESIGN.md.
	keepAlive = 500 * time.Millisecond
	// maxHandshake is the longest accepted extended handshake in bytes. Known clients send some hundred bytes.
	maxHandshake = 4 << 10
)

// engine is the BitTorrent client for all artifacts of a process. The engine exchanges chunks with peers. The
// rest of the package finds the peers, stores the data and decides about HTTP.
type engine struct {
	client   *torrent.Client
	listener *listener
	peers    sync.Map // *torrent.PeerConn to the netip.AddrPort on which the peer listens
}

// newEngine starts a client that uses only the connections of l.
func newEngine(cfg Config, id string, l *listener) (*engine, error) {
	e := &engine{listener: l}
	c := torrent.NewDefaultClientConfig()
	c.DefaultStorage = engineStorage{} // never used: each torrent has its own storage
	c.DisableTCP = true                // the client opens no sockets, because it gets the listener below
	c.DisableUTP = true
	c.NoDHT = true
	c.DisablePEX = true
	c.DisableTrackers = true
	c.DisableWebtorrent = true
	c.DisableWebseeds = true
	c.NoDefaultPortForwarding = true
	// With obfuscation, the client would do a key exchange with every peer that sends garbage.
	c.HeaderObfuscationPolicy = torrent.HeaderObfuscationPolicy{RequirePreferred: true}
	c.Seed = true // upload to all peers, not only to peers that upload to us
	c.DropDuplicatePeerIds = true
	c.EstablishedConnsPerTorrent = cfg.MaxPeers
	c.NominalDialTimeout = 3 * time.Second
	c.MinDialTimeout = 2 * time.Second
	c.DialRateLimiter = rate.NewLimiter(rate.Inf, 1) // waiting for the limiter cannot be cancelled
	c.KeepAliveTimeout = keepAlive
	c.MaxAllocPeerRequestDataPerConn = maxRequests * maxChunk
	c.MaxUnverifiedBytes = 0 // no limit: see "The limit of unverified bytes" in DESIGN.md
	c.PeerID = id
	c.ExtendedHandshakeClientVersion = "luna"
	c.Slogger = slog.New(slog.DiscardHandler)
	c.Callbacks.ReadMessage = func(_ *torrent.PeerConn, m *pp.Message) {
		if !allowed(m) {
			*m = pp.Message{Keepalive: true} // the engine ignores keep-alive messages
		}
	}
	c.Callbacks.ReadExtendedHandshake = func(p *torrent.PeerConn, m *pp.ExtendedHandshakeMessage) {
		m.Reqq = maxRequests         // the engine uses the peer's limit after this call
		m.M, m.MetadataSize = nil, 0 // no extensions: the engine would keep their names forever
		at, err := netip.ParseAddrPort(p.RemoteAddr.String())
		if err == nil && m.Port > 0 && m.Port <= 65535 {
			e.peers.Store(p, netip.AddrPortFrom(at.Addr().Unmap(), uint16(m.Port)))
		}
	}
	c.Callbacks.PeerConnClosed = func(p *torrent.PeerConn) { e.peers.Delete(p) }
	c.Callbacks.PeerConnAdded = append(c.Callbacks.PeerConnAdded, func(p *torrent.PeerConn) {
		p.PeerMaxRequests = maxRequests
	})
	client, err := torrent.NewClient(c)
	if err != nil {
		return nil, fmt.Errorf("start the torrent engine: %w", err)
	}
	e.client = client
	client.AddDialer(l)
	client.AddListener(l)
	return e, nil
}

// allowed reports whether a message is needed to exchange artifacts. Other messages can crash the engine: a request
// for hashes of BitTorrent v2, piece -1 of the metadata, and a holepunch message of an unknown peer cause a panic.
// The engine also keeps a counter for each request length forever.
func allowed(m *pp.Message) bool {
	switch m.Type {
	case pp.Choke, pp.Unchoke, pp.Interested, pp.NotInterested, pp.Have, pp.Bitfield, pp.Piece, pp.Cancel,
		pp.HaveAll, pp.HaveNone, pp.Reject, pp.AllowedFast:
		return true
	case pp.Request:
		return m.Length <= maxChunk
	case pp.Extended:
		return m.ExtendedID == pp.HandshakeExtendedID && len(m.ExtendedPayload) <= maxHandshake
	}
	return false
}

// close ends all transfers and connections.
func (e *engine) close() {
	e.client.Close()
	e.listener.close()
}

// add starts to serve an artifact.
func (e *engine) add(c *content) (*transfer, error) {
	info, err := c.desc.info()
	if err != nil {
		return nil, err
	}
	var hash metainfo.Hash
	if err := hash.FromHexString(c.desc.InfoHash); err != nil {
		return nil, err
	}
	t, isNew := e.client.AddTorrentOpt(torrent.AddTorrentOpts{
		InfoHash:                 hash,
		InfoBytes:                info,
		Storage:                  engineStorage{c},
		ChunkSize:                pp.Integer(min(c.desc.PieceLength, maxChunk)),
		DisableInitialPieceCheck: true,
	})
	if !isNew {
		return nil, fmt.Errorf("artifact %s is in the swarm already", c.desc.InfoHash)
	}
	if t.Info() == nil {
		t.Drop()
		return nil, fmt.Errorf("the torrent engine refused artifact %s", c.desc.InfoHash)
	}
	// The content has recorded the error. By default the engine would log it and hang.
	t.SetOnWriteChunkError(func(error) { t.CancelPieces(0, t.NumPieces()) })
	return &transfer{engine: e, torrent: t}, nil
}

// transfer is an artifact in the engine. After stop, the methods do nothing.
type transfer struct {
	engine  *engine
	torrent *torrent.Torrent
	mu      sync.Mutex // locked while the torrent is used or stopped
	stopped bool
}

// use calls f if the transfer is not stopped. The engine panics if a dropped torrent is changed.
func (t *transfer) use(f func(*torrent.Torrent)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.stopped {
		f(t.torrent)
	}
}

// stop ends the transfer and its connections. After stop the engine does not use the content.
func (t *transfer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.stopped {
		t.stopped = true
		t.torrent.Drop()
	}
}

// request starts or ends the requests for missing pieces. Uploads always continue.
func (t *transfer) request(on bool) {
	t.use(func(t *torrent.Torrent) {
		if on {
			t.DownloadAll()
		} else {
			// DisallowDataDownload of the engine (1.61) causes a panic later.
			t.CancelPieces(0, t.NumPieces())
		}
	})
}

// connect starts to connect to peers and returns at once.
func (t *transfer) connect(peers []netip.AddrPort) {
	infos := make([]torrent.PeerInfo, len(peers))
	for i, p := range peers {
		infos[i] = torrent.PeerInfo{Addr: net.TCPAddrFromAddrPort(p), Source: torrent.PeerSourceTracker}
	}
	t.use(func(t *torrent.Torrent) { t.AddPeers(infos) })
}

// connected reports whether a connection, in any direction, exists to the peer with this listen address.
func (t *transfer) connected(addr netip.AddrPort) (found bool) {
	t.engine.peers.Range(func(p, listens any) bool {
		found = listens == addr && p.(*torrent.PeerConn).Torrent() == t.torrent
		return !found
	})
	return found
}

// traffic has the statistics of a transfer.
type traffic struct {
	received int64 // bytes of new piece data
	sent     int64 // bytes of piece data
	peers    int   // connections
}

func (t *transfer) traffic() (out traffic) {
	t.use(func(t *torrent.Torrent) {
		s := t.Stats()
		out = traffic{s.BytesReadUsefulData.Int64(), s.BytesWrittenData.Int64(), s.ActivePeers}
	})
	return out
}

// receiving reports whether the engine has a part of the piece, or is verifying the piece.
func (t *transfer) receiving(piece int) (receiving bool) {
	t.use(func(t *torrent.Torrent) {
		s := t.PieceState(piece)
		receiving = s.Partial || s.Checking || s.Marking
	})
	return receiving
}

// markComplete informs the engine about a piece from the relay or from an HTTP source.
func (t *transfer) markComplete(piece int) {
	t.use(func(t *torrent.Torrent) {
		// The engine (1.61) can panic if it still wants the last piece at this moment.
		t.CancelPieces(piece, piece+1)
		t.Piece(piece).UpdateCompletion()
	})
}

// prioritize requests the pieces from first to end-1 before the rest.
func (t *transfer) prioritize(first, end int) {
	t.use(func(t *torrent.Torrent) {
		for i := first; i < min(end, t.NumPieces()); i++ {
			t.Piece(i).SetPriority(torrent.PiecePriorityHigh)
		}
	})
}

// engineStorage implements the engine's storage with a content.
type engineStorage struct{ c *content }

func (s engineStorage) OpenTorrent(context.Context, *metainfo.Info, metainfo.Hash) (storage.TorrentImpl, error) {
	return storage.TorrentImpl{
		Piece: func(p metainfo.Piece) storage.PieceImpl { return enginePiece{s.c, p.Index()} },
		Close: func() error { return nil },
	}, nil
}

type enginePiece struct {
	c     *content
	index int
}

func (p enginePiece) ReadAt(b []byte, off int64) (int, error) {
	n, err := p.c.file.ReadAt(b, p.c.desc.offset(p.index)+off)
	if errors.Is(err, os.ErrClosed) {
		// The transfer has ended, so no peer receives the data. If the read failed, the engine (1.61) would
		// panic.
		return len(b), nil
	}
	return n, err
}

func (p enginePiece) WriteAt(b []byte, off int64) (int, error) {
	if err := p.c.writeChunk(p.index, b, off); err != nil {
		return 0, err
	}
	return len(b), nil
}

// MarkComplete verifies the piece again, because the engine knows only SHA-1.
func (p enginePiece) MarkComplete() error { return p.c.check(p.index) }

// MarkNotComplete does nothing: a verified piece stays verified.
func (p enginePiece) MarkNotComplete() error { return nil }

func (p enginePiece) Completion() storage.Completion {
	return storage.Completion{Ok: true, Complete: p.c.has(p.index)}
}
