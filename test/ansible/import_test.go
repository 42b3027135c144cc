package ansible

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestImportAndUnpack runs the options of luna_osimage that replace the tree.
func TestImportAndUnpack(t *testing.T) {
	s, p := newSite(t, "ansoci", 1)
	must(t, s.Mesh(t.Context()))
	dir := s.Lab.Dir()
	makeTree(t, dir+"/original")
	must(t, os.WriteFile(dir+"/original/lib/modules/5.14.0-362.el9.x86_64/modules.dep", nil, 0o644))
	must(t, exec.Command("tar", "-C", dir+"/original", "-cf", dir+"/tree.tar", ".").Run())
	type object = map[string]any
	osimage := func(check bool, options object) object {
		options["name"] = "compute"
		return object{"luna_osimage": options, "check_mode": check}
	}
	imported, tree := object{"source": dir + "/tree.tar", "kernopts": "quiet", "pack": true}, filepath.Join(dir, "os/compute")
	steps := []struct {
		task object
		want string
	}{
		{osimage(true, imported), makes},
		{osimage(false, imported), makes},
		{osimage(false, imported), leaves},
		{osimage(false, object{"unpack": "newest"}), leaves},
		{object{"raw": "rm -r " + tree}, makes},
		{osimage(true, object{"unpack": "newest"}), makes},
		{osimage(false, object{"unpack": "newest"}), makes},
		{object{"raw": "touch " + tree + "/local"}, makes},
		{osimage(false, object{"unpack": "newest"}), "has changes that no version"},
		{osimage(false, object{"unpack": "newest", "force": true}), makes},
		{osimage(false, object{"source": dir + "/nosuch.tar"}), "the head has no file"},
		{object{"raw": "touch " + tree + "/untested"}, makes},
		// The tree has no real kernel.
		{osimage(false, object{"pack": true, "test": true, "test_options": object{"timeout": 5}}), "has failed the check 'installation'"},
		{osimage(false, object{"source": dir + "/tree.tar", "pack": true, "test": true, "test_options": object{"group": "nosuch"}}), "nosuch"},
		{osimage(false, object{"pack": true, "test_options": object{"port": 2}}), "need test: true"},
		{osimage(false, object{"pack": true}), makes},
	}
	var tasks []object
	for _, step := range steps {
		tasks = append(tasks, step.task)
	}
	for i, r := range p.playTasks(tasks) {
		want := steps[i].want
		if fails := want != makes && want != leaves; r.Failed != fails || r.Changed != (want == makes) || fails && !strings.Contains(r.Msg, want) {
			t.Errorf("step %d: want %q, got %s", i, want, r.words())
		}
	}
	out, err := s.Heads[0].Luna(t.Context(), "osimage", "show", "compute", "-o", "yaml")
	must(t, err)
	for _, words := range []string{"source: " + dir + "/tree.tar", "kernopts: quiet", "state: promoted"} {
		if !strings.Contains(out, words) {
			t.Errorf("the osimage lacks %q:\n%s", words, out)
		}
	}
}
