package settings

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

const refusedAsFatal = "refused: nothing was changed, because afterwards "

func expectReview(t *testing.T, m *fsm.Machine, c inventory.Command, want string) {
	t.Helper()
	if got := review(t, m, c); !strings.HasPrefix(got, want) || (want == "") != (got == "") {
		t.Errorf("%+v\ngives %q\n want %q", c, got, want)
	}
}

func TestChangesThatStopBoots(t *testing.T) {
	m := site(t)
	store(t, m, inventory.PublishVersion{OSImage: "o", Head: "h1", Version: inventory.ImageVersion{ID: "1123456789abcdef", NoShell: true}})
	const fstab = `"files":{"/etc/fstab":{"content":"UUID=1234 /boot ext4 defaults 0 2\n%s"}}`
	for change, want := range map[string]string{
		`"groups":{"g":{"postscript":"true"}}`:                 refusedAsFatal + "the nodes of group 'g' cannot boot: osimage 'o' has no dracut",
		`"nodes":{"n1":{"service":true}}`:                      refusedAsFatal + "n1: cannot boot",
		`"groups":{"g":{"root":"script","partscript":""}}`:     refusedAsFatal,
		`"groups":{"new":{"osimage":"o","postscript":"true"}}`: "the nodes of group 'new' cannot boot",
		fstab: refusedAsFatal + "/etc/fstab needs disks",
		`"files":{"/etc/fstab":{"content":"UUID=1 /data ext4 nofail 0 2\n"}}`: "",
		`"files":{"/etc/fstab":{"content":"UUID=1 none swap sw 0 0\n"}}`:      "/etc/fstab needs disks",
		`"files":{"n1:/etc/fstab":{"content":"UUID=1 /data ext4 rw 0 2\n"}}`:  "",
	} {
		expectReview(t, m, document(t, "", strings.Replace(change, "%s", "", 1)), want)
	}

	if got := review(t, m, document(t, "", strings.Replace(fstab, "%s", "", 1))); strings.Contains(got, "luna file edit") {
		t.Errorf("the advice concerns a file that does not exist: %s", got)
	}

	// What an earlier release has stored can still be edited.
	store(t, m, document(t, "", strings.Replace(fstab, "%s", "", 1)))
	expectReview(t, m, document(t, "", strings.Replace(fstab, "%s", "# more", 1)), "/etc/fstab needs disks")
	expectReview(t, m, document(t, "", `"groups":{"g":{"comment":"x"}}`), "")
}

func TestPromotedTemplateKeepsItsVariable(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"cluster":{"vars":{"site":"lab"}}`))
	var added uint64
	for e := range m.View().Entries() {
		added = max(added, e.ID)
	}
	store(t, m, document(t, "", `"files":{"/etc/motd":{"content":"{{.Vars.site}}","template":true}}`))
	store(t, m, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n1", Stage: plan.StageSuccess}}})
	expectReview(t, m, inventory.UndoChange{Entry: added}, refusedAsFatal+"/etc/motd:1: the template fails")

	before := m.View()
	store(t, m, document(t, "", `"files":{"/etc/motd":{"content":"plain"}}`))
	deletion := document(t, "", `"cluster":{"vars":{}}`)
	if got := review(t, m, deletion); !strings.HasPrefix(got, refusedAsFatal) || !strings.HasSuffix(got, "sync or promote its draft first") {
		t.Errorf("the deletion of a variable that only the promoted file needs: %q", got)
	}
	promotion, _ := kit.Promotion(before, m.View())
	store(t, m, promotion)
	expectReview(t, m, deletion, "")
}
