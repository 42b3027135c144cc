package ansible

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/site"
)

// stagedStep is a task for a staged osimage, with its expected result.
type stagedStep struct {
	about    string
	options  map[string]any
	check    bool
	write    string // instead of a task of Luna: new content for a file of the tree
	changed  bool
	versions string // after the task: see stagesOf
	says     string // part of the message, the warnings or the diff
	refusal  string // part of the message of a failure
}

// stagesOf describes the versions in a result by their comments, the newest first.
func stagesOf(t *testing.T, r result) string {
	t.Helper()
	b, err := json.Marshal(r.Object["versions"])
	must(t, err)
	var versions []api.Version
	must(t, json.Unmarshal(b, &versions))
	var words []string
	for _, v := range versions {
		if v.Draft {
			v.State += ",draft"
		}
		if v.PromotedGroups != "" {
			v.State += "," + v.PromotedGroups
		}
		words = append(words, v.Comment+":"+v.State)
	}
	return strings.Join(words, " ")
}

// playStaged runs the steps in one playbook, for the osimage with the name of the tree. The variable with the name in about has the
// result of a step.
func playStaged(t *testing.T, p *player, tree string, steps []stagedStep) {
	t.Helper()
	var tasks []map[string]any
	for _, s := range steps {
		options := map[string]any{"name": filepath.Base(tree), "path": tree, "copy_boot": true}
		maps.Copy(options, s.options)
		task := map[string]any{"luna_osimage": options, "check_mode": s.check, "register": strings.ReplaceAll(s.about, " ", "_")}
		if s.write != "" {
			task = map[string]any{"command": map[string]any{"argv": []string{"sh", "-c", `echo "$0" >"$1" && touch -d @1000000000 "$1"`, s.write, filepath.Join(tree, "release")}}}
		}
		tasks = append(tasks, task)
	}
	for i, r := range p.playTasks(tasks, "--diff") {
		s := steps[i]
		if r.Failed != (s.refusal != "") || !strings.Contains(r.Msg, s.refusal) || r.Changed != (s.changed || s.write != "") {
			t.Errorf("%s: %s, want changed %t and the refusal %q", s.about, r.words(), s.changed, s.refusal)
		}
		if have := stagesOf(t, r); have != s.versions {
			t.Errorf("%s: the versions are %q, want %q", s.about, have, s.versions)
		}
		if said := fmt.Sprint(r.Msg, r.Warnings, string(r.Diff)); !strings.Contains(said, s.says) {
			t.Errorf("%s: %q is missing in %s", s.about, s.says, said)
		}
	}
}

