package agent_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/agent/membership"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// unfinishedUpgrade returns the heads of a cluster with an old format. h3 has not started yet.
func unfinishedUpgrade(t *testing.T, format int) []*agenttest.Head {
	t.Helper()
	heads := agenttest.Mesh(t, 3)
	heads[0].Do(t, network(1))
	heads[2].Stop(t)
	agenttest.Eventually(t, 20*time.Second, "h3 is away", func() bool { return !heads[0].Mesh().IsAlive("h3") && !heads[1].Mesh().IsAlive("h3") })
	var state bytes.Buffer
	_, err := heads[0].View().WriteTo(&state)
	noError(t, err)
	snapshot := inFormat(state.Bytes(), format)
	agenttest.Eventually(t, 20*time.Second, "the leader restores the old format", func() bool {
		return slices.ContainsFunc(heads[:2], func(h *agenttest.Head) bool {
			return h.Mesh().Peer.Restore(t.Context(), bytes.NewReader(snapshot), int64(len(snapshot))) == nil
		})
	})
	awaitFormat(t, heads[:2], format)
	heads[0].Do(t, inventory.ChangeHead{Name: "h1", Weight: new(2)}) // reads wait for a command after Raft's own entry for the restore
	return heads
}

// inFormat changes the number of the format in a snapshot.
func inFormat(snapshot []byte, format int) []byte {
	for _, field := range []string{`"v":%d,`, `"format":%d,`} {
		snapshot = bytes.Replace(snapshot, fmt.Appendf(nil, field, inventory.FormatVersion), fmt.Appendf(nil, field, format), 1)
	}
	return snapshot
}

func awaitFormat(t *testing.T, heads []*agenttest.Head, format int) {
	t.Helper()
	for _, h := range heads {
		agenttest.Eventually(t, 20*time.Second, fmt.Sprint(h.Name, " has format ", format), func() bool { return h.View().Format() == format })
	}
}

// TestUpgradeFromAnOlderRelease: until the last head has started, the heads serve no nodes, and refuse changes with the way out.
func TestUpgradeFromAnOlderRelease(t *testing.T) {
	t.Parallel()
	heads := unfinishedUpgrade(t, inventory.PreviousFormat-1)
	for _, h := range heads[:2] {
		_, err := h.TryDo(network(2))
		refused(t, "a change", err, "is not finished", "start luna test on h3", "luna head remove")
		s, statusErr := h.Client.Status(t.Context())
		noError(t, statusErr)
		if err != nil && !slices.Contains(s.Warnings, err.Error()) {
			t.Errorf("the status has the warnings %q", s.Warnings)
		}
		agenttest.Eventually(t, 20*time.Second, "the head waits for the upgrade", func() bool { return h.Mesh().State() == mesh.Upgrading })
		if rights := h.Mesh().State().Rights(); rights.Boot || rights.KnownNodes {
			t.Errorf("%s serves nodes: %+v", h.Name, rights)
		}
	}
	heads[2].Run(t)
	awaitFormat(t, heads, inventory.FormatVersion)
	heads[2].Do(t, network(2))
	agenttest.Eventually(t, 20*time.Second, "h1 serves nodes", func() bool { return heads[0].Mesh().State().Rights().Boot })
}

func TestUpgradeWithALostHead(t *testing.T) {
	t.Parallel()
	heads := unfinishedUpgrade(t, 1)
	_, err := heads[0].Client.ReplaceHead(t.Context(), "h3", api.ReplaceRequest{Force: true})
	noError(t, err)
	awaitFormat(t, heads[:2], inventory.FormatVersion)
	heads[1].Do(t, network(2))
}

func TestUpgradeWithALostMajority(t *testing.T) {
	t.Parallel()
	heads := unfinishedUpgrade(t, 8)
	h := heads[0]
	heads[1].Kill(t)
	agenttest.Eventually(t, 20*time.Second, "h1 is alone", func() bool {
		return h.Mesh().State() == mesh.UpgradingCutOff && h.Mesh().NoLeaderPossible()
	})
	noError(t, h.Client.Recover(t.Context()))
	if _, ok := h.View().Network("net1"); !ok || h.View().Format() != inventory.FormatVersion {
		t.Errorf("format %d, with the network: %v", h.View().Format(), ok)
	}
	h.Do(t, network(2))
}

// TestUpgradeFromThePreviousRelease: the heads work in the previous format, but admit no further head that needs this format.
func TestUpgradeFromThePreviousRelease(t *testing.T) {
	t.Parallel()
	heads := unfinishedUpgrade(t, inventory.PreviousFormat)
	h := heads[0]
	h.Do(t, network(2))
	agenttest.Eventually(t, 20*time.Second, "h1 serves nodes", func() bool { return h.Mesh().State().Rights().Boot })
	if got := h.View().Format(); got != inventory.PreviousFormat {
		t.Errorf("without h3, the cluster has format %d", got)
	}
	request := api.AdmitRequest{Name: "h4", Version: "2.2.0", Protocol: api.ProtocolVersion, Format: inventory.PreviousFormat}
	_, err := membership.NewAuthority(h.Mesh(), nil).Admit(t.Context(), request)
	refused(t, "the admission of an old head", err, "install luna test on it")
	heads[2].Run(t)
	awaitFormat(t, heads, inventory.FormatVersion)
	agenttest.Eventually(t, 20*time.Second, "h1 has a snapshot of the new format", func() bool {
		files, _ := filepath.Glob(filepath.Join(h.Config.DataDir, "raft/snapshots/*/state.bin"))
		return slices.ContainsFunc(files, func(file string) bool {
			snapshot, _ := os.ReadFile(file)
			return bytes.Contains(snapshot, fmt.Appendf(nil, `"v":%d,`, inventory.FormatVersion))
		})
	})
}

// TestEntryOfANewerRelease: the agent stops with the way out, also after a restart.
func TestEntryOfANewerRelease(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	h.Stop(t)
	entry := fmt.Appendf(nil, `{"v":%d,"type":"advance","command":{}}`, inventory.FormatVersion+1)
	for _, isFirstStart := range []bool{true, false} {
		a, err := agent.New(h.Config)
		noError(t, err)
		stopped := make(chan error, 1)
		go func() { stopped <- a.Run(t.Context()) }()
		if isFirstStart {
			agenttest.Eventually(t, 20*time.Second, "the entry is committed", func() bool {
				_, _, err := a.Mesh().Peer.Apply(t.Context(), entry)
				return errors.Is(err, inventory.ErrFormat)
			})
		}
		agenttest.Eventually(t, 30*time.Second, "the agent stops", func() bool { return len(stopped) > 0 })
		if err := <-stopped; !errors.Is(err, inventory.ErrFormat) || !strings.Contains(err.Error(), "upgrade luna on this head") {
			t.Errorf("the agent stops with %v", err)
		}
	}
}
