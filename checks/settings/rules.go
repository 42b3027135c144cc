package settings

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/inventory"
)

// rule finds one kind of faults.
type rule struct {
	name string // with dashes for blanks, the code of its warnings, which never changes
	find finder
}

type finder func(*inventory.Inventory, scope) []fault

// rules apply to each command and to the status. A rule reads only the types of objects in sources. Each rule needs an example
// in agent.TestWarningsAppearInStatus.
var rules = slices.Concat(settingRules, renderRules, contentRules)

// renderRules and contentRules read only what templates can see. Each fault of renderRules concerns the files of one node.
var (
	renderRules  = []rule{{"templates", withPromoted(ofTemplates)}, {"files of tags", ofTags}}
	contentRules = []rule{{"leftovers in files", withPromoted(ofLeftovers)}}
)

var settingRules = []rule{
	{"network", ofNetworks},
	{"long search list", ofSearch},
	{"netmasks", ofNetmasks},
	{"addresses of heads", ofHeadAddresses},
	{"interfaces", ofGroupInterfaces},
	{"routers", ofRouters},
	{"addresses of BMCs", eachGroup(ofBMCAddresses)},
	{"name servers", eachGroup(ofNameServers)},
	{"foreign name servers", ofForeignNameServers},
	{"pins and kernel options", ofBoots},
	{"not promoted", eachGroup(ofPromotion)},
	{"fips", ofFIPS},
	{"mac addresses", ofMACs},
	{"accounts", ofAccounts},
	{"password hashes", ofHashes},
	{"secrets", ofSecrets},
	{"homes", ofHomes},
	{"owners of files", ofOwners},
	{"zones", ofZones},
	{"former zones", ofFormerZones},
	{"old addresses", ofOldAddresses},
	{"no root", ofNoRoot},
	{"unused partscript", eachGroup(ofUnusedPartScript)},
	{"unused disks", eachGroup(ofUnusedDisks)},
	{"torrent_if", eachGroup(ofTorrent)},
	{"refused boot", eachTarget(ofRefusal)},
	{"boot loaders for disks", eachTarget(ofFirmware)},
	{"compressed root", eachTarget(ofCompressed)},
	{"secure boot", eachTarget(ofSecureBoot)},
	{"grub", eachGroup(ofGRUB)},
	{"netboot entries", ofNetboots},
	{"netboot options", ofNetbootOptions},
	{"netboot with secure boot", ofSelections},
	{"rolled-back pin", ofRolledBackPins},
	{"frontend_port", ofPort},
}

// steps are the rules about the next steps of a setup. Each new cluster passes through these states, so Review leaves them out.
// They are not cached: they may read the reports of nodes, but must not read all nodes.
var steps = []rule{
	{"not built", eachOSImage(ofNotBuilt)},
	{"group behind", eachGroup(ofLag)},
	{"unreachable", eachGroup(ofUnreachable)},
	{"no dhcp", eachGroup(ofNoDHCP)},
	{"switch login", ofSwitches},
	{"no forwarders", ofForwarders},
}

func list(rules []rule, inv *inventory.Inventory, s scope) (all []fault) {
	s.ownBoot = sync.OnceValue(func() []*inventory.Node { return s.withOwnBoot(inv) })
	for _, r := range rules {
		ofRule := &meaning{code: strings.ReplaceAll(r.name, " ", "-")}
		for _, f := range r.find(inv, s) {
			f.meaning = cmp.Or(f.meaning, ofRule)
			all = append(all, f)
		}
	}
	return all
}

// ByRule returns the messages of each rule, also of the rules that find nothing.
func ByRule(inv *inventory.Inventory) map[string][]string {
	found := map[string][]string{}
	for _, r := range slices.Concat(rules, steps) {
		found[r.name] = listed(list([]rule{r}, inv, everything(inv)))
	}
	return found
}
