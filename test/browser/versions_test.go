package browser

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestVersions verifies the states of the versions of an osimage, and that a comment remains text.
func TestVersions(t *testing.T) {
	h := newHead(t, noDisk)
	h.Do(t, kit.AddGroup{Name: "gpu", OSImage: "compute", Network: "cluster"})
	const second, third, comment = "2222222222222222", "3333333333333333", "add <b>htop</b> & tmux"
	file := inventory.Artifact{SHA256: strings.Repeat("cd", 32), Size: 137 << 20, Descriptor: []byte(`{}`)}
	for i, v := range []inventory.ImageVersion{{ID: second, Comment: comment}, {ID: third, Comment: strings.Repeat("x", 200)}} {
		v.Created, v.KernVer, v.TokenInInitrd = h.start.Add(time.Duration(i)*time.Second), "6.1.0-9-amd64", true
		v.Root, v.Kernel, v.Initrd = file, file, file
		h.Do(t, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: v})
	}
	h.Do(t, inventory.PromoteVersion{OSImage: "compute", Version: second})

	b := open(t, h.link(t))
	b.wait(t, views[0].shown)
	evaluate[string](t, b, `location.hash = "#/images"`)
	b.wait(t, `document.querySelector("main h3")?.textContent === "compute"`)
	expect := func(heading string, want ...string) {
		t.Helper()
		have := evaluate[[]string](t, b, `(() => {
			const table = document.querySelector("main table"), at = [...table.rows[0].cells].findIndex(c => c.textContent === "`+heading+`");
			return [...table.tBodies[0].rows].map(row => row.cells[at].textContent);
		})()`)
		if !slices.Equal(have, want) {
			t.Errorf("the column %s has %q, want %q", heading, have, want)
		}
	}
	expect("State", "draft", "promoted; nodes of group compute,gpu boot it", "promoted")
	expect("Comment", strings.Repeat("x", 200), comment, "")
	if evaluate[bool](t, b, `document.querySelector("main table b") !== null`) {
		t.Error("the comment has created an element")
	}
	if evaluate[bool](t, b, `(box => box.scrollWidth > box.clientWidth)(document.querySelector("main .scroll"))`) {
		t.Error("a long comment makes the table wider than the window")
	}

	h.Do(t, inventory.RollBack{OSImage: "compute", Versions: []string{second}})
	h.Do(t, inventory.Apply{Mode: inventory.ModeChange, Document: inventory.Document{Luna: inventory.DocumentVersion, Groups: inventory.Objects[inventory.GroupSpec]{
		"gpu": inventory.Given(inventory.GroupSpec{Version: new(third)}, "version"),
	}}})
	b.do(t, chromedp.Reload())
	b.wait(t, `document.querySelector("main table")?.innerText.includes("rolled back")`)
	expect("State", "pinned", "rolled back", "promoted; nodes of group compute,gpu boot it")
	expect("Pinned by", "group gpu", "", "")
	b.noErrors(t, "versions")
}

// TestFailedVersion verifies the rows of a failed draft, of a failed version that a group still boots, and of a version with too few copies.
func TestFailedVersion(t *testing.T) {
	b := open(t, newHead(t, noDisk).link(t))
	b.wait(t, views[0].shown)
	heads := []string{"h1"}
	images, err := json.Marshal([]api.OSImage{{Name: "compute", Versions: []api.Version{
		{ID: "3333333333333333", State: api.VersionDraft, Heads: heads, Author: "ann", BuiltBy: "h1"},
		{ID: "2222222222222222", State: api.VersionFailed, Ready: true, Heads: heads, Author: "bob", FailedOn: "n1", Running: "n1", Outdated: "n1"},
		{ID: "1111111111111111", State: api.VersionFailed, Ready: true, Heads: heads, BuiltBy: "h1", PromotedGroups: "gpu", FailedOn: "gpu1", Running: "gpu[1-2]"},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	have := evaluate[[]string](t, b, `import(new URL("views.js", document.querySelector("script[type=module]").src)).then(({panelsOf}) => {
		const [, [panel]] = panelsOf("images");
		panel.update(`+string(images)+`);
		const rows = [...panel.section.querySelectorAll("tr")].map(row => [...row.cells].map(cell => cell.textContent));
		return rows.slice(1).map(row => ["Author", "State", "Runs on"].map(heading => row[rows[0].indexOf(heading)]).join("|"));
	})`, chromedp.EvalAwaitPromise)
	want := []string{"ann|draft; not on enough heads yet|", "bob|failed on n1|n1; outdated: n1", "h1|failed on gpu1; nodes of group gpu boot it|gpu[1-2]"}
	if !slices.Equal(have, want) {
		t.Errorf("the rows are %q, want %q", have, want)
	}
}
