package settings

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

func TestBootNetworks(t *testing.T) {
	prefix := netip.MustParsePrefix
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Head{ID: 1, Name: "h1", Address: netip.MustParseAddr("10.1.0.1")})
	tx.Put(&inventory.Network{ID: 11, Name: "served", Prefix: prefix("10.1.0.0/24"), Range: inventory.AddrRanges{{Start: netip.MustParseAddr("10.1.0.9"), End: netip.MustParseAddr("10.1.0.9")}}})
	tx.Put(&inventory.Network{ID: 12, Name: "silent", Prefix: prefix("10.1.0.0/16")})
	tx.Put(&inventory.Network{ID: 13, Name: "away", Prefix: prefix("10.2.0.0/16")})
	for i, g := range []struct {
		network inventory.ID
		nodes   int
		stage   string
	}{{11, 1, ""}, {12, 2, inventory.StageRequest}, {13, 2, ""}, {13, 0, ""}, {13, 2, plan.StageRequest}, {12, 2, plan.StageRequest}} {
		group := inventory.ID(20 + i)
		tx.Put(&inventory.Group{ID: group, Name: fmt.Sprintf("g%d", i), Interfaces: []inventory.Interface{{ID: 1, Name: inventory.BootIF, Network4: g.network}}})
		for n := range g.nodes {
			id := inventory.ID(100 + 10*i + n)
			tx.Put(&inventory.Node{ID: id, Name: fmt.Sprintf("node%d", id), Group: group})
			if n == 0 && g.stage != "" {
				tx.Put(&inventory.Status{Node: id, Stage: g.stage})
			}
		}
	}
	want := []string{
		"the nodes of group 'g1' boot from network 'silent', on which no head answers DHCP: luna network set silent dhcp=yes dhcp_range=START-END",
		"the nodes of group 'g2' boot from network 'away', in which no head has an address, and which has no gateway: luna network set away gateway=ADDRESS",
		"the nodes of group 'g4' boot from network 'away', in which no head has an address, and which has no gateway: luna network set away gateway=ADDRESS",
	}
	problems, _ := split(list(steps, tx.Commit(1), scope{groups: true}))
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(listed(problems)))); diff != "" {
		t.Error(diff)
	}
}

func TestAdviceOnPinWithoutCompressedRoot(t *testing.T) {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.OSImage{ID: 1, Name: "o"})
	tx.Put(&inventory.ImageVersion{ID: "v1", Image: 1, Ready: true})
	tx.Put(&inventory.ImageVersion{ID: "v2", Image: 1, Ready: true, Created: time.Now(), CompressedRoot: inventory.Artifact{SHA256: "ab"}})
	tx.Put(&inventory.Group{ID: 2, Name: "g", OSImage: 1, Root: new("compressed")})
	for i, pin := range []*string{new("v1"), new("v1"), new("v2"), nil} {
		tx.Put(&inventory.Node{ID: inventory.ID(10 + i), Name: fmt.Sprint("n", i+1), Group: 2, Version: pin})
	}
	want := []string{"n[1-2]: group 'g' has root=compressed, but version v1 has no compressed root, so the nodes unpack the image to a tmpfs: change the pinned version to v2"}
	_, got := new(Cache).Status(tx.Commit(1))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
