package secureboot

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestSignedIPXE boots with secureboot=ipxe. No Debian release has the signed files of iPXE 2.0. So the firmware gets the test key
// of the package ovmf, which signs the shim and the iPXE of Debian 13. The kernel keeps the signature of Debian, which only the
// shim of the image trusts. The firmware starts iPXE directly: a shim of Debian in the place of iPXE's shim would already trust the kernel.
func TestSignedIPXE(t *testing.T) {
	c := newCluster(t, "sbipxe", 1)
	ipxe, err := lab.ScriptTree(t.Context(), "ipxe13", `mmdebstrap --variant=extract --include=ipxe trixie "$1" ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"} >&2`, labtest.Log(t))
	must(t, err)
	const testKey, shim = "/usr/share/ovmf/PkKek-1-snakeoil", "/usr/lib/shim/shimx64.efi"
	dir := t.TempDir()
	imagetest.Run(t, "openssl", "rsa", "-passin", "pass:snakeoil", "-in", testKey+".key", "-out", dir+"/key")
	must(t, os.Mkdir(dir+"/x86_64-sb", 0o755))
	for _, f := range [][2]string{
		{c.tree + shim, c.tree + shim + ".signed"},
		{ipxe + "/usr/lib/ipxe/snponly.efi", dir + "/x86_64-sb/shimx64.efi"},
		{ipxe + "/usr/lib/ipxe/snponly.efi", dir + "/x86_64-sb/snponly.efi"},
	} {
		imagetest.Run(t, "sbsign", "--key", dir+"/key", "--cert", testKey+".pem", "--output", f[1], f[0])
	}
	imagetest.Run(t, "cp", "/usr/share/OVMF/OVMF_VARS_4M.snakeoil.fd", c.Lab.Dir()+"/"+node+".vars")
	c.luna("osimage", "pack", "compute")
	c.luna("group", "set", "compute", "secureboot=ipxe")
	c.luna("node", "set", node, "mac="+mac.String())

	m := c.switchOn(lab.UEFI)
	c.says("has no signed iPXE", "why", node)
	m.Kill()

	h := c.Heads[0]
	h.Agent.Kill9()
	must(t, h.StartAs(t.Context(), "--name", h.Name, "--data-dir", h.Dir(), "--bind", h.Addr.String(), "--socket", h.Socket(), "--ipxe-dir", dir))
	c.switchOn(lab.UEFI)
	c.waitForInstaller()
	if events := fmt.Sprint(c.events()); !strings.Contains(events, "/shim.efi") {
		t.Errorf("iPXE has not needed the shim of the image:\n%s", events)
	}
}
