package migrate

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/clustervision/luna/inventory"
)

var update = flag.Bool("update", false, "write testdata/*.golden anew")

var samples = []string{"warewulf46.conf", "warewulf43.conf", "xcat.stanza", "bond-4.5.conf", "primary-without-mac.conf", "diskful.stanza", "disks.conf", "site.conf", "site.stanza"}

func sample(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// describe returns a line for each object of the result, and the other parts of the result.
func describe(t *testing.T, name string, content []byte, o Options) string {
	t.Helper()
	if Recognize(content) == "" {
		t.Fatalf("%s is not recognized", name)
	}
	r, err := Read(name, content, o)
	if err != nil {
		t.Fatal(err)
	}
	var sections map[string]json.RawMessage
	if err := json.Unmarshal(r.JSON, &sections); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, s := range inventory.Sections {
		var objects map[string]json.RawMessage
		if text := sections[s.Section]; text != nil && json.Unmarshal(text, &objects) != nil {
			t.Fatalf("%s: %s", s.Section, text)
		}
		for _, name := range slices.Sorted(maps.Keys(objects)) {
			fmt.Fprintf(&b, "%s %s %s\n", s.Object, name, objects[name])
		}
	}
	if sections["cluster"] != nil {
		fmt.Fprintf(&b, "cluster %s\n", sections["cluster"])
	}
	fmt.Fprintf(&b, "images %v\nwithout DHCP %v\n", r.Images, r.WithoutDHCP)
	for _, l := range r.Dropped {
		mark := map[bool]string{true: "urgent: "}[l.IsUrgent] + map[bool]string{true: "harmless: "}[l.IsHarmless]
		fmt.Fprintln(&b, strings.TrimSpace(mark+l.Text+"\n"+l.Command))
	}
	if strings.Contains(fmt.Sprint(r.Dropped), "Hunter2") {
		t.Errorf("the list of losses has a password: %v", r.Dropped)
	}
	return b.String()
}

// TestSamples compares the conversions with the golden files, also for the files as Windows saves them.
func TestSamples(t *testing.T) {
	for _, name := range samples {
		content := sample(t, name)
		if *update {
			if err := os.WriteFile(filepath.Join("testdata", name+".golden"), []byte(describe(t, name, content, Options{})), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		crlf := bytes.ReplaceAll(content, []byte("\n"), []byte("\r\n"))
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(crlf)
		if err != nil {
			t.Fatal(err)
		}
		for i, variant := range [][]byte{content, crlf, wide, append([]byte("\ufeff"), content...), bytes.TrimSpace(content)} {
			if got := describe(t, name, variant, Options{}); got != string(sample(t, name+".golden")) {
				t.Errorf("variant %d of %s gives:\n%s", i, name, got)
			}
		}
	}
}

func TestOtherFiles(t *testing.T) {
	for _, text := range []string{"name,mac\nnodes,52:54:00:00:00:01\n", "luna: 1\nnodes:\n  n1: {}\n", "PK\x03\x04\x00\nnodes:\n"} {
		if program := Recognize([]byte(text)); program != "" {
			t.Errorf("%q is a file of %s", text, program)
		}
	}
}

func TestErrors(t *testing.T) {
	const device, object = "nodes:\n  n1:\n    network devices:\n      default:\n", "n1:\n  objtype=node\n"
	for text, want := range map[string]string{
		"WW_INTERNAL: 45\nipaddr: 10.0.0.9\n":                                    "f has no node in it: import nodes.conf",
		"nodes: {}\n":                                                            "f has no node",
		"nodes:\n  - n1\n":                                                       "f:2: 'nodes' must have keys",
		"nodes:\n  n1: {}\n  n1: {}\n":                                           "f:3: 'n1' stands here for the second time",
		"nodes:\n  n1:\n\tcomment: x\n":                                          "f:3: this is not valid YAML",
		"nodes:\n  n1:\n    ipmi:\n      password: *Hunter2\n":                   "f:4: this is not valid YAML: a value that begins with '*' needs quotes",
		"nodes:\n  n1: &a\n    <<: *a\n":                                         "f:2: a node must have keys",
		device + "        ipaddr: 10.0.0.300\n":                                  "f:5: network devices.default.ipaddr: '10.0.0.300' is not an IP address",
		device + "        ipaddr: 10.0.0.1\n":                                    "f:5: no network has the address 10.0.0.1 of n1: add its netmask",
		device + "        ipaddr: 10.0.0.1\n        netmask: 255.0.255.0\n":      "f:6: network devices.default.netmask: '255.0.255.0' is not a netmask",
		device + "        hwaddr: 52:54\n":                                       "f:5: network devices.default.hwaddr: Invalid MAC address",
		"Object name: n1\n    bmcpassword=Hunter2\n":                             "f:1: this is the output of lsdef without -z",
		object + "  bmcpassword Hunter2\n":                                       "f:3: the line is neither",
		object + "n2:\n  ip=10.0.0.1\n":                                          "f:3: 'n2' has no objtype",
		object + "  ip=10.0.0.1\n":                                               "f:3: no network has the address 10.0.0.1 of n1: append the output of `lsdef -t network -z`",
		object + "  bmc=/\\z/-bmc/\n":                                            "f:3: bmc of n1 is an expression",
		object + "  groups=a\na:\n  objtype=group\n  ip=|n(\\d+)|10.0.0.($1)|\n": "f:6: ip of n1 is an expression",
		object + "  ip=10.0.0.1\nn2:\n  objtype=node\n  ip=10.0.0.1\na:\n  objtype=network\n  net=10.0.0.0/8\n": "f:6: n2 has the address 10.0.0.1, which n1 has too, from line 3",
		"nodes: [" + strings.Repeat(",", maxValues+1):                                                           "import it in parts",
	} {
		_, err := Read("f", []byte(text), Options{})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "Hunter2") {
			t.Errorf("%.200q: %v, want %s", text, err, want)
		}
	}
}

// TestLoginForEachNode verifies that different passwords do not give a group for each node.
func TestLoginForEachNode(t *testing.T) {
	text := "nodes:\n"
	for i := range 12 {
		text += fmt.Sprintf("  n%d:\n    ipmi: {username: root, password: Hunter2-%[1]d, ipaddr: 10.0.0.%d/24}\n", i, i+1)
	}
	got := describe(t, "f", []byte(text), Options{})
	if strings.Count(got, "\ngroup ") != 1 || !strings.Contains(got, "f:3: the login of the BMC (n[0-11]): the file has more than 10 logins") {
		t.Error(got)
	}
}

// FuzzRead verifies that each file gives a document or an error.
func FuzzRead(f *testing.F) {
	for _, name := range samples {
		f.Add(sample(f, name))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		if r, err := Read("f", content, Options{}); err == nil && !json.Valid(r.JSON) {
			t.Errorf("no document: %s", r.JSON)
		}
	})
}

func TestQuotedKernelOptionIsOneValue(t *testing.T) {
	const conf = `nodeprofiles:
  p: {kernel: {args: ['acpi_osi="Windows 2015"', 'acpi_osi="Windows 2020"']}}
nodes:
  n1: {profiles: [p], image name: el9, kernel: {args: ['~acpi_osi="Windows 2015"']}}
`
	if got := describe(t, "nodes.conf", []byte(conf), Options{}); !strings.Contains(got, `"kernopts":"acpi_osi=\"Windows 2020\""`) {
		t.Error(got)
	}
}

func TestVLANOfTheBMC(t *testing.T) {
	const xcat = "net:\n  objtype=network\n  net=10.0.0.0/24\nn1:\n  objtype=node\n  bmc=10.0.0.1\n  bmcvlantag=%s\n"
	const warewulf = "nodes:\n  n1:\n    ipmi: {ipaddr: 10.0.0.1/24, tags: {vlan: %s}}\n"
	for _, file := range []string{xcat, warewulf} {
		for tag, want := range map[string]string{"11": `"vlan":11`, "off": "the BMC keeps its VLAN", "4095": "the BMC keeps its VLAN"} {
			if got := describe(t, "f", fmt.Appendf(nil, file, tag), Options{}); !strings.Contains(got, want) {
				t.Errorf("the tag %s gives no %s:\n%s", tag, want, got)
			}
		}
	}
}
