package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/inventory"
)

// keyAliases has the other names of keys, for each type of object. Most are those of Warewulf. The help does not teach them.
var keyAliases = map[string]map[string]string{
	"node":    {"hwaddr": "mac", "profile": "group", "kernelargs": "kernopts", "image": "osimage", "BMC.vlan": "bmc_vlan", "interfaces.BMC.vlan": "bmc_vlan"},
	"group":   {"image": "osimage", "kernelargs": "kernopts", "bmcnetwork": inventory.BMC},
	"osimage": {"kernelargs": "kernopts"},
}

// addressAliases has Warewulf's names for the addresses of a node. An interface with such a name has priority.
var addressAliases = map[string]string{"ipaddr": inventory.BootIF, "ipmiaddr": inventory.BMC}

// aliasOption is a hidden option that stands for KEY=VALUE.
type aliasOption struct {
	changes *fieldChanges
	key     string
}

func (aliasOption) String() string { return "" }
func (aliasOption) Type() string   { return "string" }

func (o aliasOption) Set(value string) error {
	o.changes.options = append(o.changes.options, o.key+"="+value)
	return nil
}

// declareAliases adds the options for the aliases.
func (ch *fieldChanges) declareAliases(c *cobra.Command, except []string) {
	keys := slices.Collect(maps.Keys(keyAliases[ch.object]))
	if ch.object == "node" {
		keys = slices.AppendSeq(keys, maps.Keys(addressAliases))
	}
	for _, key := range keys {
		if !slices.Contains(except, key) {
			c.Flags().VarPF(aliasOption{ch, key}, key, "", "").Hidden = true
		}
	}
}

// resolveAddresses moves the addresses of a request from aliases such as ipaddr to their interfaces.
func (ch *fieldChanges) resolveAddresses(ctx context.Context, s *session) error {
	interfaces, _ := ch.fields["interfaces"].(map[string]map[string]string)
	for _, alias := range slices.Sorted(maps.Keys(interfaces)) {
		name, isAlias := addressAliases[alias]
		if !isAlias && keyHint(ch.object, alias) == "" {
			continue
		}
		existing, err := interfaceNames(ctx, s.Client, "group", "")
		if err != nil {
			return err
		}
		if slices.Contains(existing, alias) {
			continue
		}
		if !isAlias {
			return unknownKey(ch.object, alias)
		}
		if interfaces[name] != nil {
			return usagef("%s is another name for %s: give only one of them", alias, name)
		}
		interfaces[name] = interfaces[alias]
		delete(interfaces, alias)
	}
	return nil
}

// checkUnsetWords warns about the words with which Warewulf unsets a field. For Luna, they are text.
func (ch *fieldChanges) checkUnsetWords() {
	for _, key := range fieldNames(ch.object) {
		if v := ch.fields[key]; v == "UNDEF" || v == "UNSET" {
			ch.warnings = append(ch.warnings, fmt.Sprintf("%s gets the text %s: to unset it, write %[1]s=", key, v))
		}
	}
}
