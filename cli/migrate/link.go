package migrate

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// setBootLink gives the name BOOTIF to an interface. In Luna, BOOTIF has the addresses of its bond or bridge.
func setBootLink(links []*link, boot *link) {
	for lower, depth := boot.name, 0; depth < len(links); depth++ {
		at := slices.IndexFunc(links, func(l *link) bool { return slices.Contains(l.settings.Members, lower) })
		if at < 0 {
			break
		}
		if upper := links[at]; len(boot.addresses) == 0 {
			boot.addresses, upper.addresses = upper.addresses, nil
			boot.isPrimary = upper.isPrimary
		}
		lower = links[at].name
	}
	for _, l := range links {
		if at := slices.Index(l.settings.Members, boot.name); at >= 0 {
			l.settings.Members[at] = inventory.BootIF
			l.settings.Options = strings.TrimSpace(strings.Replace(l.settings.Options+" ", "primary="+boot.name+" ", "primary="+inventory.BootIF+" ", 1))
		}
		if resolved := l.settings.Resolve(l.name); resolved.Type == plan.TypeVLAN && resolved.Parent == boot.name {
			l.settings.Parent = inventory.BootIF
		}
	}
	boot.name, boot.settings.Type = inventory.BootIF, ""
}

// setType sets the type of an interface, unless its name implies the type. The result is false for an unknown type.
func (l *link) setType(text string) bool {
	kind := strings.ToLower(text)
	if kind == "omnipath" {
		kind = plan.TypeInfiniBand
	}
	if !slices.Contains([]string{"", plan.TypeEthernet, plan.TypeInfiniBand, plan.TypeBond, plan.TypeBridge, plan.TypeVLAN}, kind) {
		return false
	}
	// Both programs call a VLAN with a name such as eno1.100 ethernet.
	if implied := l.settings.Resolve(l.name).Type; kind != implied && (kind != plan.TypeEthernet || implied != plan.TypeVLAN) {
		l.settings.Type = kind
	}
	return true
}

// kind returns the type of an interface.
func (l *link) kind() string { return l.settings.Resolve(l.name).Type }

func (l *link) canHaveMembers() bool {
	return l.kind() == plan.TypeBond || l.kind() == plan.TypeBridge
}

// isAbove reports whether an interface has the named interface as a member or as its parent.
func (l *link) isAbove(name string) bool {
	return slices.Contains(l.settings.Members, name) || l.settings.Resolve(l.name).Parent == name
}

// setTag sets the VLAN ID of a BMC.
func (l *link) setTag(v value) {
	id, err := strconv.Atoi(v.text)
	if err != nil || id < 1 || id > 4094 {
		v.ifUnused("only an ID from 1 to 4094 is imported, so the BMC keeps its VLAN: BMC.vlan=0 for the node removes a tag")
		return
	}
	v.use()
	l.settings.VLAN = id
}

// reaches reports whether an address is in a subnet of the interface.
func (l *link) reaches(other netip.Addr) bool {
	return slices.ContainsFunc(l.addresses, func(a address) bool { return a.bits > 0 && netip.PrefixFrom(a.Addr, a.bits).Contains(other) })
}

func oneIf(applies bool) int {
	if applies {
		return 1
	}
	return 0
}
