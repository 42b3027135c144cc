package view

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
)

func TestDiffOfADistributionUpdate(t *testing.T) {
	d := api.VersionDiff{From: api.ComparedVersion{KernVer: "6.1"}, To: api.ComparedVersion{KernVer: "6.12", Comment: "\x1b[2J"}}
	d.Paths = []api.PathChange{{Path: "/etc/ssh/sshd_config", Change: "changed", Properties: []string{"content", "mode"}}}
	d.Paths = append(d.Paths, api.PathChange{Path: "/usr/lib0", Change: "added"}, api.PathChange{Path: "/usr/lib0.d", Change: "added"})
	for i := range 20_000 {
		path := fmt.Sprintf("/usr/lib%d/\x1b%03d/%05d", i/10_000, i/100, i)
		d.Paths = append(d.Paths, api.PathChange{Path: path, Change: []string{"added", "removed"}[i%2]})
	}
	var short, long strings.Builder
	if err := WriteVersionDiff(&short, d, false); err != nil {
		t.Fatal(err)
	}
	const want = `The kernel changes from 6.1 to 6.12.

20003 paths differ:
CHANGE                    PATH
content, mode             /etc/ssh/sshd_config
5001 added, 5000 removed  /usr/lib0/
added                     /usr/lib0.d
5000 added, 5000 removed  /usr/lib1/
--all lists each path.
`
	if !strings.HasSuffix(short.String(), want) {
		t.Errorf("got\n%swant the end\n%s", &short, want)
	}
	if err := WriteVersionDiff(&long, d, true); err != nil {
		t.Fatal(err)
	}
	if got := strings.Count(long.String(), "/usr/lib"); got != 20_002 {
		t.Errorf("--all lists %d of the paths", got)
	}
	if strings.Contains(short.String()+long.String(), "\x1b") {
		t.Error("the output has an escape character")
	}
}
