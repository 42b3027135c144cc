package e94f7f4_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/clustervision/luna/cli"
	_ "github.com/clustervision/luna/internal/isolated"
	"github.com/clustervision/luna/test/agenttest"
)

func TestExportApplies(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	for _, command := range []string{"apply -y -f testdata/export.yaml", "diff --exit-code -f testdata/export.json"} {
		var out bytes.Buffer
		root := cli.Root()
		root.SetOut(&out)
		root.SetErr(&out)
		if code := cli.Run(t.Context(), root, strings.Fields("--server unix://"+h.Config.Socket+" "+command)); code != 0 {
			t.Fatalf("%s: exit %d: %s", command, code, &out)
		}
	}
	hasExport(t, h)
}
