package status

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/diagnosis"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/outdated"
	"github.com/clustervision/luna/test/kit"
)

// story plays the events of node001 on a state machine. An event is MINUTES:WORD, in minutes before reviewed.
type story struct {
	*fsm.Machine
	t       *testing.T
	format  int
	index   uint64
	at      time.Time
	builds  int
	entries map[string]uint64 // of the log, by the word of the change
}

// documents are the words that change the inventory.
var documents = map[string]string{
	"localboot":  `{"nodes": {"node001": {"localboot": true}}}`,
	"netboot":    `{"nodes": {"node001": {"localboot": false}}}`,
	"comment":    `{"nodes": {"node001": {"comment": "x"}}}`,
	"address":    `{"nodes": {"node001": {"interfaces": {"BOOTIF": {"4": "10.30.0.77"}}}}}`,
	"console":    `{"osimages": {"compute": {"kernopts": "console=ttyS0"}}}`,
	"quiet":      `{"osimages": {"compute": {"kernopts": "quiet"}}}`,
	"note":       `{"osimages": {"compute": {"comment": "x"}}}`,
	"postscript": `{"groups": {"compute": {"postscript": "echo"}}}`,
}

// sequences are the words for several reports, a second apart.
var sequences = map[string]string{
	"kernel":   "boot.address boot.request",
	"crash":    "boot.address boot.request install.request",
	"install":  "boot.address boot.request install.request install.partscript install.download install.success",
	"good":     "install up",
	"entry":    "boot.address local",
	"uefi":     "entry entry entry entry",
	"flapping": strings.Repeat("down up ", 15),
	"retries":  strings.Repeat("install.request install.prescript install.partscript ", 9),
}

// sentParts are the settings that a head sends at a stage.
var sentParts = map[string]string{"boot.request": inventory.SentScript, "install.request": inventory.SentPlan}

func newStory(t *testing.T, format int, events string) *story {
	s := &story{Machine: fsm.New(), t: t, format: format, at: reviewed.Add(-48 * time.Hour), entries: map[string]uint64{}}
	head := netip.MustParsePrefix("10.30.255.254/16")
	s.do(inventory.InitCluster{
		Cluster: inventory.Cluster{
			UUID: "0123456789abcdef", ClusterSettings: kit.Settings("10.30.255.254"),
			Secrets: inventory.Secrets{CACert: "c", CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)},
		},
		Head: inventory.Head{Name: "h1", Address: head.Addr(), Addresses: []netip.Prefix{head}},
	})
	s.do(inventory.Apply{Document: kit.Document(`{
		"networks": {"cluster": {"network": "10.30.0.0/16", "dhcp_range": "10.30.128.1-10.30.140.255"}},
		"osimages": {"compute": {"path": "/images/compute", "kernver": "6.1"}},
		"groups": {"compute": {"osimage": "compute", "partscript": "mkfs.ext4 /dev/sda", "interfaces": {"BOOTIF": {"4": "cluster"}}}},
		"nodes": {"node001": {"group": "compute", "mac": "52:54:00:00:00:01"}}}`)})
	s.do(inventory.AssignDuties{DHCP: map[string]string{"cluster": "h1"}})
	s.play("pack")
	for event := range strings.FieldsSeq(events) {
		minutes, word, _ := strings.Cut(event, ":")
		ago, err := time.ParseDuration(minutes + "m")
		if err != nil {
			t.Fatal(err)
		}
		s.at = reviewed.Add(-ago)
		s.play(word)
	}
	if got := s.View().Format(); got != s.format {
		t.Fatalf("the state has format %d", got)
	}
	return s
}

func (s *story) do(c inventory.Command) uint64 {
	s.t.Helper()
	b, err := inventory.Envelope{Version: s.format, By: "eva", At: s.at, Command: c}.Encode()
	if err != nil {
		s.t.Fatal(err)
	}
	s.index++
	s.at = s.at.Add(time.Second)
	r := s.Apply(&raft.Log{Index: s.index, Data: b}).(inventory.Result)
	if r.Error != nil {
		s.t.Fatalf("%s: %v", inventory.Verb(c), r.Error)
	}
	return r.Entry
}

func versionID(build int) string { return strings.Repeat(strconv.Itoa(build), 16) }

