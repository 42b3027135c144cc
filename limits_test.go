package luna

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"strconv"
	"strings"
	"testing"
)

// numericConstants returns the constants whose expressions contain only numbers, by "directory.name".
func numericConstants(t *testing.T) map[string]int {
	t.Helper()
	all := map[string]int{}
	for _, s := range sources(t) {
		for node := range ast.Preorder(s.file) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok {
				continue
			}
			for i, value := range spec.Values {
				if v, err := types.Eval(token.NewFileSet(), nil, token.NoPos, types.ExprString(value)); err == nil && v.Value != nil {
					all[s.pkg+"."+spec.Names[i].Name], _ = strconv.Atoi(v.Value.ExactString()) // 0 for a text
				}
			}
		}
	}
	return all
}

// TestLimits compares docs/reference/limits.md with the constants, and verifies that a document can contain the largest inventory.
func TestLimits(t *testing.T) {
	page, err := os.ReadFile("docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	constants, listed := numericConstants(t), map[string]int{}
	_, table, _ := strings.Cut(string(page), "---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for row := range strings.Lines(table) {
		cells := strings.Split(row, "|")
		number, unit, _ := strings.Cut(strings.TrimSpace(cells[3]), " ")
		n, err := strconv.Atoi(strings.ReplaceAll(number, ",", ""))
		names := strings.Fields(strings.ReplaceAll(cells[4], "`", ""))
		if n *= map[string]int{"": 1, "KB": 1 << 10, "MB": 1 << 20}[unit]; err != nil || n == 0 || len(names) == 0 {
			t.Errorf("no limit or no constant in %s", row)
		}
		for _, name := range names {
			if listed[name] = n; constants[name] != n {
				t.Errorf("%s is %d, and the page has %d", name, constants[name], n)
			}
		}
	}
	for capacity, input := range map[string]string{
		"inventory.maxInventoryBytes": "api.maxRequest", "inventory.maxInventoryValues": "api.maxDocumentValues", "inventory.maxInventoryObjects": "api.maxDocumentObjects",
	} {
		if listed[capacity] == 0 || listed[capacity] >= listed[input] {
			t.Errorf("the page must list %s, with a lower value than %s", capacity, input)
		}
	}
}
