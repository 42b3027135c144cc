package agent_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/settings"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// faultExample has commands that break a rule of package settings.
type faultExample struct {
	rule     string
	commands string // separated by "; ". The last command must warn
	// exported has the type and the name of an object, and fields that only the export of a cluster can store.
	exported [3]string
	version  func(*inventory.ImageVersion)
	record   func(administrator) // after the commands
	head     string              // an address of a second head, which is off
	problem  bool                // the status lists a problem, and not advice
	silent   bool                // commands do not warn
}

var faultExamples = []faultExample{
	{rule: "network", exported: [3]string{"network", "far", `{"network":"10.9.0.0/16","search":"a..b","ns_ip":"10.9.0.9"}`}, problem: true},
	{rule: "long search list", commands: "network set far dhcp=yes gateway=10.2.0.254 search=" + strings.Repeat("compute.hpc.physics.example-university.edu~", 5) + "edu"},
	{rule: "zones", head: "10.2.9.9/16", commands: "otherdev add h2 -N far -i 10.2.9.8", problem: true},
	{rule: "netmasks", head: "10.2.9.9/24", commands: "network set far dhcp=yes", problem: true},
	{rule: "addresses of heads", head: "10.2.0.1/16", commands: "node set n1 comment=a", problem: true, silent: true},
	{rule: "interfaces", commands: "group set g ib0.routes=10.50.0.0/16=10.2.0.9; network set far network=10.3.0.0/16", problem: true},
	{rule: "routers", commands: "group set g ib0.routes=0.0.0.0/0=10.2.0.9; node set n1 ib0=10.2.0.9"},
	{rule: "interfaces", commands: "group set g eno1.100=cluster"},
	{rule: "interfaces", commands: "network set far dhcp=yes gateway=10.2.200.1; group set g ib0= BOOTIF=; group set g eno1.100=far"},
	{rule: "pins and kernel options", exported: [3]string{"group", "g", `{"version":"2222222222222222"}`}, problem: true},
	{rule: "not promoted", commands: "group set g comment=a", problem: true, silent: true, record: func(a administrator) { a.leavesOnlyDraft() }},
	{rule: "fips", exported: [3]string{"osimage", "compute", `{"path":"/other","kernopts":"fips=1"}`}, problem: true},
	{rule: "mac addresses", exported: [3]string{"node", "n1", `{"mac":"02:00:00:00:00:09","bmc_mac":"02:00:00:00:00:09","interfaces":{}}`}, problem: true},
	{rule: "templates", commands: "file add @a:/rack content={{.Vars.rack}} template=yes; node set n1 tags=a", problem: true},
	{rule: "files of tags", commands: "file add @a:/f content=a; file add @b:/f content=b; node set n1 tags=a,b", problem: true},
	{rule: "leftovers in files", commands: "file add /etc/fstab content=UUID=7A31-90C4~none~swap~sw", problem: true},
	{rule: "leftovers in files", commands: "file add %g:/etc/ssh/sshd_config content=Port~2222"},
	{rule: "netboot options", commands: "netboot add tool efi=/usr/lib/ipxe/snponly.efi kernopts=inst.ks=${luna-files}/ks.cfg", problem: true},
	{rule: "accounts", commands: "account add nosuch gid=5000; account set nosuch gid=", problem: true},
	{rule: "password hashes", commands: "account add ann uid=2000 password=$y$j9T$salt$hash", version: func(v *inventory.ImageVersion) { v.MissingHashes = []string{"$y$"} }},
	{rule: "secrets", exported: [3]string{"node", "n1", `{"bmc_user":"root/password","interfaces":{}}`}, problem: true},
	{rule: "homes", commands: "account add ann uid=2000; account add bob uid=2001 home=/home/ann", problem: true},
	{rule: "owners of files", commands: "file add /f content=a owner=nosuch", problem: true},
	{rule: "zones", commands: "network set far include=www~CNAME~web", problem: true},
	{rule: "addresses of BMCs", commands: "network add six network=fd00::/64; bmcsetup add base; group set g bmcsetup=base BMC=six"},
	{rule: "name servers", commands: "network set cluster nameservers=10.1.9.1,10.1.9.2; network set far nameservers=10.2.9.1,10.2.9.2"},
	{rule: "foreign name servers", commands: "network set cluster nameservers=10.1.9.1,10.1.9.2"},
	{rule: "former zones", commands: "network set cluster include=www~CNAME~n1.far.; network rename far --newname away"},
	{rule: "old addresses", commands: "cluster set dns_forwarders=10.2.0.53; network set far network=10.3.0.0/16"},
	{rule: "old addresses", commands: "node set n1 kernopts=log=10.2.0.53:514; network set far network=10.3.0.0/16"},
	{rule: "no root", commands: "group add new osimage=compute BOOTIF=cluster partscript=", problem: true},
	{rule: "netboot entries", commands: "netboot add tool efi=tool.efi@sha256:" + strings.Repeat("a", 64), problem: true},
	{rule: "netboot with secure boot", commands: "netboot add tool script=#!ipxe", exported: [3]string{"group", "g", `{"secureboot":"grub","netboot":"tool"}`}, problem: true},
	{rule: "unused partscript", commands: "group set g root=tmpfs partscript=true"},
	{rule: "unused disks", commands: "group set g root=script disks=-~raid:~1"},
	{rule: "torrent_if", commands: "group set g torrent_if=ib0"},
	{rule: "refused boot", commands: "group add new osimage=compute BOOTIF=cluster postscript=date", version: withoutDracut, problem: true},
	{rule: "refused boot", commands: "node add n[3-4] group=g service=yes", version: withoutDracut, problem: true},
	{rule: "boot loaders for disks", commands: "group set g root=disk", version: withoutUEFI},
	{rule: "compressed root", commands: "group set g root=compressed"},
	{rule: "secure boot", commands: "group set g secureboot=ipxe"},
	{rule: "grub", commands: "group set g secureboot=grub; cluster set frontend_https=yes"},
	{rule: "rolled-back pin", commands: "node set n1 version=1111111111111111; osimage rollback compute"},
	{rule: "frontend_port", commands: "cluster set frontend_port=8050"},
	{rule: "switch login", commands: "switch add sw1 -N cluster -i 10.1.9.9"},
	{rule: "not built", exported: [3]string{"osimage", "compute", `{"path":"/other"}`}, problem: true, silent: true},
	{rule: "group behind", commands: "group clone g ahead; group set g comment=a", silent: true, record: func(a administrator) {
		s := versionSite{administrator: a, first: published{ImageVersion: *a.bootVersion()}}
		s.runs("n1", firstVersion)
		s.proves("ahead", s.publishes("compute", "2", false))
	}},
	{rule: "unreachable", commands: "network set cluster gateway=", problem: true},
	{rule: "unreachable", commands: "group add empty -o compute -N far"},
	{rule: "no dhcp", commands: "node add n3 -g g", problem: true, silent: true},
	{rule: "no forwarders", commands: "cluster set dns_forwarders=", silent: true},
}

