package swarm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	// wantPeers is the number of connections up to which a download opens new connections. Peers may open more.
	wantPeers = 8
	// After the relay has stalled, a download uses HTTP after noPeerTimeout without any peer, or after stallTimeout without
	// data. Both are numbers of intervals: see [relay.intervals]. They are extended by a random factor of up to 1.5, so the
	// nodes do not send requests to the heads at the same moment.
	noPeerTimeout = 8
	stallTimeout  = 13
	// The pieces after the reader's position, 1/windowShare of the artifact, are requested first, the rarest
	// piece first. DESIGN.md has measurements of different values.
	windowShare = 2
)

// Source lists the addresses from which an artifact can be fetched. Both fields may be empty.
type Source struct {
	// Trackers are announce URLs. All trackers are used at the same time. The first tracker that works assigns the
	// predecessors for the relay, so the nodes of a rack should have the same order.
	Trackers []string
	// HTTP are URLs of the whole artifact in order of preference. The servers must support range requests.
	HTTP []string
	// OwnNetwork asks the trackers for peers in the network of the local address only. See [TrackerConfig.Location].
	OwnNetwork bool
}

// Progress is the state of a download.
type Progress struct {
	Done  int64 // verified bytes
	Total int64 // bytes
	// FromPeers and FromHTTP are the bytes received from peers and from HTTP sources.
	FromPeers, FromHTTP int64
	Uploaded            int64 // bytes sent to peers
	Peers               int   // connections to peers
	// LastError is the last temporary error, such as a tracker without an answer. After the download is
	// complete, LastError is "".
	LastError string
}

// Download is an artifact that is fetched and served, or only served.
type Download struct {
	swarm    *Swarm
	desc     Descriptor
	content  *content
	transfer *transfer
	known    knownPeers
	http     httpSources
	relay    *relay

	ctx    context.Context // of all goroutines of the download
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup
	closed sync.Once

	mu         sync.Mutex
	trackers   map[string]context.CancelFunc // ends the announces, by tracker URL
	heads      []string                      // tracker URLs in order of preference
	ownNetwork bool                          // see Source
	fromHTTP   int64
	lastErr    error
}

var errClosed = errors.New("the download was closed")

// Fetch starts a download to the file at path. An existing file is overwritten. The download serves the artifact
// to other peers, also after it is complete, until ctx ends or [Download.Close] is called. The file may be renamed
// meanwhile, but must not change.
func (s *Swarm) Fetch(ctx context.Context, desc Descriptor, path string, src Source) (*Download, error) {
	if s.has(desc.InfoHash) {
		return nil, fmt.Errorf("fetch %s: the artifact is in the swarm already", desc.Name)
	}
	c, err := openContent(desc, path, false)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", desc.Name, err)
	}
	if s.window > 0 {
		c.window = int(max(s.window/desc.PieceLength/2, 1)) // before and behind the reader
	}
	d, err := s.start(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", desc.Name, err)
	}
	if !desc.isStrong() {
		d.wg.Go(func() { c.verify(d.ctx) })
	}
	d.wg.Go(d.run)
	d.wg.Go(d.follow)
	d.SetSource(src)
	d.wg.Go(d.reportLoop)
	context.AfterFunc(d.ctx, d.Close)
	return d, nil
}

// SetSource replaces the source during the download.
func (d *Download) SetSource(src Source) {
	d.http.set(src.HTTP)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ctx.Err() != nil {
		return
	}
	d.heads, d.ownNetwork = slices.Clone(src.Trackers), src.OwnNetwork
	for url, stop := range d.trackers {
		if !slices.Contains(src.Trackers, url) {
			stop()
			delete(d.trackers, url)
		}
	}
	for _, url := range src.Trackers {
		if d.trackers[url] == nil {
			ctx, cancel := context.WithCancel(d.ctx)
			d.trackers[url] = cancel
			d.wg.Go(func() { d.announceLoop(ctx, url) })
		}
	}
}

// Reader returns a reader of the artifact from its first byte. A Read blocks until the next piece is verified.
// The caller must close the reader. Use one reader at a time, because its position determines the pieces to
// request first.
func (d *Download) Reader() io.ReadCloser {
	ctx, cancel := context.WithCancel(d.ctx)
	return &reader{c: d.content, ctx: ctx, cancel: cancel, moved: d.moveWindow, explain: d.explain}
}

// moveWindow records the reader's position. While the download uses BitTorrent, moveWindow requests the pieces from this
// position to the end of a window first.
func (d *Download) moveWindow(piece int) {
	d.content.advance(func() { d.content.read = piece })
	if d.content.left() > 0 && d.relay.isStalled() {
		d.transfer.prioritize(piece, piece+max(d.desc.count()/windowShare, 1))
	}
}

// Wait returns nil when the artifact is complete and verified. Wait returns an error after a
// fatal error, such as a full disk, or when ctx or the download ends.
func (d *Download) Wait(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(d.ctx, func() { cancel(context.Cause(d.ctx)) })()
	if err := d.content.waitVerified(ctx); err != nil {
		return d.explain(causeOr(ctx, err))
	}
	return nil
}