func (s *story) play(word string) {
	report := inventory.Status{Stage: word, Time: s.at, Head: "h1"}
	switch undone, isUndo := strings.CutPrefix(word, "undo-"); {
	case documents[word] != "":
		s.entries[word] = s.do(inventory.Apply{Document: kit.Document(documents[word])})
		return
	case isUndo:
		s.entries[word] = s.do(inventory.UndoChange{Entry: s.entries[undone]})
		return
	case sequences[word] != "":
		for w := range strings.FieldsSeq(sequences[word]) {
			s.play(w)
		}
		return
	case word == "pack":
		s.builds++
		file := inventory.Artifact{SHA256: strings.Repeat(strconv.Itoa(s.builds), 64), Size: 1, Descriptor: []byte("{}")}
		s.entries[word] = s.do(inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: inventory.ImageVersion{
			ID: versionID(s.builds), Created: s.at, KernVer: "6.1", Root: file, Kernel: file, Initrd: file,
		}, Promote: s.format >= inventory.FormatGroupVersions})
		return
	case word == "upgrade":
		s.format = inventory.FormatVersion
		return
	case word == "up", word == "down":
		report = inventory.Status{Up: word == "up", UpSince: s.at}
	case word == "shutdown":
		report = inventory.Status{Shutdown: s.at}
	case word == "off":
		report = inventory.Status{Off: true, UpSince: s.at}
	case word == "on":
		report = inventory.Status{UpSince: s.at.Add(-time.Second), SwitchedOn: s.at}
	case word == "lpower":
		report = inventory.Status{SwitchedOn: s.at}
	case word == "late-lpower": // sent two minutes ago, when the old system was up
		report = inventory.Status{Up: true, UpSince: reviewed.Add(-time.Hour), SwitchedOn: s.at.Add(-2 * time.Minute)}
	case word == "local":
		report.Stage, report.Message = inventory.StageRequest, inventory.MessageLocalBoot
	case strings.HasPrefix(word, "install."):
		report.Version = versionID(s.builds)
	}
	n, _ := s.View().Node("node001")
	if word == plan.StageSuccess && s.format >= inventory.PreviousFormat {
		report.FinishedBoots = s.View().FinishedBoots(n.ID) + 1
	}
	c := inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: report}}}
	if part := sentParts[word]; part != "" && s.format >= inventory.PreviousFormat {
		c.Sent = append(c.Sent, outdated.Record(s.View(), n, part, s.at))
	}
	s.do(c)
}

func (s *story) state() state.NodeState { return reviewNodes(s.View(), reviewed, nil).states[0] }

func (s *story) boots() []inventory.Boot {
	n, _ := s.View().Node("node001")
	return history.Boots(state.StatusOf(s.View(), n))
}

// finding returns the first finding of luna why without arguments.
func (s *story) finding() api.Finding {
	all := diagnosis.Explain(diagnosis.Facts{Now: reviewed, Inventory: s.View(), States: []state.NodeState{s.state()}})
	return append(all, api.Finding{})[0]
}

// inFormats runs a test with the statuses of the present format, and with those that format 1 has stored.
func inFormats(t *testing.T, name string, isNew bool, test func(t *testing.T, format int)) {
	for _, format := range []int{inventory.FormatVersion, 1} {
		if format == inventory.FormatVersion || !isNew {
			t.Run(fmt.Sprintf("%s, format %d", name, format), func(t *testing.T) { test(t, format) })
		}
	}
}