func withoutDracut(v *inventory.ImageVersion) { v.NoShell = true }

func withoutUEFI(v *inventory.ImageVersion) {
	v.DiskTools = slices.DeleteFunc(slices.Sorted(maps.Keys(plan.DiskPackages)), func(tool string) bool { return tool == plan.ToolGRUBUEFI })
}

// TestWarningsAppearInStatus: for each rule about stored settings, luna cluster status repeats the warnings of the command.
func TestWarningsAppearInStatus(t *testing.T) {
	t.Parallel()
	for rule := range settings.ByRule(inventory.Empty()) {
		if !slices.ContainsFunc(faultExamples, func(e faultExample) bool { return e.rule == rule }) {
			t.Errorf("the rule '%s' has no example", rule)
		}
	}
	for _, e := range faultExamples {
		t.Run(e.rule, e.check)
	}
	t.Run("kernver in the local tree", func(t *testing.T) {
		a := newSmallSite(t, nil)
		tree := t.TempDir()
		noError(t, os.MkdirAll(filepath.Join(tree, "lib/modules/6.1"), 0o755))
		noError(t, os.WriteFile(filepath.Join(tree, "lib/modules/6.1/vmlinuz"), []byte("kernel"), 0o644))
		a.statusRepeats(a.luna("osimage set compute kernver=7.0 path="+tree, "has no such kernel"))
	})
}

