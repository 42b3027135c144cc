package agent_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

// bmcs makes two nodes with a BMC each, in a network of their own.
func bmcs(t *testing.T, h *agenttest.Head, prefix string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("BMCs listen on port 623, which only root can open")
	}
	const setup = "own"
	h.Do(t,
		kit.AddNetwork{Name: "bmcs", Prefix: netip.MustParsePrefix(prefix), NSHostname: "h1"},
		kit.AddOSImage{Name: "compute", Path: "/tmp", KernVer: "6.1.0"},
		kit.AddBMCSetup{Name: setup},
		// The nodes have no address. A loopback address answers each ping, so a node would be up again after power off.
		kit.AddGroup{Name: "compute", OSImage: "compute", BMCSetup: setup, BMCNetwork: "bmcs"},
		kit.AddNodes{Group: "compute", Names: []string{"node001", "node002"}},
	)
}

// login returns the login of a node from the bmcsetup, and the address of the BMC.
func login(t *testing.T, h *agenttest.Head, node string) (inventory.BMCLogin, netip.AddrPort) {
	t.Helper()
	n, _ := h.View().Node(node)
	g, _ := h.View().GroupByID(n.Group)
	i, _ := g.Interface(inventory.BMC)
	l, ok := h.View().SetupLogin(n)
	if !ok || l.Password == "" {
		t.Fatalf("node '%s' has no BMC password", node)
	}
	return l, netip.AddrPortFrom(n.Interfaces[i.ID].V4, 623)
}

// power returns the results as text, and the complete answer of the head.
func power(t *testing.T, c *api.Client, nodes string, r api.PowerRequest) (results, all string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var text []string
	noError(t, c.Power(ctx, nodes, r, func(e api.JobEvent) {
		raw, err := json.Marshal(e)
		noError(t, err)
		all += string(raw)
		if e.Power != nil {
			text = append(text, fmt.Sprintf("%s %s%s", e.Power.Node, e.Power.Power, e.Power.Error))
		}
	}))
	return strings.Join(text, ", "), all
}

// TestSetupNeedsAdmin: no route lets an operator change the accounts of a BMC.
func TestSetupNeedsAdmin(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.46.0/24")
	credential, err := h.Client.IssueCredential(t.Context(), "olga", api.CredentialRequest{Role: "operator"})
	noError(t, err)
	olga := byTLS(t, h, credential)
	for route, want := range map[string]int{"bmc/setup": http.StatusForbidden, "power": http.StatusBadRequest} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, olga.Base+"/v1/nodes/node001/"+route, strings.NewReader(`{"do": "setup"}`))
		noError(t, err)
		answer, err := olga.HTTP.Do(request)
		noError(t, err)
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("%s: %s, want %d", route, answer.Status, want)
		}
	}
}

// TestPowerWithPasswords: an operator switches nodes and sees no password. Luna uses the old password until
// the node reports the new password.
// An administrator repeats lpower on for the stragglers of a group, while the other nodes start their systems.
func TestPowerOnDuringABoot(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.10.0/24")
	l, at := login(t, h, "node001")
	bmcsim.Start(t, at, l.User, l.Password).SetPower(true)
	installed := inventory.Status{Stage: plan.StageSuccess, Time: time.Now(), Head: "h1"}
	h.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: installed}}})
	power(t, h.Client, "node001", api.PowerRequest{Do: "on"})
	states, err := h.Client.States(t.Context(), "node001")
	if err != nil || states[0].State != state.Booted {
		t.Errorf("%+v, %v", states, err)
	}
}

