package bmc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/sleep"
)

// This file follows the task of a change that a BMC has answered with the status 202. A task monitor answers 202 until it has the
// answer to the change. A task resource always answers 200, and has a state.

var errTaskFailed = errors.New("the task has failed")

// task is the body of an answer about a task. All properties are optional.
type task struct {
	Link                               string `json:"@odata.id"`
	TaskMonitor, TaskState, TaskStatus string
	Messages                           []struct{ Message, MessageID string }
}

// taskOf leaves the body readable.
func taskOf(resp *http.Response) (t task) {
	content, _ := io.ReadAll(resp.Body) // from memory
	resp.Body = io.NopCloser(bytes.NewReader(content))
	_ = json.Unmarshal(content, &t) // the body can be empty
	if t.TaskState == "" {          // another type of resource
		t.Link = ""
	}
	return t
}

func (t task) failed() bool {
	return slices.Contains([]string{"Exception", "Killed", "Cancelled"}, t.TaskState) || t.TaskState == "Completed" && t.TaskStatus == "Critical"
}

// reason returns the messages, the last message first.
func (t task) reason() string {
	var texts []string
	for _, m := range slices.Backward(t.Messages) {
		texts = append(texts, cmp.Or(m.Message, m.MessageID))
	}
	return cmp.Or(strings.Join(texts, " "), "the BMC gives no reason")
}

// taskLinks returns the links that can have the result. A link can have the host name of the BMC, so the host does not count.
func taskLinks(accepted *http.Response) (links []string) {
	t := taskOf(accepted)
	for _, link := range []string{accepted.Header.Get("Location"), t.TaskMonitor, t.Link} {
		if at, err := url.Parse(link); err == nil && at.Path != "" {
			links = append(links, at.RequestURI())
		}
	}
	return slices.Compact(links)
}

// await returns the final answer to a change. If the BMC shows no result, the error wraps errUnknown, and a quarter of the time
// remains for a look at the effect.
func (w *wire) await(ctx context.Context, change request, resp *http.Response) (*http.Response, error) {
	ctx, cancel := withReserve(ctx)
	defer cancel()
	accepted := fmt.Sprintf("%s has accepted %s %s", w.addr, change.method, printable(change.link))
	links := taskLinks(resp)
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		switch t := taskOf(resp); {
		case t.failed():
			return nil, fmt.Errorf("%s, but %w: %s", accepted, errTaskFailed, w.target.quote(t.reason()))
		case t.TaskState == "Completed", t.TaskState == "" && resp.StatusCode != http.StatusAccepted:
			return resp, nil
		case len(links) == 0:
			return nil, fmt.Errorf("%s, but shows no task: %w whether the request was executed", accepted, errUnknown)
		}
		if sleep.For(ctx, max(pause, retryAfter(resp))) != nil {
			return nil, fmt.Errorf("%s, but the task has not ended: %w whether the task will succeed: look at the machine before you repeat the command", accepted, errUnknown)
		}
		// Without a new login, because the task can have changed the password.
		next, err := w.send(ctx, request{method: http.MethodGet, link: links[0]})
		f, refused := errors.AsType[*failure](err)
		switch {
		case err == nil:
			resp = next
		case refused && f.endsTask():
			return nil, fmt.Errorf("%s, but %w with HTTP status %d: %s", accepted, errTaskFailed, f.status, w.target.quote(f.message()))
		case statusOf(err) == http.StatusUnauthorized: // further requests could lock the account
			links = nil
		case !temporary(err) && ctx.Err() == nil:
			links = links[1:]
		}
	}
}

// withReserve returns a context with three quarters of the remaining time.
func withReserve(ctx context.Context) (context.Context, context.CancelFunc) {
	left := DefaultTimeout
	if deadline, ok := ctx.Deadline(); ok {
		left = time.Until(deadline)
	}
	return context.WithTimeout(ctx, left/4*3)
}

// endsTask reports whether an error from a task monitor is the result of the task, and not a problem of the monitor.
func (f *failure) endsTask() bool {
	ofMonitor := []int{
		http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusGone,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
	}
	return f.status >= http.StatusBadRequest && !f.busy() && !slices.Contains(ofMonitor, f.status)
}
