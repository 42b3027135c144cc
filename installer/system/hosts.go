package system

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"

	"github.com/clustervision/luna/installer/tree"
)

// addLocalhost makes /etc/hosts resolve localhost for all users. Container engines mount their own file, so the file of an image
// is often missing, or empty and readable only for root.
func addLocalhost(t tree.Tree) error {
	const hosts = "etc/hosts"
	resolved, err := securejoin.SecureJoin(t.Root.Name(), hosts)
	if err != nil {
		return err
	}
	name, err := filepath.Rel(t.Root.Name(), resolved)
	if err != nil {
		return err
	}
	if info, err := t.Root.Stat(name); t.Has(hosts) && (err != nil || !info.Mode().IsRegular()) {
		return fmt.Errorf("/etc/hosts leads to /%s, which is not a file in the image: remove /etc/hosts in the image", name)
	}
	old, err := t.Root.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text := string(old)
	if hasLocalhost(text, netip.Addr.Is4) {
		return nil
	}
	added := "127.0.0.1 localhost\n"
	if !hasLocalhost(text, netip.Addr.Is6) {
		added += "::1 localhost\n"
	}
	return t.Write(name, added+text, 0o644)
}

// hasLocalhost reports whether the text of a hosts file has an address of the family for localhost.
func hasLocalhost(text string, isFamily func(netip.Addr) bool) bool {
	for line := range strings.Lines(strings.ToLower(text)) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if !slices.Contains(fields, "localhost") {
			continue
		}
		if address, err := netip.ParseAddr(fields[0]); err == nil && isFamily(address) {
			return true
		}
	}
	return false
}
