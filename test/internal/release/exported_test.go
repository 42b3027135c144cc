package release

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// TestNewExportedNames makes each exported name that the newest release lacks a decision. upgrade.TestExportedNames verifies that
// the released names stay. This test reads only the syntax, because the type checks of that test take too long for each change.
func TestNewExportedNames(t *testing.T) {
	const file = "test/internal/release/exported.txt"
	present := os.DirFS(Root(t))
	text, err := fs.ReadFile(present, file)
	if err != nil {
		t.Fatal(err)
	}
	was, is := exportedNames(t, os.DirFS(Source(t, Newest().Commit))), exportedNames(t, present)
	recorded := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		name, _, _ := strings.Cut(line, "#")
		name = strings.TrimSpace(name)
		if name == "" {
			continue
		}
		recorded[name] = true
		if was[name] || !is[name] {
			t.Errorf("%s is no new exported name: delete its line from %s", name, file)
		}
	}
	var undecided []string
	for _, name := range slices.Sorted(maps.Keys(is)) {
		if !was[name] && !recorded[name] {
			undecided = append(undecided, name)
		}
	}
	if undecided != nil {
		t.Errorf("Other programs can use these new names, so the next release promises them for ever. "+
			"Unexport each name, move it below an internal/, or add it to %s by hand:\n%s", file, strings.Join(undecided, "\n"))
	}
}

func TestWhichNamesAreExported(t *testing.T) {
	source := fstest.MapFS{
		"a/a.go": {Data: []byte(`package a
			import other "` + module + `internal/b"
			const C, c = 1, 2
			var V int
			func F() { var _ other.Hidden }
			type I interface{ M() }
			type Alias = other.Shown
			type T[X any] struct { Field struct{ Inner int }; private other.Hidden; base }
			func (*T[X]) Method() {}
			type base struct{ Promoted int }
			type unused struct{ Field int }
			func (unused) Method() {}`)},
		"a/a_test.go":     {Data: []byte("package a\nfunc TestA() {}")},
		"cmd/main.go":     {Data: []byte("package main\nfunc Run() {}")},
		"internal/b/b.go": {Data: []byte("package b\ntype Shown struct{ Next *Shown }\ntype Hidden struct{ Field int }\nfunc F() {}")},
	}
	const want = "a.Alias a.C a.F a.I a.I.M a.T a.T.Field a.T.Field.Inner a.T.Method a.V a.base.Promoted internal/b.Shown.Next"
	if got := strings.Join(slices.Sorted(maps.Keys(exportedNames(t, source))), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

const module = "github.com/clustervision/luna/"

// declaration is the type of a name, with the file that resolves the names of packages in the type.
type declaration struct {
	dir  string
	file *ast.File
	kind ast.Expr // nil for a constant or variable without an explicit type
}

// surface collects the names that another module can use, such as api.Client.Base.
type surface struct {
	types   map[string]declaration            // by directory and name
	methods map[string]map[string]declaration // exported methods, by type and name
	reached map[string]bool                   // types
	names   map[string]bool
}

// exportedNames returns the exported names of the public packages, and the members of each type that these names lead to. Such a type
// can be internal, as behind an alias.
func exportedNames(t *testing.T, source fs.FS) map[string]bool {
	s := surface{map[string]declaration{}, map[string]map[string]declaration{}, map[string]bool{}, map[string]bool{}}
	public := map[string]declaration{}
	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := name != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (isHidden || entry.Name() == "testdata") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir := path.Dir(name)
		isPublic := file.Name.Name != "main" && !slices.Contains(strings.Split(dir, "/"), "internal")
		for name, kind := range s.read(dir, file) {
			if isPublic && token.IsExported(name) {
				public[dir+"."+name] = declaration{dir, file, kind}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, d := range public {
		s.add(name, d)
		s.reach(name)
	}
	return s.names
}

// read records the types and methods of a file, and returns its other names and its types.
func (s surface) read(dir string, file *ast.File) map[string]ast.Expr {
	declared := map[string]ast.Expr{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.TypeSpec:
			declared[n.Name.Name] = n.Type
			s.types[dir+"."+n.Name.Name] = declaration{dir, file, n.Type}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				declared[name.Name] = n.Type
			}
		case *ast.FuncDecl:
			if n.Recv == nil {
				declared[n.Name.Name] = n.Type
			} else if n.Name.IsExported() {
				owner := dir + "." + typeName(n.Recv.List[0].Type)
				if s.methods[owner] == nil {
					s.methods[owner] = map[string]declaration{}
				}
				s.methods[owner][n.Name.Name] = declaration{dir, file, n.Type}
			}
		}
		return false
	})
	return declared
}

// typeName returns the name of a receiver or of an embedded type.
func typeName(kind ast.Expr) string {
	switch kind := kind.(type) {
	case *ast.StarExpr:
		return typeName(kind.X)
	case *ast.IndexExpr:
		return typeName(kind.X)
	case *ast.IndexListExpr:
		return typeName(kind.X)
	case *ast.SelectorExpr:
		return kind.Sel.Name
	case *ast.Ident:
		return kind.Name
	}
	return ""
}

func (s surface) add(name string, d declaration) {
	s.names[name] = true
	s.follow(name, d)
}

// reach adds the members of a type of this module.
func (s surface) reach(name string) {
	d, isType := s.types[name]
	if !isType || s.reached[name] {
		return
	}
	s.reached[name] = true
	s.follow(name, d)
	for method, d := range s.methods[name] {
		s.add(name+"."+method, d)
	}
}

// follow adds the members in the type of a name, and those of the types that it mentions.
func (s surface) follow(name string, d declaration) {
	if d.kind == nil {
		return
	}
	ast.Inspect(d.kind, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.StructType:
			s.addMembers(name, d, n.Fields)
		case *ast.InterfaceType:
			s.addMembers(name, d, n.Methods)
		case *ast.Field: // a parameter, whose name is no type
			s.follow(name, declaration{d.dir, d.file, n.Type})
		case *ast.SelectorExpr:
			s.reach(importedDir(d.file, typeName(n.X)) + "." + n.Sel.Name)
		case *ast.Ident:
			s.reach(d.dir + "." + n.Name)
		default:
			return true
		}
		return false
	})
}

func (s surface) addMembers(owner string, d declaration, members *ast.FieldList) {
	for _, m := range members.List {
		d.kind = m.Type
		names := m.Names
		if names == nil { // embedded: even an unexported type gives its members to the owner
			s.follow(owner, d)
			names = []*ast.Ident{ast.NewIdent(typeName(m.Type))}
		}
		for _, name := range names {
			if name.IsExported() {
				s.add(owner+"."+name.Name, d)
			}
		}
	}
}

// importedDir returns the directory of a package of this module that a file imports with a name, or "".
func importedDir(file *ast.File, name string) string {
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked the text
		local := path.Base(imported)
		if spec.Name != nil {
			local = spec.Name.Name
		}
		if dir, isOwn := strings.CutPrefix(imported, module); isOwn && local == name {
			return dir
		}
	}
	return ""
}
