// Package source tests the structure of the source: the imports between packages, the package comments and the names of
// files. docs/DESIGN.md describes the structure.
package source

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/clustervision/luna/"

// layers are the top-level folders, the lowest first. A package may import its own folder and the folders in earlier rows.
var layers = [][]string{
	{"internal"},
	{"plan", "bmc", "consensus", "swarm"},
	{"inventory"},
	{"image", "dns"},
	{"installer", "node"},
	{"fsm", "boot"},
	{"rollout"},
	{"checks"},
	{"api"},
	{"diagnosis"},
	{"agent"},
	{"cli"},
	{"cmd"},
	{"test"},
}

// fences lists the packages that may import a library. A library with few importers can be replaced easily.
var fences = map[string][]string{
	"github.com/hashicorp/raft":        {"consensus", "fsm"},
	"github.com/hashicorp/raft-boltdb": {"consensus"},
	"github.com/hashicorp/memberlist":  {"consensus"},
	"github.com/tidwall/btree":         {"inventory", "dns"},
	"github.com/anacrolix/":            {"swarm"},
	"github.com/insomniacslk/dhcp":     {"boot/dhcp", "installer/network"},
	"github.com/pin/tftp":              {"boot/tftp"},
	"github.com/bougou/go-ipmi":        {"bmc"},
	"github.com/stmcginnis/gofish":     {"bmc"},
	"github.com/gosnmp/gosnmp":         {"agent/switches/discovery"},
	"github.com/danielgtaylor/huma":    {"agent/server"},
	"github.com/google/renameio":       {"internal/atomicfile"},
	"github.com/miekg/dns":             {"dns"},
	"github.com/prometheus/":           {"agent/metrics"},
	"github.com/xuri/excelize":         {"cli/input"},
	"github.com/google/go-container":   {"image/oci"},
	"github.com/opencontainers/":       {"image/oci"},
	"github.com/hanwen/go-fuse":        {"image/sandbox"},
	"go.mongodb.org/":                  {"cli/migrate/luna12"},
	"github.com/spf13/cobra":           {"cli", "cli/syntax12", "cmd/luna"},
}

var badName = regexp.MustCompile(`(^|/)(util|utils|common|helper|helpers|misc)(/|$|\.go$)`)

// root is the directory in which the tests of this package work.
const root = "../.."

// source is a Go file that is not a test.
type source struct {
	path string // relative to the root directory, with slashes
	pkg  string // directory of the file
	file *ast.File
}

func sources(t *testing.T) []source {
	t.Helper()
	all, err := parsedSources()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var parsedSources = sync.OnceValues(func() (all []source, err error) {
	err = filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		p = filepath.ToSlash(p)
		if d.IsDir() {
			if p != "." && (strings.HasPrefix(d.Name(), ".") || slices.Contains([]string{"testdata", "bin", "nowebrtc"}, d.Name())) {
				return filepath.SkipDir
			}
			if _, err := os.Stat(filepath.Join(p, "go.mod")); err == nil && p != "." {
				return filepath.SkipDir // a separate module, which replaces a library
			}
			return nil
		}
		if !strings.HasSuffix(p, ".go") || strings.HasSuffix(p, "_test.go") {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), p, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		all = append(all, source{p, path.Dir(p), f})
		return nil
	})
	return all, err
})

func folderOf(pkg string) string {
	folder, _, _ := strings.Cut(pkg, "/")
	return folder
}

func layerOf(pkg string) int {
	return slices.IndexFunc(layers, func(row []string) bool { return slices.Contains(row, folderOf(pkg)) })
}

func TestImports(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if layerOf(s.pkg) < 0 {
			t.Errorf("%s: the folder is in no layer", s.path)
		}
		for _, i := range s.file.Imports {
			p, _ := strconv.Unquote(i.Path.Value)
			to, isOurs := strings.CutPrefix(p, module)
			if isOurs && folderOf(to) != folderOf(s.pkg) && layerOf(to) >= layerOf(s.pkg) {
				t.Errorf("%s imports %s, which is not in a lower layer", s.path, to)
			}
			for library, users := range fences {
				if strings.HasPrefix(p, library) && folderOf(s.pkg) != "test" && !slices.Contains(users, s.pkg) {
					t.Errorf("%s: only %[3]v may import %[2]s", s.path, p, users)
				}
			}
		}
	}
}

// Every node downloads the installer at every boot, and the plan tells it all that it needs.
func TestInstallerHasNoInventory(t *testing.T) {
	t.Chdir(root)
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "./cmd/luna-install").Output()
	if err != nil || slices.Contains(strings.Fields(string(out)), module+"inventory") {
		t.Errorf("luna-install must not depend on package inventory (%v)", err)
	}
}

func TestDesignNamesEachPackage(t *testing.T) {
	t.Chdir(root)
	_, section, _ := strings.Cut(markdownFiles(t)["docs/DESIGN.md"], "## Packages")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, s := range sources(t) {
		row := fmt.Sprintf("| %d | `%s` |", layerOf(s.pkg)+1, folderOf(s.pkg))
		isNamed := strings.Contains(section, row) && strings.Contains(section, "`"+path.Base(s.pkg)+"`")
		if !isNamed && folderOf(s.pkg) != "test" {
			t.Fatalf("docs/DESIGN.md must name %s, and have the row %s", s.pkg, row)
		}
	}
}

func TestPackageComments(t *testing.T) {
	t.Chdir(root)
	docs := map[string]int{}
	for _, s := range sources(t) {
		if s.file.Doc != nil {
			docs[s.pkg]++
		} else if _, ok := docs[s.pkg]; !ok {
			docs[s.pkg] = 0
		}
	}
	for pkg, n := range docs {
		if n != 1 {
			t.Errorf("%s has %d package comments, want one", pkg, n)
		}
	}
}

func TestFileNames(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if badName.MatchString(s.path) {
			t.Errorf("%s: use a name that describes the purpose", s.path)
		}
	}
}
