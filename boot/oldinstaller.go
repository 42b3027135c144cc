package boot

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/internal/install/problem"
	"github.com/clustervision/luna/internal/settings/bootpath"
	"github.com/clustervision/luna/internal/text/released"
	"github.com/clustervision/luna/inventory"
)

// oldSeedSeconds is the default of Plan.SeedSeconds in release e94f7f4.
const oldSeedSeconds = 10

// askedBy returns the site for a request of an installer.
func (s Site) askedBy(r *http.Request) Site {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	s.unprivileged = from.Port() >= firstUnprivilegedPort
	return s
}

// features returns the features of the installer in an image version.
//
// A version without a list and without TokenInInitrd is from release e94f7f4, or was packed with --copy_boot. Only a request of
// the installer shows the release: the installer of e94f7f4 connects from an unprivileged port.
func (in installation) features() []string {
	switch v := in.version; {
	case len(v.Features) > 0:
		return v.Features
	case !v.TokenInInitrd && in.site.unprivileged:
		return []string{InstallerBase}
	}
	return strings.Fields(unmarkedFeatures)
}

// unsupported returns a problem about the settings of a node that the installer in the version ignores. Without such settings, its
// text is empty. optional selects the features without which the node can boot.
func (in installation) unsupported(optional bool) problem.Problem {
	has := in.features()
	planOfNode := sync.OnceValue(in.plan)
	var missing []string
	var lack problem.Topic
	for _, f := range planFeatures {
		if f.optional == optional && !slices.Contains(has, f.name) && f.isUsedBy(in.node, planOfNode) {
			missing = append(missing, f.what)
			lack = cmp.Or(lack, f.lack)
		}
	}
	if missing == nil {
		return problem.Problem{}
	}
	// The command comes first, because installers print only 200 bytes of a refusal.
	text := released.OldInstaller.With(in.image.Name) + fmt.Sprintf(": run 'luna osimage build %[1]s' and restart the node. The installer cannot %[2]s",
		in.image.Name, strings.Join(missing, ", or "))
	return problem.Problem{Topic: cmp.Or(lack, problem.Topic{Kind: problem.OldInstaller}), Text: text}
}

// oldInstallerError marks the refusal of check.
type oldInstallerError struct{ error }

func (e oldInstallerError) Unwrap() error { return e.error }

// check returns an error if the node must not be installed with the installer in the version.
func (in installation) check() error {
	if why := in.unsupported(false).Text; why != "" {
		return oldInstallerError{inventory.Errorf(inventory.KindRefused, "osimage", in.image.Name, "%s", why)}
	}
	return nil
}

// OldInstaller returns the reason why the osimage must be packed again before the next installation of the node, or "".
func OldInstaller(inv *inventory.Inventory, n *inventory.Node) string {
	in, err := Site{Inventory: inv}.installation(n, "")
	if err != nil || inv.BootsLocally(n) {
		return ""
	}
	return in.unsupported(false).Text
}

// OldInstallerOf is OldInstaller for the settings of a group with a version, without the state of single nodes.
func OldInstallerOf(inv *inventory.Inventory, g *inventory.Group, v *inventory.ImageVersion) string {
	image, ok := inv.OSImageByID(v.Image)
	_, hasCluster := inv.Cluster()
	if !ok || !hasCluster {
		return ""
	}
	typical := &inventory.Node{Group: g.ID}
	for n := range inv.NodesOf(g.ID) {
		typical.MAC = n.MAC
		typical.Interfaces = n.Interfaces
		break
	}
	return installation{Site{Inventory: inv}, typical, image, v}.unsupported(false).Text
}

// withIgnored adds a problem to the report of a success, if the installer has ignored optional parts of the plan, root=compressed
// or fips=1.
func (s Site) withIgnored(n *inventory.Node, r Report) Report {
	if r.Stage != StageSuccess {
		return r
	}
	in, err := s.installation(n, r.Version)
	if err != nil {
		return r
	}
	all := problem.Join(r.Problems, r.Topics)
	if p := in.unsupported(true); p.Text != "" {
		all = append(all, p)
	}
	if g, ok := s.Inventory.GroupByID(n.Group); ok {
		for _, text := range bootpath.NotCompressed(s.Inventory, g, n, in.version) {
			all = append(all, problem.New(problem.CompressedRoot, "", text))
		}
	}
	if err := bootpath.CheckFIPS(in.image.Name, in.image.OSImageSettings); err != nil { // stored by an earlier release
		all = append(all, problem.New(problem.FIPS, "", err.Error()))
	}
	r.Problems, r.Topics = problem.Split(all)
	return r
}

// addOldFields sets the fields that only the installer of release e94f7f4 reads.
func (p *Plan) addOldFields() {
	p.SeedSeconds = oldSeedSeconds
	for n := range p.Interfaces {
		i := &p.Interfaces[n]
		i.Domain, i.Gateway = cmp.Or(i.Search...), cmp.Or(i.Gateway, i.Gateway6)
	}
}
