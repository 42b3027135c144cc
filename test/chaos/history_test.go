package chaos

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// verb is the kind of a request about a node.
type verb string

// The verbs. Every comment value is written only once in a run, so a read identifies the write.
const (
	read    verb = "read"
	add     verb = "add"
	remove  verb = "delete"
	comment verb = "comment"
)

// call is a request of a client.
type call struct {
	verb  verb
	node  string
	value string // of comment
	head  string // receiver of the request
}

// state is the state of a node. The zero value means: the node does not exist.
type state struct {
	exists  bool
	comment string
}

func (s state) String() string {
	if !s.exists {
		return "no node"
	}
	return fmt.Sprintf("node %q", s.comment)
}

// status is the result of a call from the point of view of the client.
type status string

const (
	done        status = "done"
	refused     status = "refused"     // the node does not exist, or exists already
	unknown     status = "unknown"     // the change may take effect now, later or never
	unavailable status = "unavailable" // the head rejected the write, or a read has no answer
	unreachable status = "unreachable" // no connection to the head
	stale       status = "stale"       // the answer to a read has the Luna-Stale header
)

// outcome is the status of a call and, after a successful read, the state of the node.
type outcome struct {
	status status
	seen   state
}

// step is the model of a node. step reports whether a call can have the given outcome in the state
// now, and returns the next state. A call with unknown status changes the node if possible. A
// change without effect is equivalent to a change after every read.
func step(now state, c call, o outcome) (bool, state) {
	then, can := now, now.exists
	switch c.verb {
	case read:
		return o.seen == now, now
	case add:
		then, can = state{exists: true}, !now.exists
	case remove:
		then = state{}
	case comment:
		then.comment = c.value
	}
	switch {
	case o.status == refused:
		return !can, now
	case can:
		return true, then
	}
	return o.status == unknown, now
}

// model returns the porcupine model of a node, based on step.
func model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(now, in, out any) (bool, any) {
			ok, then := step(now.(state), in.(call), out.(outcome))
			return ok, then
		},
		DescribeOperation: func(in, out any) string {
			c, o := in.(call), out.(outcome)
			if c.verb == read {
				return fmt.Sprintf("%s: read: %s", c.head, o.seen)
			}
			return fmt.Sprintf("%s: %s %s: %s", c.head, c.verb, c.value, o.status)
		},
		DescribeState: func(s any) string { return s.(state).String() },
	}
}

// history records the calls of every client in a run. The methods are safe for concurrent use.
type history struct {
	start time.Time

	mu     sync.Mutex
	calls  map[string][]porcupine.Operation // by node
	denied map[string]call                  // by comment value: writes rejected by a head
	faults []porcupine.Annotation
	count  map[string]int // number of calls per verb and status, and of faults per kind
}

func newHistory() *history {
	return &history{start: time.Now(), calls: map[string][]porcupine.Operation{}, denied: map[string]call{}, count: map[string]int{}}
}

// now returns the monotonic time since the start of the run, in nanoseconds.
func (h *history) now() int64 { return int64(time.Since(h.start)) }

// sufficient returns an error while the history has too few calls or faults for a result.
func (h *history) sufficient() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if faults, reads, writes := len(h.faults), h.count["read done"], h.count["comment done"]; faults < 3 || reads < 200 || writes < 50 {
		return fmt.Errorf("%d of 3 faults, %d of 200 reads, %d of 50 changes", faults, reads, writes)
	}
	return nil
}

// record adds a call with the start time began and the current time as end. Calls without
// information about the state are only counted.
func (h *history) record(client int, began int64, c call, o outcome) {
	ended := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count[fmt.Sprintf("%s %s", c.verb, o.status)]++
	switch {
	case o.status == unavailable && c.verb == comment:
		h.denied[c.value] = c
		return
	case o.status == unavailable, o.status == unreachable, o.status == stale:
		return
	}
	h.calls[c.node] = append(h.calls[c.node], porcupine.Operation{ClientId: client, Input: c, Call: began, Output: o, Return: ended})
}

// fault adds a fault with the start time began and the current time as end.
func (h *history) fault(kind, what string, began int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count[kind]++
	h.faults = append(h.faults, porcupine.Annotation{Tag: "faults", Start: began, End: h.now(), Description: what})
}

