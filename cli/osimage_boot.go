package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/node/filesync"
)

func osimageTest(a *app) *cobra.Command {
	var t imageTest
	var version string
	var out output
	c := named(&cobra.Command{
		Use:   "test NAME",
		Short: "Boot a version of an osimage in a virtual machine, and check it",
		Long: `Boot a version of an osimage in QEMU on the answering head. The machine has a private
network and temporary disks. It gets the root, disks, Secure Boot, scripts, files and
accounts of a group. By default, the command tests each different group of the osimage.

The command logs in as root, and checks address, host name, root, kernel options,
units and a sync. With root=disk, the machine also boots from its disk. Units that need
the servers or the hardware of the site are warnings. --timeout limits each step.

Exit status: 0 passed, 1 failed, 2 or 255 the test has no result.`,
		Example: `  luna osimage test compute
  luna osimage test compute --group gpu --check 'modinfo nvidia' -o json`,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			t.on = true
			options, err := t.request(a, s)
			if err != nil {
				return err
			}
			p := view.NewProgress(s.cmd.ErrOrStderr(), "test "+s.name)
			err = s.within(0).TestImage(ctx, s.name, api.TestRequest{Version: version, TestOptions: *options}, t.follow(p))
			p.End()
			if t.report == nil {
				return noAnswer(ctx, cmp.Or(err, errors.New("the head has sent no result")))
			}
			return cmp.Or(out.text(s.stdout(), t.report, view.TestText(t.report)), err)
		})),
	})
	c.Flags().StringVar(&version, "version", "", "ID of the version, or its first digits; by default the newest version")
	t.declare(c, "")
	out.list(c)
	return c
}

// imageTest has the options and the report of a test.
type imageTest struct {
	api.TestOptions
	on     bool
	report *api.TestReport
}

var testOptions = []string{"group", "node", "check", "allow-failed", "firmware", "memory", "port"}

func (t *imageTest) declare(c *cobra.Command, prefix string) {
	f := c.Flags()
	f.StringVar(&t.Group, "group", "", prefix+"test only the settings of this group")
	f.StringVar(&t.Node, "node", "", prefix+"test the settings of this node")
	f.StringArrayVar(&t.Checks, "check", nil, prefix+"shell command that must succeed on the machine; can be repeated")
	f.StringSliceVar(&t.AllowFailed, "allow-failed", nil, prefix+"units whose failure is only a warning, such as 'gpu-*'")
	f.Var(choice{&t.Firmware, []string{api.FirmwareBIOS, api.FirmwareUEFI, api.FirmwareInsecure}}, "firmware", prefix+"firmware of the machine; by default what the group needs")
	f.IntVar(&t.MemoryMiB, "memory", 0, prefix+"memory of the machine in MiB; by default what the version needs")
	f.IntVar(&t.Port, "port", filesync.DefaultPort, prefix+"port of sshd in the image")
	syntax12.Modern(c, testOptions...)
	c.MarkFlagsMutuallyExclusive("group", "node")
}

// declareOptional declares --test and its options.
func (t *imageTest) declareOptional(c *cobra.Command) {
	c.Flags().BoolVar(&t.on, "test", false, "publish the version only if it passes luna osimage test")
	syntax12.Modern(c, "test")
	t.declare(c, "with --test: ")
}

// request returns the options for the head, or nil without a test.
func (t *imageTest) request(a *app, s *session) (options *api.TestOptions, _ error) {
	for _, name := range testOptions {
		if s.given(name) && !t.on {
			return nil, usagef("--%s needs --test", name)
		}
	}
	if s.given("timeout") {
		t.Timeout = cmp.Or(a.timeout, longestSync)
	}
	if t.on {
		options = &t.TestOptions
	}
	return options, nil
}

// follow returns a function that shows the events of a job, and keeps the report.
func (t *imageTest) follow(p *view.Progress) func(api.JobEvent) {
	return func(e api.JobEvent) {
		if e.Test != nil {
			t.report = e.Test
			return
		}
		p.Show(e)
	}
}

// note prints the report on stderr, because stdout has the ID of the version.
func (t *imageTest) note(s *session) {
	if t.report != nil {
		fmt.Fprint(s.cmd.ErrOrStderr(), view.TestText(t.report))
	}
}
