package sandbox

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Names of the second stages. A program recognizes its stage by argument 0.
const (
	chrootStage   = "luna-chroot"
	isolatedStage = "luna-isolated"
)

// messagePipe is the file descriptor for the messages of a second stage: the first of exec.Cmd's ExtraFiles.
const messagePipe = 3

// waitDelay is how long a process may continue after SIGTERM.
const waitDelay = 5 * time.Second

// stageMessage is a message of a second stage to the first: a warning, or the error that ended the stage.
type stageMessage struct {
	Warning, Error string
	Code           int // exit status
}

// runStage runs cmd, which starts this program again, as a second stage and waits for the end. The second stage gets
// job and args as arguments, and sends messages through a pipe. The caller sets the namespaces in cmd.SysProcAttr.
func runStage(cmd *exec.Cmd, name string, job any, args []string, warn func(string)) (failure stageMessage, err error) {
	text, err := json.Marshal(job)
	if err != nil {
		return failure, err
	}
	messages, theirs, err := os.Pipe()
	if err != nil {
		return failure, err
	}
	defer messages.Close()
	cmd.Args = append([]string{name, string(text)}, args...)
	cmd.ExtraFiles = append([]*os.File{theirs}, cmd.ExtraFiles...)
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	cmd.WaitDelay = waitDelay
	// The kernel sends Pdeathsig when the thread ends that started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = Start(cmd)
	theirs.Close()
	if err != nil {
		return failure, fmt.Errorf("start the second stage: %w", err)
	}
	for in := json.NewDecoder(messages); in.Decode(&failure) == nil && failure.Error == ""; {
		warn(failure.Warning)
	}
	return failure, cmd.Wait()
}

// ChrootChild runs the second stage of [Chroot] and [Isolated.Run]. Both start their own program again. The main
// function of a program with Chroot or Isolated must call ChrootChild first, before it reads arguments,
// opens files or starts goroutines. In the second stage ChrootChild does not return. In the first stage
// ChrootChild does nothing.
func ChrootChild() {
	var run func(job []byte, args []string, warn func(string)) (exitCode int, err error)
	switch os.Args[0] {
	case isolatedStage:
		run = runIsolated
	case chrootStage:
		run = runChroot
	default:
		return
	}
	unix.CloseOnExec(messagePipe)
	out := json.NewEncoder(os.NewFile(messagePipe, "messages"))
	send := func(m stageMessage) { _ = out.Encode(m) } // fails only if the first stage has ended
	if len(os.Args) < 3 {
		fmt.Fprintf(os.Stderr, "%s is started by luna only\n", os.Args[0])
		os.Exit(exitFailed)
	}
	code, err := run([]byte(os.Args[1]), os.Args[2:], func(text string) { send(stageMessage{Warning: text}) })
	if err != nil {
		send(stageMessage{Error: err.Error(), Code: code})
	}
	os.Exit(code)
}
