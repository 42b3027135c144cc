package sync

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/test/site"
)

// kernelPrograms keep the state of the kernel in /tmp/k. A program waits while its file "hold" exists, and leaves its PID in "waits".
// Like the system call, the load ignores signals.
var kernelPrograms = map[string]string{
	"kexec": `trap '' HUP TERM
case "$*" in
'-s -l '*) hold load; touch loaded ;;
'-s -u') [ ! -e old-kernel ] && rm -f loaded ;;
'-c -u') rm -f loaded ;;
*-p*) rm -f crash ;;
esac`,
	"systemctl": `if [ "$1" = is-system-running ]; then
	[ ! -e second-signal ] || kill -TERM 0
	[ -e stopping ] && echo stopping || echo running
	exit
fi
hold start
[ ! -e refuse ] || { echo 'Operation inhibited'; exit 1; }
[ -e loaded ] && echo kexec >started || echo firmware >started`,
}

const kernelPreamble = `#!/bin/sh
cd /tmp/k
hold() { [ ! -e hold-$1 ] || echo $$ >waits; while [ -e hold-$1 ]; do sleep 0.02; done; }
`

// restartCase is the end of a session, and the state of the node after it.
type restartCase struct {
	files   string // in /tmp/k at the beginning
	reboot  bool
	signal  syscall.Signal // for the processes of the session, while a program waits
	cancel  bool           // while a program waits
	close   bool           // while a program waits; the node sees the same after kill -9 of luna
	cut     bool           // the node loses its link while a program waits
	fails   bool
	loaded  bool
	started string
}

func TestNoLoadedKernelStays(t *testing.T) {
	c := newCluster(t, 1, 2, false)
	setups, err := c.client().Setups(t.Context(), "*", filesync.NoDrafts)
	c.must(err)
	for i, n := range c.nodes { // bash and dash
		c.must(os.MkdirAll(n.root+"/usr/local/sbin", 0o755))
		for name, text := range kernelPrograms {
			c.must(os.WriteFile(n.root+"/usr/local/sbin/"+name, []byte(kernelPreamble+text+"\n"), 0o755))
		}
		for name, tc := range map[string]restartCase{
			"a start":                    {loaded: true, started: "kexec"},
			"Ctrl-C during the load":     {files: "hold-load", cancel: true, fails: true},
			"a closed connection":        {files: "hold-load", close: true, fails: true},
			"SIGTERM during the load":    {files: "hold-load", signal: syscall.SIGTERM, fails: true},
			"SIGHUP during the load":     {files: "hold-load", signal: syscall.SIGHUP, fails: true},
			"a refused start":            {files: "refuse", fails: true},
			"refused without a listener": {files: "refuse hold-start", close: true},
			"the timeout ends systemctl": {files: "hold-start", signal: syscall.SIGTERM},
			"a second signal":            {files: "hold-start second-signal", signal: syscall.SIGTERM},
			"Ctrl-C during the start":    {files: "hold-start", cancel: true, loaded: true, started: "kexec"},
			"closed during the start":    {files: "hold-start", close: true, loaded: true, started: "kexec"},
			"the shutdown ends all":      {files: "hold-start stopping", signal: syscall.SIGTERM, loaded: true},
			"an error in the shutdown":   {files: "refuse stopping", loaded: true},
			"a reboot":                   {files: "loaded", reboot: true, started: "firmware"},
			"a reboot with kexec_load":   {files: "loaded old-kernel", reboot: true, started: "firmware"},
		} {
			t.Run(n.Name()+" "+name, func(t *testing.T) { tc.run(c.with(t), n, setups.Nodes[i]) })
		}
	}
	t.Run("a silent network", func(t *testing.T) {
		restartCase{files: "hold-load", cut: true, fails: true}.run(c.with(t), c.nodes[1], setups.Nodes[1])
	})
}

func (tc restartCase) run(c *cluster, n *node, setup filesync.NodeSetup) {
	dir := n.root + "/tmp/k/"
	c.must(errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)))
	for name := range strings.FieldsSeq(tc.files + " crash") {
		c.must(os.WriteFile(dir+name, nil, 0o644))
	}
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	s := c.openSession(ctx, setup)
	defer s.Close()
	c.must(s.Run("cut -d' ' -f5 /proc/self/stat >/tmp/k/group"))
	group, err := strconv.Atoi(strings.TrimSpace(read(dir + "group")))
	c.must(err)
	result := make(chan error, 1)
	go func() {
		if tc.reboot {
			result <- s.Reboot()
			return
		}
		result <- s.Kexec("quiet", []byte("kernel"), []byte("token"), []byte("initrd"), true)
	}()
	if strings.Contains(tc.files, "hold") {
		c.await("a program waits", func() bool { return read(dir+"waits") != "" })
		switch {
		case tc.cancel:
			cancel()
		case tc.cut:
			c.run(n.Command(ctx, "ip", "link", "set", "eth0", "down"))
			c.must(os.Remove(dir + "hold-load"))
			c.await("the kernel is loaded", func() bool { return isFile(dir + "loaded") })
			c.await("the kernel is unloaded", func() bool { return !isFile(dir + "loaded") })
			s.Close()
			c.must(syscall.Kill(-group, syscall.SIGKILL)) // the shell would wait for its timeout
		case tc.close:
			s.Close()
			c.await("the connection is closed", func() bool { return len(result) > 0 })
		default:
			c.must(syscall.Kill(-group, tc.signal))
		}
		c.must(errors.Join(os.RemoveAll(dir+"hold-load"), os.RemoveAll(dir+"hold-start")))
	}
	err = <-result
	s.Close()
	c.await("the processes of the session have ended", func() bool { return !hasProcesses(group) })
	c.equal(
		fmt.Sprintf("fails %t, loaded %t, started %q", err != nil, isFile(dir+"loaded"), strings.TrimSpace(read(dir+"started"))),
		fmt.Sprintf("fails %t, loaded %t, started %q", tc.fails, tc.loaded, tc.started))
	if !isFile(dir + "crash") {
		c.Error("the crash kernel was unloaded")
	}
	if isFile(fmt.Sprintf("/proc/%d/root/run/luna-sync/kexec", n.sshd.Pid())) {
		c.Error("the files of the kernel stay in /run")
	}
}

func (c *cluster) openSession(ctx context.Context, n filesync.NodeSetup) (s *filesync.Session) {
	login, err := filesync.NewLogin(ctx, nil, "")
	c.must(err)
	c.Cleanup(func() { login.Close() })
	c.must(c.head.Do(func() error {
		s, err = login.Open(ctx, n, filesync.DefaultPort)
		return err
	}))
	return s
}

func (c *cluster) await(what string, holds func() bool) {
	c.Helper()
	c.must(site.Until(c.Context(), time.Minute, what, func() error {
		if !holds() {
			return errors.New("not yet")
		}
		return nil
	}))
}

func isFile(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// hasProcesses reports whether a process group has other processes than zombies.
func hasProcesses(group int) bool {
	all, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, path := range all {
		_, rest, _ := strings.Cut(read(path), ") ")
		if f := strings.Fields(rest); len(f) > 2 && f[0] != "Z" && f[2] == strconv.Itoa(group) {
			return true
		}
	}
	return false
}
