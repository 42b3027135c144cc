package fsm_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/problem"
	"github.com/clustervision/luna/test/kit"
)

// objectStories returns sequences that reach the rules about BMCs, accounts, addresses and the records of rollouts and tests.
// They have the words of ruleStories, and those of objectDocuments and objectCommands.
func objectStories() []string {
	const (
		expiry = " tick tick tick "
		boot   = " 1m address 1s script 1s begin 1s success "
	)
	return []string{
		// Netboot entries.
		"upload tool start once undo undo once card undo no-card once card delete undo once undo:1 delete-tool restore lose-upload delete-tool tick",
		"tool harmless disk begin write installed wipe once start start undo installer once start netboot always restore",
		"tool partscript always start begin write success wipe begin write success 1m script -1s started 2s started",
		// Drafts of files, and SSH servers.
		"accounts files" + boot + "other-files promote-files undo undo files sync-promotes other-files boot-promotes stale-trials undo:2",
		"accounts files" + boot + "other-files promote-files files undo:1 secret-file promote-files undo files rename-user undo restore",
		boot + "files promote-files other-files sync-promotes lost-ssh" + boot + "lost-ssh card files",
		// DHCP in an IPv6 network.
		"dhcp6 undo dhcp6 delete",
		// Shared BMCs.
		"bmcs guest blades guest same-system no-system guest-address chain third delete undo:1 own-bmc undo delete-blades undo",
		"bmcs bmc-address same-address blades same-address new-address undo own-bmc bmc-mac same-bmc-mac guest-bmc-mac third",
		"bmcs blades guest bmc-step redfish accept login own-bmc undo no-bmcs undo",
		"bmcs blades boot-address chassis full-chassis",
		// Logins of BMCs.
		"bmcs factory console bmc-address bmc-mac login bmc-step stale-step next-step stale-login next-login accept redfish delete add bmc-step",
		"bmcs redfish other-keys accept other-keys login delete bmc-step accept add bmc-address bmc-step card next-step new-address delete undo",
		"bmcs redfish login delete accept-key add accept-key redfish delete",
		"bmcs derived-login bmc-password login login group-vlan node-vlan tagged undo untagged numbered-init numbered-setup",
		// The maintenance of a node outlasts its machine.
		"maintenance card undo undo:2",
		// Further boot cards.
		"fixed other-card taken-card take-card undo swap-cards undo card undo delete taken-card undo:1 undo undo:3 no-card other-card",
		// Accounts and kernel options.
		"accounts dates no-key add-key add-keys remove-key rename-user rename-group rename-root undo undo:2 undo:4",
		"kernopts more-kernopts fewer-kernopts more-kernopts undo kernel",
		// An address of a node and of a lease.
		"fixed delete range lease" + expiry + "applied",
		"fixed delete range lease no-range applied" + expiry,
		"no-card range lease no-range fixed delete applied fixed delete" + expiry + "applied",
		"no-card range lease no-range range lease no-range fixed" + expiry + "delete applied",
		// Answers of a system that is stopping, and an order that has lost its permissions.
		boot + "1s restart 9s up 1s up" + boot + "1s up 1s restart 1s old-up 1s up",
		"disk erase card undo begin write postscript installed",
		// Records about versions and nodes.
		"rollout rollout stale-rollout stale-attempt end-rollout pack drop:1 end-rollout:1 rollout delete rollout undo",
		"test test pack test test:1 pack drop:2 test spare pack-spare test-spare delete-spare test",
		"1h follow:1 follow follow:2 1h full-pack full-pack follow:1 withdraw 1h follow:1",
		"bare-pack full-pack bare-pack", // a version gains a comment and a package list, and keeps them
		"hardware 1h hardware -2h hardware 3h full-status delete add full-status hardware",
		"cards begin success cards cards no-cards cards 1s no-cards",
	}
}

