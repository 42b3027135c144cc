package conformance

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// pages are the pages of the manual that TestManual runs, in this order, with their smallest number of commands. Other
// tests run the pages about packages, images, Ansible, monitoring, upgrades and migrations.
var pages = []struct {
	file     string
	commands int
}{
	{"access.md", 3},
	{"files.md", 20},
	{"accounts.md", 8},
	{"nodes.md", 13},
	{"hardware.md", 2},
	{"versions.md", 10},
	{"switches.md", 4},
	{"racks.md", 1},
	{"inventory.md", 7},
	{"import.md", 3},
	{"networks.md", 13},
	{"boot-cards.md", 4},
	{"addresses.md", 7},
	{"power.md", 2},
	{"consoles.md", 3},
	{"services.md", 2},
	{"reference/api.md", 2},
	{"web.md", 1},
	{"report.md", 2},
	{"troubleshooting.md", 2},
	{"compressed-root.md", 4},
	{"heads.md", 7},
	{"recovery.md", 7},
}

// TestManual runs the commands of the manual on the first of three heads. Before some commands, the test changes the
// site, for example kills a head.
func TestManual(t *testing.T) {
	p := &page{T: t}
	p.newSite("manual")
	for _, doc := range pages {
		text, err := os.ReadFile(filepath.Join("..", "..", "docs", doc.file))
		p.shell.must(err)
		commands := commandsOf(string(text))
		if len(commands) < doc.commands {
			t.Errorf("%s has %d commands, want at least %d", doc.file, len(commands), doc.commands)
		}
		for _, code := range commands {
			p.before(code)
			start := time.Now()
			r := p.shell.run("", "cd $D\n"+p.replace.Replace(code))
			// These commands exit with 1 if they print a problem, for example a node without a MAC address.
			diagnoses := strings.HasPrefix(code, "luna why") || strings.HasPrefix(code, "luna doctor")
			if found := diagnoses && r.code == 1 && r.out != ""; r.code != 0 && !found {
				t.Errorf("%s: %s: exit code %d: %s", doc.file, code, r.code, r.errs)
			}
			p.after(code)
			t.Logf("%5.1f s  %s", time.Since(start).Seconds(), code)
		}
	}
}

