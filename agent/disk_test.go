package agent_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// onSmallDisk mounts a disk of 12 MB as the data directory of a head.
func onSmallDisk(t *testing.T) func(*config.Config) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a small file system takes root")
	}
	return func(c *config.Config) {
		noError(t, os.MkdirAll(c.DataDir, 0o700))
		noError(t, unix.Mount("tmpfs", c.DataDir, "tmpfs", 0, "size=12m,mode=0700"))
		t.Cleanup(func() { noError(t, unix.Unmount(c.DataDir, unix.MNT_DETACH)) })
	}
}

// fillDisk fills the disk of a head until the caller calls free.
func fillDisk(t *testing.T, h *agenttest.Head) (free func()) {
	t.Helper()
	path := filepath.Join(h.Config.DataDir, "ballast")
	file, err := os.Create(path)
	noError(t, err)
	defer file.Close()
	for _, size := range []int{1 << 20, 4 << 10, 1} {
		_, err := io.Copy(file, bytes.NewReader(make([]byte, size)))
		for err == nil {
			_, err = file.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
	return func() { noError(t, os.Remove(path)) }
}

// staleReasons collects the reasons of a head for old answers.
func staleReasons(h *agenttest.Head) (said *[]string) {
	said = new([]string)
	h.Stale = func(reason string) { *said = append(*said, reason) }
	return said
}

// untilDiskFails calls do until the disk of the head has failed.
func untilDiskFails(t *testing.T, h *agenttest.Head, do func()) {
	t.Helper()
	agenttest.Eventually(t, time.Minute, "the disk of "+h.Name+" fails", func() bool {
		do()
		s, err := h.Client.Self(t.Context())
		return err == nil && strings.Contains(strings.Join(s.Warnings, "\n"), "no space left")
	})
}

// commentOn returns the comment of network 1 on a head.
func commentOn(t *testing.T, h *agenttest.Head) string {
	t.Helper()
	n, err := h.Client.Network(t.Context(), network(1).Name)
	noError(t, err)
	if n.Comment == nil {
		return ""
	}
	return *n.Comment
}

// TestWriteOnFullDisk: a head with a full disk sends changes to the leader, and marks the answers as stale.
func TestWriteOnFullDisk(t *testing.T) {
	t.Parallel()
	bad := agenttest.Start(t, "h1", onSmallDisk(t))
	agenttest.Init(t, bad)
	heads := []*agenttest.Head{bad, agenttest.Start(t, "h2"), agenttest.Start(t, "h3")}
	for _, h := range heads[1:] {
		h.JoinAt(t, bad)
	}
	heads[0].Do(t, network(1))
	free := fillDisk(t, bad)
	comment := func(text string) inventory.Command {
		return kit.ChangeNetwork{Name: network(1).Name, Comment: &text}
	}
	untilDiskFails(t, bad, func() { heads[1].Do(t, comment(strings.Repeat("x", 20000))) })

	said := staleReasons(bad)
	if _, err := bad.Client.Change(t.Context(), "network", network(1).Name, map[string]any{"comment": "passed on"}, api.Edit{}); err != nil {
		t.Fatal(err)
	}
	if len(*said) != 1 || !strings.Contains((*said)[0], "the change is made, but head 'h1' does not have it yet: its disk fails") {
		t.Errorf("said %q", *said)
	}
	*said = nil
	old := commentOn(t, bad)
	if len(*said) != 1 || !strings.Contains((*said)[0], "may be old: its disk fails") || old == "passed on" {
		t.Errorf("a read has the comment %.20q, and says %q", old, *said)
	}
	if now := commentOn(t, heads[1]); now != "passed on" {
		t.Errorf("the comment is %.20q on another head", now)
	}
	weight := 2
	noError(t, bad.Client.ChangeHead(t.Context(), "h2", api.HeadChange{Weight: &weight}))
	err := bad.Client.Drain(t.Context(), "h3", api.DrainRequest{}, func(api.JobEvent) {})
	refused(t, "a drain that cannot be watched", err, "head 'h3' is drained and gets no new tasks, but head 'h1' cannot observe the progress")
	if got := entryOf(t, heads[1], "h3"); !got.Drained {
		t.Error("h3 is not drained")
	}

	free()
	agenttest.Eventually(t, time.Minute, "h1 knows it", func() bool { return commentOn(t, bad) == "passed on" })
	bad.Do(t, comment("well"))
}

// TestStartOnFullDisk: a single head with a full disk serves known nodes after a start, refuses changes with
// the reason, and accepts changes again after the disk has space.
func TestStartOnFullDisk(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1", onSmallDisk(t))
	agenttest.Init(t, h)
	h.Do(t, network(1))
	text := strings.Repeat("x", 20000)
	h.Do(t, kit.ChangeNetwork{Name: network(1).Name, Comment: &text})
	h.Stop(t)
	free := fillDisk(t, h)
	h.Run(t)
	var words string
	agenttest.Eventually(t, time.Minute, "it goes by what it knew", func() bool {
		_, words = h.Readiness()
		return strings.Contains(words, "without quorum")
	})
	if got := entryOf(t, h, "h1"); !strings.Contains(strings.Join(got.Warnings, "\n"), "no space left") || got.Leader {
		t.Errorf("in its list it is %+v", got)
	}
	said := staleReasons(h)
	if got := commentOn(t, h); got != text || len(*said) == 0 {
		t.Errorf("the network has the comment %.20q; said %q", got, *said)
	}
	self, _ := h.View().Head("h1")
	resp, err := http.Get("http://" + netip.AddrPortFrom(self.Address, uint16(self.HTTPPort)).String() + "/luna?step=boot")
	noError(t, err)
	resp.Body.Close()
	if resp.StatusCode == http.StatusServiceUnavailable {
		t.Errorf("a node gets %s", resp.Status)
	}
	_, err = h.TryDo(kit.ChangeNetwork{Name: network(1).Name, Comment: new(string)})
	refused(t, "a change", err, "no change can be made now: the raft log", "no space left on device (free some space, or repair the disk of 'h1')")
	free()
	agenttest.Eventually(t, time.Minute, "it takes changes", func() bool {
		_, err := h.TryDo(kit.ChangeNetwork{Name: network(1).Name, Comment: new(string)})
		return err == nil
	})
	agenttest.Eventually(t, time.Minute, "nothing is wrong", func() bool { return len(entryOf(t, h, "h1").Warnings) == 0 })
}

// TestFullDiskAfterInit kills the agent directly after the init, or before its last step, and starts it on a full disk.
func TestFullDiskAfterInit(t *testing.T) {
	t.Parallel()
	for name, interrupted := range map[string]bool{"complete": false, "interrupted": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := agenttest.Start(t, "h1", onSmallDisk(t))
			agenttest.Init(t, h)
			id, err := identity.Load(h.Config.DataDir)
			noError(t, err)
			if id.Init != nil {
				t.Fatal("the init has returned before its last step")
			}
			cluster, _ := h.View().Cluster()
			h.Kill(t)
			if interrupted {
				id.Init = &inventory.InitCluster{Cluster: *cluster, Head: inventory.Head{Name: h.Name}}
				noError(t, id.Save(h.Config.DataDir))
			}
			free := fillDisk(t, h)
			h.Run(t)
			_, err = h.Client.Invite(t.Context(), api.InviteRequest{})
			refused(t, "a change", err, "no space left on device")
			free()
			agenttest.Eventually(t, time.Minute, "the init is complete", func() bool {
				return h.Mesh().Keys.File.Get().Init == nil && entryOf(t, h, "h1").Leader
			})
			h.Do(t, network(1))
		})
	}
}
