package templates

import (
	"os"
	"strings"
	"testing"
)

func TestCheckCountsTheRemainingNodes(t *testing.T) {
	m := cluster(t)
	apply(t, m, `"files":{"/plain":{"content":"x"},"%a:/t":{"content":"{{.Node.Name}}","template":true}}`)
	inv := m.View()
	if _, left := check(inv, inv.Files(), inv.Nodes(), -1); left.Nodes != 2 || strings.Join(left.Files, " ") != "%a:/t" {
		t.Errorf("without time: %+v", left)
	}
	if _, left := Check(inv, inv.Files(), inv.Nodes()); left.Nodes != 0 {
		t.Errorf("with time: %+v", left)
	}
}

func TestErrorsHaveRemedies(t *testing.T) {
	r := New(cluster(t).View())
	cases := map[string]string{
		`{{printf "%03d" .Vars.v}}`:                     "add .Vars.NAME 0",
		`{{printf "%s %s" .Vars.v}}`:                    "does not fit",
		`{{printf "x" .Vars.v}}`:                        "does not fit",
		`{{printf "%03d%s%%!" (add .Vars.v 0) "%!d("}}`: "002%!d(%!",
		`{{range .Nodes}}{{.Tags.rack}}{{end}}`:         "use `.Vars`",
		`{{trunc 1 "ab"}}`:                              "templates.md",
	}
	page, err := os.ReadFile("../../docs/reference/warewulf-overlays.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range counterparts {
		if !strings.Contains(string(page), "| `"+strings.ReplaceAll(c.names, " ", "`, `")+"` | "+c.luna+" |") {
			t.Errorf("the manual lacks %v", c)
		}
		for name := range strings.FieldsSeq(c.names) {
			cases["{{"+name+"}}"] = c.luna
		}
	}
	for text, want := range cases {
		if got := content(r, templateFile(text), "n2"); !strings.Contains(got, want) {
			t.Errorf("%s gives %q, want %q", text, got, want)
		}
	}
}
