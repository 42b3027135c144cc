package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/site"
)

// sampleObjects names an object of each type in the samples.
var sampleObjects = []struct {
	object, name string
	inLuna12     bool
}{
	{"network", "cluster", true},
	{"osimage", "compute", true},
	{"bmcsetup", "base", true},
	{"group", "compute", true},
	{"switch", "sw1", true},
	{"otherdev", "pdu1", true},
	{"node", "n3", true},
	{"account", "carol", false},
	{"file", "/etc/secret.key", false},
	{"netboot", "tools", false},
}

// nextValues sets the fields and the choice of the next release. Only the later fields tell the groups compute and another apart.
const nextValues = `{"luna": 1, "cluster": {"next_tag": "a"}, "networks": {"cluster": {"next_tag": "b"}},
	"osimages": {"compute": {"next_tag": "c"}}, "bmcsetups": {"base": {"next_tag": "d"}},
	"groups": {"compute": {"next_tag": "e", "kernopts": "nosmt", "vars": {"a": "b"}, "interfaces": {"BMC": {"next_zone": "f"}}},
		"another": {"next_tag": "g"}},
	"switches": {"sw1": {"next_tag": "h", "snmp_auth_type": "next"}}, "nodes": {"n3": {"next_tag": "i"}},
	"accounts": {"carol": {"next_tag": "j"}}, "files": {"/etc/secret.key": {"next_tag": "k"}}, "netboots": {"tools": {"next_tag": "l"}}}`

// TestLunaOfTheLastRelease runs the luna of the last release against a head of this source.
func TestLunaOfTheLastRelease(t *testing.T) {
	old := lastPrograms(t)
	t.Parallel()
	ctx, h := headWithExport(t, sitetest.Bin(t))
	u := newUser(t, h, old)
	u.work(ctx)
	_, err := u.client.Luna(ctx, "node", "redeploy", "n3", "--force") // it would restart busy nodes
	refused(t, err, "upgrade luna on this machine")
}

// TestHeadOfTheLastRelease runs the luna of this source against a head of the last release.
func TestHeadOfTheLastRelease(t *testing.T) {
	old := lastPrograms(t)
	t.Parallel()
	ctx, h := headWithExport(t, old)
	u := newUser(t, h, sitetest.Bin(t))
	u.work(ctx)
	luna(ctx, t, u.client, "osimage", "pack", "compute", "--copy_boot")
}

// TestHeadOfTheNextRelease verifies that the luna of this source keeps the values that it does not know. The next release
// depends on this, and cannot correct it.
func TestHeadOfTheNextRelease(t *testing.T) {
	current := sitetest.Bin(t)
	next := nextPrograms(t)
	t.Parallel()
	ctx, h := headWithExport(t, next)
	luna(ctx, t, h, "group", "clone", "compute", "--to", "another")
	_, err := socket(h).Apply(ctx, json.RawMessage(nextValues), inventory.ModeApply)
	must(t, err)
	newUser(t, h, current).work(ctx)
}

// headWithExport starts a head with the programs in bin, and applies the sample export of the last release.
func headWithExport(t *testing.T, bin string) (context.Context, *site.Head) {
	ctx, h := sampleHead(t)
	h.Bin = bin
	must(t, h.Start(ctx))
	dir := t.TempDir()
	smallTree(t, filepath.Join(dir, "tree"))
	luna(ctx, t, h, "cluster", "init", "--frontend_address", h.Addr.String(), "--path", dir)
	export := strings.ReplaceAll(readFile(t, samplesOf(t, release.Newest()), "export.yaml"), "/tmp/luna-release-sample", dir)
	_, err := h.LunaIn(ctx, export, "apply", "-f", "-")
	must(t, err)
	luna(ctx, t, h, "group", "set", "blades", "version=") // an export has no versions, and a clone needs the pinned one
	return ctx, h
}

// user runs the luna of another release than the head, and compares the inventory with the expected values.
type user struct {
	t      *testing.T
	client *site.Head
	want   map[string]any
}

func newUser(t *testing.T, h *site.Head, bin string) *user {
	client := *h
	client.Bin = bin
	return &user{t: t, client: &client}
}

func (u *user) work(ctx context.Context) {
	u.want = u.export(ctx)
	u.clone(ctx)
	u.change(ctx)
	u.exportAndApply(ctx)
	for _, command := range []string{"cluster show", "cluster status", "status", "head list", "log", "diff", "diff 2", "group show compute --origin"} {
		u.run(ctx, "", command)
	}
	_, err := u.client.LunaIn(ctx, "luna: 1\ngroups: {compute: {coment: null}}\n", "apply", "-f", "-")
	refused(u.t, err, "coment")
	u.excludeUnknownNames(ctx)
}

