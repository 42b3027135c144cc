package nodefiles

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

// TestRefusedChangeKeepsAccount: the node stays as it was, also after a repetition. A later deletion still removes the account.
func TestRefusedChangeKeepsAccount(t *testing.T) {
	for problem, change := range map[string]func(alice, hpc *plan.Account){
		"the uid 101 belongs to 'munge'":  func(a, _ *plan.Account) { a.UID = new(101) },
		"the gid 10 belongs to 'wheel'":   func(_, g *plan.Account) { g.GID = new(10) },
		"the node has no group 'nowhere'": func(a, _ *plan.Account) { a.Group = "nowhere" },
		"/home/alice belongs to uid 1000": func(a, _ *plan.Account) { a.UID = new(1005) },
		"/etc/motd is not a directory":    func(a, _ *plan.Account) { a.Home = "/etc/motd" },
	} {
		t.Run(problem, func(t *testing.T) {
			n := newNode(t)
			image := n.state()
			alice := plan.Account{Name: "alice", UID: new(1000), Group: "hpc", Password: "$6$a", SSHKeys: []string{keyA}, Dates: ":::::30000"}
			hpc := plan.Account{Name: "hpc", GID: new(2000), Members: []string{"munge"}}
			wheel := plan.Account{Name: "wheel", Members: []string{"alice"}}
			n.apply(accounts(alice, hpc, wheel))
			n.plant("home/alice/result = 42")
			before := n.state()
			change(&alice, &hpc)
			for range 2 {
				n.apply(accounts(alice, hpc, wheel), problem)
				if diff := cmp.Diff(before, n.state()); diff != "" {
					t.Fatal(diff)
				}
			}
			n.must(os.Remove(n.dir + "/home/alice/result"))
			n.apply(plan.Setup{})
			if diff := cmp.Diff(image, n.state()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestKeptAccountKeepsItsID(t *testing.T) {
	n := newNode(t)
	n.apply(accounts(person("bob", 1000, keyB)))
	before := n.state()
	n.apply(accounts(person("alice", 1000, keyA), person("bob", 101, keyB)), "account bob: the uid 101", "account alice: the uid 1000 belongs to 'bob'")
	if diff := cmp.Diff(before, n.state()); diff != "" {
		t.Error(diff)
	}
}

func TestReloadWaitsForAllFiles(t *testing.T) {
	service := func(content, keyOwner string) plan.Setup {
		return files(
			plan.File{Path: "/etc/cert", Content: []byte(content), Reload: "restart"},
			plan.File{Path: "/etc/key", Content: []byte(content), Reload: "restart", Owner: keyOwner},
		)
	}
	for _, broken := range []plan.Setup{service("2", "unknown"), {Files: service("2", "").Files[:1], Unrendered: []string{"/etc/key"}}} {
		n := newNode(t)
		n.apply(service("1", "root"))
		runs := 0
		o := Options{Reload: func(string) (string, error) {
			runs++
			return "", nil
		}}
		r, err := Apply(n, broken, o)
		if err != nil || runs != 0 || !strings.Contains(strings.Join(r.Problems, "\n"), "reload `restart` has not run, because file /etc/key has failed") {
			t.Errorf("%d runs with %q (%v)", runs, r.Problems, err)
		}
		n.has(map[string]string{"/etc/cert": "0:0 0000 1"})
		if r, err = Apply(n, service("2", "root"), o); err != nil || runs != 1 || r.Problems != nil {
			t.Errorf("%d runs after the correction, with %q (%v)", runs, r.Problems, err)
		}
	}
}

func TestDamagedRecordStopsRun(t *testing.T) {
	for _, text := range []string{"", "{"} {
		_, err := Apply(newNode(t, recordFile+" = "+text), plan.Setup{}, Options{})
		if err == nil || !strings.Contains(err.Error(), "Do not remove the file") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestRefusedRenameKeepsUser(t *testing.T) {
	n := newNode(t)
	n.apply(accounts(person("bob", 1000, keyB)))
	before := n.state()
	for range 2 {
		n.apply(accounts(person("munge", 1000, keyB)), "user bob keeps")
	}
	if diff := cmp.Diff(before, n.state()); diff != "" {
		t.Error(diff)
	}
}

// TestHomeHasOneUser: the keys of one user never admit the other user.
func TestHomeHasOneUser(t *testing.T) {
	both := accounts(person("alice", 1000, keyA), person("bob", 1001, keyB))
	both.Accounts[0].Home = "/home/bob"
	n := newNode(t)
	n.apply(accounts(both.Accounts[1]))
	n.apply(both, "/home/bob is the home of 'bob'")
	n.has(map[string]string{"/home/bob" + keyFile: "1001:1001 0600 " + beginKeys + keyB + "\n" + endKeys})
	n = newNode(t)
	n.apply(both, "/home/bob is the home of 'alice'")
	n.has(map[string]string{"/home/bob" + keyFile: "1000:1000 0600 " + beginKeys + keyA + "\n" + endKeys})
}

func TestImageHasKeyWithoutOptions(t *testing.T) {
	r := newNode(t).apply(rootWith(`from="10.0.0.1" ssh-ed25519 AAAAimage`))
	if len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "may have no effect") {
		t.Errorf("the notes are %q", r.Notes)
	}
}

func TestRenamedFileDoesNotWait(t *testing.T) {
	n := newNode(t)
	setup := files(plan.File{Path: "/a", Content: []byte("1"), Reload: "restart"}, plan.File{Path: "/b", Owner: "unknown", Reload: "restart"})
	n.apply(setup, "no user 'unknown'")
	setup.Files[0].Path = "/a2"
	_, err := Apply(n, setup, Options{Reload: func(string) (string, error) {
		t.Error("the reload command has run")
		return "", nil
	}})
	n.must(err)
	n.has(map[string]string{"/a": "", "/a2": "0:0 0000 1"})
}
