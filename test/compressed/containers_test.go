package compressed

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// installApptainer creates the content of /opt/apptainer in the directory $1.
const installApptainer = `micromamba create --yes --quiet --always-copy --override-channels -c conda-forge -p "$1" --relocate-prefix /opt/apptainer apptainer >&2`

// prepareTree adds a container to the tree $1, as a directory and as an archive. It removes large drivers, which only slow the build down.
const prepareTree = `cd "$1"
mkdir -p srv/box/bin srv/box/etc
cp usr/bin/busybox srv/box/bin/sh
echo container >srv/box/etc/place
tar -C srv/box -cf srv/box.tar .
rm -r usr/lib/firmware usr/lib/modules/*/kernel/sound
cd usr/lib/modules/*/kernel/drivers
rm -r gpu media infiniband net/wireless net/ethernet
chroot "$1" depmod "$(ls "$1"/usr/lib/modules)"`

// inContainer prints a file of the container, after a change of the file.
const inContainer = ` sh -c 'echo changed >>/etc/place && cat /etc/place'`

// TestContainers runs Podman and Apptainer on a compressed root, as root and as a user. The node has the packages and the files
// of the manual.
func TestContainers(t *testing.T) {
	soak.Only(t, "an emulated machine needs minutes for a complete distribution")
	manual := labtest.CodeBlocks(t, "../../docs/reference/stateless.md", "Containers", 2)
	packages := strings.TrimPrefix(strings.TrimSpace(manual[0]), "--include=")
	recipe := labtest.Recipe{Suite: "trixie", Packages: []string{packages + ",busybox-static"}}
	tree := labtest.CopyTree(t, recipe.Tree(t, "../../docs/first-image.md"))
	imagetest.Run(t, "sh", "-ec", prepareTree, "sh", tree)
	_, noMicromamba := exec.LookPath("micromamba")
	if noMicromamba == nil {
		apptainer, err := lab.ScriptTree(t.Context(), "apptainer", installApptainer, labtest.Log(t))
		must(t, err)
		imagetest.Run(t, "cp", "-a", apptainer, tree+"/opt/apptainer")
	}
	c := newCluster(t, tree)
	c.luna("group", "set", "compute", "root=compressed")
	c.luna("account", "add", "carol", "uid=3001", "ssh_keys=@"+tree+"/root/.ssh/id_ed25519.pub")
	for command := range strings.Lines(manual[1]) {
		c.luna(strings.Fields(command)[1:]...)
	}
	c.luna("osimage", "pack", "compute")
	c.switchOn(2048).wait(lab.LoginPrompt(node))

	for _, user := range []string{"root", "carol"} {
		check := func(t *testing.T, command, want string) {
			t.Helper()
			if got := labtest.SSHAs(labtest.Context(t, life), t, c.Heads[0].Host, tree, user, "10.30.0.1", command); got != want {
				t.Errorf("%s prints %q, want %q", command, got, want)
			}
		}
		const changed = "container\nchanged\n"
		check(t, "id -un; findmnt -no FSTYPE --target ~", user+"\noverlay\n")
		t.Run("Podman-"+user, func(t *testing.T) {
			check(t, "podman import /srv/box.tar box >&2 && podman run --rm --pull=never box"+inContainer, changed)
			check(t, "podman run --rm --pull=never --user 1234 box sh -c 'id -u; cat /etc/place'", "1234\ncontainer\n")
		})
		t.Run("Apptainer-"+user, func(t *testing.T) {
			if noMicromamba != nil {
				t.Skip("needs Apptainer from conda-forge:", noMicromamba)
			}
			const apptainer = "PATH=/opt/apptainer/bin:$PATH apptainer "
			check(t, "cp -r /srv/box . && "+apptainer+"build box.sif box", "")
			for _, image := range []string{"box.sif", "box"} {
				check(t, apptainer+"exec --writable-tmpfs "+image+inContainer, changed)
				check(t, apptainer+"exec "+image+" sh -c 'cat /etc/place'", "container\n")
			}
		})
	}
}
