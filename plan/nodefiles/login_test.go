package nodefiles

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/plan"
)

const (
	oldKey = "ssh-ed25519 AAAAold"
	newKey = "ssh-ed25519 AAAAnew"
)

func rootWith(keys ...string) plan.Setup { return accounts(plan.Account{Name: "root", SSHKeys: keys}) }

// accepts is a model of sshd without PAM. The option no-pty is harmless, and each other option prevents a sync.
func (n *node) accepts(key string) bool {
	state := n.state()
	fields := strings.Split(regexp.MustCompile(`root:.*`).FindString(state["/etc/passwd"]), ":")
	file := strings.SplitN(state[fields[5]+"/.ssh/authorized_keys"], " ", 3)
	if fields[6] != "/bin/bash" || strings.Contains(state["/etc/shadow"], "root:!") || file[0] != "0:0" || file[1] > "0644" {
		return false
	}
	for line := range strings.Lines(file[2]) {
		options, _, found := strings.Cut(line, key)
		if found && options != "# " {
			return options == "" || options == "no-pty "
		}
	}
	return false
}

// anyRoot returns a setup that may lock root out.
func anyRoot(t *rapid.T) (s plan.Setup) {
	one := func(all ...string) string { return rapid.SampledFrom(all).Draw(t, "value") }
	lines := []string{oldKey, newKey, `command="false" ` + oldKey, "no-pty " + oldKey, "no-pty " + newKey, "# " + oldKey}
	keys := rapid.SliceOfN(rapid.SampledFrom(lines), 0, 3)
	if rapid.Bool().Draw(t, "account") {
		s = accounts(plan.Account{
			Name: "root", SSHKeys: keys.Draw(t, "keys"), Group: one("", "", "missing"), Home: one("", "", "/home/root"),
			Shell: one("", "", "/bin/missing", "/sbin/nologin"), Password: one("", "!$6$1"),
		})
	}
	if rapid.Bool().Draw(t, "file") {
		f := file("/root"+keyFile, strings.Join(keys.Draw(t, "content"), "\n"))
		switch one("", "", "", "owner", "mode", "link") {
		case "owner":
			f.Owner = "munge"
		case "mode":
			f.Mode = 0o666
		case "link":
			f.Link = "/etc/motd"
		}
		s.Files = append(s.Files, f)
	}
	return s
}

// TestSyncKeepsItsLogin: the key of a sync works after any setup, also after an interruption. A dry run predicts the result, and a
// repetition changes nothing. A later sync can remove each kept key.
func TestSyncKeepsItsLogin(t *testing.T) {
	newNode(t) // skips
	rapid.Check(t, func(rt *rapid.T) {
		n := newNode(t)
		if rapid.Bool().Draw(rt, "image without keys") {
			n.must(os.RemoveAll(n.dir + "/root/.ssh"))
		}
		boot := rootWith(oldKey)
		if rapid.Bool().Draw(rt, "key in a file") {
			boot = rootWith(newKey)
			boot.Files = []plan.File{file("/root"+keyFile, "no-pty "+oldKey)}
		}
		n.apply(boot)
		var o Options
		sync := func(sys System, setup plan.Setup) Result {
			result, _ := Apply(sys, setup, o)
			if !n.accepts(o.LoginKey) {
				rt.Fatalf("%s is locked out by %+v: %q", o.LoginKey, setup, n.state())
			}
			return result
		}
		for range rapid.IntRange(1, 4).Draw(rt, "syncs") {
			working := slices.DeleteFunc([]string{oldKey, newKey}, func(key string) bool { return !n.accepts(key) })
			o.LoginKey = rapid.SampledFrom(working).Draw(rt, "login")
			setup := anyRoot(rt)
			if rapid.Bool().Draw(rt, "interrupted") {
				sync(&breaking{n, rapid.IntRange(0, 12).Draw(rt, "writes")}, setup)
				continue
			}
			dry, err := Apply(n, setup, Options{LoginKey: o.LoginKey, DryRun: true})
			result := sync(n, setup)
			if err != nil || !cmp.Equal(dry, result) {
				rt.Fatal("the prediction: ", cmp.Diff(dry, result), err)
			}
			again := sync(n, setup)
			if len(again.Changes) > 0 || !slices.Equal(again.Problems, result.Problems) {
				rt.Fatalf("first %+v, then %+v", result, again)
			}
		}
		if rapid.Bool().Draw(rt, "allow the lockout") {
			n.apply(plan.Setup{})
		} else {
			const lastKey = "ssh-ed25519 AAAAlast"
			sync(n, rootWith(lastKey))
			o.LoginKey = lastKey
			sync(n, rootWith(lastKey))
		}
		left := n.state()["/root"+keyFile]
		if strings.Contains(left, oldKey) || strings.Contains(left, newKey) {
			rt.Fatal("a key remains: ", left)
		}
	})
}

// TestLoginBehindLink: a sync keeps the link of Luna that leads to its key, and the key in the target.
func TestLoginBehindLink(t *testing.T) {
	n := newNode(t)
	setup := files(file("/etc/keys", oldKey), plan.File{Path: "/root" + keyFile, Link: "/etc/keys"})
	n.apply(setup)
	same, err := Apply(n, setup, Options{LoginKey: oldKey})
	n.must(err)
	emptied, err := Apply(n, plan.Setup{}, Options{LoginKey: oldKey})
	n.must(err)
	if len(same.Problems) != 0 || len(emptied.Problems) != 2 {
		t.Errorf("the problems are %q, and then %q", same.Problems, emptied.Problems)
	}
	n.has(map[string]string{"/root" + keyFile: "0:0 0777 /etc/keys", "/etc/keys": "0:0 0600 " + beginKeys + oldKey + "\n" + endKeys})
}

// TestRefusedRootGetsItsKeys: one wrong field does not lock out the heads, at a boot or a sync.
func TestRefusedRootGetsItsKeys(t *testing.T) {
	for _, a := range []plan.Account{{Name: "root", Group: "missing", SSHKeys: []string{newKey}}, person("root", 5, newKey)} {
		n := newNode(t)
		n.apply(rootWith(oldKey))
		n.apply(accounts(a), "account root: ")
		if !n.accepts(newKey) || n.accepts(oldKey) {
			t.Errorf("%+v: %q", a, n.state()["/root"+keyFile])
		}
	}
}
