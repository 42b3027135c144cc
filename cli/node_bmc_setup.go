package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
)

const aboutBMCSetup = `
--setup gives each BMC the user and the password of its bmcsetup, and proves them with a
new login. A new BMC needs the factory login: bmc_user and bmc_password of the node, or
initial_user and initial_password of the bmcsetup. The setup also completes a forced
change of the password. The machines can be on or off. After an interruption, repeat the
command. The option needs the role admin.
`

func addSetupFlags(c *cobra.Command, setup *bool, o *api.BMCSetupOptions) {
	f := c.Flags()
	f.BoolVar(setup, "setup", false, "give the BMCs the login of their bmcsetup")
	f.BoolVar(&o.Rotate, "rotate", false, "with --setup: give each BMC a new password")
	f.BoolVar(&o.DisableFactory, "disable-factory", false, "with --setup: disable the factory user after the proof")
}

// setUpBMCs runs the setup, and prints a line for each node.
func setUpBMCs(ctx context.Context, s *session, out *output, r api.PowerRequest) error {
	r.Do, r.DryRun = api.DoSetup, s.DryRun
	results, err := askBMCs(ctx, s, r)
	if err != nil {
		if len(results) > 0 {
			s.note("the setup was interrupted. Luna knows the login of each BMC: repeat the command")
		}
		return err
	}
	if out.isTable() {
		printSetups(s, results, r.Setup)
		return printFailures(s, results)
	}
	var value any = results
	if isPlainName(s.name) {
		value = results[0]
	}
	if err := out.print(s.stdout(), value, nil); err != nil {
		return err
	}
	return printFailures(s, results)
}

func printSetups(s *session, results []api.PowerResult, o api.BMCSetupOptions) {
	var lines view.Results
	changed := false
	for _, r := range results {
		switch {
		case r.Error != "":
		case r.Setup == nil:
			lines.Add(s.stdout(), r.Node, r.Address, previewSetup(r, o))
		default:
			changed = changed || r.Setup.Changed
			lines.Add(s.stdout(), r.Node, r.Address, describeSetup(*r.Setup))
		}
	}
	lines.Flush()
	if changed {
		s.note("older backups lack the new passwords: make a backup with luna cluster backup")
	}
}

func previewSetup(r api.PowerResult, o api.BMCSetupOptions) string {
	text := fmt.Sprint("would set up the BMC at ", r.Address)
	if o.Rotate {
		text += ", rotate its password"
	}
	if o.DisableFactory {
		text += ", disable the factory user unless it is the user of the bmcsetup"
	}
	return text
}

func describeSetup(r api.BMCSetupReport) string {
	state := "unchanged"
	if r.Changed {
		state = "new password"
	}
	text := fmt.Sprintf("%s, user %s works over %s", state, r.User, strings.Join(r.Protocols, " and "))
	if r.Forced {
		text += ", forced change completed"
	}
	if r.Former != "" {
		text += fmt.Sprintf(", the earlier user %s stays enabled", r.Former)
	}
	if r.Disabled != "" {
		text += fmt.Sprintf(", user %s disabled", r.Disabled)
	}
	if r.Unchecked {
		text += " (not checked with a login)"
	}
	if r.Kept != "" {
		text += fmt.Sprintf(", no user disabled: the factory user %s is the user of the bmcsetup", r.Kept)
	}
	return text
}
