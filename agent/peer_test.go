package agent_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/agenttest"
)

// TestImportFromPeers verifies that a head accepts the converted samples, and that a second import changes nothing.
func TestImportFromPeers(t *testing.T) {
	t.Parallel()
	a := administrator{t, agenttest.Mesh(t, 1)[0]}
	a.luna("cluster set path=" + t.TempDir())
	for _, sample := range [][2]string{
		{"warewulf46.conf", "rocky-9-cuda"}, {"warewulf43.conf", "rocky-8"}, {"xcat.stanza", "rhels9-x86_64-netboot-compute"},
	} {
		line, before := "import ../cli/migrate/testdata/"+sample[0], a.luna("export --secrets")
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

// TestImportKeepsNamesAndAddresses verifies the imported nodes on a head.
func TestImportKeepsNamesAndAddresses(t *testing.T) {
	t.Parallel()
	a := administrator{t, agenttest.Mesh(t, 1)[0]}
	a.luna("cluster set path=" + t.TempDir())
	for _, sample := range [][3]string{
		{"primary-without-mac.conf", "node get login1 mac", "02:00:00:40:00:22"},
		{"bond-4.5.conf", "node get s1.hpc.example.org hostname -o json", `"hostname": "s1.hpc.example.org"`},
		{"diskful.stanza", "node get store1 hostname", "store1.hpc.example.org"},
		{"disks.conf", "group get scratch disks", "/scratch"},
	} {
		line := "import ../cli/migrate/testdata/" + sample[0]
		a.luna(line)
		a.luna(line, "no difference")
		a.luna(sample[1], sample[2])
	}
	a.luna("group set store domain=")
	a.luna("node get store1 hostname -o json", `"hostname": "store1"`)

	a.luna("network add lan network=10.97.0.0/16")
	a.luna("group add g osimage=el9 BOOTIF=lan")
	a.refused("import -g g --column ADMIN_MAC=mac ../cli/input/testdata/mapping.csv", "ADMIN_IP=ip")
	a.luna("import -g g ../cli/input/testdata/prefix.csv")
	a.luna("node get m2 BOOTIF", "10.97.5.102")
}
