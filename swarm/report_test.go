package swarm

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/anacrolix/torrent/bencode"
)

// Kernels fill the link of a head, so answers get lost. A node without a predecessor changes the head only after two losses in a row.
func TestLostAnswers(t *testing.T) {
	for answers, want := range map[string]string{ // of head a: lost, wait or error
		"lw":   "aa",
		"lwlw": "aaaa",
		"ll":   "aab",
		"e":    "ab",
	} {
		t.Run(answers, func(t *testing.T) {
			var mu sync.Mutex
			var asked string
			record := func(head string) string {
				mu.Lock()
				defer mu.Unlock()
				asked += head
				return asked
			}
			heads := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				answer := byte('w')
				if r.URL.Query().Has("position") {
					if n := len(record(r.URL.Path[1:])); n <= len(answers) {
						answer = answers[n-1]
					}
				}
				switch answer {
				case 'l':
					<-r.Context().Done()
				case 'e':
					w.WriteHeader(http.StatusServiceUnavailable)
				default:
					_, _ = w.Write(bencode.MustMarshal(announceReply{Interval: 30, Wait: 1}))
				}
			}))
			t.Cleanup(heads.Close)
			d, _ := artifactFile(t, randomBytes(1<<20, 24))
			fetch(t, newMachine(t, 2), d, Source{Trackers: []string{heads.URL + "/a", heads.URL + "/b"}})
			eventually(t, "the node has reported", func() bool { return len(record("")) >= len(want) })
			if got := record(""); !strings.HasPrefix(got, want) {
				t.Errorf("the node has asked the heads %s, want %s", got, want)
			}
		})
	}
}
