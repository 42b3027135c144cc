package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func headCommand(a *app) *cobra.Command {
	return noun("head", "Manage the heads of the cluster", "  luna head list",
		headList(a), headShow(a), asChange(headSet(a)), headSet(a), getCommand(a, "head"), headInvite(a), headConnect(a), headDrain(a), headUndrain(a), headReplace(a), headRemove(a))
}

func headList(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "list",
		Short: "List the heads",
		Long: `List the heads, as seen from the answering head: state, leader, number of missing
changes of the inventory, and the networks on which each head answers DHCP.`,
		Example: "  luna head list",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			all, err := s.Heads(ctx)
			if err != nil {
				return err
			}
			for _, h := range all {
				for _, w := range h.Warnings {
					s.warn("head '%s': %s", h.Name, w)
				}
			}
			return out.print(s.stdout(), nonNil(all), func() *view.Table { return view.HeadList(all) })
		}),
	}
	out.list(c, view.FormatNames)
	return c
}

func headShow(a *app) *cobra.Command {
	var out output
	c := named(&cobra.Command{
		Use:     "show NAME",
		Short:   "Show a head",
		Long:    `Show a head, as seen from the answering head.`,
		Example: "  luna head show h1",
		RunE: a.do(func(ctx context.Context, s *session) error {
			all, err := s.Heads(ctx)
			if err != nil {
				return err
			}
			for _, h := range all {
				if h.Name == s.name {
					return out.print(s.stdout(), h, func() *view.Table { return view.HeadTable(h) })
				}
			}
			return inventory.NotFound("head", s.name)
		}),
	})
	out.showAll(c)
	return c
}

func headInvite(a *app) *cobra.Command {
	var ttl time.Duration
	c := &cobra.Command{
		Use:   "invite",
		Short: "Create a join token for a new head",
		Long: `Create a join token for a new head, and print the token. On the new head, run
luna join as root. The token is valid for one head, and expires after the time in
--ttl. The new head uses the token to verify the identity of this cluster. Anyone with
the token can add a head to the cluster: protect the token like a password.`,
		Example: "  luna head invite --ttl 10m",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			i, err := s.Invite(ctx, api.InviteRequest{TTL: ttl})
			if err != nil {
				return err
			}
			s.note("good for one head until %s; on it: luna join ADDRESS --token TOKEN", view.LocalTime(i.Expires))
			_, err = fmt.Fprintln(s.stdout(), i.Token)
			return err
		}),
	}
	c.Flags().DurationVar(&ttl, "ttl", time.Hour, "lifetime of the token")
	return c
}

const (
	// drainWait is the default time that a drain waits for booting nodes.
	drainWait = 10 * time.Minute
	// drainMargin is the time for the remaining steps of a drain or a leave. The limit in the head
	// is shorter.
	drainMargin = time.Minute
)

// drainClient returns a client for a drain and the time to wait for booting nodes: --wait, or
// --timeout if shorter.
func (s *session) drainClient(a *app, wait time.Duration) (*api.Client, time.Duration) {
	if s.given("timeout") && a.timeout > 0 {
		wait = min(wait, a.timeout)
	}
	return s.within(max(wait, 0) + drainMargin), wait
}

// explainDrain tells the user how to continue after a drain that was interrupted or had no answer.
func (s *session) explainDrain(ctx context.Context, name string, err error) error {
	if ctx.Err() != nil {
		s.note("head '%s' may be drained, and stays so: `luna head list` tells, `luna head undrain %s` ends it", name, name)
	}
	if errors.Is(err, inventory.ErrUnknown) {
		return inventory.Errorf(inventory.KindUnknown, "head", name, "%v: `luna head list` tells whether '%s' is drained, and the same command may be given again", err, name)
	}
	return err
}

func headDrain(a *app) *cobra.Command {
	var wait time.Duration
	c := named(&cobra.Command{
		Use:   "drain NAME",
		Short: "Move all services of a head to other heads",
		Long: `Move all services of a head to other heads before a reboot or a repair. The head gives
up the leadership, stops uploading images, and gets no new nodes. The command returns
when no node boots from the head. The head keeps its vote and its data. The head stays
drained, also after a reboot, until luna head undrain.

The command waits for ten minutes, or for the time in --wait or --timeout, whichever
is shorter. After this time the command fails and prints the reason. The head stays
drained. To wait again, run the command again.`,
		Example: `  luna head drain h2
  luna cluster safe h2 && ssh h2 reboot
  luna head undrain h2`,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			p := view.NewProgress(s.cmd.ErrOrStderr(), "drain "+s.name)
			client, wait := s.drainClient(a, wait)
			err := client.Drain(ctx, s.name, api.DrainRequest{Wait: wait, NoWait: wait == 0}, p.Show)
			p.End()
			return s.explainDrain(ctx, s.name, err)
		})),
	})
	c.Flags().DurationVar(&wait, "wait", drainWait, "maximum time to wait for nodes that boot from the head; 0 does not wait")
	return c
}

