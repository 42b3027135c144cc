package server_test

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/api"
	_ "github.com/clustervision/luna/internal/isolated"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// secret is the value of every secret field of the inventory.
const secret = "Secret4711"

// scriptOutput is the output of a failed script.
const scriptOutput = "+ curl -u luna:Word0815"

// head is a real head whose callers can have any role.
type head struct {
	*agenttest.Head
	role api.Role // of the caller
	log  auditLog
}

// auditLog keeps the audit lines of a log.
type auditLog struct {
	mu    sync.Mutex
	lines strings.Builder
}

func (l *auditLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if bytes.Contains(line, []byte("msg=audit")) {
		l.lines.Write(line)
	}
	return len(line), nil
}

// take returns the lines since the last call.
func (l *auditLog) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.lines.Reset()
	return l.lines.String()
}

// newEmptyHead returns a head with an empty inventory.
func newEmptyHead(t *testing.T) *head {
	h := &head{role: api.RoleAdmin}
	h.Head = agenttest.Quiet(t, func(c *config.Config) {
		c.Logger = slog.New(slog.NewTextHandler(&h.log, &slog.HandlerOptions{Level: slog.LevelError}))
	})
	h.Server().Identify = func(*http.Request) api.Caller { return api.Caller{Name: "eve", From: "192.0.2.7", Role: h.role} }
	return h
}

