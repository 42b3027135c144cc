package templates

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"text/template"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/fsm"
	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

func store(tb testing.TB, m *fsm.Machine, c inventory.Command) {
	tb.Helper()
	data, err := inventory.Envelope{Command: c}.Encode()
	if err != nil {
		tb.Fatal(err)
	}
	if r := m.Apply(&raft.Log{Index: m.View().Index + 1, Data: data}).(inventory.Result); r.Error != nil {
		tb.Fatal(r.Error)
	}
}

func apply(tb testing.TB, m *fsm.Machine, sections string) {
	tb.Helper()
	var a inventory.Apply
	if err := json.Unmarshal([]byte(`{"luna":1,`+sections+`}`), &a.Document); err != nil {
		tb.Fatal(err)
	}
	store(tb, m, a)
}

// cluster returns a cluster with the nodes n2, n9 and n10 in group a, and l1 in group b.
func cluster(tb testing.TB) *fsm.Machine {
	tb.Helper()
	m, address := fsm.New(), netip.MustParseAddr("10.0.255.253")
	secrets := inventory.Secrets{CACert: "c", CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)}
	store(tb, m, inventory.InitCluster{
		Cluster: inventory.Cluster{ClusterSettings: kit.Settings(address.String()), Secrets: secrets},
		Head:    inventory.Head{Name: "h1", Address: address, Addresses: []netip.Prefix{netip.PrefixFrom(address, 16)}},
	})
	apply(tb, m, `"cluster":{"vars":{"v":"1","site":"lab"}},"osimages":{"o":{"path":"/o"}},
		"networks":{"net":{"network":"10.0.0.0/16","gateway":"10.0.255.1"},"ib":{"network":"10.1.0.0/16"}},
		"groups":{"a":{"osimage":"o","vars":{"v":"2"},"interfaces":{"BOOTIF":{"4":"net"},"ib0":{"4":"ib"}}},"b":{"osimage":"o","interfaces":{"BOOTIF":{"4":"net"}}}},
		"otherdevs":{"nas":{"connected":{"net":"10.0.100.1"}}},
		"nodes":{"l1":{"group":"b"},"n2":{"group":"a","tags":["gpu","big"]},"n9":{"group":"a","vars":{"v":"3"}},"n10":{"group":"a"}}`)
	return m
}

func templateFile(text string) *inventory.File {
	return &inventory.File{Name: "/f", Content: text, Template: true}
}

func content(r *Renderer, f *inventory.File, node string) string {
	n, _ := r.inv.Node(node)
	b, err := r.Content(f, n)
	if err != nil {
		return "error: " + err.Error()
	}
	return string(b)
}

