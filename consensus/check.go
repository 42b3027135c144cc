package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

const (
	// checkProgram is the value of os.Args[0] in the child process.
	checkProgram = "luna-check-raft-log"

	// sealProgram is the value of os.Args[0] in the child process of HasSealedLog.
	sealProgram = "luna-find-raft-seal"

	// checkMaxCPU bounds the CPU time of the check. 100,000 entries take about a second. The time
	// for reading has no limit, because a slow disk is no damage.
	checkMaxCPU = 90 * time.Second

	// checkMaxStack bounds the stack of the child process. Pages with circular references cause an
	// endless recursion in bbolt.
	checkMaxStack = 64 << 20

	// checkMaxHeap bounds the heap of the child process. A page with a wrong length makes bbolt
	// store billions of page numbers. The check of a large log needs less than 50 MB.
	checkMaxHeap = 256 << 20
)

// checks has the function of each child process.
var checks = map[string]func(path string) error{checkProgram: checkFile, sealProgram: findSeal}

// checksInChild is set by CheckChild.
var checksInChild atomic.Bool

// CheckChild checks a raft log in a child process. Programs with a [Peer] must call CheckChild first
// in their main function.
//
// New starts the program again to check the raft log. In the child process, CheckChild checks the log
// and ends the process. Otherwise, CheckChild returns immediately.
//
// The check needs a separate process, because bbolt trusts the page numbers in the file. A damaged
// page can cause a panic in a goroutine of bbolt, a stack overflow or SIGBUS, and Go programs cannot
// recover. Tests without CheckChild check the log in the test process.
func CheckChild() {
	check, isChild := checks[os.Args[0]]
	if !isChild {
		checksInChild.Store(true)
		return
	}
	debug.SetMaxStack(checkMaxStack)
	go limitCheck()
	if err := check(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// limitCheck ends the process when it has used too much memory or CPU time.
func limitCheck() {
	for range time.Tick(20 * time.Millisecond) {
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		if memory.HeapSys > checkMaxHeap {
			fmt.Fprintln(os.Stderr, "a page has a wrong length: the check needs too much memory")
			os.Exit(1)
		}
		var usage syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for wrong arguments
		if time.Duration(usage.Utime.Nano()) > checkMaxCPU {
			fmt.Fprintln(os.Stderr, "pages refer to each other: the check does not end")
			os.Exit(1)
		}
	}
}

// checkStore returns a [DamagedError] if the raft log is damaged.
func checkStore(path string) error { return runCheck(checkProgram, path) }

// HasSealedLog reports whether a directory has a raft log of release e94f7f4, which [New] cannot open. No file is changed.
func HasSealedLog(dir string) bool {
	path := filepath.Join(dir, "raft.db")
	_, err := os.Stat(path)
	return err == nil && runCheck(sealProgram, path) == nil
}

// findSeal returns nil if the raft log has the record "seal". Only release e94f7f4 wrote this record.
func findSeal(path string) error {
	db, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true, Timeout: lockTimeout})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bbolt.Tx) error {
		if conf := tx.Bucket([]byte("conf")); conf == nil || conf.Get([]byte("seal")) == nil {
			return errors.New("the log has no seal")
		}
		return nil
	})
}

// runCheck runs a function of checks, in a child process if possible. An error of the function becomes a [DamagedError].
func runCheck(program, path string) error {
	if !checksInChild.Load() {
		if err := checks[program](path); err != nil {
			return &DamagedError{Path: path, Reason: err.Error()}
		}
		return nil
	}
	var output bytes.Buffer
	child := exec.CommandContext(context.Background(), "/proc/self/exe")
	child.Args = []string{program, path}
	child.Stderr = &output
	err := child.Run()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &exit):
		return fmt.Errorf("starting the check of the raft log %s: %w", path, err)
	}
	reason, _, _ := strings.Cut(output.String(), "\n") // a panic prints its reason first
	if reason == "" {
		reason = "the check ended with: " + exit.String()
	}
	return &DamagedError{Path: path, Reason: reason}
}

// checkFile reads the whole raft log. A locked or unreadable file is not damaged: checkFile returns
// nil, and openStore reports the problem.
func checkFile(path string) error {
	db, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true, Timeout: lockTimeout})
	if errors.Is(err, bolterrors.ErrTimeout) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	err = db.View(func(tx *bbolt.Tx) (first error) {
		// Check does not read free pages, but a later write needs them.
		if file, err := os.Stat(path); err != nil || file.Size() < tx.Size() {
			return errors.Join(err, fmt.Errorf("the file is shorter than its %d bytes of pages", tx.Size()))
		}
		for err := range tx.Check() {
			if first == nil {
				first = err
			}
		}
		return first
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: lockTimeout}})
	if err != nil {
		return err
	}
	return errors.Join(checkEntries(bolt), bolt.Close())
}

// checkEntries verifies the checksums and detects missing entries.
func checkEntries(bolt *raftboltdb.BoltStore) error {
	if _, err := readValues(bolt); err != nil {
		return err
	}
	first, err := bolt.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := bolt.LastIndex()
	if err != nil {
		return err
	}
	for i := first; i <= last; i++ {
		var log raft.Log
		err := bolt.GetLog(i, &log)
		if err == nil {
			err = verifyEntry(i, &log)
		}
		if err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
	}
	return nil
}
