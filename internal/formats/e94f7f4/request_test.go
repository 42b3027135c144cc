package e94f7f4_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/agenttest"
	"github.com/clustervision/luna/cli"
	_ "github.com/clustervision/luna/internal/isolated"
)

// makeTrees returns a directory with the trees of the sample osimages.
func makeTrees(t *testing.T) string {
	t.Helper()
	trees := t.TempDir()
	for _, name := range []string{"compute", "login", "play"} {
		for _, file := range []string{"boot/vmlinuz-6.1.0", "lib/modules/6.1.0/modules.dep"} {
			path := filepath.Join(trees, name, file)
			must(t, os.MkdirAll(filepath.Dir(path), 0o755))
			must(t, os.WriteFile(path, []byte(file), 0o644))
		}
	}
	return trees
}

// TestRecordedRequests sends the requests of the old program and the old collection, and expects the result of the old head.
func TestRecordedRequests(t *testing.T) {
	t.Parallel()
	h, trees := agenttest.Start(t, "h1"), makeTrees(t)
	for _, r := range parse[[]struct {
		Method, Path, Body string
		Status             int
	}](t, sample(t, "requests.json")) {
		ask(t, h, r.Method, r.Path, strings.ReplaceAll(r.Body, sampleTrees, trees), r.Status)
	}
	hasExport(t, h, trees)
}

func TestExportApplies(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	for _, command := range []string{"apply -y -f testdata/export.yaml", "cluster change --seed_seconds 5", "diff --exit-code -f testdata/export.json"} {
		var out bytes.Buffer
		root := cli.Root()
		root.SetOut(&out)
		root.SetErr(&out)
		if code := cli.Run(t.Context(), root, strings.Fields("--server unix://"+h.Config.Socket+" "+command)); code != 0 {
			t.Fatalf("%s: exit %d: %s", command, code, &out)
		}
	}
	hasExport(t, h, sampleTrees)
}

// TestOtherRequests has requests that the old clients do not send, and invalid requests.
func TestOtherRequests(t *testing.T) {
	t.Parallel()
	h := restored(t)
	const rename = `{"interfaces":[{"interface":"ib0","action":"rename","newname":"ib1"},`
	for _, c := range []struct {
		request, body string
		status        int
		want          string
	}{
		{"PATCH cluster", `{"seed_seconds":5}`, 200, "no effect"},
		{"GET cluster", ``, 200, `"seed_seconds":0`},
		{"PATCH cluster", `{"seed_seconds":"x"}`, 400, "seed_seconds"},
		{"POST networks", `null`, 400, "JSON object"},
		{"POST networks", `{"prefix":"10.9.0.0/16"}`, 400, "'name' is needed"},
		{"POST networks", `{"name":"a","prefix":"10.9.0.0/16","nsip":""}`, 400, "nsip"},
		{"POST networks?dryrun=true", `{"name":"a","prefix":"10.9.0.0/16"}`, 400, "dryrun"},
		{"POST bmcsetups", `{"name":".."}`, 400, "'..'"},
		{"POST osimages", `{"name":"compute/pack"}`, 400, "'compute/pack'"},
		{"POST osimages?dry_run=true", `{"name":"copy","from":"compute","kernver":"","path":"` + makeTrees(t) + `/play"}`, 200, "e1000"},
		{"PATCH networks/ipmi", `{"name":"other"}`, 400, "name"},
		{"PATCH networks/ipmi", `{"prefix":"10.8.0.0/16","network":"10.9.0.0/16"}`, 400, "prefix"},
		{"PUT networks/cluster/range", `{"start":"10.30.128.1"}`, 400, "dhcp_range"},
		{"PATCH otherdevs/pdu1", `{"ip":"10.30.7.7"}`, 400, "'network' is needed"},
		{"PATCH nodes/n01", `{"addresses":[{"interface":"BOOTIF"}]}`, 400, "needs an IP address"},
		{"PATCH nodes/%25gpu?dry_run=true", `{"tag":["x"]}`, 200, "gpu01"},
		{"POST groups/none/clone", `{"to":"a"}`, 404, "none"},
		{"PATCH groups/compute", rename + `{"interface":"ib0","action":"add"}]}`, 400, "two requests"},
		{"PATCH groups/compute", rename + `{"interface":"ib1","action":"params","params":"A=1"}]}`, 200, ""},
		{"GET groups/compute", ``, 200, `"ib1":{"6":"six","prefix6":"fd00:30::/64","params":"A=1"`},
		{"GET nodes/n03", ``, 200, `"ib1":{"6":"fd00:30::99"}`},
		{"PATCH groups/compute", `{"interfaces":[{"interface":"ib1","action":"delete"},{"interface":"ib1","action":"add"}]}`, 200, ""},
		{"GET nodes/n03", ``, 200, `"ib1":{}`},
		{"PATCH groups/compute", `{"name":"compute","postscript":"********\necho more"}`, 400, "mask"},
		{"POST document?prune=false&dry_run=true", `{"luna":1}`, 200, ""},
		{"GET document", ``, 200, `"dhcp_range":{"start":"10.30.128.1","end":"10.30.142.255"}`},
		{"GET document", ``, 200, `"dhcp_range":"10.30.128.1-10.30.142.255"`},
		{"POST document?prune=true&mode=add", `{"luna":1}`, 400, "only mode"},
		{"POST document?prune=false", `{"luna":1,"otherdevs":{"pdu1":{"connected":{"ipmi":"10.31.5.1"}}}}`, 200, ""},
		{"GET otherdevs/pdu1", ``, 200, `"connected":{"ipmi":"10.31.5.1"}`},
		{"POST document?prune=true", `{"luna":1}`, 200, ""},
		{"GET nodes/n03", ``, 404, "n03"},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		if got := ask(t, h, method, "/v1/"+path, c.body, c.status); !bytes.Contains(got, []byte(c.want)) {
			t.Errorf("%s %s: the answer lacks %s: %s", c.request, c.body, c.want, got)
		}
	}
}
