package agent_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/test/kit"
)

// fails records that a canary has failed because of a version.
func (s versionSite) fails(node, version string) {
	inv := s.head.View()
	n, _ := inv.Node(node)
	p := inv.Proof(version)
	failure := inventory.Failure{Reason: "no SSH", Change: inventory.ChangesVersion, Group: n.Group}
	p.Trials = []inventory.Trial{{Canaries: []inventory.Canary{{Node: n.ID, Name: node, Failure: failure}}}}
	s.head.Do(s.T, inventory.RecordRollout{Proofs: []inventory.Proof{p}})
}

// proves records that a canary of a group has returned with a version.
func (s versionSite) proves(group, version string) {
	inv := s.head.View()
	g, _ := inv.Group(group)
	p := inv.Proof(version)
	p.Trials = []inventory.Trial{{BackAndHealthy: true}}
	s.head.Do(s.T, inventory.RecordRollout{Proofs: []inventory.Proof{p}, Promotions: []inventory.GroupVersion{{Group: g.ID, Version: version}}})
}

func (s versionSite) lastEntry() string {
	for e := range s.head.View().Entries() {
		return fmt.Sprint(e.ID)
	}
	return ""
}

// leavesOnlyDraft gives the group of a small site an osimage whose promoted version is only on an absent head.
func (a administrator) leavesOnlyDraft() (draft string) {
	s := versionSite{administrator: a, first: published{ImageVersion: *a.bootVersion()}}
	addHeadAt(a.T, a.head, netip.MustParsePrefix("10.1.255.253/16"))
	absent := s.first.ImageVersion
	absent.ID = "2222222222222222"
	absent.Root.SHA256 = strings.Repeat("2", 64)
	a.head.Do(a.T, inventory.Apply{Document: kit.Document(`{"osimages": {"other": {"path": "/other"}}, "groups": {"g": {"osimage": "other"}}}`)},
		inventory.PublishVersion{OSImage: "other", Version: absent, Head: "h2"})
	s.runs("n1", absent.ID)
	draft = s.publishes("other", "3", false)
	a.head.Do(a.T, inventory.RecordHolder{Version: draft, Head: "h2", Held: true})
	return draft
}

// as returns the client of a new person.
func (s versionSite) as(name, role string) *api.Client {
	credential, err := s.head.IssueCredential(s.Context(), name, api.CredentialRequest{Role: role})
	noError(s.T, err)
	client := byTLS(s.T, s.head, credential)
	s.Cleanup(client.HTTP.CloseIdleConnections)
	return client
}

// newRunningSite returns a site on which builds are drafts, because n1 has come up.
func newRunningSite(t *testing.T) versionSite {
	s := newVersionSite(t)
	s.runs("n1", firstVersion)
	return s
}

func TestDrafts(t *testing.T) {
	t.Parallel()
	s := newRunningSite(t)
	s.luna("group add gpu -o compute -N cluster")
	s.luna("node set n3 group=gpu")
	s.luna("osimage set compute kernopts=quiet")
	setting := s.lastEntry()

	draft := s.draft("a")
	s.boots(firstVersion, "n2", "n3")
	s.luna("cluster status", "waits for luna node redeploy %compute --version "+draft)
	s.luna("osimage versions compute", "draft", "promoted for group compute,gpu")
	if out := s.luna("node list --outdated"); strings.Contains(out, "n1") {
		t.Errorf("a draft makes a node outdated:\n%s", out)
	}
	s.luna("node set n2 version=aaaa --dry-run", "n2 will boot version "+draft+", which has not been promoted")
	s.refused("osimage promote compute ffff", "has no version 'ffff'")

	s.proves("compute", draft)
	s.boots(draft, "n2")
	s.boots(firstVersion, "n3")
	s.luna("cluster status", "not yet for group 'gpu': luna node redeploy %gpu --version "+draft)
	s.luna("group add login -o compute -N cluster")
	s.luna("node add n4 -g login --mac 52:54:00:00:00:04")
	s.boots(draft, "n4")
	s.runs("n1", draft)
	if _, err := s.head.TryDo(inventory.DeleteVersion{Version: firstVersion}); err == nil || !strings.Contains(err.Error(), "is promoted for group 'gpu'") {
		t.Errorf("deletion of the promoted version of a group: %v", err)
	}
	s.luna("undo " + setting) // passes over the promotion
	s.boots(draft, "n2")

	s.luna("osimage promote compute --dry-run", "after this change, version "+draft+" (built by", "gpu")
	s.boots(firstVersion, "n3")
	s.luna("osimage promote compute", "nodes of group gpu change from version "+firstVersion+" to "+draft, "nodes of group compute,login keep version "+draft)
	s.boots(draft, "n3")
	s.luna("osimage promote compute", "nothing was changed")
	s.luna("undo")
	s.boots(firstVersion, "n3")

	// A build that returns to the content of an old version is a draft like any other.
	s.head.Do(t, inventory.PublishVersion{OSImage: "compute", Version: s.first.ImageVersion, Head: s.head.Name})
	s.boots(draft, "n2")
}

