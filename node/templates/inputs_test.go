package templates

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// withOwnVariables adds nodes in racks of two to group a. Each has a variable with a value of its own.
func withOwnVariables(t *testing.T, count int, files string) *inventory.Inventory {
	m := cluster(t)
	var nodes []string
	for i := range count {
		nodes = append(nodes, fmt.Sprintf(`"m%d":{"group":"a","vars":{"serial":"%[1]d","rack":"%d"}}`, i, i/2))
	}
	apply(t, m, `"cluster":{"vars+":{"serial":"none","rack":"none"}},"nodes":{`+strings.Join(nodes, ",")+`},"files":{`+files+`}`)
	return m.View()
}

func TestOneRenderingForEqualInputs(t *testing.T) {
	inv := withOwnVariables(t, 300, "")
	for text, want := range map[string]int{
		`{{range .Nodes}}{{.Vars.serial}}{{$.Vars.site}}{{end}}`:                 1,
		`{{range $n := .Nodes}}{{$n.Vars.serial}}{{index $.Vars "site"}}{{end}}`: 1,
		`{{$site := .Node.Vars.site}}{{range .Nodes}}{{$site}}{{end}}`:           1,
		`{{if .Vars.v}}{{hostlist .Nodes}}{{end}}`:                               3,
		`{{range .Nodes}}{{if eq .Group $.Node.Group}}{{.}}{{end}}{{end}}`:       2,
		`{{range .Nodes}}{{if eq .Vars.rack $.Vars.rack}}{{.}}{{end}}{{end}}`:    151,
	} {
		r := New(inv)
		f := templateFile(text)
		renderings := map[*byte]bool{}
		for n := range inv.Nodes() {
			parts, err := r.parts(f, r.site.node(n))
			if err != nil {
				t.Fatal(err)
			}
			renderings[&parts[len(parts)-1][0]] = true
		}
		if len(renderings) != want {
			t.Errorf("%s is rendered %d times, want %d", text, len(renderings), want)
		}
	}
}

func TestEmptyVariableIsNotMissing(t *testing.T) {
	in := inputs{vars: []string{"v"}}
	if in.of(&Node{}) == in.of(&Node{Vars: map[string]string{"v": ""}}) {
		t.Error("a node without the variable shares its result with a node whose variable is empty")
	}
}

func TestSetupsShareAList(t *testing.T) {
	inv := withOwnVariables(t, 10, `"/hosts":{"template":true,"content":"# {{.Vars.site}}{{range .Nodes}} {{.}}{{end}}"}`)
	r := New(inv)
	copies := map[*byte]bool{}
	for n := range inv.Nodes() {
		setup, _ := r.Setup(n)
		copies[&setup.Files[0].Content[0]] = true
	}
	if len(copies) != 1 {
		t.Errorf("the setups have %d copies of the list", len(copies))
	}
}

func TestHasDoesNotReadAllNodes(t *testing.T) {
	nodes := New(withOwnVariables(t, 100, "")).site.nodes()
	for name, want := range map[string]bool{"l1": true, "m9": true, "m10": true, "n10": true, "m09": false, "m100": false, "": false} {
		allocations := testing.AllocsPerRun(1, func() {
			if got, err := has(name, nodes); got != want || err != nil {
				t.Errorf("has %q is %t: %v", name, got, err)
			}
		})
		if allocations > 10 {
			t.Errorf("has %q needs %.0f allocations", name, allocations)
		}
	}
}
