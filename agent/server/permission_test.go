package server

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/kit"
)

// secret is the value of every secret field of the inventory.
const secret = "Secret4711"

// scriptOutput is the output of a failed script.
const scriptOutput = "+ curl -u luna:Word0815"

// fullHead has the real state machine with an object of each type. The methods for other parts of a head return
// secret.
type fullHead struct {
	Backend
	machine *fsm.Machine
	index   uint64
	handler http.Handler
	role    api.Role     // of the caller
	log     bytes.Buffer // the audit log
}

func newFullHead(t *testing.T) *fullHead {
	h := &fullHead{machine: fsm.New()}
	h.handler = Handler(h, "test", slog.New(slog.NewTextHandler(&h.log, &slog.HandlerOptions{Level: slog.LevelError})),
		func(*http.Request) api.Caller { return api.Caller{Name: "eve", From: "192.0.2.7", Role: h.role} })
	text, yes := secret, netip.MustParseAddr("10.30.255.254")
	key := bytes.Repeat([]byte("k"), 32)
	for _, c := range []inventory.Command{
		inventory.InitCluster{
			Cluster: inventory.Cluster{
				UUID: "0123", ClusterSettings: kit.Settings("10.30.255.254"),
				Secrets: inventory.Secrets{CACert: "public, as in each credential", CAKey: secret, GossipKey: key, BootKey: key},
			},
			Head: inventory.Head{Name: "h1", Address: yes},
		},
		kit.AddNetwork{Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16"), NSHostname: "h1", NSIP: yes},
		kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddBMCSetup{Name: "base", Password: &text},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster", BMCSetup: "base"},
		kit.ChangeGroup{Name: "compute", PreScript: &text, PartScript: &text, PostScript: &text},
		kit.AddSwitches{Names: []string{"sw1"}, Network: "cluster", Read: &text, RW: &text},
		kit.AddNodes{Group: "compute", Names: []string{"node001"}},
		inventory.IssueCredential{Credential: inventory.Credential{
			Name: "bob", Role: "reader", Key: strings.Repeat("a", 64), Created: time.Unix(0, 0), Expires: time.Unix(3600, 0),
		}},
	} {
		if r, err := h.Propose(t.Context(), inventory.Asker{}, c); err != nil || r.Error != nil {
			t.Fatalf("%s: %v %v", inventory.Verb(c), err, r.Error)
		}
	}
	return h
}

func (h *fullHead) View() *inventory.Inventory { return h.machine.View() }

func (h *fullHead) Propose(ctx context.Context, by inventory.Asker, c inventory.Command) (inventory.Result, error) {
	h.index++
	c, err := kit.Translate(h.View(), c)
	if err == nil {
		err = h.View().CheckRequest(c)
	}
	if err != nil {
		return inventory.Result{}, err
	}
	b, err := inventory.Envelope{Asker: by, Command: c}.Encode()
	if err != nil {
		return inventory.Result{}, err
	}
	r := h.machine.Apply(&raft.Log{Index: h.index, Data: b}).(inventory.Result)
	if e, ok := h.View().Entry(r.Entry); ok && r.Entry != 0 {
		audit.LogChange(ctx, slog.New(slog.DiscardHandler), e)
	}
	return r, nil
}

func (h *fullHead) Preview(by inventory.Asker, c inventory.Command) (inventory.Result, []inventory.Change, *inventory.Inventory, error) {
	r, changes, then := h.machine.Preview(inventory.Envelope{Asker: by, Command: c})
	return r, changes, then, nil
}

func (*fullHead) MACs(context.Context) ([]api.PortMAC, error) { return nil, nil }
func (*fullHead) Tables(context.Context) (json.RawMessage, error) {
	return json.RawMessage("[]"), nil
}

func (*fullHead) Events(context.Context, api.EventQuery) []api.Event { return nil }

func (*fullHead) Why(context.Context, []string) []api.Finding {
	return []api.Finding{{Output: []string{scriptOutput}}}
}
func (*fullHead) CheckNetworks(context.Context) api.Checkup { return api.Checkup{} }
func (*fullHead) TestNetworks(context.Context) (json.RawMessage, error) {
	return json.RawMessage("[]"), nil
}

func (*fullHead) WebLink(context.Context, api.Caller) (api.WebLink, error) {
	return api.WebLink{}, nil
}

func (*fullHead) Fresh(context.Context) error { return nil }
func (*fullHead) Prepare(_ context.Context, c inventory.Command) (inventory.Command, error) {
	return c, nil
}
func (*fullHead) PortNotices(inventory.Command, *inventory.Inventory, *inventory.Inventory) ([]string, error) {
	return nil, nil
}

func (*fullHead) Self(context.Context) (api.HeadStatus, error)       { return api.HeadStatus{}, nil }
func (*fullHead) Heads(context.Context) ([]api.Head, error)          { return nil, nil }
func (*fullHead) Status(context.Context) (api.ClusterStatus, error)  { return api.ClusterStatus{}, nil }
func (*fullHead) Safe(context.Context, string) (api.Safety, error)   { return api.Safety{}, nil }
func (*fullHead) Rotation(context.Context) (api.Rotation, error)     { return api.Rotation{}, nil }
func (*fullHead) Machines(context.Context) []api.Machine             { return nil }
func (*fullHead) States(context.Context, []string) []state.NodeState { return nil }
func (*fullHead) Kernels(string) ([]string, error)                   { return nil, nil }
func (*fullHead) KnownHosts([]*inventory.Node) api.KnownHosts        { return api.KnownHosts{} }
func (*fullHead) Zones(context.Context, bool) (api.Exported, error)  { return api.Exported{}, nil }
func (*fullHead) Backup(context.Context) ([]byte, error)             { return []byte(secret), nil }
func (*fullHead) Script(*inventory.Node, string) (string, error)     { return secret, nil }
func (*fullHead) ReadIndex(context.Context) (uint64, error)          { return 0, nil }
func (*fullHead) Metrics(context.Context) ([]byte, error)            { return nil, nil }
func (*fullHead) Lines(context.Context, string) []string             { return []string{secret} }
func (*fullHead) ConsoleOutput(string) (api.ConsoleOutput, error)    { return api.ConsoleOutput{}, nil }

func (*fullHead) DHCPConfig(bool) (api.Exported, error) {
	return api.Exported{Notices: []string{secret}}, nil
}

func (*fullHead) BriefStates(context.Context, []string) []state.NodeState { return nil }
func (*fullHead) HeadLog(context.Context, *inventory.Head) (api.HeadLog, error) {
	return api.HeadLog{}, nil
}

func (*fullHead) NodePorts(context.Context, string) ([]api.NodePort, error)            { return nil, nil }
func (*fullHead) Deployments(*inventory.Inventory, []*inventory.Node) []api.Deployment { return nil }
func (*fullHead) AddStandings(*inventory.Inventory, []api.Deployment, bool)            {}
func (*fullHead) Busy(*inventory.Inventory, []*inventory.Node) []string                { return nil }
func (*fullHead) Kexec(*inventory.Node) (api.Kexec, error)                             { return api.Kexec{}, nil }

func (*fullHead) BMCFacts(context.Context, []*inventory.Node) map[string]inventory.BMCFacts {
	return nil
}

func (*fullHead) Packages(context.Context, string, string) (api.ImagePackages, error) {
	return api.ImagePackages{}, nil
}

func (*fullHead) DiffVersions(context.Context, string, string, string, bool) (api.VersionDiff, error) {
	return api.VersionDiff{}, nil
}

// ask sends a request with a role, and returns the status, the answer and the audit log.
func (h *fullHead) ask(role api.Role, method, path, body string) (status int, answer, audit string) {
	h.role = role
	h.log.Reset()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	w := httptest.NewRecorder()
	h.handler.ServeHTTP(w, r)
	return w.Code, w.Body.String(), h.log.String()
}

// permissions lists the permission of every registered operation, sorted by path.
func permissions() []Permission {
	m := newServer("test").mux
	slices.SortStableFunc(m.permissions, func(a, b Permission) int { return strings.Compare(a.Path, b.Path) })
	return m.permissions
}

var everyRole = []api.Role{api.RoleNobody, api.RoleReader, api.RoleOperator, api.RoleAdmin, api.RoleLocal, api.RoleHead}

// pathOf replaces the parameters of a path with the names of existing objects.
func pathOf(p Permission) string {
	name := map[string]string{
		"credentials": "bob", "networks": "cluster", "osimages": "compute", "groups": "compute", "bmcsetups": "base",
		"switches": "sw1", "nodes": "node001", "heads": "h1",
	}[strings.Split(p.Path+"/", "/")[2]]
	return strings.NewReplacer("{name}", cmp.Or(name, "x"), "{id}", "6", "{step}", "install").Replace(p.Path)
}

// TestEveryRouteRequiresItsRole sends a request to each registered route with each role, and verifies that
// forbidden requests are refused and appear in the audit log. Permitted changes are dry runs.
func TestEveryRouteRequiresItsRole(t *testing.T) {
	h := newFullHead(t)
	index := h.View().Index
	for _, p := range permissions() {
		for _, role := range everyRole {
			path := pathOf(p)
			if p.Method != http.MethodGet {
				path += "?dry_run=true"
			}
			status, answer, audit := h.ask(role, p.Method, path, "")
			allowed := p.Allows(role) && role != api.RoleNobody || p.Path == api.PathAdmissions
			if allowed == (status == http.StatusForbidden) {
				t.Errorf("%s as %s: %d %s", p.pattern(), role, status, answer)
			}
			if !allowed && role != api.RoleNobody && !strings.Contains(audit, `result="denied`) {
				t.Errorf("%s as %s is not in the audit log: %q", p.pattern(), role, audit)
			}
		}
	}
	if h.View().Index != index {
		t.Error("a request changed the inventory")
	}
}

// TestSecretsAreForAdmins reads every route with each role, with and without secrets=true. The test verifies that
// only admins and root receive secrets, and that the audit log has a line for each such request.
func TestSecretsAreForAdmins(t *testing.T) {
	h := newFullHead(t)
	var shown []string
	for _, p := range permissions() {
		if p.Method != http.MethodGet {
			continue
		}
		for _, query := range []string{"", "?secrets=true", "?secrets=1", "?secrets=false"} {
			for _, role := range everyRole {
				_, answer, audit := h.ask(role, p.Method, pathOf(p)+query, "")
				if !strings.Contains(answer, secret) {
					continue
				}
				if role == api.RoleLocal && (query == "" || query == "?secrets=true" && !slices.Contains(shown, p.Path)) {
					shown = append(shown, p.Path+query)
				}
				if role != api.RoleAdmin && role != api.RoleLocal {
					t.Errorf("%s%s gives a secret to %s", p.pattern(), query, role)
				}
				if !strings.Contains(audit, "user=eve role="+role.String()+" from=192.0.2.7 operation=\""+p.pattern()+`"`) {
					t.Errorf("%s%s gives %s a secret, and the audit log has %q", p.pattern(), query, role, audit)
				}
			}
		}
	}
	want := []string{
		"/v1/backup", "/v1/bmcsetups/{name}?secrets=true", "/v1/bmcsetups?secrets=true", "/v1/dhcpd", "/v1/document", "/v1/groups/{name}?secrets=true", "/v1/groups?secrets=true",
		"/v1/log/{id}", "/v1/nodes/{name}/bmc?secrets=true", "/v1/nodes/{name}/console", "/v1/nodes/{name}/script/{step}", "/v1/switches/{name}?secrets=true", "/v1/switches?secrets=true",
	}
	slices.Sort(shown)
	if !slices.Equal(shown, want) { // a difference means that the test misses a secret
		t.Errorf("root gets secrets by %q", shown)
	}
}

// TestReadersSeeNoOutputOfScripts reads every route as a reader, and verifies that operators see the output of a failed script.
func TestReadersSeeNoOutputOfScripts(t *testing.T) {
	h := newFullHead(t)
	status := inventory.Status{Stage: "install.postscript", Time: time.Unix(1, 0), Failed: true, Message: scriptOutput + "\nthe postscript failed: exit status 6"}
	if _, err := h.Propose(t.Context(), inventory.Asker{}, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: status}}}); err != nil {
		t.Fatal(err)
	}
	var shown []string
	for _, p := range permissions() {
		if p.Method != http.MethodGet {
			continue
		}
		if _, answer, _ := h.ask(api.RoleReader, p.Method, pathOf(p), ""); strings.Contains(answer, scriptOutput) {
			t.Errorf("%s shows the output of a script to a reader", p.Path)
		}
		if _, answer, _ := h.ask(api.RoleOperator, p.Method, pathOf(p), ""); strings.Contains(answer, scriptOutput) {
			shown = append(shown, p.Path)
		}
	}
	if want := []string{"/v1/nodes", "/v1/nodes/{name}", "/v1/why"}; !slices.Equal(shown, want) {
		t.Errorf("an operator sees the output by %q, want %q", shown, want)
	}
}

