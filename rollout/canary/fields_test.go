package canary

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/rollout/outdated"
	"github.com/clustervision/luna/test/kit"
)

// fullSite has an object of each type with the name x, and a template that shows all data. The node x is in the group x.
const fullSite = `{
	"networks": {"x": {"network": "10.30.0.0/16"}, "y": {"network": "10.31.0.0/16"}, "z": {"network": "10.32.0.0/16"}, "six": {"network": "fd00::/64"}},
	"osimages": {"compute": {"path": "/images/compute", "kernver": "6.1"}, "y": {"path": "/images/y", "kernver": "6.1"}},
	"bmcsetups": {"x": {}, "y": {}},
	"netboots": {"x": {}, "y": {}},
	"groups": {
		"x": {"osimage": "compute", "bmcsetup": "x", "interfaces": {
			"BOOTIF": {"4": "x"}, "BMC": {"4": "y"}, "x": {"4": "z"}, "eno3": {}, "eno4": {}, "bond0": {"members": ["eno3"]}, "vlan9": {"type": "vlan", "parent": "x", "vlan": 9}}},
		"y": {"osimage": "compute", "interfaces": {"BOOTIF": {"4": "x"}}}},
	"switches": {"sw": {"network": "x", "snmp_user": "luna", "snmp_auth": "12345678"}, "y": {"network": "x"}},
	"otherdevs": {"dev": {"connected": {"x": "10.30.9.1"}}},
	"nodes": {"x": {"group": "x", "mac": "52:54:00:00:00:01", "bmc_system": "1"}, "peer": {"group": "x", "mac": "52:54:00:00:00:02", "bmc_system": "2"},
		"other": {"group": "y", "mac": "52:54:00:00:00:03"}},
	"accounts": {"x": {"uid": 2000, "gid": 2000}, "y": {"gid": 2001}},
	"files": {"/etc/x": {"content": "{{1}}"}, "/etc/link": {"link": "/etc/x"}, "@y:/etc/tag": {"content": "tag"}, "/etc/data": {"template": true, "content":
		"{{range .Nodes}}{{.}} {{.Hostname}} {{.Group}} {{.OSImage}} {{.MAC}} {{.Switch}} {{.Port}} {{.Tags}} {{.Interfaces}} {{.Vars}} {{$.Cluster}} {{$.Networks}}{{range $.Devices}}{{.IPs}}{{end}}{{end}}"}}}`

// places has the documents in which a field of an object stands for FIELD.
var places = map[string][]string{
	"cluster":  {`{"cluster": {FIELD}}`},
	"network":  {`{"networks": {"x": {FIELD}}}`, `{"networks": {"z": {FIELD}}}`},
	"osimage":  {`{"osimages": {"compute": {FIELD}}}`},
	"switch":   {`{"switches": {"sw": {FIELD}}}`},
	"otherdev": {`{"otherdevs": {"dev": {FIELD}}}`},
	"file":     {`{"files": {"/etc/x": {FIELD}}}`, `{"files": {"/etc/link": {FIELD}}}`},
	"interface": {
		`{"groups": {"x": {"interfaces": {"x": {FIELD}}}}}`, `{"groups": {"x": {"interfaces": {"bond0": {FIELD}}}}}`,
		`{"groups": {"x": {"interfaces": {"vlan9": {FIELD}}}}}`,
	},
}

