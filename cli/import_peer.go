package cli

import (
	"context"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/internal/peer"
	"github.com/clustervision/luna/internal/text/plural"
)

// importPeer imports a file of Warewulf or xCAT. It prints the difference and the losses before the confirmation.
func importPeer(ctx context.Context, s *session, p *applying, name string, content []byte, group string) error {
	for _, option := range []string{"column", "sheet"} {
		if s.given(option) {
			return usagef("argument --%s: %s is a file of %s, and no table", option, name, peer.Recognize(content))
		}
	}
	existing, err := s.Export(ctx, true)
	if err != nil {
		return err
	}
	heads, err := addressesOfHeads(ctx, s)
	if err != nil {
		return err
	}
	r, err := peer.Read(name, content, peer.Options{Existing: existing, Group: group, Heads: heads})
	if err != nil {
		return err
	}
	w, err := p.preview(ctx, s, r.Document)
	if err != nil {
		return err
	}
	if len(r.Dropped) > 0 {
		s.note("\nNot carried over:")
	}
	for _, line := range r.Dropped {
		s.note("  %s", line)
	}
	if len(w.Changes) > 0 && !s.DryRun {
		if err := p.commit(ctx, s, r.Document); err != nil {
			return err
		}
		s.note("\nimported %s", plural.Count(r.Nodes, "node", "nodes"))
	}
	if peer.Recognize(content) == peer.Warewulf && len(r.WithoutDHCP) > 0 {
		s.note("\nThe address of the old server is ipaddr in warewulf.conf. Unless it is the gateway or reserved, a node can get it:")
		s.note("  luna network set %s reservedips+=ADDRESS", r.WithoutDHCP[0])
	}
	return tellNextSteps(ctx, s, r)
}

func addressesOfHeads(ctx context.Context, s *session) (all []netip.Addr, _ error) {
	heads, err := s.Heads(ctx)
	for _, h := range heads {
		all = append(all, h.Address)
		for _, p := range h.Addresses {
			all = append(all, p.Addr())
		}
	}
	return all, err
}

// tellNextSteps prints the commands that the imported nodes need before their first boot.
func tellNextSteps(ctx context.Context, s *session, r peer.Result) error {
	images, err := s.OSImages(ctx)
	if err != nil {
		return err
	}
	title := "\nThese osimages have no version. SOURCE is docker://IMAGE, or a tar file of a chroot:"
	for _, i := range r.Images {
		if slices.ContainsFunc(images, func(o api.OSImage) bool { return o.Name == i.Name && len(o.Versions) > 0 }) {
			continue
		}
		if title != "" {
			s.note("%s", title)
		}
		if title = ""; i.Tree != "" {
			i.Tree = "    # the image directory is probably in " + i.Tree
		}
		s.note("  luna osimage import %s SOURCE%s", i.Name, i.Tree)
	}
	if len(r.WithoutDHCP) > 0 {
		s.note("\nThe heads do not answer DHCP for these nodes. Stop the old DHCP server, and then run:")
	}
	for _, network := range r.WithoutDHCP {
		s.note("  luna network set %s dhcp=yes", network)
	}
	return nil
}
