package browser

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/swarm"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// story is a real head with the node n1, and a browser.
type story struct {
	*testing.T
	head *agenttest.Head
	tab  *tab
}

func newStory(t *testing.T, h *agenttest.Head) story {
	link, err := h.WebLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s := story{t, h, open(t, link.URL)}
	s.tab.wait(t, `document.querySelector("#source").textContent !== ""`)
	h.Do(t, kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"})
	s.luna("cluster set replicas=1")
	s.luna("network add cluster -N 10.30.0.0/16 gateway=10.30.255.1")
	s.luna("group add compute -o compute -N cluster")
	s.luna("node add n1 -g compute --mac 52:54:00:00:00:01")
	return s
}

func (s story) try(line string) (output string, ok bool) {
	var out strings.Builder
	root := cli.Root()
	root.SetOut(&out)
	root.SetErr(&out)
	code := cli.Run(s.Context(), root, append(strings.Fields(line), "--server", "unix://"+s.head.Config.Socket))
	return out.String(), code == 0
}

func (s story) luna(line string) {
	s.Helper()
	if out, ok := s.try(line); !ok {
		s.Errorf("luna %s: %s", line, out)
	}
}

// build publishes a version whose ID repeats a digit.
func (s story) build(digit string) string {
	temp := filepath.Join(s.head.Config.DataDir, "artifacts", "new")
	written := os.WriteFile(temp, []byte(digit), 0o600)
	d, described := swarm.Describe(s.Context(), temp, "file")
	descriptor, encoded := json.Marshal(d)
	if err := errors.Join(written, described, encoded, os.Rename(temp, filepath.Join(filepath.Dir(temp), d.SHA256))); err != nil {
		s.Fatal(err)
	}
	file := inventory.Artifact{SHA256: d.SHA256, Size: d.Size, Descriptor: descriptor}
	id := strings.Repeat(digit, 16)
	s.head.Do(s.T, inventory.PublishVersion{OSImage: "compute", Head: "h1", Promote: true, Version: inventory.ImageVersion{
		ID: id, Created: time.Now(), KernVer: "6.1", Root: file, Kernel: file, Initrd: file, TokenInInitrd: true,
	}})
	return id
}

func (s story) record(status inventory.Status) {
	if status.Stage != "" {
		status.Time = time.Now()
		status.Head = "h1"
	}
	s.head.Do(s.T, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n1", Status: status}}})
}

// show loads a view with new data, and verifies that the view has the texts.
func (s story) show(hash string, texts ...string) {
	s.Helper()
	evaluate[bool](s, s.tab, fmt.Sprintf(`history.replaceState(null, "", %q), true`, hash))
	s.tab.do(s, chromedp.Reload())
	s.tab.wait(s, `document.querySelector("#source").textContent !== ""`)
	shown := strings.Join(strings.Fields(evaluate[string](s, s.tab, `document.body.innerText`)), " ")
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			s.Errorf("%s lacks %q: %s", hash, text, shown)
		}
	}
}

// offered returns the visible commands of views, without the name of the program.
func (s story) offered(hashes ...string) (commands []string) {
	for _, hash := range hashes {
		s.show(hash)
		for _, line := range evaluate[[]string](s, s.tab, `[...document.querySelectorAll(".command code")].filter(e => e.checkVisibility()).map(e => e.textContent)`) {
			commands = append(commands, strings.TrimPrefix(line, "luna "))
		}
	}
	return commands
}