func TestDataAndFunctions(t *testing.T) {
	r := New(cluster(t).View())
	for text, want := range map[string]string{
		`{{with .Node}}{{.Name}} {{.Hostname}} {{.Group}} {{.OSImage}} {{.IP}} {{.Interfaces.ib0.IP}} {{.Interfaces.ib0.Network}}{{end}}`: "n2 n2.net a o 10.0.0.2 10.1.0.1 ib",
		`{{range .Nodes}}{{.}}={{.Vars.v}} {{end}}{{.Vars.site}} {{.Cluster.Vars.v}}`:                                                     "l1=1 n2=2 n9=3 n10=2 lab 1",
		`{{range .Groups}}{{.Name}}:{{hostlist .Nodes}}:{{.Vars.v}} {{end}}`:                                                              "a:n[2,9-10]:2 b:l1:1 ",
		`{{range .Heads}}{{.}} {{.IP}} {{.IPs.net}}{{end}} {{range .Devices}}{{.}} {{.IP}}{{end}}`:                                        "h1 10.0.255.253 10.0.255.253 nas 10.0.100.1",
		`{{.Networks.net.Prefix}} {{.Networks.net.Gateway}} {{.Cluster.FrontendAddress}}`:                                                 "10.0.0.0/16 10.0.255.1 10.0.255.253",
		`{{join "," (nodes "%a,-@gpu")}} {{len (nodes "@none")}} {{hostlist (nodes "n[1-9]")}}`:                                           "n9,n10 0 n[2,9]",
		`{{has "gpu" .Node.Tags}} {{has "x" .Node.Tags}} {{add .Vars.v -5}} {{mul .Vars.v 2}}`:                                            "true false -3 4",
		`{{split "a" .Vars.site | join "-" | upper | replace "L" "x"}} {{printf "%-4s|%03d" .Node 7}}`:                                    "x-B n2  |007",
		`{{or (index .Vars "cpus") "1"}}{{range .Nodes}}{{$ib := index .Interfaces "ib0"}}{{if $ib.IP}} {{.Name}}{{end}}{{end}}`:          "1 n2 n9 n10",
		`{{define "x"}}<{{.}}>{{end}}{{template "x" .Node.Name}}`:                                                                         "<n2>",
		"\ufeffa\r\n{{.Node.Name}}\r\n":          "a\nn2\n",
		"":                                       "",
		"a\n\n{{.Vars.cpus}}":                    `error: /f:3: the template fails for node 'n2': at <.Vars.cpus>: nothing has the name "cpus". Set vars.cpus=VALUE on the cluster, a group or a node`,
		"a\n{{range .Nodes}}\n{{.Title}}{{end}}": `error: /f:3: the template fails for node 'n2': at <.Title>: there is no field Title in a Node. Its fields are Name, Hostname, Group, OSImage, IP, MAC, Switch, Port, Tags, Interfaces, Vars`,
		"{{$unused := .Nope}}":                   `error: /f:1: the template fails for node 'n2': at <.Nope>: there is no field Nope in the template's data. Its fields are Cluster, Devices, Groups, Heads, Networks, Node, Nodes, Vars`,
		"a\n{{if .Node}}":                        "error: /f:2: the template is invalid: unexpected EOF",
	} {
		if got := content(r, templateFile(text), "n2"); got != want {
			t.Errorf("%s\ngives %q\n want %q", text, got, want)
		}
	}
}

// TestErrorInLoop has templates that fail only at n9, which is not the first node and does not get the file.
func TestErrorInLoop(t *testing.T) {
	r := New(cluster(t).View())
	const fails = `{{if eq .Vars.v "3"}}{{.Vars.cpus}}{{end}}`
	for text, want := range map[string]string{
		"{{range .Nodes}}" + fails + "{{end}}":                                                        "in a loop at node 'n9'",
		"{{range .Groups}}{{range .Nodes}}{{range .Tags}}{{break}}{{end}}" + fails + "{{end}}{{end}}": "in a loop at node 'n9'",
		`{{define "t"}}{{range .}}` + fails + `{{end}}{{end}}{{template "t" .Nodes}}`:                 "in a loop at node 'n9'",
		"{{range .Nodes}}{{$.Node}}" + fails + "{{end}}":                                              "for node 'n2', in a loop at node 'n9'",
		"{{if true}}{{range .Nodes}}{{.}}{{end}}{{.Vars.cpus}}{{end}}":                                "for node 'n2'",
	} {
		if got := content(r, templateFile(text), "n2"); !strings.Contains(got, "/f:1: the template fails "+want+": at <.Vars.cpus>") {
			t.Errorf("%s\ngives %q\n want %q", text, got, want)
		}
	}
}