func TestWayBack(t *testing.T) {
	t.Parallel()
	s := newRunningSite(t)
	s.draft("1")
	second := s.draft("2")
	s.proves("compute", second)
	drafts := []string{s.draft("3"), s.draft("4"), s.draft("5"), s.draft("6")}
	newest := drafts[3]
	s.keeps(append(drafts[1:], firstVersion, second)...)

	s.luna("osimage rollback compute", "nodes of group compute change from version "+second+" to "+firstVersion, "version "+second+" is rolled back", "stays a draft")
	s.boots(firstVersion, "n1")
	s.luna("undo")
	s.boots(second, "n1")

	s.fails("n1", newest)
	s.luna("group set compute version=6666 --dry-run", "the nodes of group compute will boot version "+newest+", which has failed on n1")
	s.luna("node set n2 version=6666 --dry-run", "n2 will boot version "+newest+", which has failed on n1")
	s.refused("osimage promote compute", "has failed on n1", "luna osimage promote compute "+newest)
	s.luna("osimage rollback compute", "keep version "+second, "version "+newest+" is rolled back")
	s.refused("osimage promote compute", "the newest build is rolled back")
	s.luna("osimage promote compute 6666")
	s.boots(newest, "n2")
}

func TestNoFallbackToDraft(t *testing.T) {
	t.Parallel()
	s := versionSite{administrator: newSmallSite(t, nil)}
	s.luna("node set n2 mac=52:54:00:00:00:02")
	draft := s.leavesOnlyDraft()
	s.luna("cluster status", "has no promoted version", "luna osimage promote other")
	if script := s.fetch(s.head, "n2", "ipxe"); strings.Contains(script, "vmlinuz") || !strings.Contains(script, "cannot be booted yet") {
		t.Errorf("the node does not wait:\n%s", script)
	}
	s.luna("osimage promote other")
	if script := s.fetch(s.head, "n2", "ipxe"); !strings.Contains(script, "/boot/"+draft+"/vmlinuz") {
		t.Errorf("the node does not boot the promoted version:\n%s", script)
	}
}

