package distributions

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

const (
	recipesPage = "../../docs/first-image.md"
	imageDir    = "/opt/luna/os/compute" // as in the recipes
)

// quote returns a text as one word of a shell command.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// aptSettings returns the settings with which the apt of this machine reaches its mirror.
func aptSettings(t *testing.T) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "apt-config", "dump", "Acquire::Check-Valid-Until", "Acquire::http::Proxy").Output()
	must(t, err)
	return string(out) + `Acquire::Retries "3";`
}

// script returns commands that run without questions.
func (s system) script(commands string) string { return s.unattended + "\n" + commands }

// inServer returns commands that run a script in the server tree $server. The mounts end with the script.
func (s system) inServer(commands string) string {
	const enter = `mount --bind "$1" "$1"
		mount -t proc proc "$1/proc"
		mount --rbind /sys "$1/sys"
		mount --rbind /dev "$1/dev"
		cp --remove-destination /etc/resolv.conf /etc/hosts "$1/etc/"
		exec chroot "$1" /usr/bin/env -u TMPDIR -u SSL_CERT_FILE LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin bash -ec "$2"`
	return fmt.Sprintf(`unshare --mount --pid --fork --kill-child sh -ec %s sh "$server" %s`, quote(enter), quote(s.script(commands)))
}

// buildTree returns the tree that commands create in the directory $1.
func buildTree(t *testing.T, name, commands string) (string, error) {
	t.Helper()
	script := "set -e; exec >&2; export APT_SETTINGS=" + quote(aptSettings(t)) + "\n" + commands
	return lab.ScriptTree(t.Context(), name, script, labtest.Log(t))
}

// downloadServer returns the tree of a server that can run the recipe. An error means that the system cannot be downloaded.
func (s system) downloadServer(t *testing.T) (string, error) {
	t.Helper()
	return buildTree(t, "server", s.base+"\nserver=$1\n"+s.inServer(s.download))
}

// recipeText returns the recipe of the manual.
func (s system) recipeText(t *testing.T) string {
	t.Helper()
	text := labtest.CodeBlocks(t, recipesPage, s.recipe, 1)[0]
	for i := 0; i < len(s.edits); i += 2 {
		if !strings.Contains(text, s.edits[i]) {
			t.Fatalf("the recipe for %s lacks %q:\n%s", s.recipe, s.edits[i], text)
		}
		text = strings.ReplaceAll(text, s.edits[i], s.edits[i+1])
	}
	return text
}

// followRecipe returns the image that the recipe creates on a copy of the server.
func (s system) followRecipe(t *testing.T, server string) string {
	t.Helper()
	// The password is the answer to passwd. The recipes assume that /opt/luna/os exists, as on a head.
	recipe := fmt.Sprintf("mkdir -p /opt/luna/os\n{\n%s} < <(yes %s)", s.recipeText(t), labtest.FirstImagePassword)
	image, err := buildTree(t, s.id, `server=$1.server
		trap 'rm -rf --one-file-system "$server"' EXIT
		cp -a `+quote(server)+` "$server"
		`+s.inServer(recipe)+`
		mv "$server`+imageDir+`" "$1"`)
	must(t, err)
	return image
}

// keepTreesIn makes the lab keep its trees in a directory. Without one, each run downloads the present state of the system.
func (s system) keepTreesIn(t *testing.T, dir string) {
	t.Helper()
	if dir == "" {
		dir = "/var/cache/luna-lab/distribution-" + s.id // make clean removes it after an interruption
		must(t, os.RemoveAll(dir))
		t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	}
	t.Setenv("LUNA_LAB_CACHE", dir)
}
