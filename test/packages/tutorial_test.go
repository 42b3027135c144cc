package packages

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/transcript"
	"github.com/clustervision/luna/test/lab/labtest"
)

const tutorialPage = source + "/docs/tutorial.md"

// TestTutorial runs the tutorial in a minimal Debian 12 without systemd and KVM, once for each way of installation.
func TestTutorial(t *testing.T) {
	dist := soakPackages(t)
	sections, update := []string{"5. Describe the cluster", "6. Boot the node", "7. Log in"}, "8. Update the node"
	var withExamples []string
	for _, e := range transcript.Read(t, tutorialPage).Examples() {
		withExamples = append(withExamples, e.Section)
	}
	if have, want := slices.Compact(withExamples), append(sections, update); !slices.Equal(have, want) {
		t.Fatalf("the sections %q have examples, want %q", have, want)
	}
	debian := filepath.Join(t.TempDir(), "debian")
	shell(t, `mmdebstrap --quiet --variant=minbase bookworm "$1" ${LUNA_LAB_MIRROR:-}
		cp -r "$2" "$1/root/packages"
		git clone --quiet --depth 1 "file://$(realpath "$3")" "$1/root/source"`, debian, dist, source)
	install := labtest.CodeBlocks(t, tutorialPage, "1. Install Luna", 2)
	for i, way := range []string{"packages", "source"} {
		t.Run(way, func(t *testing.T) {
			section := func(heading string, blocks int) string {
				return strings.Join(labtest.CodeBlocks(t, tutorialPage, heading, blocks), "")
			}
			c := startPlainContainer(t, debian)
			c.download("cd /root/" + way + "\n" + install[i])
			c.download(section("2. Build the operating system of the node", 1))
			c.run(section("3. Connect the network", 1))
			c.run(section("4. Start the agent", 1))
			page := transcript.Read(t, tutorialPage)
			c.follow(page, sections...)
			if way == "packages" { // the update takes three more boots, and does not depend on the way
				c.follow(page, update)
			}
			c.run(section("9. Remove the virtual node", 1))
		})
	}
}

// plainInit is process 1 of a container. As with Docker, the root is an overlay, and /var/lib/luna is a volume.
// The container shares Go and its caches with the test, and ends when stdin closes.
const plainInit = `
cd "$2"
mkdir changes work root volume
mount -t overlay -o "lowerdir=$1,upperdir=changes,workdir=work" tutorial root
share() { mkdir -p "root$2"; mount --bind "$1" "root$2"; }
share volume /var/lib/luna
share "$3" /usr/local/go
share "$4" /root/go/pkg/mod
share "$5" /root/.cache/go-build
install -D /dev/null root/etc/luna/keep-limits # the installation runs in the network of the machine
mount -t proc proc root/proc
mount -t sysfs -o ro sysfs root/sys
mount -t devpts devpts root/dev/pts
mkdir root/dev/net
mknod root/dev/net/tun c 10 200
ip link set lo up
hostname h1
cd root
pivot_root . mnt
umount -l /mnt
echo ready
read -r end || true
`

// plainContainer is a container without systemd.
type plainContainer struct {
	t   *testing.T
	pid string // process 1, as seen from outside
}

func startPlainContainer(t *testing.T, tree string) plainContainer {
	t.Helper()
	args := []string{"--mount", "--net", "--uts", "--ipc", "--pid", "--kill-child", "bash", "-euc", plainInit, "bash", tree, t.TempDir()}
	goDirectories := strings.Split(shell(t, "go env GOROOT GOMODCACHE GOCACHE"), "\n")
	cmd := exec.CommandContext(t.Context(), "unshare", append(args, goDirectories...)...)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	must(t, err)
	cmd.Cancel = stdin.Close
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the error is the end of the context
	if !bufio.NewScanner(stdout).Scan() {
		t.Fatal("the container did not start")
	}
	child := read(t, fmt.Sprintf("/proc/%d/task/%[1]d/children", cmd.Process.Pid))
	return plainContainer{t, strings.TrimSpace(child)}
}

// download runs a script in the network of the test, because the network of the container reaches no mirror.
func (c plainContainer) download(script string) {
	c.t.Helper()
	c.enter(script, "env", "http_proxy="+os.Getenv("http_proxy"))
}

const showLogs = "trap 'tail -n 30 /var/log/luna.log /var/log/node001.log' ERR\n"

// run runs a script in the private network of the container.
func (c plainContainer) run(script string) {
	c.t.Helper()
	c.t.Logf("%s\n%s", script, c.enter(showLogs+script, "--net"))
}

// packageVersion is the version of a Debian package, which changes with the mirror.
var packageVersion = regexp.MustCompile(`\b\d+(\.\d+)+-\d[\w.+~]*(\s|$)`)

// follow runs the examples of some sections, and compares their output with the page. Their other blocks need the mirror.
func (c plainContainer) follow(page *transcript.Page, sections ...string) {
	c.t.Helper()
	for _, b := range page.Blocks {
		if !slices.Contains(sections, b.Section) {
			continue
		}
		if len(b.Examples) == 0 {
			c.download(b.Code)
		}
		for _, e := range b.Examples {
			out, err := transcript.OnTerminal(c.command(showLogs+e.Script(), "--net"))
			if err != nil {
				c.t.Fatalf("%s\n%v:\n%s", e.Command, err, out)
			}
			e.Check(c.t, out, packageVersion)
		}
	}
}

func (c plainContainer) command(script string, options ...string) *exec.Cmd {
	args := append([]string{"--target", c.pid, "--mount", "--uts", "--ipc", "--pid"}, options...)
	cmd := exec.CommandContext(labtest.Context(c.t, 30*time.Minute), "nsenter", append(args, "bash", "-ec", script)...)
	cmd.Env = []string{"HOME=/root", "PATH=/usr/local/go/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

func (c plainContainer) enter(script string, options ...string) string {
	c.t.Helper()
	out, err := c.command(script, options...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s\n%v:\n%s", script, err, out)
	}
	return string(out)
}
