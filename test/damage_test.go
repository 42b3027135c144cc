package test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// damageCase describes a damage to the files of a stopped head.
type damageCase struct {
	name string
	file string // glob pattern relative to the data directory
	do   func(path string) error
	want outcome
}

// outcome is the expected result of the next start.
type outcome int

const (
	either       outcome = iota // the head fails to start, or recovers the complete state
	recovers                    // the head recovers the complete state
	failsToStart                // the extent of the loss is unknown, or recovery from the cluster is unsafe
)

// flipAt changes a bit at a relative position in the file, from 0 to 1.
func flipAt(part float64) func(string) error {
	return func(path string) error {
		b, err := os.ReadFile(path)
		if err != nil || len(b) == 0 {
			return errors.Join(err, errors.New(path+" cannot be flipped"))
		}
		b[min(int(part*float64(len(b))), len(b)-1)] ^= 0x10
		return os.WriteFile(path, b, 0o600)
	}
}

// flipIn changes the first character after the given text.
func flipIn(after string) func(string) error {
	return func(path string) error {
		b, err := os.ReadFile(path)
		i := bytes.Index(b, []byte(after))
		if err != nil || i < 0 {
			return errors.Join(err, fmt.Errorf("%s has no %q", path, after))
		}
		b[i+len(after)] ^= 3 // the result is still a letter or digit
		return os.WriteFile(path, b, 0o600)
	}
}

func cutAt(part float64) func(string) error {
	return func(path string) error {
		st, err := os.Stat(path)
		if err != nil {
			return err
		}
		return os.Truncate(path, int64(part*float64(st.Size())))
	}
}

func writeGarbage(path string) error {
	return os.WriteFile(path, bytes.Repeat([]byte("what is this? "), 1000), 0o600)
}

// damageCases has one damage for each way in which a head recovers or refuses to start. The tests of package consensus damage each
// file of the Raft store in many more ways.
var damageCases = []damageCase{
	{"garbage", "raft/raft.db", writeGarbage, failsToStart},
	{"missing", "raft/applied", os.Remove, either},
	{"missing", "raft", os.RemoveAll, failsToStart},
	{"flipped", "raft/snapshots/*/state.bin", flipAt(0.5), either},
	{"cut", "identity.json", cutAt(0.5), failsToStart},
	{"emptied", "identity.json", cutAt(0), failsToStart},
	{"another key", "identity.json", flipIn("\"gossip_key\": \""), failsToStart},
	{"another certificate", "identity.json", flipIn("BEGIN CERTIFICATE-----\\n"), failsToStart},
	{"another address", "identity.json", flipIn("\"address\": \""), either},
	{"missing", "artifacts", os.RemoveAll, recovers},
	{"cut", "artifacts/*", cutAt(0.5), recovers},
}

// TestDamagedFiles damages the files of a stopped head. At the next start, the head either names
// the damaged file and the remedy, or has the same state as before. The remaining heads continue to
// work.
func TestDamagedFiles(t *testing.T) {
	s := newSite(t, "damage", 3)
	labtest.Context(t, 20*time.Minute)
	first, target := s.Heads[0], s.Heads[2]
	restoredMesh(t, s)
	luna(t, first, "network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16")
	tree := kernelTree(t, s.Lab)
	shell(t, tree, "head -c 1M /dev/urandom >boot/initrd.img-6.1.0; head -c 8M /dev/urandom >incompressible")
	addGroup(t, first, tree)
	luna(t, first, "node", "add", "-g", "compute", "-n", "node[001-200]")
	luna(t, first, "osimage", "pack", "compute", "--copy_boot")
	waitForImage(t, s)

	for _, h := range damageCases {
		t.Run(strings.ReplaceAll(h.file, "/", "-")+" "+h.name, func(t *testing.T) { testDamagedHead(t, s, target, h) })
	}
}

// restoredMesh forms a cluster whose first head has restored a backup. The log does not contain the
// restored state, so every head has a snapshot.
func restoredMesh(t *testing.T, s *site.Site) {
	t.Helper()
	first, backup := s.Heads[0], filepath.Join(s.Lab.Dir(), "luna.backup")
	luna(t, first, "cluster", "init", "--frontend_address", first.Addr.String(), "--path", s.Lab.Dir())
	luna(t, first, "cluster", "backup", backup)
	must(t, first.Agent.Stop(syscall.SIGTERM, 20*time.Second))
	shell(t, first.Dir(), "find . -mindepth 1 -delete")
	must(t, first.Start(t.Context()))
	luna(t, first, "cluster", "restore", backup)
	for _, h := range s.Heads[1:] {
		luna(t, h, "join", first.Addr.String(), "--token", luna(t, first, "head", "invite"))
	}
	waitForMesh(t, s)
}

// waitForImage waits until every head has every version of the osimage.
func waitForImage(t *testing.T, s *site.Site) {
	t.Helper()
	must(t, site.Until(t.Context(), time.Minute, "every head has the image", func() error {
		var o struct {
			Versions []struct {
				ID    string
				Heads []string
			}
		}
		if err := s.Heads[0].JSON(t.Context(), &o, "osimage", "show", "compute"); err != nil {
			return err
		}
		for _, v := range o.Versions {
			if len(v.Heads) < len(s.Heads) {
				return fmt.Errorf("version %s is on the heads %v", v.ID, v.Heads)
			}
		}
		return nil
	}))
}