func (e faultExample) check(t *testing.T) {
	a := newSmallSite(t, e.version)
	a.luna("cluster status") // fills the cache
	if e.head != "" {
		addHeadAt(t, a.head, netip.MustParsePrefix(e.head))
	}
	if e.exported[0] != "" {
		e.commands = strings.TrimPrefix(e.commands+"; apply -f "+a.exportCopy(e.exported[0], e.exported[1], e.exported[2]), "; ")
	}
	var printed string
	for command := range strings.SplitSeq(e.commands, "; ") {
		printed = a.luna(command)
	}
	if e.record != nil {
		e.record(a)
	}
	a.statusRepeats(printed)

	status, err := a.head.Client.Status(t.Context())
	noError(t, err)
	section := status.Advice
	if e.problem {
		section = status.Warnings
	}
	found := settings.ByRule(a.head.View())[e.rule]
	if len(found) == 0 {
		t.Errorf("the example does not break the rule:\n%s", printed)
	}
	for _, text := range found {
		if strings.Contains(printed, text) == e.silent || !slices.Contains(section, text) {
			t.Errorf("the rule finds %q, the status has %q, and the command prints:\n%s", text, section, printed)
		}
	}
	checkCodes(t, status)
}

// checkCodes verifies that each warning has a code, and all subjects that its advice names.
func checkCodes(t *testing.T, status api.ClusterStatus) {
	if texts := finding.Texts(status.Findings); !slices.Equal(texts, status.Warnings) {
		t.Errorf("the findings are %q, and the warnings %q", texts, status.Warnings)
	}
	for _, w := range status.Findings {
		if w.Code == "" {
			t.Errorf("%q has no code", w.Text)
		}
		if k, known := finding.KindOf(w.Code); known {
			for _, name := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(fmt.Sprint(k.Heading, k.Cause, k.Remedies), -1) {
				if w.Subjects[name[1]] == "" {
					t.Errorf("%q lacks the subject %s", w.Text, name[1])
				}
			}
		}
	}
}

// addHeadAt records a head that has got the address after its join.
func addHeadAt(t *testing.T, member *agenttest.Head, address netip.Prefix) {
	now := time.Now()
	invite := inventory.Invite{ID: "invite", Hash: strings.Repeat("0", 64), Created: now, Expires: now.Add(time.Hour)}
	h := inventory.Head{Name: "h2", Address: member.Config.Bind, Key: "key"}
	member.Do(t, inventory.CreateInvite{Invite: invite}, inventory.AdmitHead{Invite: invite.ID, Secret: invite.Hash, Head: h},
		inventory.UpdateHead{Name: h.Name, Address: h.Address, Addresses: []netip.Prefix{address}})
}

// statusRepeats verifies that the status has all warnings and notices in the output of a command, except descriptions of the change.
func (a administrator) statusRepeats(printed string) {
	a.Helper()
	aboutChange := regexp.MustCompile(`The image directory does not change$|is rolled back$|get another address|each future node|^settings move with`)
	for _, m := range regexp.MustCompile(`(?m)^(?:WARNING|INFO):[^:]*:(.*)`).FindAllStringSubmatch(printed, -1) {
		if !aboutChange.MatchString(m[1]) {
			a.luna("cluster status", m[1])
		}
	}
}

// exportCopy writes the export of an object with a new name and changed fields, and returns the path.
func (a administrator) exportCopy(object, name, fields string) string {
	var sections map[string]any
	noError(a.T, json.Unmarshal([]byte(a.luna("export -o json")), &sections))
	copied := sections[object+"s"].(map[string]any)[name].(map[string]any)
	noError(a.T, json.Unmarshal([]byte(fields), &copied))
	text, err := json.Marshal(map[string]any{"luna": 1, object + "s": map[string]any{"copy": copied}})
	noError(a.T, err)
	path := filepath.Join(a.TempDir(), "export.json")
	noError(a.T, os.WriteFile(path, text, 0o600))
	return path
}

// newSmallSite returns one head with the nodes n1 and n2 in the group g. They boot the second version of the osimage compute.
func newSmallSite(t *testing.T, change func(*inventory.ImageVersion)) administrator {
	h := agenttest.Mesh(t, 1)[0]
	v := publish(t, h).ImageVersion
	v.ID = "1111111111111111"
	v.UIDs = map[string]int{"root": 0}
	if change != nil {
		change(&v)
	}
	h.Do(t, inventory.PublishVersion{OSImage: "compute", Version: v, Head: h.Name}, inventory.Apply{Document: kit.Document(`{
		"networks": {"cluster": {"network": "10.1.0.0/16", "gateway": "10.1.200.1"}, "far": {"network": "10.2.0.0/16"}},
		"groups": {"g": {"osimage": "compute", "interfaces": {"BOOTIF": {"4": "cluster"}, "ib0": {"4": "far"}}}},
		"nodes": {"n1": {"group": "g"}, "n2": {"group": "g"}}}`)})
	return administrator{t, h}
}