func TestOnlyAdministratorsPromote(t *testing.T) {
	t.Parallel()
	s := newRunningSite(t)
	draft := s.draft("a")
	ann, olga := s.as("ann", "admin"), s.as("olga", "operator")
	request := canary.TurnRequest{Rollout: "r", Canaries: 1, Drafts: canary.Drafts{"compute": draft}}
	all, err := olga.Deployments(t.Context(), "n1", false, request.Drafts)
	noError(t, err)
	if all[0].IsAdmin {
		t.Error("the operator is told that she may try a draft")
	}
	request.Wishes = []canary.TurnWish{{Node: "n1", System: all[0].Standing.System, Reported: all[0].State.Reported, Restart: true}}
	_, withDrafts := olga.Turns(t.Context(), request)
	_, promotion := olga.Promote(t.Context(), "compute", draft)
	_, rollback := olga.Rollback(t.Context(), "compute", draft)
	for _, err := range []error{withDrafts, promotion, rollback} {
		if err == nil || !strings.Contains(err.Error(), "admin") {
			t.Errorf("the operator gets: %v", err)
		}
	}
	turns, err := olga.Turns(t.Context(), canary.TurnRequest{Rollout: "o", Canaries: 1, Wishes: request.Wishes})
	if err != nil || len(turns.Turns) != 0 {
		t.Errorf("the operator asks for the system with the draft: turns %+v, error %v", turns, err)
	}
	s.boots(firstVersion, "n1", "n2")

	turns, err = ann.Turns(t.Context(), request)
	if err != nil || len(turns.Turns) != 1 {
		t.Fatalf("turns %+v, error %v", turns, err)
	}
	s.boots(draft, "n1")
	s.boots(firstVersion, "n2")
	s.refused("osimage promote compute", "n1, or has no result there")
	s.head.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n1", Stage: inventory.StageRequest, Version: draft, Time: time.Now()}}})
	s.runs("n1", draft)
	request.Wishes = nil
	request.Results = []canary.TurnResult{{Node: "n1", Outcome: canary.OutcomeHealthy, Restarted: true}}
	_, err = ann.Turns(t.Context(), request)
	noError(t, err)
	s.boots(draft, "n2")
	if log := s.luna("log"); !regexp.MustCompile(`\bann\b.*promote`).MatchString(log) {
		t.Errorf("the log does not credit the promotion to ann:\n%s", log)
	}
	s.luna("undo", "promote version by ann")
	s.boots(firstVersion, "n1", "n2")
}

func TestBuildIsDraftAndPackPromotes(t *testing.T) {
	t.Parallel()
	site := newBuildSite(t)
	s := versionSite{administrator: site.on(0)}
	addNodes(t, s.head, "n1")
	s.runs("n1", s.bootVersion().ID)
	const promoted = "promoted without a canary: nodes of group"
	for command, says := range map[string]string{
		"osimage build compute -c":                "the version is a draft, so nodes of group compute keep version",
		"osimage pack compute -c --promote=false": "the version is a draft, so nodes of group compute keep version",
		"osimage build compute -c --promote":      promoted,
		"osimage pack compute -c":                 promoted,
		"osimage pack --name compute --copy":      promoted,
		"osimage pack -n compute -c":              promoted,
	} {
		site.write("etc/command", command)
		s.luna(command, says)
		n, err := s.head.Node(t.Context(), "n1")
		noError(t, err)
		o, err := s.head.OSImage(t.Context(), "compute")
		noError(t, err)
		if boots := n.TargetVersion == o.Versions[0].ID; boots != (says == promoted) {
			t.Errorf("after luna %s, n1 boots %s of %+v", command, n.TargetVersion, o.Versions)
		}
	}

	site.write("etc/command", "")
	s.luna("osimage build compute -c --comment do~not~deploy")
	o, err := s.head.OSImage(t.Context(), "compute")
	noError(t, err)
	draft := o.Versions[0]
	s.luna("status", "version "+draft.ID+" (built by "+draft.Author+": do not deploy) waits for luna node redeploy %")
	s.luna("node delete n1")
	s.luna("status", "waits for luna osimage promote compute "+draft.ID)

	s.luna("osimage promote compute " + draft.ID)
	s.luna("osimage rollback compute")
	s.refused(buildCompute, "is not promoted, because it is rolled back")
	if s.bootVersion().ID == draft.ID {
		t.Error("the pack ends a rollback")
	}
	s.luna("node add n1 -g compute")
	site.write("etc/command", "broken")
	s.luna("osimage build compute -c")
	failed := s.head.View().SortedVersions(s.bootVersion().Image)[0].ID
	s.fails("n1", failed)
	s.refused(buildCompute, "luna osimage promote compute "+failed)

	s.luna("osimage clone compute --to copy -p " + site.tree + "-copy")
	if clone, _ := s.head.View().OSImage("copy"); clone.RolledBack != "" || clone.Promoted != nil {
		t.Errorf("the clone has the history of its source: %+v", clone)
	}
	s.luna("osimage build copy -c")
	s.luna("osimage versions copy", "promoted")
}