// TestNormalBootsAreNoProblem looks at each stage of an installation, a redeployment and a local boot.
func TestNormalBootsAreNoProblem(t *testing.T) {
	s := newStory(t, agenttest.Mesh(t, 1)[0])
	look := func(counters string) {
		t.Helper()
		s.show("#/boot", "1 node is booting", "compute "+counters)
		s.tab.wait(t, `!document.querySelector(".card .cell")`) // a problem of a node; the disk of the head may be full
		s.show("#/node/n1", "This node has no problem")
	}
	const booting, current, outdated = "0 of 1 1 0 0 0", "1 of 1 0 0 0 0", "0 of 1 0 1 0 0"
	boot := func(status inventory.Status, stages string) {
		for status.Stage = range strings.FieldsSeq(stages) {
			s.record(status)
			look(booting)
		}
		s.record(state.Ping(true, time.Now()))
	}
	restart := func(kexec string) {
		n, _ := s.head.View().Node("n1")
		if err := s.head.RecordRestart(t.Context(), "n1", api.Restart{Reported: state.StatusOf(s.head.View(), n).Time, Kexec: kexec}); err != nil {
			t.Fatal(err)
		}
		look(booting)
	}
	boot(inventory.Status{Version: s.build("1")}, `boot.address boot.request install.request install.prescript install.setupbmc install.checkdisks
		install.partscript install.download install.unpack install.setnet install.postscript install.success`)
	look(current)

	second := s.build("2")
	look(outdated)
	restart(second)
	boot(inventory.Status{Version: second}, "install.request install.success")
	look(current)

	s.luna("node set n1 localboot=yes")
	restart("")
	boot(inventory.Status{Message: inventory.MessageLocalBoot}, "boot.request")
	look(current)
	s.tab.noErrors(t, "boots")
}

// TestOfferedCommandsWork runs each offered command as a dry run. The page offers exactly the undos that Luna accepts.
func TestOfferedCommandsWork(t *testing.T) {
	heads := agenttest.Mesh(t, 3)
	s := newStory(t, heads[0])
	version := s.build("1")
	s.luna("cluster credential rita --role reader")
	s.luna("node set n1 comment=first")
	s.luna("node set n1 comment=second")
	s.luna("node set n1 comment=third")
	s.luna("undo")
	s.luna("group set compute postscript=false")
	s.luna("file add /etc/motd content=Welcome")
	s.luna("file promote")
	s.record(inventory.Status{Stage: "install.postscript", Version: version, Failed: true, Message: "exit status 1"})

	s.show("#/node/n1", "/etc/motd all nodes root 0644")
	if text := evaluate[string](t, s.tab, `fetch("/v1/nodes/n1/overview").then(r => r.text())`, chromedp.EvalAwaitPromise); strings.Contains(text, "Welcome") {
		t.Errorf("the page receives the content of a file: %s", text)
	}
	commands := s.offered("#/", "#/node/n1", "#/images", "#/changes")
	for _, line := range commands {
		s.luna(line + " --dry-run")
	}
	for e := range s.head.View().Entries() {
		line := fmt.Sprint("undo ", e.ID)
		if _, ok := s.try(line + " --dry-run"); ok && !slices.Contains(commands, line) {
			t.Errorf("the page does not offer luna %s: %q", line, commands)
		}
	}

	_, err := s.head.Change(t.Context(), "group", "compute", map[string]any{"root": "disk", "disks": "- raid: 1"}, api.Edit{})
	if err == nil {
		_, err = s.head.Reinstall(t.Context(), "n1", api.Reinstall{Wipe: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	s.show("#/", "The next boot of n1 erases")
	s.show("#/node/n1", "The next boot of n1 erases")

	heads[1].Kill(t)
	heads[2].Kill(t)
	agenttest.Eventually(t, 30*time.Second, "the page explains the lost quorum", func() bool {
		commands = s.offered("#/")
		return slices.Contains(commands, "head list") && slices.Contains(commands, "systemctl start luna")
	})
	for _, line := range commands {
		if line != "systemctl start luna" {
			s.luna(line)
		}
	}
}

// TestHeadingsNameCauses looks at three nodes that have never booted, each for a different reason.
func TestHeadingsNameCauses(t *testing.T) {
	s := newStory(t, agenttest.Mesh(t, 1)[0])
	s.luna("network add storage -N 10.50.0.0/16")
	s.luna("group add far -o compute -N storage")
	s.luna("node add n2 -g compute")
	s.luna("node add n3 -g far --mac 52:54:00:00:00:03")

	s.show("#/", "n1: new", "n2: new", "n3: new", "has no DHCP range", "The node has no MAC address", "Witnesses do not count")
	got := evaluate[[]string](t, s.tab, `[...document.querySelectorAll(".card:has(.cell) h3")].map(e => e.textContent)`)
	slices.Sort(got)
	want := []string{
		"DHCP is off in network cluster",
		"Network storage has neither a head nor a gateway",
		"No MAC address is set",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the headings are %q, want %q", got, want)
	}
}
