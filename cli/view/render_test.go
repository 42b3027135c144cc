package view

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func TestTable(t *testing.T) {
	unset := (*string)(nil)
	for _, tc := range []struct {
		name string
		t    Table
		want string
	}{
		{"empty", Table{Header: []string{"Name"}}, `
+---------+
| Name    |
+---------+
+---------+
`},
		{"lines, unset and empty", Table{Header: []string{"Name", "Value"}, rows: [][]any{{"a", nil}, {nil, ""}, {unset, unset}, {true, "x\nyy\n"}}}, `
+---------+----------+
| Name    | Value    |
+---------+----------+
| a       | -        |
| None    |          |
| None    | -        |
| yes     | x        |
|         | yy       |
|         |          |
+---------+----------+
`},
		{"not ASCII", Table{Header: []string{"Name"}, rows: [][]any{{"größer"}, {"計算"}, {"e\u0301te\u0301"}}}, `
+-----------+
| Name      |
+-----------+
| größer    |
| 計算      |
| ` + "e\u0301te\u0301" + `       |
+-----------+
`},
		{"control characters", Table{Header: []string{"Name"}, rows: [][]any{{"a\x1b[2Jb"}, {"c\r"}, {"\td"}}}, `
+-----------+
| Name      |
+-----------+
| a` + "\uFFFD" + `[2Jb    |
| c` + "\uFFFD" + `        |
| ` + "\t" + `d        |
+-----------+
`},
	} {
		var b strings.Builder
		if err := tc.t.Write(&b); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(strings.TrimPrefix(tc.want, "\n"), b.String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tc.name, diff)
		}
	}
}

func TestOneLineCellsOfMixedGroups(t *testing.T) {
	nodes := []api.Node{
		{Name: "a", Group: "g", Interfaces: map[string]inventory.Addresses{"BMC": {V4: netip.MustParseAddr("10.31.0.9")}, "BOOTIF": {V4: netip.MustParseAddr("10.30.0.9")}, "ib0": {}}},
		{Name: "b", Group: "g", Interfaces: map[string]inventory.Addresses{"BMC": {V4: netip.MustParseAddr("10.31.0.10")}, "BOOTIF": {V4: netip.MustParseAddr("10.30.0.10"), V6: netip.MustParseAddr("fd00::a")}}},
		{Name: "c", Group: "h", Interfaces: map[string]inventory.Addresses{}},
	}
	var b strings.Builder
	if err := NodesTable(nodes, true).Write(&b); err != nil {
		t.Fatal(err)
	}
	want := `
+---------+----------+---------+-----------------+----------------------------+---------+
| Name    | Group    | MAC     | IPs                                                    |
+---------+----------+---------+-----------------+----------------------------+---------+
| a       | [g]      | None    | BMC: 10.31.0.9  | BOOTIF: 10.30.0.9          | ib0:    |
| b       | [g]      | None    | BMC: 10.31.0.10 | BOOTIF: 10.30.0.10 fd00::a           |
| c       | [h]      | None    |                                                        |
+---------+----------+---------+-----------------+----------------------------+---------+
`
	if diff := cmp.Diff(want[1:], b.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestStatusCell(t *testing.T) {
	now := created
	for _, tc := range []struct {
		status api.Status
		want   string
	}{
		{api.Status{Stage: "install.success", Time: now.Add(-70 * time.Second)}, "install.success - 0:01:10"},
		{api.Status{Stage: "install.download", Percent: 66.6666, Age: 3.4, Time: now.Add(-time.Hour)}, "install.download (66.67% / last update 3sec) - 1:00:00"},
		{api.Status{Stage: "boot.request", Time: now.Add(-73 * time.Hour)}, "boot.request - 3 days, 1:00:00"},
		{api.Status{Stage: "boot.request", Time: now.Add(-25 * time.Hour)}, "boot.request - 1 day, 1:00:00"},
		{api.Status{Stage: "boot.request", Time: now.Add(time.Hour)}, "boot.request - 0:00:00"},
		{api.Status{Stage: "install.partscript", Failed: true, Message: "mount: no such device\n", Time: now}, "install.partscript (failed) - 0:00:00\nmount: no such device"},
	} {
		if got := statusCell(&tc.status, now); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

// TestNodeProblems verifies that the table has a row for problems only if the node has problems.
func TestNodeProblems(t *testing.T) {
	for want, problems := range map[string][]string{
		"": nil,
		"| problems      | postscript: line 3: grub2-install /dev/sda: exit 127    |\n" +
			"|               | the BMC is not set up: no answer                        |\n": {
			"postscript: line 3: grub2-install /dev/sda: exit 127", "the BMC is not set up: no answer",
		},
	} {
		var b strings.Builder
		n := api.Node{Name: "node001", Group: "g", Status: &api.Status{Stage: "install.success", Time: created, Problems: problems}}
		if err := NodeTable(n, created).Write(&b); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(b.String(), want) || strings.Contains(b.String(), "problems") != (problems != nil) || !strings.Contains(b.String(), "install.success - 0:00:00") {
			t.Errorf("got\n%s\nwant the rows\n%s", b.String(), want)
		}
	}
}

func TestProgressInALog(t *testing.T) {
	var b strings.Builder
	now := created
	p := &Progress{w: &b, job: "pack compute", now: func() time.Time { return now }}
	for percent := range int64(101) {
		p.Show(api.JobEvent{Phase: "tree", Done: percent << 20, Total: 100 << 20, Message: "/a/file"})
		now = now.Add(300 * time.Millisecond)
	}
	p.Show(api.JobEvent{Phase: "initrd", Message: "dracut"})
	p.Show(api.JobEvent{Phase: "describe", Done: 5 << 20})
	for range 20 {
		now = now.Add(time.Second)
		p.Show(api.JobEvent{Phase: "describe", Done: 6 << 20})
	}
	p.Show(api.JobEvent{Phase: "done", Version: "v"})
	p.End()
	want := `pack compute: tree 0% (0 B of 100 MiB)
pack compute: tree 17% (17 MiB of 100 MiB)
pack compute: tree 34% (34 MiB of 100 MiB)
pack compute: tree 51% (51 MiB of 100 MiB)
pack compute: tree 68% (68 MiB of 100 MiB)
pack compute: tree 85% (85 MiB of 100 MiB)
pack compute: initrd: dracut
pack compute: describe (5.0 MiB)
pack compute: describe (6.0 MiB)
pack compute: describe (6.0 MiB)
pack compute: describe (6.0 MiB)
pack compute: describe (6.0 MiB)
`
	if diff := cmp.Diff(want, b.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestProgressOnATerminal(t *testing.T) {
	var b strings.Builder
	p := &Progress{w: &b, job: "pack compute", terminal: true, now: time.Now}
	p.Show(api.JobEvent{Phase: "tree", Done: 1, Total: 2, Message: "/a/file"})
	p.Show(api.JobEvent{Phase: "tree", Done: 2, Total: 2})
	p.Show(api.JobEvent{Phase: "initrd", Message: "dracut"})
	p.Show(api.JobEvent{Phase: "publish"})
	p.Show(api.JobEvent{Phase: "done"})
	p.End()
	want := "\rpack compute: tree 50% (1 B of 2 B)\x1b[K\rpack compute: tree 100% (2 B of 2 B)\x1b[K\rpack compute: initrd: dracut\x1b[K\n\rpack compute: publish\x1b[K\n"
	if diff := cmp.Diff(want, b.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
