// Package exports makes files for external programs from the inventory: zones for BIND, a configuration for
// ISC's dhcpd, SSH host keys, and the scripts of nodes.
package exports

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/dhcp"
	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/inventory"
)

// Exporter makes the files.
type Exporter struct{ mesh *mesh.Mesh }

// New returns an Exporter.
func New(m *mesh.Mesh) *Exporter { return &Exporter{m} }

// KnownHosts returns the SSH host keys of nodes as lines of a known_hosts file.
func (e *Exporter) KnownHosts(nodes []*inventory.Node) api.KnownHosts {
	text, without := dns.KnownHosts(e.mesh.View(), nodes)
	return api.KnownHosts{Text: text, Without: append([]string{}, without...)}
}

// Script returns the script of a node at a step. Secrets are masked.
func (e *Exporter) Script(n *inventory.Node, step string) (string, error) {
	site := boot.Site{Inventory: e.mesh.Present(), Live: e.mesh.Serves}
	if step == "boot" {
		return site.BootScript(n, "masked"), nil
	}
	plan, err := site.Plan(n, "")
	if err != nil {
		return "", inventory.Errorf(inventory.KindRefused, "node", n.Name, "%v", err)
	}
	return boot.InstallScript(plan, boot.Scripts), nil
}

// Zones returns the DNS zones as files for BIND. With write, Zones also writes the files into named_zone_dir,
// and reloads BIND. A head without named_zone_dir has no BIND: then Zones returns a notice instead.
func (e *Exporter) Zones(ctx context.Context, write bool) (api.Exported, error) {
	inv := e.mesh.View()
	c, ok := inv.Cluster()
	if !ok || c.Deleted {
		return api.Exported{}, inventory.NotFound("cluster", "general")
	}
	defaults := inventory.DefaultClusterSettings()
	dir, include := cmp.Or(c.NamedZoneDir, defaults.NamedZoneDir), cmp.Or(c.NamedIncludeFile, defaults.NamedIncludeFile)
	files, notices, err := dns.Files(inv, *include, *dir)
	if err != nil {
		return api.Exported{}, err
	}
	out := api.Exported{Files: []api.ExportedFile{}, Notices: []string{}}
	for _, n := range notices {
		out.Notices = append(out.Notices, "network '"+n.Network+"': "+n.Text)
	}
	st, err := os.Stat(*dir)
	exists := err == nil && st.IsDir()
	if write && !exists {
		out.Notices = append(out.Notices, fmt.Sprintf("nothing is written: this head has no directory %s (named_zone_dir); --export DIR writes the files elsewhere", *dir))
		return out, nil
	}
	for _, f := range files {
		out.Files = append(out.Files, api.ExportedFile{Path: f.Path, Content: f.Text, Changed: exists && !f.InPlace()})
	}
	if write {
		if err := dns.Write(files, *dir); err != nil {
			return api.Exported{}, err
		}
		out.Notices = append(out.Notices, reloadBIND(ctx)...)
	}
	return out, nil
}

// bindUnits are the names of BIND's systemd unit in the RHEL family, with and without a chroot, and in
// Debian.
var bindUnits = []string{"named.service", "named-chroot.service", "bind9.service"}

// reloadBIND reloads the zones of a BIND on the local head, and returns a notice after an error.
func reloadBIND(ctx context.Context) []string {
	if _, err := exec.LookPath("systemctl"); err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for _, unit := range bindUnits {
		if exec.CommandContext(ctx, "systemctl", "is-active", "--quiet", unit).Run() != nil {
			continue
		}
		if b, err := exec.CommandContext(ctx, "systemctl", "reload", unit).CombinedOutput(); err != nil {
			return []string{fmt.Sprintf("%s could not be reloaded (%v: %s): see `systemctl status %s`", unit, err, strings.TrimSpace(string(b)), unit)}
		}
		return nil
	}
	return []string{"no BIND runs on this head, so the files have no effect at present"}
}

// DHCPConfig returns the inventory as a configuration of ISC's dhcpd.
func (e *Exporter) DHCPConfig(failover bool) (api.Exported, error) {
	out := api.Exported{Files: []api.ExportedFile{}, Notices: []string{}}
	files, err := dhcp.ExportDHCPD(e.mesh.View(), failover, devices())
	for _, name := range slices.Sorted(maps.Keys(files)) {
		out.Files = append(out.Files, api.ExportedFile{Path: name, Content: files[name]})
	}
	return out, err
}

// devices returns the addresses of each network device of the local head.
func devices() [][]netip.Addr {
	byIndex := map[int][]netip.Addr{}
	for a, i := range identity.Interfaces() {
		if i.Flags&net.FlagLoopback == 0 {
			byIndex[i.Index] = append(byIndex[i.Index], a)
		}
	}
	return slices.Collect(maps.Values(byIndex))
}
