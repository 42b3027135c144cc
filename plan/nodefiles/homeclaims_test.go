package nodefiles

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

func TestNoUserWritesKeysOfRoot(t *testing.T) {
	for _, home := range []string{"/root", "/admin/"} {
		n := newNode(t, "admin -> root")
		n.must(os.Remove(n.dir + "/root" + keyFile))
		op := person("op", 2002, keyB)
		op.Home = home
		op.Shell = "/sbin/nologin"
		n.apply(accounts(op), "is the home of 'root'")
		n.has(map[string]string{"/root" + keyFile: ""})
		op.SSHKeys = nil
		n.apply(accounts(op, plan.Account{Name: "root", SSHKeys: []string{keyA}}))
		n.has(map[string]string{"/root" + keyFile: "0:0 0600 " + beginKeys + keyA + "\n" + endKeys})
	}
}

// TestNewUserTakesNoHome: bob keeps his login after a sync and after a boot.
func TestNewUserTakesNoHome(t *testing.T) {
	for _, homes := range [][2]string{{"/opt", "/opt"}, {"/home/bob", "/users/bob"}, {"/home/al/bob", "/home/al"}, {"/home/bob", "/home/bob/al"}} {
		bob := person("bob", 1000, keyB)
		bob.Home = homes[0]
		al := person("al", 1001, keyA)
		al.Home = homes[1]
		synced := newNode(t, "opt/", "users -> home")
		synced.apply(accounts(bob))
		booted := newNode(t, "opt/", "users -> home")
		for _, n := range []*node{synced, booted} {
			n.apply(accounts(al, bob), "is the home of 'bob'")
			n.has(map[string]string{bob.Home + keyFile: "1000:1000 0600 " + beginKeys + keyB + "\n" + endKeys})
		}
		if diff := cmp.Diff(booted.state(), synced.state()); diff != "" {
			t.Errorf("%s: %s", homes, diff)
		}
	}
}
