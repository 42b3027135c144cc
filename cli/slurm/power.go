package slurm

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
)

const (
	// glanceTime limits the first query of a resume, for which all nodes wait. A slower BMC gets further attempts.
	glanceTime = 5 * time.Second
	// graceTime is the time for the shutdown of a node that is on at a resume.
	graceTime = 2 * time.Minute
)

// Head is the part of [api.Client] that power saving needs.
type Head interface {
	States(ctx context.Context, names string) ([]state.NodeState, error)
	Power(ctx context.Context, nodes string, r api.PowerRequest, progress func(api.JobEvent)) error
}

// Saver does the work of the SuspendProgram and the ResumeProgram. The failure of a node does not stop the other nodes.
type Saver struct {
	Head    Head
	Control Control
	Log     func(line string) // must be safe for concurrent use
}

// Suspend shuts the nodes down, and never cuts the power.
func (s Saver) Suspend(ctx context.Context, names []string) error {
	known, skipped, err := s.known(ctx, names)
	if err != nil {
		return err
	}
	off := s.do(ctx, known, api.PowerRequest{Do: "shutdown"})
	return missing(lists.Without(names, skipped), off, "suspended")
}

// Resume starts the nodes. Slurm accepts only a boot that begins after its request, so a node that is on has to restart.
func (s Saver) Resume(ctx context.Context, names []string) error {
	known, skipped, err := s.known(ctx, names)
	if err != nil {
		return err
	}
	off := s.areOff(ctx, known)
	var restarted []string
	var slow sync.WaitGroup
	slow.Go(func() { restarted = s.restart(ctx, lists.Without(known, off)) })
	started := s.do(ctx, off, api.PowerRequest{Do: "on"})
	slow.Wait()
	return missing(lists.Without(names, skipped), slices.Concat(started, restarted), "resumed")
}

// restart switches the nodes off and on, and returns the successful nodes.
func (s Saver) restart(ctx context.Context, names []string) []string {
	awaited := s.awaited(ctx, names)
	off := s.do(ctx, awaited, api.PowerRequest{Do: "shutdown", Timeout: graceTime})
	started := s.do(ctx, off, api.PowerRequest{Do: "on"})

	hanging := s.awaited(ctx, lists.Without(awaited, off))
	cut := s.do(ctx, hanging, api.PowerRequest{Do: "off"})
	rest := lists.Without(names, off) // also the nodes with an unknown state: on is harmless, and the heads record the attempt
	on := s.do(ctx, rest, api.PowerRequest{Do: "on"})
	neverOff := lists.Without(rest, cut)
	return slices.Concat(started, lists.Without(on, neverOff))
}

// awaited returns the nodes with the flag POWERING_UP in Slurm. A node without the flag may run jobs.
func (s Saver) awaited(ctx context.Context, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	nodes, err := s.Control.show(ctx, names...)
	if err != nil {
		s.tell(names, "not restarted: "+err.Error())
		return nil
	}
	awaited := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !nodes[name].is("POWERING_UP") })
	s.tell(lists.Without(names, awaited), "not restarted: Slurm does not wait for a boot")
	return awaited
}

// known returns the names that Luna has, because a head refuses a whole request with an unknown name. It skips nodes in maintenance.
func (s Saver) known(ctx context.Context, names []string) (known, skipped []string, _ error) {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	states, err := s.Head.States(limited, "")
	if err != nil {
		return nil, nil, fmt.Errorf("%s: not switched: %w", hostlist.Compress(names), err)
	}
	var all []string
	for _, state := range states {
		all = append(all, state.Name)
		if state.Maintenance != "" && slices.Contains(names, state.Name) {
			skipped = append(skipped, state.Name)
			s.tell([]string{state.Name}, maintenance.Skipped(state.Maintenance))
		}
	}
	unknown := lists.Without(names, all)
	s.tell(unknown, "Luna has no such node: add the name to SuspendExcNodes in slurm.conf")
	return lists.Without(names, slices.Concat(unknown, skipped)), skipped, nil
}

func (s Saver) areOff(ctx context.Context, names []string) (off []string) {
	s.ask(ctx, names, api.PowerRequest{Do: "status", Timeout: glanceTime}, func(r *api.PowerResult) {
		if r.Power == "off" {
			off = append(off, r.Node)
		}
	})
	return off
}

// do executes and logs an operation, and returns the successful nodes.
func (s Saver) do(ctx context.Context, names []string, request api.PowerRequest) (done []string) {
	s.ask(ctx, names, request, func(r *api.PowerResult) {
		if r.Error != "" {
			s.tell([]string{r.Node}, request.Do+" failed: "+r.Error)
			return
		}
		done = append(done, r.Node)
	})
	slices.Sort(done)
	s.tell(done, request.Do)
	return done
}

func (s Saver) ask(ctx context.Context, names []string, request api.PowerRequest, result func(*api.PowerResult)) {
	if len(names) == 0 {
		return
	}
	err := s.Head.Power(ctx, hostlist.Compress(names), request, func(e api.JobEvent) {
		if e.Power != nil {
			result(e.Power)
		}
	})
	if err != nil {
		s.tell(names, request.Do+" failed: "+err.Error())
	}
}

func (s Saver) tell(names []string, text string) {
	if len(names) > 0 {
		s.Log(hostlist.Compress(names) + ": " + terminal.SingleLine(text))
	}
}

// missing returns an error unless all names are done.
func missing(names, done []string, participle string) error {
	if failed := lists.Without(names, done); len(failed) > 0 {
		slices.Sort(failed)
		return fmt.Errorf("not %s: %s", participle, hostlist.Compress(failed))
	}
	return nil
}
