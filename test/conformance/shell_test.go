package conformance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// programs is the directory of the programs under test. TestMain creates the directory.
var programs string

// TestMain copies the programs of make build. The environment variable LUNA_PROGRAMS is a directory with programs to test
// instead, for example from a package.
func TestMain(m *testing.M) { os.Exit(copyAndRun(m)) }

func copyAndRun(m *testing.M) int {
	var err error
	if programs, err = os.MkdirTemp("", "luna-conformance-"); err == nil {
		defer os.RemoveAll(programs)
		err = copyPrograms(os.Getenv("LUNA_PROGRAMS"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "copy the programs:", err)
		return 1
	}
	return m.Run()
}

// copyPrograms fills the directory programs from the given directory, or from bin.
func copyPrograms(from string) (err error) {
	if from == "" {
		if from, err = site.Bin(); err != nil {
			return err
		}
	}
	const script = `cp "$1/luna" "$1/luna-install" "$2" && cd "$2" && ln -s luna lpower && ln -s luna lchroot`
	if out, err := exec.Command("sh", "-c", script, "sh", from, programs).CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// frontend is the address of the head in most tests.
const frontend = "10.30.255.254"

// Versions of the kernels in the image. In alphabetical order the newer version is first, so the tests detect a wrong
// comparison of versions.
const (
	kernel    = "5.14.0-362.el9.x86_64"
	oldKernel = "5.14.0-70.el9.x86_64"
)

// lineTimeout is the timeout of a command line. On a busy machine, building a Debian image takes 30 s.
const lineTimeout = 3 * time.Minute

// shell runs command lines on a head. Environment variables: $IMG is a tree with kernels, $P is the path of the
// cluster, $D is an empty directory, $SOCK is the socket of the agent.
type shell struct {
	testing.TB
	head *site.Head
	lab  *lab.Lab
	env  []string
	dir  string
}

// newShell starts an agent without a cluster in a new lab. newShell skips the test if the user is not root.
func newShell(t testing.TB, labName string) *shell {
	t.Helper()
	l := labtest.New(t, labName)
	s, err := site.New(t.Context(), l, programs, 1)
	if err != nil {
		t.Fatal(err)
	}
	return shellAt(t, l, s.Heads[0])
}

func shellAt(t testing.TB, l *lab.Lab, h *site.Head) *shell {
	t.Helper()
	d := &shell{TB: t, head: h, lab: l, dir: filepath.Join(l.Dir(), h.Name+"-shell")}
	img := filepath.Join(d.dir, "img")
	for _, dir := range []string{"p", "home"} {
		d.must(os.MkdirAll(filepath.Join(d.dir, dir), 0o755))
	}
	makeTree(d, img, kernel, oldKernel)
	d.env = append(os.Environ(),
		"PATH="+programs+":"+os.Getenv("PATH"), "HOME="+filepath.Join(d.dir, "home"), "LUNA_SERVER=unix://"+h.Socket(),
		"SOCK="+h.Socket(), "P="+filepath.Join(d.dir, "p"), "IMG="+img, "LC_ALL=C.UTF-8", "LUNA_CREDENTIAL=", "EDITOR=false")
	return d
}

// makeTree creates a directory tree with the files of the kernels that `osimage pack -c` needs.
func makeTree(d *shell, tree string, kernels ...string) {
	d.Helper()
	for _, k := range kernels {
		for _, file := range []string{"boot/vmlinuz-" + k, "boot/initramfs-" + k + ".img", "lib/modules/" + k + "/modules.dep"} {
			path := filepath.Join(tree, file)
			d.must(os.MkdirAll(filepath.Dir(path), 0o755))
			d.must(os.WriteFile(path, []byte("for "+k+"\n"), 0o644))
		}
	}
}

// forTest returns a copy of the shell for a subtest, with a new empty directory $D.
func (d *shell) forTest(t testing.TB) *shell {
	t.Helper()
	n := *d
	n.TB = t
	n.env = append(n.env[:len(n.env):len(n.env)], "D="+t.TempDir())
	return &n
}

// reset deletes the cluster.
func (d *shell) reset() {
	d.Helper()
	if !d.head.Agent.Running() {
		d.Errorf("the agent has ended: see %s", d.head.Agent.Log())
		d.must(d.head.Start(d.Context()))
	}
	if r := d.run("", "luna cluster delete --force"); r.code != 0 && !strings.Contains(r.errs, "does not exist") {
		d.Fatalf("cannot empty the store: exit code %d, %s", r.code, r.errs)
	}
}

// reply is the result of a command line.
type reply struct {
	out, errs string
	code      int
}

// run runs a command line with the given stdin.
func (d *shell) run(stdin, line string) reply {
	d.Helper()
	ctx, cancel := context.WithTimeout(d.Context(), lineTimeout)
	defer cancel()
	cmd := d.head.Command(ctx, "sh", "-c", line)
	var out, errs bytes.Buffer
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = d.env, strings.NewReader(stdin), &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) || ctx.Err() != nil {
		d.Fatalf("%s: %v", line, errors.Join(err, ctx.Err()))
	}
	return reply{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// ok runs command lines and returns the output of the last line. The test fails at once if a line fails.
func (d *shell) ok(lines ...string) string {
	d.Helper()
	out := ""
	for _, line := range lines {
		out = d.okIn("", line)
	}
	return out
}

// okIn is like ok, for one line with the given stdin.
func (d *shell) okIn(stdin, line string) string {
	d.Helper()
	r := d.run(stdin, line)
	if r.code != 0 {
		d.Fatalf("%s: exit code %d, want 0\n%s", line, r.code, r.errs)
	}
	return r.out
}

// fails verifies that a command line exits with the code and prints the words on stderr.
func (d *shell) fails(code int, words, line string) {
	d.Helper()
	r := d.run("", line)
	if r.code != code || !strings.Contains(r.errs, words) {
		d.Errorf("%s: exit code %d, want %d; stderr must contain %q:\n%s", line, r.code, code, words, r.errs)
	}
	if r.out != "" && code != 0 {
		d.Errorf("%s: failed, but printed on stdout: %s", line, r.out)
	}
	for _, crash := range []string{"panic:", "goroutine ", "Traceback"} {
		if strings.Contains(r.errs, crash) {
			d.Errorf("%s: crashed: %s", line, r.errs)
		}
	}
}

// prints verifies the exact output of a command line.
func (d *shell) prints(want, line string) {
	d.Helper()
	got := d.ok(line)
	if got == want {
		return
	}
	if len(got)+len(want) > 4000 { // print only the first different line
		g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
		i := 0
		for i < min(len(g), len(w))-1 && g[i] == w[i] {
			i++
		}
		got, want = fmt.Sprintf("line %d: %.500s", i+1, g[i]), fmt.Sprintf("%.500s", w[i])
	}
	d.Errorf("%s:\n%s\nwant:\n%s", line, got, want)
}

// has verifies that the output of a command line contains the words.
func (d *shell) has(line string, words ...string) {
	d.Helper()
	got := d.ok(line)
	for _, w := range words {
		if !strings.Contains(got, w) {
			d.Errorf("%s: %q is not in\n%s", line, w, got)
		}
	}
}

// lacks verifies that the output of a command line does not contain the words.
func (d *shell) lacks(line string, words ...string) {
	d.Helper()
	got := d.ok(line)
	for _, w := range words {
		if strings.Contains(got, w) {
			d.Errorf("%s: %q is in\n%s", line, w, got)
		}
	}
}

// rows verifies rows in the table of "luna OBJECT show NAME". pairs are fields and values.
func (d *shell) rows(show string, pairs ...string) {
	d.Helper()
	got := map[string]string{}
	for _, row := range readTable(d, d.ok(show)) {
		got[row[0]] = row[1]
	}
	for i := 0; i < len(pairs); i += 2 {
		if v, ok := got[pairs[i]]; !ok || v != pairs[i+1] {
			d.Errorf("%s: %s is %q (exists: %v), want %q", show, pairs[i], v, ok, pairs[i+1])
		}
	}
}

// fields verifies the names of all rows, in order.
func (d *shell) fields(show, want string) {
	d.Helper()
	var got []string
	for _, row := range readTable(d, d.ok(show)) {
		got = append(got, row[0])
	}
	if g := strings.Join(got, " "); g != want {
		d.Errorf("%s has rows\n%s, want\n%s", show, g, want)
	}
}

// must fails the test at once if err is not nil.
func (d *shell) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

// path returns the value of an environment variable of the shell.
func (d *shell) path(variable string) string {
	d.Helper()
	return d.ok("printf %s \"$" + variable + "\"")
}
