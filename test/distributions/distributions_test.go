package distributions

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/image/qemu"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab/labtest"
)

var (
	selected = flag.String("systems", "", "the systems to test, separated by blanks, or all")
	logs     = flag.String("logs", "", "directory for the logs and for results.md")
	trees    = flag.String("trees", "", "directory that keeps the downloaded trees for later runs")
)

var must = imagetest.Must

// A row is the result of a system.
type row struct {
	system         string
	passed, failed []string // cases
	notRun         bool     // the system could not be downloaded
	kernel         string
	kvm            bool
}

const rowHeader = "| system | result | kernel | machines | date |\n|---|---|---|---|---|\n"

func (r row) format(date time.Time) string {
	result := "passed: " + strings.Join(r.passed, ", ")
	machines := "emulated"
	if r.kvm {
		machines = "KVM"
	}
	switch {
	case r.notRun:
		result, machines = "not run: the download failed", ""
	case len(r.failed) > 0:
		result = "**failed**: " + strings.Join(r.failed, ", ")
	case len(r.passed) == 0:
		result, machines = "not run", ""
	}
	return fmt.Sprintf("| %s | %s | %s | %s | %s |\n", r.system, result, r.kernel, machines, date.Format(time.DateOnly))
}

// try runs a case, and records its result.
func (r *row) try(t *testing.T, name string, run func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Cleanup(func() {
			if t.Failed() {
				r.failed = append(r.failed, name)
			} else {
				r.passed = append(r.passed, name)
			}
		})
		run(t)
	})
}

// choose returns the systems with the names in a list.
func choose(list string) (chosen []system, err error) {
	if list == "all" {
		return systems, nil
	}
	var ids []string
	for _, s := range systems {
		ids = append(ids, s.id)
	}
	for id := range strings.FieldsSeq(list) {
		at := slices.Index(ids, id)
		if at < 0 {
			return nil, fmt.Errorf("there is no system %q: choose from %s", id, strings.Join(ids, " "))
		}
		chosen = append(chosen, systems[at])
	}
	return chosen, nil
}

// TestSystems is `make distributions`. It passes only if all selected systems have run and passed.
func TestSystems(t *testing.T) {
	if *selected == "" {
		t.Skip("only in make distributions")
	}
	if os.Geteuid() != 0 {
		t.Fatal("make distributions needs root")
	}
	chosen, err := choose(*selected)
	must(t, err)
	must(t, os.MkdirAll(*logs, 0o755))
	kvm := qemu.Machine{Arch: qemu.AMD64}.HasKVM(t.Context())
	table := rowHeader
	for _, s := range chosen {
		r := row{system: s.name, kvm: kvm}
		passed := t.Run(s.id, func(t *testing.T) { s.prove(t, &r) })
		if !passed && len(r.failed) == 0 { // no case has started
			r.failed = []string{"recipe or build"}
		}
		table += r.format(time.Now())
		must(t, os.WriteFile(filepath.Join(*logs, "results.md"), []byte(table), 0o644))
	}
}

// prove builds the image of the system, and tries all cases.
func (s system) prove(t *testing.T, r *row) {
	s.keepTreesIn(t, *trees)
	server, err := s.downloadServer(t)
	if err != nil {
		r.notRun = true
		t.Fatalf("%s cannot be downloaded: %v", s.name, err)
	}
	c := newCluster(t, s, labtest.CopyTree(t, s.followRecipe(t, server)), r.kvm)
	r.kernel = c.build(t)
	for _, b := range boots {
		r.try(t, b.name, func(t *testing.T) { c.testImage(t, b) })
	}
	r.try(t, "kexec", c.kexec)
	if s.head != nil {
		r.try(t, "head", c.head)
	}
}

// TestRecipes verifies for each change that the manual has what the table of systems expects.
func TestRecipes(t *testing.T) {
	matrix, err := os.ReadFile("../../docs/support.md")
	must(t, err)
	nightly, err := os.ReadFile("../../.github/workflows/nightly.yml")
	must(t, err)
	for _, s := range systems {
		scripts := []string{s.base, s.download, s.recipeText(t), s.install, s.extra}
		if s.head != nil {
			scripts = append(scripts, s.head.prepare, s.head.before, s.head.installation(t), s.head.after)
		}
		for _, script := range scripts {
			imagetest.Run(t, "bash", "-n", "-c", s.script(script))
		}
		if !strings.Contains(string(matrix), "\n| "+s.name+" | ") {
			t.Errorf("the support matrix has no row for %s", s.name)
		}
		if !strings.Contains(string(nightly), "- "+s.id+"\n") {
			t.Errorf("the nightly workflow has no job for %s", s.id)
		}
	}
}

func TestRows(t *testing.T) {
	date := time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)
	both := []string{"disk", "kexec"}
	for want, r := range map[string]row{
		"| X | passed: disk, kexec | 6.1 | KVM | 2027-01-05 |\n":    {passed: both, kernel: "6.1", kvm: true},
		"| X | **failed**: head |  | emulated | 2027-01-05 |\n":     {passed: both, failed: []string{"head"}},
		"| X | not run: the download failed |  |  | 2027-01-05 |\n": {notRun: true, failed: []string{"recipe or build"}},
		"| X | not run |  |  | 2027-01-05 |\n":                      {},
	} {
		r.system = "X"
		if got := r.format(date); got != want {
			t.Errorf("got %swant %s", got, want)
		}
	}
}