// TestStatesAfterTheInstaller verifies the state and the cause after local boots, intended boots, and loops.
func TestStatesAfterTheInstaller(t *testing.T) {
	const onDisk = "300:good 200:localboot "
	for name, tt := range map[string]struct {
		events, state, rule string
		isNew               bool // needs the present format
	}{
		"a local boot begins":             {events: onDisk + "1:uefi", state: state.Booted},
		"a local boot":                    {events: onDisk + "3:uefi 2:up", state: state.Up},
		"slow network entries":            {events: onDisk + "8:entry 5:entry 2:entry", state: state.Booted},
		"a local boot after a short run":  {events: "9:good 8:localboot 7:uefi 6:up 3:uefi 2:up", state: state.Up},
		"a local boot after a pack":       {events: onDisk + "100:pack 3:uefi 2:up", state: state.Up},
		"a last entry without iPXE":       {events: onDisk + "4:entry 3:boot.address", state: state.Booted},
		"up after an entry without iPXE":  {events: onDisk + "4:entry 3:boot.address 1:up", state: state.Up, isNew: true},
		"up after an upgrade":             {events: onDisk + "90:uefi 89:boot.address 2:upgrade 1:up", state: state.Up},
		"the firmware answers pings":      {events: onDisk + "4:entry 3:boot.address 2.9:up", state: state.Booted},
		"an installation after localboot": {events: onDisk + "9:entry 8:netboot 7:install 6:up", state: state.Up},
		"a silent disk":                   {events: onDisk + "10:uefi", state: state.Stalled, rule: "disk-silent"},
		"a silent disk with an old image": {events: onDisk + "100:pack 10:entry 9:boot.address", state: state.Stalled, rule: "disk-silent"},
		"a disk in a site without pings":  {events: "300:install 200:localboot 60:uefi", state: state.Booted},
		"the firmware starts again":       {events: onDisk + "13:entry 9:entry 5:entry 1:entry", state: state.Stalled, rule: "disk-skipped"},
		"the firmware never ends":         {events: onDisk + "50:uefi 42:uefi 34:uefi 26:uefi 18:uefi 10:uefi 2:uefi", state: state.Stalled, rule: "disk-skipped"},
		"the system on the disk crashes":  {events: onDisk + "15:entry 14:up 12:entry 11:up 9:entry 8:up 6:entry 5:up 3:entry 2:up", state: state.Looping, rule: "restarts-from-disk"},
		"the system on the disk stops":    {events: onDisk + "90:entry 89:boot.address 80:uefi 79:up 5:down", state: state.Down, rule: "stopped-answering"},

		"three boots that work":           {events: "9:good 6:good 3:good", state: state.Up},
		"new options for each boot":       {events: "15:good 13:console 12:good 10:quiet 9:good 7:postscript 6:good 4:console 3:good", state: state.Up, isNew: true},
		"a new version for each boot":     {events: "15:install 13:pack 12:install 10:pack 9:install 5:pack 4:install", state: state.Booted},
		"a new version before the kernel": {events: "9:kernel 6:kernel 3:pack 1:kernel", state: state.Booting, isNew: true},
		"lpower before each boot":         {events: "15:good 13:lpower 12:good 10:lpower 9:good 7:lpower 6:good 4:lpower 3:good", state: state.Up, isNew: true},
		"lpower during each boot":         {events: "9:crash 7:lpower 6:crash 4:lpower 3:crash", state: state.Booting, isNew: true},
		"a loop after lpower":             {events: "15:good 10:lpower 9:crash 6:crash 3:crash", state: state.Looping, rule: "restarts-during-installation"},
		"a loop in the kernel":            {events: "9:kernel 6:kernel 1:kernel", state: state.Looping, rule: "installer-silent"},
		"a loop in the installer":         {events: "9:crash 6:crash 1:kernel", state: state.Looping, rule: "restarts-during-installation"},
		"a comment is no reason":          {events: "9:crash 6:crash 5:comment 3:crash", state: state.Looping, rule: "restarts-during-installation"},
		"a system that crashes":           {events: "15:good 12:good 9:good 6:good 3:good", state: state.Looping, rule: "restarts-after-installation"},
		"three reboots":                   {events: "12:good 9:good 6:good 3:good", state: state.Up},
		"the third reboot begins":         {events: "9:good 6:good 3:good 2:down 1:kernel", state: state.Booting},
		"the third reboot is installed":   {events: "9:good 6:good 3:good 1:install", state: state.Booted},
		"three reboots from the disk":     {events: onDisk + "12:entry 11:up 9:entry 8:up 6:entry 5:up 3:entry 2:up", state: state.Up},
		"three reboots after two crashes": {events: "18:crash 15:crash 12:good 9:good 6:good 3:good", state: state.Up},
		"three resets of the kernel":      {events: "9:kernel 7:lpower 6:kernel 4:lpower 3:kernel 2:lpower 0.5:kernel", state: state.Booting, isNew: true},
		"three late records of lpower":    {events: "9:crash 6:crash 5:late-lpower 4:crash 3:late-lpower 2:crash 1:late-lpower", state: state.Booting, isNew: true},
		"a reset of a slow kernel":        {events: "60:good 5:lpower 4:kernel 1:lpower", state: state.Booting},
		"a system that seldom answers":    {events: "15:good 12:install 9:install 6:good 3:install", state: state.Looping, rule: "restarts-after-installation"},
		"a panic after each installation": {events: "12:good 9:install 6:install 3:install", state: state.Looping, rule: "restarts-after-installation"},
		"a loader fails after reboots":    {events: "15:good 12:good 9:kernel 6:kernel 1:kernel", state: state.Looping, rule: "installer-silent"},
		"a system that runs longer":       {events: "14:good 12:good 10:good 8:good 6:good", state: state.Up},
		"a repaired script":               {events: "12:crash 9:crash 6:crash 4:postscript 1:crash", state: state.Booting, isNew: true},
		"a repaired machine":              {events: "12:crash 9:crash 6:crash 1:good", state: state.Up},
		"a repaired machine starts":       {events: "12:crash 9:crash 6:crash 1:install", state: state.Booted},
		"a hang before the network":       {events: "300:good 7:install", state: state.Stalled, rule: "never-up"},
		"a loop that ends in a hang":      {events: "300:good 14:install 13:install 12:install", state: state.Stalled, rule: "never-up"},
	} {
		inFormats(t, name, tt.isNew, func(t *testing.T, format int) {
			s := newStory(t, format, tt.events)
			state, f := s.state(), s.finding()
			if state.State != tt.state || f.Rule != tt.rule {
				t.Errorf("%s (%s) with the rule %q, want %s with %q", state.State, state.Reason, f.Rule, tt.state, tt.rule)
			}
			for i, r := range f.Remedies {
				if strings.Contains(r.Command, "localboot=no") && (i == 0 || !strings.Contains(r.Effect, "erase")) {
					t.Errorf("command %d is %+v", i+1, r)
				}
			}
		})
	}
}

