package redact

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func read(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestEachStoredTextIsClassified fails for a new stored text, until somebody has decided whether the text can be a secret.
func TestEachStoredTextIsClassified(t *testing.T) {
	reviewed := map[string][]string{}
	for line := range strings.Lines(read(t, "testdata/harmless.txt")) {
		words := strings.Fields(line)
		reviewed[words[0]] = words[1:]
	}
	stored := read(t, fmt.Sprintf("../../inventory/testdata/format%d.txt", inventory.FormatVersion))
	texts := regexp.MustCompile(`(?m)^table ([\w-]+)\.(?:.*\.)?(\w+)[^.\n]* (?:string|uint8|JSON)$`).FindAllStringSubmatch(stored, -1)
	if len(texts) < 250 {
		t.Fatalf("only %d stored texts", len(texts))
	}
	for _, match := range texts {
		table, field := match[1], match[2]
		isDigest := field == "check" && table != "group"
		isSecret := secretFields[field] != harmless && !isDigest
		if isSecret == slices.Contains(reviewed[table], field) {
			t.Errorf("%s: add the field either to secretFields or to testdata/harmless.txt", match[0])
		}
		if isSecret && !slices.Contains(append([]string{"cluster", "bmc-login", "promoted-file"}, namedObjects...), table) {
			t.Errorf("%s: eachObject does not visit the table", match[0])
		}
		if !isSecret && slices.ContainsFunc(inventory.FieldsOf(table), func(f inventory.Field) bool { return f.Name == field && f.Secret }) {
			t.Errorf("%s: the field has the tag secret, and is missing in secretFields", match[0])
		}
	}
}

func TestClean(t *testing.T) {
	tx := inventory.Empty().Begin()
	for i, password := range []string{`a"<\'b`, "xy", "correct-horse-staple"} {
		tx.Put(&inventory.BMCSetup{ID: inventory.ID(i + 1), Name: fmt.Sprint("b", i), Password: password})
	}
	tx.Put(&inventory.Group{ID: 9, Name: "g", PreScript: new("PW='ab12c'\nfi\n"), PartScript: new(inventory.DefaultPartScript)})
	inv := tx.Commit(1)
	for text, want := range map[string]string{
		`1 a"<\'b 2 a\"\u003c\\'b 3 a\"<\\'b 4 a%22%3C%5C%27b 5 a"<\'\''b`: "1 # 2 # 3 # 4 # 5 #",
		"proxy xy":                        "proxy #",
		"correct-ho\nrse-staple":          "#\n#",
		"wrong login ab12c for a file":    "wrong login # for a file",
		"[ 1.5] ++ curl -u a:b x\nfailed": "[ 1.5] ++ curl #\nfailed",
		"https://u:p@host/v2?sig=1 fails": "https://#@host/v2?# fails",
		"root:$y$j9T$salt$hash:1":         "root:#:1",
		"quiet luna.token=AgE ro":         "quiet luna.token=# ro",
		"mount -t tmpfs tmpfs /sysroot":   "mount -t tmpfs tmpfs /sysroot",
		"8facd5a91b3c0e77 6.1.0-9-amd64":  "8facd5a91b3c0e77 6.1.0-9-amd64",
	} {
		trees := map[string]any{"console.txt": text}
		Clean(inv, trees)
		if got := trees["console.txt"]; got != strings.ReplaceAll(want, "#", inventory.Masked) {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

// TestLogStaysReadable has a script with ordinary words, an address and the name of a group.
func TestLogStaysReadable(t *testing.T) {
	script := "echo the server does not answer\n# configuration of the operation\nping 10.30.255.1\nROLE=compute\nKIND=node\nlogin ab12c\nlogin k3j4h5g6f7"
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Group{ID: 1, Name: "compute", PostScript: &script})
	inv := tx.Commit(1)
	const harmless = `msg="raft configuration changed" operation=compute err="node002 at 10.30.255.2 does not answer"`
	for line, want := range map[string]string{
		harmless: harmless,
		`msg=failed out="login ab12c \" msg=k3j4h5g6f7"`:   `msg=failed out="# \" msg=#"`,
		`msg=failed out="cut off msg=k3j4h5g6`:             `msg=failed out="cut off msg=#`,
		`msg=audit user=root result="invalid: not 'typo'"`: `msg=audit user=root result="invalid: #`,
	} {
		trees := map[string]any{"heads/h1/log.txt": line}
		Clean(inv, trees)
		if got := trees["heads/h1/log.txt"]; got != strings.ReplaceAll(want, "#", inventory.Masked) {
			t.Errorf("%q becomes %q, want %q", line, got, want)
		}
	}
}

func TestMountOptions(t *testing.T) {
	const layout = "partitions:\n  - {mount: /data, size: 50G, options: 'noatime,key_id=k3j4h5g6f7'} # options: old=z9y8x7w6\n"
	group := &inventory.Group{ID: 1, Name: "g", Disks: new(layout)}
	tx := inventory.Empty().Begin()
	tx.Put(group)
	trees := map[string]any{"group": Public(map[string]any{"disks": layout}), "console.txt": "mount: bad value k3j4h5g6f7 for /data"}
	public := fmt.Sprint(trees["group"])
	if regexp.MustCompile("noatime|k3j4|z9y8").MatchString(public) || !strings.Contains(public, "size: 50G") {
		t.Errorf("the public layout is %s", public)
	}
	Clean(tx.Commit(1), trees)
	if got := trees["console.txt"]; got != "mount: bad value "+inventory.Masked+" for /data" {
		t.Errorf("the console has %q", got)
	}
}

// TestOutputOfChecks has the last lines of failed checks in the record of a node, and in that of a deleted canary.
func TestOutputOfChecks(t *testing.T) {
	ofNode := inventory.Failure{Reason: "the check has failed: login ab12c", Check: "digest"}
	ofCanary := inventory.Failure{Reason: "the check has failed: licence k3j4h5g6f7 has expired", Check: "digest"}
	const harmless = "installed, but the SSH server does not answer"
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Node{ID: 1, Name: "n1"})
	tx.Put(&inventory.Attempt{Node: 1, Failure: ofNode})
	canaries := []inventory.Canary{{Node: 2, Failure: ofCanary}, {Node: 3, Failure: inventory.Failure{Reason: harmless}}}
	tx.Put(&inventory.Proof{Version: "v", Trials: []inventory.Trial{{Canaries: canaries}}})
	trees := map[string]any{"why.json": []any{ofNode.Reason, "n2: " + ofCanary.Reason, harmless}}
	Clean(tx.Commit(1), trees)
	if got := fmt.Sprint(trees["why.json"]); got != strings.ReplaceAll("[# n2: # "+harmless+"]", "#", inventory.Masked) {
		t.Errorf("the report has %s", got)
	}
}

func TestPublic(t *testing.T) {
	tree, err := Tree(json.RawMessage(`{"future":["x"],"ip":"10.0.0.1","kernopts":"ro mem=1G a=\"b c\" d='e f' YQ== word","name":"n","password":"10.0.0.1","vars":{"name":"x"}}`))
	got, _ := json.Marshal(Public(tree))
	const want = `{"future":["#"],"ip":"10.0.0.1","kernopts":"ro mem=1G a=# d=# # # #","name":"n","password":"#","vars":{"name":"#"}}`
	if err != nil || string(got) != strings.ReplaceAll(want, "#", inventory.Masked) {
		t.Errorf("%s, %v", got, err)
	}
}
