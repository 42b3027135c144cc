// Package luna tests the structure of the source: the imports between packages, the package comments and the names of
// files. docs/DESIGN.md describes the structure.
package luna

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
	"inventory":                 {"internal/text/selection", "internal/text/authkeys", "internal/install/disklayout", "internal/install/plan"},
	"netguard":                  {},
	"pki":                       {},
	"bmc":                       {},
	"consensus":                 {"netguard"},
	"swarm":                     {"netguard"},
	"boot/tftp":                 {"netguard"},
	"fsm":                       {"internal/install/problem", "internal/node/boothistory", "internal/install/plan", "internal/text/textfile", "inventory"},
	"internal/golden":           {},
	"internal/isolated":         {},
	"internal/seeded":           {"internal/soak"},
	"internal/soak":             {},
	"internal/transcript":       {},
	"internal/settings/lineage": {"inventory"},
	"internal/formats/backup":   {"inventory"},
	"internal/formats/e94f7f4":  {"inventory"},
	"legacy":                    {"internal/text/textfile", "inventory", "internal/install/plan"},
	"internal/text/textfile":    {},
	"dns":                       {"internal/text/textfile", "inventory", "netguard"},
	"discovery":                 {"inventory"},
	"api":                       {"internal/node/maintenance", "internal/node/targets", "internal/text/selection", "internal/settings/present", "internal/node/reserved", "internal/node/nodeconfig", "internal/text/authkeys", "internal/formats/backup", "internal/node/boothistory", "internal/settings/bootpath", "internal/formats/e94f7f4", "internal/settings/erasure", "internal/settings/redact", "internal/node/hardware", "internal/node/nodesync", "internal/install/plan", "internal/settings/render", "internal/node/canary", "internal/node/nodestate", "inventory"},
	"smallinitrd":               {"internal/install/excerpt", "internal/install/microcode", "internal/image/kmod", "internal/image/squashfs", "internal/install/plan"},
	"boot":                      {"internal/image/imagecheck", "internal/settings/present", "internal/install/excerpt", "internal/install/microcode", "internal/settings/bootpath", "internal/install/netconf", "internal/install/plan", "internal/settings/render", "internal/text/textfile", "internal/node/boothistory", "internal/node/nodestate", "internal/node/topology", "inventory", "smallinitrd"},
	"boot/dhcp":                 {"internal/install/rawip", "inventory", "boot"},
	"agent/config":              {"consensus", "inventory", "netguard"},
	"agent/disk":                {"api"},
	"agent/identity":            {"agent/disk", "consensus", "inventory", "pki"},
	"agent/mesh":                {"agent/config", "agent/disk", "agent/identity", "api", "consensus", "fsm", "inventory", "netguard", "pki", "internal/node/nodestate"},
	"agent/checks":              {"fsm", "internal/image/imagecheck", "internal/settings/faults", "internal/text/textfile", "inventory", "internal/image/initrd", "internal/image/source"},
	"agent/exports":             {"agent/identity", "agent/mesh", "api", "boot", "boot/dhcp", "dns", "inventory"},
	"agent/images":              {"internal/node/targets", "internal/node/canary", "agent/internal/boottest", "internal/install/uefica", "agent/checks", "agent/config", "agent/disk", "agent/mesh", "api", "boot", "dns", "internal/node/boothistory", "internal/settings/bootpath", "internal/settings/erasure", "internal/settings/faults", "internal/settings/lineage", "internal/image/artifact", "internal/image/initrd", "internal/image/inputs", "internal/image/kmod", "internal/image/oci", "internal/image/pkglist", "internal/image/sandbox", "internal/image/source", "internal/image/squashfs", "internal/image/imagecheck", "internal/install/plan", "internal/node/topology", "inventory", "smallinitrd", "swarm"},
	"agent/power":               {"internal/node/maintenance", "internal/settings/present", "agent/mesh", "api", "bmc", "internal/node/nodestate", "inventory"},
	"agent/redeploy":            {"internal/settings/erasure", "agent/mesh", "agent/power", "api", "boot", "internal/node/boothistory", "internal/settings/bootpath", "internal/node/nodesync", "internal/node/canary", "internal/node/nodestate", "inventory"},
	"agent/console":             {"agent/mesh", "agent/power", "api", "bmc", "inventory"},
	"agent/switches":            {"agent/mesh", "api", "discovery", "inventory"},
	"agent/web":                 {"api", "inventory", "pki"},
	"agent/observe":             {"agent/mesh", "api", "boot", "internal/node/boothistory", "inventory"},
	"agent/metrics":             {"internal/install/plan", "agent/mesh", "agent/observe", "agent/status", "api", "boot", "inventory"},
	"agent/nodes":               {"agent/config", "agent/identity", "agent/images", "agent/mesh", "agent/metrics", "agent/observe", "agent/power", "api", "boot", "boot/dhcp", "boot/tftp", "dns", "fsm", "internal/node/hardware", "internal/install/plan", "internal/node/nodeconfig", "internal/node/nodestate", "inventory", "netguard"},
	"diagnosis":                 {"internal/settings/present", "internal/settings/erasure", "internal/node/canary", "api", "boot", "fsm", "internal/node/boothistory", "internal/settings/bootpath", "internal/install/plan", "internal/node/nodeconfig", "internal/node/nodestate", "internal/node/reach", "internal/node/reserved", "internal/node/topology", "inventory"},
	"internal/node/reach":       {"boot", "internal/node/boothistory", "internal/node/nodestate", "internal/settings/render", "inventory"},
	"agent/doctor":              {"agent/identity", "agent/mesh", "api", "boot", "boot/dhcp", "boot/tftp", "dns", "internal/install/rawip", "internal/settings/faults", "inventory"},
	"agent/why":                 {"api", "diagnosis", "inventory", "internal/node/nodestate"},
	"agent/status":              {"internal/node/maintenance", "internal/node/reserved", "internal/node/canary", "internal/node/nodeconfig", "agent/mesh", "api", "boot", "consensus", "dns", "fsm", "internal/node/boothistory", "internal/settings/bootpath", "internal/settings/erasure", "internal/settings/faults", "internal/node/nodestate", "inventory"},
	"agent/leader":              {"agent/mesh", "agent/status", "consensus", "inventory"},
	"agent/membership":          {"internal/settings/faults", "agent/config", "agent/disk", "agent/identity", "agent/mesh", "agent/status", "api", "consensus", "fsm", "internal/formats/backup", "internal/formats/e94f7f4", "internal/settings/erasure", "inventory", "pki"},
	"agent": {
		"agent/checks", "agent/config", "agent/console", "agent/doctor", "agent/exports", "agent/identity", "agent/images", "agent/internal/boottest", "agent/leader", "agent/membership", "agent/mesh", "agent/metrics",
		"agent/nodes", "agent/observe", "agent/power", "agent/redeploy", "agent/status", "agent/switches", "agent/web", "agent/why", "api", "consensus", "fsm", "internal/text/hostlog", "inventory", "netguard", "internal/node/nodestate",
	},
	"agent/internal/boottest": {
		"agent/config", "agent/mesh", "api", "diagnosis", "internal/formats/backup", "internal/image/qemu", "internal/install/plan", "internal/node/boothistory",
		"internal/node/nodeconfig", "internal/node/nodesync", "internal/settings/bootpath", "internal/settings/render", "inventory", "internal/node/nodestate",
	},
	"cmd/luna":         {"agent", "cli", "cmd/luna/internal/firstgc", "consensus", "internal/text/textfile", "agent/config", "internal/image/sandbox", "inventory"},
	"cmd/luna-install": {"installer", "internal/install/plan", "smallinitrd"},

	"cmd/luna/internal/firstgc": {},

	"cli": {
		"internal/node/maintenance",
		"api", "bmc", "cli/internal/input", "cli/internal/local", "cli/internal/peer", "cli/internal/slurm", "cli/internal/spelling", "cli/internal/syntax12", "cli/internal/terminal", "cli/internal/view", "internal/formats/backup", "internal/image/oci",
		"internal/image/source", "internal/settings/lineage", "internal/node/hardware",
		"internal/text/selection", "internal/text/authkeys", "internal/settings/bootpath", "internal/node/nodestate", "internal/node/nodesync", "cli/internal/rollout", "internal/text/hostlog", "internal/text/textfile", "inventory", "legacy", "netguard", "internal/image/initrd", "internal/image/sandbox",
	},
	"cli/internal/local":    {"internal/install/plan", "cli/internal/input", "internal/text/textfile", "inventory"},
	"cli/internal/input":    {"api", "cli/internal/spelling", "internal/text/textfile", "inventory"},
	"cli/internal/peer":     {"cli/internal/input", "internal/install/bootfiles", "internal/install/disklayout", "internal/text/textfile", "inventory", "internal/install/plan"},
	"cli/internal/slurm":    {"internal/node/maintenance", "api", "cli/internal/rollout", "cli/internal/terminal", "inventory", "internal/node/nodestate"},
	"cli/internal/spelling": {},
	"cli/internal/syntax12": {},
	"cli/internal/terminal": {},
	"cli/internal/view":     {"api", "cli/internal/syntax12", "cli/internal/terminal", "internal/settings/bootpath", "internal/node/hardware", "cli/internal/rollout", "inventory", "internal/node/nodestate", "internal/node/nodesync"},

	"internal/image/artifact":   {},
	"internal/image/squashfs":   {"internal/image/artifact"},
	"internal/image/sandbox":    {},
	"internal/image/pkglist":    {"internal/image/sandbox"},
	"internal/image/imagecheck": {"internal/image/kmod", "internal/image/oci", "internal/install/bootfiles", "internal/install/netconf", "internal/install/plan"},
	"internal/image/source":     {"internal/image/artifact", "internal/image/sandbox", "internal/install/nodefiles", "internal/text/textfile"},
	"internal/image/oci":        {"internal/image/sandbox", "internal/text/textfile"},
	"internal/image/qemu":       {},
	"internal/image/kmod":       {},
	"internal/image/inputs":     {"internal/image/artifact"},
	"internal/image/initrd":     {"internal/image/artifact", "internal/image/inputs", "internal/image/kmod", "internal/image/sandbox"},
	"internal/image/imagetest":  {"internal/image/artifact", "internal/image/initrd", "test/lab"},

	"internal/install/bootfiles":  {},
	"internal/install/plan":       {},
	"internal/install/problem":    {},
	"internal/install/excerpt":    {},
	"internal/install/microcode":  {"internal/install/excerpt"},
	"internal/install/rawip":      {},
	"internal/install/uefica":     {},
	"internal/node/hardware":      {"internal/settings/present", "internal/install/uefica", "internal/install/plan", "inventory"},
	"installer/internal/hardware": {"internal/install/netconf", "installer/internal/disks", "internal/install/plan", "internal/install/microcode"},
	"internal/node/nodestate":     {"internal/settings/present", "internal/install/plan", "internal/node/boothistory", "inventory"},
	"internal/node/nodeconfig":    {"internal/node/boothistory", "boot", "internal/node/nodestate", "internal/settings/render", "inventory"},
	"internal/node/canary":        {"internal/settings/present", "internal/node/nodeconfig", "internal/node/reach", "internal/node/boothistory", "internal/node/nodestate", "internal/node/nodesync", "inventory", "internal/install/plan"},
	"internal/node/maintenance":   {"inventory"},
	"internal/node/targets":       {"internal/node/canary", "inventory"},
	"internal/node/reserved":      {"internal/settings/erasure", "boot", "inventory"},
	"internal/node/boothistory":   {"internal/install/plan", "inventory"},
	"internal/settings/render":    {"dns", "internal/install/plan", "internal/text/textfile", "inventory"},
	"internal/settings/faults":    {"internal/image/imagecheck", "boot", "boot/dhcp", "dns", "internal/settings/bootpath", "internal/install/plan", "internal/install/netconf", "internal/settings/render", "internal/text/textfile", "inventory"},
	"internal/install/netconf":    {"internal/install/plan"},
	"internal/settings/present":   {"inventory", "internal/install/plan"},
	"internal/settings/redact":    {"inventory"},
	"internal/text/hostlog":       {},
	"internal/text/authkeys":      {},
	"internal/text/selection":     {},
	"internal/install/nodefiles":  {"internal/install/bootfiles", "internal/text/authkeys", "internal/install/plan"},
	"cli/internal/rollout":        {"internal/node/maintenance", "internal/node/nodeconfig", "api", "internal/node/nodesync", "internal/node/canary", "internal/node/nodestate", "inventory", "internal/install/microcode", "internal/install/plan"},
	"internal/node/nodesync":      {"internal/install/netconf", "internal/install/bootfiles", "internal/text/authkeys", "internal/install/nodefiles", "internal/install/plan", "internal/settings/render", "inventory"},
	"internal/settings/bootpath":  {"internal/settings/present", "internal/install/disklayout", "internal/install/plan", "internal/text/textfile", "inventory"},
	"installer":                   {"installer/internal/bootloader", "installer/internal/disks", "installer/internal/efi", "installer/internal/hardware", "installer/internal/host", "installer/internal/network", "installer/internal/root", "installer/internal/script", "installer/internal/system", "installer/internal/wait", "internal/image/artifact", "internal/image/squashfs", "internal/install/plan", "swarm", "internal/install/microcode", "smallinitrd"},
	"installer/internal/host":     {"installer/internal/bmc", "installer/internal/efi", "installer/internal/network", "installer/internal/root", "installer/internal/script", "installer/internal/system", "installer/internal/tree", "internal/install/plan"},
	"installer/internal/bmc":      {"installer/internal/script", "installer/internal/tree", "installer/internal/wait", "internal/install/plan"},
	"installer/internal/efi":      {"internal/install/uefica"},
	"installer/internal/network":  {"installer/internal/wait"},
	"installer/internal/root":     {"internal/install/bootfiles", "installer/internal/tree"},
	"installer/internal/script":   {"installer/internal/tree"},
	"installer/internal/system":   {"installer/internal/network", "installer/internal/tree", "internal/install/netconf", "internal/install/nodefiles", "internal/install/plan"},
	"installer/internal/tree":     {"internal/install/netconf"},
	"installer/internal/wait":     {},
	"installer/internal/nodetest": {},

	"internal/node/topology":        {"internal/settings/bootpath", "internal/install/plan", "inventory"},
	"internal/settings/erasure":     {"boot", "internal/settings/bootpath", "internal/install/plan", "inventory"},
	"internal/install/disklayout":   {"internal/install/plan", "internal/text/textfile"},
	"installer/internal/disks":      {"internal/install/bootfiles", "installer/internal/wait", "internal/install/plan"},
	"installer/internal/bootloader": {"internal/install/bootfiles", "installer/internal/disks", "installer/internal/efi", "installer/internal/tree", "internal/install/plan"},
}

// forAll lists the packages that every package may import. They import only each other.
var forAll = []string{"internal/install/problem", "internal/text/bounded", "internal/text/buildversion", "internal/text/kernopts", "internal/text/lazyregexp", "internal/text/plural", "internal/text/finding", "internal/text/released"}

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
	"github.com/hanwen/go-fuse":        {"internal/image/sandbox"},
	"go.mongodb.org/":                  {"legacy"},
	"github.com/spf13/cobra":           {"cli", "cli/internal/syntax12", "cmd/luna"},
}

var badName = regexp.MustCompile(`(^|/)(util|utils|common|helper|helpers|misc)(/|$|\.go$)`)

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
		if slices.Contains(forTests, pkg) || pkg == "internal/image/imagetest" {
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
