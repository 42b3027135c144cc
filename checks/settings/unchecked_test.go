package settings

import (
	"fmt"
	"strings"
	"testing"
)

// TestUncheckedNodes uses a template that needs far more than the time of a check for all nodes, and far less for one node.
func TestUncheckedNodes(t *testing.T) {
	m := site(t)
	nodes := make([]string, 10_000)
	for i := range nodes {
		nodes[i] = fmt.Sprintf(`"m%d":{"group":"h"}`, i)
	}
	store(t, m, document(t, "", `"groups":{"h":{"osimage":"o","vars":{"rack":"1"}}},"nodes":{`+strings.Join(nodes, ",")+"}"))
	const want = "of the nodes were not checked"
	for _, sections := range []string{
		`"files":{"%h:/late":{"template":true,"content":"{{range .Nodes}}{{if ne .Name $.Node.Name}}{{.IP}} {{.Name}}\n{{end}}{{end}}{{.Vars.rack}}"}}`,
		`"groups":{"h":{"vars":{"rack":"2"}}}`,
	} {
		change := document(t, "", sections)
		if got := review(t, m, change); !strings.Contains(got, want) {
			t.Errorf("%s gives %q", sections, got)
		}
		store(t, m, change)
	}
	if _, advice := new(Cache).Status(m.View()); !strings.Contains(strings.Join(advice, "\n"), want) {
		t.Errorf("the status has %q", advice)
	}
}
