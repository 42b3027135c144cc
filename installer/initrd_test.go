package installer

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

type withoutTools struct{ host.Host }

func (withoutTools) HasTools() bool { return false }

// TestInitrdAgreesWithHeads: the installer starts the complete initrd exactly if luna node show announces it.
func TestInitrdAgreesWithHeads(t *testing.T) {
	for _, torrentIF := range []string{"", "BOOTIF", "BMC", "ib0", "ib0.8001", "same", "far", "bare", "unaddressed"} {
		for _, other := range []string{"", "script", "disks", "no dracut"} {
			inv, n, v := torrentSite(torrentIF, other)
			p, err := boot.Site{Inventory: inv}.Plan(n, "")
			if err != nil {
				t.Fatal(err)
			}
			var in Installer
			in.host = withoutTools{}
			sent, err := json.Marshal(p)
			if err == nil {
				err = json.Unmarshal(sent, &in.plan)
			}
			if err != nil {
				t.Fatal(err)
			}
			if path := method.Of(inv, n, v); in.needsCompleteInitrd() != (path.Initrd == method.SmallComplete) {
				t.Errorf("torrent_if %q, %q: the installer does not follow %+v", torrentIF, other, path)
			}
		}
	}
}

// torrentSite returns a node in three networks. The head is in the first two.
func torrentSite(torrentIF, other string) (*inventory.Inventory, *inventory.Node, *inventory.ImageVersion) {
	address := func(network inventory.ID, last byte) netip.Addr {
		return netip.AddrFrom4([4]byte{10, byte(network), 0, last})
	}
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Cluster{})
	for id := inventory.ID(1); id <= 3; id++ {
		tx.Put(&inventory.Network{ID: id, Name: fmt.Sprint("net", id), Prefix: netip.PrefixFrom(address(id, 0), 16)})
	}
	tx.Put(&inventory.Head{ID: 4, Name: "h1", Address: address(1, 200), Addresses: []netip.Prefix{netip.PrefixFrom(address(1, 200), 16), netip.PrefixFrom(address(2, 200), 16)}})
	tx.Put(&inventory.OSImage{ID: 5, Name: "o"})
	v := &inventory.ImageVersion{
		ID: "v1", Image: 5, Ready: true, TokenInInitrd: true, NoShell: other == "no dracut",
		SmallInitrd: inventory.Artifact{SHA256: "ab"}, Compression: inventory.CompressionGzip,
	}
	g := &inventory.Group{ID: 6, Name: "g", OSImage: 5, Root: new(plan.RootTmpfs)}
	n := &inventory.Node{ID: 7, Name: "n1", Group: 6, Interfaces: map[inventory.ID]inventory.Addresses{}}
	for name, network := range map[string]inventory.ID{"BOOTIF": 1, "BMC": 2, "ib0": 2, "ib0.8001": 2, "same": 1, "far": 3, "bare": 0, "unaddressed": 2} {
		id := inventory.ID(len(g.Interfaces) + 1)
		g.Interfaces = append(g.Interfaces, inventory.Interface{ID: id, Name: name, Network4: network})
		if network != 0 && name != "unaddressed" {
			n.Interfaces[id] = inventory.Addresses{V4: address(network, byte(id))}
		}
	}
	if torrentIF != "" {
		g.TorrentIF = &torrentIF
	}
	switch other {
	case "script":
		g.PostScript = new("date")
	case "disks":
		g.Root = new(plan.RootDisk)
	}
	tx.Put(v)
	tx.Put(g)
	tx.Put(n)
	return tx.Commit(1), n, v
}