var objectDocuments = map[string]string{
	"bmcs":           `{"bmcsetups": {"base": {}}, "groups": {"compute": {"bmcsetup": "base", "interfaces": {"BMC": {"4": "ipmi"}}}}}`,
	"dhcp6":          `{"networks": {"rack6": {"network": "fd00:66::/64", "gateway": "fd00:66::1", "dhcp": true}}, "groups": {"compute": {"interfaces": {"BOOTIF": {"6": "rack6"}}}}}`,
	"group-vlan":     `{"groups": {"compute": {"interfaces": {"BMC": {"vlan": 11}}}}}`,
	"node-vlan":      `{"nodes": {"n1": {"bmc_vlan": 12}}}`,
	"maintenance":    `{"nodes": {"n1": {"maintenance": "ticket 4712"}}}`,
	"bmc-password":   `{"bmcsetups": {"base": {"password": "other"}}}`,
	"no-bmcs":        `{"groups": {"compute": {"interfaces": {"BMC": null}}}}`,
	"factory":        `{"nodes": {"n1": {"bmc_user": "ADMIN", "bmc_password": "label"}}}`,
	"console":        `{"bmcsetups": {"base": {"console_command": "console {system}", "console_port": 2200}}}`,
	"blades":         `{"nodes": {"n1": {"bmc_system": "1"}, "n2": {"bmc_system": "2"}}}`,
	"same-system":    `{"nodes": {"n2": {"bmc_system": "1"}}}`,
	"no-system":      `{"nodes": {"n1": {"bmc_system": ""}}}`,
	"guest":          `{"nodes": {"n2": {"bmc_of": "n1"}}}`,
	"own-bmc":        `{"nodes": {"n2": {"bmc_of": null}}}`,
	"chain":          `{"nodes": {"n3": {"group": "compute", "bmc_system": "3", "bmc_of": "n2"}}}`,
	"third":          `{"nodes": {"n3": {"group": "compute", "bmc_system": "3", "bmc_mac": "52:54:00:00:01:01"}}}`,
	"bmc-address":    `{"nodes": {"n1": {"interfaces": {"BMC": {"4": "10.31.0.9"}}}}}`,
	"same-address":   `{"nodes": {"n2": {"interfaces": {"BMC": {"4": "10.31.0.9"}}}}}`,
	"guest-address":  `{"nodes": {"n2": {"bmc_of": "n1", "interfaces": {"BMC": {"4": "10.31.0.7"}}}}}`,
	"new-address":    `{"nodes": {"n1": {"interfaces": {"BMC": {"4": "10.31.0.8"}}}, "n2": {"interfaces": {"BMC": {"4": "10.31.0.8"}}}}}`,
	"other-card":     `{"nodes": {"n1": {"other_macs+": ["52:54:00:00:02:01"]}}}`,
	"taken-card":     `{"nodes": {"n2": {"mac": "52:54:00:00:00:02", "other_macs": ["52:54:00:00:02:01"]}}}`,
	"take-card":      `{"nodes": {"n2": {"mac": "52:54:00:00:02:01"}}}`,
	"swap-cards":     `{"nodes": {"n1": {"mac": "52:54:00:00:02:01", "other_macs": ["52:54:00:00:00:01"]}}}`,
	"bmc-mac":        `{"nodes": {"n1": {"bmc_mac": "52:54:00:00:01:01"}}}`,
	"same-bmc-mac":   `{"nodes": {"n2": {"bmc_mac": "52:54:00:00:01:01"}}}`,
	"guest-bmc-mac":  `{"nodes": {"n2": {"bmc_mac": "52:54:00:00:01:02"}}}`,
	"boot-address":   `{"nodes": {"n1": {"interfaces": {"BOOTIF": {"4": "10.30.0.9"}}}, "n2": {"interfaces": {"BMC": {"4": "10.30.0.9"}}}}}`,
	"chassis":        chassis(1, 63),
	"full-chassis":   chassis(64, 64),
	"no-key":         `{"accounts": {"ann": {"ssh_keys+": null}}}`,
	"dates":          `{"accounts": {"ann": {"expires": "2030-01-31", "aging": "20000:0:90:7:"}}}`,
	"add-key":        `{"accounts": {"ann": {"ssh_keys+": "` + firstKey + ` first"}}}`,
	"add-keys":       `{"accounts": {"ann": {"ssh_keys+": "` + secondKey + `\n` + firstKey + ` again"}}}`,
	"remove-key":     `{"accounts": {"ann": {"ssh_keys-": "` + firstKey + `"}}}`,
	"kernopts":       `{"osimages": {"compute": {"kernopts": "a=1 b"}}, "groups": {"compute": {"kernopts": "a=1 b"}}, "nodes": {"n1": {"kernopts": "a=1 b"}}}`,
	"more-kernopts":  `{"osimages": {"compute": {"kernopts+": "a=2 b c=\"x y\""}}, "groups": {"compute": {"kernopts+": "a=2 b"}}, "nodes": {"n1": {"kernopts+": "b a=1"}}}`,
	"fewer-kernopts": `{"osimages": {"compute": {"kernopts-": "c=\"x y\""}}, "groups": {"compute": {"kernopts-": "a"}}, "nodes": {"n1": {"kernopts-": "b"}}}`,
	"kernel":         `{"osimages": {"compute": {"kernver": "6.2", "kernver_confirmed": true}}}`,
	"fixed":          `{"nodes": {"n1": {"group": "compute", "mac": "52:54:00:00:00:01", "interfaces": {"BOOTIF": {"4": "10.30.77.7"}}}}}`,
	"range":          `{"networks": {"cluster": {"dhcp_range": "10.30.77.7-10.30.77.8"}}}`,
	"no-range":       `{"networks": {"cluster": {"dhcp_range": "10.30.8.1-10.30.8.9"}}}`,
	"files":          `{"files": {"/a": {"content": "1"}, "%compute:/a": {"content": "1"}, "@gpu:/a": {"content": "1"}, "n1:/a": {"content": "1"}}}`,
	"other-files": `{"files": {"/a": {"content": "2"}, "%compute:/b": {}, "@gpu:/a": {"content": "2"}}, "nodes": {"n1": {"tags": ["gpu"]}},
		"groups": {"compute": {"check": "true"}}}`,
	"secret-file": `{"files": {"/a": {"content": "3", "secret": true}}}`,
	"accounts": `{"accounts": {"ann": {"uid": 1000, "group": "staff"}, "staff": {"gid": 2000, "members": ["ann", "bob", "root"]}, "root": {}},
		"files": {"/a": {"owner": "ann:staff"}, "/b": {"owner": "root:ann"}, "/c": {}}}`,
}

