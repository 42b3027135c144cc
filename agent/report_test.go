package agent_test

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// markedSite has a marker in each kind of secret.
type markedSite struct {
	administrator
	markers []string
}

// mark returns a new marker. No pattern recognizes the marker, so only its place makes it a secret.
func (s *markedSite) mark() string {
	marker := strings.ToLower(rand.Text()[:12])
	s.markers = append(s.markers, marker)
	return marker
}

// markSettings replaces all secrets that administrators set, including each field with the tag secret.
func (s *markedSite) markSettings() {
	vars := func() map[string]string { return map[string]string{"name": s.mark()} }
	for target, fields := range map[string]map[string]any{
		"network bmcs":    {"include": "; " + s.mark(), "rev_include": "; " + s.mark()},
		"osimage compute": {"kernopts": "a=" + s.mark()},
		"bmcsetup spare":  {"initial_user": "factory", "console_command": "connect " + s.mark()},
		"group compute": {
			"prescript": "login " + s.mark(), "partscript": "A=" + s.mark(), "postscript": "true\necho " + s.mark(), "kernopts": "b=" + s.mark(), "vars": vars(),
		},
		"switch sw1":    {"snmp_user": "monitor"},
		"node node002":  {"bmc_user": "factory", "kernopts": "c=" + s.mark(), "vars": vars()},
		"account alice": {"password": "$6$salt$" + s.mark() + strings.Repeat("x", 74)},
		"file /etc/key": {"secret": true, "content": s.mark() + "\nuser " + s.mark() + "\n", "reload": "echo " + s.mark()},
	} {
		object, name, _ := strings.Cut(target, " ")
		for _, f := range inventory.FieldsOf(object) {
			if f.Secret && fields[f.Name] == nil {
				fields[f.Name] = s.mark()
			}
		}
		_, err := s.head.Change(s.Context(), object, name, fields, api.Edit{})
		noError(s.T, err)
	}
	s.luna("cluster set vars.site=" + s.mark())
	s.luna("group set compute BMC.params=KEY=" + s.mark())
}

// markKeys adds the secrets that Luna generates to the markers.
func (s *markedSite) markKeys(credential string) {
	inv := s.head.View()
	c, _ := inv.Cluster()
	n, _ := inv.Node("node002")
	first, _ := inv.SetupLogin(n)
	rotated, _ := inv.RotatedLogin(n, 7)
	invite, err := s.head.Invite(s.Context(), api.InviteRequest{})
	noError(s.T, err)
	link, err := s.head.WebLink(s.Context())
	noError(s.T, err)
	_, webKey, _ := strings.Cut(link.URL, "#key=")
	s.markers = append(s.markers, first.Password, rotated.Password, inv.ForcedPassword(n, 1), invite.Token, webKey,
		s.head.BootToken("node001"), s.head.BootToken(""), boot.NewTicket(c.Secrets, "52:54:00:00:00:01", time.Now()))
	for _, key := range [][]byte{c.Secrets.GossipKey, c.Secrets.BootKey, c.Secrets.BMCKey, c.Secrets.NodeKey()} {
		s.markers = append(s.markers, hex.EncodeToString(key), base64.StdEncoding.EncodeToString(key))
	}
	for _, pem := range []string{c.Secrets.CAKey, credential} {
		_, key, _ := strings.Cut(pem, "PRIVATE KEY-----")
		s.markers = append(s.markers, strings.Fields(key)[:2]...)
	}
	s.head.Do(s.T, inventory.RecordBMCs{Logins: map[string]inventory.BMCLogin{"node002": {User: "old", Password: s.mark()}}})
}

// report verifies that a new report has the texts and no marker, and returns its path.
func (s *markedSite) report(arguments string, texts ...string) string {
	s.Helper()
	file := filepath.Join(s.TempDir(), "report.tar.gz")
	s.luna("cluster report --file " + file + " " + arguments)
	content, err := exec.CommandContext(s.Context(), "tar", "-xzOf", file).Output()
	noError(s.T, err)
	for line := range strings.Lines(string(content)) {
		if i := slices.IndexFunc(s.markers, func(m string) bool { return strings.Contains(line, m[len(m)-8:]) }); i >= 0 {
			s.Errorf("the report has the secret %s: %s", s.markers[i], line)
		}
	}
	for _, text := range texts {
		if !strings.Contains(string(content), text) {
			s.Errorf("the report with %q lacks %q", arguments, text)
		}
	}
	return file
}