func TestPowerSkipsMaintenance(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.9.0/24")
	credential, err := h.Client.IssueCredential(t.Context(), "olga", api.CredentialRequest{Role: "operator"})
	noError(t, err)
	olga := byTLS(t, h, credential)
	for _, node := range []string{"node001", "node002"} {
		l, at := login(t, h, node)
		bmcsim.Start(t, at, l.User, l.Password)
	}
	_, err = olga.Change(t.Context(), "node", "node002", map[string]any{"maintenance": "ticket 4712"}, api.Edit{})
	noError(t, err)
	for _, step := range []struct{ nodes, do, want string }{
		{"%compute", "on", "node001 on"},
		{"@maintenance", "on", ""},
		{"node[001-002]", "reset", "node001 on"},
		{"node002", "status", "node002 off"},
		{"node002", "on", "node002 on"},
		{"@maintenance", "off", "node002 off"},
	} {
		results, all := power(t, olga, step.nodes, api.PowerRequest{Do: step.do})
		isSkipped := !strings.Contains(step.want, "node002")
		if results != step.want || strings.Contains(all, "maintenance: node002 (ticket 4712)") != isSkipped {
			t.Errorf("%s %s: %s, want %s: %s", step.nodes, step.do, results, step.want, all)
		}
	}
}

func TestPowerWithPasswords(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	admin := agenttest.Init(t, h)
	bmcs(t, h, "127.252.1.0/24")
	credential, err := h.Client.IssueCredential(t.Context(), "olga", api.CredentialRequest{Role: "operator"})
	noError(t, err)
	olga := byTLS(t, h, credential)

	one, at := login(t, h, "node001")
	two, _ := login(t, h, "node002")
	if one == two {
		t.Error("two nodes have the same BMC password")
	}
	check := func(step, want string) {
		t.Helper()
		results, all := power(t, olga, "node001", api.PowerRequest{Do: "status"})
		if results != want {
			t.Errorf("%s: %s, want %s", step, results, want)
		}
		if now, _ := login(t, h, "node001"); strings.Contains(all, one.Password) || strings.Contains(all, now.Password) {
			t.Errorf("%s: the answer has a password: %s", step, all)
		}
	}
	recorded := func(step string, want inventory.BMCLogin) {
		t.Helper()
		agenttest.Eventually(t, 10*time.Second, step+": the login is recorded", func() bool {
			n, _ := h.View().Node("node001")
			has, _ := h.View().RecordedLogin(n)
			return has == want
		})
	}
	sim := bmcsim.Start(t, at, one.User, one.Password)
	check("by hand", "node001 off") // somebody has set the BMC up with the password that Luna shows
	recorded("by hand", one)

	second := "Second-Password1"
	h.Do(t, kit.ChangeBMCSetup{Name: "own", Password: &second})
	check("before the node boots", "node001 off")

	// The node boots, sets the BMC up, and the report is lost.
	sim.Stop()
	sim = bmcsim.Start(t, at, one.User, second)
	check("a lost report", "node001 off")
	recorded("a lost report", inventory.BMCLogin{User: one.User, Password: second})

	// The node boots with a separate password for each node again, and reports the password.
	none, user := "", "root"
	h.Do(t, kit.ChangeBMCSetup{Name: "own", Password: &none, User: &user})
	now, _ := login(t, h, "node001")
	if now.Password == one.Password || now.Password == second {
		t.Errorf("the node gets the earlier password %q again", now.Password)
	}
	n, _ := h.View().Node("node001")
	report(t, h, n, plan.Report{Stage: plan.StageSuccess, BMC: new(plan.BMCLogin(now))})
	recorded("a report", now)
	sim.Stop()
	bmcsim.Start(t, at, now.User, now.Password)
	third := "Third-Password-3"
	h.Do(t, kit.ChangeBMCSetup{Name: "own", Password: &third})
	check("after a report", "node001 off")

	for _, c := range [][2]string{{"off", state.Off}, {"on", state.Booting}} { // both states are no problem
		do, want := c[0], c[1]
		power(t, olga, "node001", api.PowerRequest{Do: do})
		states, err := olga.States(t.Context(), "node001")
		noError(t, err)
		if states[0].State != want {
			t.Errorf("after power %s, the state is %q, want %q", do, states[0].State, want)
		}
	}

	for what, ask := range map[string]func() error{
		"bmcsetups": func() error { _, err := olga.BMCSetups(t.Context(), true); return err },
		"BMC":       func() error { _, err := olga.BMCs(t.Context(), "node001", true); return err },
		"document":  func() error { _, err := olga.Export(t.Context(), true); return err },
	} {
		if err := ask(); err == nil || !strings.Contains(err.Error(), "admin") {
			t.Errorf("an operator asks for secrets of %s: %v", what, err)
		}
	}
	all, err := byTLS(t, h, admin).BMCs(t.Context(), "node002,node001", true)
	noError(t, err)
	if len(all) != 2 || all[1].Password != now.Password || all[1].User != "root" || !all[1].Pending || all[0].Password != third || all[0].Known {
		t.Errorf("an administrator sees %+v", all)
	}
}

