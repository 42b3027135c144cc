package mesh

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// bytesPerSecond is the lowest speed at which heads apply a command. The timeout of a large command is
// longer.
const bytesPerSecond = 100 << 10

// largeCommand is the size above which a head looks for the result of a command before a second attempt. Further copies
// in the log would add load to heads that are already busy.
const largeCommand = 64 << 10

// Propose commits a command and returns when the local head has applied the command. A person can then read
// the change on the same head. If the disk of the local head fails, Propose returns after the commit and marks
// the answer as stale.
func (r *Replica) Propose(ctx context.Context, by inventory.Asker, c inventory.Command) (inventory.Result, error) {
	if err := r.checkUpgrade(ctx, c); err != nil {
		return inventory.Result{}, err
	}
	format := cmp.Or(r.View().Format(), inventory.PreviousFormat) // a head that is joining must not raise the format
	res, err := r.ProposeFormat(ctx, by, c, format)
	if err == nil && res.Entry != 0 {
		if e, ok := r.View().Entry(res.Entry); ok { // missing if the disk of the local head fails
			audit.LogChange(ctx, r.log, e)
		}
	}
	return res, err
}

// Do commits a command and returns a refusal as an error.
func (r *Replica) Do(ctx context.Context, by inventory.Asker, c inventory.Command) error {
	res, err := r.Propose(ctx, by, c)
	if err == nil {
		err = res.Into(nil)
	}
	return err
}

// Preview returns the result and the changes of a command without a commit.
func (r *Replica) Preview(by inventory.Asker, c inventory.Command) (inventory.Result, []inventory.Change, *inventory.Inventory, error) {
	res, changes, then := r.machine.Preview(inventory.Envelope{At: time.Now().UTC(), Asker: by, Command: c})
	return res, changes, then, nil
}

// ProposeFormat commits a command by the rules of a log format. A newer format than the present format becomes
// the format of the cluster. Before a caller uses a newer format, every head must support the format.
func (r *Replica) ProposeFormat(ctx context.Context, by inventory.Asker, c inventory.Command, format int) (inventory.Result, error) {
	if err := r.View().CheckRequest(c); err != nil {
		return inventory.Result{}, err
	}
	if err := r.monitor.Excluded(); err != nil {
		return inventory.Result{}, inventory.Errorf(inventory.KindRefused, "head", r.name, "%v", err)
	}
	// The state machine applies two commands with the same Request only once.
	request := rand.Text()
	data, err := inventory.Envelope{Version: format, Request: request, At: time.Now().UTC(), Asker: by, Command: c}.Encode()
	if err != nil {
		return inventory.Result{}, err
	}
	ctx, cancel := r.limitChange(ctx, by, writeTimeout+time.Duration(len(data)/bytesPerSecond)*time.Second)
	defer cancel()
	applied, err := r.commit(ctx, isAdmission(c), request, data)
	if err != nil {
		return inventory.Result{}, err
	}
	if remove, _ := c.(inventory.RemoveHead); remove.Name == r.name {
		if applied.Result.Error == nil {
			r.monitor.setRemoved() // the remote heads send no more changes to the local head
		}
		return applied.Result, nil
	}
	if err := r.waitApplied(ctx, applied.Index); errors.Is(err, errDisk) {
		Stale(ctx, fmt.Sprintf("the change is made, but head '%s' does not have it yet: %v", r.name, err))
	} else if err != nil {
		return inventory.Result{}, inventory.Errorf(inventory.KindUnknown, "", "", "the change is made, but this head does not have it yet: %v", err)
	}
	return applied.Result, nil
}

// limitChange returns the context for a change. A change of the local head ends after the timeout. A client has its own
// timeout, so the change of a client ends only if no leader answers for so long.
func (r *Replica) limitChange(ctx context.Context, by inventory.Asker, timeout time.Duration) (context.Context, context.CancelFunc) {
	if by.From == "" {
		return context.WithTimeout(ctx, timeout)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) })
	go func() {
		defer timer.Stop()
		for Sleep(ctx, contactTimeout) {
			attempt, stop := context.WithTimeout(ctx, readTimeout)
			// A new leader answers only after it has applied the earlier entries.
			applying := r.peer.CommitIndex() > r.peer.AppliedIndex() && r.peer.LastContact() < contactTimeout
			if applying || r.HasLeader(attempt) {
				timer.Reset(timeout)
			}
			stop()
		}
	}()
	return ctx, func() { cancel(nil) }
}

// forward sends a command to the leader. forward stops waiting when the head does not lead any more.
func (r *Replica) forward(ctx context.Context, leader *inventory.Head, data []byte) (api.Applied, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for Sleep(ctx, contactTimeout) {
			if now, ok := r.peer.Leader(); ok && now != leader.Name {
				cancel(fmt.Errorf("head '%s' does not lead any more", leader.Name))
			}
		}
	}()
	client := *r.clients.withTimeout(leader, 0)
	client.Term = r.peer.Term()
	return client.Forward(ctx, data)
}

