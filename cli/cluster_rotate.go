package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// rotateTime is the default timeout of luna cluster rotate. Nodes may need 15 minutes to boot.
const rotateTime = 20 * time.Minute

// rotateRepeat is the time after a rotation during which the command only reports the result. A
// user may repeat an interrupted command after the heads have finished.
const rotateRepeat = 10 * time.Minute

func clusterRotate(a *app) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the keys of the cluster on all heads",
		Long: `Replace the keys of the cluster on all heads: the certificate authority, the gossip
key, the boot key, and the private key of each head. Run the command if an
unauthorized person may have a disk or a backup of a head. If the disk belongs to a
head, remove the head first: luna head remove NAME --force.

Heads and nodes continue to work. Nodes that are booting finish with the old boot key.
Therefore the command waits for these nodes, for 15 minutes at most. The heads
complete the rotation even if the command is interrupted. To wait for the end again,
run the command again on any head. Within 10 minutes after the end, the command only
repeats the list of remaining tasks, unless --force is given.

Afterwards no head accepts the old keys. A head that is off receives the new keys when
the head starts. The command lists the remaining tasks, for example to issue new
credentials. Only root on a head can run the command.`,
		Example: `  luna head remove h3 --force
  luna cluster rotate`,
		Args: noArgs,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			r, err := s.Rotation(ctx)
			if err != nil {
				return err
			}
			if age := time.Since(r.Ended); r.Done && !force && age < rotateRepeat {
				s.note("the keys were replaced %s ago; --force replaces them again", age.Round(time.Second))
				return s.printRotationTasks(ctx)
			}
			if r, err = s.Rotate(ctx); err != nil {
				return err
			}
			if r, err = s.awaitRotation(a, r); err != nil {
				return err
			}
			s.note("the heads accept only the new keys")
			for _, head := range r.Away {
				s.note("head '%s' is off: it receives the new keys when it starts. If its disk may be in the hands of somebody else, run luna head remove %s --force and luna cluster rotate", head, head)
			}
			return s.printRotationTasks(ctx)
		})),
	}
	c.Flags().BoolVar(&force, "force", false, "replace the keys again, even directly after a rotation")
	return c
}

// awaitRotation waits until all keys are replaced, and prints each step.
func (s *session) awaitRotation(a *app, r api.Rotation) (api.Rotation, error) {
	limit := rotateTime
	if s.given("timeout") && a.timeout > 0 {
		limit = a.timeout
	}
	printed := ""
	done, _ := await(s.cmd.Context(), limit, 200*time.Millisecond, func(ctx context.Context) (bool, error) {
		if now := rotationStep(r); now != printed {
			s.note("%s", now)
			printed = now
		}
		if next, err := s.Rotation(ctx); err == nil {
			r = next // on an error the head may be restarting
		}
		return r.Done, nil
	})
	if !done {
		return r, inventory.Errorf(inventory.KindUnavailable, "cluster", "general",
			"the keys are not replaced yet (%s): the heads go on with it, and `luna cluster rotate` waits for the end", printed)
	}
	return r, nil
}

// rotationStep returns the progress of a rotation as text.
func rotationStep(r api.Rotation) string {
	text := fmt.Sprintf("step %d of 4: %s", r.Step, []string{
		"heads learn the new keys", "heads begin to use the new keys", "heads refuse the old keys", "heads refuse the old boot key",
	}[min(max(r.Step, 1), 4)-1])
	switch {
	case r.Step == 3 && len(r.Nodes) > 0:
		text += "; waiting for nodes that boot: " + hostlist.Compress(r.Nodes)
	case len(r.Heads) > 0:
		text += "; waiting for " + strings.Join(r.Heads, ", ")
	}
	return text
}

// printRotationTasks prints the tasks of the administrator after a rotation.
func (s *session) printRotationTasks(ctx context.Context) error {
	all, err := s.Credentials(ctx)
	if err != nil {
		return err
	}
	for _, c := range all {
		if c.Outdated {
			s.note("the credential of '%s' is not accepted any more: luna credential add %s --role %s", c.Name, c.Name, c.Role)
		}
	}
	s.note("join tokens that were not used are invalid: luna head invite")
	s.note("make a new backup: luna cluster backup. Keys in older backups are not accepted")
	s.note("if another DHCP server uses an exported dhcpd.conf, export it again: luna cluster makedhcp --export")
	s.note("BMCs with a password of their own get a new one when their node boots, or at once: luna node bmc NODES --setup")
	c, err := s.Cluster(ctx)
	if err == nil && c.FrontendHTTPS {
		s.note("nodes fetch over https, and trust the old authority: build iPXE with the new one, and build all osimages again")
	}
	return err
}
