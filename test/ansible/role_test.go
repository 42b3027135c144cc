package ansible

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab/labtest"
)

// maxDuration is the maximum time to create a cluster on three new servers.
const maxDuration = 3 * time.Minute

// TestRole runs the role on a growing site. One playbook creates a cluster on three new servers, and changes nothing in
// a second run. In the soak, the heads are upgraded while nodes boot. Then a head is added and a head leaves. The long
// test also verifies check mode on new servers, the installation of nodes while a head fails, the replacement of a lost head,
// and the refusal to create a second cluster.
func TestRole(t *testing.T) {
	tree := labtest.SmallTree(t)
	s := newServers(t, debian13Core, "role", 4, tree)
	for _, v := range s.all[:3] {
		v.vars = map[string]any{}
	}
	long := func(name string, step func(s *servers)) {
		t.Run(name, func(t *testing.T) {
			soak.Only(t, "each further run of the role takes about a minute")
			step(s.on(t))
		})
	}
	long("CheckMode", func(s *servers) { s.checkMode(s.all[:3]) })
	if !t.Run("Create", func(t *testing.T) { s.on(t).create(s.all[:3]) }) {
		return
	}
	t.Run("Repeat", func(t *testing.T) { s.on(t).repeat() })
	long("RepeatInCheckMode", (*servers).repeatInCheckMode)
	long("Upgrade", func(s *servers) { s.upgrade(s.all[:3]) })
	long("Exchange", (*servers).exchange)
	long("Scenario", func(s *servers) { s.scenario(tree, []*server{s.all[0], s.all[2], s.all[3]}) })
	long("Replace", (*servers).replace)
	long("Refuse", (*servers).refuse)
}

// on returns a copy of the servers for a subtest.
func (s *servers) on(t testing.TB) *servers {
	n := *s
	n.TB = t
	return &n
}

// checkMode verifies that check mode prints the planned changes of new servers without making changes.
func (s *servers) checkMode(all []*server) {
	p := s.play("site", release, "--check", "--diff").must(s)
	for _, words := range []string{"h1 would create a cluster", "h2 would join the cluster of h1", "luna_2.7.0_amd64.deb"} {
		if !strings.Contains(p.out, words) {
			s.Errorf("the output does not contain %q", words)
		}
	}
	for _, v := range all {
		if out, err := v.Run(s.Context(), "sh", "-c", "! test -e /usr/bin/luna -o -e /etc/luna -o -e /var/cache/luna-packages"); err != nil {
			s.Errorf("%s was changed: %v %s", v.name, err, out)
		}
	}
}

// create verifies that a single run creates a cluster with three servers, without tokens in logs or files.
func (s *servers) create(all []*server) {
	p := s.play("site", release, "-vvv").must(s) // the highest verbosity that is common for debugging
	labtest.Limit(s, "duration of the playbook", p.took, maxDuration)
	s.heads(all[2], all...)
	const token = "luna1." // prefix of each token
	if strings.Contains(p.out, token) {
		s.Error("a token was printed")
	}
	for _, v := range all {
		if out, err := v.Run(s.Context(), "sh", "-c",
			"! journalctl --no-pager | grep -F "+token+"; ! grep -rlF "+token+" /root /tmp /var/tmp /var/log /etc"); err != nil || out != "" {
			s.Errorf("%s: a token was left behind: %v %s", v.name, err, out)
		}
	}
}

// repeat verifies that a second run makes no changes.
func (s *servers) repeat() {
	if p := s.play("site", release).must(s); p.total() != 0 {
		s.Errorf("the second run made changes\n%s", p.out)
	}
}

// repeatInCheckMode verifies that check mode plans no changes after the first run.
func (s *servers) repeatInCheckMode() {
	if p := s.play("site", release, "--check", "--diff").must(s); p.total() != 0 || strings.Contains(p.out, "\n+++ ") {
		s.Errorf("check mode reports changes\n%s", p.out)
	}
}

