package ansible

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/transcript"
)

// TestCollection builds and installs the collection. The documentation must be complete, meta/runtime.yml must list
// every module for module_defaults, and the playbooks in the manual must be valid.
func TestCollection(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: make deps installs the programs")
	}
	useAnsible(t, pluginCore())
	dir := t.TempDir()
	env := append(os.Environ(), "HOME="+dir, "LC_ALL=C.UTF-8", "ANSIBLE_COLLECTIONS_PATH="+dir, "ANSIBLE_NOCOLOR=1")
	install(t, dir, env)
	run := func(argv ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
		cmd.Env = env
		var errs strings.Builder
		cmd.Stderr = &errs
		out, err := cmd.Output()
		if err != nil {
			t.Errorf("%v: %v\n%s%s", argv, err, out, errs.String())
		}
		return string(out)
	}

	modules, err := filepath.Glob(filepath.Join(dir, inCollections, "plugins/modules/*.py"))
	must(t, err)
	names := []string{"ansible-doc", "--json", "-t", "module"}
	for _, m := range modules {
		names = append(names, "clustervision.luna."+strings.TrimSuffix(filepath.Base(m), ".py"))
	}
	var docs map[string]struct {
		Doc      struct{ Options map[string]any }
		Examples string
		Return   map[string]any
	}
	must(t, json.Unmarshal([]byte(run(names...)), &docs))
	if len(docs) != 13 {
		t.Errorf("there are %d modules: %v", len(docs), names[4:])
	}
	group, err := os.ReadFile(filepath.Join(dir, inCollections, "meta/runtime.yml"))
	must(t, err)
	for name, d := range docs {
		hasState := d.Doc.Options["state"] != nil && d.Return["meta"] != nil
		if wantsState := name != "clustervision.luna.luna_sync"; hasState != wantsState { // a sync manages no object
			t.Errorf("%s: the option state and the result meta exist: %t, want %t", name, hasState, wantsState)
		}
		if d.Doc.Options["server"] == nil || !strings.Contains(d.Examples, name+":") {
			t.Errorf("%s: the documentation is incomplete: %+v", name, d)
		}
		if !slices.Contains(strings.Fields(string(group)), strings.TrimPrefix(name, "clustervision.luna.")) {
			t.Errorf("%s is not in the group of meta/runtime.yml", name)
		}
	}
	run("ansible-doc", "-t", "inventory", "clustervision.luna.luna")
	run("ansible-doc", "-t", "connection", "clustervision.luna.lchroot")

	// The packages install the modules under the short names of Luna 1.2. module_defaults uses these names.
	env = append(env, "ANSIBLE_LIBRARY="+filepath.Join(dir, inCollections, "plugins/modules"))
	playbook := filepath.Join(dir, "docs.yml")
	must(t, os.WriteFile(playbook, []byte(playbooks(t, "../../docs/ansible.md", "../../docs/reference/ansible.md")), 0o644))
	run("ansible-playbook", "--syntax-check", "-i", "head1,compute.osimages.luna,", playbook)
}

// playbooks returns the plays in Markdown files as one playbook.
func playbooks(t *testing.T, files ...string) string {
	t.Helper()
	var all strings.Builder
	for _, file := range files {
		for _, block := range transcript.Read(t, file).Blocks {
			if strings.HasPrefix(block.Code, "- hosts:") {
				all.WriteString(block.Code)
			}
		}
	}
	if strings.Count(all.String(), "- hosts:") < 3 {
		t.Errorf("%s have fewer than 3 plays: %s", files, all.String())
	}
	return all.String()
}
