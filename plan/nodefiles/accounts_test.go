package nodefiles

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

const keyA, keyB = "ssh-ed25519 AAAAa a@head", "ssh-ed25519 AAAAb b@head"

func TestAccounts(t *testing.T) {
	n := newNode(t, "bin/bash", "usr/sbin/nologin", "etc/login.defs = NONEXISTENT /nonexistent\n")
	n.apply(accounts(
		person("alice", 1000, keyA),
		plan.Account{Name: "bob", UID: new(1001), Group: "hpc", FullName: "Bob B", Password: "$6$salt$hash"},
		plan.Account{Name: "hpc", GID: new(2000), Members: []string{"alice", "absent"}},
		plan.Account{Name: "root", SSHKeys: []string{"ssh-ed25519 AAAAimage other comment", keyB}},
		plan.Account{Name: "slurm", UID: new(64030), GID: new(64030), Home: "/nonexistent", Shell: "/usr/sbin/nologin"},
		plan.Account{Name: "wheel", Members: []string{"bob", "munge"}},
	))
	n.has(map[string]string{
		"/etc/passwd": "0:0 0644 root:x:0:0:root:/root:/bin/bash\nmunge:x:101:102::/nonexistent:/usr/sbin/nologin\n" +
			"alice:x:1000:1000::/home/alice:/bin/bash\nbob:x:1001:2000:Bob B:/home/bob:/bin/bash\nslurm:x:64030:64030::/nonexistent:/usr/sbin/nologin\n",
		"/etc/shadow":  "0:42 0640 root:*:19000:0:99999:7:::\nmunge:!:19000::::::\nalice:*:::::::\nbob:$6$salt$hash:::::::\nslurm:*:::::::\n",
		"/etc/group":   "0:0 0644 root:x:0:\nwheel:x:10:munge,bob\nmunge:x:102:\nalice:x:1000:\nhpc:x:2000:alice\nslurm:x:64030:\n",
		"/etc/gshadow": "0:0 0000 root:*::\nwheel:*::munge,bob\nmunge:!::\nalice:!::\nhpc:!::alice\nslurm:!::\n",
		"/home/alice":  "1000:1000 0700 ", "/home/alice/.ssh": "1000:1000 0700 ", "/home/bob": "1001:2000 0700 ",
		"/home/alice/.ssh/authorized_keys": "1000:1000 0600 " + beginKeys + keyA + "\n" + endKeys,
		"/root/.ssh/authorized_keys":       "0:0 0644 ssh-ed25519 AAAAimage admin\n" + beginKeys + keyB + "\n" + endKeys,
		"/root":                            "0:0 0755 ", "/nonexistent": "", "/home/bob/.ssh": "",
	})
	for _, program := range []string{"pwck", "grpck"} {
		if out, err := exec.CommandContext(t.Context(), program, "-r", "-R", n.dir).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", program, err, out)
		}
	}
}

func TestMissingShell(t *testing.T) {
	r := newNode(t, "bin/bash").apply(accounts(person("alice", 1000), plan.Account{Name: "bob", UID: new(1001), GID: new(1001), Shell: "/bin/zsh"}))
	if len(r.Notes) != 1 || !strings.HasPrefix(r.Notes[0], "user bob cannot log in, because the node has no /bin/zsh") {
		t.Errorf("the notes are %q", r.Notes)
	}
}

func TestRefusedAccounts(t *testing.T) {
	n := newNode(t)
	before := n.state()
	n.apply(accounts(
		plan.Account{Name: "eve", UID: new(0), GID: new(3000)},
		plan.Account{Name: "ghost", SSHKeys: []string{keyA}},
		plan.Account{Name: "line", UID: new(3002), FullName: "x\nroot2"},
		plan.Account{Name: "lost", UID: new(3001), Group: "nowhere"},
		person("munge", 990),
		plan.Account{Name: "staff", GID: new(10)},
		plan.Account{Name: "wheel", Members: []string{"eve", "lost"}},
	), "account eve: the uid 0 belongs to 'root'", "account ghost: the osimage has no such user", "account line: a field has",
		"account munge: the uid is 990, but /etc/passwd of the node has 101", "account staff: the gid 10 belongs to 'wheel'",
		"account lost: the node has no group 'nowhere'")
	if diff := cmp.Diff(before, n.state()); diff != "" {
		t.Error(diff)
	}
	n.apply(accounts(person("alice", 1000), person("twin", 1000)), "account twin: the uid 1000 belongs to 'alice'")
	n.has(map[string]string{"/home/alice": "1000:1000 0700 ", "/home/twin": ""})
}

func TestOtherLinesStay(t *testing.T) {
	const first = "# comment\nroot:x:0:0::/root:/bin/sh\n\nbroken\n"
	n := newNode(t, "etc/passwd = "+first+"+@staff::::::\n+::::::", "etc/group = root:x:0:")
	n.must(os.Remove(n.dir + "/etc/gshadow"))
	n.apply(accounts(person("alice", 1000), plan.Account{Name: "root", Members: []string{"of-nis"}}))
	n.has(map[string]string{
		"/etc/passwd": "0:0 0644 " + first + "alice:x:1000:1000::/home/alice:/bin/bash\n+@staff::::::\n+::::::\n",
		"/etc/group":  "0:0 0644 root:x:0:of-nis\nalice:x:1000:\n", "/etc/gshadow": "",
	})
}