func testDamagedHead(t *testing.T, s *site.Site, target *site.Head, h damageCase) {
	if !target.Agent.Running() { // the previous test case failed
		rejoin(t, s, target, "")
		waitForMesh(t, s)
		waitForImage(t, s)
	}
	pid := []int{s.Heads[0].Agent.Pid(), s.Heads[1].Agent.Pid()}
	w := startWrites(t, s.Heads[1])
	target.Agent.Kill9()
	found, err := filepath.Glob(filepath.Join(target.Dir(), h.file))
	must(t, err)
	if len(found) == 0 {
		t.Fatalf("%s does not exist", h.file)
	}
	for _, path := range found {
		must(t, h.do(path))
	}
	switch err := startDamaged(t, target); {
	case err != nil:
		checkStartFailure(t, s, target, h, err)
	case h.want == failsToStart:
		t.Error("the head starts with damaged files")
		must(t, target.Agent.Stop(syscall.SIGTERM, 20*time.Second))
		rejoin(t, s, target, "")
	default:
		t.Log("the head starts")
	}
	waitForMesh(t, s)
	must(t, site.Until(t.Context(), time.Minute, "the artifacts are complete", func() error { return wholeArtifacts(target) }))
	waitForImage(t, s)
	w.end(t, h.file+" "+h.name)
	waitForSameInventory(t, s)
	for i, p := range pid {
		checkAgentRunning(t, s.Heads[i], p)
	}
}

var recoveryCommand = regexp.MustCompile(`luna (head (?:replace|remove) \S+(?: --force)?)`)

// checkStartFailure verifies the exit code and the error message of the agent, and recovers the
// head with the command from the message.
func checkStartFailure(t *testing.T, s *site.Site, target *site.Head, h damageCase, err error) {
	t.Helper()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 78 {
		t.Errorf("the agent ended with %v, want exit code 78 to prevent a restart by systemd", err)
	}
	if h.want == recovers {
		t.Error("the head does not start although recovery is possible")
	}
	words := err.Error() // with the last lines of the log
	t.Logf("error message: %s", words[max(0, strings.LastIndex(words, "ERROR")):])
	file, _, _ := strings.Cut(h.file, "/*")
	for _, want := range []string{filepath.Join(target.Dir(), file), "join"} {
		if !strings.Contains(words, want) {
			t.Errorf("the error message does not contain %q", want)
		}
	}
	command := recoveryCommand.FindStringSubmatch(words)
	if command == nil {
		t.Error("the error message contains no recovery command for a different head")
		command = []string{"", ""}
	}
	rejoin(t, s, target, command[1])
}

// rejoin lets a stopped head join again. rejoin runs the given command on a running head to get a
// token, empties the data directory, and joins the cluster.
func rejoin(t *testing.T, s *site.Site, target *site.Head, command string) {
	t.Helper()
	command = strings.Trim(command, "`'\",;:.")
	if command == "" {
		command = "head replace " + target.Name + " --force"
	}
	first, token := s.Heads[0], ""
	// The command fails until the remaining heads detect the failure of the head.
	must(t, site.Until(t.Context(), time.Minute, command, func() (err error) {
		token, err = first.Luna(t.Context(), strings.Fields(command)...)
		return err
	}))
	if !strings.HasPrefix(command, "head replace") {
		token = luna(t, first, "head", "invite")
	}
	shell(t, target.Dir(), "find . -mindepth 1 -delete")
	must(t, target.Start(t.Context()))
	luna(t, target, "join", first.Addr.String(), "--token", token)
}

// TestHeadKilledWhileWritingImage verifies that a head never uses an incomplete image file after
// SIGKILL, neither while building nor while downloading the image.
func TestHeadKilledWhileWritingImage(t *testing.T) {
	s := newMesh(t, "halfwritten", 3)
	h := s.Heads
	luna(t, h[0], "network", "add", "-n", "cluster", "-N", "10.30.0.0", "-P", "16")
	tree := kernelTree(t, s.Lab)
	shell(t, tree, "head -c 1M /dev/urandom >boot/initrd.img-6.1.0")
	addGroup(t, h[0], tree)
	incomplete := 0
	for i := range 6 {
		target := h[i%2] // alternate between the building head and a downloading head
		shell(t, tree, "head -c 96M /dev/urandom >incompressible")
		artifacts := filepath.Join(target.Dir(), "artifacts", "*")
		older, _ := filepath.Glob(artifacts) // the pattern is valid
		packed := make(chan error, 1)
		go func() {
			_, err := h[0].Luna(t.Context(), "osimage", "pack", "compute", "--copy_boot")
			packed <- err
		}()
		pattern := filepath.Join(target.Dir(), "artifacts", "draft-*")
		size := int64(1+i) * 12 << 20 // size of the incomplete file in bytes at the kill
		must(t, site.Until(t.Context(), 2*time.Minute, target.Name+" writes an image", func() error {
			files, _ := filepath.Glob(artifacts) // a fast disk can complete the file between two looks
			for _, f := range files {
				if st, err := os.Stat(f); err == nil && !slices.Contains(older, f) && st.Sys().(*syscall.Stat_t).Blocks*512 >= size {
					return nil
				}
			}
			return fmt.Errorf("%d files", len(files))
		}))
		target.Agent.Kill9()
		err := <-packed
		drafts, _ := filepath.Glob(pattern)
		incomplete += len(drafts)
		t.Logf("%s was killed with %d incomplete files at %d MiB; result of luna osimage pack: %v", target.Name, len(drafts), size>>20, err)
		must(t, wholeArtifacts(target))
		must(t, startDamaged(t, target))
		if left, _ := filepath.Glob(pattern); target == h[0] && len(left) > 0 {
			t.Errorf("incomplete files remain: %v", left)
		}
		waitForMesh(t, s)
	}
	if incomplete == 0 {
		t.Error("no file was incomplete at any kill, so the test is not valid")
	}
	luna(t, h[0], "osimage", "pack", "compute", "--copy_boot")
	waitForImage(t, s)
	for _, head := range h {
		must(t, wholeArtifacts(head))
	}
}
