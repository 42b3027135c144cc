package nodefiles

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pkg/xattr"
	"pgregory.net/rapid"

	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/plan"
)

func TestFiles(t *testing.T) {
	outside := t.TempDir()
	n := newNode(t, "etc/out -> "+outside, "etc/up -> ../../../..", "etc/loop -> loop", "opt/")
	n.must(os.Chmod(n.dir+"/opt", 0o711))
	defer syscall.Umask(syscall.Umask(0o077))
	setup := accounts(person("alice", 1000))
	setup.Files = []plan.File{
		{Path: "/etc/link", Link: "/nowhere", Owner: "alice"},
		file("/etc/loop/x", ""), file("/etc/motd/x", ""), file("/etc/out/x", ""),
		file("/etc/resolv.conf", "replaces the link"), file("/etc/up/top", "in the tree"), file("/etc/up/etc/passwd", ""), file("/lib/x", "x"),
		{Path: "/opt/a/b/key", Content: []byte("k"), Owner: "munge", Mode: 0o400, Secret: true},
		{Path: "/opt/number", Owner: "1000", Mode: 0o4755},
		{Path: "/opt/unknown", Owner: "root", Group: "nobody"},
		file("/usr/lib/x", "the same file"), file(recordFile, ""),
	}
	n.apply(setup, "loop of symbolic links", "/etc/motd is not a directory", "leads to a missing directory", "/etc/passwd is reserved",
		"no group 'nobody'", "another file of Luna has the path /usr/lib/x", "is reserved")
	n.has(map[string]string{
		"/etc/link": "1000:1000 0777 /nowhere", "/etc/resolv.conf": "0:0 0644 replaces the link", "/top": "0:0 0644 in the tree",
		"/usr/lib/x": "0:0 0644 x", "/opt": "0:0 0711 ", "/opt/a": "0:0 0755 ", "/opt/a/b/key": "101:102 0400 k",
		"/opt/number": "1000:1000 4755 ", "/opt/unknown": "",
	})
	if left, _ := os.ReadDir(outside); len(left) > 0 {
		t.Errorf("wrote %v outside of the tree", left)
	}
	if info, err := os.Stat(n.dir + RecordDir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the record is not private: %v", err)
	}
}

func TestUnrenderedFileStays(t *testing.T) {
	n := newNode(t)
	n.apply(files(file("/etc/motd", "of Luna")))
	n.apply(plan.Setup{Unrendered: []string{"/etc/motd"}})
	n.has(map[string]string{"/etc/motd": "0:0 0644 of Luna"})
	n.apply(plan.Setup{})
	n.has(map[string]string{"/etc/motd": "0:0 0644 of the image\n"})
	if _, err := os.Stat(n.dir + RecordDir); err == nil {
		t.Error("the record is left")
	}
}

func TestAttributes(t *testing.T) {
	n := newNode(t)
	values := map[string]string{"/etc": "system_u:object_r:etc_t:s0", "/etc/shadow": "system_u:object_r:shadow_t:s0"}
	for p, value := range values {
		n.must(xattr.Set(n.dir+p, label, []byte(value)))
	}
	n.must(xattr.Set(n.dir+"/etc/motd", "trusted.note", []byte("kept")))
	n.apply(plan.Setup{Files: []plan.File{file("/etc/motd", "")}})
	n.apply(plan.Setup{Files: []plan.File{file("/etc/new", "")}, Accounts: []plan.Account{person("alice", 1000)}})
	for _, want := range [][3]string{{"/etc/new", label, values["/etc"]}, {"/etc/shadow", label, values["/etc/shadow"]}, {"/etc/motd", "trusted.note", "kept"}} {
		if got, err := xattr.Get(n.dir+want[0], want[1]); string(got) != want[2] {
			t.Errorf("%q: got %q (%v)", want, got, err)
		}
	}
}

func TestReload(t *testing.T) {
	n := newNode(t)
	with := func(f plan.File, reload string) plan.File {
		f.Reload, f.Secret = reload, f.Path == "/key"
		return f
	}
	a, b, key := with(file("/a", "1"), "both"), with(file("/b", "1"), "both"), with(file("/key", "1"), "bad")
	n.apply(files(a)) // the installer
	for _, tt := range []struct {
		name          string
		setup         plan.Setup
		ran, problems string
	}{
		{"after the boot", files(a), "", ""},
		{"once for two files", files(with(file("/a", "2"), "both"), b), "both", ""},
		{"failure", files(with(a, "bad"), b), "bad", "reload `bad`: failed: output"},
		{"again", files(with(a, "bad"), b), "bad", "reload `bad`: failed: output"},
		{"corrected", files(with(a, "good"), b), "good", ""},
		{"done", files(a, b), "", ""},
		{"secret", files(a, b, key), "bad", "reload `bad`: failed"},
		{"deleted", files(a), "both bad", "reload `bad`: failed"},
		{"forgotten", files(a), "", ""},
	} {
		var ran []string
		r, err := Apply(n, tt.setup, Options{Reload: func(command string) (string, error) {
			if ran = append(ran, command); command == "bad" {
				return "output", errors.New("failed")
			}
			return "", nil
		}})
		if err != nil || strings.Join(ran, " ") != tt.ran || strings.Join(r.Problems, " ") != tt.problems {
			t.Errorf("%s: ran %q with %q (%v), want %q with %q", tt.name, ran, r.Problems, err, tt.ran, tt.problems)
		}
	}
}

