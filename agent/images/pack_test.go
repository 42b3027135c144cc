package images

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

func TestPackChecksTheInstaller(t *testing.T) {
	for program, want := range map[string]string{
		strings.Replace(boot.InstallerMark, " mac", "", 1): "", // release 2.1.0
		boot.InstallerMark:                           "",
		"luna-install features: base small-initrd\n": "lacks the features identity",
		`json:"seed_seconds"`:                        "cannot unpack",
	} {
		p := packer{osimage: &inventory.OSImage{Name: "compute"}}
		_, err := p.features([]byte(program), "/installer")
		got := strings.Join(p.warnings, "\n")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: got %q, want %q", program, got, want)
		}
	}
}
