package redact

import (
	"iter"
	"reflect"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// kind tells how a field holds secrets.
type kind int

const (
	harmless kind = iota
	password      // the whole value is a secret, however short
	prose         // a secret can be anywhere in the text
	options       // kernel options, of which the values are prose
	layout        // disk layouts, of which the values of mount options are prose
	content       // each part is a secret, if the file is or was secret
)

// secretFields has the JSON names of the stored fields with secrets. TestEachStoredTextIsClassified demands a decision for a new field.
var secretFields = map[string]kind{
	"password": password, "initial_password": password, "bmc_password": password, "factory_password": password,
	"read": password, "rw": password, "snmp_auth": password, "snmp_priv": password,
	"gossip_key": password, "boot_key": password, "previous_boot_key": password, "identity_key": password, "bmc_key": password,
	"ca_key": prose, "prescript": prose, "partscript": prose, "postscript": prose, "reload": prose, "check": prose, "console_command": prose,
	"script": prose, "vars": prose, "params": prose, "include": prose, "rev_include": prose,
	"kernopts": options, "disks": layout, "content": content,
}

// namedObjects are the types of objects with secrets, besides the cluster and the records of BMCs.
var namedObjects = []string{"network", "osimage", "bmcsetup", "group", "switch", "node", "account", "file", "netboot"}

// eachObject visits the objects with secrets, and their earlier states in the log of changes.
func eachObject(inv *inventory.Inventory, visit func(any)) {
	cluster, _ := inv.Cluster()
	visit(cluster)
	for record := range inventory.BMCRecords(inv) {
		visit(record)
	}
	for _, object := range namedObjects {
		for o := range inv.All(object) {
			visit(o)
		}
	}
	for f := range inv.Promoted().Files() {
		visit(f)
	}
	for entry := range inv.Entries() {
		for _, change := range entry.Changes {
			change.After = nil // equals the present object, or the state before a later change
			before, _, _ := change.Objects()
			visit(before)
		}
	}
}

// secrets is a set of secrets.
type secrets map[secret]bool

type secret struct {
	text string
	kind kind // password, prose or content
}

// secretsOf returns the present and the earlier secrets of a cluster.
func secretsOf(inv *inventory.Inventory) secrets {
	all := secrets{}
	var files []*inventory.File
	wasSecret := map[inventory.ID]bool{}
	eachObject(inv, func(o any) {
		all.add(reflect.ValueOf(o), harmless)
		if f, ok := o.(*inventory.File); ok {
			files = append(files, f)
			wasSecret[f.ID] = wasSecret[f.ID] || f.Secret
		}
	})
	for _, f := range files {
		if wasSecret[f.ID] {
			b, _ := f.Bytes() // a stored content is valid
			all[secret{string(b), content}] = true
		}
	}
	all.addProse(checkOutputs(inv))
	delete(all, secret{inventory.DefaultPartScript, prose})
	delete(all, secret{inventory.DefaultPostScript, prose})
	return all
}

// add adds the secrets in a value, which belongs to a field of the given kind.
func (s secrets) add(v reflect.Value, k kind) {
	switch v.Kind() {
	case reflect.String:
		s.addText(v.String(), k)
	case reflect.Pointer:
		s.add(v.Elem(), k)
	case reflect.Slice, reflect.Map:
		if v.Type() == reflect.TypeFor[[]byte]() {
			s.addText(string(v.Bytes()), k)
			return
		}
		for _, element := range v.Seq2() {
			s.add(element, k)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			s.add(value, secretFields[name])
		}
	default:
	}
}

func (s secrets) addText(text string, k kind) {
	switch k {
	case password, prose:
		s[secret{text, k}] = true
	case options:
		_, values := splitOptions(text)
		s.addProse(values)
	case layout:
		_, values := splitLayout(text)
		s.addProse(values)
	case harmless, content:
	}
}

func (s secrets) addProse(texts []string) {
	for _, text := range texts {
		s[secret{text, prose}] = true
	}
}

// checkOutputs returns the reasons of the failures by --check. These reasons end with the last line of the command.
func checkOutputs(inv *inventory.Inventory) (reasons []string) {
	add := func(f inventory.Failure) {
		if f.Check != "" {
			reasons = append(reasons, f.Reason)
		}
	}
	for n := range inv.Nodes() {
		add(inv.Attempt(n.ID).Failure)
	}
	for proof := range inv.Proofs() {
		for _, trial := range proof.Trials {
			for _, canary := range trial.Canaries {
				add(canary.Failure)
			}
		}
	}
	return reasons
}

// minProse is the length from which a part of prose counts as a secret. Shorter parts are words such as "fi" and "yes".
const minProse = 4

// parts returns the texts that a program may print alone: a password, or the lines and the assigned values of prose.
func (s secret) parts() iter.Seq[string] {
	return func(yield func(string) bool) {
		if s.kind == password {
			yield(s.text)
			return
		}
		for line := range strings.Lines(s.text) {
			parts := []string{strings.TrimSpace(line)}
			for _, match := range assigned.FindAllStringSubmatch(line, -1) {
				parts = append(parts, match[1])
			}
			for _, part := range parts {
				if len(part) >= minProse && !yield(part) {
					return
				}
			}
		}
	}
}