func TestStatesOfVersions(t *testing.T) {
	t.Parallel()
	s := newRunningSite(t)
	s.luna("node set n2 version=" + s.draft("1"))
	s.runs("n3", s.build("compute", "2"))
	s.luna("osimage rollback compute")
	s.fails("n1", s.draft("3"))
	s.draft("4")
	out := s.luna("osimage versions compute", "VERSION BUILT AUTHOR KERNEL SIZE STATE HEADS NODES NOTES")
	for _, row := range []string{
		`44444444 .* 6\.1 .* draft +h\[1-2\]`,
		`33333333 .* failed .* failed on n1`,
		`22222222 .* rolled back +h\[1-2\] +n3 +outdated on n3`,
		`11111111 .* pinned .* pinned by node n2`,
		`01234567 .* promoted +h\[1-2\] +n1 +promoted for group compute`,
	} {
		if !regexp.MustCompile(row).MatchString(out) {
			t.Errorf("no row matches %s:\n%s", row, out)
		}
	}
}

func TestFieldsOfFormerStaging(t *testing.T) {
	t.Parallel()
	s := newRunningSite(t)
	second, third := s.build("compute", "2"), s.build("compute", "3")
	s.luna("osimage rollback compute")
	s.draft("4")
	for _, command := range []string{"export", "export -o json", "osimage show compute --all", "osimage show compute -o json", "osimage list -o json", "osimage set --help"} {
		if out := s.luna(command); strings.Contains(out, "staged") || strings.Contains(out, "withdrawn") {
			t.Errorf("luna %s:\n%s", command, out)
		}
	}
	export := s.luna("export")
	if strings.Contains(export, second) || !strings.Contains(export, "    path: /tree\n") {
		t.Fatalf("the export has a promotion, or lacks the path:\n%s", export)
	}
	entry := s.lastEntry()
	for _, withdrawn := range []string{"", second} {
		old := strings.Replace(export, "    path: /tree\n", fmt.Sprintf("    path: /tree\n    staged: false\n    withdrawn: %q\n", withdrawn), 1)
		file := filepath.Join(t.TempDir(), "site.yaml")
		noError(t, os.WriteFile(file, []byte(old), 0o600))
		s.luna("apply -f " + file)
	}
	for _, assignment := range []string{"staged=yes", "staged=no", "withdrawn=", "withdrawn=" + second} {
		s.refused("osimage set compute "+assignment, "an osimage has no field")
	}
	_, err := s.head.Apply(t.Context(), []byte(`{"luna": 1, "osimages": {"compute": {"staged": false}}}`), inventory.ModeChange)
	if err == nil || !strings.Contains(err.Error(), "no longer has the field staged") {
		t.Errorf("a change through the API: %v", err)
	}
	if o, _ := s.head.View().OSImage("compute"); !o.IsRolledBack(third) || s.lastEntry() != entry {
		t.Errorf("the osimage has changed: %+v", o)
	}
	s.boots(second, "n2")
}

func TestEarlierLunaCannotRedeploy(t *testing.T) {
	t.Parallel()
	h := headWithFiles(t)
	luna := ownProgram(t, h, "Luna-Format: 11")
	luna.HTTP.Transport.(withHeader).DisableCompression = true
	_, err := luna.Node(t.Context(), "n1")
	noError(t, err)
	if _, err := luna.Deployments(t.Context(), "n1", false, nil); err == nil || !strings.Contains(err.Error(), "upgrade luna") {
		t.Errorf("the redeployment begins: %v", err)
	}
}