// commandsOf returns the indented lines of a page, and the lines of fenced blocks that run luna or lpower, also from cron.
func commandsOf(text string) (commands []string) {
	fenced := false
	for line := range strings.Lines(text) {
		cron, isCron := strings.CutPrefix(line, "0 3 * * * root ")
		switch {
		case strings.HasPrefix(line, "```"):
			fenced = !fenced
		case isCron:
			commands = append(commands, strings.TrimSpace(strings.ReplaceAll(cron, `\%`, "%")))
		case !fenced && strings.HasPrefix(line, "    "), fenced && (strings.HasPrefix(line, "luna ") || strings.HasPrefix(line, "lpower ")):
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	return commands
}

// page runs the commands of a document.
type page struct {
	*testing.T
	site    *site.Site
	shell   *shell
	replace *strings.Replacer // replaces paths and addresses in the commands
}

// newSite starts three heads with 500 nodes and opens a shell on the first head.
func (p *page) newSite(name string) {
	l := labtest.New(p.T, name)
	var err error
	if p.site, err = site.New(p.Context(), l, programs, 3); err != nil {
		p.Fatal(err)
	}
	if err = p.site.Mesh(p.Context()); err == nil {
		err = p.site.Settle(p.Context())
	}
	if err != nil {
		p.Fatal(err)
	}
	p.open(p.site.Heads[0])
	p.shell.ok(
		"luna network add -n cluster -N 10.30.0.0 -P 16",
		"luna osimage add -n compute -p $IMG",
		"luna group add -n compute -o compute -N cluster",
		"luna group add -n gpu -o compute -N cluster",
		"luna network add ib -N 10.50.0.0/16",
		"luna network add storage -N 10.60.0.0/16",
		"luna group change compute -i ib0 --add",
		"luna group change compute -i ib0 --setnet ib",
		"luna node add -g compute -n 'node[001-500]'",
		"luna node change 'node[001-003]' --tag rack3",
		"luna node change 'node[201-240]' --tag rack6",
		"echo name,mac,BOOTIF >$D/nodes.csv",
		"echo login1,52:54:00:00:00:99,10.30.7.1 >>$D/nodes.csv",
		`printf 'Delivery note\n\nPos,Serial No,Hostname,LAN1 MAC,LAN2 MAC\n1,S1,login2,0C42A1220001,0C42A1220002\n' >$D/delivery.csv`,
		"luna cluster credential typist >$D/admin.pem",
		"echo sesame >$D/luna.secret && mkdir $D/backups $D/bin",
	)
}

// bootVersion is the shell code for the ID of the version that nodes boot.
const bootVersion = "$(luna osimage get compute torrent | grep -oE '[0-9a-f]{16}')"

// open opens a shell on a head. In the shell, `ssh h2 reboot` stops the agent of h2.
func (p *page) open(h *site.Head) {
	p.shell = shellAt(p.T, p.site.Lab, h).forTest(p.T)
	p.shell.env = append(p.shell.env, "PATH="+p.shell.path("D")+"/bin:"+programs+":"+os.Getenv("PATH"))
	p.replace = strings.NewReplacer(
		"/run/luna/luna.sock", h.Socket(), "HEAD", h.Addr.String(), "/root/luna.secret", "luna.secret", "/var/backups", "backups", "/etc/ssh/", "",
		"luna osimage pack compute  ", "luna osimage pack compute --copy_boot  ", // the tree of this test has no dracut
		"5f0c2a9b", bootVersion, "81d4e7c0", bootVersion,
		"luna-1.backup", "luna-$(date +%u).backup",
		"luna         ", "script -qec luna /dev/null ", // the overview appears only on a terminal
		"lpower %compute reset", "! lpower %compute reset", // the nodes have no BMC
		"luna boot %compute --since 1m --timeout 30m", "! luna boot %compute --timeout 1s", // the nodes of this test never boot
		"luna boot %compute", "! luna boot %compute --timeout 1s",
	)
}

// before prepares the site for the command.
func (p *page) before(line string) {
	switch line = strings.TrimSpace(line); {
	case strings.Contains(line, "ssh h2 reboot"):
		p.shell.ok(fmt.Sprintf("printf '#!/bin/sh\\nkill %d\\n' >$D/bin/ssh && chmod +x $D/bin/ssh", p.site.Head("h2").Agent.Pid()))
	case strings.HasPrefix(line, "luna osimage versions compute"):
		p.shell.ok("cp -r $IMG $D/tree", "luna osimage set compute path=$D/tree", "luna osimage pack compute --copy_boot",
			"date >$D/tree/broken", "luna osimage pack compute --copy_boot")
	case strings.HasPrefix(line, "luna group set compute version=5"):
		p.shell.ok("date >$D/tree/repaired")
	case strings.HasPrefix(line, "luna head replace h2"):
		p.newSite("replacing")
		p.site.Head("h2").Agent.Kill9()
		p.shell.ok("until luna head list | grep -q 'h2 .* failed'; do sleep 0.1; done")
	case strings.HasPrefix(line, "luna cluster recover"):
		p.newSite("recovery")
		p.site.Head("h2").Agent.Kill9()
		p.site.Head("h3").Agent.Kill9()
	case strings.HasPrefix(line, "luna cluster restore"):
		from := p.shell.path("D")
		h, err := p.site.Add(p.Context(), "h1again", netip.MustParseAddr("10.30.255.240"))
		p.shell.must(err)
		p.site.Head("h1").Agent.Kill9()
		p.shell.must(h.Start(p.Context()))
		p.open(h)
		p.shell.ok("cp -r " + from + "/* $D/")
	}
}

// after restarts h2 after the command that stopped h2.
func (p *page) after(line string) {
	if h := p.site.Head("h2"); strings.Contains(line, "ssh h2 reboot") {
		p.shell.must(site.Until(p.Context(), time.Minute, "h2 goes down", func() error {
			if h.Agent.Running() {
				return errors.New("its agent runs")
			}
			return nil
		}))
		p.shell.must(h.Start(p.Context()))
		p.shell.must(p.site.Settle(p.Context()))
	}
}
