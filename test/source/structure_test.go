// Package source tests the structure of the source: the imports between packages, the package comments and the names of
// files. docs/DESIGN.md describes the structure.
package source

import (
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
	"sync"
	"testing"
)

const module = "github.com/clustervision/luna/"

// mayImport lists, for each package, the packages of this module that the package may import. A new package must be
// added here and, with a reason, to docs/DESIGN.md.
var mayImport = map[string][]string{
	"inventory":           {"inventory/hostlist", "plan/authkeys", "plan/disklayout", "plan"},
	"netguard":            {},
	"pki":                 {},
	"bmc":                 {},
	"consensus":           {"netguard"},
	"swarm":               {"netguard"},
	"boot/tftp":           {"netguard"},
	"fsm":                 {"plan/problem", "node/history", "plan", "internal/textfile", "inventory"},
	"internal/golden":     {},
	"internal/isolated":   {},
	"internal/seeded":     {"internal/soak"},
	"internal/soak":       {},
	"internal/transcript": {},
	"image/origin":        {"inventory"},
	"inventory/backup":    {"inventory"},
	"inventory/e94f7f4":   {"inventory"},
	"legacy":              {"internal/textfile", "inventory", "plan"},
	"internal/textfile":   {},
	"dns":                 {"internal/textfile", "inventory", "netguard"},
	"discovery":           {"inventory"},
	"api":                 {"node/maintenance", "rollout/targets", "inventory/hostlist", "node/present", "checks/addresses", "rollout/outdated", "plan/authkeys", "inventory/backup", "node/history", "boot/method", "inventory/e94f7f4", "checks/erasure", "agent/redact", "node/hardware", "node/filesync", "plan", "node/templates", "rollout/canary", "node/state", "inventory"},
	"smallinitrd":         {"internal/sendfile", "image/microcode", "image/kmod", "image/squashfs", "plan"},
	"boot":                {"image/imagecheck", "node/present", "internal/sendfile", "image/microcode", "boot/method", "plan/netconf", "plan", "node/templates", "internal/textfile", "node/history", "node/state", "boot/racks", "inventory", "smallinitrd"},
	"boot/dhcp":           {"internal/rawip", "inventory", "boot"},
	"agent/config":        {"consensus", "inventory", "netguard"},
	"agent/disk":          {"api"},
	"agent/identity":      {"agent/disk", "consensus", "inventory", "pki"},
	"agent/mesh":          {"agent/config", "agent/disk", "agent/identity", "api", "consensus", "fsm", "inventory", "netguard", "pki", "node/state"},
	"agent/checks":        {"fsm", "image/imagecheck", "checks/settings", "internal/textfile", "inventory", "image/initrd", "image/source"},
	"agent/exports":       {"agent/identity", "agent/mesh", "api", "boot", "boot/dhcp", "dns", "inventory"},
	"agent/images":        {"rollout/targets", "rollout/canary", "agent/boottest", "plan/uefica", "agent/checks", "agent/config", "agent/disk", "agent/mesh", "api", "boot", "dns", "node/history", "boot/method", "checks/erasure", "checks/settings", "image/origin", "image/artifact", "image/initrd", "image/inputs", "image/kmod", "image/oci", "image/pkglist", "image/sandbox", "image/source", "image/squashfs", "image/imagecheck", "plan", "boot/racks", "inventory", "smallinitrd", "swarm"},
	"agent/power":         {"node/maintenance", "node/present", "agent/mesh", "api", "bmc", "node/state", "inventory"},
	"agent/redeploy":      {"checks/erasure", "agent/mesh", "agent/power", "api", "boot", "node/history", "boot/method", "node/filesync", "rollout/canary", "node/state", "inventory"},
	"agent/console":       {"agent/mesh", "agent/power", "api", "bmc", "inventory"},
	"agent/switches":      {"agent/mesh", "api", "discovery", "inventory"},
	"agent/web":           {"api", "inventory", "pki"},
	"agent/observe":       {"agent/mesh", "api", "boot", "node/history", "inventory"},
	"agent/metrics":       {"plan", "agent/mesh", "agent/observe", "agent/status", "api", "boot", "inventory"},
	"agent/bootserver":    {"agent/config", "agent/identity", "agent/images", "agent/mesh", "agent/metrics", "agent/observe", "agent/power", "api", "boot", "boot/dhcp", "boot/tftp", "dns", "fsm", "node/hardware", "plan", "rollout/outdated", "node/state", "inventory", "netguard"},
	"diagnosis":           {"node/present", "checks/erasure", "rollout/canary", "api", "boot", "fsm", "node/history", "boot/method", "plan", "rollout/outdated", "node/state", "rollout/reach", "checks/addresses", "boot/racks", "inventory"},
	"rollout/reach":       {"boot", "node/history", "node/state", "node/templates", "inventory"},
	"agent/doctor":        {"agent/identity", "agent/mesh", "api", "boot", "boot/dhcp", "boot/tftp", "dns", "internal/rawip", "checks/settings", "inventory"},
	"agent/why":           {"api", "diagnosis", "inventory", "node/state"},
	"agent/status":        {"node/maintenance", "checks/addresses", "rollout/canary", "rollout/outdated", "agent/mesh", "api", "boot", "consensus", "dns", "fsm", "node/history", "boot/method", "checks/erasure", "checks/settings", "node/state", "inventory"},
	"agent/leader":        {"agent/mesh", "agent/status", "consensus", "inventory"},
	"agent/membership":    {"checks/settings", "agent/config", "agent/disk", "agent/identity", "agent/mesh", "agent/status", "api", "consensus", "fsm", "inventory/backup", "inventory/e94f7f4", "checks/erasure", "inventory", "pki"},
	"agent": {
		"agent/checks", "agent/config", "agent/console", "agent/doctor", "agent/exports", "agent/identity", "agent/images", "agent/boottest", "agent/leader", "agent/membership", "agent/mesh", "agent/metrics",
		"agent/bootserver", "agent/observe", "agent/power", "agent/redeploy", "agent/status", "agent/switches", "agent/web", "agent/why", "api", "consensus", "fsm", "agent/hostlog", "inventory", "netguard", "node/state",
	},
	"agent/boottest": {
		"agent/config", "agent/mesh", "api", "diagnosis", "inventory/backup", "image/qemu", "plan", "node/history",
		"rollout/outdated", "node/filesync", "boot/method", "node/templates", "inventory", "node/state",
	},
	"cmd/luna":         {"agent", "cli", "cmd/luna/internal/firstgc", "consensus", "internal/textfile", "agent/config", "image/sandbox", "inventory"},
	"cmd/luna-install": {"installer", "plan", "smallinitrd"},

	"cmd/luna/internal/firstgc": {},

	"cli": {
		"node/maintenance",
		"api", "bmc", "cli/input", "cli/local", "cli/migrate", "cli/slurm", "cli/spelling", "cli/syntax12", "cli/terminal", "cli/view", "inventory/backup", "image/oci",
		"image/source", "image/origin", "node/hardware",
		"inventory/hostlist", "plan/authkeys", "boot/method", "node/state", "node/filesync", "cli/rollout", "agent/hostlog", "internal/textfile", "inventory", "legacy", "netguard", "image/initrd", "image/sandbox",
	},
	"cli/local":    {"plan", "cli/input", "internal/textfile", "inventory"},
	"cli/input":    {"api", "cli/spelling", "internal/textfile", "inventory"},
	"cli/migrate":  {"cli/input", "plan/bootfiles", "plan/disklayout", "internal/textfile", "inventory", "plan"},
	"cli/slurm":    {"node/maintenance", "api", "cli/rollout", "cli/terminal", "inventory", "node/state"},
	"cli/spelling": {},
	"cli/syntax12": {},
	"cli/terminal": {},
	"cli/view":     {"api", "cli/syntax12", "cli/terminal", "boot/method", "node/hardware", "cli/rollout", "inventory", "node/state", "node/filesync"},

	"image/artifact":   {},
	"image/squashfs":   {"image/artifact"},
	"image/sandbox":    {},
	"image/pkglist":    {"image/sandbox"},
	"image/imagecheck": {"image/kmod", "image/oci", "plan/bootfiles", "plan/netconf", "plan"},
	"image/source":     {"image/artifact", "image/sandbox", "plan/nodefiles", "internal/textfile"},
	"image/oci":        {"image/sandbox", "internal/textfile"},
	"image/qemu":       {},
	"image/kmod":       {},
	"image/inputs":     {"image/artifact"},
	"image/initrd":     {"image/artifact", "image/inputs", "image/kmod", "image/sandbox"},
	"test/imagetest":   {"image/artifact", "image/initrd", "test/lab"},

	"plan/bootfiles":     {},
	"plan":               {},
	"plan/problem":       {},
	"internal/sendfile":  {},
	"image/microcode":    {"internal/sendfile"},
	"internal/rawip":     {},
	"plan/uefica":        {},
	"node/hardware":      {"node/present", "plan/uefica", "plan", "inventory"},
	"installer/hardware": {"plan/netconf", "installer/disks", "plan", "image/microcode"},
	"node/state":         {"node/present", "plan", "node/history", "inventory"},
	"rollout/outdated":   {"node/history", "boot", "node/state", "node/templates", "inventory"},
	"rollout/canary":     {"node/present", "rollout/outdated", "rollout/reach", "node/history", "node/state", "node/filesync", "inventory", "plan"},
	"node/maintenance":   {"inventory"},
	"rollout/targets":    {"rollout/canary", "inventory"},
	"checks/addresses":   {"checks/erasure", "boot", "inventory"},
	"node/history":       {"plan", "inventory"},
	"node/templates":     {"dns", "plan", "internal/textfile", "inventory"},
	"checks/settings":    {"image/imagecheck", "boot", "boot/dhcp", "dns", "boot/method", "plan", "plan/netconf", "node/templates", "internal/textfile", "inventory"},
	"plan/netconf":       {"plan"},
	"node/present":       {"inventory", "plan"},
	"agent/redact":       {"inventory"},
	"agent/hostlog":      {},
	"plan/authkeys":      {},
	"inventory/hostlist": {},
	"plan/nodefiles":     {"plan/bootfiles", "plan/authkeys", "plan"},
	"cli/rollout":        {"node/maintenance", "rollout/outdated", "api", "node/filesync", "rollout/canary", "node/state", "inventory", "image/microcode", "plan"},
	"node/filesync":      {"plan/netconf", "plan/bootfiles", "plan/authkeys", "plan/nodefiles", "plan", "node/templates", "inventory"},
	"boot/method":        {"node/present", "plan/disklayout", "plan", "internal/textfile", "inventory"},
	"installer":          {"installer/bootloader", "installer/disks", "installer/efi", "installer/hardware", "installer/host", "installer/network", "installer/root", "installer/script", "installer/system", "installer/wait", "image/artifact", "image/squashfs", "plan", "swarm", "image/microcode", "smallinitrd"},
	"installer/host":     {"installer/bmc", "installer/efi", "installer/network", "installer/root", "installer/script", "installer/system", "installer/tree", "plan"},
	"installer/bmc":      {"installer/script", "installer/tree", "installer/wait", "plan"},
	"installer/efi":      {"plan/uefica"},
	"installer/network":  {"installer/wait"},
	"installer/root":     {"plan/bootfiles", "installer/tree"},
	"installer/script":   {"installer/tree"},
	"installer/system":   {"installer/network", "installer/tree", "plan/netconf", "plan/nodefiles", "plan"},
	"installer/tree":     {"plan/netconf"},
	"installer/wait":     {},
	"installer/nodetest": {},

	"boot/racks":           {"boot/method", "plan", "inventory"},
	"checks/erasure":       {"boot", "boot/method", "plan", "inventory"},
	"plan/disklayout":      {"plan", "internal/textfile"},
	"installer/disks":      {"plan/bootfiles", "installer/wait", "plan"},
	"installer/bootloader": {"plan/bootfiles", "installer/disks", "installer/efi", "installer/tree", "plan"},
}