// TestSegmentsEqualTheTemplate compares the results with those of text/template without segments and without a cache.
func TestSegmentsEqualTheTemplate(t *testing.T) {
	inv := cluster(t).View()
	pieces := []string{
		"text ", "{{- .Node.Name -}}", "{{.Vars.v}}", "{{$a}}", "{{$b}}", "{{$a := .Node.Name}}", "{{$a := len .Nodes}}", "{{$b := $a}}", "{{$b := .Vars.v}}",
		"{{$a = .Node.IP}}", "{{range .Nodes}}{{.Name}}{{end}}", "{{range .Nodes}}{{$a}}{{end}}", "{{range .Nodes}}{{$.Vars.v}}{{end}}", "{{range $a := .Groups}}{{$a}}{{$b}}{{end}}",
		"{{range .Nodes}}{{if eq .Name $.Node.Name}}me{{break}}{{end}}.{{end}}", "{{range .Nodes}}{{$b = .Name}}{{end}}", `{{if eq .Vars.v "2"}}{{.Node.Name}}{{else}}{{hostlist .Nodes}}{{end}}`,
		`{{index .Vars "v"}}`, `{{index .Vars (lower "V")}}`, `{{"v" | index .Vars}}`, "{{.Vars.site}}", "{{range .Vars}}{{.}}{{end}}", "{{.Node.Vars.v}}", "{{.Node.Tags}}",
		"{{($).Vars.v}}", "{{(.Node).IP}}", "{{range .Nodes}}{{with $}}{{.Vars.v}}{{end}}{{end}}", "{{range $n := .Nodes}}{{$n := $}}{{$n.Vars.v}}{{end}}",
		`{{range nodes "@none"}}{{else}}{{.Vars.v}}{{end}}`, `{{range .Nodes}}{{template "t" $}}{{end}}`, "{{with .Node}}{{.Group}}{{.Name}}{{end}}",
		`{{template "t" .}}`, `{{template "t" $b := .}}`, "{{print ($a := .Node.Group)}}", "{{$b := .}}", "{{with $b := .Node}}{{range .Tags}}{{$b}}{{end}}{{end}}",
	}
	rapid.Check(t, func(t *rapid.T) {
		text := `{{define "t"}}{{.Node.Group}}{{end}}{{$a := "a"}}{{$b := "b"}}` + strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 8).Draw(t, "pieces"), "")
		r, f := New(inv), templateFile(text)
		whole := template.Must(template.New("").Funcs(r.site.functions()).Parse(text))
		for _, name := range rapid.Permutation([]string{"l1", "n2", "n9", "n10", "n2"}).Draw(t, "nodes") {
			n, _ := inv.Node(name)
			var want strings.Builder
			if err := whole.Execute(&want, &Data{site: r.site, node: r.site.node(n)}); err != nil {
				t.Fatal(err)
			}
			if got := content(r, f, name); got != want.String() {
				t.Fatalf("%s gets %q, want %q", name, got, &want)
			}
		}
	})
}

func TestLoopOverNodesRunsOnce(t *testing.T) {
	r, f := New(cluster(t).View()), templateFile(`{{$me := .Node}}{{$all := nodes "*"}}# {{$me.Name}}{{range $all}} {{.Name}}{{end}}`)
	var wg sync.WaitGroup
	loops := make([]*byte, 4)
	for i, n := range slices.Collect(r.inv.Nodes()) {
		wg.Go(func() {
			parts, err := r.parts(f, r.site.node(n))
			if err != nil || string(joined(parts)) != "# "+n.Name+" l1 n2 n9 n10" {
				t.Errorf("%s gets %q: %v", n.Name, parts, err)
				return
			}
			loops[i] = &parts[len(parts)-1][0]
		})
	}
	if wg.Wait(); len(slices.Compact(loops)) != 1 {
		t.Error("the nodes do not share the result of the loop")
	}
}

func TestLimits(t *testing.T) {
	inv := cluster(t).View()
	for text, want := range map[string]string{
		`{{range 1000000000}}{{range 1000000000}}{{end}}{{end}}`:                                                       "takes longer than",
		`{{define "r"}}{{if lt . 90}}{{template "r" add . 1}}{{template "r" add . 1}}{{end}}{{end}}{{template "r" 0}}`: "takes longer than",
		`{{range 10000}}` + strings.Repeat("x", 10000) + `{{end}}`:                                                     "more than 8 MiB",
		`{{$a := "x"}}{{range 64}}{{$a = print $a $a}}{{end}}`:                                                         "more than 8 MiB",
		`{{$a := "x"}}{{range 64}}{{$a = printf "%[1]s%[1]s" $a}}{{end}}`:                                              "more than 8 MiB",
		`{{$a := "xx"}}{{range 64}}{{$a = replace "x" $a $a}}{{end}}`:                                                  "more than 8 MiB",
		`{{printf "` + strings.Repeat("%999999[1]d", 5000) + `" 1}}`:                                                   "more than 8 MiB",
	} {
		r := New(inv)
		if want == "takes longer than" {
			r.limit = 10 * time.Millisecond
		}
		if got := content(r, templateFile(text), "n2"); !strings.Contains(got, want) {
			t.Errorf("%.100s gives %.200q, want %q", text, got, want)
		}
	}
}