func TestDryRunShowsNoSecrets(t *testing.T) {
	n := newNode(t, "etc/private = SECRET of the image")
	n.must(os.Chmod(n.dir+"/etc/private", 0o600))
	secret := func(path, content string) plan.File {
		return plan.File{Path: path, Content: []byte(content), Mode: 0o644, Secret: true}
	}
	n.apply(plan.Setup{
		Files:    []plan.File{secret("/changed", "SECRET 1"), secret("/deleted", "SECRET"), secret("/opened", "SECRET")},
		Accounts: []plan.Account{{Name: "root", Password: "$6$SECRET1"}},
	})
	r, err := Apply(n, plan.Setup{
		Files:    []plan.File{secret("/changed", "SECRET 2"), file("/etc/motd", "new"), file("/etc/private", ""), secret("/new", "SECRET"), file("/opened", "")},
		Accounts: []plan.Account{{Name: "root", Password: "$6$SECRET2"}},
	}, Options{DryRun: true, Diff: func(old, wanted []byte) string { return string(old) + string(wanted) }})
	if text := fmt.Sprint(r); err != nil || len(r.Changes) != 7 || strings.Contains(text, "SECRET") || !strings.Contains(text, "of the image\nnew") {
		t.Errorf("%s (%v)", text, err)
	}
}

// breaking is a System whose connection ends after some writes.
type breaking struct {
	*node
	writes int
}

func (b *breaking) Put(p Put) error {
	if b.writes--; b.writes < 0 {
		return ErrLost
	}
	return b.node.Put(p)
}

func (b *breaking) Remove(p string) error {
	if b.writes--; b.writes < 0 {
		return ErrLost
	}
	return b.node.Remove(p)
}

func (b *breaking) Own(p string, info Info) error {
	if b.writes--; b.writes < 0 {
		return ErrLost
	}
	return b.node.Own(p, info)
}

func anySetup(t *rapid.T) (s plan.Setup) {
	some := func(all ...string) []string {
		return slices.DeleteFunc(all, func(string) bool { return rapid.Bool().Draw(t, "left out") })
	}
	one := func(all ...string) string { return rapid.SampledFrom(all).Draw(t, "value") }
	for _, p := range some("/etc/motd", "/etc/resolv.conf", one("/etc/x", "/etc/x/y/z"), one("/home/alice/.profile", "/home/alice/.ssh/config", "/home/alice"+keyFile), one("/lib/x", "/usr/lib/x"), "/root"+keyFile) {
		f := plan.File{Path: p, Content: []byte(one("1\n", "of the image\n")), Owner: one("root", "munge"), Mode: 0o644, Reload: one("", "reload")}
		if !strings.HasSuffix(p, keyFile) {
			f.Link = one("", "", "/target")
		}
		s.Files = append(s.Files, f)
	}
	for _, p := range some("/etc/fstab", "/etc/nsswitch.conf") {
		s.Files = append(s.Files, file(p, one("", "passwd: files sss\n", nfsHome)))
	}
	for _, name := range some("alice", "bob", "munge", "root", "wheel") {
		a := plan.Account{Name: name}
		if name < "c" {
			a = person(name, 1000+len(name)+100*rapid.IntRange(0, 1).Draw(t, "uid"))
			a.Group = one("", "wheel")
			a.Home = one("", "", "/srv/homes/"+name)
			a.Dates = one("", ":::::30000", "20000:0:90:7:30:")
		}
		if name != "wheel" {
			a.Password, a.Shell, a.SSHKeys = one("", "$6$1", "$6$2"), one("", "/bin/sh", "/sbin/nologin"), some(keyA, keyB)
		}
		if name == "munge" {
			a.Shell = ""
		}
		a.Members = some("alice", "bob", "munge")
		s.Accounts = append(s.Accounts, a)
	}
	return s
}

// TestSyncEqualsBoot: after any setups, also interrupted ones, a node equals a node that has only seen the last setup. A dry run
// changes nothing and predicts the changes.
func TestSyncEqualsBoot(t *testing.T) {
	newNode(t) // skips
	rapid.Check(t, func(rt *rapid.T) {
		synced, booted := newNode(t), newNode(t)
		for range rapid.IntRange(1, 3).Draw(rt, "setups") {
			_, _ = Apply(&breaking{synced, rapid.IntRange(0, 60).Draw(rt, "writes")}, anySetup(rt), Options{})
			record, _ := os.ReadFile(synced.dir + recordFile)
			rt.Logf("record: %s\npaths: %v", record, sortedKeys(synced.state()))
		}
		setup, before := anySetup(rt), synced.state()
		dry, err := Apply(synced, setup, Options{DryRun: true})
		if diff := cmp.Diff(before, synced.state()); diff != "" || err != nil {
			rt.Fatal("the dry run: ", diff, err)
		}
		real, err := Apply(synced, setup, Options{})
		if diff := cmp.Diff(dry, real); diff != "" || err != nil || len(real.Problems) > 0 {
			rt.Fatal("the prediction: ", diff, err, real.Problems)
		}
		booted.apply(setup)
		if diff := cmp.Diff(booted.state(), synced.state()); diff != "" {
			rt.Fatal(diff)
		}
		if again := synced.apply(setup); len(again.Changes) > 0 {
			rt.Fatal("a second run changes ", again.Changes)
		}
	})
}
