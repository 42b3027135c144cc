package system

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

// storageTree runs identify on a tree with these files, and returns the new files.
func storageTree(t *testing.T, machineID string, files map[string]string) map[string]string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	tr, err := tree.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	p := goodPlan()
	if machineID != "" {
		p.Identity = &plan.Identity{MachineID: machineID}
	}
	got := map[string]string{}
	for range 2 { // a stage may be repeated
		if err := identify(tr, p, nodetest.Quiet()); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{initiatorFile, hostNQNFile, nvmeIDFile, hostIDFile} {
		if text, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			got[name] = string(text)
		}
	}
	return got
}

func TestStorageNames(t *testing.T) {
	t.Parallel()
	const one, two = "0123456789abcdef0123456789abcdef", "0123456789abcdef0123456789abcde0"
	shared := map[string]string{
		initiatorFile: "## comment\nInitiatorName=iqn.1993-08.org.debian:01:shared\nInitiatorAlias=x\n",
		hostNQNFile:   "nqn.2014-08.org.nvmexpress:uuid:shared\n", nvmeIDFile: "shared\n", hostIDFile: "abcd",
	}
	first, again, second := storageTree(t, one, shared), storageTree(t, one, shared), storageTree(t, two, shared)
	for name, text := range first {
		if text != again[name] {
			t.Errorf("%s of one node is %q and then %q", name, text, again[name])
		}
		if text == second[name] || text == shared[name] {
			t.Errorf("two nodes share %s: %q", name, text)
		}
	}
	if !regexp.MustCompile(`^## comment\nInitiatorAlias=x\nInitiatorName=iqn\.1993-08\.org\.debian:01:[0-9a-f]{16}\n$`).MatchString(first[initiatorFile]) {
		t.Errorf("the initiator name is %q", first[initiatorFile])
	}
	uuid := strings.TrimSpace(first[nvmeIDFile])
	if !regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`).MatchString(uuid) ||
		first[hostNQNFile] != "nqn.2014-08.org.nvmexpress:uuid:"+uuid+"\n" {
		t.Errorf("hostid is %q, hostnqn is %q", uuid, first[hostNQNFile])
	}
	if id := first[hostIDFile]; len(id) != 4 {
		t.Errorf("/etc/hostid has the bytes %s, want 4", hex.EncodeToString([]byte(id)))
	}

	if got := storageTree(t, "", shared); got[initiatorFile] != shared[initiatorFile] || got[hostNQNFile] != shared[hostNQNFile] ||
		got[nvmeIDFile] != shared[nvmeIDFile] || got[hostIDFile] != shared[hostIDFile] {
		t.Errorf("an image that keeps its identity has lost it: %q", got)
	}
	if got := storageTree(t, one, nil); len(got) > 0 {
		t.Errorf("an image without storage clients got %q", got)
	}
}

func TestInitiatorName(t *testing.T) {
	t.Parallel()
	const id = "0123456789abcdef0123456789abcdef"
	name := hex.EncodeToString(deriveID(id, "iscsi", 8)) + "\n"
	for old, want := range map[string]string{
		"InitiatorName=iqn.1994-05.com.redhat:8e5b8f7c2d\n": "InitiatorName=iqn.1994-05.com.redhat:" + name,
		"InitiatorName = iqn.2020-01.com.example:site:a":    "InitiatorName=iqn.2020-01.com.example:site:" + name,
		"# no line end\nGenerateName=yes":                   "# no line end\nInitiatorName=iqn.2005-03.org.open-iscsi:" + name,
		"InitiatorName=eui.02004567A425678D\n":              "InitiatorName=iqn.2005-03.org.open-iscsi:" + name,
		"#InitiatorName=iqn.a:b":                            "#InitiatorName=iqn.a:b\nInitiatorName=iqn.2005-03.org.open-iscsi:" + name,
		"":                                                  "InitiatorName=iqn.2005-03.org.open-iscsi:" + name,
	} {
		if got := initiatorName(old, id); got != want {
			t.Errorf("%q becomes %q, want %q", old, got, want)
		}
	}
}
