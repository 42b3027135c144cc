package fsm

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/inventory"
)

// otherTables have nothing that the heads have learned about a node or its machine: they have the settings of administrators and the
// owners of their addresses, the images, and the records of the cluster. A retired address waits for heads, and not for a machine.
const otherTables = `account bmcsetup cluster file group netboot network node osimage otherdev promoted-file switch address
	version deleted-version image-test upload
	credential derived head invite log receipt retired sequence`

func TestEverythingIsClassified(t *testing.T) {
	var fields []string
	for field := range reflect.TypeFor[inventory.Status]().Fields() {
		fields = append(fields, field.Name)
	}
	slices.Sort(fields)
	if diff := cmp.Diff(slices.Sorted(maps.Keys(statusFields)), fields); diff != "" {
		t.Errorf("say in survival.go which events each field of the status survives (-statusFields +Status):\n%s", diff)
	}

	classified := append(strings.Fields(otherTables), "status")
	for _, table := range nodeTables {
		classified = append(classified, table.name)
		if (table.forget == nil) != (table.survives == everything) {
			t.Errorf("table %s must have a function forget exactly if an event ends its records", table.name)
		}
	}
	slices.Sort(classified)
	if diff := cmp.Diff(classified, tablesOfInventory(t)); diff != "" {
		t.Errorf("add each table to nodeTables in survival.go, or to otherTables (-classified +inventory):\n%s", diff)
	}
}

// tablesOfInventory reads the names from the source, because the schema is private, and a snapshot lacks the empty tables.
func tablesOfInventory(t *testing.T) (names []string) {
	files, _ := filepath.Glob("../inventory/*.go")
	var source []byte
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(file, "_test.go") {
			source = append(source, text...)
		}
	}
	values := map[string]string{}
	for _, constant := range regexp.MustCompile(`\b(t[A-Z]\w*) += "(.+?)"`).FindAllStringSubmatch(string(source), -1) {
		values[constant[1]] = constant[2]
	}
	for _, call := range regexp.MustCompile(`\btable\((\S+), map\[string\]indexer`).FindAllStringSubmatch(string(source), -1) {
		name, isConstant := values[call[1]]
		if !isConstant {
			t.Fatalf("the name of the table %s is no constant like tNode", call[1])
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
