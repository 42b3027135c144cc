package images

import (
	"encoding/json"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/swarm"
)

// The keeper needs the descriptors after each change of the inventory.
func TestDescriptorsAreParsedOnce(t *testing.T) {
	named := func(name string) inventory.Artifact {
		return inventory.Artifact{SHA256: name, Descriptor: json.RawMessage(`{"name": "` + name + `"}`)}
	}
	k := &keeper{parsed: map[*inventory.ImageVersion][]swarm.Descriptor{}}
	v := &inventory.ImageVersion{ID: "1", Kernel: named("kernel"), Initrd: named("initrd"), Root: named("root")}
	allocations := testing.AllocsPerRun(10, func() {
		if all, err := k.descriptors(v); err != nil || len(all) != 3 || all[2].Name != "root" {
			t.Errorf("got %v, %v", all, err)
		}
	})
	if allocations > 0 {
		t.Errorf("a repeated call makes %.0f allocations", allocations)
	}

	changed := *v
	changed.Root = named("other")
	if all, err := k.descriptors(&changed); err != nil || all[2].Name != "other" {
		t.Errorf("a changed version with the same ID gives %v, %v", all, err)
	}
}