// commit sends a command to the leader until the leader has applied the command, or until an election is
// impossible.
func (r *Replica) commit(ctx context.Context, admits bool, request string, data []byte) (api.Applied, error) {
	unknown := false // an attempt may have succeeded
	for {
		if unknown && len(data) > largeCommand {
			if applied, ok := r.findApplied(ctx, request); ok {
				return applied, nil
			}
		}
		leader := r.peer.LeaderChanged()
		applied, err := r.apply(ctx, admits, data)
		if h, ok := r.leaderOf(err); ok {
			applied, err = r.forward(ctx, h, data)
		}
		if err == nil {
			return applied, nil
		}
		unknown = unknown || errors.Is(err, consensus.ErrOutcomeUnknown) || errors.Is(err, inventory.ErrUnknown)
		if retryable(err) && !r.members.NoLeaderPossible() && Wait(ctx, leader, 100*time.Millisecond) {
			continue
		}
		err = r.Explain(err)
		if unknown && errors.Is(err, inventory.ErrUnavailable) {
			err = inventory.Errorf(inventory.KindUnknown, "", "", "it is unknown whether the change was made, check before you try again: %v", err)
		}
		return api.Applied{}, err
	}
}

// findApplied waits for the newest state, and returns the result if the heads have applied the request.
func (r *Replica) findApplied(ctx context.Context, request string) (api.Applied, bool) {
	for {
		current := r.CatchUp(ctx) == nil
		inv := r.View()
		result, ok := inv.Receipt(request)
		if ok || current || r.peer.DiskError() != nil || r.members.NoLeaderPossible() || !Sleep(ctx, 100*time.Millisecond) {
			return api.Applied{Index: inv.Index, Result: result}, ok
		}
	}
}

// retryable reports whether the same command may succeed in a second attempt.
func retryable(err error) bool {
	return errors.Is(err, consensus.ErrNoLeader) || errors.Is(err, consensus.ErrNotLeader) || errors.Is(err, consensus.ErrOutcomeUnknown) ||
		errors.Is(err, inventory.ErrUnavailable) || errors.Is(err, inventory.ErrUnknown)
}

func isAdmission(c inventory.Command) bool {
	_, ok := c.(inventory.AdmitHead)
	return ok
}

// apply commits a command if the local head leads. admits is true for the admission of a head.
func (r *Replica) apply(ctx context.Context, admits bool, data []byte) (api.Applied, error) {
	if admits && r.BeforeAdmission != nil {
		r.BeforeAdmission(ctx)
	}
	res, index, err := r.peer.Apply(ctx, data)
	if err != nil {
		return api.Applied{}, err
	}
	return api.Applied{Index: index, Result: res.(inventory.Result)}, nil
}

// ApplyOnce commits a command in a single attempt if the local head leads.
func (r *Replica) ApplyOnce(ctx context.Context, c inventory.Command) error {
	data, err := inventory.Envelope{Version: r.View().Format(), At: time.Now().UTC(), By: r.name, Automatic: true, Command: c}.Encode()
	if err == nil {
		_, err = r.apply(ctx, isAdmission(c), data)
	}
	return err
}

// Forwarded applies a command from a remote head. Only the leader accepts the command, and only in the term that the sender names.
// A request can arrive seconds late, when the local head leads again. The sender has then asked the leader in between, and if that
// one has refused the command, no receipt would stop this copy. Heads of the previous release name no term.
func (r *Replica) Forwarded(ctx context.Context, term uint64, data []byte) (api.Applied, error) {
	if term != 0 && term != r.peer.Term() {
		return api.Applied{}, r.Explain(consensus.ErrNotLeader)
	}
	e, err := inventory.Decode(data)
	if err != nil { // heads could not apply such a log entry
		return api.Applied{}, inventory.Errorf(inventory.KindInvalid, "", "", "%v", err)
	}
	applied, err := r.apply(ctx, isAdmission(e.Command), data)
	if err == nil {
		return applied, nil
	}
	if ctx.Err() != nil && !errors.Is(err, consensus.ErrOutcomeUnknown) {
		return api.Applied{}, r.stopping(err)
	}
	return api.Applied{}, r.Explain(err)
}

// Explain turns an error of Raft into an error for administrators.
func (r *Replica) Explain(err error) error {
	var refusal *inventory.Error
	switch {
	case errors.Is(err, consensus.ErrOutcomeUnknown) && !errors.Is(err, consensus.ErrClosed) && r.members.Votes().NoMajority():
		return inventory.Errorf(inventory.KindUnknown, "", "", "no change can be made now: %s. This change may still be made after the repair: check before you try again", r.members.WhyNoChange())
	case errors.Is(err, consensus.ErrOutcomeUnknown) && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)):
		return inventory.Errorf(inventory.KindUnknown, "", "", "timeout: the heads have not finished the change yet, and may still make it: check `luna log` before you try again")
	case errors.Is(err, consensus.ErrOutcomeUnknown):
		return inventory.Errorf(inventory.KindUnknown, "", "", "the leader failed during the change: it is unknown whether the change was made, check before you try again (%v)", err)
	case errors.Is(err, consensus.ErrNoLeader), errors.Is(err, consensus.ErrNotLeader), errors.Is(err, context.DeadlineExceeded),
		errors.Is(err, inventory.ErrUnavailable) && r.members.NoLeaderPossible(): // the former leader does not answer
		return inventory.Errorf(inventory.KindUnavailable, "", "", "no change can be made now: %s", r.members.WhyNoChange())
	case errors.Is(err, consensus.ErrClosed):
		return r.stopping(err)
	case errors.As(err, &refusal):
		return refusal
	}
	return err
}

// stopping returns the error of a stopping head for a command without effect. The sender then asks a different
// head.
func (r *Replica) stopping(err error) error {
	return inventory.Errorf(inventory.KindUnavailable, "head", r.name, "head '%s' is stopping, try another head: %v", r.name, err)
}
