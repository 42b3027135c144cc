package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
)

const (
	// joinTimeout is the default limit for admission to the cluster and the transfer of the inventory.
	joinTimeout = time.Minute
	joinPoll    = 500 * time.Millisecond
)

func joinCommand(a *app) *cobra.Command {
	var token string
	c := &cobra.Command{
		Use:   "join ADDRESS --token TOKEN",
		Short: "Add this head to a cluster",
		Long: `Add this head to the cluster of the head at ADDRESS. To create the token, run
luna head invite on a head of the cluster. With --token -, the token is read from
stdin and is not visible in the list of processes. The command returns when this head
has the newest inventory. The command waits for one minute, or for the time in
--timeout.`,
		Example: "  luna join 10.30.255.251 --token -",
		Args:    oneArgument("ADDRESS"),
		RunE: a.do(func(ctx context.Context, s *session) error {
			if token == "-" {
				line, raw, err := textfile.FirstLine(s.cmd.InOrStdin(), maxCredential+1)
				if err != nil {
					return fmt.Errorf("read the token from stdin: %w", err)
				}
				if len(raw) > maxCredential {
					return input.BadFile("the token on stdin is longer than %d MB: give the line that luna head invite prints", maxCredential>>20)
				}
				if _, err := textfile.Read("the token on stdin", []byte(line)); err != nil {
					return input.BadFile("%v", err)
				}
				token = line
			}
			if token = strings.TrimSpace(token); token == "" {
				return inventory.Errorf(inventory.KindInvalid, "", "", "there is no token: luna head invite on the head at %s prints one", s.name)
			}
			limit := joinTimeout
			if s.given("timeout") {
				limit = a.timeout
			}
			return join(ctx, s, api.JoinRequest{Address: s.name, Token: token}, limit)
		}),
	}
	c.Flags().StringVar(&token, "token", "", "join token of luna head invite; - reads stdin")
	required(c, "token")
	return c
}

// join requests admission to the cluster and prints the progress of the joining head.
func join(ctx context.Context, s *session, r api.JoinRequest, limit time.Duration) error {
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	s.awaitAgent()
	s.note("asking %s to admit this head", r.Address)
	joined := make(chan error, 1)
	go func() { joined <- s.within(limit).Join(ctx, r) }() // ends with ctx at the latest
	tick := time.NewTicker(joinPoll)
	defer tick.Stop()
	var state, reported string
	var member, admitted, ready bool
	for {
		select {
		case err := <-joined:
			if err != nil && ctx.Err() != nil && member {
				continue // the case of ctx.Done returns a better error
			}
			if err != nil {
				return err
			}
			admitted = true
		case <-tick.C:
		case <-ctx.Done():
			if !member && !admitted {
				return <-joined
			}
			return fmt.Errorf("this head was admitted but %s after %v: it goes on trying, see `luna head list`", state, limit)
		}
		self, err := s.Self(ctx)
		if err != nil {
			continue
		}
		member = self.Member
		state, ready = joinProgress(self)
		isPremature := ready && !admitted // the admission adds further entries to the log
		if state != reported && !isPremature {
			s.note("head '%s' %s", self.Name, state)
			reported = state
		}
		if admitted && ready {
			return nil
		}
	}
}

// joinProgress describes the progress of a joining head, and reports whether the head is ready.
func joinProgress(h api.HeadStatus) (state string, ready bool) {
	switch {
	case !h.Member:
		return "is not a member yet", false
	case h.Leader == "":
		return "is a member and waits for a leader", false
	case h.AppliedIndex < h.CommitIndex:
		return "is a member and catches up", false
	}
	return "is a member and has caught up", true
}
