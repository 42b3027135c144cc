package oci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

const maxRedirects = 10

// resumer is the download of a blob that continues after broken connections. Proxies and load balancers end connections that last
// as long as the download of a large layer. Each connection begins at the registry, which renews the token and the signed URL.
// The digest shows whether the parts fit together.
type resumer struct {
	ctx    context.Context
	cancel context.CancelFunc
	client *http.Client
	url    string
	body   io.ReadCloser // nil between two connections
	at     int64         // offset of the next byte
	err    error         // has ended the download
}

// downloadError does not unwrap its cause, because readers of archives would take io.EOF for the end of the data.
type downloadError struct {
	at    int64
	cause error
}

func (e *downloadError) Error() string {
	return fmt.Sprintf("the download has stopped after %d bytes: %v", e.at, e.cause)
}

func (d *resumer) Read(b []byte) (n int, err error) {
	if d.err == nil && d.body != nil {
		n, _ = d.read(b) // the next connection follows without a pause
	}
	if d.err == nil && d.body == nil && n == 0 {
		n, err = retry(d.ctx, mayResume, func() (int, error) { return d.connect(b) })
	}
	if err != nil {
		d.err = &downloadError{d.at, err}
	}
	return n, d.err
}

// read reads from the present connection. It returns an error only if the connection breaks without further data.
func (d *resumer) read(b []byte) (int, error) {
	n, err := d.body.Read(b)
	d.at += int64(n)
	if err != nil {
		d.body.Close()
		d.body = nil
	}
	if errors.Is(err, io.EOF) {
		d.err = io.EOF
	} else if n == 0 {
		return 0, err
	}
	return n, nil
}

// connect requests the rest of the blob, and reads its first bytes.
func (d *resumer) connect(b []byte) (int, error) {
	request, err := http.NewRequestWithContext(d.ctx, http.MethodGet, d.url, nil)
	if err != nil {
		return 0, err
	}
	if d.at > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-", d.at))
	}
	answer, err := d.client.Do(request)
	if err != nil {
		if failed, ok := errors.AsType[*url.Error](err); ok {
			err = failed.Err // a signed URL is a secret
		}
		return 0, err
	}
	if err := d.seek(answer); err != nil {
		answer.Body.Close()
		return 0, err
	}
	d.body = answer.Body
	return d.read(b)
}

// seek makes sure that an answer continues with the next byte.
func (d *resumer) seek(answer *http.Response) error {
	if answer.StatusCode == http.StatusPartialContent && strings.HasPrefix(answer.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", d.at)) {
		return nil
	}
	if err := transport.CheckError(answer, http.StatusOK); err != nil {
		return fmt.Errorf("status %d: %w", answer.StatusCode, err)
	}
	_, err := io.CopyN(io.Discard, answer.Body, d.at) // the server ignores ranges
	return err
}

// Close may be called during Read.
func (d *resumer) Close() error {
	d.cancel()
	return nil
}

// mayResume is isTemporary for a registry that has already sent the manifest. It may be restarting, or have sent an expired URL.
func mayResume(err error) bool {
	if failed, ok := errors.AsType[*net.OpError](err); ok && (failed.Op == "dial" || failed.Op == "proxyconnect") {
		return true
	}
	return isTemporary(err) || statusOf(err) == http.StatusUnauthorized || statusOf(err) == http.StatusForbidden
}

// addressRE matches IP addresses, also in forms such as 127.1 and 0x7f000001.
var addressRE = regexp.MustCompile(`(?i):|^((\d+|0x[0-9a-f]*)(\.|$))*$`)

// checkRedirect refuses a redirect to the private IP address of another host, as go-containerregistry does for manifests.
func checkRedirect(r *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return fmt.Errorf("the registry redirects more than %d times", maxRedirects)
	}
	host := r.URL.Hostname()
	if host == via[0].URL.Hostname() || !addressRE.MatchString(host) {
		return nil
	}
	if a, err := netip.ParseAddr(host); err == nil && a.WithZone("").IsGlobalUnicast() && !a.IsPrivate() {
		return nil
	}
	return fmt.Errorf("the registry redirects to the private address %s: give this server a host name", host)
}
