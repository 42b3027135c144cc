package agent_test

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/swarm"
	"github.com/clustervision/luna/test/agenttest"
)

// next publishes a version with another root file system.
func (p published) next(t *testing.T, h *agenttest.Head, id string, root []byte) published {
	t.Helper()
	noError(t, os.WriteFile(file(h, "tmp"), root, 0o600))
	d, err := swarm.Describe(t.Context(), file(h, "tmp"), "compute.tar.zst")
	noError(t, err)
	noError(t, os.Rename(file(h, "tmp"), file(h, d.SHA256)))
	text, err := json.Marshal(d)
	noError(t, err)
	p.ID, p.Created, p.content = id, time.Now().UTC(), map[string][]byte{d.SHA256: root}
	p.Root = inventory.Artifact{SHA256: d.SHA256, Size: d.Size, Descriptor: text}
	h.Do(t, inventory.PublishVersion{OSImage: "compute", Version: p.ImageVersion, Head: h.Name})
	return p
}

// sentBytes returns the sum of the metric luna_sent_bytes_total of the heads.
func sentBytes(t *testing.T, heads []*agenttest.Head, protocol string) (sum int) {
	t.Helper()
	for _, h := range heads {
		resp, err := h.HTTP.Get(h.Base + "/metrics")
		noError(t, err)
		var text bytes.Buffer
		_, err = text.ReadFrom(resp.Body)
		noError(t, err)
		noError(t, resp.Body.Close())
		match := regexp.MustCompile(fmt.Sprintf(`luna_sent_bytes_total\{.*%q.*\} (\S+)`, protocol)).FindSubmatch(text.Bytes())
		if match == nil {
			t.Fatalf("%s has no metric for %s", h.Name, protocol)
		}
		n, err := strconv.ParseFloat(string(match[1]), 64)
		noError(t, err)
		sum += int(n)
	}
	return sum
}

func TestHeadsFetchOnlyChanges(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	h1 := heads[0]
	first := publish(t, h1)
	first.heldBy(t, h1, heads...)
	root := make([]byte, soak.Size(12<<20, 30<<20))
	_, _ = rand.Read(root) // never fails
	large := first.next(t, h1, "1111111111111111", root)
	large.heldBy(t, h1, heads...)

	sent := func() int { return sentBytes(t, heads, "http") + sentBytes(t, heads, "swarm") }
	before := sent()
	changed := large.next(t, h1, "2222222222222222", slices.Concat(root[:1<<20], []byte("hello\n"), root[1<<20:]))
	changed.heldBy(t, h1, heads...)
	if n := sent() - before; n == 0 || n > 2*len(root)/20 {
		t.Errorf("two heads got %d bytes for a small change of %d bytes", n, len(root))
	}

	before = sentBytes(t, heads, "swarm")
	_, _ = rand.Read(root)
	other := changed.next(t, h1, "3333333333333333", root)
	other.heldBy(t, h1, heads...)
	if sentBytes(t, heads, "swarm") == before {
		t.Error("an artifact without common parts did not come through the swarm")
	}
}
