package upgrade

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// sampleHead returns a head of this source that does not run yet.
func sampleHead(t *testing.T) (ctx context.Context, h *site.Head) {
	t.Helper()
	ctx = labtest.Context(t, 5*time.Minute)
	m := &mesh{Site: &site.Site{Lab: newLab(t), Bin: sitetest.Bin(t)}}
	return ctx, m.add(ctx, t)
}

// samplesOf returns the directory with the data that a release has written.
func samplesOf(t *testing.T, r release.Release) string {
	return filepath.Join(release.Root(t), "test", "upgrade", "testdata", r.Commit)
}

// checkSample verifies that a head has the inventory, the change log and the built image of the samples.
func checkSample(ctx context.Context, t *testing.T, h *site.Head, samples string) {
	t.Helper()
	waitForNewFormat(ctx, t, h)
	luna(ctx, t, h, "diff", "--exit-code", "--prune", "-f", filepath.Join(samples, "export.yaml"))
	luna(ctx, t, h, "osimage", "sync", "compute")
	checkSampleVersions(ctx, t, h)
	now, err := snapshotOf(ctx, h)
	must(t, err)
	released, err := snapshotIn([]byte(readFile(t, samples, "backup")))
	must(t, err)
	kept := regexp.MustCompile(`"changes":.*"size":\d+|"(ca_key|identity_key|bmc_key|sha256)":"[^"]+"`).FindAllString(released, -1)
	if len(kept) < 15 {
		t.Fatalf("the sample has only %d changes, keys and artifacts", len(kept))
	}
	for _, part := range kept {
		if !strings.Contains(now, part) {
			t.Errorf("the state lacks %.200s", part)
		}
	}
	entries, err := socket(h).Log(ctx, "node", "deleted", 1)
	must(t, err)
	_, err = socket(h).Undo(ctx, entries[0].ID)
	must(t, err)
	luna(ctx, t, h, "node", "show", "deleted")
}

// outputFields returns the paths of the fields in the JSON output of commands.
func outputFields(ctx context.Context, t *testing.T, h *site.Head) (fields []string) {
	t.Helper()
	commands := []string{
		"cluster show", "cluster status", "cluster makedhcp", "cluster sync", "head list", "head show h1", "log",
		"network list", "network show cluster", "osimage list", "osimage show compute", "osimage sync compute", "bmcsetup list",
		"bmcsetup show base", "group list", "group show compute", "group show compute --origin", "switch list", "switch show sw1",
		"otherdev list", "otherdev show pdu1", "node list", "node show n1", "node show n1 --origin",
		"account list", "account show carol", "file list", "group show storage", "node show s1", "node show n3",
		"node show b2", "node show s2", "bmcsetup show blades", "account show dave", "group show blades",
		"netboot list", "netboot show installer", "netboot show tools", "node show n2", "node show b1", "address list",
	}
	for _, command := range commands {
		var v any
		must(t, site.Until(ctx, time.Minute, command, func() error { return h.JSON(ctx, &v, strings.Fields(command)...) }))
		fields = append(fields, describe(command, v, nil)...)
	}
	return fields
}

// TestOutputFields verifies that the JSON output of commands has every field that the last release prints for the same data.
func TestOutputFields(t *testing.T) {
	old := lastPrograms(t)
	t.Parallel()
	ctx, h := sampleHead(t)
	unpackSample(t, h, release.Newest())
	h.Bin = old
	must(t, h.Start(ctx))
	was := outputFields(ctx, t, h)
	h.Agent.Kill9()
	h.Bin = ""
	must(t, h.Start(ctx))
	waitForNewFormat(ctx, t, h)
	checkKept(t, "output", was, outputFields(ctx, t, h))
}

// unpackSample writes the sample data directory of a release, or some of its members, into the data directory of a head.
func unpackSample(t *testing.T, h *site.Head, r release.Release, members ...string) {
	t.Helper()
	must(t, os.MkdirAll(h.Dir(), 0o700))
	argv := []string{"tar", "-xf", filepath.Join(samplesOf(t, r), "data.tar.zst")}
	release.Run(t, h.Dir(), append(argv, members...)...)
}

// TestSampleDataDirectory starts a head on the data directory of each release. The head must also recognize the tree of a version,
// although the release may have split the artifact into other frames.
func TestSampleDataDirectory(t *testing.T) {
	release.InParallel(t, release.All, testSampleDataDirectory)
}