// newFullHead returns a head with an object of each type.
func newFullHead(t *testing.T) *head {
	h := newEmptyHead(t)
	text, yes := secret, netip.MustParseAddr("10.30.255.254")
	key := bytes.Repeat([]byte("k"), 32)
	h.Do(t,
		inventory.InitCluster{
			Cluster: inventory.Cluster{
				UUID: "0123", ClusterSettings: kit.Settings("10.30.255.254"),
				Secrets: inventory.Secrets{CACert: "public, as in each credential", CAKey: secret, GossipKey: key, BootKey: key},
			},
			Head: inventory.Head{Name: "h1", Address: yes, Addresses: []netip.Prefix{netip.PrefixFrom(yes, 16)}},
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
	)
	return h
}

// ask sends a request with a role, and returns the status, the answer and the audit log.
func (h *head) ask(role api.Role, method, path, body string) (status int, answer, audit string) {
	h.role = role
	h.log.take()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String(), h.log.take()
}

var everyRole = []api.Role{api.RoleNobody, api.RoleReader, api.RoleOperator, api.RoleAdmin, api.RoleLocal, api.RoleHead}

// pathOf replaces the parameters of a path with the names of existing objects.
func pathOf(p server.Permission) string {
	name := map[string]string{
		"credentials": "bob", "networks": "cluster", "osimages": "compute", "groups": "compute", "bmcsetups": "base",
		"switches": "sw1", "nodes": "node001", "heads": "h1",
	}[strings.Split(p.Path+"/", "/")[2]]
	return strings.NewReplacer("{name}", cmp.Or(name, "x"), "{id}", "6", "{step}", "boot").Replace(p.Path)
}

// TestEveryRouteRequiresItsRole sends a request to each registered route with each role, and verifies that
// forbidden requests are refused and appear in the audit log. Permitted changes are dry runs.
func TestEveryRouteRequiresItsRole(t *testing.T) {
	h := newFullHead(t)
	index := h.View().Index
	for _, p := range server.Permissions() {
		for _, role := range everyRole {
			path := pathOf(p)
			if p.Method != http.MethodGet {
				path += "?dry_run=true"
			}
			status, answer, audit := h.ask(role, p.Method, path, "")
			allowed := p.Allows(role) && role != api.RoleNobody || p.Path == api.PathAdmissions
			if allowed == (status == http.StatusForbidden) {
				t.Errorf("%s as %s: %d %s", p.Pattern(), role, status, answer)
			}
			if !allowed && role != api.RoleNobody && !strings.Contains(audit, `result="denied`) {
				t.Errorf("%s as %s is not in the audit log: %q", p.Pattern(), role, audit)
			}
		}
	}
	if h.View().Index != index {
		t.Error("a request changed the inventory")
	}
}

// secretAnswers are the paths whose answers count as secrets, whatever they contain.
var secretAnswers = []string{"/v1/backup", "/v1/dhcpd", "/v1/nodes/{name}/console", "/v1/nodes/{name}/script/{step}"}

// TestSecretsAreForAdmins reads every route with each role, with and without secrets=true. The test verifies that
// only admins and root receive secrets, and that the audit log has a line for each such request.
func TestSecretsAreForAdmins(t *testing.T) {
	h := newFullHead(t)
	if status, answer, _ := h.ask(api.RoleAdmin, "PATCH", "/v1/networks/cluster", `{"dhcp":true,"dhcp_range":"10.30.128.1-10.30.128.9"}`); status != http.StatusOK {
		t.Fatal(answer)
	}
	var shown []string
	for _, p := range server.Permissions() {
		if p.Method != http.MethodGet {
			continue
		}
		for _, query := range []string{"", "?secrets=true", "?secrets=1", "?secrets=false"} {
			for _, role := range everyRole {
				status, answer, audit := h.ask(role, p.Method, pathOf(p)+query, "")
				hasSecret := strings.Contains(answer, secret) || status == http.StatusOK && slices.Contains(secretAnswers, p.Path)
				if !hasSecret {
					continue
				}
				if role == api.RoleLocal && (query == "" || query == "?secrets=true" && !slices.Contains(shown, p.Path)) {
					shown = append(shown, p.Path+query)
				}
				if role != api.RoleAdmin && role != api.RoleLocal {
					t.Errorf("%s%s gives a secret to %s", p.Pattern(), query, role)
				}
				if !strings.Contains(audit, "user=eve role="+role.String()+" from=192.0.2.7 operation=\""+p.Pattern()+`"`) {
					t.Errorf("%s%s gives %s a secret, and the audit log has %q", p.Pattern(), query, role, audit)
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
	h.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: status}}})
	var shown []string
	for _, p := range server.Permissions() {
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
	h := newFullHead(t)
	for _, f := range inventory.FieldsOf("node") {
		name := f.Name
		value, ok := map[string]string{"text": "null", "number": "1", "yes or no": "true", "list": "[]", "object": "{}"}[f.Kind()]
		if !ok {
			t.Fatalf("field %s is a %s", name, f.Kind())
		}
		h.ask(api.RoleAdmin, "PATCH", "/v1/nodes/node001", `{"localboot":false}`)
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
	h := newFullHead(t)
	h.role = api.RoleNobody
	h.log.take()
	for range 10_000 {
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/v1/backup", nil))
	}
	if lines := strings.Count(h.log.take(), "\n"); lines < 1 || lines > 100 {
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
	list := server.Permissions()
	slices.SortStableFunc(list, func(a, b server.Permission) int { return int(a.Role) - int(b.Role) })
	for _, p := range list {
		role := p.Role.String()
		if slices.Contains(server.UsedByHeads, p.Pattern()) {
			role += ", head"
		}
		if p.Role == api.RoleNobody {
			role = "none: a join token"
		}
		fmt.Fprintf(&b, "| %s | `%s` | %s |\n", p.Summary, p.Pattern(), role)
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
		"dry_run=yes": http.StatusBadRequest, "dry_run=no": http.StatusBadRequest,
	} {
		if status, answer, _ := h.ask(api.RoleAdmin, http.MethodDelete, "/v1/nodes/node001?"+query, ""); status != want {
			t.Errorf("%s: status %d, want %d: %s", query, status, want, answer)
		}
		if _, ok := h.View().Node("node001"); !ok {
			t.Fatalf("%s: the node is deleted", query)
		}
	}
}

// TestNoDryRun has the spellings of false that HTTP libraries send.
func TestNoDryRun(t *testing.T) {
	h := newFullHead(t)
	for _, value := range []string{"false", "False", "0"} {
		_, answer, _ := h.ask(api.RoleAdmin, http.MethodPatch, "/v1/nodes/node001?dry_run="+value, `{"comment":"`+value+`"}`)
		if n, _ := h.View().Node("node001"); n.Comment == nil || *n.Comment != value {
			t.Errorf("dry_run=%s has changed nothing: %s", value, answer)
		}
	}
}