// TestOperatorsChangeOnlyTheirFields verifies the permission of operators for each field of a node.
func TestOperatorsChangeOnlyTheirFields(t *testing.T) {
	for _, f := range inventory.FieldsOf("node") {
		name := f.Name
		value, ok := map[string]string{"text": "null", "number": "1", "yes or no": "true", "list": "[]", "object": "{}"}[f.Kind()]
		if !ok {
			t.Fatalf("field %s is a %s", name, f.Kind())
		}
		h := newFullHead(t)
		status, answer, _ := h.ask(api.RoleOperator, "PATCH", "/v1/nodes/node001", fmt.Sprintf(`{"localboot":true,%q:%s}`, name, value))
		allowed := name == "localboot" || name == "service" || name == "maintenance"
		n, _ := h.View().Node("node001")
		if (status == http.StatusOK) != allowed || n.LocalBoot != allowed {
			t.Errorf("an operator sets %s: %d %s", name, status, answer)
		}
	}
}

// TestAuditLog verifies the audit line for reads, changes, errors and forbidden requests.
func TestAuditLog(t *testing.T) {
	h := newFullHead(t)
	for _, tc := range []struct {
		role               api.Role
		method, path, body string
		want               string // "" for no line
	}{
		{api.RoleReader, "GET", "/v1/nodes", "", ""},
		{api.RoleAdmin, "GET", "/v1/groups?secrets=false", "", ""},
		{api.RoleAdmin, "PATCH", "/v1/nodes/node001?dry_run=true", `{"service":true}`, ""},
		{api.RoleAdmin, "GET", "/v1/bmcsetups/base?secrets=true", "", `operation="GET /v1/bmcsetups/{name}" objects=bmcsetup/base result=ok`},
		{api.RoleOperator, "PATCH", "/v1/nodes/node001", `{"service":true}`, `user=eve role=operator from=192.0.2.7 operation="PATCH /v1/nodes/{name}" objects=node/node001 result=ok log=[`},
		{api.RoleOperator, "PATCH", "/v1/nodes/node001", `{"comment":"x"}`, `objects=node/node001 result="denied: 'eve' has the role operator, and this needs the role admin`},
		{api.RoleAdmin, "POST", "/v1/groups/compute", `{"osimage":"compute"}`, `objects=group/compute result="exists: `},
		{api.RoleAdmin, "DELETE", "/v1/switches/sw9", "", `operation="DELETE /v1/switches/{name}" objects=switch/sw9 result="not-found: `},
		{api.RoleAdmin, "POST", "/v1/networks/n", `{"colour":1}`, `operation="POST /v1/networks/{name}" objects=network/n result="invalid: `},
		{api.RoleAdmin, "GET", "/v1/backup", "", `operation="GET /v1/backup" objects="" result="denied: 'eve' (admin) may not do this: only root`},
		{api.RoleLocal, "GET", "/v1/backup", "", `role=root from=192.0.2.7 operation="GET /v1/backup" objects="" result=ok`},
		{api.RoleLocal, "DELETE", "/v1/credentials/bob", "", `objects=credential/bob result=ok log=[`},
		{api.RoleHead, "GET", "/v1/backup", "", `role=head from=192.0.2.7 operation="GET /v1/backup" objects="" result="denied: `},
		{api.RoleHead, "GET", "/v1/head", "", ""},
	} {
		_, _, audit := h.ask(tc.role, tc.method, tc.path, tc.body)
		if tc.want == "" && audit != "" || strings.Count(audit, "\n") > 1 || !strings.Contains(audit, tc.want) {
			t.Errorf("%s %s %s as %s: %q, want %q", tc.method, tc.path, tc.body, tc.role, audit, tc.want)
		}
	}
}

