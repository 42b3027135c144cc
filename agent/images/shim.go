package images

import (
	"os"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/uefica"
)

// checkShim records the CAs of a new shim, and warns if nodes may not trust them.
func (p *builder) checkShim(s *inventory.SignedBoot) {
	if s.Shim.SHA256 == "" {
		return
	}
	s.ShimIssuers, s.ShimChains = p.shimCAs(*s)
	var before []string
	if v, ok := p.start.BootVersion(p.osimage.ID); ok {
		before, _ = p.shimCAs(v.SecureBoot)
	}
	p.warnings = append(p.warnings, method.ShimWarnings(p.start, p.osimage, *s, before)...)
}

// shimCAs returns the recorded CAs of a shim. Without a record, as in a version of an earlier format, it reads the stored file.
func (p *builder) shimCAs(s inventory.SignedBoot) (issuers, chains []string) {
	if s.Shim.SHA256 == "" || len(s.ShimIssuers) > 0 {
		return s.ShimIssuers, s.ShimChains
	}
	f, err := os.Open(p.store.Path(s.Shim.SHA256))
	if err != nil {
		return nil, nil // this head does not hold the version
	}
	defer f.Close()
	return uefica.OfProgram(f)
}
