package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestCommentRendersNoListOfNodes(t *testing.T) {
	const nodes = 500
	m := site(t)
	store(t, m, document(t, "", `"files":{"/etc/hosts":{"template":true,"content":"{{range .Nodes}}{{.IP}}{{end}}"}}`))
	comment := document(t, "", `"nodes":{"n1":{"comment":"x"}}`)
	few := testing.AllocsPerRun(1, func() { review(t, m, comment) })
	var added []string
	for i := range nodes {
		added = append(added, fmt.Sprintf(`"m%d":{"group":"g"}`, i))
	}
	store(t, m, document(t, "", `"nodes":{`+strings.Join(added, ",")+`}`))
	many := testing.AllocsPerRun(1, func() { review(t, m, comment) })
	if many > few+nodes {
		t.Errorf("%.0f allocations, and %.0f with %d more nodes", few, many, nodes)
	}
}
