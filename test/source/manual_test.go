package source

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	fencedBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan    = regexp.MustCompile("`[^`]*`")
	linkTarget  = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ +(.*)`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN_ -]`)

	pictureName    = regexp.MustCompile(`(?i)\.(png|jpe?g|gif|svg|webp)$`)
	photographCall = regexp.MustCompile(`\.photograph\("([^"]+)"`)
)

// markdownFiles returns the content of all Markdown files of the repository, by their paths.
func markdownFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && (strings.HasPrefix(d.Name(), ".") || path == "dist"):
			return fs.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	})
	if err != nil || len(files) < 30 {
		t.Fatalf("%d Markdown files: %v", len(files), err)
	}
	return files
}

// links returns the targets of the relative links and pictures in a Markdown text.
func links(text string) (targets []string) {
	text = codeSpan.ReplaceAllString(fencedBlock.ReplaceAllString(text, ""), "")
	for _, m := range linkTarget.FindAllStringSubmatch(text, -1) {
		if !strings.Contains(m[1], "://") {
			targets = append(targets, m[1])
		}
	}
	return targets
}

// anchors returns the anchors of the headings in a Markdown text, by the rules of GitHub.
func anchors(text string) (all []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(fencedBlock.ReplaceAllString(text, ""), -1) {
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		if seen[anchor]++; seen[anchor] > 1 {
			anchor += "-" + strconv.Itoa(seen[anchor]-1)
		}
		all = append(all, anchor)
	}
	return all
}

// TestLinks verifies that each relative link in a Markdown file leads to a file, and each anchor to a heading.
func TestLinks(t *testing.T) {
	t.Chdir(root)
	files := markdownFiles(t)
	for file, text := range files {
		for _, link := range links(text) {
			path, anchor, _ := strings.Cut(link, "#")
			target := file
			if path != "" {
				target = filepath.Join(filepath.Dir(file), path)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: link %s: %v", file, link, err)
			} else if anchor != "" && !slices.Contains(anchors(files[target]), anchor) {
				t.Errorf("%s: link %s: %s has no such heading", file, link, target)
			}
		}
	}
}

// TestPicturesAreShownAndGenerated verifies that the pages show exactly the pictures in docs, and that test/browser makes each of them
// from real heads.
func TestPicturesAreShownAndGenerated(t *testing.T) {
	t.Chdir(root)
	const generator = "test/browser/pictures_test.go"
	source, err := os.ReadFile(generator)
	if err != nil {
		t.Fatal(err)
	}
	var generated []string
	for _, m := range photographCall.FindAllStringSubmatch(string(source), -1) {
		generated = append(generated, filepath.Join("docs/web", m[1]))
	}
	slices.Sort(generated)
	if len(generated) == 0 {
		t.Fatalf("%s makes no picture", generator)
	}
	if shown := shownPictures(t); !slices.Equal(shown, generated) {
		t.Errorf("the pages show %q, but %s makes %q", shown, generator, generated)
	}
	if stored := storedPictures(t); !slices.Equal(stored, generated) {
		t.Errorf("docs has the pictures %q, but %s makes %q", stored, generator, generated)
	}
}

// shownPictures returns the sorted paths of the pictures in all Markdown files.
func shownPictures(t *testing.T) (paths []string) {
	t.Helper()
	for file, text := range markdownFiles(t) {
		for _, link := range links(text) {
			if pictureName.MatchString(link) {
				paths = append(paths, filepath.Join(filepath.Dir(file), link))
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// storedPictures returns the sorted paths of the pictures below docs.
func storedPictures(t *testing.T) (paths []string) {
	t.Helper()
	err := filepath.WalkDir("docs", func(path string, _ fs.DirEntry, err error) error {
		if pictureName.MatchString(path) {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(paths)
	return paths
}

// TestIndexListsAllPages verifies that the list of pages is complete.
func TestIndexListsAllPages(t *testing.T) {
	t.Chdir(root)
	files := markdownFiles(t)
	listed := append(links(files["docs/index.md"]), "index.md")
	for file := range files {
		if page, ok := strings.CutPrefix(file, "docs/"); ok && !slices.Contains(listed, page) {
			t.Errorf("docs/index.md has no link to %s", page)
		}
	}
}

// TestPagesWithExamplesHaveTests verifies that a test which compares output names each page that shows some.
func TestPagesWithExamplesHaveTests(t *testing.T) {
	t.Chdir(root)
	files, _ := filepath.Glob("test/*/*_test.go") // the pattern is valid
	var tests strings.Builder
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if filepath.Dir(file) == "test/manual" || strings.Contains(string(source), "transcript.OnTerminal") {
			tests.Write(source)
		}
	}
	for file, text := range markdownFiles(t) {
		named := strings.Contains(tests.String(), strings.TrimPrefix(file, "docs/")+`"`)
		if strings.Contains(text, "```console") && !named {
			t.Errorf("no test in test/manual follows %s", file)
		}
	}
}

// TestPrintedPagesExist verifies the pages that the source names.
func TestPrintedPagesExist(t *testing.T) {
	t.Chdir(root)
	pages := markdownFiles(t)
	address := regexp.MustCompile(`docs/[\w./-]+\.md`)
	for _, s := range sources(t) {
		text, err := os.ReadFile(s.path)
		if err != nil {
			t.Fatal(err)
		}
		for _, page := range address.FindAllString(string(text), -1) {
			if pages[page] == "" {
				t.Errorf("%s names %s, which does not exist", s.path, page)
			}
		}
	}
}

// upgradePages may name the releases that have no version number.
var upgradePages = []string{"upgrade.md", "support.md", "DESIGN.md"}

// TestPagesNameNoCommits verifies that the README and the other pages speak of versions and capabilities.
func TestPagesNameNoCommits(t *testing.T) {
	t.Chdir(root)
	noProse := regexp.MustCompile(linkTarget.String() + `|luna [\d.]+\+\w+`) // links, and the build in the output of luna status
	hash := regexp.MustCompile(`\b[0-9a-f]{7}\b`)
	for file, text := range markdownFiles(t) {
		inManual := file == "README.md" || strings.HasPrefix(file, "docs/")
		if !inManual || slices.Contains(upgradePages, filepath.Base(file)) {
			continue
		}
		for _, word := range hash.FindAllString(noProse.ReplaceAllString(text, ""), -1) {
			if word != "ed25519" && strings.ContainsAny(word, "abcdef") && strings.ContainsAny(word, "0123456789") {
				t.Errorf("%s names the commit %s: name a version or a capability", file, word)
			}
		}
	}
}
