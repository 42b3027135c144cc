package mesh

import (
	"context"
	"time"

	"github.com/clustervision/luna/consensus"
)

// The timeouts for the state of a head depend on each other, and on the timing of Raft and gossip
// (consensus.Timing). For a safe change, keep every dependent timeout in this file.
const (
	// checkInterval is the time between two self-checks of the process.
	checkInterval = 200 * time.Millisecond
	// pauseTimeout is the longest time between two self-checks of a running process. After a longer time, the
	// process was stopped or got no CPU, and a remote head may have taken over the duties.
	pauseTimeout = 3 * checkInterval

	// contactTimeout is the time without a leader after which a head is cut off. An election is faster: it
	// takes up to 1.2 s.
	contactTimeout = 2 * time.Second
	// confirmInterval is the time between two confirmations of the inventory by the leader.
	confirmInterval = 1500 * time.Millisecond
	// confirmTimeout is the lifetime of a confirmation. At least two attempts fit into the lifetime.
	confirmTimeout = 4 * time.Second
	// catchUpTimeout bounds an attempt to get a confirmation.
	catchUpTimeout = confirmTimeout / 2
	// installDelay is the time after its start for which a head without a confirmation begins no installation. After a power
	// failure, the other heads start within this time. All installers ask for their plan for ten minutes.
	installDelay = 3 * time.Minute
	// settleInterval is the time between two looks at the state by a request that waits for a confirmation.
	settleInterval = 20 * time.Millisecond

	// readTimeout bounds the wait of a read for the newest state. During the wait, a head without a leader
	// notices the state CutOff, and answers from the last inventory.
	readTimeout = contactTimeout + time.Second
	// writeTimeout bounds the wait of a change for a leader.
	writeTimeout = 4 * contactTimeout
	// recordKeyTimeout bounds an attempt to record a new key. A head that catches up can be at an earlier step of a rotation,
	// with a certificate that the leader refuses. The retry at the current step must succeed before waiting changes fail.
	recordKeyTimeout = writeTimeout / 4

	// StatusTimeout bounds a request for the status of a head.
	StatusTimeout = 2 * time.Second
	// headsTimeout bounds a request for the list of heads. The asked head first asks each head for the status.
	headsTimeout = StatusTimeout + 3*time.Second
)

// holderTimeout returns how long the DHCP holder of a network answers without contact to the leader.
// When gossip reports the holder as failed, the leader assigns another holder. The old holder must be
// silent by then, so the timeout ends before gossip can report a failure.
func holderTimeout(t consensus.Timing) time.Duration {
	fastestFailure := t.Probe * time.Duration(1+t.Suspicion) // one probe without an answer, and the suspicion
	return fastestFailure - fastestFailure/15
}

// Sleep waits, and reports whether ctx continues.
func Sleep(ctx context.Context, d time.Duration) bool { return Wait(ctx, nil, d) }

// Wait waits until the channel is closed, but not longer than the timeout, and reports whether ctx continues.
func Wait(ctx context.Context, event <-chan struct{}, timeout time.Duration) bool {
	t := time.NewTimer(timeout)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-event:
	case <-t.C:
	}
	return true
}

// LeaseTime is the lease of an unknown machine. It is short, because most unknown machines become nodes
// and then have an address of their own.
const LeaseTime = 10 * time.Minute