// excludeUnknownNames verifies that a mistyped exclusion gets exactly one warning.
func (u *user) excludeUnknownNames(ctx context.Context) {
	for _, selection := range []string{"n3,-n44", "n3,-n[44]"} {
		for _, command := range [][]string{{"node", "show", selection}, {"node", "change", selection, "--localboot", "y", "--dry-run"}, {"lpower", selection, "off", "--dry-run"}} {
			args := append([]string{filepath.Join(u.client.Bin, "luna"), "--server", "unix://" + u.client.Socket()}, command...)
			out, err := u.client.Host.Command(ctx, args...).CombinedOutput()
			mayFail := command[0] == "lpower" // the node has no BMC
			if err != nil && !mayFail || strings.Count(string(out), "there is no node 'n44'") != 1 {
				u.t.Errorf("luna %s: %v, want one warning:\n%s", command, err, out)
			}
		}
	}
}

// export returns the inventory with all fields of the head.
func (u *user) export(ctx context.Context) (d map[string]any) {
	b, err := socket(u.client).ExportJSON(ctx, true)
	must(u.t, err)
	must(u.t, json.Unmarshal(b, &d))
	return d
}

// at returns a part of the expected inventory.
func (u *user) at(path ...string) map[string]any {
	part := u.want
	for _, key := range path {
		part = part[key].(map[string]any)
	}
	return part
}

// run runs a command, which must lead to the expected inventory.
func (u *user) run(ctx context.Context, stdin, command string) string {
	u.t.Helper()
	out, err := u.client.LunaIn(ctx, stdin, strings.Fields(command)...)
	if err != nil {
		u.t.Error(err)
	}
	got := u.export(ctx)
	if diff := cmp.Diff(u.want, got); diff != "" {
		u.t.Errorf("luna %s (-want +got):\n%s", command, diff)
	}
	u.want = got
	return out
}

func (u *user) change(ctx context.Context) {
	long := strings.Repeat("x", 20_000) // an answer of this size has no length by default
	u.at("cluster")["comment"] = long
	u.run(ctx, long, "cluster change --comment")
	for _, o := range sampleObjects {
		section := inventory.SectionOf(o.object)
		u.run(ctx, "", o.object+" list")
		u.run(ctx, "", o.object+" show "+o.name)
		u.at(section, o.name)["comment"] = "set"
		u.run(ctx, "", o.object+" set "+o.name+" comment=set")
		if !o.inLuna12 {
			continue
		}
		u.at(section, o.name)["comment"] = long
		u.run(ctx, long, o.object+" change "+o.name+" --comment")
		u.at(section, o.name)["comment"] = "edit"
		u.run(ctx, fmt.Sprintf("luna: 1\n%s:\n  %s:\n    comment: edit\n", section, o.name), o.object+" edit "+o.name)
	}
	u.at("groups", "compute", "interfaces", "BMC")["params"] = "A=b"
	u.run(ctx, "A=b", "group change compute -i BMC --edit")
}

func (u *user) clone(ctx context.Context) {
	for _, name := range slices.Sorted(maps.Keys(u.at("groups"))) {
		u.at("groups")[name+"2"] = u.at("groups", name)
		u.run(ctx, "", "group clone "+name+" --to "+name+"2")
	}
	path := filepath.Join(u.t.TempDir(), "copy")
	u.at("osimages")["copy"] = maps.Clone(u.at("osimages", "compute"))
	u.at("osimages", "copy")["path"] = path
	u.run(ctx, "", "osimage clone compute --to copy --path "+path)
}

func (u *user) exportAndApply(ctx context.Context) {
	export := u.run(ctx, "", "export --secrets") + "\n"
	if _, isNext := u.at("cluster")["next_tag"]; isNext {
		for _, line := range []string{"next_tag: k", "next_zone: f", "snmp_auth_type: next", "disks: null"} {
			if !strings.Contains(export, line) {
				u.t.Errorf("the export lacks %q", line)
			}
		}
	}
	u.at("nodes", "n3")["port"] = "7"
	u.run(ctx, "", "node set n3 port=7")
	u.at("nodes", "n3")["port"] = nil
	u.run(ctx, export, "apply -f -")

	// The document has only the fields of the client, and goes through TLS.
	d, err := inventory.ReadExport([]byte(u.run(ctx, "", "export -o json")))
	must(u.t, err)
	known, err := json.Marshal(d)
	must(u.t, err)
	file := filepath.Join(u.t.TempDir(), "export.json")
	must(u.t, os.WriteFile(file, known, 0o600))
	for _, command := range []string{"node add pruned -g compute", "apply --prune -f " + file} {
		_, err := u.client.LunaFrom(ctx, u.client.Host, filepath.Dir(u.client.Dir()), strings.Fields(command)...)
		must(u.t, err)
	}
	u.run(ctx, "", "diff --exit-code --prune -f "+file)
}
