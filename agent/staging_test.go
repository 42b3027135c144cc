package agent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// fails records that a canary has failed because of a version.
func (s versionSite) fails(node, version string) {
	inv := s.head.View()
	n, _ := inv.Node(node)
	p := inv.Proof(version)
	failure := inventory.Failure{Reason: "no SSH", Suspect: inventory.SuspectVersion, Group: n.Group}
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

func (s versionSite) export() string {
	file := filepath.Join(s.TempDir(), "site.yaml")
	noError(s.T, os.WriteFile(file, []byte(s.luna("export")), 0o600))
	return file
}

func (s versionSite) lastEntry() string {
	for e := range s.head.View().Entries() {
		return fmt.Sprint(e.ID)
	}
	return ""
}

func TestStaging(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	s.refused("osimage promote compute", "is not staged", "staged=yes")
	s.luna("group add gpu -o compute -N cluster")
	s.luna("node set n3 group=gpu")
	s.runs("n1", firstVersion)
	unstaged := s.export()
	s.luna("osimage set compute staged=yes")
	s.luna("osimage set compute kernopts=quiet")
	setting := s.lastEntry()

	draft := s.build("compute", "a")
	s.boots(firstVersion, "n2", "n3")
	s.luna("cluster status", "luna node redeploy tries version "+draft+", unless you add --promoted")
	s.luna("osimage versions compute", "draft", "promoted for group compute,gpu")
	if out := s.luna("node list --outdated"); strings.Contains(out, "n1") {
		t.Errorf("a draft makes a node outdated:\n%s", out)
	}
	s.luna("apply --dry-run -f "+unstaged, "the nodes of group compute,gpu will boot version "+draft+", which has not been promoted")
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

	s.luna("osimage promote compute --dry-run", "after this change, version "+draft+" is promoted", "gpu: "+firstVersion+" -> "+draft)
	s.boots(firstVersion, "n3")
	s.luna("osimage promote compute", "nodes of group compute,gpu,login get it")
	s.boots(draft, "n3")
	s.luna("osimage promote compute", "nothing was changed")
	s.luna("undo")
	s.boots(firstVersion, "n3")
	if text := s.luna("export"); strings.Contains(text, draft) || !strings.Contains(text, "staged: true") {
		t.Errorf("the export has a promotion, or lacks the setting:\n%s", text)
	}

	// A build that returns to the content of an old version is a draft like any other.
	s.head.Do(t, inventory.PublishVersion{OSImage: "compute", Version: s.first.ImageVersion, Head: s.head.Name})
	s.boots(draft, "n2")
	s.luna("osimage set compute staged=no", "will boot version "+firstVersion)
	s.luna("undo")
	s.boots(draft, "n2")
	s.boots(firstVersion, "n3")
	s.luna("osimage set compute staged=no")
	untried := s.build("compute", "b")
	s.luna("osimage set compute staged=yes", "version "+untried+" of osimage 'compute' counts as promoted, although")
	s.boots(untried, "n2", "n3")
}

func TestStagedWayBack(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	s.luna("osimage set compute staged=yes")
	s.build("compute", "1")
	second := s.build("compute", "2")
	s.proves("compute", second)
	var drafts []string
	for _, digit := range []string{"3", "4", "5", "6"} {
		drafts = append(drafts, s.build("compute", digit))
	}
	s.keeps(append(drafts[1:], firstVersion, second)...)

	before := s.export()
	s.luna("osimage rollback compute", "nodes of group compute change from version "+second+" to "+firstVersion, "version "+second+" is rolled back")
	s.boots(firstVersion, "n1")
	s.luna("osimage promote compute", "nothing was changed")
	s.refused("osimage promote compute 2222", "is rolled back")
	s.luna("apply --dry-run -f "+before, "version "+second+" of osimage 'compute' is no longer rolled back: nodes of group compute get it")
	s.luna("undo", "is no longer rolled back")
	s.boots(second, "n1")

	s.luna("osimage promote compute 0123", "luna node redeploy tries the newer version "+drafts[3])
	s.boots(firstVersion, "n1")
	s.luna("osimage set compute withdrawn="+firstVersion+","+second, "has no promoted version")
	s.luna("cluster status", "luna osimage promote compute")
	if script := s.fetch(s.head, "n1", "ipxe"); strings.Contains(script, "vmlinuz") || !strings.Contains(script, "luna osimage promote compute") {
		t.Errorf("the node does not wait:\n%s", script)
	}
	s.luna("osimage promote compute")
	s.boots(drafts[3], "n1")
}

func TestWayBackWithoutStaging(t *testing.T) {
	t.Parallel()
	s := newVersionSite(t)
	s.proves("compute", firstVersion)
	s.build("compute", "1")
	proven := s.build("compute", "2")
	s.proves("compute", proven)
	s.luna("osimage rollback compute --dry-run", "boot version "+firstVersion)
	newest := []string{s.build("compute", "3"), s.build("compute", "4"), s.build("compute", "5")}
	s.keeps(append(newest, firstVersion, proven)...)

	s.fails("n1", newest[2])
	s.luna("group set compute version=5555 --dry-run", "the nodes of group compute will boot version "+newest[2]+", which has failed on n1")
	s.luna("node set n2 version=5555", "n2 will boot version "+newest[2]+", which has failed on n1")
	s.luna("osimage rollback compute", "boot version "+proven)
}
