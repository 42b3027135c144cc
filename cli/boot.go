package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
)

const (
	bootLimit   = time.Hour        // timeout of luna boot without --timeout
	bootLogTime = 10 * time.Second // between two lines without a terminal
	// headTime is the longest time without an answer of a head.
	headTime = time.Minute
)

func bootCommand(a *app) *cobra.Command {
	var since time.Duration
	c := &cobra.Command{
		Use:   "boot [NAME]",
		Short: "Show the progress of booting nodes, and wait until they are up",
		Long: `Show the progress of the nodes in NAME until all of them are up or have failed. Without
NAME, show all nodes that boot or have booted, and ignore the remaining nodes.

A node is up when its operating system answers pings. A node has failed when a stage of
the boot failed, when the node sends no reports for longer than the timeout of the stage,
or when the node boots again and again.

Use --since after lpower. Otherwise, a node that has not yet begun its new boot still
counts as up.

On a terminal, the output is replaced every second. These keys change the view:
  f  show only the failed and slow nodes, or everything again
  s  show the slowest racks first, or sort the racks by name again
  q  quit

Without a terminal, the command prints the stages every ten seconds, and the failed nodes at
the end. The command ends after one hour, or after the time in --timeout.

Exit status: 0 all nodes are up, 1 a node is not up, 2 wrong usage or no answer of a
head, 255 a node does not exist.
`,
		Annotations: selectingNodes(),
		Example: `  luna boot
  luna boot node[001-100] --since 1m --timeout 30m`,
		Args: cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			limit := bootLimit
			if s.given("timeout") {
				limit = a.timeout
			}
			return watchBoots(ctx, s, since, limit)
		}),
	}
	c.Flags().DurationVar(&since, "since", 0, "ignore boots that began earlier, for example 1m")
	return c
}

// watchBoots shows the boots that began within the time since, until all boots have ended.
func watchBoots(ctx context.Context, s *session, since, limit time.Duration) error {
	begin := time.Now()
	nodes, err := listNodes(ctx, s, "")
	if err != nil {
		return noAnswer(ctx, err)
	}
	nodes = withoutMaintenance(s, nodes)
	images, err := s.OSImages(ctx)
	if err != nil {
		return noAnswer(ctx, err)
	}
	v := view.NewBoots(nodes, images, s.name != "", begin, since)
	live := terminal.NewRedraw(s.stdout())
	interactive, logged, answered := terminal.Is(s.stdout()), time.Time{}, time.Now()
	if interactive {
		var restore func()
		v.Keys, restore = terminal.ReadKeys(s.cmd.InOrStdin())
		defer restore()
	}
	ended, err := await(ctx, limit, time.Second, func(ctx context.Context) (bool, error) {
		states, err := s.States(ctx, s.name)
		now := time.Now()
		if err != nil && now.Sub(answered) > headTime {
			return false, err
		} else if err != nil {
			return false, nil // the next request can reach a different head
		}
		answered = now
		states, _ = maintenance.LeaveOut(s.name, states, func(n state.NodeState) (name, reason string) { return n.Name, n.Maintenance })
		done := v.Update(states, now)
		if interactive {
			done = done || v.Interact(ctx, func() { live.Show(v.Text(s.stdout(), now, true), false) })
		} else if done || now.Sub(logged) >= bootLogTime {
			logged = now
			_, err = fmt.Fprintf(s.stdout(), "%s %s%s\n", now.Format(time.TimeOnly), v.Summary(), v.Awaited(now))
		}
		return done, err
	})
	if err != nil {
		return noAnswer(ctx, err)
	}
	if interactive {
		live.Show(v.Text(s.stdout(), time.Now(), false), true)
	} else {
		text := view.NewScreen(s.stdout())
		v.Problems(text, time.Now())
		if _, err := io.WriteString(s.stdout(), text.String()); err != nil {
			return err
		}
	}
	if !ended {
		s.note("no result after %s: the boots continue, and a larger --timeout waits longer", limit)
	}
	if !v.AllUp() {
		return &exitError{code: exitRefused}
	}
	return nil
}
