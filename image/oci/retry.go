package oci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

const (
	// maxWaitMinutes limits the sum of the pauses for one request.
	maxWaitMinutes = 10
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
		e.pause = end.Sub(now)
	}
	return e
}

// retry repeats a request after rate limits and temporary errors. The request includes its login and its redirects, because tokens
// and signed URLs can expire during a pause.
func retry[T any](ctx context.Context, temporary func(error) bool, request func() (T, error)) (T, error) {
	var waited time.Duration
	failures := 0
	for backoff := time.Second; ; backoff = min(2*backoff, time.Minute) {
		result, err := request()
		if err == nil {
			return result, nil
		}
		pause := backoff
		busy, isBusy := errors.AsType[*busyError](err)
		if !isBusy {
			failures++
		} else if busy.pause > 0 {
			pause = busy.pause
		}
		switch {
		case isBusy && pause > maxWaitMinutes*time.Minute-waited:
			return result, fmt.Errorf("%s limits the rate of requests, and Luna waits at most %d minutes: import again in %v or later, log in, or use a mirror (%w)",
				busy.host, maxWaitMinutes, pause.Round(time.Second), busy)
		case !isBusy && (failures == maxFailures || !temporary(err)):
			return result, err
		}
		select {
		case <-ctx.Done():
			return result, context.Cause(ctx)
		case <-time.After(pause):
			waited += pause
		}
	}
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