func headUndrain(a *app) *cobra.Command {
	return named(&cobra.Command{
		Use:     "undrain NAME",
		Short:   "Allow a drained head to serve nodes again",
		Example: "  luna head undrain h2",
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			return s.Undrain(ctx, s.name)
		})),
	})
}

func headReplace(a *app) *cobra.Command {
	var r api.ReplaceRequest
	c := named(&cobra.Command{
		Use:   "replace NAME --force",
		Short: "Remove a lost head and create a join token for a new head",
		Long: `Remove a lost head, and print a join token for a new head. The new head can have the
same name or a different name.

A head that does not answer may still run without contact to the cluster. The head
then continues to boot the nodes that it knows. Therefore --force is required: --force
confirms that the lost head stays off or was wiped.`,
		Example: "  luna head replace h2 --force",
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			i, err := s.ReplaceHead(ctx, s.name, r)
			if err != nil {
				return err
			}
			s.note("head '%s' is removed. Run this on its replacement: luna join ADDRESS --token TOKEN", s.name)
			s.adviseRotation(s.name)
			_, err = fmt.Fprintln(s.stdout(), i.Token)
			return err
		})),
	})
	f := c.Flags()
	f.DurationVar(&r.TTL, "ttl", time.Hour, "lifetime of the token")
	f.BoolVar(&r.Force, "force", false, "confirm that the head stays off; also accept the loss of the only copy of an image")
	return c
}

func headRemove(a *app) *cobra.Command {
	var force bool
	c := named(&cobra.Command{
		Use:   "remove NAME",
		Short: "Remove a head permanently",
		Long: `Remove a head permanently. The head loses its vote, and needs a new join token to
return. Do not remove a head that is only down for some time. After the removal, the
remaining heads refuse all connections of the head. The disk of the head contains the
keys of the cluster. If you have the disk, wipe the disk. Otherwise run
luna cluster rotate.

The command is refused in these cases:

  - The remaining heads would have no quorum.
  - The head has the only copy of an image.
  - The head does not answer. It may still run, apart from the cluster,
    and continue to boot the nodes that it knows.

--force confirms that the head stays off, and accepts the loss of the quorum or of the
image. To remove a working head, run luna leave on the head instead: luna leave waits
for the nodes that boot from the head.`,
		Example: "  luna head remove h3 --force",
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			err := s.RemoveHead(ctx, s.name, force)
			if err == nil {
				s.note("head '%s' is removed, and no longer serves nodes. Run `luna leave` on it before it joins again", s.name)
				if force {
					s.adviseRotation(s.name)
				}
			}
			return err
		})),
	})
	c.Flags().BoolVar(&force, "force", false, "remove the head even if the cluster loses the quorum or the only copy of an image")
	return c
}

// adviseRotation reminds the user to replace the keys of the cluster after the forced removal of a
// head.
func (s *session) adviseRotation(head string) {
	s.note("the disk of '%s' holds the keys of the cluster: unless you have the disk and wipe it, run luna cluster rotate", head)
}

func leaveCommand(a *app) *cobra.Command {
	var r api.LeaveRequest
	c := &cobra.Command{
		Use:   "leave",
		Short: "Remove this head from the cluster",
		Long: `Remove this head from the cluster. The head is drained, loses its vote, and deletes
all data of the cluster except the copies of images. The agent continues to run, and
the head can join a cluster again. The command is refused if the remaining heads would
have no quorum, or if this head has the only copy of an image.

The command waits for nodes that boot from this head, like luna head drain. After a
timeout, the head is still a member and stays drained. If the head was removed before,
or if the cluster was recovered or restored without the head, the head deletes the
data at once.

"This head" is the head on this machine, or the head in --server. The variable
LUNA_SERVER is not sufficient.`,
		Example: "  luna leave",
		Args:    noArgs,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			self, err := s.Self(ctx)
			if err != nil {
				return err
			}
			if !a.local() && (!s.given("server") || strings.Contains(a.server, ",")) {
				return refusef("head", self.Name, "'%s' stands for head '%s', which is not on this machine: if that is to leave, name it alone with --server", a.serverName(), self.Name)
			}
			p := view.NewProgress(s.cmd.ErrOrStderr(), "leave")
			client, wait := s.drainClient(a, r.Wait)
			r.Wait, r.NoWait = wait, wait == 0
			err = client.Leave(ctx, self.Name, r, p.Show)
			p.End()
			return s.explainDrain(ctx, self.Name, err)
		})),
	}
	f := c.Flags()
	f.BoolVar(&r.Force, "force", false, "leave without waiting, even if the cluster loses the quorum or the only copy of an image")
	f.DurationVar(&r.Wait, "wait", drainWait, "maximum time to wait for nodes that boot from the head; 0 does not wait")
	return c
}
