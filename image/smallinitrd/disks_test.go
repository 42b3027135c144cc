package smallinitrd

import (
	"testing"

	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/test/imagetest"
)

// A SATA disk must not take the name sda from the disk of a controller whose driver comes later.
func TestKeepDiskNames(t *testing.T) {
	const sata, raid = "pci:v00008086d00002922sv0sd0bc01sc06i01\n", "pci:v00001000d000010E2sv0sd0bc01sc04i00\n"
	for name, test := range map[string]struct {
		devices map[string]string
		loads   bool
	}{
		"SATA and Ethernet": {map[string]string{"1/modalias": sata, "2/modalias": "pci:v00008086d000010C9sv0sd0bc02sc00i00\n"}, true},
		"RAID":              {map[string]string{"1/modalias": sata, "2/modalias": raid}, false},
		"Fibre Channel":     {map[string]string{"1/modalias": sata, "2/modalias": "pci:v00001077d00002261sv0sd0bc0Csc04i00\n"}, false},
		"built-in driver":   {map[string]string{"1/modalias": sata, "2/modalias": raid, "2/driver": ""}, true},
	} {
		dir := t.TempDir()
		imagetest.Write(t, dir, test.devices)
		d := drivers{modules: map[string]*kmod.Module{"ahci": {Name: "ahci", Aliases: []string{"pci:v*d*sv*sd*bc01sc06i01*"}}}}
		if d.keepDiskNames(dir); (d.modules["ahci"] != nil) != test.loads {
			t.Errorf("%s: the initrd loads ahci: %t", name, !test.loads)
		}
	}
}

func TestDiskDrivers(t *testing.T) {
	modules := testModules()
	modules["kernel/drivers/nvme/host/nvme.ko"] = nil
	checkCards(t, build(t, Build, testTree(t, debian, modules, nil)), map[string]string{e1000eCard: "e1000e nvme"})
}