// TestStaging verifies the option promote, and the builds and rollbacks of a staged osimage. Two heads must hold each version.
func TestStaging(t *testing.T) {
	s, p := newSite(t, "ansstage", 2)
	must(t, s.Mesh(t.Context()))
	h, tree := s.Heads[0], filepath.Join(s.Lab.Dir(), "staged")
	makeTree(t, tree)
	must(t, os.WriteFile(filepath.Join(tree, "release"), nil, 0o644))
	type o = map[string]any
	const a = "{{ first.object.versions[0].id }}"
	playStaged(t, p, tree, []stagedStep{
		{about: "check of a new image", options: o{"staged": true, "pack": true, "promote": "newest"}, check: true, changed: true},
		{about: "check without a build", options: o{"staged": true, "promote": "newest"}, check: true, changed: true, refusal: "no version to promote"},
		{write: "a"},
		{about: "first", options: o{"pack": true, "build_comment": "a"}, changed: true, versions: "a:boots"},
		{write: "bb"},
		{about: "not staged", options: o{"pack": true, "promote": "newest"}, refusal: "set staged: true"},
		{about: "check of staging", options: o{"staged": true, "promote": a}, check: true, changed: true, says: "would be promoted"},
		{about: "check of a wrong ID", options: o{"staged": true, "promote": "nosuch"}, check: true, changed: true, refusal: "has no version 'nosuch'"},
		{about: "staging", options: o{"staged": true, "promote": "newest"}, changed: true, versions: "a:boots"},
	})
	_, err := h.Luna(t.Context(), "network", "add", "cluster", "network=10.30.0.0/16")
	must(t, err)
	_, err = h.Luna(t.Context(), "group", "add", "g", "osimage=staged", "BOOTIF=cluster")
	must(t, err)
	lost := o{"server": "unix://" + losingSocket(t, p, h)}
	with := func(base o, name string, value any) o {
		all := maps.Clone(base)
		all[name] = value
		return all
	}
	build := func(comment string) o { return o{"pack": true, "build_comment": comment} }
	playStaged(t, p, tree, []stagedStep{
		{about: "first", versions: "a:boots,g"},
		{about: "draft", options: build("b"), changed: true, versions: "b:ready,draft a:boots,g"},
		{about: "check", options: o{"promote": "newest"}, check: true, changed: true, says: `"promoted"`},
		{about: "same draft", options: build("b"), versions: "b:ready,draft a:boots,g"},
		{about: "promotion", options: o{"promote": "newest"}, changed: true, versions: "b:boots,g a:ready", says: `"promoted"`},
		{about: "second check", options: o{"promote": "newest"}, check: true},
		{about: "beginning of the ID", options: o{"promote": "{{ draft.object.versions[0].id[:8] }}"}, versions: "b:boots,g a:ready"},
		{write: "ccc"},
		{about: "build and promotion", options: with(build("c"), "promote", "newest"), changed: true, versions: "c:boots,g b:ready a:ready"},
		{about: "repetition", options: with(build("c"), "promote", "newest"), versions: "c:boots,g b:ready a:ready"},
		{about: "lost rollback", options: with(lost, "rollback_to", "previous"), changed: true, versions: "c:withdrawn b:boots,g a:ready", says: "it was made"},
		{about: "withdrawn build", options: o{"pack": true, "promote": "newest"}, refusal: "is rolled back"},
		{about: "newest after the rollback", options: o{"promote": "newest"}, versions: "c:withdrawn b:boots,g a:ready"},
		{about: "lost promotion", options: with(lost, "promote", a), changed: true, versions: "c:withdrawn b:ready,draft a:boots,g", says: "it was made"},
		{write: "a"},
		{about: "earlier content", options: o{"pack": true}, changed: true, versions: "a:boots,g b:ready"},
		{about: "wrong ID", options: o{"promote": "nosuch"}, refusal: "has no version 'nosuch'"},
		{about: "both", options: o{"promote": "newest", "rollback_to": a}, refusal: "exclude each other"},
	})

	// The target of this rollback is older than the staging, so the rollback must promote it.
	tree = filepath.Join(s.Lab.Dir(), "late")
	makeTree(t, tree)
	playStaged(t, p, tree, []stagedStep{
		{about: "first", options: build("d"), changed: true, versions: "d:boots"},
		{write: "e"},
		{about: "second", options: build("e"), changed: true, versions: "e:boots d:ready"},
		{about: "staging", options: o{"staged": true}, changed: true, versions: "e:boots d:ready"},
		{about: "promoting rollback", options: with(lost, "rollback_to", "previous"), changed: true, versions: "e:withdrawn d:boots", says: "it was made"},
	})
}

// losingSocket passes all requests to a head, and loses the answers to promotions and rollbacks. The repetition of such a request
// must name its version, because a build of another administrator can come between the two.
func losingSocket(t *testing.T, p *player, h *site.Head) string {
	agent := throughSocket(h)
	lost := make(chan struct{}, 1)
	return serveSocket(t, filepath.Join(p.dir, "losing.sock"), func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		if !slices.Contains([]string{"promote", "rollback"}, filepath.Base(r.URL.Path)) {
			pass(t, agent, w, r, true)
			return
		}
		if !query.Has("dry_run") {
			pass(t, agent, w, r, false)
			lost <- struct{}{}
			panic(http.ErrAbortHandler)
		}
		select {
		case <-lost:
			if id := query.Get("version") + query.Get("to"); len(id) != 16 {
				t.Errorf("the repetition names no version: %s", r.URL)
			}
		default:
		}
		pass(t, agent, w, r, true)
	})
}