// TestAuditLogLimit verifies that many requests without a certificate cause only few audit lines.
func TestAuditLogLimit(t *testing.T) {
	var log bytes.Buffer
	h := Handler(newFullHead(t), "test", slog.New(slog.NewTextHandler(&log, nil)), func(*http.Request) api.Caller { return api.Caller{Name: "192.0.2.9:5"} })
	for range 10_000 {
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/v1/backup", nil))
	}
	if lines := strings.Count(log.String(), "\n"); lines < 1 || lines > 100 {
		t.Errorf("%d lines", lines)
	}
}

// TestTheFileOfRoles verifies that docs/reference/roles.md matches the permissions.
func TestTheFileOfRoles(t *testing.T) {
	const file = "../../docs/reference/roles.md"
	var b strings.Builder
	b.WriteString(`# Who may use which operation

The operations of the API, and the lowest role that may use each. This table is made from the code that heads use. A role
includes the rights of the roles before it: reader, operator, admin, root (on the head itself, over its socket). The commands of
luna use these operations. [Access](../access.md#roles) says who gets which role.

| operation | request | role |
|---|---|---|
`)
	list := permissions()
	slices.SortStableFunc(list, func(a, b Permission) int { return int(a.Role) - int(b.Role) })
	for _, p := range list {
		role := p.Role.String()
		if slices.Contains(usedByHeads, p.pattern()) {
			role += ", head"
		}
		if p.Role == api.RoleNobody {
			role = "none: a join token"
		}
		fmt.Fprintf(&b, "| %s | `%s` | %s |\n", p.Summary, p.pattern(), role)
	}
	if *update {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	kept, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := gocmp.Diff(string(kept), b.String()); diff != "" {
		t.Errorf("%s is not what heads do: make generate\n%s", file, diff)
	}
}

// TestMisspeltDryRun verifies that a request with an incorrect dry_run changes nothing.
func TestMisspeltDryRun(t *testing.T) {
	h := newFullHead(t)
	for query, want := range map[string]int{
		"dryrun=true": http.StatusBadRequest, "dry-run=true": http.StatusBadRequest, "dry_run=true;": http.StatusBadRequest,
		"dry_run": http.StatusOK, "dry_run=false&dry_run=true": http.StatusOK, "dry_run=true": http.StatusOK,
	} {
		if status, answer, _ := h.ask(api.RoleAdmin, http.MethodDelete, "/v1/nodes/node001?"+query, ""); status != want {
			t.Errorf("%s: status %d, want %d: %s", query, status, want, answer)
		}
		if _, ok := h.View().Node("node001"); !ok {
			t.Fatalf("%s: the node is deleted", query)
		}
	}
}
