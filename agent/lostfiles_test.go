package agent_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// lunaWithout runs a command that must succeed, and must not print a text.
func (a administrator) lunaWithout(line, text string) {
	a.Helper()
	if out := a.luna(line); strings.Contains(out, text) {
		a.Errorf("luna %s prints %q:\n%s", line, text, out)
	}
}

func (a administrator) undoNewest(texts ...string) {
	a.Helper()
	for e := range a.head.View().Entries() {
		a.luna(fmt.Sprint("undo ", e.ID), texts...)
		return
	}
}

func TestMovesNameLostFiles(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	for _, name := range []string{"%g:/key", "%g:/motd", "/motd", "@gpu:/gres", "n2:/key"} {
		a.luna("file add " + name + " content=a")
	}
	const losesKey = "n1 will lose 1 file at the next sync or installation: %g:/key"
	a.luna("group clone g bare", "the copy lacks 2 files of group 'g': /key, /motd.", "--files")
	a.luna("node set n[1-2] group=bare --dry-run", losesKey)
	a.luna("node set n[1-2] group=bare", losesKey)
	a.lunaWithout("node set n1 group=g tags+=gpu", "lose")
	a.undoNewest("n1 will lose 2 files", "@gpu:/gres, %g:/key")
	a.luna("node set n1 group=g tags+=gpu")
	a.luna("node set n1 tags-=gpu --dry-run", "n1 will lose 1 file", "@gpu:/gres")
	w, err := a.head.Client.Apply(t.Context(), []byte(`{"luna":1,"nodes":{"n1":{"group":"bare"}}}`), "")
	noError(t, err)
	if fmt.Sprint(w.Warnings) != "["+losesKey+"]" {
		t.Errorf("the API warns: %q", w.Warnings)
	}
	a.lunaWithout("file delete @gpu:/gres", "lose")
}

func TestMovesNameTemplatesThatListedTheNode(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("group clone g other")
	a.luna(`file add /slurm.conf template=yes content={{hostlist~(nodes~"%g")}}`)
	a.luna("node set n1 group=other --dry-run", "n1 will be missing from a list in the template /slurm.conf")
	a.lunaWithout("node set n1 tags+=a", "missing")
	for _, content := range []string{`{{hostlist~(nodes~"%g,%other")}}`, `{{nodes~"%g"}}{{nodes~"%other"}}`, `nodes~"%g"`} {
		a.luna("file set /slurm.conf content=" + content)
		a.lunaWithout("node set n1 group=other --dry-run", "missing")
	}
}

func TestLostFilesOfManyNodesAreBrief(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("group clone g bare")
	var files, nodes []string
	for i := range 50 {
		files = append(files, fmt.Sprintf(`"%%g:/etc/f%d":{"content":"a"},"@t%[1]d:/etc/a":{"content":"a"}`, i))
	}
	for i := range 600 {
		nodes = append(nodes, fmt.Sprintf(`"c%d":{"group":"g","tags":["t%d"]}`, 2*i, i%50))
	}
	a.head.Do(t, inventory.Apply{Document: kit.Document(`{"files":{` + strings.Join(files, ",") + `},"nodes":{` + strings.Join(nodes, ",") + `}}`)})
	for document, most := range map[string]int{`{"group":"bare"}`: 1, `{"tags":[]}`: 6} {
		var fields map[string]any
		noError(t, json.Unmarshal([]byte(document), &fields))
		w, err := a.head.Client.Change(t.Context(), "node", "c*", fields, api.Edit{})
		noError(t, err)
		if len(w.Warnings) != most || len(fmt.Sprint(w.Warnings)) > 300*most {
			t.Errorf("%s: %q", document, w.Warnings)
		}
	}
}