// forAll lists the packages that every package may import. They import only each other.
var forAll = []string{"plan/problem", "internal/bounded", "internal/buildversion", "plan/kernopts", "internal/lazyregexp", "internal/plural", "internal/finding", "internal/released"}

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
	"github.com/gosnmp/gosnmp":         {"discovery"},
	"github.com/danielgtaylor/huma":    {"api"},
	"github.com/miekg/dns":             {"dns"},
	"github.com/prometheus/":           {"agent/metrics"},
	"github.com/xuri/excelize":         {"cli/input"},
	"github.com/google/go-container":   {"image/oci"},
	"github.com/opencontainers/":       {"image/oci"},
	"github.com/hanwen/go-fuse":        {"image/sandbox"},
	"go.mongodb.org/":                  {"legacy"},
	"github.com/spf13/cobra":           {"cli", "cli/syntax12", "cmd/luna"},
}

var badName = regexp.MustCompile(`(^|/)(util|utils|common|helper|helpers|misc)(/|$|\.go$)`)

// TestMain runs the tests in the root directory of the repository.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		panic(err)
	}
	m.Run()
}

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

func TestImports(t *testing.T) {
	for _, s := range sources(t) {
		inTest := s.pkg == "test" || strings.HasPrefix(s.pkg, "test/") || s.pkg == "agent/agenttest"
		allowed, known := mayImport[s.pkg]
		if !known && !inTest && !slices.Contains(forAll, s.pkg) {
			t.Errorf("%s: package %s is missing in mayImport", s.path, s.pkg)
		}
		for _, i := range s.file.Imports {
			p, _ := strconv.Unquote(i.Path.Value)
			if to, ours := strings.CutPrefix(p, module); ours && !inTest && !slices.Contains(allowed, to) && !slices.Contains(forAll, to) {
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

// layers are the folders of internal/, the lowest first.
var layers = []string{"text", "install", "image", "settings", "node", "formats"}

// forTests are the packages of internal/ that only tests import. They belong to no layer.
var forTests = []string{"internal/golden", "internal/isolated", "internal/seeded", "internal/soak", "internal/transcript"}

// TestDesignListsPackagesByLayer verifies that the table in docs/DESIGN.md has each package, and that no package imports a later layer.
func TestDesignListsPackagesByLayer(t *testing.T) {
	_, table, _ := strings.Cut(markdownFiles(t)["docs/DESIGN.md"], "| layer | package | purpose |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	listed, layer := map[string]int{}, 0
	for row := range strings.Lines(table) {
		cells := strings.Split(row, "|")
		if cells[1] != " " {
			layer++
		}
		listed[strings.TrimSpace(cells[2])] = layer
	}
	layerOf := func(pkg string) int { return max(listed[pkg], listed[path.Dir(pkg)+"/…"]) }
	for pkg, imports := range mayImport {
		if slices.Contains(forTests, pkg) || pkg == "test/imagetest" {
			continue
		}
		if layerOf(pkg) == 0 {
			t.Errorf("the table lacks %s", pkg)
		}
		for _, to := range imports {
			if layerOf(to) > layerOf(pkg) {
				t.Errorf("%s imports %s from a later layer", pkg, to)
			}
		}
	}
}

func TestLayers(t *testing.T) {
	layerOf := func(pkg string) int {
		return slices.IndexFunc(layers, func(layer string) bool { return strings.HasPrefix(pkg, "internal/"+layer+"/") })
	}
	for pkg, imports := range mayImport {
		if !strings.HasPrefix(pkg, "internal/") || slices.Contains(forTests, pkg) {
			continue
		}
		if layerOf(pkg) < 0 {
			t.Errorf("%s is in none of the folders %v", pkg, layers)
		}
		for _, to := range imports {
			if layerOf(to) > layerOf(pkg) || to == "inventory" && layerOf(pkg) < slices.Index(layers, "settings") {
				t.Errorf("%s may not import %s, which is in a higher layer", pkg, to)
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
