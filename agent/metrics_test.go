package agent_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// metricsOf returns the lines with the prefix luna_ in the metrics of a head.
func metricsOf(t testing.TB, h *agenttest.Head) []string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, api.SocketBase+"/metrics", nil)
	noError(t, err)
	r, err := h.Client.HTTP.Do(req)
	noError(t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	noError(t, err)
	if r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", r.Status, text)
	}
	lines := strings.Split(string(text), "\n")
	return slices.DeleteFunc(lines, func(l string) bool { return !strings.HasPrefix(l, "luna_") })
}

// ofCluster returns the metrics that describe the whole cluster.
func ofCluster(lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return !strings.HasPrefix(l, "luna_cluster_") })
}

// largeMesh returns three heads with a multiple of 500 nodes, of which 150 have failed.
func largeMesh(t testing.TB, nodes int) (h1, h2, h3 *agenttest.Head) {
	heads := agenttest.Mesh(t, 3)
	h1, h2, h3 = heads[0], heads[1], heads[2]
	h1.Do(t, network(1), kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"}, kit.AddGroup{Name: "compute", OSImage: "compute", Network: network(1).Name})
	var names []string
	var reports []inventory.NodeStatus
	for i := range nodes {
		names = append(names, fmt.Sprintf("node%05d", i))
		reports = append(reports, inventory.NodeStatus{Name: names[i], Stage: "install.success", Time: time.Now()})
		if i < 150 {
			reports[i].Stage, reports[i].Failed, reports[i].Message = "install.partscript", true, fmt.Sprintf("no disk %d", i)
		}
	}
	for i := 0; i < len(names); i += 500 {
		h1.Do(t, kit.AddNodes{Names: names[i : i+500], Group: "compute"}, inventory.RecordStatus{Statuses: reports[i : i+500]})
	}
	return h1, h2, h3
}

// TestMetrics verifies the metrics of many nodes: all heads export the same values for the cluster, and a scrape works
// if a head is dead. A head without a leader exports no values for the cluster.
func TestMetrics(t *testing.T) {
	t.Parallel()
	nodes := soak.Size(1000, 10_000)
	h1, h2, h3 := largeMesh(t, nodes)
	booted := fmt.Sprintf(`luna_cluster_nodes{state="booted"} %d`, nodes-150)
	// A head exports no values for the cluster while it catches up, for example after a time without CPU. So the test checks
	// the scrape that has met the condition.
	var lines []string
	agenttest.Eventually(t, timeout, "all heads export the same values for the complete cluster", func() bool {
		lines = metricsOf(t, h1)
		return slices.Contains(lines, booted) && slices.Contains(lines, `luna_raft_quorum_margin 1`) &&
			cmp.Equal(ofCluster(lines), ofCluster(metricsOf(t, h2))) && cmp.Equal(ofCluster(lines), ofCluster(metricsOf(t, h3)))
	})
	for _, want := range []string{
		booted, `luna_cluster_nodes{state="failed"} 150`, `luna_cluster_nodes{state="down"} 0`,
		`luna_cluster_node_problem{node="node00007",stage="install.partscript",state="failed"} 1`,
		`luna_cluster_osimage_copies{osimage="compute"} 0`, `luna_cluster_osimage_required_copies{osimage="compute"} 2`,
		`luna_info{head="h1",version="test"} 1`, `luna_peer_up{head="h3"} 1`, `luna_raft_voters 3`, `luna_raft_quorum_margin 1`,
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("%s is missing in:\n%s", want, strings.Join(lines, "\n"))
		}
	}
	if n := strings.Count(strings.Join(lines, "\n"), "luna_cluster_node_problem{"); n != 100 {
		t.Errorf("%d nodes with problems, want 100", n)
	}

	h3.Kill(t)
	agenttest.Eventually(t, timeout, "the metrics contain the dead head", func() bool {
		lines := metricsOf(t, h1)
		return slices.Contains(lines, `luna_peer_up{head="h3"} 0`) && slices.Contains(lines, `luna_raft_quorum_margin 0`)
	})
	h2.Kill(t)
	agenttest.Eventually(t, timeout, "the metrics without a leader describe only the head", func() bool {
		lines := metricsOf(t, h1)
		return slices.Contains(lines, `luna_raft_quorum_margin -1`) && len(ofCluster(lines)) == 0
	})
}

// BenchmarkScrape measures a scrape with 10,000 nodes and a dead head.
func BenchmarkScrape(b *testing.B) {
	h1, _, h3 := largeMesh(b, 10_000)
	h3.Kill(b)
	for b.Loop() {
		metricsOf(b, h1)
	}
}