// chassis returns a document with further nodes for the BMC of n1.
func chassis(first, last int) string {
	var nodes []string
	for i := first; i <= last; i++ {
		nodes = append(nodes, fmt.Sprintf(`"b%d": {"group": "compute", "bmc_system": "b%[1]d", "bmc_of": "n1"}`, i))
	}
	return `{"nodes": {` + strings.Join(nodes, ", ") + `}}`
}

const (
	firstKey  = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g"
	secondKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAICAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g"
)

// objectCommands returns the commands for the words of objectStories.
func (a *storyActor) objectCommands(version string) map[string]inventory.Command {
	inv := a.site.View()
	n, ok := inv.Node("n1")
	if !ok {
		n = &inventory.Node{ID: 999}
	}
	revision := 0
	if ok {
		revision = inv.BMCChanges(n).Revision
	}
	hardware := filled[inventory.HardwareRecord]()
	hardware.Node = n.ID
	hardware.Since = a.now
	noCards := inventory.CardRecord{Node: n.ID, Reported: a.now}
	cards := noCards
	cards.Problems, cards.Topics = []string{"interface ib0 is missing"}, []problem.Topic{{Kind: problem.Card, Subject: "ib0"}}
	status := filled[inventory.NodeStatus]()
	status.Name = "n2" // the ID has priority
	status.Node = n.ID
	status.Time = a.now
	numbered := inventory.Cluster{ClusterSettings: kit.Settings("10.0.0.1"), BMCNumbers: filled[inventory.PasswordNumbers]()}
	numbered.Secrets = inventory.Secrets{CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)}
	oldAnswer := inventory.Status{Up: true, UpSince: a.now.Add(-time.Minute), Time: a.now, Head: "h1"}
	return map[string]inventory.Command{
		"delete-blades":  kit.Delete("node", "n1", "n2"),
		"bmc-step":       bmcStep(n.ID, revision+1, "first"),
		"next-step":      bmcStep(n.ID, revision+1, "second"),
		"stale-step":     bmcStep(n.ID, revision, "stale"),
		"login":          bmcLogin(revision, "other"),
		"tagged":         inventory.RecordBMCs{VLANs: map[string]int{"n1": 11}},
		"untagged":       inventory.RecordBMCs{VLANs: map[string]int{"n1": 0}},
		"derived-login":  inventory.RecordBMCs{Logins: map[string]inventory.BMCLogin{"n1": {User: "ladmin", Password: inv.DerivedPassword(n, 0)}}},
		"next-login":     bmcLogin(revision, "second"),
		"numbered-init":  inventory.InitCluster{Cluster: numbered, Head: inventory.Head{Name: "h1"}},
		"numbered-setup": inventory.SetUpCluster{Cluster: numbered},
		"stale-login":    bmcLogin(revision-1, "stale"),
		"redfish":        redfishContact(n.ID, "a"),
		"other-keys":     redfishContact(n.ID, "b"),
		"accept": inventory.AcceptCertificates{
			Certificates: map[string]string{"n1": strings.Repeat("c", 64)},
			HostKeys:     map[string]string{"n1": "SHA256:" + strings.Repeat("c", 43)},
		},
		"accept-key":    inventory.AcceptCertificates{HostKeys: map[string]string{"n1": "SHA256:" + strings.Repeat("d", 43)}},
		"rename-user":   inventory.Rename{Object: "account", Name: "ann", NewName: "zoe"},
		"rename-group":  inventory.Rename{Object: "account", Name: "staff", NewName: "team"},
		"rename-root":   inventory.Rename{Object: "account", Name: "root", NewName: "admin"},
		"lease":         inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:01", TTL: time.Minute},
		"tick":          inventory.Advance{Elapsed: time.Minute},
		"applied":       inventory.Advance{Applied: inv.Index},
		"rollout":       rollout(version, inv.Proof(version).Revision, n.ID, inv.Attempt(n.ID).Revision),
		"stale-rollout": rollout(version, 99, n.ID, inv.Attempt(n.ID).Revision),
		"stale-attempt": rollout(version, inv.Proof(version).Revision, n.ID, 99),
		"end-rollout":   inventory.RecordRollout{Proofs: []inventory.Proof{{Version: version, Revision: inv.Proof(version).Revision}}},
		"test":          imageTest(inv, "compute", version),
		"test-spare":    imageTest(inv, "spare", version),
		"follow":        a.buildAfter(version),
		"full-pack":     a.fullBuild(),
		"bare-pack":     generator{}.publish("00000000000000ff", "compute", a.now),
		"cards":         inventory.RecordStatus{Cards: []inventory.CardRecord{cards}},
		"no-cards":      inventory.RecordStatus{Cards: []inventory.CardRecord{noCards}},
		"hardware":      inventory.RecordStatus{Hardware: []inventory.HardwareRecord{hardware}},
		"old-up":        inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n1", Status: oldAnswer}}},
		"full-status":   inventory.RecordStatus{Statuses: []inventory.NodeStatus{status}},
	}
}

