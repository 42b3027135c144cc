package settings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
)

// TestCacheEqualsNewCheck verifies that no sequence of changes makes the status differ from that of a new head.
func TestCacheEqualsNewCheck(test *testing.T) {
	ofNodes := []string{
		`{"comment":"x"}`, `{"comment":"y"}`, `{"vars":{"cpus":"4"}}`, `{"vars":{"cpus":"many"}}`, `{"vars":{"cpus":null}}`,
		`{"tags":["a"]}`, `{"tags":["a","b"]}`, `{"tags":[]}`, `{"group":"g"}`, `null`,
	}
	ofOthers := []string{
		`"groups":{"g":{"vars":{"cpus":"1"}}}`,
		`"files":{"/etc/cpus":{"template":true,"content":"{{add .Vars.cpus 1}}"}}`,
		`"files":{"/etc/cpus":{"template":true,"content":"{{range .Nodes}}{{add .Vars.cpus 1}}{{end}}"}}`,
		`"files":{"@a:/etc/x":{"content":"a"},"@b:/etc/x":{"content":"b"}}`,
		`"files":{"/etc/fstab":{"content":"n3:/home /home nfs defaults 0 0"}}`,
	}
	rapid.Check(test, func(t *rapid.T) {
		m := site(test)
		var cache Cache
		for range 12 {
			var c inventory.Command
			name := rapid.SampledFrom([]string{"n1", "n2", "n3"}).Draw(t, "node")
			switch fields := rapid.SampledFrom(append(ofNodes, "", "", "")).Draw(t, "fields"); fields {
			case "":
				c = document(test, "", rapid.SampledFrom(ofOthers).Draw(t, "change"))
			case "null":
				c = document(test, inventory.ModeDelete, fmt.Sprintf(`"nodes":{%q:{}}`, name))
			default:
				c = document(test, "", fmt.Sprintf(`"nodes":{%q:%s}`, name, fields))
			}
			data, err := inventory.Envelope{Command: c}.Encode()
			if err != nil {
				t.Fatal(err)
			}
			m.Apply(&raft.Log{Index: m.View().Index + 1, Data: data}) // the node may be missing
			if rapid.IntRange(0, 3).Draw(t, "status") == 0 {
				continue
			}
			problems, advice := cache.Status(m.View())
			wantProblems, wantAdvice := new(Cache).Status(m.View())
			if diff := cmp.Diff(fmt.Sprintln(wantProblems, wantAdvice), fmt.Sprintln(problems, advice)); diff != "" {
				t.Fatal(diff)
			}
		}
	})
}

func TestStatusRendersOnlyTheChangedNode(t *testing.T) {
	const nodes = 500
	var added []string
	for i := range nodes {
		added = append(added, fmt.Sprintf(`"m%d":{"group":"g"}`, i))
	}
	for template, change := range map[string]string{"{{.Node.Name}}": `{"vars":{"x":"%d"}}`, "{{range .Nodes}}{{.IP}}{{end}}": `{"comment":"%d"}`} {
		m := site(t)
		store(t, m, document(t, "", `"nodes":{`+strings.Join(added, ",")+`}`))
		var cache Cache
		changes := 0
		statusAfterChange := func() {
			changes++
			store(t, m, document(t, "", fmt.Sprintf(`"nodes":{"n1":`+change+`}`, changes)))
			cache.Status(m.View())
		}
		without := testing.AllocsPerRun(1, statusAfterChange)
		store(t, m, document(t, "", fmt.Sprintf(`"files":{"/etc/x":{"template":true,"content":%q}}`, template)))
		if with := testing.AllocsPerRun(1, statusAfterChange); with > without+nodes {
			t.Errorf("%.0f allocations without a template, and %.0f with %s", without, with, template)
		}
	}
}

func TestNodeBreaksTheListOfAnotherNode(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"groups":{"login":{"osimage":"o"}},"nodes":{"l1":{"group":"login"},"n1":{"vars":{"rack":"1"}},"n2":{"vars":{"rack":"2"}}},
		"files":{"%login:/etc/racks":{"template":true,"content":"{{range nodes \"%g\"}}{{.Vars.rack}}{{end}}"}}`))
	for change, want := range map[string]string{
		`"n3":{"group":"g"}`:                     "in a loop at node 'n3'",
		`"n2":{"vars":{"rack":null}}`:            "in a loop at node 'n2'",
		`"n3":{"group":"g","vars":{"rack":"3"}}`: "",
	} {
		got := review(t, m, document(t, "", `"nodes":{`+change+`}`))
		if !strings.Contains(got, want) || (want == "") != (got == "") || strings.HasPrefix(got, "refused") != (want != "") {
			t.Errorf("%s: %q, want a refusal with %q", change, got, want)
		}
	}
}
