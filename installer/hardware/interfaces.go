package hardware

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
	"github.com/clustervision/luna/plan/problem"
)

var (
	// plainEthernet matches the cards that have one Ethernet port for each PCI function. Those of Mellanox and Chelsio can have more,
	// and those of Mellanox can also run InfiniBand.
	plainEthernet = regexp.MustCompile(`^Ethernet (8086|14e4|10ec|1af4):`)
	anyNetwork    = regexp.MustCompile(`^(Ethernet|InfiniBand|network) `)
	nameOnPCI     = regexp.MustCompile(`^en[osp]\d[\dsfnp]*$`)
)

// MissingCards returns the interfaces for which the machine in root certainly has no card. The installer knows neither the drivers nor
// the names of the installed system, so only the PCI bus can tell.
func MissingCards(root string, interfaces []plan.Interface, booted string) (all []problem.Problem) {
	at := slices.IndexFunc(interfaces, func(i plan.Interface) bool { return i.MAC != "" })
	if at < 0 || !isOnPCI(root, interfaces[at].MAC) { // the cards of this machine are elsewhere
		return nil
	}
	hasBootAddress := len(interfaces[at].Addresses) > 0 // otherwise another interface may be a name for the boot card
	var cards []string
	parts, _ := machine(root).cards()
	for _, p := range parts {
		if plainEthernet.MatchString(p.Name) {
			cards = append(cards, slices.Repeat([]string{p.Name}, p.Count)...)
		} else if anyNetwork.MatchString(p.Name) {
			return nil
		}
	}
	for _, i := range interfaces {
		isInfiniBand := i.Type == plan.TypeInfiniBand || strings.HasPrefix(i.Name, "ib") && i.Type == ""
		isSecondCard := nameOnPCI.MatchString(i.Name) && i.Name != booted && hasBootAddress
		isMissing := isInfiniBand || isSecondCard && len(cards) == 1
		isNeeded := len(i.Addresses) > 0 && !netconf.IsOptional(i.Params)
		if isMissing && isNeeded && i.Parent == "" {
			all = append(all, problem.OfCard(i.Name, cards))
		}
	}
	return all
}

// isOnPCI reports whether the card with a MAC address is a PCI device.
func isOnPCI(root, mac string) bool {
	direct, _ := filepath.Glob(filepath.Join(root, "sys/bus/pci/devices/*/net/*/address"))
	virtio, _ := filepath.Glob(filepath.Join(root, "sys/bus/pci/devices/*/virtio*/net/*/address"))
	return slices.ContainsFunc(append(direct, virtio...), func(file string) bool { return machine("").text(file) == mac })
}
