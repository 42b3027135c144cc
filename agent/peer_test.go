package agent_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/agenttest"
)

// TestImportFromPeers verifies that a head accepts the converted samples, and that a second import changes nothing.
func TestImportFromPeers(t *testing.T) {
	t.Parallel()
	a := administrator{t, agenttest.Mesh(t, 1)[0]}
	a.luna("cluster set path=" + t.TempDir())
	for _, sample := range [][2]string{
		{"warewulf46.conf", "rocky-9-cuda"}, {"warewulf43.conf", "rocky-8"}, {"xcat.stanza", "rhels9-x86_64-netboot-compute"},
	} {
		line, before := "import ../cli/internal/peer/testdata/"+sample[0], a.luna("export --secrets")
		out := a.luna(line+" --dry-run", "Not carried over:", "luna osimage import "+sample[1]+" SOURCE")
		out += a.luna(line + " --dry-run -o json")
		if a.luna("export --secrets") != before {
			t.Errorf("the dry run of %s has changed the inventory", sample[0])
		}
		out += a.luna(line, "imported", "dhcp=yes") + a.luna(line, "no difference") + a.luna("diff")
		if strings.Contains(out, "Hunter2") || strings.Contains(out, "00123456") {
			t.Errorf("the output has a password:\n%s", out)
		}
		a.luna("undo")
		if a.luna("export --secrets") != before {
			t.Errorf("the undo of %s has not restored the inventory", sample[0])
		}
		a.luna(line)
	}
	// The second file has used other names for its group and its bmcsetup.
	a.luna("node show n1 --origin", "| osimage | [rockylinux-9] |", "| kernopts | quiet crashkernel=no | group default-", "| kernopts | nosmt | node |")
	a.luna("export --secrets", "Hunter2!bmc", `"00123456"`, "Hunter2=bmc:")

	file := filepath.Join(t.TempDir(), "nodes.conf")
	noError(t, os.WriteFile(file, []byte("nodes:\n  new1:\n  new 2:\n"), 0o600))
	a.refused("import "+file, "nodes.conf:3: 'new 2' cannot name a node")
	a.refused("import --sheet 1 "+file, "is a file of Warewulf")
	noError(t, os.WriteFile(file, []byte("nodes:\n  new1:\n"), 0o600))
	a.luna("import -g compute " + file)
	a.luna("node get new1 osimage", "rhels9-x86_64-netboot-compute")
}
