package nodefiles

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/bootfiles"
)

const nfsHome = "nas:/home /home nfs defaults 0 0\n"

// TestNoHomeBelowMountPoint: the configuration can come from the image or from the setup.
func TestNoHomeBelowMountPoint(t *testing.T) {
	for _, config := range [][]string{
		{"etc/fstab = " + nfsHome},
		{"etc/fstab = gpfs /home/alice/ gpfs noauto\r\n"},
		{"etc/systemd/system/home.mount = [Mount]\nWhere = /home\n"},
		{"usr/lib/systemd/system/home.automount = [Automount]\nWhere=/home"},
		{"etc/auto.master = /home\t/etc/auto.home\n"},
		{"etc/auto.master = +/etc/site\n", "etc/site = +/etc/site\n/home auto.home\n"},
		{"etc/auto.master.d/site.autofs = /- auto.direct\n", "etc/auto.direct = /home -rw nas:/home\n"},
	} {
		setup := accounts(person("alice", 1000, keyA))
		n := newNode(t, append(config, "bin/bash")...)
		if r := n.apply(setup); len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "is a mount point in") {
			t.Errorf("%q: the notes are %q", config, r.Notes)
		}
		n.has(map[string]string{"/home/alice": ""})

		n = newNode(t)
		n.apply(setup)
		for _, line := range config {
			name, text, _ := strings.Cut(line, " = ")
			setup.Files = append(setup.Files, file("/"+name, text))
		}
		n.apply(setup)
		n.has(map[string]string{"/home/alice": ""})
		n.apply(accounts(setup.Accounts...))
		n.has(map[string]string{"/home/alice": "1000:1000 0700 "})
	}
}

func TestHomeOnMountedDisk(t *testing.T) {
	n := newNode(t, "etc/fstab = UUID=1 / xfs defaults\nUUID=2 /home xfs defaults\n#"+nfsHome+"nas:/root /root nfs ro\nnas:/a /home/al nfs ro\n")
	n.mounts = map[string]string{"/home": "xfs"}
	n.apply(accounts(person("alice", 1000), plan.Account{Name: "root", SSHKeys: []string{newKey}}))
	n.has(map[string]string{"/home/alice": "1000:1000 0700 "})
	if !n.accepts(newKey) {
		t.Error("root has no key")
	}
}

func TestSyncKeepsLinesOfInstaller(t *testing.T) {
	installed := func(text string) string {
		return bootfiles.WithDeclared(bootfiles.Fstab, text, []string{"UUID=2 /scratch xfs defaults 0 0"})
	}
	for _, image := range [][]string{nil, {"etc/fstab = "}} {
		n := newNode(t, image...)
		sync := func(setup plan.Setup, want string) Result {
			r, err := Apply(n, setup, Options{Installed: true})
			n.must(err)
			n.has(map[string]string{"/etc/fstab": "0:0 0644 " + installed(want)})
			return r
		}
		n.apply(files(file("/etc/fstab", nfsHome)))
		n.plant("etc/fstab = " + installed(nfsHome))
		if r := sync(files(file("/etc/fstab", nfsHome)), nfsHome); r.Changes != nil {
			t.Errorf("the first sync changes %v", r.Changes)
		}
		if r := sync(files(plan.File{Path: "/etc/fstab", Link: "/etc/motd"}), nfsHome); len(r.Problems) != 1 {
			t.Errorf("a link has the problems %q", r.Problems)
		}
		sync(files(file("/etc/fstab", "# other\n")), "# other\n")
		sync(plan.Setup{}, "")
	}
}

func TestLinkToSharedHomes(t *testing.T) {
	n := newNode(t)
	setup := accounts(person("alice", 1000, keyA))
	setup.Accounts[0].Home = "/users/alice"
	setup.Files = []plan.File{file("/etc/fstab", nfsHome), {Path: "/users", Link: "/home"}}
	n.apply(setup)
	n.has(map[string]string{"/users": "0:0 0777 /home", "/home/alice": ""})
}

// TestLinksToHomes: from each setup to each other setup, one sync gives the result of a boot.
func TestLinksToHomes(t *testing.T) {
	with := func(f ...plan.File) plan.Setup {
		alice := person("alice", 1000, keyA)
		alice.Home = "/users/alice"
		return plan.Setup{Files: f, Accounts: []plan.Account{alice}}
	}
	toHome := plan.File{Path: "/users", Link: "/home"}
	setups := []plan.Setup{
		{},
		with(),
		with(plan.File{Path: "/users/alice", Link: "/data"}),
		with(toHome),
		with(plan.File{Path: "/users", Link: "data"}),
		with(plan.File{Path: "/users", Link: "/missing"}),
		with(plan.File{Path: "/users", Link: "/via"}, plan.File{Path: "/via", Link: "/data"}),
		with(toHome, plan.File{Path: "/nfs", Link: "/home"}, file("/etc/fstab", "nas:/home /nfs nfs defaults\n")),
	}
	for i, first := range setups {
		for j, second := range setups {
			synced := newNode(t, "data/")
			synced.apply(first)
			synced.apply(second)
			booted := newNode(t, "data/")
			booted.apply(second)
			if diff := cmp.Diff(booted.state(), synced.state()); diff != "" {
				t.Errorf("from %d to %d: %s", i, j, diff)
			}
		}
	}
}

func TestLinkToMissingHomeIsNamed(t *testing.T) {
	n := newNode(t)
	setup := accounts(person("alice", 1000, keyA))
	n.apply(setup)
	setup.Files = []plan.File{{Path: "/home/alice", Link: "/missing"}}
	if r := n.apply(setup); len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "leads to a missing directory") {
		t.Errorf("the notes are %q", r.Notes)
	}
}

type counting struct {
	*node
	stats int
}

func (c *counting) Stat(paths []string) (map[string]Info, error) {
	c.stats++
	return c.node.Stat(paths)
}

func TestNewLinkCostsNoRequestPerUser(t *testing.T) {
	requests := func(users int) int {
		setup := files(plan.File{Path: "/users", Link: "/home"})
		for i := range users {
			a := person(fmt.Sprint("u", i), 1000+i, keyA)
			a.Home = "/users/" + a.Name
			setup.Accounts = append(setup.Accounts, a)
		}
		c := &counting{node: newNode(t)}
		_, err := Apply(c, setup, Options{})
		c.must(err)
		return c.stats
	}
	if one, many := requests(1), requests(20); one != many {
		t.Errorf("%d requests for one user, %d for 20 users", one, many)
	}
}
