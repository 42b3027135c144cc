package agent_test

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

const delaysInstallations = "has seen no leader since its start"

// answerTo returns the status and the text of a head's answer to a request of a node. It does not wait for a leader.
func answerTo(t *testing.T, h *agenttest.Head, node, path string) (int, string) {
	t.Helper()
	c, _ := h.View().Cluster()
	n, known := h.View().Node(node)
	if !known {
		return 0, "the head has not read its log yet"
	}
	url := "http://" + netip.AddrPortFrom(h.Config.Bind, uint16(h.Config.HTTPPort)).String() + path
	url += "&ticket=" + boot.NewTicket(c.Secrets, n.MAC, time.Now())
	request, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
	noError(t, err)
	request.Header.Set("Authorization", "Bearer "+h.BootToken(node))
	r, err := kit.AsInstaller(request)
	noError(t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	noError(t, err)
	return r.StatusCode, string(text)
}

// TestReturnedHeadDelaysInstallations: h2 returns alone after a power failure, and cannot know what it has missed.
func TestReturnedHeadDelaysInstallations(t *testing.T) {
	t.Parallel()
	const script, plan = "/luna?step=discovery&hwdata=none", "/plan?node=n1"
	s := newVersionSite(t)
	h1, h2 := s.heads[0], s.heads[1]
	s.luna("node set n2 localboot=yes")
	s.boots(firstVersion, "n1")
	await := func(node, path, want string) {
		t.Helper()
		agenttest.Eventually(t, timeout, path+" has "+want, func() bool {
			_, text := answerTo(t, h2, node, path)
			return strings.Contains(text, want)
		})
	}
	returnAlone := func() {
		t.Helper()
		h2.Stop(t)
		h1.Kill(t)
		h2.Run(t)
		await("n2", script, "boots from its own disk")
	}

	returnAlone()
	for _, path := range []string{script, plan} {
		if code, text := answerTo(t, h2, "n1", path); code != http.StatusServiceUnavailable || !strings.Contains(text, delaysInstallations) {
			t.Errorf("%s: %d %.300s", path, code, text)
		}
	}
	if out, _ := (administrator{t, h2}).try("status"); !strings.Contains(out, delaysInstallations) || !strings.Contains(out, "for up to 2m") {
		t.Errorf("status:\n%s", out)
	}

	h1.Run(t)
	await("n1", script, bootsOSImage)
	h1.Kill(t) // a head that has seen a leader needs no delay
	agenttest.Eventually(t, timeout, "h2 is cut off", func() bool { return h2.Mesh().State().IsCutOff() })
	if code, text := answerTo(t, h2, "n1", plan); code != http.StatusOK {
		t.Errorf("after the loss of the leader: %d %s", code, text)
	}

	h1.Run(t)
	h2.Config.InstallDelay = 4 * time.Second
	returnAlone()
	await("n1", script, bootsOSImage)
	await("n1", plan, firstVersion)
	if out, _ := (administrator{t, h2}).try("status"); strings.Contains(out, delaysInstallations) {
		t.Errorf("status after the delay:\n%s", out)
	}
}
