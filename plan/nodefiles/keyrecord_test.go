package nodefiles

import (
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/plan"
)

const aliceKeys = "/home/alice" + keyFile

func TestMovedKeyIsRemoved(t *testing.T) {
	const own = "ssh-rsa AAAAown laptop\n"
	block := beginKeys + keyA + "\n" + endKeys
	for _, text := range []string{
		beginKeys + endKeys + keyA + "\n" + own,
		own + beginKeys + keyA,
		keyA + "\n" + own,
		own + block + block,
		beginKeys + endKeys + own + "no-pty " + keyA + " edited\n",
		own + strings.ReplaceAll(block, "\n", "\r\n"),
		own + beginKeys + keyB + "\n" + endKeys + keyA + "\n",
	} {
		for want, setup := range map[string]plan.Setup{
			own:                                     {},
			own + block:                             accounts(person("alice", 1000, keyA)),
			own + beginKeys + keyB + "\n" + endKeys: accounts(person("alice", 1000, keyB)),
		} {
			n := newNode(t)
			n.apply(accounts(person("alice", 1000, keyA, keyB)))
			n.plant(aliceKeys + " = " + text)
			n.apply(setup)
			n.has(map[string]string{aliceKeys: "1000:1000 0600 " + want})
		}
	}
}

// TestRemainingKeyIsProblem: each sync reports a deleted key that it cannot remove.
func TestRemainingKeyIsProblem(t *testing.T) {
	for name, damage := range map[string]func(*node){
		"sorted, without recorded keys": func(n *node) {
			text, err := os.ReadFile(n.dir + recordFile)
			n.must(err)
			n.plant(recordFile + " = " + strings.Replace(string(text), `"keys"`, `"unknown"`, 1))
			n.plant(aliceKeys + " = " + beginKeys + endKeys + keyA)
		},
		"large": func(n *node) { n.plant(aliceKeys + " = " + keyA + strings.Repeat("\n", maxKeyFile)) },
		"link": func(n *node) {
			n.must(os.Rename(n.dir+"/home/alice/.ssh", n.dir+"/home/alice/dotfiles"))
			n.plant("home/alice/.ssh -> dotfiles")
		},
		"read-only": func(n *node) { n.mounts = map[string]string{"/home": ReadOnly} },
	} {
		n := newNode(t)
		n.apply(accounts(person("alice", 1000, keyA)))
		damage(n)
		for range 2 {
			if r, err := Apply(n, accounts(person("alice", 1000)), Options{Installed: true}); err != nil || len(r.Problems) != 1 {
				t.Errorf("%s: %q (%v)", name, r.Problems, err)
			}
		}
	}
}

func TestReadOnlyHomeWithSameKeys(t *testing.T) {
	n := newNode(t)
	setup := accounts(person("alice", 1000, keyA))
	n.apply(setup)
	n.mounts = map[string]string{"/home": ReadOnly}
	if r := n.apply(setup); r.Changes != nil {
		t.Errorf("the changes are %v", r.Changes)
	}
}

func TestHiddenKeyIsRemovedLater(t *testing.T) {
	n := newNode(t)
	n.apply(accounts(person("alice", 1000, keyA)))
	n.mounts = map[string]string{"/home": "nfs4"}
	n.apply(plan.Setup{})
	n.mounts = nil
	n.apply(plan.Setup{})
	n.has(map[string]string{aliceKeys: ""})
}

func TestUnreadableKeyFile(t *testing.T) {
	for owner, notes := range map[string]int{"root": 1, "munge": 1, "alice": 0} {
		setup := accounts(person("alice", 1000, keyA))
		setup.Files = []plan.File{{Path: aliceKeys, Owner: owner, Mode: 0o600}}
		if r := newNode(t, "bin/bash").apply(setup); len(r.Notes) != notes {
			t.Errorf("%s: the notes are %q", owner, r.Notes)
		}
	}
}
