package cli

import (
	"context"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
)

func webCommand(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "web",
		Short: "Print a link to the web page of the cluster",
		Long: `Print a link to the web page of the answering head. The page shows the states of all
nodes, running boots, problems, heads, images, unknown machines and changes. The page
cannot change anything.

The link is valid for 12 hours, on every head: to use a different head, replace the
address in the link. Everyone with the link can read the page. luna cluster rotate makes
all links invalid.

Without a certificate of the site (web-cert in the configuration of the agent), the
browser shows a warning. Compare the fingerprint of the certificate in the browser with
the fingerprint that the command prints.`,
		Example: `  luna web`,
		Args:    noArgs,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			l, err := s.WebLink(ctx)
			if err != nil {
				return err
			}
			if base, err := url.Parse(s.Base); err == nil && l.Fingerprint != "" && s.Base != api.SocketBase {
				link, err := url.Parse(l.URL)
				if err != nil {
					return err
				}
				link.Host = base.Host // the present machine can reach this address
				l.URL = link.String()
			}
			if err := out.text(s.stdout(), l, l.URL+"\n"); err != nil || !out.isTable() {
				return err
			}
			s.note("the link is valid until %s", view.LocalTime(l.Expires))
			if l.Fingerprint != "" {
				s.note("SHA-256 fingerprint of the certificate in the browser:\n%s", l.Fingerprint)
			}
			return nil
		})),
	}
	out.show(c)
	return c
}
