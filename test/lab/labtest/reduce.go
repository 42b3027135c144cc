package labtest

import (
	_ "embed" // reduce.sh
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
)

//go:embed reduce.sh
var reduce string

// Reduced returns a cached copy of a cached tree that boots faster: it lacks apt, Perl and most kernel modules. modules has those
// that the machine needs besides its network card. If the tree has an initrd, the copy gets a smaller one.
func Reduced(tb testing.TB, tree string, modules ...string) string {
	tb.Helper()
	script := fmt.Sprintf(`set -e
cp -a --reflink=auto '%s' "$1"
bash -s "$1" %s <<'END'
%sEND
kernel=$(ls "$1"/usr/lib/modules)
[ -e "$1/boot/initrd.img-$kernel" ] || exit 0
mount -t proc proc "$1"/proc
chroot "$1" env -u TMPDIR dracut --force --no-hostonly "/boot/initrd.img-$kernel" "$kernel"
`, tree, strings.Join(modules, " "), reduce)
	root, err := lab.ScriptTree(tb.Context(), "reduced", script, Log(tb))
	if err != nil {
		tb.Fatal(err)
	}
	return root
}

// SmallTree returns the [Reduced] copy of [Tree], which a head builds in half the time.
func SmallTree(tb testing.TB) string {
	tb.Helper()
	return Reduced(tb, Tree(tb))
}

// SmallKexecTree returns the [Reduced] copy of [lab.KexecTree], which has sshd.
func SmallKexecTree(tb testing.TB) string {
	tb.Helper()
	RequireRoot(tb)
	tree, err := lab.KexecTree(tb.Context(), Log(tb))
	if err != nil {
		tb.Fatal(err)
	}
	return Reduced(tb, tree, "bonding", "8021q", "loop", "squashfs", "overlay")
}