// exchange verifies that a single run can add a head and remove a head.
func (s *servers) exchange() {
	h1, h2, h3, h4 := s.all[0], s.all[1], s.all[2], s.all[3]
	h2.vars, h4.vars = map[string]any{"luna_state": "absent"}, map[string]any{}
	s.play("site", nextRelease).must(s)
	s.heads(h4, h1, h3, h4)
	if out, err := h2.Run(s.Context(), "sh", "-c",
		"systemctl is-active luna; test -e /usr/lib/luna/luna-install && echo installed; ls /var/lib/luna"); err != nil || !strings.HasPrefix(out, "inactive") ||
		strings.Contains(out, "installed") || strings.Contains(out, "identity.json") || !strings.Contains(out, "artifacts") {
		s.Errorf("the head that left: %v\n%s", err, out)
	}
}

// replace verifies that a head can be added after a head is lost. The new head was a member before.
func (s *servers) replace() {
	h1, h2, h3, h4 := s.all[0], s.all[1], s.all[2], s.all[3]
	h3.Kill9()
	h3.vars, h2.vars = nil, map[string]any{}
	s.inventory["luna_removed_heads"] = []string{h3.name}
	s.play("site", nextRelease).must(s)
	s.heads(h4, h1, h2, h4)
}

// refuse verifies that the role does not create a second cluster if the existing heads do not answer.
func (s *servers) refuse() {
	h1, h4 := s.all[0], s.all[3]
	for _, v := range []*server{h1, h4} {
		_, err := v.Run(s.Context(), "systemctl", "stop", "luna")
		must(s, err)
	}
	s.all[2].vars = map[string]any{} // h3 does not run
	h2 := s.all[1]
	_, err := h2.Run(s.Context(), "sh", "-c", "systemctl stop luna; rm -r /var/lib/luna/*")
	must(s, err)
	p := s.play("site", nextRelease, "--limit", h2.name)
	if !p.failed || !strings.Contains(p.out, "A cluster may exist on these heads: h1 (the agent does not answer), h4 (the agent does not answer), h3 (cannot be reached)") {
		s.Errorf("the role did not refuse\n%s", p.out)
	}
}

// TestSerial verifies the playbook with "serial: 1": three new servers become two heads and a witness. If an upgrade
// stops after an error, one head stays drained, and the next run continues the upgrade.
func TestSerial(t *testing.T) {
	soak.Only(t, "four runs of the role take minutes")
	s := newServers(t, machineCore, "serial", 3)
	h1, h2, w := s.all[0], s.all[1], s.all[2]
	h1.vars, h2.vars, w.vars = map[string]any{}, map[string]any{}, map[string]any{"luna_witness": true}
	s.inventory["luna_safe_retries"] = 2

	s.play("upgrade", release).must(s) // the playbook with "serial: 1"
	list := s.list(h1)
	if len(list) != 3 || list[0].Witness || list[1].Witness || !list[2].Witness {
		t.Fatalf("the heads are %+v", list)
	}
	if p := s.play("upgrade", release).must(s); p.total() != 0 {
		t.Errorf("the second run made changes\n%s", p.out)
	}

	_, err := w.Run(t.Context(), "systemctl", "stop", "luna")
	must(t, err)
	p := s.play("upgrade", nextRelease)
	if !p.failed || p.changed["h2"] != 0 {
		t.Fatalf("the upgrade did not stop at the first head\n%s", p.out)
	}
	if list := s.list(h2); !list[0].Drained || list[1].Drained || list[0].Version != release {
		t.Errorf("after a failed upgrade, the heads are %+v", list)
	}
	_, err = w.Run(t.Context(), "systemctl", "start", "luna")
	must(t, err)
	s.play("upgrade", nextRelease).must(s)
	for _, h := range s.list(h2) {
		if h.Version != nextRelease || h.Drained || h.State != "alive" {
			t.Errorf("after the upgrade %s is %+v", h.Name, h)
		}
	}
}
