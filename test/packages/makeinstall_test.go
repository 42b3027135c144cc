package packages

import (
	"net/netip"
	"testing"

	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestMakeInstall verifies that `make install` leaves a head that starts, and keeps the man pages of other programs.
func TestMakeInstall(t *testing.T) {
	for name, prefix := range map[string]string{"usr": "/usr", "local": "/usr/local"} {
		t.Run(name, func(t *testing.T) {
			l, root, tools := labtest.New(t, "makeinst"), release.Root(t), t.TempDir()
			// The container has no compiler, so the programs come from `make build`.
			shell(t, `cp "$(command -v make)" "$1"`, tools)
			host, err := l.Host(t.Context(), "head1", netip.MustParsePrefix("10.30.255.254/16"))
			must(t, err)
			c, err := host.Boot(t.Context(), labtest.HeadTree(t), root, tools)
			must(t, err)
			head{c, t}.run("sh", "-exc", `install -D /dev/null "$3/share/man/man1/other.1"
				for round in 1 2; do "$1/make" -s -C "$2" --assume-old build install PREFIX="$3"; done
				ls "$3/share/man/man1/other.1" "$3/share/man/man1/luna.1.gz"
				test -x "$(sed -n 's/^#*installer: //p' /etc/luna/agent.yaml)"
				systemctl enable --now luna
				"$3/bin/luna" cluster init --frontend_address 10.30.255.254 --user luna
				id luna`, "sh", tools, root, prefix)
		})
	}
}
