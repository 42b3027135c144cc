package oci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// resumer is the body of a download that continues after a broken connection, as long as each connection delivers data.
// Proxies and load balancers end connections that last as long as the download of a large layer. The digest shows whether
// the parts fit together.
type resumer struct {
	transport http.RoundTripper
	request   *http.Request
	cancel    context.CancelFunc
	body      io.ReadCloser
	release   func() bool // stops the closing of body by cancel
	start, at int64       // offsets of body, and of the next byte
}

func newResumer(t http.RoundTripper, r *http.Request, body io.ReadCloser) *resumer {
	ctx, cancel := context.WithCancel(r.Context())
	d := &resumer{transport: t, request: r.WithContext(ctx), cancel: cancel}
	d.use(body)
	return d
}

func (d *resumer) use(body io.ReadCloser) {
	d.body, d.start, d.release = body, d.at, context.AfterFunc(d.request.Context(), func() { body.Close() })
}

func (d *resumer) Read(b []byte) (int, error) {
	n, err := d.body.Read(b)
	d.at += int64(n)
	if err == nil || errors.Is(err, io.EOF) || d.at == d.start || d.request.Context().Err() != nil {
		return n, err
	}
	again := d.request.Clone(d.request.Context())
	again.Header.Set("Range", fmt.Sprintf("bytes=%d-", d.at))
	answer, failed := d.transport.RoundTrip(again)
	if failed != nil {
		return n, err
	}
	if !strings.HasPrefix(answer.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", d.at)) {
		return n, errors.Join(err, answer.Body.Close())
	}
	d.release()
	d.body.Close()
	d.use(answer.Body)
	return n, nil
}

// Close may be called during Read.
func (d *resumer) Close() error {
	d.cancel()
	return nil
}