// samples are values of all kinds. A field gets those that it accepts.
var samples = []string{
	`true`, `false`, `2`, `1`, `1500`, `7060`, `"y"`, `"peer"`, `"BOOTIF"`, `"/y"`, `"0600"`, `"2030-01-31"`, `"1:2:3:4:5"`, `"mode=802.3ad"`, `"infiniband"`,
	`"10.30.7.7"`, `"10.30.7.7,10.30.7.8"`, `"10.30.8.1-10.30.8.9"`, `"10.30.0.0/15"`, `"10.32.0.0/15"`, `"52:54:00:00:00:09"`, `"password"`, `".1.3.6.1.2.1.17.4.3.1.2"`,
	`"0000000000000001"`, `"0000000000000002"`, `"y IN A 10.30.7.7"`, `"7.7 IN PTR y."`, `"$6$salt$` + strings.Repeat("a", 86) + `"`,
	`"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGGXv1N1vQ0PQ6CZXfbUZq2X0R4mVXp1vJZJcZ8o0dTn"`, `"- partitions: [{mount: /scratch}]"`,
	`"#!ipxe"`, `"y@sha256:` + strings.Repeat("a", 64) + `"`,
	`["y"]`, `["eno4"]`, `["52:54:00:00:00:09"]`, `["10.30.7.7"]`, `["10.99.7.7"]`, `["10.50.0.0/16=10.32.0.9"]`,
	`{"y": "1"}`, `{"x": "10.30.7.7"}`, `{"x": {"4": "10.32.7.7"}}`, `{"x": {"6": "six"}}`,
}

// sentTo returns what the heads really send to a node: the boot script, the plan, and the files and accounts.
func sentTo(inv *inventory.Inventory, name string) (script, plan, files string) {
	n, _ := inv.Node(name)
	heads := boot.Site{Inventory: inv}
	p, err := heads.Plan(n, "")
	setup, _ := templates.New(inv).Setup(n)
	text := func(v any) string {
		b, _ := json.Marshal(v)
		return string(b)
	}
	// This option only lets the installer choose among the cards, and changes nothing in the system.
	script = regexp.MustCompile(` luna\.macs=\S+`).ReplaceAllString(heads.BootScript(n, "ticket"), "")
	return script, text(p) + fmt.Sprint(err), text(setup)
}

// TestEachField changes each field of each type of objects. A node that gets anything else needs a canary, and no other node does.
func TestEachField(t *testing.T) {
	proven := newSite(t, inventory.FormatVersion, fullSite)
	proven.build("compute")
	proven.build("y")
	nodes := []string{"x", "peer", "other"}
	proven.redeploy(nodes...)
	objects := []string{"interface"}
	for section := range reflect.TypeFor[inventory.Document]().Fields() {
		key, _, _ := strings.Cut(section.Tag.Get("json"), ",")
		if key == "cluster" {
			objects = append(objects, key)
		} else if object := inventory.ObjectOf(key); object != "" {
			objects = append(objects, object)
		}
	}
	effective := 0
	for _, object := range objects {
		for _, field := range inventory.FieldsOf(object) {
			t.Run(object+"."+field.Name, func(t *testing.T) {
				documents := changesOf(proven, object, field)
				if documents == nil {
					t.Fatal("the field accepts none of the samples")
				}
				for _, document := range documents {
					s := proven.copy(t)
					s.apply(document)
					for _, name := range nodes {
						effective += checkChange(proven, s, name, document)
					}
				}
			})
		}
	}
	if effective < 200 {
		t.Errorf("only %d changes have reached a node", effective)
	}
}

// changesOf returns the documents that change a field: one for each choice, or else for the first two samples that the field accepts.
func changesOf(s *site, object string, field inventory.Field) (documents []string) {
	values := samples
	limit := 2
	if field.Choices != nil {
		values = nil
		limit = len(field.Choices)
	}
	for _, choice := range field.Choices {
		values = append(values, strconv.Quote(choice))
	}
	usualPlace := fmt.Sprintf(`{%q: {"x": {FIELD}}}`, inventory.SectionOf(object))
	candidates := places[object]
	if candidates == nil {
		candidates = []string{usualPlace}
	}
	for _, place := range candidates {
		for _, value := range values {
			text := strings.Replace(place, "FIELD", strconv.Quote(field.Name)+": "+value, 1)
			if len(documents) < limit && json.Unmarshal([]byte(text), new(inventory.Document)) == nil && isChange(s, text) {
				documents = append(documents, text)
			}
		}
	}
	return documents
}

