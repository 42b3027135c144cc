package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

func nodeBMC(a *app) *cobra.Command {
	var out output
	var options api.BMCSetupOptions
	var setup, accept, bios, events, retry, yes bool
	c := named(&cobra.Command{
		Use:   "bmc NAME",
		Short: "Ask BMCs for serial numbers, firmware versions and health",
		Long: `Ask the BMCs of nodes over Redfish for the serial number, the firmware versions and the
health. luna node show has the same values, but does not wait for slow BMCs.

--bios prints the BIOS settings in which the nodes differ from their groups, and asks all
BMCs of these groups. --log prints the newest 20 events, also over IPMI.

Luna pins the certificate of a BMC at the first contact, and sends no password to a BMC
with another certificate. --accept-certificate prints the fingerprints of the changed
certificates, asks for a confirmation, and pins them. The option needs the role admin.
The option also accepts a changed SSH host key that luna node console has reported.

After a failed login, Luna pauses this login, so that the BMC does not lock the account.
--retry ends the pause.
` + aboutBMCSetup,
		Annotations: selectingNodes(),
		Example: `  luna node bmc %compute
  luna node bmc %compute --setup
  luna node bmc %compute --setup --rotate
  luna node bmc %compute --bios
  luna node bmc node001 --log
  luna node bmc node001 --accept-certificate
  luna node bmc node001 --retry`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			request := api.PowerRequest{Do: string(bmc.Inspect), Retry: retry, Timeout: bmcTimeout(a, s)}
			switch {
			case setup:
				request.Setup = options
				return setUpBMCs(ctx, s, &out, request)
			case options.Rotate, options.DisableFactory:
				return usagef("--rotate and --disable-factory need --setup")
			case bios:
				return printBIOSDifferences(ctx, s, &out, request)
			case events:
				return printBMCLogs(ctx, s, &out, request)
			}
			results, err := askBMCs(ctx, s, request)
			if err != nil {
				return err
			}
			if accept {
				return acceptCertificates(ctx, s, &out, results, yes)
			}
			var value any = results
			if isPlainName(s.name) {
				value = results[0]
			}
			if err := out.print(s.stdout(), value, func() *view.Table { return view.BMCFactsTable(results) }); err != nil {
				return err
			}
			return printFailures(s, results)
		}),
	})
	out.list(c)
	f := c.Flags()
	f.BoolVar(&accept, "accept-certificate", false, "pin the present certificates of the BMCs")
	addSetupFlags(c, &setup, &options)
	f.BoolVar(&retry, "retry", false, "send a refused login again at once")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask for a confirmation")
	f.BoolVar(&bios, "bios", false, "print the BIOS settings that differ from the group")
	f.BoolVar(&events, "log", false, "print the newest events of the BMCs")
	c.MarkFlagsMutuallyExclusive("accept-certificate", "bios", "log", "setup")
	return c
}

// bmcTimeout returns the time for each BMC, or 0 for the default of the heads.
func bmcTimeout(a *app, s *session) time.Duration {
	if s.given("timeout") {
		return a.timeout
	}
	return 0
}

// askBMCs executes an operation that changes no machine. The results have the order of the selection.
func askBMCs(ctx context.Context, s *session, r api.PowerRequest) ([]api.PowerResult, error) {
	head := s.within(0) // the head limits the time of each BMC
	head.DryRun = false
	var results []api.PowerResult
	at := map[string]int{}
	err := head.Power(ctx, s.name, r, func(e api.JobEvent) {
		for _, name := range e.Nodes {
			at[name], results = len(results), append(results, api.PowerResult{Node: name, Error: "the head has sent no result"})
		}
		if e.Power != nil {
			results[at[e.Power.Node]] = *e.Power
		}
	})
	return results, err
}

// printFailures prints the errors of nodes, and returns an error if nodes failed.
func printFailures(s *session, results []api.PowerResult) error {
	var lines view.Results
	failed := 0
	for _, r := range results {
		if r.Error != "" {
			failed++
			lines.Add(s.cmd.ErrOrStderr(), r.Node, r.Address, "Error "+terminal.Printable(r.Error))
		}
	}
	if lines.Flush(); failed > 0 {
		return refusef("node", "", "%d of %s failed", failed, plural.Count(len(results), "node", "nodes"))
	}
	return nil
}

// acceptCertificates pins exactly the certificates that the user has seen.
func acceptCertificates(ctx context.Context, s *session, out *output, results []api.PowerResult, yes bool) error {
	changed := []api.PowerResult{}
	keys := inventory.AcceptCertificates{Certificates: map[string]string{}, HostKeys: map[string]string{}}
	for i, r := range results {
		if r.BMC == nil {
			continue
		}
		results[i].Error = ""
		if r.BMC.Certificate != r.BMC.Pinned {
			keys.Certificates[r.Node] = r.BMC.Certificate
		}
		if r.BMC.HostKey != r.BMC.PinnedHostKey {
			keys.HostKeys[r.Node] = r.BMC.HostKey
		}
		if keys.Certificates[r.Node] != "" || keys.HostKeys[r.Node] != "" {
			changed = append(changed, results[i])
		}
	}
	if len(changed) == 0 && out.isTable() {
		notices(s, []string{"no BMC has shown a changed certificate"})
	} else if err := out.print(s.stdout(), changed, func() *view.Table { return view.CertificatesTable(changed) }); err != nil {
		return err
	}
	if len(changed) > 0 && !s.DryRun {
		if !yes {
			if err := confirm(ctx, s, fmt.Sprintf("Accept %s?", plural.Count(len(changed), "certificate", "certificates"))); err != nil {
				return err
			}
		}
		if err := s.done(s.AcceptBMCKeys(ctx, keys)); err != nil {
			return err
		}
	}
	return printFailures(s, results)
}

func nodeNextBoot(a *app) *cobra.Command {
	var p power
	c := &cobra.Command{
		Use:   "nextboot NAME pxe|disk|cd|setup|none",
		Short: "Select the device for the next boot through the BMC",
		Long: `Select the device from which machines boot the next time, over IPMI or Redfish. The
command reads the setting back, and does not restart the machines. setup is the setup of
the firmware. none returns to the boot order of the firmware.

Many BMCs with IPMI do not report the boot mode. Use --firmware uefi if such a machine
boots with UEFI.
`,
		Annotations: selectingNodes(),
		Example: `  luna node nextboot node001 pxe
  luna node nextboot %compute pxe --persistent --firmware uefi`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) < 2 {
				return usagef("two arguments are required: NAME and the device")
			}
			p.Boot.Device = strings.ToLower(args[len(args)-1])
			return bmc.Boot{Device: bmc.Device(p.Boot.Device)}.Validate()
		},
	}
	run := a.do(func(ctx context.Context, s *session) error {
		p.Do, p.Timeout = string(bmc.NextBoot), bmcTimeout(a, s)
		return p.run(ctx, s, s.name)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, args[:len(args)-1]) }
	f := c.Flags()
	f.BoolVar(&p.Boot.Persistent, "persistent", false, "also for all further boots")
	f.Var(choice{&p.Boot.Firmware, []string{"uefi", "bios"}}, "firmware", "boot mode; by default the mode that the BMC reports")
	return c
}

// refreshBMCFacts gives the nodes the newest facts of their BMCs. After an error, the nodes keep the stored facts.
func refreshBMCFacts(ctx context.Context, s *session, nodes []api.Node) {
	facts, _ := s.BMCFacts(ctx, s.name)
	for i, n := range nodes {
		if f, ok := facts[n.Name]; ok {
			nodes[i].BMC = &f
		}
	}
}
