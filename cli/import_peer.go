package cli

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/migrate"
	"github.com/clustervision/luna/internal/plural"
)

// importPeer imports a file of Warewulf or xCAT. It prints the difference and the report before the confirmation.
func importPeer(ctx context.Context, s *session, p *applying, name string, content []byte, group string) error {
	for _, option := range []string{"column", "sheet"} {
		if s.given(option) {
			return usagef("argument --%s: %s is a file of %s, and no table", option, name, migrate.Recognize(content))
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
	r, err := migrate.Read(name, content, migrate.Options{Existing: existing, Group: group, Heads: heads, ServerConf: serverConf(p.file)})
	if err != nil {
		return err
	}
	w, err := p.preview(ctx, s, r.Document)
	if err != nil {
		return err
	}
	tellUrgent(s, r.Dropped)
	if err := tellNextSteps(ctx, s, r); err != nil {
		return err
	}
	tellOtherLosses(s, r.Dropped)
	if len(w.Changes) == 0 || s.DryRun {
		return nil
	}
	if err := p.commit(ctx, s, r.Document); err != nil {
		return err
	}
	s.note("\nimported %s", plural.Count(r.Nodes, "node", "nodes"))
	return nil
}

// serverConf returns the warewulf.conf beside a file, or nil. The report names a missing or unusable one.
func serverConf(file string) []byte {
	if file == "-" {
		return nil
	}
	content, _, _ := input.ReadFile(filepath.Join(filepath.Dir(file), "warewulf.conf"), nil, 1<<20)
	return content
}

// tellUrgent prints the losses that can keep nodes from booting or working, with their remedies.
func tellUrgent(s *session, losses []migrate.Loss) {
	urgent := slices.DeleteFunc(slices.Clone(losses), func(l migrate.Loss) bool { return !l.IsUrgent })
	if len(urgent) > 0 {
		s.note("\nCheck these points before the nodes boot:")
	}
	for _, l := range urgent {
		s.note("  %s", l.Text)
		if l.Command != "" {
			s.note("    %s", l.Command)
		}
	}
}

// tellOtherLosses prints the remaining losses. Those without an effect share one line.
func tellOtherLosses(s *session, losses []migrate.Loss) {
	var lines, harmless []string
	for _, l := range losses {
		switch {
		case l.IsUrgent:
		case !l.IsHarmless:
			lines = append(lines, l.Text)
		case !slices.Contains(harmless, l.Field):
			harmless = append(harmless, l.Field)
		}
	}
	if harmless != nil {
		lines = append(lines, "without an effect on the nodes: "+strings.Join(harmless, ", "))
	}
	if lines != nil {
		s.note("\nNot carried over:")
	}
	for _, line := range lines {
		s.note("  %s", line)
	}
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
func tellNextSteps(ctx context.Context, s *session, r migrate.Result) error {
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
		if title = ""; i.ImageDir != "" {
			i.ImageDir = "    # the image directory is probably in " + i.ImageDir
		}
		s.note("  luna osimage import %s SOURCE%s", i.Name, i.ImageDir)
	}
	if len(r.WithoutDHCP) > 0 {
		s.note("\nThe heads do not answer DHCP for these nodes. Stop the old DHCP server, and then run:")
	}
	for _, network := range r.WithoutDHCP {
		s.note("  luna network set %s dhcp=yes", network)
	}
	return nil
}
