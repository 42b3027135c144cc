package oci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"syscall"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

const (
	// maxWaitMinutes limits the sum of the pauses for one request.
	maxWaitMinutes = 10
	// maxPause limits a pause that the server does not ask for.
	maxPause = time.Minute
	// maxFailures limits the failed attempts of a request. Rate limits do not count.
	maxFailures = 5
)

// busyError is the answer of a server that limits the rate of requests.
type busyError struct {
	host  string
	pause time.Duration // from Retry-After, or 0
	cause error
}

func (e *busyError) Error() string { return e.cause.Error() }

// after returns the error for backoff.Retry. waited is the sum of the earlier pauses.
func (e *busyError) after(waited time.Duration) error {
	pause := cmp.Or(e.pause, maxPause)
	switch {
	case pause > maxWaitMinutes*time.Minute-waited:
		return backoff.Permanent(fmt.Errorf("%s limits the rate of requests, and Luna waits at most %d minutes: import again in %v or later, log in, or use a mirror (%w)",
			e.host, maxWaitMinutes, pause.Round(time.Second), e))
	case e.pause > 0:
		return backoff.RetryAfter(e.pause, e)
	}
	return e
}

// checkBusy returns a busyError for such an answer. The errors of go-containerregistry lack the headers.
func checkBusy(answer *http.Response) error {
	after := answer.Header.Get("Retry-After")
	if answer.StatusCode != http.StatusTooManyRequests && (answer.StatusCode != http.StatusServiceUnavailable || after == "") {
		return nil
	}
	e := &busyError{host: answer.Request.URL.Host, cause: transport.CheckError(answer)}
	if seconds, err := strconv.ParseUint(after, 10, 32); err == nil {
		e.pause = time.Duration(seconds) * time.Second
	} else if end, err := http.ParseTime(after); err == nil {
		now, err := http.ParseTime(answer.Header.Get("Date")) // the clocks can differ
		if err != nil {
			now = time.Now()
		}
		e.pause = max(end.Sub(now), 0)
	}
	return e
}

// retry repeats a request after rate limits and temporary errors. The request includes its login and its redirects, because tokens
// and signed URLs can expire during a pause.
func retry[T any](ctx context.Context, temporary func(error) bool, request func() (T, error)) (T, error) {
	var waited time.Duration
	failures := 0
	attempt := func() (T, error) {
		result, err := request()
		if busy, isBusy := errors.AsType[*busyError](err); isBusy {
			return result, busy.after(waited)
		}
		failures++
		if err != nil && (failures == maxFailures || !temporary(err)) {
			return result, backoff.Permanent(err)
		}
		return result, err
	}
	pauses := &backoff.ExponentialBackOff{InitialInterval: time.Second, Multiplier: 2, MaxInterval: maxPause}
	count := func(_ error, pause time.Duration) { waited += pause } // the library's limit would include slow requests
	result, err := backoff.Retry(ctx, attempt, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(0), backoff.WithNotify(count))
	return result, backoff.LastError(err)
}

// isTemporary reports whether an error is a broken connection or a fault of a server.
func isTemporary(err error) bool {
	for _, broken := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, net.ErrClosed} {
		if errors.Is(err, broken) {
			return true
		}
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return lookup.IsTimeout
	}
	return statusOf(err) >= http.StatusInternalServerError || statusOf(err) == http.StatusRequestTimeout
}

// statusOf returns the HTTP status in an error, or 0.
func statusOf(err error) int {
	if refusal, ok := errors.AsType[*transport.Error](err); ok {
		return refusal.StatusCode
	}
	return 0
}
