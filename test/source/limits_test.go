package source

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// numericConstants returns the constants whose expressions contain only numbers, by "directory.name", and the tags
// maxLength, by "directory.Field".
func numericConstants(t *testing.T) map[string]int {
	t.Helper()
	all := map[string]int{}
	for _, s := range sources(t) {
		for node := range ast.Preorder(s.file) {
			if field, ok := node.(*ast.Field); ok && field.Tag != nil {
				if n, err := strconv.Atoi(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("maxLength")); err == nil {
					all[s.pkg+"."+field.Names[0].Name] = n
				}
			}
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
	t.Chdir(root)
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
		"inventory.maxInventoryBytes": "api.MaxRequest", "inventory.maxInventoryValues": "api.maxDocumentValues", "inventory.maxInventoryObjects": "api.maxDocumentObjects",
	} {
		if listed[capacity] == 0 || listed[capacity] >= listed[input] {
			t.Errorf("the page must list %s, with a lower value than %s", capacity, input)
		}
	}
}

// mayCut lists the files that may use a reader which ends in silence at a limit, with the reason why no input is lost.
var mayCut = map[string]string{
	"internal/bounded/bounded.go":  "refuses longer input",
	"cli/cluster_backup.go":        "age refuses an incomplete header",
	"cli/input/file.go":            "refuses longer input",
	"cli/local/file.go":            "refuses a longer file",
	"internal/textfile/secret.go":  "the callers refuse a longer line",
	"consensus/recover.go":         "refuses another size",
	"inventory/backup/backup.go":   "Open refuses a longer backup",
	"image/initrd/kernel.go":       "refuses a longer kernel",
	"cli/apply.go":                 "reads only yes or no",
	"agent/status/machines.go":     "scans the short lines of a large list of the IEEE",
	"boot/queue.go":                "sends a file in parts",
	"internal/netguard/unsent.go":  "sends a file in parts",
	"internal/sendfile/send.go":    "sends a file in parts",
	"image/artifact/pack.go":       "the size is known",
	"image/artifact/walk.go":       "the size is known",
	"image/squashfs/convert.go":    "the size is known",
	"image/imagecheck/imagedir.go": "examines the start of a file for warnings",
	"image/imagecheck/formats.go":  "needs only the magic number",
	"image/inputs/record.go":       "the size is known",
	"image/source/origin.go":       "reads marks that Luna has written",
}

func TestNoInputIsCut(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if strings.HasPrefix(s.path, "test/") || mayCut[s.path] != "" {
			continue
		}
		for node := range ast.Preorder(s.file) {
			selector, ok := node.(*ast.SelectorExpr)
			if !ok {
				continue
			}
			switch name := types.ExprString(selector); name {
			case "io.LimitReader", "io.LimitedReader", "bufio.NewScanner":
				t.Errorf("%s: %s can cut input in silence: use bounded.ReadAll, or add the file to mayCut", s.path, name)
			}
		}
	}
}