func TestSetup(t *testing.T) {
	m := cluster(t)
	big := `"content":"{{range 7000}}` + strings.Repeat("x", 1000) + `{{end}}","template":true`
	apply(t, m, `"accounts":{"ann":{"uid":7,"ssh_keys":"# c\n\nkey\r\n"}},"files":{"/a":{"content":"all"},"%a:/a":{"content":"base64:AP8=","owner":"u:g","secret":true},
		"/b":{"content":"{{.Vars.hunter2}}","template":true,"secret":true},"/x1":{`+big+`},"/x2":{`+big+`},"/x3":{`+big+`},"/z":{"link":"a"}}`)
	n, _ := m.View().Node("n2")
	var cache Cache
	r := cache.For(m.View())
	setup, problems := r.Setup(n)
	if f := setup.Files[0]; len(setup.Files) != 4 || string(f.Content) != "\x00\xff" || f.Owner != "u" || f.Group != "g" || f.Mode != 0o600 || setup.Files[3].Link != "a" {
		t.Errorf("%d files, the first: %+v", len(setup.Files), f)
	}
	if a := setup.Accounts[0]; *a.GID != 7 || !slices.Equal(a.SSHKeys, []string{"key"}) {
		t.Errorf("the account is %+v", a)
	}
	want := []string{
		"/b:1: the template fails for node 'n2': the reason is hidden, because the file is secret",
		"/x3: with this file, the files of node 'n2' have more than 16 MiB: put large files into the osimage",
	}
	if !slices.Equal(problems, want) || !slices.Equal(setup.Unrendered, []string{"/b", "/x3"}) {
		t.Errorf("unrendered %q: %q", setup.Unrendered, problems)
	}
	store(t, m, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n2", Stage: "boot.request"}}})
	if cache.For(m.View()) != r {
		t.Error("a report of a node has emptied the cache")
	}
	apply(t, m, `"cluster":{"vars+":{"hunter2":"x"}}`)
	if setup, _ := cache.For(m.View()).Setup(n); string(setup.Files[1].Content) != "x" {
		t.Errorf("after a new variable, the second file is %.20q", setup.Files[1].Content)
	}
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkTenThousandNodes renders 20 templates and a hosts file for each node. The first line of the hosts file names the
// node. The competitor is text/template without segments, for a hundredth of the nodes.
func BenchmarkTenThousandNodes(b *testing.B) {
	const count, sample = 10_000, 100
	m := cluster(b)
	var nodes, files []string
	for i := range count - 4 {
		nodes = append(nodes, fmt.Sprintf(`"node%05d":{"group":"a"}`, i))
	}
	for i := range 20 {
		files = append(files, fmt.Sprintf(`"/etc/f%d":{"template":true,"content":%q}`, i, strings.Repeat("name={{.Node.Name}}\naddress={{.Node.IP}}\nsite={{.Vars.site}}\n# a line of text\n", 3)))
	}
	files = append(files, `"/etc/hosts":{"template":true,"content":"# for {{.Node.Name}}\n{{range .Nodes}}{{.IP}} {{.Hostname}} {{.Name}}\n{{end}}"}`)
	apply(b, m, `"nodes":{`+strings.Join(nodes, ",")+`},"files":{`+strings.Join(files, ",")+`}`)
	inv := m.View()
	for b.Loop() {
		start, r := cpuTime(b), New(inv)
		for n := range inv.Nodes() {
			if setup, problems := r.Setup(n); len(setup.Files) != 21 {
				b.Fatal(problems)
			}
		}
		luna := cpuTime(b) - start
		start = cpuTime(b)
		for f := range inv.Files() {
			whole := template.Must(template.New("").Parse(f.Content))
			for _, n := range r.site.nodes()[:sample] {
				if err := whole.Execute(&strings.Builder{}, &Data{site: r.site, node: n}); err != nil {
					b.Fatal(err)
				}
			}
		}
		b.ReportMetric(luna.Seconds(), "luna-cpu-s")
		b.ReportMetric((cpuTime(b)-start).Seconds()*count/sample, "text/template-cpu-s")
	}
}
