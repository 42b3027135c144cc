package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func eventsCommand(a *app) *cobra.Command {
	out := output{alwaysPlain: true}
	var since time.Duration
	var limit int
	var follow bool
	c := &cobra.Command{
		Use:   "events [NAME]",
		Short: "List DHCP requests, downloads and boot stages of nodes",
		Long: `List what the heads have seen of nodes, the newest last: DHCP requests, downloads,
boot stages, answers to pings, and changes of the inventory. Without NAME, the list
covers the last hour of all machines. NAME can also be the MAC address of an unknown
machine. With --follow and -o json, each event is one line.
`,
		Annotations: selectingNodes(),
		Example:     "  luna events node001\n  luna events --since 10m --follow",
		Args:        cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if limit < 0 || since < 0 {
				return usagef("--limit and --since cannot be less than 0")
			}
			q := eventQuery(ctx, s)
			if since > 0 {
				q.Since = time.Now().Add(-since)
			}
			events, err := s.Events(ctx, q)
			if err != nil {
				return err
			}
			isLimited := limit > 0 && (out.isTable() || s.given("limit"))
			if isLimited && len(events) > limit {
				s.note("these are the last %d of %d events: --limit 0 lists all", limit, len(events))
				events = events[len(events)-limit:]
				q.Since = events[0].Time
			}
			if follow {
				return followEvents(ctx, s, &out, q)
			}
			return out.print(s.stdout(), events, func() *view.Table { return view.EventList(events) })
		}),
	}
	out.list(c)
	f := c.Flags()
	f.DurationVar(&since, "since", 0, "only events of this period, for example 10m")
	f.IntVarP(&limit, "limit", "n", 50, "maximum number of rows; 0 for all")
	f.BoolVarP(&follow, "follow", "f", false, "print new events until Ctrl-C")
	return c
}

// eventQuery selects the nodes in NAME, or else the unknown machine with this MAC address. An address is replaced by the name
// of its node, because it can change while the command follows the events.
func eventQuery(ctx context.Context, s *session) api.EventQuery {
	if name, err := s.nodeName(ctx, s.name); err == nil {
		return api.EventQuery{Node: name}
	}
	if mac, err := inventory.ParseMAC(s.name); err == nil {
		return api.EventQuery{MAC: mac}
	}
	return api.EventQuery{Node: s.name}
}

func followEvents(ctx context.Context, s *session, out *output, q api.EventQuery) error {
	if out.format == view.FormatYAML {
		return usagef("argument --follow: it prints text or JSON, but not YAML")
	}
	s.hint("waiting for events: Ctrl-C ends the command")
	err := s.within(0).FollowEvents(ctx, q, func(e api.Event) {
		line := view.EventLine(e)
		if !out.isTable() {
			object, _ := json.Marshal(e) // the event came as JSON
			line = terminal.Printable(string(object))
		}
		fmt.Fprintln(s.stdout(), line)
	})
	if err == nil {
		return inventory.Errorf(inventory.KindUnavailable, "", "", "the head has closed the connection: repeat the command")
	}
	return err
}