// TestReport prints present, replaced and deleted secrets on a console, in a failure report and in the logs of two heads.
func TestReport(t *testing.T) {
	t.Parallel()
	h1 := agenttest.Start(t, "h1", verboseAt("127.252.46.201"))
	h2 := agenttest.Start(t, "h2", verboseAt("127.252.46.202"))
	h3 := agenttest.Start(t, "h3", verboseAt("127.252.46.203"))
	s := &markedSite{administrator: administrator{t, h1}}
	s.report("", "luna cluster init")
	credential := agenttest.Init(t, h1)
	h2.JoinAt(t, h1)
	h3.JoinAt(t, h1)
	bmcs(t, h1, "127.252.46.0/24")
	machine := serialConsole(t, h1, "node001")
	s.luna("group set compute console=yes")
	s.luna("node set node002 mac=52:54:00:00:00:02") // the login of its BMC outlives the node
	s.luna("bmcsetup add spare")
	s.luna("switch add sw1 network=bmcs ip=127.252.46.100")
	s.luna("account add alice uid=4711")
	_, err := h1.Add(t.Context(), "file", "/etc/key", map[string]any{"content": s.mark()}, api.Edit{}) // becomes secret later
	noError(t, err)
	s.markSettings()
	s.markSettings()
	s.markKeys(credential)

	output := strings.Join(s.markers, "\n")
	output += fmt.Sprintf("\nhttps://user:%s@registry.example.org/v2?signature=%s\n", s.mark(), s.mark())
	s.luna("node set node001 comment=" + s.mark())
	s.refused("switch set sw1 snmp_auth_type=" + s.mark())
	for line := range strings.Lines(output) {
		h1.Mesh().Log.Warn("printed on h1", "line", line)
		h2.Mesh().Log.Warn("printed on h2", "line", line)
	}
	recorded := func(line string) bool {
		lines, _ := h1.ConsoleLines(t.Context(), "node001")
		return slices.Contains(lines, line)
	}
	agenttest.Eventually(t, 30*time.Second, "a head records the console", func() bool {
		_, err := io.WriteString(machine, "start\n") // output without a session is lost
		return err == nil && recorded("start")
	})
	_, err = io.WriteString(machine, output+"Kernel panic\n")
	noError(t, err)
	agenttest.Eventually(t, 30*time.Second, "the console has the secrets", func() bool { return recorded(s.markers[0]) && recorded("Kernel panic") })
	h1.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{
		Name:  "node001",
		Stage: "install.postscript", Time: time.Now(), Head: "h1", Failed: true, Message: output + "exit status 3 of " + s.markers[1],
	}}})

	complete := []string{"Kernel panic", "printed on h1", "printed on h2", "exit status 3 of", "heads/h3/safe.json\n"}
	file := s.report("node[001-002]", complete...)
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Errorf("the archive is not private: %v, %v", info, err)
	}
	s.refused("cluster report --file "+file, "exists")
	for _, nodes := range []string{"node009", "%none", "@none", "node["} {
		s.refused("cluster report --file - " + nodes)
	}

	reader, err := h1.IssueCredential(t.Context(), "rita", api.CredentialRequest{Role: "reader"})
	noError(t, err)
	noError(t, os.WriteFile(file, []byte(reader), 0o600))
	s.report("%compute --server https://"+h1.API()+" --credential "+file, "needs the role admin", "install.postscript", "nodes/node002/node.json\n")

	for object, name := range map[string]string{"bmcsetup": "spare", "switch": "sw1", "account": "alice", "file": "/etc/key", "node": "node002"} {
		_, err := h1.Delete(t.Context(), object, name)
		noError(t, err)
	}
	s.report("", complete...)

	h2.Kill(t)
	h3.Kill(t)
	s.report("", "may be old", "heads/h2/log.txt: ", "printed on h1", "status.json\n", "exit status 3")
	h1.Stop(t)
	s.report("", "is the agent running?", "Client: luna")
	hanging, err := net.Listen("unix", h1.Config.Socket)
	noError(t, err)
	defer hanging.Close()
	s.report("--timeout 100ms", "no answer within")
}

// verboseAt configures a head with an address and an enabled log.
func verboseAt(address string) func(*config.Config) {
	return func(c *config.Config) {
		c.Bind = netip.MustParseAddr(address)
		c.Logger = slog.New(slog.NewTextHandler(io.Discard, nil)) //nolint:sloglint // slog.DiscardHandler disables all levels
	}
}
