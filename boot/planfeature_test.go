package boot

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/inventory"
)

// jsonPaths returns the paths of the values in the JSON of a type.
func jsonPaths(t reflect.Type, path string) (paths []string) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return jsonPaths(t.Elem(), path)
	case reflect.Struct:
		for f := range t.Fields() {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); (f.IsExported() || f.Anonymous) && name != "-" {
				paths = append(paths, jsonPaths(f.Type, strings.TrimPrefix(path+"."+name, "."))...)
			}
		}
	}
	if paths == nil {
		return []string{path}
	}
	return paths
}

func TestEachFieldOfThePlanHasAFeature(t *testing.T) {
	var covered, names []string
	var released strings.Builder
	for _, f := range planFeatures {
		covered, names = append(covered, strings.Fields(f.fields)...), append(names, f.name)
		fmt.Fprintln(&released, f.name, strings.Fields(f.fields))
		isNeverLacked := slices.Contains([]string{InstallerBase, InstallerSmallInitrd, installerRootType, plan.FeatureMAC}, f.name)
		if (f.used == nil && f.usedBy == nil || f.what == "") && !isNeverLacked {
			t.Errorf("feature %s does not say which plans need it", f.name)
		}
	}
	fields := jsonPaths(reflect.TypeFor[Plan](), "")
	slices.Sort(fields)
	slices.Sort(covered)
	if diff := cmp.Diff(covered, fields); diff != "" {
		t.Errorf("a new field needs a new entry in planFeatures (-covered +plan):\n%s", diff)
	}
	if diff := cmp.Diff(names, InstallerFeatures([]byte(InstallerMark))); diff != "" {
		t.Errorf("InstallerMark must list each feature (-planFeatures +mark):\n%s", diff)
	}
	want, err := os.ReadFile("testdata/features.txt") // -update must not rewrite this file
	if diff := cmp.Diff(string(want), released.String()); err != nil || diff != "" {
		t.Errorf("an existing feature never changes: only append lines to testdata/features.txt (%v):\n%s", err, diff)
	}
}

// The installer has its own types for the identity and for the login of the BMC.
func TestHeadAndInstallerAgree(t *testing.T) {
	for head, installer := range map[reflect.Type]reflect.Type{
		reflect.TypeFor[Plan]():   reflect.TypeFor[plan.Plan](),
		reflect.TypeFor[Report](): reflect.TypeFor[plan.Report](),
	} {
		if diff := cmp.Diff(jsonPaths(head, ""), jsonPaths(installer, "")); diff != "" {
			t.Errorf("%s (-head +installer):\n%s", head, diff)
		}
	}
}

func TestInstallerFeatures(t *testing.T) {
	for program, want := range map[string]string{
		"ELF" + installerMarkRE.String() + "luna-install features: base disks\nmore text": "base disks",
		`ELF json:"gateway6,omitzero"`: unmarkedFeatures,
		"#!/bin/sh":                    "",
		`ELF json:"seed_seconds"`:      "base",
	} {
		if got := strings.Join(InstallerFeatures([]byte(program)), " "); got != want {
			t.Errorf("%q has the features %q, want %q", program, got, want)
		}
	}
}

// serverWithInstaller returns a server on which node001 boots a version from --copy_boot or from release e94f7f4. The node has
// a further interface.
func serverWithInstaller(t *testing.T, features []string, name string, settings inventory.InterfaceSettings) *server {
	s := newServer(t)
	v, _ := s.inv.Version(versionA)
	g, _ := s.inv.Group("compute")
	version, group := *v, *g
	version.Features, version.TokenInInitrd = features, false
	group.Interfaces = append(slices.Clone(g.Interfaces), inventory.Interface{ID: 9, Name: name, InterfaceSettings: settings})
	tx := s.inv.Begin()
	tx.Put(&version)
	tx.Put(&group)
	s.inv = tx.Commit(2)
	return s
}