// The record of lpower waits for the slowest BMC, so the record can arrive at each stage of the boot.
func TestLateRecordOfLpower(t *testing.T) {
	for _, events := range []string{"2:boot.address", "2:kernel", "2:crash", "2:install", "2:good"} {
		early := newStory(t, inventory.FormatVersion, "60:good 3:lpower "+events)
		late := newStory(t, inventory.FormatVersion, "60:good "+events+" 1:late-lpower")
		if diff := cmp.Diff(early.boots(), late.boots()); diff != "" || !late.boots()[1].Ordered {
			t.Errorf("%s: the boots are %+v (-early +late):\n%s", events, late.boots(), diff)
		}
		if diff := cmp.Diff(early.state(), late.state()); diff != "" {
			t.Errorf("%s: the state (-early +late):\n%s", events, diff)
		}
	}
}

// TestProposedUndo verifies the change that luna why names, and that the state machine accepts a proposed undo.
func TestProposedUndo(t *testing.T) {
	const loop = " 9:crash 6:crash 3:crash"
	for name, tt := range map[string]struct {
		events, change string
		undo           string // the changes with a command
	}{
		"after a short good boot":        {"20:console 15:good 12:postscript" + loop, "postscript", "postscript"},
		"after a boot without pings":     {"20:console 15:install 12:postscript" + loop, "postscript", "postscript"},
		"before a system that crashes":   {"40:console 35:good 20:postscript 15:good 12:good 9:good 6:good 3:good", "postscript", "postscript"},
		"before a hang":                  {"30:console 25:good 20:postscript 12:install", "postscript", "postscript"},
		"before an early end of pings":   {"30:console 25:good 20:postscript 12:good 11:down", "postscript", "postscript"},
		"only before a good boot":        {"20:console 15:good" + loop, "", ""},
		"not the attempt to repair":      {"40:good 30:postscript 25:crash 20:crash 12:console" + loop, "postscript", "postscript"},
		"not the attempt after a hang":   {"60:good 50:postscript 45:install 20:console 12:install", "postscript", "postscript"},
		"the object has changed since":   {"40:good 30:quiet" + loop + " 1:note", "quiet", ""},
		"already reverted":               {"40:good 35:console 30:postscript" + loop + " 1:undo-postscript", "postscript", "console"},
		"reverted before the first boot": {"40:good 35:console 30:postscript 20:undo-postscript" + loop, "console", "console"},
		"a pack":                         {"40:good 35:console 30:pack" + loop, "pack", "console"},
		"an address before installation": {"90:address 20:install 19:localboot 18:entry 13:entry 8:entry 6:entry", "", ""},
		"an address after installation":  {"90:good 80:localboot 70:address 10:uefi", "address", "address"},
		"no option reaches a disk":       {"90:good 80:localboot 70:console 10:uefi", "", ""},
	} {
		inFormats(t, name, false, func(t *testing.T, format int) {
			s := newStory(t, format, tt.events)
			f := s.finding()
			var named uint64
			if f.Change != nil {
				named = f.Change.ID
			}
			undos := slices.DeleteFunc(slices.Clone(f.Remedies), func(r api.Remedy) bool { return !strings.HasPrefix(r.Command, "luna undo") })
			if f.Rule == "" || named != s.entries[tt.change] || len(undos) != len(strings.Fields(tt.undo)) {
				t.Fatalf("%s names change %d, want %d: %+v", f.Rule, named, s.entries[tt.change], f.Remedies)
			}
			for i, word := range strings.Fields(tt.undo) {
				if undos[i].Command != fmt.Sprint("luna undo ", s.entries[word]) {
					t.Errorf("the command is %s", undos[i].Command)
				}
				s.do(inventory.UndoChange{Entry: s.entries[word]})
			}
		})
	}
}

