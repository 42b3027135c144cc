package fsm_test

import (
	"go/ast"
	"go/importer"
	goparser "go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/clustervision/luna/"

// TestFrozenNames lists the exported functions and values of other packages that a replay of the log reaches, also through other functions.
func TestFrozenNames(t *testing.T) {
	uses := usesOfDeclarations(t)
	reached := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if !reached[name] {
			reached[name] = true
			for _, used := range uses[name] {
				visit(used)
			}
		}
	}
	visit("fsm.Machine.Apply")
	visit("fsm.Machine.Restore")
	maps.DeleteFunc(reached, func(name string, _ bool) bool {
		return strings.HasPrefix(name, "fsm.") || !token.IsExported(name[strings.LastIndex(name, ".")+1:])
	})

	const file = "testdata/frozen.txt" // -update must not rewrite this file
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.Lines(string(text)) {
		if name = strings.TrimSpace(name); !reached[name] && !strings.HasPrefix(name, "#") {
			t.Errorf("the state machine no longer uses %s: remove it from %s", name, file)
		}
		delete(reached, name)
	}
	for _, name := range slices.Sorted(maps.Keys(reached)) {
		t.Errorf("the state machine now depends on %s: add it to %s if it may never change, or else copy the rule to rules.go", name, file)
	}
}

// usesOfDeclarations returns the names that each function and value uses, for this package and the packages of Luna that it imports.
func usesOfDeclarations(t *testing.T) map[string][]string {
	list, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-export", "-f", "{{.ImportPath}}\t{{.Export}}\t{{.Dir}}\t{{join .GoFiles \"\\t\"}}").Output()
	if err != nil {
		t.Fatal(err)
	}
	compiled := map[string]string{}
	files := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })}
	uses := map[string][]string{}
	for line := range strings.Lines(string(list)) { // a package follows its imports
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		path, dir := fields[0], fields[2]
		compiled[path] = fields[1]
		if !strings.HasPrefix(path, module) {
			continue
		}
		var syntax []*ast.File
		for _, name := range fields[3:] {
			file, err := goparser.ParseFile(files, filepath.Join(dir, name), nil, goparser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			syntax = append(syntax, file)
		}
		info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
		if _, err := config.Check(path, files, syntax, info); err != nil {
			t.Fatal(err)
		}
		for _, file := range syntax {
			addUses(uses, file, info)
		}
	}
	return uses
}

// addUses reads the declarations of a file.
func addUses(uses map[string][]string, file *ast.File, info *types.Info) {
	ast.Inspect(file, func(declaration ast.Node) bool {
		var declared []*ast.Ident
		switch d := declaration.(type) {
		case *ast.FuncDecl:
			declared = []*ast.Ident{d.Name}
		case *ast.ValueSpec:
			declared = d.Names
		}
		for _, id := range declared {
			user := globalName(info.Defs[id])
			for n := range ast.Preorder(declaration) {
				if id, ok := n.(*ast.Ident); ok && globalName(info.Uses[id]) != "" {
					uses[user] = append(uses[user], globalName(info.Uses[id]))
				}
			}
		}
		return declared == nil
	})
}

// globalName returns a name such as inventory.Tx.Put for a function, a method or a global value of Luna, or "".
func globalName(o types.Object) string {
	if o == nil || o.Pkg() == nil || !strings.HasPrefix(o.Pkg().Path(), module) {
		return ""
	}
	if f, ok := o.(*types.Func); ok && f.Signature().Recv() != nil {
		receiver := types.TypeString(f.Origin().Signature().Recv().Type(), (*types.Package).Name)
		return strings.TrimPrefix(receiver, "*") + "." + f.Name()
	}
	if _, isType := o.(*types.TypeName); isType || o.Parent() != o.Pkg().Scope() {
		return ""
	}
	return o.Pkg().Name() + "." + o.Name()
}