func testSampleDataDirectory(t *testing.T, r release.Release) {
	ctx, h := sampleHead(t)
	samples := samplesOf(t, r)
	unpackSample(t, h, r)
	must(t, h.Start(ctx))
	checkSample(ctx, t, h, samples)
	dir := t.TempDir()
	luna(ctx, t, h, "osimage", "unpack", "compute", "--path", filepath.Join(dir, "tree"))
	release.Run(t, dir, "sh", "-ec", "cp -a tree copy; rm -r tree; mv copy tree") // so that the fingerprint does not fit
	luna(ctx, t, h, "osimage", "unpack", "compute")
	release.Run(t, dir, "chmod", "701", "tree/boot")
	if _, err := h.Luna(ctx, "osimage", "unpack", "compute"); err == nil || !strings.Contains(err.Error(), "has changes that no version") {
		t.Errorf("unpack over a changed tree: %v", err)
	}
}

func TestSampleBackup(t *testing.T) { release.InParallel(t, release.All, testSampleBackup) }

func testSampleBackup(t *testing.T, r release.Release) {
	ctx, h := sampleHead(t)
	samples := samplesOf(t, r)
	unpackSample(t, h, r, "./artifacts")
	must(t, h.Start(ctx))
	luna(ctx, t, h, "cluster", "restore", filepath.Join(samples, "backup"))
	checkSample(ctx, t, h, samples)
}

func TestSampleExport(t *testing.T) { release.InParallel(t, release.All, testSampleExport) }

func testSampleExport(t *testing.T, r release.Release) {
	ctx, h := sampleHead(t)
	samples := samplesOf(t, r)
	must(t, h.Start(ctx))
	luna(ctx, t, h, "cluster", "init", "--frontend_address", h.Addr.String(), "--path", t.TempDir())
	luna(ctx, t, h, "apply", "-f", filepath.Join(samples, "export.yaml"))
	luna(ctx, t, h, "diff", "--exit-code", "--prune", "-f", filepath.Join(samples, "export.yaml"))
	lines := func(text string) []string { return strings.Split(strings.TrimSpace(text), "\n") }
	isIgnored := regexp.MustCompile(`^    (staged|withdrawn): `).MatchString // an export holds no promotions and rollbacks
	exported := lines(luna(ctx, t, h, "export", "--secrets"))
	if at := slices.IndexFunc(exported, isIgnored); at >= 0 {
		t.Errorf("the export has %q", exported[at])
	}
	for _, line := range missing(slices.DeleteFunc(lines(readFile(t, samples, "export.yaml")), isIgnored), exported) {
		t.Errorf("the export lacks %q", line)
	}
}

// firstCompleteFormat is the format of the first release whose samples have all settings.
const firstCompleteFormat = 9

// TestSamplesHaveAllSettings verifies that each setting of a release has a value in its samples. Otherwise the other tests
// could not notice the loss of the setting.
func TestSamplesHaveAllSettings(t *testing.T) {
	for _, r := range release.All {
		if r.Format < firstCompleteFormat {
			continue
		}
		for object, samples := range exportedObjects(t, r) {
			for _, f := range inventory.FieldsOf(object) {
				hasValue := slices.ContainsFunc(samples, func(sample any) bool { return isSet(sample.(map[string]any)[f.Name]) })
				if f.Since <= r.Format && !hasValue {
					t.Errorf("no %s in the export of %s has a value for %s", object, r.Commit, f.Name)
				}
			}
		}
	}
}

// exportedObjects returns the objects in the sample export of a release, by their type.
func exportedObjects(t *testing.T, r release.Release) map[string][]any {
	var export map[string]any
	must(t, yaml.Unmarshal([]byte(readFile(t, samplesOf(t, r), "export.yaml")), &export))
	values := func(section any) []any {
		byName, _ := section.(map[string]any)
		return slices.Collect(maps.Values(byName))
	}
	objects := map[string][]any{"cluster": {export["cluster"]}}
	for _, s := range inventory.Sections {
		section := inventory.SectionOf(s.Object)
		if _, known := export[section]; known {
			objects[s.Object] = values(export[section])
		}
	}
	for _, group := range objects["group"] {
		objects["interface"] = append(objects["interface"], values(group.(map[string]any)["interfaces"])...)
	}
	return objects
}

// isSet reports whether a value of a YAML document is neither zero nor empty.
func isSet(value any) bool {
	return !slices.Contains([]string{"<nil>", "", "false", "0", "[]", "map[]"}, fmt.Sprint(value))
}