func TestCloneWithFiles(t *testing.T) {
	t.Parallel()
	const secret = "the-key-of-munge"
	a := newSmallSite(t, nil)
	a.luna("file add %g:/key secret=yes owner=0:0 mode=0400 reload=true comment=c content=" + secret)
	a.luna("file add %g:/name template=yes content={{.Node.Name}}")
	a.luna("file add %g:/binary content=base64:AAEC")
	a.luna("file add %g:/link link=/name")
	a.luna("file add /motd content=a")
	a.luna("group set g version=1111111111111111")
	a.head.Do(t, inventory.Apply{Document: kit.Document(`{"osimages":{"other":{"path":"/other"}}}`)})
	const clone = "group clone g trial --files osimage=other"
	a.lunaWithout(clone+" --dry-run", secret)
	a.lunaWithout(clone, secret)
	inv := a.head.View()
	for f := range inv.FilesIn("%g") {
		if copied, ok := inv.File(strings.Replace(f.Name, "%g", "%trial", 1)); !ok || !reflect.DeepEqual(copied.FileSettings, f.FileSettings) {
			t.Errorf("the copy of %s is %+v", f.Name, copied)
		}
	}
	a.luna("group show trial --osimage", "other")
	a.lunaWithout("log -o json", secret)
	a.lunaWithout("node set n1 group=trial --dry-run", "lose")
	a.undoNewest()
	if inv = a.head.View(); inv.Count("file") != 5 || inv.Count("group") != 1 {
		t.Errorf("the undo leaves %d files and %d groups", inv.Count("file"), inv.Count("group"))
	}
}

func TestMovesNameLostVariables(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("group clone g bare")
	a.luna("group set g vars.slurm=yes vars.slur=unread")
	a.luna("group clone g same")
	a.luna(`file add /slurm.conf template=yes content={{range~.Nodes}}{{index~.Vars~"slurm"}}{{end}}`)
	a.luna("node set n1 group=bare --dry-run", "n1 will lose the variable slurm, which occurs in /slurm.conf")
	a.lunaWithout("node set n1 group=bare --dry-run", "variable slur,")
	a.lunaWithout("node set n1 group=same --dry-run", "lose")
	a.lunaWithout("node set n1 group=bare vars.slurm=no --dry-run", "lose")

	// A document with vars in place of vars+ takes the variable from the nodes that stay, too.
	w, err := a.head.Client.Apply(t.Context(), []byte(`{"luna":1,"groups":{"g":{"vars":{"cpus":"64"}}},"nodes":{"n1":{"group":"bare"}}}`), "")
	noError(t, err)
	if fmt.Sprint(w.Warnings) != "[n[1-2] will lose the variable slurm, which occurs in /slurm.conf]" {
		t.Errorf("the API warns: %q", w.Warnings)
	}
	a.luna("cluster set vars.slurm=yes")
	a.luna("node set n1 vars.slurm=own")
	a.lunaWithout("node set n1 vars.slurm= --dry-run", "lose")
	a.luna("cluster set vars.slurm=", "n2 will lose the variable slurm")
	a.luna("node set n1 vars.slurm=", "n1 will lose the variable slurm")
}

func TestSpellingsOfALostVariable(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("group clone g bare")
	a.luna("group set g vars.slurm=yes")
	a.luna("file add /raw template=yes content={{index~.Vars~`slurm`}}")
	a.luna(`file add /variable template=yes content={{$v:=.Node.Vars}}{{index~$v~"slurm"}}`)
	a.luna(`file add /with template=yes content={{with~.Vars}}{{index~.~"slurm"}}{{end}}`)
	a.luna(`file add /x-comment template=yes content={{/*index~.Vars~"slurm"*/}}`)
	a.luna(`file add /x-other template=yes content={{if~false}}{{index~.Node.Interfaces~"slurm"}}{{end}}`)
	const move = "node set n1 group=bare --dry-run"
	a.luna(move, "n1 will lose the variable slurm", "/raw", "/variable", "/with")
	a.lunaWithout(move, "/x-")
}

func TestFileThatNoNodeGets(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	a.luna("file add n1:/motd content=a")
	a.lunaWithout("file add %g:/motd content=a", "no node gets")
	a.luna("file add /motd content=a", "no node gets file '/motd'", "luna file list --node n1")
	a.lunaWithout("file add @unused:/motd content=a", "no node gets")
}

func TestRenamedInterfaceInADocument(t *testing.T) {
	t.Parallel()
	a := newSmallSite(t, nil)
	_, err := a.head.Client.Apply(t.Context(), []byte(`{"luna":1,"groups":{"g":{"interfaces":{"ibp1":{"4":"far"}}}},
		"nodes":{"n1":{"interfaces":{"ibp1":{"4":"10.2.0.1"}}}}}`), "")
	if err == nil || !strings.Contains(err.Error(), "taken by node 'n1' on another interface. To rename") {
		t.Errorf("got %v, want the advice to rename the interface", err)
	}
}