// summary returns the counts in a single line.
func (h *history) summary() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var parts []string
	for what, n := range h.count {
		parts = append(parts, fmt.Sprintf("%s %d", what, n))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// total returns the number of calls in the history.
func (h *history) total() (n int) {
	for _, of := range h.calls {
		n += len(of)
	}
	return n
}

// searchTimeout limits the search of porcupine in the history of a node. The search usually takes
// some milliseconds, but the worst case is exponential.
const searchTimeout = 2 * time.Minute

// verdict describes a history without a valid order.
type verdict struct {
	node     string
	result   porcupine.CheckResult
	info     porcupine.LinearizationInfo
	unplaced []string // calls outside the longest valid order
	writes   bool     // the writes and the final state are linearizable, only reads are wrong
}

// check checks the history of every node separately. A history of several objects is linearizable
// if the history of each object is linearizable (Herlihy and Wing, 1990, theorem 1).
func (h *history) check() (wrong []verdict) {
	end := h.now()
	m := model()
	for node, calls := range h.calls {
		ops := slices.Clone(calls)
		for i, op := range ops {
			if op.Output.(outcome).status == unknown {
				ops[i].Return = end // the change can still take effect until the end of the run
				ops[i].ClientId += lateClients
			}
		}
		if porcupine.CheckOperationsTimeout(m, ops, searchTimeout) == porcupine.Ok {
			continue
		}
		v := verdict{node: node}
		v.result, v.info = porcupine.CheckOperationsVerbose(m, ops, searchTimeout)
		v.unplaced = unplacedCalls(m, ops, v.info)
		ops = slices.DeleteFunc(ops, func(op porcupine.Operation) bool { return op.Input.(call).verb == read && op.ClientId != lastClient })
		v.writes = porcupine.CheckOperationsTimeout(m, ops, searchTimeout) == porcupine.Ok
		v.info.AddAnnotations(h.faults)
		wrong = append(wrong, v)
	}
	slices.SortFunc(wrong, func(a, b verdict) int { return strings.Compare(a.node, b.node) })
	return wrong
}

const (
	lastClient  = 0   // client of the final reads, after the run
	lateClients = 100 // offset for the client ID of calls with unknown status, for the diagram
)

// unplacedCalls returns up to five calls outside the longest valid order, sorted by time. The first
// call usually shows the error.
func unplacedCalls(m porcupine.Model, ops []porcupine.Operation, info porcupine.LinearizationInfo) (unplaced []string) {
	var longest []porcupine.Operation
	for _, orders := range info.PartialLinearizationsOperations() {
		for _, order := range orders {
			if len(order) > len(longest) {
				longest = order
			}
		}
	}
	slices.SortFunc(ops, func(a, b porcupine.Operation) int { return int(a.Call - b.Call) })
	for _, op := range ops {
		in := slices.ContainsFunc(longest, func(o porcupine.Operation) bool { return o.ClientId == op.ClientId && o.Call == op.Call })
		if !in && op.Output.(outcome).status != unknown {
			unplaced = append(unplaced, fmt.Sprintf("%s, %s to %s", m.DescribeOperation(op.Input, op.Output),
				time.Duration(op.Call).Round(time.Microsecond), time.Duration(op.Return).Round(time.Microsecond)))
		}
	}
	return unplaced[:min(len(unplaced), 5)]
}

// mustBeLinearizable fails the test and writes a diagram if the history is not linearizable.
func (h *history) mustBeLinearizable(t *testing.T) {
	t.Helper()
	h.checkRejectedWrites(t)
	wrong := h.check()
	for i, v := range wrong {
		if i == 3 {
			bad := slices.DeleteFunc(slices.Clone(wrong[i:]), func(v verdict) bool { return v.writes })
			t.Errorf("%d more nodes are not linearizable; for %d nodes, the writes alone are not linearizable either", len(wrong)-i, len(bad))
			break
		}
		file, err := os.CreateTemp("", "luna-history-*.html") //nolint:usetesting // the file must remain after the test
		if err != nil {
			t.Fatal(err)
		}
		if err := porcupine.Visualize(model(), v.info, file); err != nil {
			t.Error(err)
		}
		if err := file.Close(); err != nil {
			t.Error(err)
		}
		t.Errorf("the history of node %s is not linearizable (%s; writes alone linearizable: %t); first calls outside the valid order:\n  %s\nsee the diagram in %s",
			v.node, v.result, v.writes, strings.Join(v.unplaced, "\n  "), file.Name())
	}
}

// checkRejectedWrites fails the test if a read returns the value of a rejected write.
func (h *history) checkRejectedWrites(t *testing.T) {
	t.Helper()
	reported := map[string]bool{}
	for node, calls := range h.calls {
		for _, op := range calls {
			value := op.Output.(outcome).seen.comment
			if c, was := h.denied[value]; was && !reported[value] {
				reported[value] = true
				t.Errorf("%s rejected the comment %q of node %s (503), but a read at %s from %s returns the comment",
					c.head, value, node, time.Duration(op.Return).Round(time.Millisecond), op.Input.(call).head)
			}
		}
	}
}
