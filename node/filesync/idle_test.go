package filesync

import (
	"errors"
	"os"
	"os/exec"
	"testing"
)

// idleNode is the first process of a node with its own /proc, /etc and /run. It starts the processes in $1, and then the shell $2.
const idleNode = `set -e
mount -t tmpfs tmpfs /run
cp /etc/ld.so.cache /run/ && mount -t tmpfs tmpfs /etc && mv /run/ld.so.cache /etc/
printf '%s\n' alice:x:1000:100::/:/bin/sh munge:x:1001:100::/:/sbin/nologin old:x:500:100::/:/bin/sh >/etc/passwd
as() { uid=$1; shift; exec setpriv --reuid "$uid" "$@"; }
runs() { until grep -qsxF "$2" "/proc/$1/comm"; do sleep 0.01; done; }
# daemon UID NAME starts a child of the first process, and job UID NAME a grandchild.
daemon() { ln -sf /bin/sleep "/run/$2"; as "$1" "/run/$2" 1h & runs $! "$2"; }
job() { (daemon "$@"; touch "/run/$1.ready"; wait) & until [ -e "/run/$1.ready" ]; do sleep 0.01; done; }
eval "$1" </dev/null
eval "$2"
`

const zombie = `sh -c 'setpriv --reuid 1000 sleep 0.1 & exec sleep 1h' &
until grep -qs '^State:.Z' /proc/[0-9]*/status; do sleep 0.01; done`

// busyBox is the shell of an image that has no other programs.
const busyBox = `mkdir /run/bin && cp /bin/busybox /run/bin && /run/bin/busybox --install -s /run/bin
mount --bind /run/bin /usr/bin && /run/bin/busybox sh`

func TestIdle(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	const runs = "the node runs processes of "
	for name, tt := range map[string]struct{ processes, want string }{
		"only root":                 {":", ""},
		"system accounts":           {"job 999 a; job 500 b; job 65534 c; job 4294967294 d", ""},
		"users":                     {"job 1000 a; job 1000 b; job 1876543210 c", runs + "alice, 1876543210"},
		"a container":               {"job 100999 systemd", runs + "100999"},
		"a detached process":        {"daemon 1000 tmux", runs + "alice"},
		"a lower UID_MIN":           {"printf 'SYS_UID_MIN 101\\nUID_MIN\\t 500\\n' >/etc/login.defs; job 500 a; job 499 b", runs + "old"},
		"a higher UID_MIN":          {"printf 'UID_MIN 2000' >/etc/login.defs; job 1000 a", ""},
		"a wrong UID_MIN":           {"echo UID_MIN many >/etc/login.defs; job 1000 a", runs + "alice"},
		"a dynamic user":            {"mkdir -p /run/systemd/dynamic-uid; touch /run/systemd/dynamic-uid/61200; job 61200 a; job 61201 b", runs + "61201"},
		"a lingering manager":       {"daemon 1000 systemd; job 1000 '(sd-pam)'", ""},
		"a service of that manager": {"daemon 1000 systemd; job 1000 a", runs + "alice"},
		"a daemon without a shell":  {"daemon 1001 munged", ""},
		"a job without a shell":     {"job 1001 a", runs + "munge"},
		"a zombie":                  {zombie, ""},
		"processes that end":        {"for i in 1 2 3; do while :; do sleep 0; done & done", ""},
		"no /proc":                  {"mount -t tmpfs tmpfs /proc", "cannot look for jobs: /proc is not mounted"},
	} {
		for _, shell := range []string{"bash --posix", "dash", busyBox} {
			if got := idleWith(t, tt.processes, shell); got != tt.want {
				t.Errorf("%s, with %.12s: got %q, want %q", name, shell, got, tt.want)
			}
		}
	}
}

// idleWith returns the error of Idle, or "".
func idleWith(t *testing.T, processes, program string) string {
	cmd := exec.CommandContext(t.Context(), "unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", idleNode, "sh", processes, program)
	cmd.Stderr = t.Output()
	in, _ := cmd.StdinPipe() // fails only after Start
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	sh, _, err := startShell(in, out)
	if err == nil {
		err = (&Session{sh: sh}).Idle()
	}
	if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
		t.Error(err)
	}
	if err == nil {
		return ""
	}
	return err.Error()
}