func bmcStep(node inventory.ID, revision int, nextPassword string) inventory.Command {
	c := filled[inventory.RecordBMCSetup]()
	c.Node = node
	c.Changes.Revision = revision
	c.Changes.Next.Password = nextPassword
	return c
}

func bmcLogin(revision int, password string) inventory.Command {
	login := inventory.BMCLogin{User: filledText, Password: password}
	return inventory.RecordBMCs{Logins: map[string]inventory.BMCLogin{"n1": login}, Revisions: map[string]int{"n1": revision}}
}

func redfishContact(node inventory.ID, fingerprint string) inventory.Command {
	s := filled[inventory.RedfishState]()
	s.Node = node
	s.Certificate = fingerprint
	s.SSH.Pinned = fingerprint
	s.SSH.Presented = fingerprint
	return inventory.RecordRedfish{States: []inventory.RedfishState{s}}
}

func rollout(version string, proofRevision uint64, node inventory.ID, attemptRevision uint64) inventory.Command {
	c := filled[inventory.RecordRollout]()
	c.Proofs[0].Version = version
	c.Proofs[0].Revision = proofRevision
	c.Attempts[0].Node = node
	c.Attempts[0].Revision = attemptRevision
	return c
}

func imageTest(inv *inventory.Inventory, image, version string) inventory.Command {
	c := filled[inventory.RecordTests]()
	c.Results[0].Version = version
	if o, ok := inv.OSImage(image); ok {
		c.Image = o.ID
	}
	return c
}

// buildAfter returns a build that has begun when the version was the newest one. The build has the same ID each time.
func (a *storyActor) buildAfter(version string) inventory.Command {
	c := generator{}.publish("00000000000000f0", "compute", a.now).(inventory.PublishVersion)
	follows := "unknown"
	if v, ok := a.site.View().Version(version); ok {
		follows = v.Mark()
	}
	c.Follows = &follows
	return c
}

// fullBuild returns a build with a value in each field of the version.
func (a *storyActor) fullBuild() inventory.Command {
	v := filled[inventory.ImageVersion]()
	v.ID = "00000000000000ff"
	v.Created = a.now
	return inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: v}
}

// filledText has the length of a checksum.
var filledText = strings.Repeat("f", 64)

// filled returns a value in which no field is zero. Each list and each map has one element.
func filled[T any]() T {
	var v T
	fill(reflect.ValueOf(&v).Elem())
	return v
}

func fill(v reflect.Value) {
	switch special := v.Addr().Interface().(type) {
	case *time.Time:
		*special = epoch
		return
	case *inventory.MAC:
		*special = "52:54:00:00:00:01"
		return
	case *netip.Addr:
		*special = addr("10.30.9.9")
		return
	case *json.RawMessage:
		*special = json.RawMessage("{}")
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fill(v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key := reflect.New(v.Type().Key()).Elem()
		element := reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	case reflect.String:
		v.SetString(filledText)
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type())) // a number
	}
}

// objectLogs is storyLogs for objectStories. The states also contain the results of the commands, with the texts of refusals.
func objectLogs(t *testing.T) (logs [][][]byte) {
	tell := func(format int, story string) {
		a := newStoryActor(t, format)
		a.namesRequests = true
		logs = append(logs, a.tell(story))
	}
	// The format before firstObjectFormat has the old side of each rule.
	for format := firstObjectFormat - 1; format <= inventory.FormatVersion; format++ {
		for _, story := range objectStories() {
			tell(format, story)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 10 {
		tell(inventory.FormatVersion, "bmcs accounts "+mixture(random, objectStories()))
	}
	return logs
}
