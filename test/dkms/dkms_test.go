package dkms

import (
	_ "embed" // mktree.sh
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

//go:embed mktree.sh
var mktree string

const (
	gpusPage       = "../../docs/gpus.md"
	secureBootPage = "../../docs/secure-boot.md"

	ofKernel = "the image has the newer kernel"
	ofDriver = "DKMS has installed no module of acpi-call"
	ofVendor = "the vendor modules"
	ofKey    = "the image has a private key"
)

// TestKernelUpdate follows the manual with one image, and makes the usual mistakes with a copy.
func TestKernelUpdate(t *testing.T) {
	soak.Only(t, "downloads a kernel, compiles a driver, and boots two machines")
	s := sitetest.Mesh(t.Context(), t, labtest.New(t, "dkms"), sitetest.Bin(t), 1)
	cached, err := lab.ScriptTree(t.Context(), "dkms13", mktree, labtest.Log(t))
	imagetest.Must(t, err)
	c := image{T: t, site: s, name: "compute", tree: labtest.CopyTree(t, cached), savedKey: filepath.Join(t.TempDir(), "compute.key")}
	sitetest.AddCompute(t, s, c.tree, sitetest.KernOpts)
	update := labtest.CodeBlocks(t, gpusPage, "Update the kernel", 3)
	install, finish := update[0], update[2]
	key := labtest.CodeBlocks(t, secureBootPage, "Keep the signing key off the nodes", 2)
	saveKey, lendKey := key[0], key[1]

	old := c.kernel()
	c.run(labtest.CodeBlocks(t, gpusPage, "DKMS on Debian", 1)[0])
	signer := c.signer()
	if signer == "" {
		t.Fatal("DKMS has not signed the module")
	}
	c.expect(c.run("luna osimage build compute"), ofKey)
	c.run(saveKey)
	c.expect(c.run("luna osimage build compute --test --check 'modprobe acpi_call && grep acpi_call /proc/modules'"))

	careless := c
	careless.name, careless.tree = "careless", filepath.Join(t.TempDir(), "careless")
	sitetest.Luna(t, s, "osimage", "clone", c.name, careless.name, "--path", careless.tree)

	c.runAfter(lendKey, install)
	c.expect(c.run("luna osimage set compute kernver="+old+"; luna osimage build compute; luna osimage set compute kernver="), ofKernel)
	newest := c.run("ls /opt/luna/os/compute/lib/modules | sort -V | tail -1")
	if newest == old {
		t.Fatalf("the mirror has no newer kernel than %s", old)
	}
	c.expect(c.runAfter(lendKey, finish)) // the test of an image also checks the running kernel
	c.run("luna osimage unpack compute && test ! -s /opt/luna/os/compute/var/lib/dkms/mok.key")
	if kernel, now := c.kernel(), c.signer(); kernel != newest || now != signer {
		t.Errorf("the version has the kernel %s and the signer %s, want %s and %s", kernel, now, newest, signer)
	}

	careless.run("luna osimage shell compute apt-get install -y linux-image-amd64")
	careless.lacksDriver()
	careless.run("luna osimage shell compute env DEBIAN_FRONTEND=noninteractive apt-get purge -y linux-image-" + old + " linux-headers-" + old)
	careless.lacksDriver()
	careless.run(install + "luna osimage shell compute dkms autoinstall -k " + newest)
	careless.expect(careless.run("luna osimage build compute"))
	if now := careless.signer(); now != "" {
		t.Errorf("without the key, the module has the signer %s", now)
	}
	const signAgain = `luna osimage shell compute sh -ec 'dkms unbuild $(dkms status | cut -d, -f1); dkms autoinstall'`
	careless.runAfter(lendKey, signAgain)
	if now := careless.signer(); now != signer {
		t.Errorf("with the key, the module has the signer %q, want %s", now, signer)
	}
	saved := c.run("cksum /root/compute.key")
	careless.runAfter(lendKey, "rm /opt/luna/os/compute/var/lib/dkms/mok.pub; "+signAgain+" || true")
	if now := c.run("cksum /root/compute.key"); now != saved {
		t.Error("without a certificate, DKMS has overwritten the saved key")
	}
}

// image runs the manual's commands for "compute" with an osimage of the lab.
type image struct {
	*testing.T
	site                 *site.Site
	name, tree, savedKey string
}

// run returns the output of a script. The script runs outside the lab, which has no access to the mirror.
func (i image) run(script string, wrapper ...string) string {
	i.Helper()
	script = strings.NewReplacer(
		"/opt/luna/os/compute", i.tree, "/root/compute.key", i.savedKey, " compute", " "+i.name,
		"linux-image-amd64", "linux-image-cloud-amd64", "linux-headers-amd64", "linux-headers-cloud-amd64",
		" --test ", " --test --timeout 30m ", // for a busy host
	).Replace(script)
	argv := append(wrapper, "bash", "-ec", script)
	cmd := exec.CommandContext(i.Context(), argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "PATH="+i.site.Bin+":"+os.Getenv("PATH"), "LUNA_SOCKET="+i.site.Heads[0].Socket(), "HOME="+i.site.Lab.Dir(), "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	i.Logf("%s\n%s", script, out)
	if err != nil {
		i.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

// runAfter runs a script in the shell that the first line of a block opens, after the other lines.
func (i image) runAfter(block, script string) string {
	i.Helper()
	shell, rest, _ := strings.Cut(block, "\n")
	return i.run(rest+script, strings.Fields(shell)...)
}

func (i image) kernel() string {
	i.Helper()
	return i.run("luna osimage shell compute uname -r 2>/dev/null")
}

// signer returns the ID of the key that has signed the module of the selected kernel, or "".
func (i image) signer() string {
	i.Helper()
	return i.run("luna osimage shell compute modinfo -F sig_key acpi_call 2>/dev/null")
}

// lacksDriver verifies that a build is refused for the driver.
func (i image) lacksDriver() {
	i.Helper()
	if out := i.run("! luna osimage build compute"); !strings.Contains(out, ofDriver) {
		i.Errorf("the refusal lacks %q", ofDriver)
	}
}

// expect verifies that a build has given the wanted warnings once, and no other warning about kernels, drivers or keys.
func (i image) expect(output string, wanted ...string) {
	i.Helper()
	for _, warning := range []string{ofKernel, ofVendor, ofKey} {
		got, want := strings.Count(output, "warning: "+warning), strings.Count(strings.Join(wanted, "\n"), warning)
		if got != want {
			i.Errorf("the build has warned %d times of %q, want %d", got, warning, want)
		}
	}
}