func TestOldInstallerIsRefused(t *testing.T) {
	const remedy = "luna osimage build compute"
	token := Token{CmdlineToken, 51, 0, 0, ""}.String(secrets)
	for _, setting := range []struct {
		name string
		inventory.InterfaceSettings
		needs string
	}{
		{"eth1", inventory.InterfaceSettings{}, ""},
		{"eth2", inventory.InterfaceSettings{MTU: 9000}, "MTU"},
		{"eth3", inventory.InterfaceSettings{Routes: []string{"10.9.0.0/16=10.30.0.9"}}, "routes"},
		{"bond0", inventory.InterfaceSettings{Members: []string{"eth1"}}, "bonds"},
		{"eth1.7", inventory.InterfaceSettings{}, "VLANs"},
		{"ib0.8001", inventory.InterfaceSettings{}, "VLANs"},
	} {
		for name, installer := range map[string]struct {
			features         []string
			port             string
			noScript, noPlan bool
		}{
			"recorded, old": {[]string{InstallerBase}, ":40000", true, true},
			"recorded, new": {InstallerFeatures([]byte(InstallerMark)), ":40000", false, false},
			"e94f7f4":       {nil, ":40000", false, true},
			"033978d":       {nil, ":700", false, false},
		} {
			t.Run(setting.name+"/"+name, func(t *testing.T) {
				s := serverWithInstaller(t, installer.features, setting.name, setting.InterfaceSettings)
				check := func(text string, refused bool) {
					t.Helper()
					if refused = refused && setting.needs != ""; refused != (strings.Contains(text, remedy) && strings.Contains(text, setting.needs)) {
						t.Errorf("want a refusal: %t, got %s", refused, text)
					}
				}
				n, _ := s.inv.Node("node001")
				check(OldInstaller(s.inv, n), installer.noScript)
				check(read(t, s.ask("GET", "/luna?step=discovery&hwdata=x&ticket="+ticketOf(macOne), fromNode1, "", "")), installer.noScript)
				check(s.reports[0], installer.noScript)
				check(read(t, s.ask("GET", "/plan?node=node001", fromNode1+installer.port, token, "")), installer.noPlan)
				check(s.reports[len(s.reports)-1], installer.noPlan)
				service := *n
				service.Service = true
				check(Site{Inventory: s.inv}.BootScript(&service, testTicket), false)
			})
		}
	}
}

// The installer of release e94f7f4 gets its own fields. Its success names the parts of the plan that it has ignored.
func TestOldestInstaller(t *testing.T) {
	s := serverWithInstaller(t, nil, "eth1", inventory.InterfaceSettings{})
	token := Token{CmdlineToken, 51, 0, 0, ""}.String(secrets)
	for port, old := range map[string]bool{":40000": true, ":700": false} {
		var plan Plan
		if err := json.Unmarshal([]byte(read(t, s.ask("GET", "/plan?node=node001", fromNode1+port, token, ""))), &plan); err != nil {
			t.Fatal(err)
		}
		if old != (plan.Interfaces[0].Domain == "cluster") || old != (plan.SeedSeconds > 0) {
			t.Errorf("port %s: plan %+v", port, plan)
		}
		var problems string
		s.Report = func(_ *inventory.Node, r Report) { problems = strings.Join(r.Problems, "\n") }
		r := s.ask("POST", "/status?node=node001", fromNode1+port, token, `{"stage": "install.success", "version": "`+versionA+`"}`)
		if r.StatusCode != http.StatusNoContent || old != strings.Contains(problems, "SSH host keys") {
			t.Errorf("port %s: status %s, problems %q", port, r.Status, problems)
		}
	}
}

func TestBehindRouter(t *testing.T) {
	for head, want := range map[string]bool{"10.30.0.251:7050": false, "10.40.0.251:7050": true} {
		boot := PlanInterface{MAC: string(macOne), Addresses: []netip.Prefix{netip.MustParsePrefix("10.30.0.1/16")}}
		if got := behindRouter(Plan{Heads: []string{head}, Interfaces: []PlanInterface{boot}}); got != want {
			t.Errorf("head %s: got %t", head, got)
		}
	}
}

// A node gets the compressed root only if the group wants one and the version has one. After a boot to a tmpfs, the status has a problem.
func TestCompressedRoot(t *testing.T) {
	token := Token{CmdlineToken, 51, 0, 0, ""}.String(secrets)
	for _, tt := range []struct {
		root, sum    string
		gets, advice bool
	}{{"compressed", hash("f"), true, false}, {"compressed", "", false, true}, {"tmpfs", hash("f"), false, false}} {
		s := serverWithInstaller(t, InstallerFeatures([]byte(InstallerMark)), "eth1", inventory.InterfaceSettings{})
		v, _ := s.inv.Version(versionA)
		g, _ := s.inv.Group("compute")
		version, group := *v, *g
		version.CompressedRoot, group.Root = inventory.Artifact{SHA256: tt.sum}, &tt.root
		tx := s.inv.Begin()
		tx.Put(&version)
		tx.Put(&group)
		s.inv = tx.Commit(3)
		var p Plan
		err := json.Unmarshal([]byte(read(t, s.ask("GET", "/plan?node=node001", fromNode1+":700", token, ""))), &p)
		if err != nil || p.RootType != plan.RootTmpfs || (p.CompressedRoot != nil) != tt.gets || strings.Contains(InstallScript(p, Masked), hash("f")) {
			t.Errorf("%+v: plan %+v (%v)", tt, p, err)
		}
		var problems string
		s.Report = func(_ *inventory.Node, r Report) { problems = strings.Join(r.Problems, "\n") }
		s.ask("POST", "/status?node=node001", fromNode1+":700", token, `{"stage": "install.success", "version": "`+versionA+`"}`)
		if strings.Contains(problems, "has no compressed root") != tt.advice {
			t.Errorf("%+v: problems %q", tt, problems)
		}
	}
}
