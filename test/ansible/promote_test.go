package ansible

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// imageStep is a task for an osimage, with its expected result.
type imageStep struct {
	about    string
	options  map[string]any
	check    bool
	write    string // instead of a task of Luna: new content for a file of the tree
	changed  bool
	versions string // after the task: see statesOf
	says     string // part of the message, the warnings or the diff
	refusal  string // part of the message of a failure
}

// statesOf describes the versions in a result by their comments, the newest first.
func statesOf(t *testing.T, r result) string {
	t.Helper()
	b, err := json.Marshal(r.Object["versions"])
	must(t, err)
	var versions []api.Version
	must(t, json.Unmarshal(b, &versions))
	var words []string
	for _, v := range versions {
		if !v.Ready {
			v.State += ",not ready"
		}
		if v.PromotedGroups != "" {
			v.State += "," + v.PromotedGroups
		}
		words = append(words, v.Comment+":"+v.State)
	}
	return strings.Join(words, " ")
}

// playSteps runs the steps in one playbook, for the osimage with the name of the tree. The variable with the name in about has the
// result of a step.
func playSteps(t *testing.T, p *player, tree string, steps []imageStep) {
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
		if have := statesOf(t, r); have != s.versions {
			t.Errorf("%s: the versions are %q, want %q", s.about, have, s.versions)
		}
		if said := fmt.Sprint(r.Msg, r.Warnings, string(r.Diff)); !strings.Contains(said, s.says) {
			t.Errorf("%s: %q is missing in %s", s.about, s.says, said)
		}
	}
}

// TestPromotion verifies drafts, and the options promote and rollback_to. Two heads must hold each version.
func TestPromotion(t *testing.T) {
	s, p := newSite(t, "anspromo", 2)
	must(t, s.Mesh(t.Context()))
	h, tree := s.Heads[0], filepath.Join(s.Lab.Dir(), "compute")
	makeTree(t, tree)
	must(t, os.WriteFile(filepath.Join(tree, "release"), nil, 0o644))
	type o = map[string]any
	const a = "{{ first.object.versions[0].id }}"
	build := func(comment string) o { return o{"pack": true, "build_comment": comment} }
	playSteps(t, p, tree, []imageStep{
		{about: "check of a new image", options: o{"pack": true, "promote": "newest"}, check: true, changed: true},
		{about: "check without a build", options: o{"promote": "newest"}, check: true, changed: true, refusal: "no version to promote"},
		{write: "a"},
		{about: "first", options: build("a"), changed: true, versions: "a:promoted"},
		{about: "check of a wrong ID", options: o{"promote": "nosuch"}, check: true, refusal: "has no version 'nosuch'"},
		{about: "promoted already", options: o{"promote": "newest"}, versions: "a:promoted"},
	})
	bootNode(t, s, "g", "compute")
	lost := o{"server": "unix://" + losingSocket(t, p, h)}
	with := func(base o, name string, value any) o {
		all := maps.Clone(base)
		all[name] = value
		return all
	}
	playSteps(t, p, tree, []imageStep{
		{about: "first", versions: "a:promoted,g"},
		{write: "bb"},
		{about: "draft", options: build("b"), changed: true, versions: "b:draft a:promoted,g"},
		{about: "check", options: o{"promote": "newest"}, check: true, changed: true, says: `"promoted"`},
		{about: "same draft", options: build("b"), versions: "b:draft a:promoted,g"},
		{about: "promotion", options: o{"promote": "newest"}, changed: true, versions: "b:promoted,g a:promoted", says: `"promoted"`},
		{about: "second check", options: o{"promote": "newest"}, check: true},
		{about: "beginning of the ID", options: o{"promote": "{{ draft.object.versions[0].id[:8] }}"}, versions: "b:promoted,g a:promoted"},
		{write: "ccc"},
		{about: "build and promotion", options: with(build("c"), "promote", "newest"), changed: true, versions: "c:promoted,g b:promoted a:promoted"},
		{about: "repetition", options: with(build("c"), "promote", "newest"), versions: "c:promoted,g b:promoted a:promoted"},
		{about: "lost rollback", options: with(lost, "rollback_to", "previous"), changed: true, versions: "c:rolled-back b:promoted,g a:promoted", says: "it was made"},
		{about: "rolled back build", options: o{"pack": true, "promote": "newest"}, refusal: "has the state rolled-back"},
		{about: "newest after the rollback", options: o{"promote": "newest"}, versions: "c:rolled-back b:promoted,g a:promoted"},
		{about: "lost promotion", options: with(lost, "promote", a), changed: true, versions: "c:rolled-back b:promoted a:promoted,g", says: "it was made"},
		{write: "a"},
		{about: "earlier content", options: o{"pack": true}, changed: true, versions: "a:promoted,g c:rolled-back b:promoted"},
		{about: "wrong ID", options: o{"promote": "nosuch"}, refusal: "has no version 'nosuch'"},
		{about: "both", options: o{"promote": "newest", "rollback_to": a}, refusal: "exclude each other"},
		{write: "dddd"},
		{about: "later draft", options: build("d"), changed: true, versions: "d:draft a:promoted,g c:rolled-back b:promoted"},
		{about: "rollback with a draft", options: o{"rollback_to": "previous"}, changed: true, versions: "d:draft a:rolled-back c:rolled-back b:promoted,g"},
	})

	// No node has come up with this osimage, so each build is promoted.
	tree = filepath.Join(s.Lab.Dir(), "unused")
	makeTree(t, tree)
	playSteps(t, p, tree, []imageStep{
		{about: "first", options: build("e"), changed: true, versions: "e:promoted"},
		{write: "f"},
		{about: "second", options: build("f"), changed: true, versions: "f:promoted e:promoted"},
		{about: "earlier version", options: o{"promote": a}, changed: true, versions: "f:promoted e:promoted"},
		{about: "same build", options: build("f"), changed: true, versions: "f:promoted e:promoted"},
	})
}

// bootNode adds a group with one node, and lets the node install the osimage.
func bootNode(t *testing.T, s *site.Site, group, image string) {
	t.Helper()
	ctx, h := t.Context(), s.Heads[0]
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	node, err := s.Lab.Node(ctx, lab.NodeConfig{Name: "n1"})
	must(t, err)
	_, err = h.Luna(ctx, "group", "add", group, "osimage="+image, "BOOTIF=cluster")
	must(t, err)
	_, err = h.Luna(ctx, "node", "add", "n1", "group="+group, "setupbmc=no", "mac="+node.MAC().String())
	must(t, err)
	must(t, site.BootOnce(ctx, s.Lab, s.Bin, node))
	must(t, site.Until(ctx, time.Minute, "the heads have stored the end of the installation", func() error {
		out, err := h.Luna(ctx, "node", "show", "n1", "-o", "json")
		if err == nil && !strings.Contains(out, plan.StageSuccess) {
			return errors.New(out)
		}
		return err
	}))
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
