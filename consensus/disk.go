package consensus

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"github.com/clustervision/luna/internal/sleep"
)

const (
	// repairInterval is the interval between attempts to repair the store after a failed
	// write.
	repairInterval = 200 * time.Millisecond

	// writeTimeout bounds a write. Then the disk counts as failed, because a leader with a hanging
	// disk stops the writes of the whole cluster.
	writeTimeout = 1500 * time.Millisecond

	// timePerByte extends writeTimeout for large entries, by a second for each megabyte.
	timePerByte = time.Microsecond
)

var (
	// errNotStored is returned for a failed write.
	errNotStored = errors.New("the entry was not written to the raft log")

	errWriteTimeout = errors.New("the disk does not answer")
)

// disk records whether the local head can write its raft log.
//
// raft alone cannot handle a full, read-only or broken disk: raft panics if the term cannot be
// written, and a leader steps down after a failed write but wins the next election. Therefore the
// local head does the following after the first failed write:
//
//   - hands over leadership (see handOver);
//   - sends no heartbeats and asks for no votes (see transport);
//   - refuses further writes, including votes and entries of the leader;
//   - keeps its state in memory, answers reads and follows the leader;
//   - repairs the store (see store.repair) and retries until a repair succeeds.
type disk struct {
	path     string
	log      *slog.Logger
	repair   func() error // repairs the store and sets failed
	handOver func()       // called after the first failed write, and when a write takes too long

	ctx    context.Context // ends with close
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu      sync.Mutex
	failed  error     // the error of the last write or repair; nil after success
	due     time.Time // the end of the timeout of the current write; zero if there is no write
	status  error     // what DiskError returns
	changed signal
}

func newDisk(path string, log *slog.Logger) *disk {
	d := &disk{path: path, log: log, handOver: func() {}}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d
}

// DiskError returns why the local head cannot write its raft log, or nil. As long as there is an
// error, the local head is neither leader nor voter. The error disappears when the disk can be
// written again.
func (d *disk) DiskError() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.status
}

// DiskChanged returns a channel that is closed when the result of DiskError changes. Get the
// channel before calling DiskError, or a change between the calls is missed.
func (d *disk) DiskChanged() <-chan struct{} { return d.changed.wait() }

// write runs a write of size bytes to the raft log. After a failed write, write returns an error immediately until
// the store is repaired.
func (d *disk) write(size int, do func() error) error {
	d.mu.Lock()
	err := d.failed
	d.mu.Unlock()
	if err == nil {
		timeout := writeTimeout + time.Duration(size)*timePerByte
		d.update(func() { d.due = time.Now().Add(timeout) })
		timer := time.AfterFunc(timeout, func() { d.update(func() {}) })
		err = do()
		timer.Stop()
		if err != nil {
			d.fail(err)
		} else {
			d.update(func() { d.due = time.Time{} })
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNotStored, err)
	}
	return nil
}

// fail refuses further writes and starts to repair the store.
func (d *disk) fail(err error) {
	d.update(func() {
		d.due, d.failed = time.Time{}, err
		if d.ctx.Err() == nil {
			d.tasks.Go(d.keepRepairing)
		}
	})
}

// update changes fields and then computes the status again.
func (d *disk) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
	err := d.failed
	if pathError, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathError.Err // the message below contains the path
	}
	if err == nil && !d.due.IsZero() && time.Since(d.due) >= 0 {
		err = errWriteTimeout
	}
	before := d.status
	d.status = nil
	if err != nil {
		d.status = fmt.Errorf("the raft log %s cannot be written: %w", d.path, err)
	}
	switch {
	case (before == nil) == (err == nil):
		return
	case err == nil:
		d.log.Info("raft log can be written again", "path", d.path)
	default:
		d.log.Warn("raft log cannot be written: this head is neither leader nor voter", "path", d.path, "err", err)
		if d.ctx.Err() == nil {
			d.tasks.Go(d.handOver)
		}
	}
	d.changed.fire()
}

// keepRepairing returns when the store is repaired.
func (d *disk) keepRepairing() {
	for sleep.For(d.ctx, repairInterval) == nil {
		if d.repair() == nil {
			return
		}
	}
}

func (d *disk) close() {
	d.mu.Lock()
	d.cancel()
	d.mu.Unlock()
	d.tasks.Wait()
}
