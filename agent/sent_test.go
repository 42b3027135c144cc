package agent_test

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// TestSettingsPrecedeTheSuccess: a busy head needs a second to store the settings in a plan. A fast node reports its success to
// another head before that, and must not appear with unknown settings.
func TestSettingsPrecedeTheSuccess(t *testing.T) {
	s := newVersionSite(t)
	idle, busy := s.heads[0], s.heads[1]
	other, _ := idle.View().Node("n2")
	for range 6 { // uses up the commands that a head stores without delay
		asked := time.Now()
		s.fetch(busy, "n2", "plan")
		agenttest.Eventually(t, 10*time.Second, "the plan is recorded", func() bool {
			sent, _ := busy.View().StoredStatus(other.ID).SentFor(0)
			return sent.At.After(asked)
		})
	}

	s.fetch(busy, "n1", "plan")
	answer := postStatus(t, idle, "n1", `{"stage": "install.success", "run": "first", "number": 9, "version": "`+firstVersion+`"}`)

	n, err := idle.Node(t.Context(), "n1")
	noError(t, err)
	if n.Settings != "current" {
		t.Errorf("after the answer %s, the settings of the node are %q", answer, n.Settings)
	}
}

// postStatus sends the report of an installer to a head, and returns the status of the answer.
func postStatus(t *testing.T, h *agenttest.Head, node, report string) string {
	t.Helper()
	url := "http://" + netip.AddrPortFrom(h.Config.Bind, uint16(h.Config.HTTPPort)).String() + "/status?node=" + node
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(report))
	noError(t, err)
	request.Header.Set("Authorization", "Bearer "+h.BootToken(node))
	answer, err := kit.AsInstaller(request)
	noError(t, err)
	noError(t, answer.Body.Close())
	return answer.Status
}

// TestSwitchOffOvertakesReport: a head collects reports for a second. A node that is switched off meanwhile is off, and not booting.
func TestSwitchOffOvertakesReport(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	n, _ := s.head.View().Node("n1")
	isOffAt := func(stage string) bool {
		var status inventory.Status
		agenttest.Eventually(t, timeout, "the report is stored", func() bool {
			status = s.head.View().StoredStatus(n.ID)
			return status.Stage == stage
		})
		return status.Off
	}

	postStatus(t, s.head, "n1", `{"stage": "install.unpack", "run": "first", "number": 5}`)
	s.head.Do(t, inventory.RecordStatus{Statuses: state.SwitchOff(n, time.Now().UTC())})
	if !isOffAt(plan.StageUnpack) {
		t.Error("a report from before the node was switched off has ended the state off")
	}
	if used := slices.Collect(s.head.View().UsedBy(n.ID)); len(used) > 0 {
		t.Errorf("the node is off, and uses %s", used[0].Addr)
	}

	postStatus(t, s.head, "n1", `{"stage": "install.prescript", "run": "second", "number": 2}`)
	if isOffAt(plan.StagePreScript) {
		t.Error("the node has started again, and is still off")
	}
}

// TestSettingsOfDiskNodes: no restart tells Luna the settings on a disk, so the status neither lists them for ever nor advises only an erasure.
func TestSettingsOfDiskNodes(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	for _, name := range []string{"n1", "n2"} {
		n, _ := s.head.View().Node(name)
		s.fetch(s.head, name, "ipxe")
		s.fetch(s.head, name, "plan")
		agenttest.Eventually(t, timeout, "the plan is recorded", func() bool {
			sent, _ := s.head.View().StoredStatus(n.ID).SentFor(0)
			return sent.Files != ""
		})
		success := inventory.Status{Stage: plan.StageSuccess, Time: time.Now().UTC(), Version: firstVersion, FinishedBoots: 1}
		s.head.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: name, Status: success}}})
	}
	s.luna("node set n1 localboot=yes")
	s.luna("node rename n1 n9")
	s.luna("status", "Outdated n9", "luna node adopt")

	backup, err := s.head.Client.Backup(t.Context())
	noError(t, err)
	fresh := administrator{t, agenttest.Start(t, "new")}
	_, err = fresh.head.Client.Restore(t.Context(), backup)
	noError(t, err)
	fresh.luna("status", "Unknown n2:")
	fresh.luna("node get n9 settings", "unknown")
}
