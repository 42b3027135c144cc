package sandbox_test

import (
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/test/imagetest"
)

type observer struct{ seen sync.Map }

func (o *observer) Lookup(name string) { o.seen.Store(name, true) }
func (o *observer) List(dir string)    { o.seen.Store("list "+dir, true) }

func TestObserver(t *testing.T) {
	needRoot(t)
	tree, _ := imagetest.DebianTree(t)
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	const script = `cd /etc; cat os-release; test -e missing; echo modprobe.d/* /lib/udev/*
		stat -c '%n %a %u %g %Y' /root /var/tmp /var/mail /bin; echo new >/var/tmp/file; cat /var/tmp/file; ls /proc/self/fd`
	var plain, observed strings.Builder
	var o observer
	must(t, sandbox.Isolated{ImageDir: tree, Work: t.TempDir()}.Run(t.Context(), &plain, "/bin/sh", "-c", script))
	must(t, sandbox.Isolated{ImageDir: tree, Work: t.TempDir(), Observer: &o}.Run(t.Context(), &observed, "/bin/sh", "-c", script))
	if plain.String() != observed.String() {
		t.Errorf("with an observer, the command sees\n%s\ninstead of\n%s", &observed, &plain)
	}
	for name, want := range map[string]bool{
		"/bin": true, "/usr/bin/cat": true, "/etc/ld.so.cache": true, "/etc/os-release": true, "/usr/lib/os-release": true,
		"/etc/missing": true, "list /usr/lib/udev": true, "list /etc": false, "/etc/issue": false, "/bin/sh": false,
	} {
		if _, got := o.seen.Load(name); got != want {
			t.Errorf("%s: observed is %v", name, got)
		}
	}
}
