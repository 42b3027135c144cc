package oci

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// strictRegistry breaks each download after 100 KB. Tokens and signed URLs expire at each break and at each rate limit.
type strictRegistry struct {
	registry http.Handler
	signed   bool            // blobs are behind a redirect
	noRanges bool            // only the first download breaks
	gone     bool            // the layer disappears after the first break
	limited  map[string]bool // if not nil, the first request of each kind gets the status 429

	mu    sync.Mutex
	epoch int
}

func (s *strictRegistry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	secret := fmt.Sprint("secret", s.epoch)
	signature := r.URL.Query().Get("signature")
	kind := fmt.Sprint(path.Dir(r.URL.Path), signature != "", r.Header.Get("Range") != "")
	switch {
	case s.limited != nil && !s.limited[kind]:
		s.limited[kind] = true
		s.epoch++
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	case r.URL.Path == "/token":
		fmt.Fprintf(w, `{"token":%q}`, secret)
	case signature == secret:
		s.send(w, r)
	case signature != "":
		w.WriteHeader(http.StatusForbidden)
	case r.Header.Get("Authorization") != "Bearer "+secret:
		w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token"`)
		w.WriteHeader(http.StatusUnauthorized)
	case s.signed && strings.Contains(r.URL.Path, "/blobs/"):
		http.Redirect(w, r, r.URL.Path+"?signature="+secret, http.StatusTemporaryRedirect)
	default:
		s.send(w, r)
	}
}

func (s *strictRegistry) send(w http.ResponseWriter, r *http.Request) {
	if s.gone && s.epoch > 0 {
		http.NotFound(w, r)
		return
	}
	if s.noRanges && s.epoch > 0 {
		r.Header.Del("Range")
		s.registry.ServeHTTP(w, r)
		return
	}
	answer := httptest.NewRecorder()
	s.registry.ServeHTTP(answer, r)
	for _, name := range []string{"Content-Type", "Content-Length", "Content-Range"} {
		w.Header()[name] = answer.Header()[name]
	}
	w.WriteHeader(answer.Code)
	if _, err := io.CopyN(w, answer.Body, 100<<10); err == nil {
		s.epoch++
	}
}

func TestExpiryAndRateLimits(t *testing.T) {
	content := make([]byte, 300<<10)
	_, _ = rand.Read(content)
	text := hex.EncodeToString(content)
	registry := registryHandler(t)
	push(t, registry, imageOf(t, v1.Platform{}, "file="+text))
	for name, s := range map[string]*strictRegistry{
		"token":       {},
		"signed URL":  {signed: true},
		"no ranges":   {noRanges: true},
		"rate limits": {signed: true, limited: map[string]bool{}},
		"gone":        {signed: true, gone: true},
	} {
		t.Run(name, func(t *testing.T) {
			s.registry = registry
			server := httptest.NewServer(s)
			defer server.Close()
			tree, _, err := unpack(t, "docker://"+server.Listener.Addr().String()+"/xx", Options{})
			if s.gone {
				if got := fmt.Sprint(err); !strings.Contains(got, "layer 1 of 1: the download has stopped after 102400 bytes: status 404") || strings.Contains(got, "secret") {
					t.Error(got)
				}
			} else if err != nil || read(t, tree, "file") != text {
				t.Errorf("the file differs: %v", err)
			}
		})
	}
}

func TestPauses(t *testing.T) {
	for after, want := range map[string]time.Duration{
		"10": 600 * time.Second, "21600": 0, "": 543 * time.Second, "0": 543 * time.Second, "Mon, 01 Jan 2024 00:04:00 GMT": 8 * time.Minute,
	} {
		synctest.Test(t, func(t *testing.T) {
			answer := &http.Response{StatusCode: http.StatusTooManyRequests, Body: http.NoBody, Request: &http.Request{URL: &url.URL{}}}
			answer.Header = http.Header{"Retry-After": {after}, "Date": {"Mon, 01 Jan 2024 00:00:00 GMT"}}
			start := time.Now()
			_, err := retry(t.Context(), isTemporary, func() (int, error) { return 0, checkBusy(answer) })
			if time.Since(start) != want || !strings.Contains(err.Error(), "at most 10 minutes") {
				t.Errorf("Retry-After %q: %v after %v", after, err, time.Since(start))
			}
		})
	}
}

// TestCheckRedirect sends no request.
func TestCheckRedirect(t *testing.T) {
	via := []*http.Request{{URL: &url.URL{Host: "10.0.0.1:5000"}}}
	for host, allowed := range map[string]bool{
		"10.0.0.1:9000": true, "s3.invalid": true, "192.0.2.1": true,
		"10.0.0.2": false, "127.1": false, "0x7f000001": false, "[::ffff:10.0.0.2]": false, "[fe80::1]": false, ":80": false,
	} {
		if err := checkRedirect(&http.Request{URL: &url.URL{Host: host}}, via); (err == nil) != allowed {
			t.Errorf("%s: %v", host, err)
		}
	}
}
