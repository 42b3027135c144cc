package cli

import (
	"context"
	"errors"
	"flag"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/cobra"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

var update = flag.Bool("update", false, "write the goldens of testdata/script anew")

func TestMain(m *testing.M) {
	sandbox.ChrootChild() // lchroot starts the test binary again
	time.Local = time.UTC
	program := func(root func() *cobra.Command) func() {
		return func() {
			ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
			code := runInScript(ctx, root(), os.Args[1:])
			stop()
			os.Exit(code)
		}
	}
	if filepath.Base(os.Args[0]) == "luna" {
		program(func() *cobra.Command { return Root() })()
	}
	testscript.Main(withLuna{m}, map[string]func(){"lpower": program(Power), "lchroot": program(Chroot)})
}

// TestScripts runs the command lines of testdata/script. luna runs in the process of the test, except
// after exec and terminal. Each script has a separate head. The scripts can use these commands in addition to the commands of testscript:
//
//	exits CODE luna ...     run a command and verify the exit code; after ttyin, write exec luna
//	terminal CODE luna ...  like exits, but on a terminal; stdout has the output of the terminal
//	head two                add a second head, h2
//	head holds              h2 gets the version at the second request for the heads
//	head drops              h2 loses the version
//	head status NODE        the node reports a download
//	head up NODE            the node answers pings
//	head duty NET           h1 answers DHCP on the network
//	head failing            the next pack fails
//	head behind N           h2 is N entries behind, and applies an entry at each request
//	head dead               h2 has failed
//	head stale REASON       the data of h1 may be stale; '' means up to date
//	head address PREFIX     h1 gets an additional address
func TestScripts(t *testing.T) {
	type key struct{}
	testscript.RunT(oneAtATime{t}, testscript.Params{
		Dir:           "testdata/script",
		UpdateScripts: *update,
		Setup: func(env *testscript.Env) error {
			h := newTestHead(env.T().(testing.TB))
			env.Values[key{}] = h
			env.Setenv("LUNA_SERVER", "unix://"+h.serve(env.T().(testing.TB)))
			env.Setenv("HOME", env.WorkDir+"/home")
			env.Setenv("TZ", "UTC")
			env.Setenv("LATIN1", "\xe9")
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"luna": func(ts *testscript.TestScript, mustFail bool, args []string) {
				if code := lunaInProcess(ts, args); (code != 0) != mustFail {
					ts.Fatalf("unexpected exit code %d", code)
				}
			},
			"exits": func(ts *testscript.TestScript, _ bool, args []string) { exits(ts, args[0], args[1], args[2:]...) },
			"terminal": func(ts *testscript.TestScript, _ bool, args []string) {
				line := "'" + strings.Join(args[1:], "' '") + "'"
				exits(ts, args[0], "bash", "-c", `set -o pipefail; script -q -e -c "$1" /dev/null </dev/null | tr -d '\r'`, "terminal", line)
			},
			"head": func(ts *testscript.TestScript, _ bool, args []string) {
				ts.Check(ts.Value(key{}).(*testHead).arrange(args...))
			},
		},
	})
}

// exits runs a program and verifies the exit code.
func exits(ts *testscript.TestScript, want, program string, args ...string) {
	code := 0
	inProcess := program == "luna"
	if program == "exec" {
		program, args = args[0], args[1:]
	}
	if inProcess {
		code = lunaInProcess(ts, args)
	} else if exit, ok := errors.AsType[*exec.ExitError](ts.Exec(program, args...)); ok {
		code = exit.ExitCode()
	}
	if strconv.Itoa(code) != want {
		ts.Fatalf("exit code %d, want %s", code, want)
	}
}

func (h *testHead) arrange(args ...string) error {
	switch args[0] {
	case "two":
		return h.secondHead()
	case "holds":
		h.mu.Lock()
		defer h.mu.Unlock()
		h.asked, h.after = 0, []inventory.Command{inventory.RecordHolder{Version: "0123456789abcdef", Head: "h2", Held: true}}
		return nil
	case "drops":
		return h.propose(inventory.RecordHolder{Version: "0123456789abcdef", Head: "h2"})
	case "status":
		return h.propose(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{
			Name:  args[1],
			Stage: "install.download", Time: time.Now().Add(-70 * time.Second), Head: "h1",
		}}})
	case "up":
		return h.propose(inventory.RecordStatus{Statuses: []inventory.NodeStatus{
			{Name: args[1], Stage: plan.StageSuccess, Time: time.Now(), Head: "h1"},
			{Name: args[1], Up: true, UpSince: time.Now()},
		}})
	case "hardware": // NODE, and the slots with a DIMM
		n, _ := h.View().Node(args[1])
		dimms := plan.HardwarePart{Count: len(args[2:]), Name: "DDR5", Size: 32 << 30, Places: args[2:]}
		report := plan.Hardware{Arch: "amd64", BIOS: "2.4", MemoryMiB: 32000 * int64(dimms.Count), DIMMs: []plan.HardwarePart{dimms}}
		return h.propose(inventory.RecordStatus{Hardware: []inventory.HardwareRecord{{Node: n.ID, MAC: n.MAC, Hardware: report}}})
	case "duty":
		return h.propose(inventory.AssignDuties{DHCP: map[string]string{args[1]: "h1"}})
	case "behind":
		h.mu.Lock()
		defer h.mu.Unlock()
		n, err := strconv.ParseUint(args[1], 10, 64)
		h.behind = n
		return err
	case "address":
		inv := h.View()
		h1, _ := inv.Head("h1")
		p, err := netip.ParsePrefix(args[1])
		if err != nil {
			return err
		}
		return h.propose(inventory.UpdateHead{Name: "h1", Address: h1.Address, Addresses: append(slices.Clone(h1.Addresses), p), Version: "test"})
	case "stale":
		h.mu.Lock()
		defer h.mu.Unlock()
		h.stale = args[1]
		return nil
	case "dead":
		h.mu.Lock()
		defer h.mu.Unlock()
		h.dead = true
		return nil
	case "silent", "answers":
		h.mu.Lock()
		defer h.mu.Unlock()
		h.silent = args[0] == "silent"
		return nil
	case "failing":
		h.mu.Lock()
		defer h.mu.Unlock()
		h.failing = inventory.Errorf(inventory.KindInternal, "osimage", "compute", "dracut failed: install package dracut in the image")
		return nil
	}
	return errors.New("unknown: head " + args[0])
}
