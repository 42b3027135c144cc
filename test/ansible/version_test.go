package ansible

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// core is a version of ansible-core.
type core int

const (
	machineCore  core = iota // 2.14 on Debian 12, the oldest that the collection supports
	debian13Core             // 2.19
)

// unpackCore puts the Python packages of ansible-core from Debian 13 into $1. The programs, the Python and the other libraries are those
// of this machine.
const unpackCore = `set -e
mkdir "$1"
mmdebstrap --variant=extract --include=ansible-core trixie "$1"/debian ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"} >&2
mv "$1"/debian/usr/lib/python3/dist-packages/ansible* "$1"
rm -r "$1"/debian
`

// pluginCore returns the version for the tests of modules and plugins. They see both versions, but run only once for each change.
func pluginCore() core {
	if soak.IsOn() {
		return debian13Core
	}
	return machineCore
}

// useAnsible selects the version for all programs of Ansible that a test starts.
func useAnsible(t *testing.T, c core) {
	t.Helper()
	for _, program := range []string{"ansible", "ansible-playbook", "ansible-galaxy", "ansible-inventory", "ansible-doc"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%v: run make deps", err)
		}
	}
	if c == machineCore {
		return
	}
	library, err := lab.ScriptTree(t.Context(), "ansible13", unpackCore, labtest.Log(t))
	must(t, err)
	t.Setenv("PYTHONPATH", library)
	cmd := exec.CommandContext(t.Context(), "ansible", "--version")
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "LC_ALL=C.UTF-8")
	version, err := cmd.CombinedOutput()
	if err != nil || !strings.HasPrefix(string(version), "ansible [core 2.19.") {
		t.Fatalf("want ansible-core 2.19: %v\n%s", err, version)
	}
}
