// Package redact keeps secrets out of reports.
//
// [Public] reduces structured data to a list of harmless fields, and needs no knowledge of secrets. [Clean] removes the secrets of an
// inventory from free text.
package redact

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/kernopts"
)

// publicFields are the JSON names of the texts that [Public] keeps.
var publicFields = strings.Fields(`
	4 6 arch asked bios bios_version bmc_mac bmc_of bmc_system bmc_version bmcsetup by cpu dhcp_holder dhcp_net digest domain
	dracutmodules duty erase erases fact failed_on firmware group head heads health holder hostname id kernmodules kernver kind leader mac
	manufacturer members microcode missing mode model name network networks node nodes ns_hostname objects oid on options osimage osimage_version
	other_macs others outdated owner packed_by parent path pinned_groups pinned_nodes places port result role root routes rule running scope secureboot
	service settings snmp_auth_type snmp_priv_type stage state switch tags torrent_if type uefi_cas verb version voters wanted wanted_version`)

// publicOptions are the kernel options that are harmless with each value.
var publicOptions = strings.Fields(`
	acpi amd_iommu biosdevname console crashkernel default_hugepagesz earlycon earlyprintk enforcing hugepages hugepagesz init
	intel_iommu iommu isolcpus loglevel mem mitigations modprobe.blacklist module_blacklist net.ifnames nohz_full panic pci
	rd.driver.blacklist selinux systemd.unit transparent_hugepage
	debug noapic nomodeset nosmt quiet rd.debug rd.shell rhgb ro rw single splash`)

// namedOption matches a kernel option whose first part is a name. Other words can be parts of a secret.
var namedOption = regexp.MustCompile(`^[a-z][a-z0-9_.-]*=[^=]`)

// maxList limits the elements of a list in a tree.
const maxList = 1000

// Tree returns the JSON form of a value as maps, lists and texts. A long list ends with the number of missing elements.
func Tree(value any) (any, error) {
	b, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	in := json.NewDecoder(bytes.NewReader(b))
	in.UseNumber()
	var tree any
	err = in.Decode(&tree)
	return rewrite(tree, "", func(_, text string) string { return text }), err
}

// rewrite replaces each text of a tree in place. Variables count as the field "vars", whatever their names are.
func rewrite(tree any, field string, replace func(field, text string) string) any {
	switch tree := tree.(type) {
	case string:
		return replace(field, tree)
	case []any:
		if len(tree) > maxList+1 {
			tree = append(tree[:maxList], map[string]int{"left_out": len(tree) - maxList})
		}
		for i, element := range tree {
			tree[i] = rewrite(element, field, replace)
		}
		return tree
	case map[string]any:
		for name, element := range tree {
			if field == "vars" {
				tree[name] = rewrite(element, field, replace)
			} else {
				tree[name] = rewrite(element, name, replace)
			}
		}
	}
	return tree
}

// Public masks all texts of a tree, except for harmless fields, times and addresses.
func Public(tree any) any {
	return rewrite(tree, "", func(field, text string) string {
		switch kind := secretFields[field]; {
		case kind == options:
			public, _ := splitOptions(text)
			return public
		case kind == layout:
			public, _ := splitLayout(text)
			return public
		case text == "", kind == harmless && (slices.Contains(publicFields, field) || isTimeOrAddress(text)):
			return text
		}
		return inventory.Masked
	})
}

// splitOptions returns kernel options with masked values, and these values.
func splitOptions(line string) (public string, values []string) {
	all := kernopts.Split(line)
	for i, option := range all {
		name, value, _ := kernopts.Parse(option)
		switch {
		case slices.Contains(publicOptions, name):
		case namedOption.MatchString(option):
			all[i] = fmt.Sprintf("%s=%s", name, inventory.Masked)
			values = append(values, strings.Trim(value, "'"))
		default:
			all[i] = inventory.Masked
			values = append(values, strings.Trim(option, `'"`))
		}
	}
	return strings.Join(all, " "), values
}

func isTimeOrAddress(text string) bool {
	_, noTime := time.Parse(time.RFC3339, text)
	_, noAddress := netip.ParseAddr(text)
	_, noPrefix := netip.ParsePrefix(text)
	return noTime == nil || noAddress == nil || noPrefix == nil
}
