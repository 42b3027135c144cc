package images

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/swarm"
)

const (
	// maxBases is the number of local artifacts that are searched for the parts of a new artifact.
	maxBases = 3
	// stallTimeout ends a request to another head that delivers no data.
	stallTimeout = 10 * time.Second
	// listRate is the lowest speed in bytes per second at which a head reads an artifact to list its parts.
	listRate = 20 << 20
)

// errDifferent is returned if less than a quarter of an artifact is in the store. The swarm is faster then, because heads
// relay the data to each other.
var errDifferent = errors.New("the local artifacts have too few of the parts")

// Parts returns the list of the parts of an artifact, for another head.
func (i *Images) Parts(ctx context.Context, sha256 string) ([]byte, error) {
	return i.store.Parts(ctx, sha256)
}

// fetchChanges builds an artifact from similar local artifacts, and downloads only the other parts from another head. It
// reports whether the store has the artifact now.
func (k *keeper) fetchChanges(ctx context.Context, v *inventory.ImageVersion, d swarm.Descriptor) bool {
	bases := k.bases(v, d)
	if len(bases) == 0 {
		return false
	}
	for _, url := range k.source(v, d.SHA256).HTTP {
		received, err := k.assemble(ctx, v, d, bases, url)
		if err == nil {
			k.mesh.Log.Info("artifact built from earlier versions", "image", v.ID, "file", d.Name, "bytes", d.Size, "received", received)
			return true
		}
		k.mesh.Log.Info("artifact not built from earlier versions", "image", v.ID, "file", d.Name, "from", url, "err", err)
		if errors.Is(err, errDifferent) || errors.Is(err, artifact.ErrMismatch) || ctx.Err() != nil {
			break
		}
	}
	return false
}

// bases returns the local artifacts that probably have most parts of a new artifact. The same artifact of the nearest
// version comes first. Then come the artifacts with the nearest size, because an osimage may be a clone.
func (k *keeper) bases(v *inventory.ImageVersion, d swarm.Descriptor) (sums []string) {
	type base struct {
		sum            string
		rank, distance int64
	}
	var all []base
	inv := k.mesh.View()
	place := map[string]int64{}
	for i, old := range inv.SortedVersions(v.Image) {
		place[old.ID] = int64(i)
	}
	for old := range inv.Versions() {
		for _, a := range old.Artifacts() {
			if a.Size < d.Size/4 || a.Size > 4*d.Size || !k.store.Has(a.SHA256) {
				continue
			}
			b := base{a.SHA256, 1, max(a.Size-d.Size, d.Size-a.Size)}
			if old.Image == v.Image {
				if other, err := descriptor(a); err == nil && other.Name == d.Name {
					b.rank = 0
					b.distance = max(place[v.ID]-place[old.ID], place[old.ID]-place[v.ID])
				}
			}
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b base) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.distance, b.distance)) })
	for _, b := range all {
		if len(sums) < maxBases && !slices.Contains(sums, b.sum) {
			sums = append(sums, b.sum)
		}
	}
	return sums
}

// assemble builds an artifact with the help of one head, and returns the number of received bytes.
func (k *keeper) assemble(ctx context.Context, v *inventory.ImageVersion, d swarm.Descriptor, bases []string, url string) (int64, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for mesh.Sleep(ctx, sourceInterval) {
			if now, ok := k.mesh.View().Version(v.ID); !ok || !slices.Contains(k.source(now, d.SHA256).HTTP, url) {
				cancel(errors.New("the head does not offer the version any more"))
			}
		}
	}()
	h := newRemoteCopy(url, k.mesh.Config.Bind, k.authorization())
	defer h.client.CloseIdleConnections()
	list, err := h.parts(ctx, d.Size)
	if err != nil {
		return 0, err
	}
	a, err := k.store.Assemble(list, d.Size)
	if err != nil {
		return 0, err
	}
	for _, sum := range bases {
		if a.Missing < d.Size/50 { // reading another artifact would take longer than the download
			break
		}
		if err := a.Search(ctx, sum); err != nil && ctx.Err() != nil {
			return 0, err
		}
	}
	if a.Missing > d.Size/4*3 {
		return 0, errDifferent
	}
	err = a.Commit(ctx, d.SHA256, func(w io.Writer, offset, length int64) error { return h.download(ctx, w, offset, length) })
	return h.received, err
}

// remoteCopy is an artifact on another head.
type remoteCopy struct {
	url, authorization string
	client             *http.Client
	received           int64
}

func newRemoteCopy(url string, bind netip.Addr, authorization string) *remoteCopy {
	dialer := net.Dialer{Timeout: stallTimeout}
	if bind.IsValid() && !bind.IsUnspecified() {
		dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(bind, 0))
	}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableCompression: true}
	return &remoteCopy{url: url, authorization: authorization, client: &http.Client{Transport: transport}}
}

// parts returns the list of the parts.
func (h *remoteCopy) parts(ctx context.Context, size int64) (artifact.Parts, error) {
	var list bytes.Buffer
	_, err := h.get(ctx, &list, "/parts", "", artifact.MaxParts(size), stallTimeout+time.Duration(size/listRate)*time.Second)
	return list.Bytes(), err
}

// download writes a range of the artifact to w.
func (h *remoteCopy) download(ctx context.Context, w io.Writer, offset, length int64) error {
	n, err := h.get(ctx, w, "", fmt.Sprintf("bytes=%d-%d", offset, offset+length-1), length, stallTimeout)
	if err == nil && n < length {
		return io.ErrUnexpectedEOF
	}
	return err
}

// get copies at most limit bytes of an answer to w. The answer must begin within the time wait.
func (h *remoteCopy) get(ctx context.Context, w io.Writer, suffix, byteRange string, limit int64, wait time.Duration) (total int64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(wait, func() { cancel(errors.New("the head sends no data")) })
	defer stall.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, h.url+suffix, nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", h.authorization)
	want := http.StatusOK
	if byteRange != "" {
		req.Header.Set("Range", byteRange)
		want = http.StatusPartialContent
	}
	resp, err := h.client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != want {
		return 0, fmt.Errorf("the head answers %s", resp.Status)
	}
	for err == nil && total < limit {
		stall.Reset(stallTimeout)
		var n int64
		n, err = io.CopyN(w, resp.Body, min(limit-total, 128<<10))
		total, h.received = total+n, h.received+n
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return total, err
}
