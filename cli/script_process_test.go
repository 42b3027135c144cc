package cli

import (
	"context"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/cobra"
)

// The scripts run luna more than a thousand times, and the start of a process costs several times as much as the command.

// oneAtATime runs no script beside another test, because each command takes over the directory and the environment of the process.
type oneAtATime struct{ *testing.T }

func (oneAtATime) Parallel() {}

func (oneAtATime) Verbose() bool { return testing.Verbose() }

func (t oneAtATime) Run(name string, script func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { script(oneAtATime{t}) })
}

// withLuna puts luna beside lpower before the tests run. If testscript.Main knew the name, it would start a process for each command.
type withLuna struct{ *testing.M }

func (m withLuna) Run() int {
	lpower, err := exec.LookPath("lpower")
	if err == nil {
		err = os.Symlink(lpower, filepath.Join(filepath.Dir(lpower), "luna"))
	}
	if err != nil {
		log.Print(err)
		return 1
	}
	return m.M.Run()
}

// runInScript runs a command line with a fixed version, and with a quick encryption. TestWorkFactor has the real one.
func runInScript(ctx context.Context, root *cobra.Command, args []string) int {
	usual := newBackupWorkFactor
	defer func() { newBackupWorkFactor = usual }()
	newBackupWorkFactor = 1
	root.Version = "1.2.3"
	return Run(ctx, root, args)
}

// lunaInProcess runs luna with the directory, the environment and the input of a script, and returns the exit code.
func lunaInProcess(ts *testscript.TestScript, args []string) int {
	// testscript gives its environment and its input only to programs.
	envFile := ts.Getenv("WORK") + ".environment"
	if err := ts.Exec("/bin/sh", "-c", `[ ! -t 0 ] && /usr/bin/env -0 >"$0" && exec /bin/cat`, envFile); err != nil {
		ts.Fatalf("%v: after ttyin, write exec luna", err)
	}
	root := Root()
	root.SetIn(strings.NewReader(ts.ReadFile("stdout")))
	root.SetOut(ts.Stdout())
	root.SetErr(ts.Stderr())

	defer setEnvironment(ts, os.Environ())
	setEnvironment(ts, strings.Split(strings.TrimSuffix(ts.ReadFile(envFile), "\x00"), "\x00"))
	ts.Check(os.Remove(envFile))
	dir, err := os.Getwd()
	ts.Check(err)
	defer func() { ts.Check(os.Chdir(dir)) }()
	ts.Check(os.Chdir(ts.MkAbs(".")))
	return runInScript(context.Background(), root, args)
}

// setEnvironment replaces the environment of the process.
func setEnvironment(ts *testscript.TestScript, variables []string) {
	os.Clearenv()
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		ts.Check(os.Setenv(name, value))
	}
}
