package browser

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/clustervision/luna/internal/transcript"
)

// TestManualSite builds the site of the manual, and searches the site with and without a server.
func TestManualSite(t *testing.T) {
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "make", "-C", "../..", "docs", "SITE="+dir).CombinedOutput(); err != nil {
		t.Fatalf("make docs: %v\n%s", err, out)
	}
	files := readSite(t, os.DirFS(dir))
	checkSiteLinks(t, files)
	if moved := files["docs/switches.html"]; !strings.Contains(moved, `content="0; url=discovery.html"`) {
		t.Errorf("a moved page has no redirect: %q", moved)
	}
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	b := open(t, "about:blank")
	for _, base := range []string{"file://" + dir, server.URL} {
		b.do(t, chromedp.Navigate(base+"/docs/discovery.html"))
		b.wait(t, `document.querySelector(".block button")`)
		checkSearch(t, b, base)
		checkCopyButton(t, b)
		if next := evaluate[string](t, b, `document.querySelector("a[rel=next]").href`); next != base+"/docs/power.html" {
			t.Errorf("the next page is %s", next)
		}
		b.do(t, chromedp.Navigate(base+"/docs/upgrade.html"))
		b.wait(t, `document.querySelector("article li pre") && document.querySelector("article table")`)
		b.noErrors(t, base)
	}
}

// checkSearch verifies that the usual words of administrators lead to the right page first.
func checkSearch(t *testing.T, b *tab, base string) {
	for words, page := range map[string]string{
		"stateless":         "disks.html",
		"stateful":          "disks.html",
		"high availability": "heads.html",
		"rolling update":    "images.html",
		"IPoIB":             "gpus.html",
		"NVIDIA driver":     "gpus.html",
		"Lustre":            "gpus.html",
		"replace a node":    "nodes.html#replace-a-node",
		"change the subnet": "addresses.html",
		"memtest":           "netboot.html",
	} {
		first := evaluate[string](t, b, `query.value = "`+words+`";
			query.dispatchEvent(new Event("input"));
			document.querySelector("#results:not([hidden]) a")?.href ?? ""`)
		if !strings.HasPrefix(first, base+"/docs/"+page) {
			t.Errorf("the first result for %q is %q, want %s", words, first, page)
		}
	}
}

// checkCopyButton verifies that a reader copies what the tests run: commands and here-documents, without prompts and output.
func checkCopyButton(t *testing.T, b *tab) {
	copied := evaluate[string](t, b, `navigator.clipboard.writeText = async text => { window.copied = text };
		document.querySelector(".block button").click();
		window.copied`)
	if want := transcript.Read(t, "../../docs/discovery.md").Blocks[0].Code; copied+"\n" != want {
		t.Errorf("the button copies %q, want %q", copied, want)
	}
}

// readSite returns the content of all files by their paths.
func readSite(t *testing.T, site fs.FS) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(site, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(site, name)
		files[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// checkSiteLinks verifies that the site has each linked file and anchor. Only a hyperlink may lead to another host.
func checkSiteLinks(t *testing.T, files map[string]string) {
	reference := regexp.MustCompile(`<(\w+) [^>]*(?:href|src)="([^"]*)"`)
	for name, content := range files {
		if path.Ext(name) != ".html" {
			continue
		}
		for _, m := range reference.FindAllStringSubmatch(content, -1) {
			link := m[2]
			if link == "data:," || m[1] == "a" && strings.Contains(link, "://") {
				continue
			}
			file, anchor, _ := strings.Cut(link, "#")
			if file == "" {
				file = path.Base(name)
			}
			target, exists := files[path.Join(path.Dir(name), file)]
			if !exists || anchor != "" && !strings.Contains(target, `id="`+anchor+`"`) {
				t.Errorf("%s: the site lacks %s", name, link)
			}
		}
	}
}
