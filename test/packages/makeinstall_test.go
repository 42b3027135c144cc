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
			h := head{c, t}
			h.expectRaise("the installation", func() {
				h.run("sh", "-exc", `install -D /dev/null "$3/share/man/man1/other.1"
					for round in 1 2; do "$1/make" -s -C "$2" --assume-old build install PREFIX="$3"; done`, "sh", tools, root, prefix)
			})
			h.expectRaise("the start", func() { h.run("systemctl", "enable", "--now", "luna") })
			h.run("sh", "-exc", `ls "$1/share/man/man1/other.1" "$1/share/man/man1/luna.1.gz"
				test -x "$(sed -n 's/^#*installer: //p' /etc/luna/agent.yaml)"
				"$1/bin/luna" cluster init --frontend_address 10.30.255.254 --user luna
				id luna`, "sh", prefix)
		})
	}
}
