package secureboot

import (
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
)

// TestLostCA builds a shim without the signature of 2011. The OVMF of Debian 12 lacks the CA of 2023.
func TestLostCA(t *testing.T) {
	const ca2011, ca2023 = "Microsoft Corporation UEFI CA 2011", "Microsoft UEFI CA 2023"
	c := newCluster(t, "sbca", 1)
	must(t, os.Remove(c.tree+"/usr/bin/dracut")) // the installer must load efivarfs itself, as in the small initrd
	c.luna("node", "set", node, "mac="+mac.String())
	c.luna("osimage", "pack", "compute")
	m := c.switchOn(lab.UEFI)
	c.says(ca2011, "node", "show", node, "-o", "json")
	m.Kill()

	imagetest.Run(t, "sbattach", "--signum", "1", "--remove", c.tree+"/usr/lib/shim/shimx64.efi.signed")
	out := c.luna("osimage", "pack", "compute", "--boot")
	t.Log(out)
	for _, want := range []string{"no longer signed under '" + ca2011, "Secure Boot on node001 will refuse"} {
		if !strings.Contains(out, want) {
			t.Errorf("the pack does not say %q", want)
		}
	}
	c.switchOn(lab.UEFI).wait(`Access Denied`)
	t.Log(c.says(ca2023+"', and the db", "why", node))
}
