package installer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/swarm"
)

const (
	mib = 1 << 20
	// artifactName is the name of a download in its directory.
	artifactName = "artifact"
	// portMin and portMax are the ports for other nodes. Only root can use these ports. Peers send the info hash of the
	// artifact to these ports, also after the installation, so an ordinary user must not be able to listen there.
	portMin, portMax = 960, 1023
	// reportInterval is the interval of progress reports to the heads.
	reportInterval = 2 * time.Second
	// stallTimeout ends a download without new data. The next attempt gets a new plan with the current heads.
	stallTimeout = 5 * time.Minute
)

// delivery downloads the artifact and serves the artifact to other nodes.
type delivery struct {
	*swarm.Download
	workDir string
	http    *http.Transport
	end     context.CancelFunc
	running sync.WaitGroup // the swarm
}

// deliver starts the download of the artifact from src. window is the maximum size of the file in bytes, or 0.
func deliver(ctx context.Context, a plan.Artifact, workDir string, window int64, from *heads, src swarm.Source, log *slog.Logger) (*delivery, error) {
	var desc swarm.Descriptor
	if err := json.Unmarshal(a.Descriptor, &desc); err != nil {
		return nil, fmt.Errorf("the descriptor in the plan is damaged: %w", err)
	}
	if desc.SHA256 != a.SHA256 || desc.Size != a.Size {
		return nil, fmt.Errorf("the plan is inconsistent: artifact %s of %d bytes, descriptor of %s of %d bytes", a.SHA256, a.Size, desc.SHA256, desc.Size)
	}
	d := &delivery{workDir: workDir, http: &http.Transport{
		DialContext:        dialAsRoot,
		DisableCompression: true, // the artifact is compressed
		IdleConnTimeout:    30 * time.Second,
		TLSClientConfig:    tlsConfig(),
	}}
	cfg := swarm.Config{
		PortMin: portMin, PortMax: portMax, Logger: log, Window: window,
		HTTP: d.http, Authorization: func() string { return "Bearer " + from.token },
	}
	if os.Geteuid() != 0 {
		cfg.PortMin, cfg.PortMax = 0, 0 // a simulated node
	}
	s, err := swarm.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("join the swarm: %w", err)
	}
	ctx, d.end = context.WithCancel(ctx)
	d.running.Go(func() { _ = s.Run(ctx) }) // always returns nil
	d.Download, err = s.Fetch(ctx, desc, filepath.Join(workDir, artifactName), src)
	if err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

// source returns the URLs of an artifact at addresses of the heads.
func (h *heads) source(addrs []string, a plan.Artifact) (src swarm.Source) {
	for _, head := range addrs {
		src.Trackers = append(src.Trackers, h.scheme+"://"+head+"/announce")
		src.HTTP = append(src.HTTP, h.scheme+"://"+head+"/artifacts/"+a.SHA256)
	}
	return src
}

// close leaves the swarm and removes the artifact. d may be nil.
func (d *delivery) close() {
	if d == nil {
		return
	}
	d.end()
	d.running.Wait()
	d.http.CloseIdleConnections()
	_ = os.RemoveAll(d.workDir) // a remaining directory does no harm
}

// discard ends the download and forgets the unpacked tree.
func (in *installation) discard() {
	in.artifact.close()
	in.target.DetachLayers()
	in.artifact, in.unpacked = nil, false
}

// download starts the download of the image, and reports the progress until stop. The returned context ends if the download stalls.
func (in *installation) download(ctx context.Context, a plan.Artifact, workDir string, window int64) (_ context.Context, stop func(), err error) {
	in.image = a
	if in.artifact, err = deliver(ctx, a, workDir, window, in.heads, in.imageSource(ctx), in.log); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { in.watch(ctx, cancel) })
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}, nil
}

// fetch downloads the artifact and unpacks it during the download.
func (in *installation) fetch(ctx context.Context) error {
	root := in.plan.Root
	workDir, window, err := in.target.Prepare(root.Size, root.UnpackedSize)
	if err != nil {
		// The partscript succeeded, but did not mount a suitable file system.
		return &stageError{stage: plan.StagePartScript, err: err}
	}
	ctx, stop, err := in.download(ctx, root, workDir, window)
	if err != nil {
		return err
	}
	defer stop()

	body := &stream{ReadCloser: in.artifact.Reader()}
	defer body.Close()
	defer context.AfterFunc(ctx, func() { body.Close() })() // ends a blocked Read
	sum, err := artifact.UnpackVerified(ctx, body, in.target.Path, artifact.UnpackOptions{Unprivileged: os.Geteuid() != 0})
	switch {
	case context.Cause(ctx) != nil:
		return context.Cause(ctx)
	case body.err != nil:
		return body.err
	case err != nil:
		return &stageError{stage: plan.StageUnpack, err: err}
	}
	if err := in.artifact.Wait(ctx); err != nil {
		return err
	}
	if sum.LostXattrs > 0 {
		in.log.Warn("the file system does not support some extended attributes of the image", "lost", sum.LostXattrs)
	}
	in.unpacked = true
	p := in.artifact.Progress()
	in.log.Info("the tree is unpacked", "files", sum.Files, "mib", sum.Unpacked/mib, "from_peers_mib", p.FromPeers/mib, "from_heads_mib", p.FromHTTP/mib)
	return nil
}

// stream records read errors. So fetch can distinguish a failed download from an artifact that cannot be unpacked.
type stream struct {
	io.ReadCloser
	err error
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

// watch reports the progress of the download until the download is complete. It calls cancel after stallTimeout without
// new data.
func (in *installation) watch(ctx context.Context, cancel context.CancelCauseFunc) {
	tick := time.NewTicker(reportInterval / 10)
	defer tick.Stop()
	start := time.Now()
	done, changed, reported, checked, logged := int64(0), start, start, start, 0
	for {
		p := in.artifact.Progress()
		percent := 100 * float64(p.Done) / float64(p.Total)
		if p.Done > done {
			done, changed = p.Done, time.Now()
		}
		switch {
		case p.Done == p.Total:
			in.stage(plan.StageUnpack)
			return
		case time.Since(changed) > stallTimeout:
			cancel(fmt.Errorf("%s %.0f %% (last error: %s)", released.Stalled.With(stallTimeout), percent, p.LastError))
			return
		case in.torrent && time.Since(changed) > torrentStall && time.Since(checked) > torrentStall:
			in.checkTorrent(ctx)
			checked = time.Now()
		case time.Since(reported) >= reportInterval:
			reported = time.Now()
			in.report(plan.Report{Stage: plan.StageDownload, Percent: percent})
		}
		if tens := int(percent) / 10; tens > logged {
			logged = tens
			in.log.Info("downloading", "percent", 10*tens, "peers", p.Peers, "mib_per_s", int(float64(p.Done/mib)/time.Since(start).Seconds()))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if p := in.artifact.Progress(); p.Done < p.Total {
				return
			}
		}
	}
}
