// Package luna tests the structure of the source: the imports between packages, the package comments and the size of
// files and types. docs/DESIGN.md describes the structure.
package luna

import (
	"bufio"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/clustervision/luna/"

// mayImport lists, for each package, the packages of this module that the package may import. A new package must be
// added here and, with a reason, to docs/DESIGN.md.
var mayImport = map[string][]string{
	"inventory":         {"internal/authkeys", "internal/disklayout", "internal/plan"},
	"netguard":          {},
	"image":             {"internal/image/artifact", "internal/image/initrd", "internal/image/sandbox", "internal/image/source"},
	"pki":               {},
	"bmc":               {},
	"consensus":         {"netguard"},
	"swarm":             {"netguard"},
	"boot/tftp":         {"netguard"},
	"fsm":               {"internal/boothistory", "internal/plan", "inventory"},
	"internal/seeded":   {},
	"internal/lineage":  {"inventory"},
	"internal/backup":   {"inventory"},
	"internal/e94f7f4":  {"inventory"},
	"legacy":            {"internal/textfile", "inventory"},
	"internal/textfile": {},
	"dns":               {"internal/textfile", "inventory", "netguard"},
	"discovery":         {"inventory"},
	"api":               {"internal/authkeys", "internal/backup", "internal/boothistory", "internal/bootpath", "internal/e94f7f4", "internal/erasure", "internal/hardware", "internal/nodesync", "internal/oldclient", "internal/plan", "internal/render", "inventory"},
	"smallinitrd":       {"internal/image/kmod", "internal/image/squashfs", "internal/plan"},
	"boot":              {"internal/bootpath", "internal/netconf", "internal/plan", "internal/render", "internal/textfile", "inventory", "smallinitrd"},
	"boot/dhcp":         {"inventory", "boot"},
	"agent/config":      {"consensus", "inventory", "netguard"},
	"agent/disk":        {"api"},
	"agent/identity":    {"agent/disk", "consensus", "inventory", "pki"},
	"agent/mesh":        {"agent/config", "agent/disk", "agent/identity", "api", "consensus", "fsm", "inventory", "netguard", "pki"},
	"agent/checks":      {"fsm", "image", "internal/bootpath", "internal/faults", "internal/textfile", "inventory"},
	"agent/exports":     {"agent/identity", "agent/mesh", "api", "boot", "boot/dhcp", "dns", "inventory"},
	"agent/images":      {"agent/checks", "agent/config", "agent/disk", "agent/mesh", "api", "boot", "internal/boothistory", "internal/bootpath", "internal/faults", "internal/lineage", "internal/image/artifact", "internal/image/initrd", "internal/image/kmod", "internal/image/oci", "internal/image/sandbox", "internal/image/source", "internal/image/squashfs", "internal/imagecheck", "internal/plan", "inventory", "smallinitrd", "swarm"},
	"agent/power":       {"agent/mesh", "api", "bmc", "inventory"},
	"agent/redeploy":    {"agent/mesh", "agent/power", "api", "boot", "internal/boothistory", "internal/bootpath", "internal/nodesync", "inventory", "smallinitrd"},
	"agent/console":     {"agent/mesh", "agent/power", "api", "bmc", "inventory"},
	"agent/switches":    {"agent/mesh", "api", "discovery", "inventory"},
	"agent/web":         {"api", "inventory", "pki"},
	"agent/observe":     {"agent/mesh", "api", "boot", "internal/boothistory", "inventory"},
	"agent/metrics":     {"agent/mesh", "agent/observe", "agent/status", "api", "boot", "inventory"},
	"agent/nodes":       {"agent/config", "agent/identity", "agent/images", "agent/mesh", "agent/metrics", "agent/observe", "agent/power", "api", "boot", "boot/dhcp", "boot/tftp", "dns", "fsm", "internal/hardware", "internal/plan", "inventory", "netguard"},
	"diagnosis":         {"api", "boot", "fsm", "internal/boothistory", "internal/bootpath", "internal/plan", "inventory"},
	"agent/doctor":      {"agent/identity", "agent/mesh", "api", "boot", "boot/dhcp", "boot/tftp", "inventory"},
	"agent/why":         {"api", "diagnosis", "inventory"},
	"agent/status":      {"agent/mesh", "api", "boot", "consensus", "dns", "fsm", "internal/boothistory", "internal/bootpath", "internal/erasure", "internal/faults", "inventory"},
	"agent/leader":      {"agent/mesh", "agent/status", "consensus", "inventory"},
	"agent/membership":  {"agent/config", "agent/disk", "agent/identity", "agent/mesh", "agent/status", "api", "consensus", "fsm", "internal/backup", "internal/e94f7f4", "internal/erasure", "inventory", "pki"},
	"agent": {
		"agent/checks", "agent/config", "agent/console", "agent/doctor", "agent/exports", "agent/identity", "agent/images", "agent/leader", "agent/membership", "agent/mesh", "agent/metrics",
		"agent/nodes", "agent/observe", "agent/power", "agent/redeploy", "agent/status", "agent/switches", "agent/web", "agent/why", "api", "consensus", "fsm", "internal/e94f7f4", "internal/oldclient", "inventory", "netguard",
	},
	"cmd/luna":         {"agent", "cli", "consensus", "image", "internal/textfile"},
	"cmd/luna-install": {"installer", "smallinitrd"},

	"cli": {
		"api", "bmc", "cli/internal/input", "cli/internal/local", "cli/internal/peer", "cli/internal/spelling", "cli/internal/syntax12", "cli/internal/terminal", "cli/internal/view", "image", "internal/backup", "internal/image/oci",
		"internal/image/source", "internal/lineage",
		"internal/authkeys", "internal/bootpath", "internal/e94f7f4", "internal/nodesync", "internal/rollout", "internal/textfile", "inventory", "legacy", "netguard",
	},
	"cli/internal/local":    {"cli/internal/input", "internal/textfile", "inventory"},
	"cli/internal/input":    {"api", "cli/internal/spelling", "internal/textfile", "inventory"},
	"cli/internal/peer":     {"cli/internal/input", "internal/textfile", "inventory"},
	"cli/internal/spelling": {},
	"cli/internal/syntax12": {},
	"cli/internal/terminal": {},
	"cli/internal/view":     {"api", "cli/internal/syntax12", "cli/internal/terminal", "internal/bootpath", "internal/hardware", "internal/rollout", "inventory"},

	"internal/image/artifact":  {},
	"internal/image/squashfs":  {"internal/image/artifact"},
	"internal/image/sandbox":   {},
	"internal/imagecheck":      {"internal/image/kmod", "internal/netconf", "internal/plan"},
	"internal/image/source":    {"internal/image/artifact", "internal/image/sandbox", "internal/nodefiles", "internal/textfile"},
	"internal/image/oci":       {"internal/image/sandbox", "internal/textfile"},
	"internal/image/kmod":      {},
	"internal/image/initrd":    {"internal/image/artifact", "internal/image/kmod", "internal/image/sandbox"},
	"internal/image/imagetest": {"internal/image/artifact", "internal/image/initrd", "test/lab"},

	"internal/plan":               {},
	"internal/hardware":           {"internal/plan", "inventory"},
	"installer/internal/hardware": {"installer/internal/disks", "internal/plan"},
	"internal/boothistory":        {"internal/plan", "inventory"},
	"internal/render":             {"internal/plan", "internal/textfile", "inventory"},
	"internal/faults":             {"dns", "internal/bootpath", "internal/netconf", "internal/render", "internal/textfile", "inventory"},
	"internal/netconf":            {"internal/plan"},
	"internal/oldclient":          {"inventory"},
	"internal/authkeys":           {},
	"internal/nodefiles":          {"internal/authkeys", "internal/plan"},
	"internal/rollout":            {"api", "internal/nodesync", "inventory"},
	"internal/nodesync":           {"internal/authkeys", "internal/nodefiles", "internal/plan", "internal/render", "inventory"},
	"internal/bootpath":           {"internal/disklayout", "internal/plan", "internal/textfile", "inventory"},
	"installer":                   {"installer/internal/bootloader", "installer/internal/disks", "installer/internal/hardware", "installer/internal/host", "installer/internal/network", "installer/internal/root", "installer/internal/script", "installer/internal/system", "installer/internal/wait", "internal/image/artifact", "internal/image/squashfs", "internal/plan", "swarm"},
	"installer/internal/host":     {"installer/internal/bmc", "installer/internal/efi", "installer/internal/network", "installer/internal/root", "installer/internal/script", "installer/internal/system", "installer/internal/tree", "internal/plan"},
	"installer/internal/bmc":      {"installer/internal/script", "installer/internal/tree", "installer/internal/wait", "internal/plan"},
	"installer/internal/efi":      {},
	"installer/internal/network":  {"installer/internal/wait"},
	"installer/internal/root":     {"installer/internal/tree"},
	"installer/internal/script":   {"installer/internal/tree"},
	"installer/internal/system":   {"installer/internal/network", "installer/internal/tree", "internal/netconf", "internal/nodefiles", "internal/plan"},
	"installer/internal/tree":     {},
	"installer/internal/wait":     {},
	"installer/internal/nodetest": {},

	"internal/erasure":              {"internal/bootpath", "internal/plan", "inventory"},
	"internal/disklayout":           {"internal/plan", "internal/textfile"},
	"installer/internal/disks":      {"installer/internal/wait", "internal/plan"},
	"installer/internal/bootloader": {"installer/internal/disks", "installer/internal/efi", "installer/internal/tree", "internal/plan"},
}

// fences lists the packages that may import a library. A library with few importers can be replaced easily.
var fences = map[string][]string{
	"github.com/hashicorp/raft":        {"consensus", "fsm"},
	"github.com/hashicorp/raft-boltdb": {"consensus"},
	"github.com/hashicorp/memberlist":  {"consensus"},
	"github.com/tidwall/btree":         {"inventory", "dns"},
	"github.com/anacrolix/":            {"swarm"},
	"github.com/insomniacslk/dhcp":     {"boot/dhcp", "installer/internal/network"},
	"github.com/pin/tftp":              {"boot/tftp"},
	"github.com/bougou/go-ipmi":        {"bmc"},
	"github.com/stmcginnis/gofish":     {"bmc"},
	"github.com/gosnmp/gosnmp":         {"discovery"},
	"github.com/danielgtaylor/huma":    {"api"},
	"github.com/miekg/dns":             {"dns"},
	"github.com/prometheus/":           {"agent/metrics"},
	"github.com/xuri/excelize":         {"cli/internal/input"},
	"github.com/google/go-container":   {"internal/image/oci"},
	"github.com/opencontainers/":       {"internal/image/oci"},
	"go.mongodb.org/":                  {"legacy"},
	"github.com/spf13/cobra":           {"cli", "cli/internal/syntax12", "cmd/luna"},
}

const (
	maxFile     = 600 // lines
	maxFunction = 80  // lines
	maxMethods  = 25  // of a type
	maxFields   = 20  // of a struct
)

// largeTypes may have more methods or fields.
var largeTypes = map[string]string{
	"api.Client":          "one method for each request",
	"inventory.Inventory": "one method for each way to look up an object",
}

var badName = regexp.MustCompile(`(^|/)(util|utils|common|helper|helpers|misc)(/|$|\.go$)`)

// source is a Go file that is not a test.
type source struct {
	path string // relative to the root directory, with slashes
	pkg  string // directory of the file
	file *ast.File
	fset *token.FileSet
}

func sources(t *testing.T) []source {
	t.Helper()
	var all []source
	err := filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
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
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, p, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		all = append(all, source{p, path.Dir(p), f, fset})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestImports(t *testing.T) {
	for _, s := range sources(t) {
		inTest := s.pkg == "test" || strings.HasPrefix(s.pkg, "test/") || s.pkg == "agent/agenttest"
		allowed, known := mayImport[s.pkg]
		if !known && !inTest {
			t.Errorf("%s: package %s is missing in mayImport", s.path, s.pkg)
		}
		for _, i := range s.file.Imports {
			p, _ := strconv.Unquote(i.Path.Value)
			if to, ours := strings.CutPrefix(p, module); ours && !inTest && !slices.Contains(allowed, to) {
				t.Errorf("%s: %s may not import %s", s.path, s.pkg, to)
			}
			for library, users := range fences {
				if strings.HasPrefix(p, library) && !inTest && !slices.Contains(users, s.pkg) {
					t.Errorf("%s: only %[3]v may import %[2]s", s.path, p, users)
				}
			}
		}
	}
}

func TestPackageComments(t *testing.T) {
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
	for _, s := range sources(t) {
		if badName.MatchString(s.path) {
			t.Errorf("%s: use a name that describes the purpose", s.path)
		}
	}
}

// TestSizes limits the length of files and functions.
func TestSizes(t *testing.T) {
	for _, s := range sources(t) {
		if n := lines(t, s.path); n > maxFile {
			t.Errorf("%s has %d lines (limit %d)", s.path, n, maxFile)
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			if n := s.fset.Position(f.End()).Line - s.fset.Position(f.Pos()).Line + 1; n > maxFunction {
				t.Errorf("%s: %s has %d lines (limit %d)", s.path, f.Name.Name, n, maxFunction)
			}
		}
	}
}

// TestTypes limits the methods and the fields of a type. The limits do not apply to data records: structs
// without methods, and structs whose fields have JSON names.
func TestTypes(t *testing.T) {
	methods, fields := map[string]int{}, map[string]int{}
	for _, s := range sources(t) {
		if strings.HasPrefix(s.pkg, "test/") || s.pkg == "test" {
			continue
		}
		for _, d := range s.file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Recv != nil {
					methods[path.Base(s.pkg)+"."+receiver(d.Recv.List[0].Type)]++
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					if ts, ok := spec.(*ast.TypeSpec); ok {
						fields[path.Base(s.pkg)+"."+ts.Name.Name] = countFields(ts.Type)
					}
				}
			}
		}
	}
	for name, n := range methods {
		if largeTypes[name] != "" {
			continue
		}
		if n > maxMethods {
			t.Errorf("%s has %d methods (limit %d)", name, n, maxMethods)
		}
		if fields[name] > maxFields {
			t.Errorf("%s has %d fields (limit %d)", name, fields[name], maxFields)
		}
	}
}

// receiver returns the name of a receiver's type.
func receiver(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return receiver(e.X)
	case *ast.IndexExpr:
		return receiver(e.X)
	case *ast.Ident:
		return e.Name
	}
	return ""
}

// countFields returns the number of fields of a struct, or 0 for a data record.
func countFields(e ast.Expr) (n int) {
	s, ok := e.(*ast.StructType)
	if !ok {
		return 0
	}
	for _, f := range s.Fields.List {
		if f.Tag != nil && strings.Contains(f.Tag.Value, "json:") {
			return 0
		}
		n += max(1, len(f.Names))
	}
	return n
}

func lines(t *testing.T, name string) int {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	n := 0
	for sc := bufio.NewScanner(f); sc.Scan(); n++ {
	}
	return n
}