// TestChangesOfOthers: a postscript adds a user, sets a password and changes members.
func TestChangesOfOthers(t *testing.T) {
	n := newNode(t)
	setup := accounts(person("alice", 1000))
	n.apply(setup)
	for _, args := range [][]string{{"useradd", "-u", "500", "-M", "-U", "-G", "alice", "local"}, {"usermod", "-p", "$6$x", "-aG", "wheel", "alice"}} {
		if out, err := exec.CommandContext(t.Context(), args[0], append([]string{"-P", n.dir}, args[1:]...)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	if r := n.apply(setup); len(r.Changes) > 0 {
		t.Errorf("changed %v", r.Changes)
	}
	n.apply(plan.Setup{})
	state := n.state()
	if all := state["/etc/passwd"] + state["/etc/group"] + state["/etc/shadow"] + state["/etc/gshadow"]; strings.Contains(all, "alice") || strings.Count(all, "\nlocal:") != 4 {
		t.Errorf("the tables are:\n%s", all)
	}
}

func TestSharedHomes(t *testing.T) {
	for name, mounts := range map[string]map[string]string{
		"nfs": {"/home": "nfs4"}, "autofs": {"/home": "autofs"}, "read-only": {"/home": ReadOnly},
		"each home": {"/home/alice": "lustre", "/home/bob": "autofs"}, "link": {"/gpfs": "gpfs"}, "not mounted": nil,
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, "bin/bash", "home/alice/.ssh/authorized_keys = own\n", "gpfs/")
			if name == "link" || name == "not mounted" {
				n.plant("home -> /gpfs/home")
			}
			n.mounts = mounts
			before := n.state()
			if r := n.apply(accounts(person("alice", 1000, keyA), person("bob", 1001))); len(r.Notes) != 1 {
				t.Errorf("the notes are %q", r.Notes)
			}
			after := n.state()
			for p, state := range after {
				if !strings.HasPrefix(p, "/etc/") && before[p] != state {
					t.Errorf("%s has become %q", p, state)
				}
			}
		})
	}
}

// TestHomeMountedLater: the installer has created a home that a shared /home hides.
func TestHomeMountedLater(t *testing.T) {
	n := newNode(t)
	n.apply(accounts(person("alice", 1000)))
	n.mounts = map[string]string{"/home": "nfs"}
	n.apply(plan.Setup{})
	n.has(map[string]string{"/home/alice": "1000:1000 0700 "})
}

func TestLinksOfUsers(t *testing.T) {
	for _, link := range []string{"home/alice/.ssh -> /root/.ssh", "home/alice/.ssh/authorized_keys -> /etc/shadow"} {
		for _, owner := range []int{0, 1000} { // a user can move a link of root in the home
			n := newNode(t)
			n.apply(accounts(person("alice", 1000, keyA)))
			n.plant(link)
			name, _, _ := strings.Cut(link, " ")
			n.must(os.Lchown(n.dir+"/"+name, owner, owner))
			before := n.state()
			n.apply(accounts(person("alice", 1000, keyB)), "the earlier keys stay", "home of alice: /"+name+" is a symbolic link that a user can change")
			if diff := cmp.Diff(before, n.state()); diff != "" {
				t.Error(diff)
			}
		}
	}
}

func TestUnusableHomes(t *testing.T) {
	n := newNode(t, "home/alice/.ssh/", "home/bob/")
	n.must(syscall.Mkfifo(n.dir+"/home/alice"+keyFile, 0o600))
	n.must(os.Chown(n.dir+"/home/bob", 77, 77))
	n.apply(accounts(person("alice", 1000, keyA), person("bob", 1001, keyB)), "/home/bob belongs to uid 77", "authorized_keys is not a regular file")
}

func TestWithKeys(t *testing.T) {
	block := beginKeys + keyA + "\n" + endKeys
	for _, tt := range []struct{ text, key, want string }{
		{"own", keyA, "own\n" + block},
		{"own\n" + beginKeys + keyB + "\n" + endKeys + "later\n", keyA, "own\n" + block + "later\n"},
		{"own\n" + strings.TrimSuffix(block, "\n"), "", "own\n"},
		{beginKeys + "own\n" + block, "", beginKeys + "own\n"},
		{"ssh-ed25519 AAAAa\r\n", keyA, "ssh-ed25519 AAAAa\r\n"},
		{"# " + keyA + "\n", keyA, "# " + keyA + "\n" + block},
	} {
		if got := withKeys(tt.text, strings.FieldsFunc(tt.key, func(r rune) bool { return r == '\n' })); got != tt.want {
			t.Errorf("%q with %q is %q, want %q", tt.text, tt.key, got, tt.want)
		}
	}
}