// TestInstalledVersion verifies that a node with localboot keeps the version of its installation.
func TestInstalledVersion(t *testing.T) {
	var many strings.Builder
	for i := range 12 {
		fmt.Fprintf(&many, " %d:uefi %d:up", 500-30*i, 499-30*i)
	}
	for name, tt := range map[string]struct {
		events, version string
		isNew           bool
	}{
		"after a pack":             {events: "900:good 800:localboot 700:pack 3:uefi 2:up", version: versionID(1)},
		"in the firmware":          {events: "900:good 800:localboot 700:pack 1:boot.address", version: versionID(1)},
		"after many boots":         {events: "900:good 800:localboot 700:pack" + many.String(), version: versionID(1), isNew: true},
		"installed before upgrade": {events: "900:good 800:localboot 700:pack 600:upgrade" + many.String(), version: versionID(1)},
		"never installed":          {events: "800:localboot 3:uefi 2:up"},
		"a broken installation":    {events: "900:good 850:pack 840:kernel 839:install.partscript 800:localboot 3:uefi"},
	} {
		inFormats(t, name, tt.isNew, func(t *testing.T, format int) {
			if got := newStory(t, format, tt.events).state(); got.Version != tt.version || got.Outdated != (tt.version != "") {
				t.Errorf("version %q, outdated: %t", got.Version, got.Outdated)
			}
		})
	}
}

// TestLongBoot verifies that repeated stages do not replace the stages that show the result of a boot.
func TestLongBoot(t *testing.T) {
	boots := newStory(t, inventory.FormatVersion, "90:kernel 80:retries 70:install.download 69:install.success 68:up 60:flapping").boots()
	if len(boots) != 1 || len(boots[0].Stages) > 20 || boots[0].Last() != inventory.StageUp {
		t.Fatalf("boots: %+v", boots)
	}
	for stage, minutes := range map[string]time.Duration{plan.StageDownload: 70, plan.StageSuccess: 69, inventory.StageUp: 68} {
		if at, _ := boots[0].At(stage); !at.Equal(reviewed.Add(-minutes * time.Minute)) {
			t.Errorf("%s at %s", stage, at)
		}
	}
}

// TestLocalBootIsOneBoot verifies the history after a firmware with four network entries.
func TestLocalBootIsOneBoot(t *testing.T) {
	inFormats(t, "UEFI", false, func(t *testing.T, format int) {
		boots := newStory(t, format, "300:good 200:localboot 3:uefi 2:up").boots()
		if len(boots) != 2 || !boots[1].Start.Equal(reviewed.Add(-3*time.Minute)) || !history.End(boots[1]).Equal(reviewed.Add(-2*time.Minute)) {
			t.Errorf("boots: %+v", boots)
		}
	})
}

func TestShutdownAndWakeUp(t *testing.T) {
	for name, tt := range map[string]struct{ events, state, problem string }{
		"the system still runs":     {"1:shutdown", state.Up, ""},
		"nobody waits for the end":  {"90:shutdown 82:down", state.Off, ""},
		"late results of pings":     {"9:shutdown 8:off 8:up 7:down", state.Off, ""},
		"a crash much later":        {"90:shutdown 5:down", state.Down, "down "},
		"a crash of the next boot":  {"9:shutdown 8:off 7:good 5:down", state.Down, "down "},
		"the self-test":             {"9:shutdown 8:off 7:on 7:down", state.Booting, ""},
		"the machine does not wake": {"13:shutdown 12:off 11:on", state.Down, "down power.on"},
		"short jobs":                {"30:on 29:good 28:shutdown 27:down 20:on 19:good 18:shutdown 17:off 9:on 8:good 7:shutdown 6:down 3:on 2:good", state.Up, ""},
	} {
		s := newStory(t, inventory.FormatVersion, "300:good "+tt.events)
		problem := ""
		for _, p := range reviewNodes(s.View(), reviewed, nil).list() {
			problem += p.Kind + " " + p.Stage
		}
		if state := s.state().State; state != tt.state || problem != tt.problem {
			t.Errorf("%s: state %s, problem %q", name, state, problem)
		}
		if f := s.finding(); (f.Rule != "" && f.Rule != "booting") != (tt.problem != "") {
			t.Errorf("%s: luna why finds %+v", name, f)
		}
	}
}