func isChange(s *site, document string) bool {
	result, changes, _ := s.machine.Preview(inventory.Envelope{At: s.now, Command: inventory.Apply{Document: kit.Document(document)}})
	return result.Error == nil && len(changes) > 0
}

// checkChange compares a node in two sites, and returns 1 if the node gets anything else.
func checkChange(before, after *site, name, document string) int {
	t := after.t
	inv := after.machine.View()
	oldScript, oldPlan, oldFiles := sentTo(before.machine.View(), name)
	script, plan, files := sentTo(inv, name)
	need := outdated.Compare(inv).Need(after.node(name))
	verdict := after.verdict(name)
	_, hasEntry := inv.NextNetboot(after.node(name))
	switch {
	case hasEntry: // rollouts skip the node
		if need != outdated.Current {
			t.Errorf("%s: %s needs %q, which no rollout would give it", document, name, need)
		}
	case inv.BootsLocally(after.node(name)): // installs nothing
	case script == oldScript && plan == oldPlan && files == oldFiles:
		// The boot script for GRUB and the plan for a later version can differ, too.
		// A new check needs a canary that has passed it.
		isElsewhere := strings.Contains(document, "secureboot") || strings.Contains(document, `"check"`)
		if need != outdated.Current || (verdict != "batch" && !isElsewhere) {
			t.Errorf("%s: %s gets the same as before, but needs %q as %s", document, name, need, verdict)
		}
		return 0
	case verdict != "canary":
		t.Errorf("%s: %s gets something else, but restarts as %s", document, name, verdict)
	case after.node(name).MAC != before.node(name).MAC:
		if need != "" {
			t.Errorf("%s: the new machine of %s has not booted, but needs %q", document, name, need)
		}
	case files != oldFiles && !slices.Contains([]outdated.Need{outdated.Sync, outdated.Restart}, need):
		t.Errorf("%s: %s gets other files, but needs %q", document, name, need)
	}
	return 1
}

func TestListOfNodesNeedsOnlyASync(t *testing.T) {
	s := newSite(t, inventory.FormatVersion, fullSite)
	s.redeploy("x", "other")
	for _, change := range []inventory.Command{
		inventory.Apply{Document: kit.Document(`{"nodes": {"new": {"group": "x"}}}`)},
		kit.Delete("node", "peer"),
	} {
		s.do(change)
		for _, name := range []string{"x", "other"} {
			if need := outdated.Compare(s.machine.View()).Need(s.node(name)); need != outdated.Sync || s.verdict(name) != "batch" {
				t.Errorf("%s needs %q as %s", name, need, s.verdict(name))
			}
		}
	}
}

func TestOwnValuesShareACanary(t *testing.T) {
	s := newSite(t, inventory.FormatVersion, basicSite)
	s.apply(`{"files": {"/etc/rank": {"template": true, "content": "{{.Node.Name}} {{index .Vars \"rank\"}}"}}}`)
	for round := range 2 {
		s.apply(fmt.Sprintf(`{"nodes": {"n1": {"vars": {"rank": "1%[1]d"}}, "n2": {"vars": {"rank": "2%[1]d"}}}}`, round))
		if verdict := s.verdict("n2"); verdict != "canary" {
			t.Errorf("round %d: n2 restarts first as %s", round, verdict)
		}
		s.redeploy("n1")
		s.apply(fmt.Sprintf(`{"cluster": {"comment": "%d"}}`, round))
		if verdict := s.verdict("n2"); verdict != "batch" {
			t.Errorf("round %d: n2 follows as %s", round, verdict)
		}
		s.redeploy("n2")
	}
	// A node without a change proves nothing about the values of another node.
	s.apply(`{"nodes": {"n2": {"vars": {"rank": "9"}}}}`)
	s.redeploy("n1")
	if verdict := s.verdict("n2"); verdict != "canary" {
		t.Errorf("n2 follows an unchanged node as %s", verdict)
	}
}
