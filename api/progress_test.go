package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// progressHead records the messages of a beacon with their times. With the status 0, it never answers.
type progressHead struct {
	status   int
	start    time.Time
	messages []string
}

func (h *progressHead) RoundTrip(r *http.Request) (*http.Response, error) {
	var p RolloutProgress
	if err := json.NewDecoder(r.Body).Decode(&p); err != nil {
		return nil, err
	}
	h.messages = append(h.messages, fmt.Sprint(time.Since(h.start), " ", p.Rollout, p.Number, " ", p.Nodes, " ", p.Done))
	if h.status == 0 {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	w.WriteHeader(h.status)
	return w.Result(), nil
}

func TestBeacon(t *testing.T) {
	regular := []string{"0s r1 [n1 n2] 0", "5s r2 [n1 n2] 1", "10s r3 [n1 n2] 1", "12s r4 [] 0"}
	for name, c := range map[string]struct {
		status int
		want   []string
		delay  time.Duration // of the end
	}{
		"a head":          {http.StatusNoContent, regular, 0},
		"a head of 2.2.0": {http.StatusNotFound, regular, 0},
		"a silent head":   {0, []string{"0s r1 [n1 n2] 0", "10s r2 [n1 n2] 1", "12s r3 [] 0"}, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			head := &progressHead{status: c.status, start: time.Now()}
			client := &Client{HTTP: &http.Client{Transport: head}, Base: SocketBase}
			_, end := client.Beacon("dry")
			end()

			show, end := client.Beacon("r")
			show(RolloutProgress{Nodes: []string{"n1", "n2"}})
			time.Sleep(time.Second)
			show(RolloutProgress{Nodes: []string{"n1", "n2"}, Done: 1})
			time.Sleep(11 * time.Second)
			end()
			if delay := time.Since(head.start) - 12*time.Second; delay != c.delay || !slices.Equal(head.messages, c.want) {
				t.Errorf("%s gets %q, and delays the end by %s", name, head.messages, delay)
			}
		})
	}
}