// explain adds the name of the artifact, the progress and the last temporary error to err.
func (d *Download) explain(err error) error {
	p := d.Progress()
	err = fmt.Errorf("fetch %s: %w after %d of %d bytes", d.desc.Name, err, p.Done, p.Total)
	if d.content.failed() == nil && p.LastError != "" {
		err = fmt.Errorf("%w (last error: %s)", err, p.LastError)
	}
	return err
}

// Progress returns the state of the download.
func (d *Download) Progress() Progress {
	tr, left := d.transfer.traffic(), d.content.left()
	d.relay.mu.Lock()
	received, sent := d.relay.received, d.relay.sent.Load()
	if d.relay.from.IsValid() {
		tr.peers++
	}
	d.relay.mu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	p := Progress{
		Done: d.desc.Size - left, Total: d.desc.Size,
		FromPeers: tr.received + received, FromHTTP: d.fromHTTP, Uploaded: tr.sent + sent, Peers: tr.peers,
	}
	if left > 0 && d.lastErr != nil {
		p.LastError = d.lastErr.Error()
	}
	return p
}

// Close ends the download and the uploads, sends the event "stopped" to the trackers, and closes the file.
// Close takes at most one second.
func (d *Download) Close() {
	d.closed.Do(func() {
		d.swarm.mu.Lock() // begin starts no more goroutines
		d.cancel(errClosed)
		d.swarm.mu.Unlock()
		d.mu.Lock() // a concurrent SetSource has started its goroutines
		trackers := d.trackers
		d.mu.Unlock()
		d.wg.Wait()
		d.announceStopped(trackers)
		d.transfer.stop()
		_ = d.content.file.Close()
		d.swarm.mu.Lock()
		defer d.swarm.mu.Unlock()
		delete(d.swarm.active, d.desc.InfoHash)
	})
}

// isIncomplete reports whether pieces are missing and the download can continue.
func (d *Download) isIncomplete() bool {
	return d.content.left() > 0 && d.content.failed() == nil && d.ctx.Err() == nil
}

// begin counts a goroutine that ends before Close returns. It returns false if the download is closed. The caller calls
// wg.Done at the end.
func (d *Download) begin() bool {
	d.swarm.mu.Lock()
	defer d.swarm.mu.Unlock()
	if d.ctx.Err() != nil {
		return false
	}
	d.wg.Add(1)
	return true
}

// setError records a temporary error for Progress.
func (d *Download) setError(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastErr = err
}

// connectPeers opens connections to known peers until the download has wantPeers connections. It does nothing while the
// relay works.
func (d *Download) connectPeers() {
	if !d.relay.isStalled() {
		return
	}
	if n := wantPeers - d.transfer.traffic().peers; n > 0 && d.content.left() > 0 {
		d.transfer.connect(d.known.choose(n, d.transfer.connected))
	}
}

// run uses BitTorrent while the relay delivers no data, and HTTP while peers deliver no data either. It returns when the
// download is complete.
func (d *Download) run() {
	const interval, connectEvery = 500 * time.Millisecond, 2
	jitter := 1 + rand.Float64()/2
	received, last, requesting, marked := int64(0), time.Now(), false, 0
	mark := func() { // informs the engine about pieces from the relay
		for end := d.content.position(); marked < end; marked++ {
			d.transfer.markComplete(marked)
		}
	}
	defer mark()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for n := 0; d.isIncomplete(); n++ {
		p, stalled := d.Progress(), d.relay.isStalled()
		if stalled || d.transfer.traffic().peers > 0 { // without a BitTorrent peer, the engine needs no information
			mark()
		}
		if stalled != requesting {
			requesting = stalled
			d.transfer.request(stalled)
			n = 0
		}
		if n%connectEvery == 0 {
			if !stalled {
				d.transfer.request(false) // moveWindow may have requested pieces at the same time
			}
			d.connectPeers()
		}
		timeout := stallTimeout
		if p.Peers == 0 && p.FromPeers == 0 {
			timeout = noPeerTimeout
		}
		if p.FromPeers > received || !stalled {
			received, last = p.FromPeers, time.Now()
		}
		if time.Since(last) >= d.relay.intervals(float64(timeout)*jitter) && d.fetchNext() {
			continue
		}
		select {
		case <-tick.C:
		case <-d.ctx.Done():
			return
		}
	}
}

// fetchNext fetches a missing piece by HTTP. It returns false if no HTTP source is available at the moment.
func (d *Download) fetchNext() bool {
	url, missing := d.http.next(), d.content.missingPieces()
	if url == "" || len(missing) == 0 || !d.content.hasRoom(missing[0]) {
		return false
	}
	// The reader needs the lowest piece first. Pieces that a peer is sending come last.
	i := missing[max(0, slices.IndexFunc(missing, func(i int) bool { return !d.transfer.receiving(i) }))]
	err := d.fetchPiece(d.ctx, url, i)
	d.http.result(url, err)
	if err != nil {
		d.setError(fmt.Errorf("piece %d from %s: %w", i, url, err))
		if errors.Is(err, errWrongHash) {
			d.swarm.log.Warn("http source delivers wrong data", "image", d.desc.Name, "url", url, "piece", i)
		}
		return true
	}
	d.transfer.markComplete(i)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fromHTTP += d.desc.pieceSize(i)
	return true
}