// report sends the report of a node, with the token of the boot.
func report(t *testing.T, h *agenttest.Head, n *inventory.Node, r plan.Report) {
	t.Helper()
	body, err := json.Marshal(r)
	noError(t, err)
	self, _ := h.View().Head(h.Name)
	url := fmt.Sprintf("http://%s/status?node=%s", netip.AddrPortFrom(self.Address, uint16(self.HTTPPort)), n.Name)
	req, err := http.NewRequestWithContext(t.Context(), "POST", url, bytes.NewReader(body))
	noError(t, err)
	req.Header.Set("Authorization", "Bearer "+h.BootToken(n.Name))
	resp, err := kit.AsInstaller(req)
	noError(t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusNoContent {
		t.Fatalf("the report is answered with %s", resp.Status)
	}
}

// TestPowerByTheHeadThatIsNear: the head with an address in the network of the BMCs sends the requests to the
// BMCs, whichever head gets the command. Without a near head, the asked head sends the requests.
func TestPowerByTheHeadThatIsNear(t *testing.T) {
	t.Parallel()
	at := func(address string) func(*config.Config) {
		return func(c *config.Config) { c.Bind = netip.MustParseAddr(address) }
	}
	h1, h2 := agenttest.Start(t, "h1", at("127.252.2.1")), agenttest.Start(t, "h2", at("127.252.3.200"))
	agenttest.Init(t, h1)
	h2.JoinAt(t, h1)
	bmcs(t, h1, "127.252.3.0/24")
	l, address := login(t, h1, "node001")
	bmcsim.Start(t, address, l.User, l.Password)
	agenttest.Eventually(t, 10*time.Second, "h1 hears of h2", func() bool {
		heads, err := h1.Client.Heads(t.Context())
		return err == nil && len(heads) == 2 && heads[1].State == "alive"
	})
	for _, step := range []struct {
		asked *agenttest.Head
		by    string
	}{{h1, "h2"}, {h2, "h2"}} {
		results, all := power(t, step.asked.Client, "node[001-002]", api.PowerRequest{Do: "status", Timeout: time.Second})
		if !strings.Contains(results, "node001 off") || !strings.Contains(results, "node002 the BMC does not answer") || strings.Count(all, `"head":"`+step.by+`"`) != 2 {
			t.Errorf("asked by %s: %s", step.asked.Name, all)
		}
	}
	h2.Stop(t)
	agenttest.Eventually(t, 20*time.Second, "h1 asks the BMCs itself", func() bool {
		_, all := power(t, h1.Client, "node001", api.PowerRequest{Do: "status"})
		return strings.Contains(all, `"head":"h1"`) && strings.Contains(all, `"power":"off"`)
	})
}

// TestReportedVLAN: the heads remember the VLAN of a BMC until the node reports its removal.
func TestReportedVLAN(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	bmcs(t, h, "127.252.47.0/24")
	h.Do(t, inventory.Apply{Document: kit.Document(`{"nodes": {"node001": {"mac": "52:54:00:00:00:01"}}}`)})
	n, _ := h.View().Node("node001")
	for _, id := range []int{11, 0} {
		report(t, h, n, plan.Report{Stage: plan.StageSetupBMC, BMCVLAN: &id})
		agenttest.Eventually(t, 10*time.Second, fmt.Sprint("the record of VLAN ", id), func() bool { return h.View().RecordedVLAN(n) == id })
	}
}
