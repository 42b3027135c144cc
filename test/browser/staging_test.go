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

// TestStagedImage verifies the states of the versions of a staged osimage, and that a comment remains text.
func TestStagedImage(t *testing.T) {
	h := newHead(t, noDisk)
	h.Do(t, kit.AddGroup{Name: "gpu", OSImage: "compute", Network: "cluster"})
	h.Do(t, inventory.Apply{Mode: inventory.ModeChange, Document: inventory.Document{Luna: inventory.DocumentVersion, OSImages: inventory.Objects[inventory.OSImageSettings]{
		"compute": inventory.Given(inventory.OSImageSettings{Staged: true}, "staged"),
	}}})
	const second, third, comment = "2222222222222222", "3333333333333333", "add <b>htop</b> & tmux"
	file := inventory.Artifact{SHA256: strings.Repeat("cd", 32), Size: 137 << 20, Descriptor: []byte(`{}`)}
	for i, v := range []inventory.ImageVersion{{ID: second, Comment: comment}, {ID: third, Comment: strings.Repeat("x", 200)}} {
		v.Created, v.KernVer, v.TokenInInitrd = h.start.Add(time.Duration(i)*time.Second), "6.1.0-9-amd64", true
		v.Root, v.Kernel, v.Initrd = file, file, file
		h.Do(t, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: v})
	}
	gpu, _ := h.View().Group("gpu")
	h.Do(t, inventory.PromoteVersion{OSImage: "compute", Version: second, Except: []inventory.ID{gpu.ID}})

	b := open(t, h.link(t))
	b.wait(t, views[0].shown)
	evaluate[string](t, b, `location.hash = "#/images"`)
	b.wait(t, `document.querySelector("main h3")?.textContent === "compute (staged)"`)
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
	expect("State", "draft", "promoted: nodes of group compute boot this version", "promoted: nodes of group gpu boot this version")
	expect("Comment", strings.Repeat("x", 200), comment, "")
	if evaluate[bool](t, b, `document.querySelector("main table b") !== null`) {
		t.Error("the comment has created an element")
	}
	if evaluate[bool](t, b, `(box => box.scrollWidth > box.clientWidth)(document.querySelector("main .scroll"))`) {
		t.Error("a long comment makes the table wider than the window")
	}

	h.Do(t, inventory.PromoteVersion{OSImage: "compute", Version: third})
	b.do(t, chromedp.Reload())
	b.wait(t, `document.querySelector("main table")?.innerText.includes("compute,gpu")`)
	expect("State", "promoted: nodes of group compute,gpu boot this version", "was promoted", "was promoted")
	b.noErrors(t, "staged image")
}

// TestFailedPromotion verifies the states after a promoted version has failed, when its group boots the last good version instead.
func TestFailedPromotion(t *testing.T) {
	b := open(t, newHead(t, noDisk).link(t))
	b.wait(t, views[0].shown)
	images, err := json.Marshal([]api.OSImage{{Name: "compute", Versions: []api.Version{
		{ID: "2222222222222222", State: api.VersionReady, Heads: []string{"h1"}, Promoted: true, PromotedGroups: "gpu", FailedOn: "gpu1"},
		{ID: "1111111111111111", State: api.VersionReady, Heads: []string{"h1"}, Promoted: true, LastGood: true},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	have := evaluate[[]string](t, b, `import(new URL("views.js", document.querySelector("script[type=module]").src)).then(({panelsOf}) => {
		const [, [panel]] = panelsOf("images");
		panel.update(`+string(images)+`);
		return [...panel.section.querySelectorAll("tbody tr")].map(row => row.cells[4].textContent);
	})`, chromedp.EvalAwaitPromise)
	if want := []string{"promoted for group gpu; failed on gpu1", "the last good version"}; !slices.Equal(have, want) {
		t.Errorf("the states are %q, want %q", have, want)
	}
}
