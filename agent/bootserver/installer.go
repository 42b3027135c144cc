package bootserver

import (
	"cmp"
	"runtime"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// installerWarnings names each installer that the local head lacks for the stored image versions.
func installerWarnings(files *boot.Files, inv *inventory.Inventory) (list []finding.Warning) {
	checked := map[string]bool{}
	for v := range inv.Versions() {
		arch := cmp.Or(files.Architecture(v), runtime.GOARCH)
		if checked[arch] {
			continue
		}
		checked[arch] = true
		if err := files.Installers.Check(arch); err != nil {
			list = append(list, finding.New(finding.InstallerMissing, "nodes cannot boot from this head, which has "+err.Error(), finding.Subjects{"arch": arch}))
		}
	}
	return list
}
